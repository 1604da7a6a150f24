//! `crypto sign` and `crypto verify`.
//!
//! Both commands have the same mechanisms as subcommands. The type parameter `T` holds the options that only one
//! command has: it is `ApprovalOption` or `VerifyOptions`.

use std::sync::Arc;

use clap::{Args, Subcommand, ValueEnum, ValueHint};
use data_encoding::BASE64;
use serde::Serialize;

use super::approval::ApprovalOption;
use super::key::{Condition, HashFunction, Mgf, read_bytes, reference};
use super::response::{CliError, CliResult, success, success_with};
use super::session::Session;
use client::ops::{LoadedKey, SignatureAlgorithm};
use protocol::Refusal;
use protocol::key::{Hash, MAX_MESSAGE, SignScheme};

/// `crypto`
#[derive(Subcommand)]
pub enum Command {
    /// Sign with a private key
    #[command(subcommand)]
    Sign(Mechanism<ApprovalOption>),
    /// Verify a signature with a public key
    #[command(subcommand)]
    Verify(Mechanism<VerifyOptions>),
}

/// A signature mechanism with its options.
#[derive(Subcommand)]
pub enum Mechanism<T: Args> {
    /// ECDSA; the signature is r and s, concatenated
    Ecdsa(Hashed<T>),
    /// Ed25519 (PureEdDSA)
    Ed25519(Pure<T>),
    /// Ed25519ph (HashEdDSA)
    Ed25519ph(Prehashed<T>),
    /// ML-DSA (FIPS 204)
    MlDsa(MlDsa<T>),
    /// RSA with PKCS #1 v1.5 padding
    RsaPkcs(Hashed<T>),
    /// RSA with PSS padding
    RsaPkcsPss(Pss<T>),
}

#[derive(Args)]
pub struct Hashed<T: Args> {
    #[command(flatten)]
    input: Input,
    #[command(flatten)]
    hashing: Hashing,
    #[command(flatten)]
    operation: T,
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
    operation: T,
}

#[derive(Args)]
pub struct Pure<T: Args> {
    #[command(flatten)]
    input: Input,
    #[command(flatten)]
    operation: T,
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
    operation: T,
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
    operation: T,
}

/// The key and the data of a signature.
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
pub struct VerifyOptions {
    /// File to read the signature from
    #[arg(long, required_unless_present = "signature", conflicts_with = "signature", value_hint = ValueHint::FilePath)]
    signature_path: Option<String>,
    /// Signature, Base64-encoded
    #[arg(long)]
    signature: Option<String>,
}

/// The size limit for the data, in bytes.
const MAX_DATA: u64 = 256 * 1024 * 1024;

/// The size limit for a signature, in bytes.
const MAX_SIGNATURE: u64 = 8192;

/// The length of ML-DSA's µ value, in bytes.
const MU_LENGTH: usize = 64;

#[derive(Serialize)]
#[serde(rename_all = "kebab-case")]
struct Signed {
    key_reference: String,
    signature: String,
}

impl Command {
    pub(super) fn run(self, session: &mut Session<'_>) -> CliResult {
        session.connect()?;
        match self {
            Self::Sign(mechanism) => sign(session, mechanism),
            Self::Verify(mechanism) => verify(session, mechanism),
        }
    }
}

/// The key, the algorithm and the data of a signature.
struct SignatureInput {
    key_filter: Vec<Condition>,
    algorithm: SignatureAlgorithm,
    data: Vec<u8>,
}

impl<T: Args> Mechanism<T> {
    /// Checks the options and reads the data. Also returns the options that are only for signing or for verifying.
    fn parse(self) -> Result<(SignatureInput, T), CliError> {
        Ok(match self {
            Self::Ecdsa(Hashed { input, hashing, operation }) => {
                (input.read_hashed(&hashing, SignScheme::Ecdsa)?, operation)
            }
            Self::RsaPkcs(Hashed { input, hashing, operation }) => {
                (input.read_hashed(&hashing, SignScheme::RsaPkcs)?, operation)
            }
            Self::RsaPkcsPss(Pss { input, hashing, mgf, salt_length, operation }) => {
                mgf.matching_hash(hashing.hash_function)?;
                (input.read_hashed(&hashing, SignScheme::RsaPssWithSalt(salt_length))?, operation)
            }
            Self::Ed25519(Pure { input, operation }) => {
                (input.read_message(SignScheme::Ed25519, "ed25519ph signs")?, operation)
            }
            Self::Ed25519ph(Prehashed { input, hash_function: Sha512::Sha512, data_type, operation }) => {
                let hashing = Hashing { hash_function: HashFunction::Sha512, data_type };
                (input.read_hashed(&hashing, SignScheme::Ed25519ph)?, operation)
            }
            Self::MlDsa(MlDsa { input, hash_function: Shake256::Shake256, data_type, operation }) => {
                let input = match data_type {
                    MlDsaData::Raw => input.read_message(SignScheme::MlDsa, "--data-type external-mu is for"),
                    MlDsaData::ExternalMu => input.read_mu(),
                };
                (input?, operation)
            }
        })
    }
}

impl Input {
    fn read(&self) -> Result<Vec<u8>, CliError> {
        read_bytes(self.data.as_deref(), self.data_path.as_deref(), MAX_DATA)
    }

    /// Reads a message that is sent to an HSM unhashed, which limits its length. The error for a longer message ends
    /// with `alternative` and "longer data", as in "ed25519ph signs longer data".
    fn read_message(self, scheme: SignScheme, alternative: &str) -> Result<SignatureInput, CliError> {
        let data = self.read()?;
        if data.len() > MAX_MESSAGE {
            let length = data.len();
            return Err(CliError(format!(
                "The data has {length} bytes, and an HSM takes {MAX_MESSAGE}; {alternative} longer data"
            )));
        }
        Ok(SignatureInput { key_filter: self.key_filter, algorithm: SignatureAlgorithm::Raw(scheme), data })
    }

    fn read_mu(self) -> Result<SignatureInput, CliError> {
        let data = self.read()?;
        if data.len() != MU_LENGTH {
            return Err(CliError(format!("µ has 64 bytes, not {}", data.len())));
        }
        let algorithm = SignatureAlgorithm::Raw(SignScheme::MlDsaMu);
        Ok(SignatureInput { key_filter: self.key_filter, algorithm, data })
    }

    /// Reads a message or its digest, and returns it with the matching algorithm.
    fn read_hashed(self, hashing: &Hashing, scheme: SignScheme) -> Result<SignatureInput, CliError> {
        let data = self.read()?;
        let hash = Hash::from(hashing.hash_function);
        let algorithm = match (hashing.data_type, scheme) {
            (DataType::Raw, _) => SignatureAlgorithm::Hashed(scheme, hash),
            // For this scheme the data is a whole DigestInfo, which already names the hash function.
            (DataType::Digest, SignScheme::RsaPkcs) => SignatureAlgorithm::Raw(scheme),
            (DataType::Digest, _) if data.len() == hash.bytes() => {
                SignatureAlgorithm::Prehashed(scheme, hash)
            }
            (DataType::Digest, _) => {
                let wanted = hash.bytes();
                let given = data.len();
                return Err(CliError(format!(
                    "A digest of this hash function has {wanted} bytes, not {given}"
                )));
            }
        };
        Ok(SignatureInput { key_filter: self.key_filter, algorithm, data })
    }
}

fn sign(session: &mut Session<'_>, mechanism: Mechanism<ApprovalOption>) -> CliResult {
    let (SignatureInput { key_filter, algorithm, data }, approval_option) = mechanism.parse()?;
    let key = load_key(session, &key_filter)?;
    warn_of_bare_digest(session, algorithm, &data);
    approval_option.submit(session)?;
    if let SignatureAlgorithm::Hashed(scheme, _)
    | SignatureAlgorithm::Prehashed(scheme, _)
    | SignatureAlgorithm::Raw(scheme) = algorithm
    {
        // Record what the signature depends on, for comparing the output with a transcript.
        session.result.record_signing(scheme, key.key.handle);
    }
    let signature = session.run(async |cluster| cluster.sign(key.signer(algorithm)?, &data).await)?;
    let signature = BASE64.encode(&signature);
    session.result.record_random("signature", &signature);
    success(Signed { key_reference: reference(key.key.handle), signature })
}

fn verify(session: &mut Session<'_>, mechanism: Mechanism<VerifyOptions>) -> CliResult {
    let (SignatureInput { key_filter, algorithm, data }, options) = mechanism.parse()?;
    let signature =
        read_bytes(options.signature.as_deref(), options.signature_path.as_deref(), MAX_SIGNATURE)?;
    let key = load_key(session, &key_filter)?;
    warn_of_bare_digest(session, algorithm, &data);
    session
        .run_with_messages(&[(Refusal::BadSignature, "Signature verification failed")], async |cluster| {
            cluster.verify(key.verifier(algorithm)?, &data, &signature).await
        })?;
    success_with("message", "Signature verified successfully")
}

/// Warns if `rsa-pkcs --data-type digest` has been given anything but a DigestInfo. The data is padded as it is, so a
/// bare digest does not give the standard signature of its message.
fn warn_of_bare_digest(session: &mut Session<'_>, algorithm: SignatureAlgorithm, data: &[u8]) {
    const SEQUENCE: u8 = 0x30;

    // In DER, a DigestInfo is a sequence whose content begins with another sequence, which names the hash function.
    let is_digest_info = matches!(
        data,
        [SEQUENCE, length, content @ ..] if usize::from(*length) == content.len() && content.starts_with(&[SEQUENCE])
    );
    if matches!(algorithm, SignatureAlgorithm::Raw(SignScheme::RsaPkcs)) && !is_digest_info {
        session.console.warn(
            "warning: for rsa-pkcs, --data-type digest takes a DER-encoded DigestInfo. The signature of a bare digest \
             is not the one that OpenSSL expects; pass a DigestInfo, or the message with --data-type raw",
        );
    }
}

fn load_key(session: &mut Session<'_>, filter: &[Condition]) -> Result<LoadedKey, CliError> {
    let key = Condition::available(session, filter)?;
    // An admin can read the key's attributes, but cannot use the key. Refuse here, so that the error is about the
    // admin's role, and not about an attribute that forbids the operation.
    if !session.is_crypto_user() {
        return Err(Refusal::NotAuthorized.into());
    }
    let attributes = session.run(async |cluster| cluster.attributes(&key).await)?;
    Ok(LoadedKey { key, attributes: Arc::new(attributes) })
}
