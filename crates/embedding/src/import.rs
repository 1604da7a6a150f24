//! Imports a key, and explains why if the HSM refuses the key's value.
//!
//! An HSM gives no reason when it refuses a wrapped key, because the reason could serve as a padding oracle. It refuses
//! an imported value in the same way. A client library has the plaintext, so it can work out the reason itself. The
//! library examines the value only after the refusal, so the HSM alone decides what is accepted.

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
    /// The key's value is at fault. The fields are the cause, and the client's original error, which does not name the
    /// cause.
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
/// Fails whenever [`Client::import_key`] does.
pub fn import_key(client: &Client, value: KeyValue<'_>, new: &NewKey) -> Result<Key, ImportError> {
    match client.import_key(value, new.clone()) {
        Ok(key) => Ok(key),
        Err(error) if is_about_value(&error, value, new) => Err(ImportError::Value(cause(value), error)),
        Err(error) => Err(ImportError::Other(error)),
    }
}

/// Returns whether the key's value caused the error, and not its label, its ID or anything else.
fn is_about_value(error: &Error, value: KeyValue<'_>, new: &NewKey) -> bool {
    let is_ambiguous =
        matches!(error, Error::Refused(Refusal::InvalidInput) | Error::Unaskable(PrepareError::TooLong));
    if !is_ambiguous {
        return matches!(error, Error::Refused(Refusal::WrappedKeyInvalid));
    }

    // An ambiguous error has several possible causes, so follow the order of the HSM's checks: the label and the ID,
    // then the value, and then the properties, such as a wrap template.
    if new.template.label.len() > MAX_TEXT || new.template.id.len() > MAX_ID {
        return false;
    }
    match value {
        // A secret or private value causes an ambiguous error only by being too long.
        KeyValue::Secret(_, bytes) | KeyValue::Private(_, bytes) => bytes.len() > MAX_DATA,
        // Without properties, only the value is left as the cause. With properties, the value counts as the cause only
        // if it is known to be unsupported.
        KeyValue::Public(_) => {
            new.properties.is_empty() || matches!(cause(value), KeyValueError::Unsupported(_))
        }
    }
}

/// Returns the most likely reason why an HSM has refused this value.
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
        // `OtherKind` means anything but RSA, EC and DSA. Its message would mislead for Ed25519, which HSMs do import.
        None | Some(UnsupportedKeyError::OtherKind) => KeyValueError::Invalid,
        Some(unsupported) => KeyValueError::Unsupported(unsupported),
    }
}
