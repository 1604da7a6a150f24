//! Reads and writes quorum token files. Such a file has one token from each HSM, concatenated, and the approvers sign
//! it as a whole.

use files::{self, AccessError, Content, OverwriteError, pem_lines, read, shell_argument};
use protocol::quorum::{MAX_REGISTRATION_TOKEN, MAX_TOKENS, Token, TokenFileError};

/// An error in loading a token file.
#[derive(Debug, thiserror::Error)]
pub enum ReadTokensError {
    /// The file cannot be read.
    #[error(transparent)]
    Unreadable(#[from] AccessError),
    /// The file does not contain tokens.
    #[error(transparent)]
    Content(#[from] TokenFileError),
}

/// Reads and validates a token file. Returns the exact bytes that officers sign.
///
/// # Errors
///
/// Fails if the file is unreadable or does not contain tokens.
pub(crate) fn load(path: &str) -> Result<Vec<u8>, ReadTokensError> {
    let limit = u64::try_from(MAX_TOKENS.saturating_mul(Token::SIZE)).unwrap_or(u64::MAX);
    let tokens = read(path, limit)?;
    Token::parse_file(&tokens)?;
    Ok(tokens)
}

/// An error in writing a token file. The caller adds the file's path.
#[derive(Debug, thiserror::Error)]
pub(crate) enum WriteTokensError {
    /// There are more tokens than any reader accepts in one file.
    #[error(
        "a token file holds the tokens of {MAX_TOKENS} servers at most, not of {0}; get them server by server, \
         in server mode"
    )]
    TooMany(usize),
    /// The path holds an unrelated file, or cannot be written.
    #[error(transparent)]
    NotWritten(#[from] OverwriteError),
}

/// Checks that the tokens of `servers` servers may be written to `path`. Only tokens or a registration token may be
/// overwritten; the CloudHSM guide uses one file name for both.
///
/// # Errors
///
/// Fails if there are too many tokens for one file, or if a file of another kind is there.
pub(crate) fn must_be_free(path: &str, servers: usize) -> Result<(), WriteTokensError> {
    if servers > MAX_TOKENS {
        return Err(WriteTokensError::TooMany(servers));
    }
    // A registration token, which a user signs to register a key, may be any short file. But a short file in PEM may be
    // a private key, and must not be overwritten.
    let is_registration = |length| is_short(length) && !is_pem(path);
    let is_token_file = |length| is_registration(length) || load(path).is_ok();
    Ok(files::must_be_free(path, "a token file", is_token_file)?)
}

/// Writes the tokens, concatenated.
///
/// # Errors
///
/// Fails if the file cannot be written.
pub(crate) fn write(path: &str, tokens: &[Token]) -> Result<(), WriteTokensError> {
    let bytes: Vec<u8> = tokens.iter().flat_map(Token::to_bytes).collect();
    files::write(path, &bytes, Content::Public).map_err(OverwriteError::System)?;
    say_where(path);
    Ok(())
}

/// Says where a file to be signed really is, if a rehearsal has sent it to the scratch directory.
pub(crate) fn say_where(path: &str) {
    let place = files::path_for_others(path.as_ref());
    if place.as_os_str() != path {
        files::report_warning(&format!(
            "In this rehearsal, {} is at {}; in another terminal, sign that file.",
            shell_argument(path),
            shell_argument(place)
        ));
    }
}

/// Returns whether a file has a PEM block. Only short files are checked, so the limit of 1024 bytes is ample.
fn is_pem(path: &str) -> bool {
    read(path, 1024).is_ok_and(|content| pem_lines(&content).contains("-----BEGIN "))
}

fn is_short(length: u64) -> bool {
    u64::try_from(MAX_REGISTRATION_TOKEN).is_ok_and(|limit| length <= limit)
}

#[cfg(test)]
mod tests {
    use super::must_be_free;

    #[test]
    fn only_tokens_are_overwritten() {
        let directory = tempfile::tempdir().unwrap();
        let path = |name: &str| directory.path().join(name).to_str().unwrap().to_owned();
        std::fs::write(path("registration"), [7; 245]).unwrap();
        std::fs::write(path("key"), [7; 246]).unwrap();
        std::fs::write(path("small"), "-----BEGIN EC PRIVATE KEY-----").unwrap();
        assert!(must_be_free(&path("small"), 32).is_err());
        assert!(must_be_free(&path("new"), 32).is_ok());
        assert!(must_be_free(&path("registration"), 32).is_ok());
        assert_eq!(must_be_free(&path("key"), 32).unwrap_err().to_string(), "exists and is not a token file");
        assert!(
            must_be_free(&path("new"), 33).unwrap_err().to_string().contains("32 servers at most, not of 33")
        );
        for (path, reason) in [
            (path(""), "not a file"),
            ("/dev/null".to_owned(), "not a file"),
            (path("none/new"), "No such file or directory"),
        ] {
            assert_eq!(must_be_free(&path, 32).unwrap_err().to_string(), reason);
        }
    }
}
