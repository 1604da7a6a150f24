//! The mechanisms of `key wrap` and `key unwrap`, each a subcommand with its own options.

use clap::{Args, Subcommand, ValueEnum};

use crate::tools::cli::response::CliError;
use crate::ui::hex;
use protocol::key::Hash;
use protocol::wrapping::{Gcm, TagLength, WrapMechanism};

/// A wrapping mechanism. `T` holds the options that the command has for every mechanism.
#[derive(Subcommand)]
pub enum Mechanism<T: Args> {
    /// AES-GCM, with the IV separate from the wrapped key
    AesGcm(WithGcm<T>),
    /// AES key wrap (RFC 3394)
    AesNoPad(T),
    /// AES key wrap with PKCS #5 padding
    AesPkcs5Pad(T),
    /// AES key wrap with padding (RFC 5649)
    AesZeroPad(T),
    /// AES-GCM, with the IV prepended to the wrapped key
    CloudhsmAesGcm(WithGcm<T>),
    /// AES key wrap under a temporary key, which is wrapped with RSA-OAEP
    RsaAes(WithHash<T>),
    /// RSA-OAEP
    RsaOaep(WithHash<T>),
    /// RSA with PKCS #1 v1.5 padding
    RsaPkcs(T),
}

#[derive(Args)]
pub struct WithGcm<T: Args> {
    #[command(flatten)]
    common: T,
    /// Tag length: 64 to 128, in steps of 8
    #[arg(long)]
    tag_length_bits: u16,
    /// Additional authenticated data, in hexadecimal with a 0x prefix
    #[arg(long)]
    aad: Option<String>,
}

#[derive(Args)]
pub struct WithHash<T: Args> {
    #[command(flatten)]
    common: T,
    /// Hash function
    #[arg(long)]
    hash_function: HashFunction,
    /// Mask generation function; must match the hash function
    #[arg(long)]
    mgf: Mgf,
}

/// A hash function.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(in crate::tools::cli) enum HashFunction {
    Sha1,
    Sha224,
    Sha256,
    Sha384,
    Sha512,
}

/// MGF1 with a hash function.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(in crate::tools::cli) enum Mgf {
    #[value(name = "mgf1-sha1")]
    Sha1,
    #[value(name = "mgf1-sha224")]
    Sha224,
    #[value(name = "mgf1-sha256")]
    Sha256,
    #[value(name = "mgf1-sha384")]
    Sha384,
    #[value(name = "mgf1-sha512")]
    Sha512,
}

impl From<HashFunction> for Hash {
    fn from(function: HashFunction) -> Self {
        match function {
            HashFunction::Sha1 => Self::Sha1,
            HashFunction::Sha224 => Self::Sha224,
            HashFunction::Sha256 => Self::Sha256,
            HashFunction::Sha384 => Self::Sha384,
            HashFunction::Sha512 => Self::Sha512,
        }
    }
}

impl Mgf {
    /// Returns `function` as a `Hash`. Fails if this mask generation function uses another hash function.
    pub(in crate::tools::cli) fn matching_hash(self, function: HashFunction) -> Result<Hash, CliError> {
        let mgf_function = match self {
            Self::Sha1 => HashFunction::Sha1,
            Self::Sha224 => HashFunction::Sha224,
            Self::Sha256 => HashFunction::Sha256,
            Self::Sha384 => HashFunction::Sha384,
            Self::Sha512 => HashFunction::Sha512,
        };
        if mgf_function == function {
            Ok(function.into())
        } else {
            Err(CliError::new("--mgf and --hash-function must have the same hash"))
        }
    }
}

impl<T: Args> Mechanism<T> {
    /// Returns the mechanism with its checked parameters, and the options that the command has for every mechanism.
    pub(super) fn parts(self) -> Result<(WrapMechanism, T), CliError> {
        Ok(match self {
            Self::AesGcm(options) => (WrapMechanism::AesGcm(options.gcm()?), options.common),
            Self::CloudhsmAesGcm(options) => (WrapMechanism::CloudHsmAesGcm(options.gcm()?), options.common),
            Self::AesNoPad(common) => (WrapMechanism::AesWrap, common),
            Self::AesPkcs5Pad(common) => (WrapMechanism::AesWrapPkcs5, common),
            Self::AesZeroPad(common) => (WrapMechanism::AesWrapPad, common),
            Self::RsaPkcs(common) => (WrapMechanism::RsaPkcs, common),
            Self::RsaAes(WithHash { common, hash_function, mgf }) => {
                (WrapMechanism::RsaAes(mgf.matching_hash(hash_function)?), common)
            }
            Self::RsaOaep(WithHash { common, hash_function, mgf }) => {
                (WrapMechanism::RsaOaep(mgf.matching_hash(hash_function)?), common)
            }
        })
    }
}

impl<T: Args> WithGcm<T> {
    fn gcm(&self) -> Result<Gcm, CliError> {
        let bits = self.tag_length_bits;
        let tag = u8::try_from(bits / 8).ok().filter(|_| bits.is_multiple_of(8));
        let tag = tag.and_then(|bytes| TagLength::try_from(bytes).ok());
        let tag = tag.ok_or_else(|| CliError::new("A tag has 64 to 128 bits, in steps of 8"))?;
        let aad = self.aad.as_ref().map(|aad| hexadecimal("--aad", aad)).transpose()?.unwrap_or_default();
        Ok(Gcm { aad, tag })
    }
}

/// Parses the hexadecimal value of an option. The prefix `0x` may be left out.
pub(super) fn hexadecimal(option: &str, value: &str) -> Result<Vec<u8>, CliError> {
    hex::parse_bytes(value).ok_or_else(|| CliError(format!("{option} must be 0x and hexadecimal digits")))
}
