//! The JSON files with values to sign: for MFA, to register a public key, and to approve an operation.
//!
//! Each value is the SHA-256 digest of the data whose signature an HSM checks, so that `openssl pkeyutl -sign -pkeyopt
//! digest:sha256` can sign it.

use aws_lc_rs::digest::{SHA256, digest};
use data_encoding::BASE64;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::response::CliError;
use super::session::Session;
use crate::console::Input;
use crate::signing;
use files::{Readers, must_be_free, read_text, write};
use protocol::quorum::Token;
use protocol::second_factor::{Digest, GetDigest, Purpose, SignedDigests};
use protocol::user::UserType;

/// The digests for MFA, one for each HSM.
#[derive(Serialize, Deserialize)]
pub(super) struct DigestFile {
    version: String,
    tokens: Vec<SignedValue>,
}

/// The value to sign when registering a public key. It is repeated for each HSM, but one signature is enough.
#[derive(Serialize, Deserialize)]
pub(super) struct RegistrationFile {
    version: String,
    tokens: Vec<SignedData>,
}

#[derive(Clone, Serialize, Deserialize)]
struct SignedValue {
    unsigned: String,
    signed: String,
}

#[derive(Clone, Serialize, Deserialize)]
struct SignedData {
    approval_data: String,
    unsigned: String,
    signed: String,
}

/// The tokens of all HSMs for one operation, and the approvers' signatures.
#[derive(Serialize, Deserialize)]
pub(super) struct ApprovalFile {
    version: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    service: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    key_reference: Option<String>,
    approval_data: String,
    token: String,
    pub(super) signatures: Vec<Approval>,
}

/// One user's signature.
#[derive(Serialize, Deserialize)]
pub(super) struct Approval {
    pub(super) username: String,
    pub(super) role: String,
    signature: String,
}

const VERSION: &str = "2.0";

/// The size limit for a token file, in bytes. It is enough for 32 HSMs and all approvers.
const MAX_FILE: u64 = 256 * 1024;

impl DigestFile {
    pub(super) fn load(path: &str) -> Result<Self, CliError> {
        load(path)
    }

    /// Returns the signed digests.
    pub(super) fn signed(&self) -> Result<SignedDigests, CliError> {
        let digest = |value: &SignedValue| {
            let digest = <[u8; 32]>::try_from(decode("unsigned", &value.unsigned)?);
            let digest =
                digest.map_err(|_| CliError::new("A digest of the token file has another length"))?;
            Ok((Digest(digest), decode("signed", &value.signed)?))
        };
        self.tokens.iter().map(digest).collect::<Result<_, _>>().map(SignedDigests)
    }
}

impl RegistrationFile {
    pub(super) fn write(path: &str, data: &[u8], hsms: usize) -> Result<(), CliError> {
        let value = SignedData {
            approval_data: BASE64.encode(data),
            unsigned: BASE64.encode(digest(&SHA256, data).as_ref()),
            signed: String::new(),
        };
        save(path, &Self { version: VERSION.to_owned(), tokens: vec![value; hsms] })
    }

    /// Reads the value and its signature from a file.
    pub(super) fn signed(path: &str) -> Result<(Vec<u8>, Vec<u8>), CliError> {
        let tokens = load::<Self>(path)?.tokens;
        let signed = tokens.iter().find(|value| !value.signed.trim().is_empty()).or(tokens.first());
        let signed = signed.ok_or_else(|| CliError::new("No token signatures provided"))?;
        Ok((decode("approval_data", &signed.approval_data)?, decode("signed", &signed.signed)?))
    }
}

impl ApprovalFile {
    pub(super) fn write(
        path: &str,
        service: &str,
        key_reference: Option<String>,
        tokens: &[Token],
    ) -> Result<(), CliError> {
        let data: Vec<u8> = tokens.iter().flat_map(Token::to_bytes).collect();
        let file = Self {
            version: VERSION.to_owned(),
            service: Some(service.to_owned()),
            key_reference,
            approval_data: BASE64.encode(&data),
            token: BASE64.encode(digest(&SHA256, &data).as_ref()),
            signatures: Vec::new(),
        };
        save(path, &file)
    }

    pub(super) fn load(path: &str) -> Result<Self, CliError> {
        load(path)
    }

    /// Returns the bytes that were signed.
    pub(super) fn tokens(&self) -> Result<Vec<u8>, CliError> {
        decode("approval_data", &self.approval_data)
    }
}

impl Approval {
    pub(super) fn signature(&self) -> Result<Vec<u8>, CliError> {
        decode("signature", &self.signature)
    }
}

/// Writes the digests of all HSMs to a file, and waits until they are signed. Returns the path of the signed file.
pub(super) fn prompt_for_signatures(
    session: &mut Session<'_>,
    path: &str,
    (purpose, user_type, name): (Purpose, UserType, &str),
) -> Result<String, CliError> {
    let digests = session.send_to_all(GetDigest { purpose, user_type, name: name.to_owned() })?;
    let value = |(_, Digest(digest)): (usize, Digest)| SignedValue {
        unsigned: BASE64.encode(&digest),
        signed: String::new(),
    };
    let tokens = digests.into_iter().map(value).collect();
    save(path, &DigestFile { version: VERSION.to_owned(), tokens })?;
    let prompt = "Enter signed token file path (press enter if same as the unsigned token file):";
    match prompt_for_path(session, prompt)? {
        signed if signed.is_empty() => Ok(path.to_owned()),
        signed => Ok(signed),
    }
}

/// Prompts for a path.
pub(super) fn prompt_for_path(session: &mut Session<'_>, prompt: &str) -> Result<String, CliError> {
    match session.console.answer(prompt) {
        Input::Given(path) => Ok(path.trim().to_owned()),
        Input::Interrupted | Input::Ended => Err(CliError::new("No file was given")),
    }
}

fn decode(field: &str, text: &str) -> Result<Vec<u8>, CliError> {
    let text: String = text.chars().filter(|character| !character.is_whitespace()).collect();
    if text.is_empty() {
        return Err(CliError(format!("{field} is empty in the token file")));
    }
    BASE64.decode(text.as_bytes()).map_err(|_| CliError(format!("{field} is not Base64 in the token file")))
}

fn load<T: DeserializeOwned>(path: &str) -> Result<T, CliError> {
    let text = read_text(path, MAX_FILE).map_err(|error| CliError(format!("{path}: {error}")))?;
    let read = &mut serde_json::Deserializer::from_str(&text);
    serde_path_to_error::deserialize(read)
        .map_err(|error| CliError(format!("{path} is no token file: {error}")))
}

/// Writes a token file. It replaces an existing file only if that is a token file of this tool or of the console.
fn save(path: &str, file: &impl Serialize) -> Result<(), CliError> {
    let failed = |error: &dyn std::fmt::Display| CliError(format!("cannot write {path}: {error}"));
    let is_own = || read_text(path, MAX_FILE).is_ok_and(|text| text.contains("\"version\""));
    let is_token = |_| is_own() || signing::token_file::load(path).is_ok();
    must_be_free(path, "a token file", is_token).map_err(|error| failed(&error))?;
    let mut text = serde_json::to_vec_pretty(file).map_err(|error| failed(&error))?;
    text.push(b'\n');
    write(path, &text, Readers::Everybody).map_err(|error| failed(&error))
}
