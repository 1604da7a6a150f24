//! `key generate-symmetric` and `key generate-asymmetric-pair`

use clap::{Args, Subcommand, ValueEnum};
use serde::Serialize;

use super::attributes::{Setting, new_key};
use super::create::{CreationOptions, PrivateQuorum, Quorum, create_keys};
use super::view::KeyView;
use crate::tools::cli::response::{CliError, CliResult, success, success_with};
use crate::tools::cli::session::Session;
use crate::tools::outcome::Origin;
use client::ops::NewKey;
use protocol::key::{Curve, KeyClass, KeySpec, Lifetime, ParameterSet};

/// `key generate-symmetric`
#[derive(Subcommand)]
pub enum Symmetric {
    /// Generate an AES key of 16, 24 or 32 bytes
    Aes(SecretKey),
    /// Generate a generic secret, for HMAC
    GenericSecret(SecretKey),
}

#[derive(Args)]
pub(super) struct SecretKey {
    /// Label of the key; need not be unique
    #[arg(long)]
    label: String,
    /// Key length in bytes
    #[arg(long)]
    key_length_bytes: u32,
    /// Additional attributes, such as encrypt=true
    #[arg(long, num_args = 0.., value_name = "NAME=VALUE")]
    attributes: Vec<Setting>,
    #[command(flatten)]
    creation: CreationOptions,
    #[command(flatten)]
    quorum: Quorum,
}

impl SecretKey {
    fn new_key(&self) -> Result<NewKey, CliError> {
        new_key(KeyClass::Secret, &self.label, self.creation.lifetime(), &self.attributes)
    }
}

impl Symmetric {
    pub(super) fn makes_token_key(&self) -> bool {
        let (Self::Aes(options) | Self::GenericSecret(options)) = self;
        options.new_key().is_ok_and(|key| key.template.lifetime == Lifetime::Token)
    }

    pub(super) fn run(self, session: &mut Session<'_>) -> CliResult {
        let (options, spec_of_length): (_, fn(u32) -> KeySpec) = match self {
            Self::Aes(options) => (options, |bytes| KeySpec::Aes { bytes }),
            Self::GenericSecret(options) => (options, |bytes| KeySpec::GenericSecret { bytes }),
        };
        session.result.record_origin(Origin::Randomness);
        let spec = spec_of_length(options.key_length_bytes);
        let created = create_keys(
            session,
            [(KeyClass::Secret, options.new_key()?)],
            &options.creation,
            options.quorum.values()?,
            async |cluster, [key]| Ok([cluster.generate_key(spec, key).await?]),
        )?;
        success_with("key", created.first())
    }
}

/// `key generate-asymmetric-pair`
#[derive(Subcommand)]
pub enum Pair {
    /// Generate an RSA key pair
    Rsa(Rsa),
    /// Generate an elliptic curve key pair
    Ec(Ec),
    /// Generate an ML-DSA key pair, for post-quantum signatures
    MlDsa(MlDsa),
}

#[derive(Args)]
pub(super) struct KeyPairOptions {
    /// Label of the public key
    #[arg(long)]
    public_label: String,
    /// Label of the private key
    #[arg(long)]
    private_label: String,
    /// Additional attributes of the public key, such as verify=true
    #[arg(long, num_args = 0.., value_name = "NAME=VALUE")]
    public_attributes: Vec<Setting>,
    /// Additional attributes of the private key, such as sign=true
    #[arg(long, num_args = 0.., value_name = "NAME=VALUE")]
    private_attributes: Vec<Setting>,
    #[command(flatten)]
    creation: CreationOptions,
    #[command(flatten)]
    quorum: PrivateQuorum,
}

#[derive(Args)]
pub(super) struct Rsa {
    #[command(flatten)]
    pair: KeyPairOptions,
    /// Modulus size: 2048 to 4096, in steps of 256
    #[arg(long)]
    modulus_size_bits: u32,
    /// Public exponent: an odd number, at least 65537
    #[arg(long)]
    public_exponent: u32,
}

#[derive(Args)]
pub(super) struct Ec {
    #[command(flatten)]
    pair: KeyPairOptions,
    /// Elliptic curve
    #[arg(long)]
    curve: CurveName,
}

#[derive(Args)]
pub(super) struct MlDsa {
    #[command(flatten)]
    pair: KeyPairOptions,
    /// ML-DSA parameter set
    #[arg(long)]
    mldsa_algorithm: Algorithm,
}

#[derive(Clone, Copy, ValueEnum)]
pub(super) enum Algorithm {
    #[value(name = "ML-DSA-44")]
    MlDsa44,
    #[value(name = "ML-DSA-65")]
    MlDsa65,
    #[value(name = "ML-DSA-87")]
    MlDsa87,
}

#[derive(Clone, Copy, ValueEnum)]
pub(super) enum CurveName {
    Prime256v1,
    Secp256r1,
    Secp224r1,
    Secp384r1,
    Secp256k1,
    Secp521r1,
    Ed25519,
}

impl CurveName {
    pub(super) fn curve(self) -> Curve {
        match self {
            Self::Prime256v1 | Self::Secp256r1 => Curve::P256,
            Self::Secp384r1 => Curve::P384,
            Self::Secp521r1 => Curve::P521,
            Self::Secp256k1 => Curve::Secp256k1,
            Self::Ed25519 => Curve::Ed25519,
            Self::Secp224r1 => Curve::P224,
        }
    }
}

#[derive(Serialize)]
struct TwoKeys {
    public_key: Option<KeyView>,
    private_key: Option<KeyView>,
}

impl Pair {
    pub(super) fn makes_token_keys(&self) -> bool {
        let (Self::Rsa(Rsa { pair, .. }) | Self::Ec(Ec { pair, .. }) | Self::MlDsa(MlDsa { pair, .. })) =
            self;
        pair.new_keys().is_ok_and(|keys| keys.iter().all(|(_, key)| key.template.lifetime == Lifetime::Token))
    }

    pub(super) fn run(self, session: &mut Session<'_>) -> CliResult {
        match self {
            Self::Rsa(Rsa { pair, modulus_size_bits: bits, public_exponent: exponent }) => {
                pair.create_keys(session, KeySpec::RsaWithExponent { bits, exponent })
            }
            Self::Ec(Ec { pair, curve }) => pair.create_keys(session, KeySpec::Ec(curve.curve())),
            Self::MlDsa(MlDsa { pair, mldsa_algorithm }) => {
                let set = match mldsa_algorithm {
                    Algorithm::MlDsa44 => ParameterSet::MlDsa44,
                    Algorithm::MlDsa65 => ParameterSet::MlDsa65,
                    Algorithm::MlDsa87 => ParameterSet::MlDsa87,
                };
                pair.create_keys(session, KeySpec::MlDsa(set))
            }
        }
    }
}

impl KeyPairOptions {
    fn new_keys(&self) -> Result<[(KeyClass, NewKey); 2], CliError> {
        let lifetime = self.creation.lifetime();
        let public = new_key(KeyClass::Public, &self.public_label, lifetime, &self.public_attributes)?;
        let private = new_key(KeyClass::Private, &self.private_label, lifetime, &self.private_attributes)?;
        Ok([(KeyClass::Public, public), (KeyClass::Private, private)])
    }

    fn create_keys(self, session: &mut Session<'_>, spec: KeySpec) -> CliResult {
        session.result.record_origin(Origin::Randomness);
        let created = create_keys(
            session,
            self.new_keys()?,
            &self.creation,
            self.quorum.values()?,
            async |cluster, [public, private]| cluster.generate_key_pair(spec, public, private).await,
        )?;
        let mut created = created.into_iter();
        success(TwoKeys { public_key: created.next(), private_key: created.next() })
    }
}
