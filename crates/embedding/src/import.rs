//! Key import with the cause of a refusal.
//!
//! An HSM refuses a key's value as it does a wrapped key, without a reason, so that it is no padding oracle. A library has
//! the plaintext, and can tell more. It looks only after the refusal, so the HSM alone decides what is accepted.

use client::cluster::PrepareError;
use client::ops::{KeyValue, NewKey};
use client::{Client, Error, Key};
use key_file::UnsupportedKeyError;
use protocol::Refusal;
use protocol::cipher::MAX_DATA;
use protocol::key::{KeyType, MAX_ID, MAX_TEXT};

/// The error of [`import_key`].
#[derive(Debug, thiserror::Error)]
pub enum ImportError {
    /// The key's value is at fault. The client's error does not say so.
    #[error("{0}")]
    Value(KeyValueError, Error),
    /// Any other error.
    #[error(transparent)]
    Other(Error),
}

/// The reason why HSMs do not accept a key's value. It shows nothing of the value but its size.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
#[expect(missing_docs, reason = "the messages say it")]
pub enum KeyValueError {
    #[error("an AES key of {0} bytes; HSMs take 16, 24 and 32")]
    Aes(usize),
    #[error(
        "a 3DES key of {0} bytes; HSMs take three different parts of 8 bytes, none of them a weak DES key"
    )]
    TripleDes(usize),
    #[error("a generic secret of {0} bytes; HSMs take 1 to 3584")]
    GenericSecret(usize),
    #[error(transparent)]
    Unsupported(UnsupportedKeyError),
    #[error("the key is malformed, its components do not match, or HSMs do not import its type")]
    Invalid,
}

/// Imports a key as [`Client::import_key`] does.
///
/// # Errors
///
/// Fails in the same cases.
pub fn import_key(client: &Client, value: KeyValue<'_>, new: &NewKey) -> Result<Key, ImportError> {
    match client.import_key(value, new.clone()) {
        Ok(key) => Ok(key),
        Err(error) if is_about_value(&error, value, new) => Err(ImportError::Value(cause(value), error)),
        Err(error) => Err(ImportError::Other(error)),
    }
}

fn is_about_value(error: &Error, value: KeyValue<'_>, new: &NewKey) -> bool {
    if !matches!(error, Error::Refused(Refusal::InvalidInput) | Error::Unaskable(PrepareError::TooLong)) {
        return matches!(error, Error::Refused(Refusal::WrappedKeyInvalid));
    }

    // These errors have several causes. An HSM checks the label and the ID, then the value, and then the properties.
    if new.template.label.len() > MAX_TEXT || new.template.id.len() > MAX_ID {
        return false;
    }
    match value {
        KeyValue::Secret(_, bytes) | KeyValue::Private(_, bytes) => bytes.len() > MAX_DATA,
        KeyValue::Public(_) => {
            new.properties.is_empty() || matches!(cause(value), KeyValueError::Unsupported(_))
        }
    }
}

fn cause(value: KeyValue<'_>) -> KeyValueError {
    let unsupported = match value {
        KeyValue::Secret(KeyType::Aes, bytes) => return KeyValueError::Aes(bytes.len()),
        KeyValue::Secret(KeyType::TripleDes, bytes) => return KeyValueError::TripleDes(bytes.len()),
        KeyValue::Secret(KeyType::GenericSecret, bytes) => return KeyValueError::GenericSecret(bytes.len()),
        KeyValue::Secret(KeyType::Rsa | KeyType::Ec | KeyType::Dsa | KeyType::MlDsa, _) => None,
        KeyValue::Private(_, pkcs8) => UnsupportedKeyError::of_private_key(pkcs8),
        KeyValue::Public(spki) => UnsupportedKeyError::of_public_key(spki),
    };

    match unsupported {
        // The other kinds include Ed25519, which HSMs do import.
        None | Some(UnsupportedKeyError::OtherKind) => KeyValueError::Invalid,
        Some(unsupported) => KeyValueError::Unsupported(unsupported),
    }
}
