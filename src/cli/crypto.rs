//! `crypto`: signatures.

use aws_lc_rs::digest::digest;
use clap::{Args, Subcommand, ValueEnum, ValueHint};
use data_encoding::BASE64;
use serde::Serialize;

use super::answer::{Answer, Failure, done};
use super::approval::Approved;
use super::key::{Condition, HashFunction, Mgf, given, reference};
use super::session::Session;
use client::Key;
use crypto::digest::algorithm;
use crypto::ecdsa;
use protocol::Refusal;
use protocol::attribute::ReadAttributes;
use protocol::key::{Hash, MAX_MESSAGE, Sign, SignMechanism, SignScheme, Signature, Verify};

/// `crypto`
#[derive(Subcommand)]
pub enum Command {
    /// Sign with a private key
    #[command(subcommand)]
    Sign(Mechanism<Signing>),
    /// Verify a signature with a public key
    #[command(subcommand)]
    Verify(Mechanism<Verifying>),
}

/// How to sign.
#[derive(Subcommand)]
pub enum Mechanism<T: Args> {
    /// ECDSA; the signature is r and s, concatenated
    Ecdsa(Simple<T>),
    /// Ed25519 (PureEdDSA)
    Ed25519(Whole<T>),
    /// Ed25519ph (HashEdDSA)
    Ed25519ph(Prehashed<T>),
    /// ML-DSA (FIPS 204)
    MlDsa(MlDsa<T>),
    /// RSA with PKCS #1 v1.5 padding
    RsaPkcs(Simple<T>),
    /// RSA with PSS padding
    RsaPkcsPss(Pss<T>),
}

#[derive(Args)]
pub struct Simple<T: Args> {
    #[command(flatten)]
    input: Input,
    #[command(flatten)]
    hashing: Hashing,
    #[command(flatten)]
    other: T,
}

#[derive(Args)]
pub struct Pss<T: Args> {
    #[command(flatten)]
    input: Input,
    #[command(flatten)]
    hashing: Hashing,
    /// Mask generation function; must match the hash function
    #[arg(long)]
    mgf: Mgf,
    /// Salt length in bytes
    #[arg(long)]
    salt_length: u16,
    #[command(flatten)]
    other: T,
}

#[derive(Args)]
pub struct Whole<T: Args> {
    #[command(flatten)]
    input: Input,
    #[command(flatten)]
    other: T,
}

#[derive(Args)]
pub struct Prehashed<T: Args> {
    #[command(flatten)]
    input: Input,
    /// Hash function
    #[arg(long)]
    hash_function: Sha512,
    /// Whether the data is a message or its digest
    #[arg(long)]
    data_type: DataType,
    #[command(flatten)]
    other: T,
}

#[derive(Args)]
pub struct MlDsa<T: Args> {
    #[command(flatten)]
    input: Input,
    /// Hash function
    #[arg(long)]
    hash_function: Shake256,
    /// Whether the data is a message or its µ value
    #[arg(long)]
    data_type: MlDsaData,
    #[command(flatten)]
    other: T,
}

/// The key, and what it signs.
#[derive(Args)]
struct Input {
    /// Select the key by key-reference=0x… or attr.NAME=VALUE; all conditions must match
    #[arg(long, required = true, num_args = 0.., value_name = "FILTER")]
    key_filter: Vec<Condition>,
    /// File to read the data from
    #[arg(long, required_unless_present = "data", conflicts_with = "data", value_hint = ValueHint::FilePath)]
    data_path: Option<String>,
    /// Data, Base64-encoded
    #[arg(long)]
    data: Option<String>,
}

#[derive(Args)]
struct Hashing {
    /// Hash function
    #[arg(long)]
    hash_function: HashFunction,
    /// Whether the data is a message or its digest
    #[arg(long, default_value = "raw")]
    data_type: DataType,
}

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
enum DataType {
    /// The message itself
    Raw,
    /// A digest; for rsa-pkcs, a DER-encoded DigestInfo
    Digest,
}

#[derive(Clone, Copy, ValueEnum)]
enum Sha512 {
    Sha512,
}

#[derive(Clone, Copy, ValueEnum)]
enum Shake256 {
    Shake256,
}

#[derive(Clone, Copy, ValueEnum)]
enum MlDsaData {
    /// The message itself
    Raw,
    /// The 64-byte µ of FIPS 204, computed from the message and the public key
    ExternalMu,
}

#[derive(Args)]
pub struct Signing {
    #[command(flatten)]
    approved: Approved,
}

#[derive(Args)]
pub struct Verifying {
    /// File to read the signature from
    #[arg(long, required_unless_present = "signature", conflicts_with = "signature", value_hint = ValueHint::FilePath)]
    signature_path: Option<String>,
    /// Signature, Base64-encoded
    #[arg(long)]
    signature: Option<String>,
}

/// The most data that is read to be hashed, in bytes.
const MAX_DATA: u64 = 256 * 1024 * 1024;

/// Longer than any signature, in bytes.
const MAX_SIGNATURE: u64 = 8192;

#[derive(Serialize)]
#[serde(rename_all = "kebab-case")]
struct Signed {
    key_reference: String,
    signature: String,
}

#[derive(Serialize)]
struct Verified {
    message: &'static str,
}

impl Command {
    pub(super) fn run(self, session: &mut Session<'_>) -> Answer {
        session.connect()?;
        match self {
            Self::Sign(mechanism) => sign(session, mechanism),
            Self::Verify(mechanism) => verify(session, mechanism),
        }
    }
}

/// The bytes that an HSM signs, and how.
struct Signable {
    key_filter: Vec<Condition>,
    mechanism: SignMechanism,
    /// A hash, or for some schemes other bytes.
    hash: Vec<u8>,
}

impl<T: Args> Mechanism<T> {
    fn signable(self) -> Result<(Signable, T), Failure> {
        let (input, (mechanism, hash), other) = match self {
            Self::Ecdsa(Simple { input, hashing, other }) => {
                let hashed = hashing.hashed(&input, SignScheme::Ecdsa)?;
                (input, hashed, other)
            }
            Self::RsaPkcs(Simple { input, hashing, other }) => {
                let hashed = hashing.hashed(&input, SignScheme::RsaPkcs)?;
                (input, hashed, other)
            }
            Self::RsaPkcsPss(Pss { input, hashing, mgf, salt_length, other }) => {
                mgf.with(hashing.hash_function)?;
                let hashed = hashing.hashed(&input, SignScheme::RsaPssWithSalt(salt_length))?;
                (input, hashed, other)
            }
            Self::Ed25519(Whole { input, other }) => {
                let whole = input.whole(SignScheme::Ed25519, "ed25519ph signs")?;
                (input, whole, other)
            }
            Self::Ed25519ph(Prehashed { input, hash_function: Sha512::Sha512, data_type, other }) => {
                let hashing = Hashing { hash_function: HashFunction::Sha512, data_type };
                let hashed = hashing.hashed(&input, SignScheme::Ed25519ph)?;
                (input, hashed, other)
            }
            Self::MlDsa(MlDsa { input, hash_function: Shake256::Shake256, data_type, other }) => {
                let whole = match data_type {
                    MlDsaData::Raw => input.whole(SignScheme::MlDsa, "--data-type external-mu is for")?,
                    MlDsaData::ExternalMu => (any_hash(SignScheme::MlDsaMu), input.mu()?),
                };
                (input, whole, other)
            }
        };
        Ok((Signable { key_filter: input.key_filter, mechanism, hash }, other))
    }
}

/// A mechanism whose scheme names no hash function: the HSM ignores it.
fn any_hash(scheme: SignScheme) -> SignMechanism {
    SignMechanism { scheme, hash: Hash::Sha512 }
}

impl Input {
    fn read(&self) -> Result<Vec<u8>, Failure> {
        given(self.data.as_deref(), self.data_path.as_deref(), MAX_DATA)
    }

    /// Data that an HSM gets as it is; for longer data there is another way.
    fn whole(&self, scheme: SignScheme, other: &str) -> Result<(SignMechanism, Vec<u8>), Failure> {
        let data = self.read()?;
        if data.len() > MAX_MESSAGE {
            let length = data.len();
            return Err(Failure(format!(
                "The data has {length} bytes, and an HSM takes {MAX_MESSAGE}; {other} longer data"
            )));
        }
        Ok((any_hash(scheme), data))
    }

    fn mu(&self) -> Result<Vec<u8>, Failure> {
        let mu = self.read()?;
        if mu.len() == 64 { Ok(mu) } else { Err(Failure(format!("µ has 64 bytes, not {}", mu.len()))) }
    }
}

impl Hashing {
    /// Hashes the input, and says how the HSM signs it.
    fn hashed(&self, input: &Input, scheme: SignScheme) -> Result<(SignMechanism, Vec<u8>), Failure> {
        let (data, hash) = (input.read()?, Hash::from(self.hash_function));
        match (self.data_type, scheme) {
            (DataType::Raw, _) => {
                Ok((SignMechanism { scheme, hash }, digest(algorithm(hash), &data).as_ref().to_vec()))
            }
            // With the name of the hash in it.
            (DataType::Digest, SignScheme::RsaPkcs) => {
                Ok((SignMechanism { scheme: SignScheme::RsaPkcsAny, hash }, data))
            }
            (DataType::Digest, _) if data.len() == hash.bytes() => Ok((SignMechanism { scheme, hash }, data)),
            (DataType::Digest, _) => Err(Failure(format!(
                "A digest of this hash function has {} bytes, not {}",
                hash.bytes(),
                data.len()
            ))),
        }
    }
}

fn sign(session: &mut Session<'_>, mechanism: Mechanism<Signing>) -> Answer {
    let (Signable { key_filter, mechanism, hash }, Signing { approved }) = mechanism.signable()?;
    let key = Condition::available(session, &key_filter)?;
    let handle = key.handle;
    approved.hand_in(session)?;
    let sign = Sign { handle, mechanism, hash };
    let signature = if mechanism.scheme == SignScheme::Ecdsa {
        let length = length(session, &key)?;
        let sign = session.restrictions().check_hash(sign, length / 2)?;
        let Signature(der) = session.ask(&[&key], sign)?;
        ecdsa::numbers(&der, length).ok_or_else(|| Failure::new("The HSM returned no ECDSA signature"))?
    } else {
        session.ask(&[&key], sign)?.0
    };
    done(Signed { key_reference: reference(handle), signature: BASE64.encode(&signature) })
}

/// The length of both numbers of an ECDSA signature.
fn length(session: &mut Session<'_>, key: &Key) -> Result<usize, Failure> {
    let bits = session.ask(&[key], ReadAttributes { handle: key.handle })?.modulus_bits;
    let bytes = bits.and_then(|bits| usize::try_from(bits.div_ceil(8)).ok());
    Ok(bytes.unwrap_or_default().saturating_mul(2))
}

fn verify(session: &mut Session<'_>, mechanism: Mechanism<Verifying>) -> Answer {
    let (Signable { key_filter, mechanism, hash }, verifying) = mechanism.signable()?;
    let signature =
        given(verifying.signature.as_deref(), verifying.signature_path.as_deref(), MAX_SIGNATURE)?;
    let key = Condition::available(session, &key_filter)?;
    let handle = key.handle;
    let failed = "Signature verification failed";
    let is_ecdsa = mechanism.scheme == SignScheme::Ecdsa;
    let signature =
        if is_ecdsa { ecdsa::sequence(&signature).ok_or_else(|| Failure::new(failed))? } else { signature };
    let verify = Verify { handle, mechanism, hash, signature };
    session.run_wording(&[(Refusal::BadSignature, failed)], async |cluster| {
        cluster.ask(&[&key], verify).await
    })?;
    done(Verified { message: "Signature verified successfully" })
}
