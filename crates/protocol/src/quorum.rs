//! Quorum authentication: operations that M of N users must approve, by signing a token outside the HSM.
//!
//! The *M value* is the number of approvals that are required. For administration, it is set for a class of
//! operations, called a [`Service`]. For using and managing keys, it is set for each key.
//!
//! The requester gets a [`Token`] from every HSM, and concatenates them in one file. The approvers sign that
//! file (RSA-2048, PKCS #1 v1.5, SHA-256), so that one signature is valid for all HSMs. Each HSM receives the
//! signatures together with the whole file ([`ApproveToken`]). The first operation that succeeds consumes the
//! token.

use bytes::Buf;
use serde::{Deserialize, Serialize};

use super::key_handle::KeyHandle;
use super::metadata::RequestMetadata;
pub use super::service::Service;
use super::user_type::UserType;

/// The maximum length of [`RegisterQuorumKey::token`], in bytes.
pub const MAX_REGISTRATION_TOKEN: usize = 245;

/// The maximum number of tokens in a file: one for each HSM.
pub const MAX_TOKENS: usize = 32;

/// The length of a signature, in bytes.
pub const SIGNATURE: usize = 256;

/// Registers the public key that verifies the caller's approvals, replacing any earlier one.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct RegisterQuorumKey {
    /// The caller's type.
    pub user_type: UserType,
    /// The caller's name.
    pub name: String,
    /// The registration token: at most [`MAX_REGISTRATION_TOKEN`] bytes that the caller chooses. It is not a [`Token`].
    pub token: Vec<u8>,
    /// The signature of the token, which proves possession of the private key.
    pub signature: Vec<u8>,
    /// A 2048-bit RSA key, as SubjectPublicKeyInfo in DER.
    pub public_key: Vec<u8>,
}

impl RequestMetadata for RegisterQuorumKey {
    fn subject(&self) -> Option<(UserType, &str)> {
        Some((self.user_type, &self.name))
    }
}

/// Sets how many crypto officers (COs) have to approve the operations of a service.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct SetMValue {
    /// The service: [`Service::UserManagement`], [`Service::MiscCo`] or [`Service::Cluster`]. This request cannot set
    /// the M value of a key.
    pub service: Service,
    /// The number of approvals: 2 to 8, and no more than there are COs.
    pub m: u8,
}

impl RequestMetadata for SetMValue {}

/// Requests the M value of a service. The reply 1 means that the service needs no approvals.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct GetMValue {
    /// The service.
    pub service: Service,
}

impl RequestMetadata for GetMValue {}

/// Requests a token for one operation. The token expires with the login, or after ten minutes.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct GetToken {
    /// The quorum service of the operation.
    pub service: Service,
    /// The caller's name.
    pub name: String,
    /// The key of the operation, or `KeyHandle(0)` if it has none.
    pub key: KeyHandle,
}

// `key()` stays `None`: the request names a key, but neither uses nor changes it.
impl RequestMetadata for GetToken {}

/// Submits one user's approval of a token that the caller got in this session.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ApproveToken {
    /// The whole file that was signed: the tokens of one or more HSMs, including this one.
    pub tokens: Vec<u8>,
    /// The approver's type.
    pub user_type: UserType,
    /// The approver's name.
    pub name: String,
    /// The signature of the file, by the approver's registered key.
    pub signature: Vec<u8>,
}

impl RequestMetadata for ApproveToken {
    fn subject(&self) -> Option<(UserType, &str)> {
        Some((self.user_type, &self.name))
    }
}

/// Lists all tokens of the HSM, oldest first.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ListTokens;

impl RequestMetadata for ListTokens {}

/// A token as [`ListTokens`] shows it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TokenRow {
    /// The token's purpose and owner.
    pub about: TokenInfo,
    /// The number of seconds until the token expires.
    pub validity: u32,
    /// The number of approvals that the token needs.
    pub required: u8,
    /// The names of the users who have approved the token, and are still allowed to.
    pub approvers: Vec<String>,
}

/// Deletes quorum tokens.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum DeleteTokens {
    /// Deletes this HSM's token in a file of tokens.
    OfFile(Vec<u8>),
    /// Deletes all of the caller's tokens, from any session.
    All,
    /// Deletes the tokens of all users. Requires a CO.
    OfEverybody,
}

impl RequestMetadata for DeleteTokens {}

/// The purpose and the owner of a token.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TokenInfo {
    /// The token's ID. Each HSM numbers its tokens from 1, and begins again at 1 when it restarts.
    pub id: u32,
    /// The quorum service of the operation.
    pub service: Service,
    /// The node ID of the issuing HSM, which is its number within the cluster.
    pub node: u32,
    /// The key that the token is valid for, or 0 if it has none.
    pub key: KeyHandle,
    /// The name of the user who requested the token.
    pub user: String,
}

/// A token, which an HSM issues and others sign.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Token {
    /// The token's purpose and owner.
    pub about: TokenInfo,
    /// The ID of the issuing HSM, at most 16 bytes.
    pub hsm_id: String,
    /// A random value that makes the token unique.
    pub nonce: [u8; 32],
}

/// The prefix of a token. The digit is the format version.
const MAGIC: &[u8; 8] = b"CHSMTOK1";

/// The width of a token's field for the user's name, in bytes.
const NAME_LEN: usize = 32;

/// The width of a token's field for the HSM's ID, in bytes.
const HSM_ID_LEN: usize = 16;

impl Token {
    /// The size of a token in bytes: the prefix, four big-endian numbers, two zero-padded strings, and the
    /// nonce.
    pub const SIZE: usize = MAGIC.len() + 4 * 4 + NAME_LEN + HSM_ID_LEN + 32;

    /// Returns the bytes that are signed.
    #[must_use]
    pub fn to_bytes(&self) -> Vec<u8> {
        let TokenInfo { id, service, node, key, user } = &self.about;
        let mut bytes = MAGIC.to_vec();
        for number in [*id, u32::from(service.number()), *node, key.0] {
            bytes.extend(number.to_be_bytes());
        }
        bytes.extend(padded::<NAME_LEN>(user));
        bytes.extend(padded::<HSM_ID_LEN>(&self.hsm_id));
        bytes.extend(self.nonce);
        bytes
    }

    /// Returns whether the token is the one that `request` asked this HSM for. A client checks this because the
    /// approvers will sign whatever the token says, even if that is not what was requested.
    #[must_use]
    pub fn is_for(&self, request: &GetToken, hsm_id: &str) -> bool {
        let TokenInfo { service, key, user, id: _, node: _ } = &self.about;
        (*service, *key) == (request.service, request.key)
            && user.eq_ignore_ascii_case(&request.name)
            && self.hsm_id == hsm_id
    }

    /// Returns whether bytes begin with the prefix of a token.
    #[must_use]
    pub fn begins(bytes: &[u8]) -> bool {
        bytes.starts_with(MAGIC)
    }

    /// Parses a file of one or more tokens.
    ///
    /// # Errors
    ///
    /// Returns the first problem found.
    pub fn parse_file(bytes: &[u8]) -> Result<Vec<Self>, TokenFileError> {
        if bytes.is_empty() || !bytes.len().is_multiple_of(Self::SIZE) {
            return Err(TokenFileError::Size(bytes.len()));
        }
        if bytes.len() > MAX_TOKENS * Self::SIZE {
            return Err(TokenFileError::TooMany);
        }
        bytes.chunks(Self::SIZE).map(|token| Self::parse(token).ok_or(TokenFileError::Content)).collect()
    }

    /// Parses one token. Accepts only the output of [`to_bytes`](Self::to_bytes), so that no two files parse
    /// as the same tokens.
    fn parse(bytes: &[u8]) -> Option<Self> {
        let mut rest = bytes.strip_prefix(MAGIC)?;
        let id = rest.try_get_u32().ok()?;
        let service = rest.try_get_u32().ok()?;
        let node = rest.try_get_u32().ok()?;
        let key = rest.try_get_u32().ok()?;
        let (user, rest) = take_text::<NAME_LEN>(rest)?;
        let (hsm_id, rest) = take_text::<HSM_ID_LEN>(rest)?;
        let service = Service::in_token(u8::try_from(service).ok()?)?;
        let about = TokenInfo { id, service, node, key: KeyHandle(key), user };
        Some(Self { about, hsm_id, nonce: <[u8; 32]>::try_from(rest).ok()? })
    }
}

/// An error from parsing a file of tokens.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TokenFileError {
    /// The size is not a multiple of the token size.
    #[error("Invalid Token Size: {0} (a token has {size} bytes)", size = Token::SIZE)]
    Size(usize),
    /// The file has more tokens than a cluster can have HSMs.
    #[error("number of tokens in the file is more than {MAX_TOKENS}")]
    TooMany,
    /// The size is right, but the contents are not tokens.
    #[error("not a token")]
    Content,
}

/// Returns a text as a field of `SIZE` bytes, padded with zeros or truncated.
fn padded<const SIZE: usize>(text: &str) -> [u8; SIZE] {
    let mut field = [0; SIZE];
    field.iter_mut().zip(text.bytes()).for_each(|(to, from)| *to = from);
    field
}

/// Reads a field of `SIZE` bytes, and returns its text with the remaining bytes. Returns `None` unless the field is
/// visible ASCII followed only by zeros.
fn take_text<const SIZE: usize>(bytes: &[u8]) -> Option<(String, &[u8])> {
    let (field, rest) = bytes.split_first_chunk::<SIZE>()?;
    let end = field.iter().position(|byte| *byte == 0).unwrap_or(SIZE);
    let (text, padding) = field.split_at_checked(end)?;
    let is_text = text.iter().all(u8::is_ascii_graphic) && padding.iter().all(|byte| *byte == 0);
    let text = String::from_utf8(text.to_vec()).ok().filter(|_| is_text)?;
    Some((text, rest))
}

#[cfg(test)]
mod tests {
    use super::{GetToken, KeyHandle, Service, Token, TokenFileError, TokenInfo};

    #[test]
    fn tokens_round_trip_and_altered_ones_are_rejected() {
        let bytes = token().to_bytes();
        assert_eq!(bytes.len(), Token::SIZE);
        assert_eq!(Token::parse_file(&bytes.repeat(2)), Ok(vec![token(), token()]));
        // Corrupt the prefix, the padding of the name, and the padding of the HSM's ID.
        for at in [0, 8 + 16 + 20, 8 + 16 + 32 + 15] {
            let mut altered = bytes.clone();
            altered[at] ^= 1;
            assert_eq!(Token::parse_file(&altered), Err(TokenFileError::Content), "{at}");
        }
        assert_eq!(Token::parse_file(&bytes[1..]), Err(TokenFileError::Size(Token::SIZE - 1)));
        assert_eq!(Token::parse_file(&[]), Err(TokenFileError::Size(0)));
        assert_eq!(Token::parse_file(&bytes.repeat(32)).map(|tokens| tokens.len()), Ok(32));
        assert_eq!(Token::parse_file(&bytes.repeat(33)), Err(TokenFileError::TooMany));
    }

    #[test]
    fn a_token_is_for_one_service_key_user_and_hsm() {
        let request =
            |service, name: &str, key| GetToken { service, name: name.to_owned(), key: KeyHandle(key) };
        let token = token();
        let hsm = "hsm-aaaaaaaaaaa";
        assert!(token.is_for(&request(Service::UserManagement, "officer1", 0), hsm));
        assert!(token.is_for(&request(Service::UserManagement, "OFFICER1", 0), hsm));
        assert!(!token.is_for(&request(Service::MiscCo, "officer1", 0), hsm));
        assert!(!token.is_for(&request(Service::UserManagement, "officer2", 0), hsm));
        assert!(!token.is_for(&request(Service::UserManagement, "officer1", 7), hsm));
        assert!(!token.is_for(&request(Service::UserManagement, "officer1", 0), "hsm-bbbbbbbbbbb"));
    }

    fn token() -> Token {
        let service = Service::UserManagement;
        let key = KeyHandle(0);
        let about = TokenInfo { id: 1, service, node: 2, key, user: "officer1".to_owned() };
        Token { about, hsm_id: "hsm-aaaaaaaaaaa".to_owned(), nonce: [7; 32] }
    }
}
