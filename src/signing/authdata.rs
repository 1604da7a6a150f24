//! The authentication data file, which holds the digests and signatures of two-factor authentication.
//!
//! The tool writes the file with one digest from each HSM. The user fills in the signatures, and the tool reads the
//! file again.

use std::io;

use data_encoding::BASE64;
use serde::{Deserialize, Serialize};

use super::public_key::{self, PublicKeyError};
use files::{self, AccessError, Content, OverwriteError, read_text};
use protocol::quorum::SIGNATURE;
use protocol::second_factor::{Digest, NewSecondFactor, SignedDigests};

/// The contents of an authentication data file, in AWS's format.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub struct AuthData {
    /// The format version, which is `1.0`.
    pub version: String,
    /// The public key in PEM. It is empty until the user fills it in, and is not needed for a login.
    pub public_key: String,
    /// One digest for each HSM.
    pub data: Vec<HsmDigest>,
}

/// The digest that one HSM has issued for signing.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub struct HsmDigest {
    /// The HSM's ID, such as `hsm-udw0tkfg1ab`.
    pub hsm_id: String,
    /// The SHA-256 digest, in Base64.
    pub digest: String,
    /// The signature in Base64, or empty until the digest is signed.
    pub signature: String,
}

/// An error in an authentication data file. The caller adds the file's path.
#[derive(Debug, thiserror::Error)]
pub enum AuthDataError {
    #[error(transparent)]
    Unreadable(#[from] AccessError),
    #[error("not authentication data: {0}")]
    Format(serde_path_to_error::Error<serde_json::Error>),
    #[error("not authentication data: {0}")]
    Syntax(String),
    #[error("Version is {0:?}, not \"1.0\"")]
    Version(String),
    #[error("{0} has no Signature")]
    Unsigned(String),
    #[error("{hsm_id}: {field} is not Base64, or has the wrong length")]
    Encoding { hsm_id: String, field: &'static str },
    #[error("PublicKey is empty")]
    NoPublicKey,
    #[error("PublicKey is {0}")]
    PublicKey(#[from] PublicKeyError),
}

const VERSION: &str = "1.0";

/// The maximum file size in bytes, which is ample for 32 HSMs.
const MAX_FILE: u64 = 256 * 1024;

/// Checks that authentication data may be written to `path`. Only other authentication data may be overwritten.
///
/// # Errors
///
/// Fails if a file of another kind is there.
pub(crate) fn must_be_free(path: &str) -> Result<(), OverwriteError> {
    // Look for a field's name instead of parsing, so that a file that editing has broken can be replaced too.
    let is_authdata = |_| read_text(path, MAX_FILE).is_ok_and(|text| text.contains("\"HsmId\""));
    files::must_be_free(path, "an authentication data file", is_authdata)
}

impl AuthData {
    /// Creates the file's contents for these digests, with empty signatures.
    #[must_use]
    pub fn new(digests: impl IntoIterator<Item = (String, Digest)>) -> Self {
        let entry = |(hsm_id, digest): (String, Digest)| HsmDigest {
            hsm_id,
            digest: BASE64.encode(&digest.0),
            signature: String::new(),
        };
        let data = digests.into_iter().map(entry).collect();
        Self { version: VERSION.to_owned(), public_key: String::new(), data }
    }

    /// Reads a file.
    ///
    /// # Errors
    ///
    /// Fails if the file is unreadable or is not authentication data.
    pub fn load(path: &str) -> Result<Self, AuthDataError> {
        Self::parse(&read_text(path, MAX_FILE)?)
    }

    pub(super) fn parse(text: &str) -> Result<Self, AuthDataError> {
        let text = with_escaped_line_ends(text);
        let read = &mut serde_json::Deserializer::from_str(&text);
        let data: Self = serde_path_to_error::deserialize(read).map_err(|error| {
            if error.inner().is_data() {
                return AuthDataError::Format(error);
            }
            AuthDataError::Syntax(files::json_error(&text, error.inner(), &error))
        })?;
        if data.version == VERSION { Ok(data) } else { Err(AuthDataError::Version(data.version)) }
    }

    /// Writes the file, replacing any existing one.
    ///
    /// # Errors
    ///
    /// Fails if the file cannot be written.
    pub fn write(&self, path: &str) -> Result<(), OverwriteError> {
        let indent = serde_json::ser::PrettyFormatter::with_indent(b"    ");
        let mut text = Vec::new();
        let mut serializer = serde_json::Serializer::with_formatter(&mut text, indent);
        self.serialize(&mut serializer).map_err(|error| AccessError::from(io::Error::from(error)))?;
        text.push(b'\n');
        Ok(files::write(path, &text, Content::Public)?)
    }

    /// Returns the digests that have a signature. A user without a second factor signs none.
    ///
    /// # Errors
    ///
    /// Fails if a digest or signature is malformed.
    pub fn signed_so_far(&self) -> Result<SignedDigests, AuthDataError> {
        let signed = self.data.iter().filter(|entry| !entry.signature.trim().is_empty());
        signed.map(HsmDigest::signed).collect::<Result<_, _>>().map(SignedDigests)
    }

    /// Returns the public key and the signatures that register a second factor.
    ///
    /// # Errors
    ///
    /// Fails if the key or a signature is missing.
    pub fn new_second_factor(&self) -> Result<NewSecondFactor, AuthDataError> {
        if self.public_key.trim().is_empty() {
            return Err(AuthDataError::NoPublicKey);
        }
        let public_key = public_key::parse(&self.public_key)?;
        let signed = self.data.iter().map(HsmDigest::signed).collect::<Result<_, _>>()?;
        Ok(NewSecondFactor { public_key, signed: SignedDigests(signed) })
    }
}

impl HsmDigest {
    /// Decodes the digest.
    ///
    /// # Errors
    ///
    /// Fails if it is not 32 bytes in Base64.
    pub fn digest(&self) -> Result<Digest, AuthDataError> {
        let digest = decode(&self.digest).and_then(|bytes| <[u8; 32]>::try_from(bytes).ok());
        digest.map(Digest).ok_or_else(|| self.encoding_error("Digest"))
    }

    /// Fills in the signature.
    pub fn sign(&mut self, signature: &[u8]) {
        self.signature = BASE64.encode(signature);
    }

    fn signed(&self) -> Result<(Digest, Vec<u8>), AuthDataError> {
        if self.signature.trim().is_empty() {
            return Err(AuthDataError::Unsigned(self.hsm_id.clone()));
        }
        let signature = decode(&self.signature).filter(|bytes| bytes.len() == SIGNATURE);
        Ok((self.digest()?, signature.ok_or_else(|| self.encoding_error("Signature"))?))
    }

    fn encoding_error(&self, field: &'static str) -> AuthDataError {
        AuthDataError::Encoding { hsm_id: self.hsm_id.clone(), field }
    }
}

/// Escapes line breaks inside strings. A pasted PEM block contains them, and JSON does not allow them.
fn with_escaped_line_ends(text: &str) -> String {
    let mut in_string = false;
    let mut is_escaped = false;
    let mut json = String::with_capacity(text.len());
    for character in text.chars() {
        match character {
            '\n' if in_string => json.push_str("\\n"),
            '\r' if in_string => {}
            _ => json.push(character),
        }
        // A quotation mark begins or ends a string, unless a backslash escapes it.
        in_string ^= character == '"' && !is_escaped;
        is_escaped = character == '\\' && !is_escaped;
    }
    json
}

/// Decodes Base64 and ignores whitespace, because the `base64` program wraps its output at 76 columns.
fn decode(text: &str) -> Option<Vec<u8>> {
    let text: String = text.chars().filter(|character| !character.is_ascii_whitespace()).collect();
    BASE64.decode(text.as_bytes()).ok()
}
