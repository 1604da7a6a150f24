//! The JSON files of `cloudhsm-cli` with values to sign: for MFA, to register a public key, and to approve an operation.
//! That tool calls all three kinds *token files*. It writes them without signatures, and the signers fill those in.
//!
//! Each value to sign is the SHA-256 digest of the data whose signature an HSM checks, so that `openssl pkeyutl -sign
//! -pkeyopt digest:sha256` can sign it. Data, digests and signatures are in Base64.

use std::io;

use aws_lc_rs::digest::{SHA256, digest};
use data_encoding::BASE64;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::token_file;
use files::{AccessError, Content, OverwriteError, read_regular_text, read_text};
use protocol::quorum::Token;
use protocol::second_factor::{Digest, SignedDigests};

/// The digests for MFA, one for each HSM.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct DigestFile {
    version: String,
    pub(super) tokens: Vec<SignedValue>,
}

/// The value to sign when registering a public key. It is repeated for each HSM, but one signature is enough.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct RegistrationFile {
    version: String,
    pub(super) tokens: Vec<SignedData>,
}

/// One digest for MFA. `unsigned` is the digest, and `signed` is its signature, or empty.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct SignedValue {
    unsigned: String,
    pub(super) signed: String,
}

/// The registration token, whose signature proves that the user has the private key. `approval_data` is the token,
/// `unsigned` is its digest, and `signed` is its signature, or empty.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct SignedData {
    approval_data: String,
    unsigned: String,
    pub(super) signed: String,
}

/// The tokens of all HSMs for one operation, and the approvers' signatures.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct QuorumFile {
    version: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) service: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    key_reference: Option<String>,
    /// The tokens, concatenated.
    approval_data: String,
    /// The digest of `approval_data`.
    pub(super) token: String,
    pub(crate) signatures: Vec<Approval>,
}

/// One user's signature.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Approval {
    pub(crate) username: String,
    pub(crate) role: String,
    pub(super) signature: String,
}

/// An error in reading or writing one of these files.
#[derive(Debug, thiserror::Error)]
pub(crate) enum CliFileError {
    #[error("{0}: {1}")]
    Unreadable(String, AccessError),
    #[error("{0} is no token file: {1}")]
    Format(String, String),
    #[error("cannot write {0}: {1}")]
    Unwritable(String, OverwriteError),
    #[error("{0} is empty in the token file")]
    Empty(&'static str),
    #[error("{0} is not Base64 in the token file")]
    Encoding(&'static str),
    #[error("A digest of the token file has another length")]
    DigestLength,
    #[error("{0} is not the digest of approval_data in the token file")]
    OtherDigest(&'static str),
    #[error("No token signatures provided")]
    NoSignatures,
}

const VERSION: &str = "2.0";

/// The size limit for a token file, in bytes. It is enough for 32 HSMs and all approvers.
const MAX_FILE: u64 = 256 * 1024;

impl DigestFile {
    pub(crate) fn write(path: &str, digests: impl Iterator<Item = Digest>) -> Result<(), CliFileError> {
        let value = |Digest(digest)| SignedValue { unsigned: BASE64.encode(&digest), signed: String::new() };
        save_to_sign(path, &Self { version: VERSION.to_owned(), tokens: digests.map(value).collect() })
    }

    /// Reads a file, and returns the signed digests.
    pub(crate) fn signed(path: &str) -> Result<SignedDigests, CliFileError> {
        let signed = |value: &SignedValue| Ok((value.digest()?, decode("signed", &value.signed)?));
        load::<Self>(path)?.tokens.iter().map(signed).collect::<Result<_, _>>().map(SignedDigests)
    }
}

impl SignedValue {
    pub(super) fn digest(&self) -> Result<Digest, CliFileError> {
        decode("unsigned", &self.unsigned)?.try_into().map(Digest).map_err(|_| CliFileError::DigestLength)
    }
}

impl RegistrationFile {
    pub(crate) fn write(path: &str, data: &[u8], hsms: usize) -> Result<(), CliFileError> {
        let value = SignedData {
            approval_data: BASE64.encode(data),
            unsigned: BASE64.encode(digest(&SHA256, data).as_ref()),
            signed: String::new(),
        };
        save_to_sign(path, &Self { version: VERSION.to_owned(), tokens: vec![value; hsms] })
    }

    /// Reads a file, and returns the registration token and its signature.
    pub(crate) fn signed(path: &str) -> Result<(Vec<u8>, Vec<u8>), CliFileError> {
        let tokens = load::<Self>(path)?.tokens;
        // If no entry is signed, take the first, so that the error names its empty field.
        let signed = tokens.iter().find(|value| !value.signed.trim().is_empty()).or(tokens.first());
        let signed = signed.ok_or(CliFileError::NoSignatures)?;
        Ok((decode("approval_data", &signed.approval_data)?, decode("signed", &signed.signed)?))
    }
}

impl SignedData {
    /// Returns the bytes of `approval_data`, after checking that `unsigned` is their digest.
    pub(super) fn checked_data(&self) -> Result<Vec<u8>, CliFileError> {
        checked(&self.approval_data, "unsigned", &self.unsigned)
    }
}

impl QuorumFile {
    pub(crate) fn write(
        path: &str,
        service: &str,
        key_reference: Option<String>,
        tokens: &[Token],
    ) -> Result<(), CliFileError> {
        let data: Vec<u8> = tokens.iter().flat_map(Token::to_bytes).collect();
        let file = Self {
            version: VERSION.to_owned(),
            service: Some(service.to_owned()),
            key_reference,
            approval_data: BASE64.encode(&data),
            token: BASE64.encode(digest(&SHA256, &data).as_ref()),
            signatures: Vec::new(),
        };
        save_to_sign(path, &file)
    }

    pub(crate) fn load(path: &str) -> Result<Self, CliFileError> {
        load(path)
    }

    /// Returns the concatenated tokens, without checking their digest.
    pub(crate) fn tokens(&self) -> Result<Vec<u8>, CliFileError> {
        decode("approval_data", &self.approval_data)
    }

    /// Returns the bytes of `approval_data`, after checking that `token` is their digest.
    pub(super) fn checked_data(&self) -> Result<Vec<u8>, CliFileError> {
        checked(&self.approval_data, "token", &self.token)
    }
}

impl Approval {
    pub(crate) fn signature(&self) -> Result<Vec<u8>, CliFileError> {
        decode("signature", &self.signature)
    }
}

/// Decodes `data`, and checks that `stated_digest` is its digest. `field` names the digest in an error.
fn checked(data: &str, field: &'static str, stated_digest: &str) -> Result<Vec<u8>, CliFileError> {
    let data = decode("approval_data", data)?;
    if decode(field, stated_digest)? != digest(&SHA256, &data).as_ref() {
        return Err(CliFileError::OtherDigest(field));
    }
    Ok(data)
}

fn decode(field: &'static str, text: &str) -> Result<Vec<u8>, CliFileError> {
    let text: String = text.chars().filter(|character| !character.is_whitespace()).collect();
    if text.is_empty() {
        return Err(CliFileError::Empty(field));
    }
    BASE64.decode(text.as_bytes()).map_err(|_| CliFileError::Encoding(field))
}

fn load<T: DeserializeOwned>(path: &str) -> Result<T, CliFileError> {
    let text = read_text(path, MAX_FILE).map_err(|error| CliFileError::Unreadable(path.to_owned(), error))?;
    parse(path, &text)
}

/// Reads the file that is about to be replaced. Returns `None` unless it is a regular file of the kind `T`. A stream is
/// not read, because reading `/dev/stdout` in a pipe would never end.
pub(super) fn load_previous<T: DeserializeOwned>(path: &str) -> Option<T> {
    parse(path, &read_regular_text(path, MAX_FILE).ok()?).ok()
}

pub(super) fn parse<T: DeserializeOwned>(path: &str, text: &str) -> Result<T, CliFileError> {
    let read = &mut serde_json::Deserializer::from_str(text);
    serde_path_to_error::deserialize(read).map_err(|error| {
        CliFileError::Format(path.to_owned(), files::json_error(text, error.inner(), &error))
    })
}

/// Returns whether a file has a quorum token for the use or the management of a key.
pub(crate) fn is_for_key(text: &str) -> bool {
    let file: serde_json::Value = serde_json::from_str(text).unwrap_or_default();
    file.get("service").and_then(serde_json::Value::as_str).is_some_and(|service| service.starts_with("key-"))
}

/// Returns whether a text is one of these files, even if editing has broken it.
pub(super) fn is_cli_file(text: &str) -> bool {
    // Look for a field's name in quotes. A word processor may have replaced the straight quotes with curly ones.
    text.split(['"', '\u{201c}', '\u{201d}']).any(|word| matches!(word, "approval_data" | "unsigned"))
}

/// Checks that `path` may be written. Only a token file of `cloudhsm-cli` or `cloudhsm_mgmt_util` may be overwritten.
pub(super) fn must_be_free(path: &str) -> Result<(), CliFileError> {
    let is_token =
        |_| read_text(path, MAX_FILE).is_ok_and(|text| is_cli_file(&text)) || token_file::load(path).is_ok();
    files::must_be_free(path, "a token file", is_token)
        .map_err(|error| CliFileError::Unwritable(path.to_owned(), error))
}

fn save_to_sign(path: &str, file: &impl Serialize) -> Result<(), CliFileError> {
    save(path, file).inspect(|()| token_file::say_where(path))
}

pub(super) fn save(path: &str, file: &impl Serialize) -> Result<(), CliFileError> {
    must_be_free(path)?;
    let failed = |error: AccessError| CliFileError::Unwritable(path.to_owned(), error.into());
    let mut text = serde_json::to_vec_pretty(file).map_err(|error| failed(io::Error::from(error).into()))?;
    text.push(b'\n');
    files::write(path, &text, Content::Public).map_err(failed)
}
