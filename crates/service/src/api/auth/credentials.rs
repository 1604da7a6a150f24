//! Reads the credentials of the callers that the service accepts, from a file in the format of `~/.aws/credentials`.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use zeroize::Zeroizing;

use crate::profile::{Profile, ProfileError, profiles};
use files::{self, ReadError, unreadable};

/// The credentials of callers, by access key.
#[derive(Default)]
pub struct Credentials(BTreeMap<String, Secret>);

/// The secret part of a caller's credentials.
pub(super) struct Secret {
    pub(super) key: Zeroizing<String>,
    /// The token of temporary credentials.
    pub(super) session_token: Option<Zeroizing<String>>,
}

/// An error reading a credentials file.
#[derive(Debug, thiserror::Error)]
#[expect(missing_docs, reason = "the messages document the variants")]
pub enum CredentialsError {
    #[error(transparent)]
    Unreadable(#[from] ReadError),
    #[error("{path}: profile [{profile}] has no {name}", path = .path.display())]
    Half { path: PathBuf, profile: String, name: &'static str },
    #[error(transparent)]
    Profile(#[from] ProfileError),
    #[error("{path}: no profile has an aws_access_key_id", path = .0.display())]
    Empty(PathBuf),
}

const ACCESS_KEY: &str = "aws_access_key_id";
const SECRET_KEY: &str = "aws_secret_access_key";
/// The two names of the session token setting. As in the AWS CLI, the older name, which is listed first, takes
/// precedence.
const SESSION_TOKENS: [&str; 2] = ["aws_security_token", "aws_session_token"];

impl Credentials {
    /// Reads the credentials of all profiles in a file. Profiles without keys, such as those that assume a role, are
    /// skipped.
    ///
    /// # Errors
    ///
    /// Fails if the file is unreadable or malformed, or contains no access key.
    pub fn read(path: &Path) -> Result<Self, CredentialsError> {
        let text = files::read_text(path, files::limit::CONFIG).map_err(unreadable(path))?;
        let mut credentials = Self::default();
        for (profile, settings) in profiles(path, &text)? {
            credentials.add(path, profile, settings)?;
        }
        if credentials.0.is_empty() {
            return Err(CredentialsError::Empty(path.to_owned()));
        }
        Ok(credentials)
    }

    /// Returns the number of access keys.
    #[must_use]
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// Returns whether there is no access key.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn secret_of(&self, access_key: &str) -> Option<&Secret> {
        self.0.get(access_key)
    }

    #[cfg(test)]
    pub(super) fn for_tests<const N: usize>(owners: [(&str, Secret); N]) -> Self {
        Self(owners.map(|(access_key, secret)| (access_key.to_owned(), secret)).into())
    }

    fn add(&mut self, path: &Path, profile: String, mut settings: Profile) -> Result<(), CredentialsError> {
        let lacks = |name| CredentialsError::Half { path: path.to_owned(), profile, name };
        match (settings.remove(ACCESS_KEY), settings.remove(SECRET_KEY)) {
            (None, None) => {}
            (None, Some(_)) => return Err(lacks(ACCESS_KEY)),
            (Some(_), None) => return Err(lacks(SECRET_KEY)),
            (Some(access_key), Some(key)) => {
                let session_token = SESSION_TOKENS.iter().find_map(|name| settings.remove(*name));
                self.0.insert(access_key.to_string(), Secret { key, session_token });
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    fn read(text: &str) -> Result<Credentials, String> {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("credentials");
        fs::write(&path, text).unwrap();
        let name = format!("{}: ", path.display());
        Credentials::read(&path).map_err(|error| error.to_string().replace(&name, ""))
    }

    #[test]
    fn every_profile_with_keys_counts() {
        let text = "# comment\n[default]\naws_access_key_id = AKIDEXAMPLE\naws_secret_access_key=wJalr=/x\n\n\
            [role]\nrole_arn = arn\n; comment\n[ci]\naws_session_token = token=\nAWS_SECRET_ACCESS_KEY = two\n\
            aws_access_key_id = ASIA\nregion =\n[old]\naws_access_key_id: AKIAOLD\n\
            aws_secret_access_key:a=b:c\naws_security_token: older\n";
        let credentials = read(text).unwrap();
        assert_eq!(credentials.len(), 3);
        let of = |key| credentials.secret_of(key).unwrap();
        assert_eq!(of("AKIDEXAMPLE").key.as_str(), "wJalr=/x");
        assert!(of("AKIDEXAMPLE").session_token.is_none());
        assert_eq!(of("ASIA").session_token.as_ref().unwrap().as_str(), "token=");
        assert_eq!(of("AKIAOLD").key.as_str(), "a=b:c");
        assert_eq!(of("AKIAOLD").session_token.as_ref().unwrap().as_str(), "older");
        assert!(credentials.secret_of("other").is_none());
    }

    #[test]
    fn a_file_without_an_access_key_is_refused() {
        let cases = [
            ("", "no profile has an aws_access_key_id"),
            ("[a]\nregion = us-east-1\n", "no profile has an aws_access_key_id"),
            ("[a]\naws_access_key_id = A\n", "profile [a] has no aws_secret_access_key"),
            ("[a]\naws_secret_access_key = A\n", "profile [a] has no aws_access_key_id"),
            ("aws_access_key_id = A\n", "line 1 is neither a [profile] nor a setting"),
            ("[a]\nwords\n", "line 2 is neither a [profile] nor a setting"),
        ];
        for (text, error) in cases {
            assert_eq!(read(text).err().unwrap(), error, "{text:?}");
        }
    }
}
