//! Signs a file of `cloudhsm_mgmt_util` or `key_mgmt_util` offline, with the private key of an officer (a user whose
//! public key the HSMs verify signatures with). The contents show which of three kinds the file is:
//!
//! * a registration token, whose signature proves that the officer has the private key;
//! * quorum tokens from `getToken`, whose signature approves an operation;
//! * authentication data, which has the digests to sign for two-factor authentication.

use std::fmt;
use std::path::Path;

use super::approval::{ApprovalError, ApprovalFile, Approver, MAX_APPROVALS, MAX_FILE};
use super::authdata::{AuthData, AuthDataError};
use super::private_key::{PrivateKey, PrivateKeyError};
use files::{
    self, AccessError, Content, OverwriteError, ReadError, Text, UpdateLock, is_same, metadata_to_replace,
    read, read_regular, read_regular_text, unreadable,
};
use protocol::quorum::{MAX_REGISTRATION_TOKEN, SIGNATURE, Token, TokenFileError};

/// The maximum size of a file to sign, in bytes.
const MAX_INPUT: u64 = 256 * 1024;

/// A file to sign, and the destination of its signature.
pub(crate) struct SigningJob {
    /// The path of the file to sign.
    pub file: String,
    /// The path for a token's signature, which by default is written next to the token. Authentication data holds its
    /// own signatures.
    pub out: Option<String>,
    /// The approval file to add the signature to, and the approver. Signing fills in [`Approver::file`].
    pub approval: Option<(String, Approver)>,
}

/// An error that prevented signing.
#[derive(Debug, thiserror::Error)]
pub(crate) enum SignError {
    #[error(transparent)]
    Unreadable(#[from] ReadError),
    #[error(
        "{0}: neither a registration token (1 to {MAX_REGISTRATION_TOKEN} bytes), nor a token of getToken, \
         nor authentication data"
    )]
    Unknown(String),
    #[error("{0}: {1}")]
    Tokens(String, TokenFileError),
    #[error("{0:?}: an approval file cannot hold this: it is empty or has a semicolon or a line end")]
    NoValue(String),
    #[error("{0}: {1}")]
    AuthData(String, AuthDataError),
    #[error("{0}: only tokens of getToken can be approved, with an approval file")]
    NotForApproval(String),
    #[error("{0}: the signatures of authentication data go into the file itself")]
    NoOut(String),
    #[error("{0}: exists and would be lost")]
    InTheWay(String),
    #[error("{0}: {1}")]
    Approvals(String, ApprovalError),
    #[error("{path}: approves {token_file}, not {file}")]
    OtherTokens { path: String, token_file: String, file: String },
    #[error("{0}: has {MAX_APPROVALS} approvals already")]
    Full(String),
    #[error("cannot write {0}: {1}")]
    Unwritable(String, OverwriteError),
    #[error(transparent)]
    Key(#[from] PrivateKeyError),
}

/// The kind and contents of the file to sign.
pub(crate) enum SigningInput {
    /// Tokens from `getToken`, as the bytes to sign and in parsed form.
    Tokens(Vec<u8>, Vec<Token>),
    /// A registration token, which is any bytes that an officer chooses.
    Registration(Vec<u8>),
    /// The digests of a second factor.
    AuthData(AuthData),
}

impl SigningJob {
    pub(super) fn parse(&self, content: Vec<u8>) -> Result<SigningInput, SignError> {
        let to_sign = self.detect(content)?;
        match (&to_sign, &self.approval) {
            (SigningInput::Registration(_) | SigningInput::AuthData(_), Some(_)) => {
                Err(SignError::NotForApproval(self.file.clone()))
            }
            (SigningInput::AuthData(_), None) if self.out.is_some() => {
                Err(SignError::NoOut(self.file.clone()))
            }
            (SigningInput::AuthData(_), None) => Ok(to_sign),
            (SigningInput::Registration(_), None) | (SigningInput::Tokens(..), _) => {
                self.check_writable()?;
                Ok(to_sign)
            }
        }
    }

    /// Signs the result of [`parse`](Self::parse). Returns a report with one line for each file written.
    ///
    /// If other officers are signing into the same directory, this function waits up to five seconds for its turn.
    ///
    /// # Errors
    ///
    /// Fails if a file cannot be written.
    pub(crate) fn sign(&self, to_sign: &SigningInput, key: &PrivateKey) -> Result<String, SignError> {
        match to_sign {
            SigningInput::Tokens(bytes, _) | SigningInput::Registration(bytes) => {
                let signature = key.sign(bytes)?;
                // Other officers may be signing at this moment. The lock lasts while their files are read and replaced.
                let _lock = self.shared_file(to_sign).map(|path| UpdateLock::acquire(&path));
                if self.may_share_signature_file(to_sign) {
                    self.keep_other_signature(&signature)?;
                }
                self.write_signature(&signature)
            }
            SigningInput::AuthData(authdata) => self.sign_digests(key, authdata.clone()),
        }
    }

    fn detect(&self, content: Vec<u8>) -> Result<SigningInput, SignError> {
        let path = &self.file;
        if let Some(text) = Text::decode(&content).ok().filter(|text| is_authdata(text)) {
            let invalid = |error| SignError::AuthData(path.clone(), error);
            return AuthData::parse(&text).map(SigningInput::AuthData).map_err(invalid);
        }
        match Token::parse_file(&content) {
            Ok(tokens) => Ok(SigningInput::Tokens(content, tokens)),
            // A file that begins like a quorum token but does not parse is probably truncated. If it is short enough,
            // it would otherwise be signed as a registration token.
            Err(error) if Token::begins(&content) => Err(SignError::Tokens(path.clone(), error)),
            Err(_) if (1..=MAX_REGISTRATION_TOKEN).contains(&content.len()) => {
                Ok(SigningInput::Registration(content))
            }
            Err(_) => Err(SignError::Unknown(path.clone())),
        }
    }

    fn sign_digests(&self, key: &PrivateKey, mut authdata: AuthData) -> Result<String, SignError> {
        let path = &self.file;
        let invalid = |error| SignError::AuthData(path.clone(), error);
        for entry in &mut authdata.data {
            let signature = key.sign_digest(entry.digest().map_err(invalid)?)?;
            entry.sign(&signature);
        }
        authdata.public_key = key.public_pem()?;
        authdata.write(path).map_err(|error| SignError::Unwritable(path.clone(), error))?;
        Ok(format!("Signed {} digests, in {path}\n", authdata.data.len()))
    }

    /// Returns the file that other officers may write, too: the approval file, or else a shared signature file.
    fn shared_file(&self, to_sign: &SigningInput) -> Option<String> {
        match &self.approval {
            Some((path, _)) => Some(path.clone()),
            None => self.may_share_signature_file(to_sign).then(|| self.signature_file()),
        }
    }

    /// Returns whether another officer may have used the same signature file. A default path belongs to one officer if
    /// it contains the approver's name, or is derived from the officer's own registration token.
    fn may_share_signature_file(&self, to_sign: &SigningInput) -> bool {
        self.out.is_some() || (self.approval.is_none() && matches!(to_sign, SigningInput::Tokens(..)))
    }

    /// Keeps a copy of the signature file if it has another signature. The file does not say who has signed, so this
    /// officer's signature of an earlier token is kept, too.
    fn keep_other_signature(&self, signature: &[u8]) -> Result<(), SignError> {
        let out = self.signature_file();
        if read_regular(&out, MAX_INPUT).is_ok_and(|old| old == signature) {
            return Ok(());
        }
        files::keep_copy_before_write(&out, "has the signature of another officer or token")
            .map_err(|error| SignError::Unwritable(out, error.into()))
    }

    fn write_signature(&self, signature: &[u8]) -> Result<String, SignError> {
        let out = self.signature_file();
        let approval = self.updated_approval_file(&out)?;
        write(&out, signature)?;
        let mut written = format!("Signature written to {out}\n");
        if let Some((path, content)) = approval {
            write(path, &content)?;
            written.push_str(&format!("Approval written to {path}\n"));
        }
        Ok(written)
    }

    fn check_writable(&self) -> Result<(), SignError> {
        let out = self.signature_file();
        let existing = |path: &str| metadata_to_replace(path).map_err(unreadable(path.as_ref()));
        // Only an earlier signature may be overwritten, and any file with a signature's length counts as one.
        if existing(&out)?.is_some_and(|metadata| u64::try_from(SIGNATURE) != Ok(metadata.len())) {
            return Err(SignError::InTheWay(out));
        }
        if let Some((path, approver)) = &self.approval {
            // Only the error matters here: the approval file may exist or not, but its path must be usable.
            existing(path)?;
            if is_same_destination(path, &out) || is_same_destination(path, &self.file) {
                return Err(SignError::InTheWay(path.clone()));
            }
            // These characters would end a value in the approval file.
            let words = [&approver.name, &out, &self.file];
            if let Some(word) =
                words.into_iter().find(|word| word.is_empty() || word.contains([';', '\n', '\r']))
            {
                return Err(SignError::NoValue(word.clone()));
            }
            // Report a bad approval file now, before the passphrase is typed.
            self.updated_approval_file(&out)?;
        }
        Ok(())
    }

    /// Returns the path of the signature file. Each approver of a token needs a separate one.
    pub(super) fn signature_file(&self) -> String {
        match (&self.out, &self.approval) {
            (Some(out), _) => out.clone(),
            (None, Some((_, approver))) => format!("{}.{}.sig", self.file, approver.name),
            (None, None) => format!("{}.sig", self.file),
        }
    }

    /// Returns the approval file's path, and its content with the signature file `out` added. If the approver is
    /// already listed, `out` replaces the earlier signature. Returns `None` if the job has no approval file.
    fn updated_approval_file(&self, out: &str) -> Result<Option<(&str, Vec<u8>)>, SignError> {
        let Some((path, approver)) = &self.approval else { return Ok(None) };
        let approver = Approver { file: out.to_owned(), ..approver.clone() };
        let invalid = |error| SignError::Approvals(path.clone(), error);
        // This test comes first, because another officer may create the file just after a read has not found it.
        let is_new = !files::exists(path);
        let text = match read_regular_text(path, MAX_FILE) {
            Ok(text) => text,
            // A stream, such as `/dev/stdout`, has no earlier approvals, and is treated like a new file.
            Err(error) if matches!(error, AccessError::NotAFile) || is_new => {
                let file = ApprovalFile { token_file: self.file.clone(), approvers: vec![approver] };
                return Ok(Some((path, file.to_text().into_bytes())));
            }
            Err(error) => return Err(invalid(error.into())),
        };
        let file = ApprovalFile::parse(&text).map_err(invalid)?;
        if !is_same(&file.token_file, &self.file) {
            let path = path.clone();
            let token_file = file.token_file;
            return Err(SignError::OtherTokens { path, token_file, file: self.file.clone() });
        }
        let is_listed = file.approvers.iter().any(|earlier| earlier.is_same_user(&approver));
        if !is_listed && file.approvers.len() >= MAX_APPROVALS {
            return Err(SignError::Full(path.clone()));
        }
        let updated = ApprovalFile::with_approver(&text, &approver).map_err(invalid)?;
        Ok(Some((path, text.encode(&updated))))
    }
}

/// Reads the file to sign.
pub(super) fn read_input(path: &str) -> Result<Vec<u8>, SignError> {
    Ok(read(path, MAX_INPUT).map_err(unreadable(path.as_ref()))?)
}

/// Returns whether the text is authentication data, even if editing has broken it. Otherwise it could be mistaken
/// for a registration token, which may be any bytes.
fn is_authdata(text: &str) -> bool {
    // Look for a field's name in quotes, which a word processor may have made curly. Any JSON object with fields also
    // counts, so that the error says what is wrong with it.
    text.split(['"', '\u{201c}', '\u{201d}']).any(|word| word == "HsmId")
        || serde_json::from_str::<serde_json::Map<_, _>>(text).is_ok_and(|map| !map.is_empty())
}

/// Returns whether two paths name one destination. Two names of a pipe or a terminal, such as `/dev/stdout` and
/// `/dev/stderr` after `2>&1`, do not count, because a write to a stream replaces nothing.
pub(super) fn is_same_destination(one: &str, other: &str) -> bool {
    let is_stream = Path::new(one).metadata().is_ok_and(|file| !file.is_file());
    if is_stream { one == other } else { is_same(one, other) }
}

impl fmt::Display for SigningInput {
    /// Describes what the officer is about to sign, one item per line.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Tokens(_, tokens) => tokens.iter().try_for_each(|token| f.write_str(&describe(token))),
            Self::Registration(bytes) if bytes.len() == 1 => writeln!(f, "Registration token of 1 byte"),
            Self::Registration(bytes) => writeln!(f, "Registration token of {} bytes", bytes.len()),
            Self::AuthData(authdata) => {
                authdata.data.iter().try_for_each(|entry| writeln!(f, "Digest of {}", entry.hsm_id))
            }
        }
    }
}

/// Returns the line that tells an officer what a token is for.
pub(super) fn describe(token: &Token) -> String {
    let about = &token.about;
    let number = about.service.number();
    let name = about.service.name();
    // The handle is 0 if the operation concerns no key.
    let key = if about.key.0 == 0 { String::new() } else { format!(", key {}", about.key) };
    format!("Token {} of {} for {}: service {number}[{name}]{key}\n", about.id, token.hsm_id, about.user)
}

fn write(path: &str, content: &[u8]) -> Result<(), SignError> {
    let written = files::write(path, content, Content::Public).map_err(OverwriteError::System);
    written.map_err(|error| SignError::Unwritable(path.to_owned(), error))
}
