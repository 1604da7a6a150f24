//! The errors of key operations that the client detects itself.

use crate::usage::Usage;

/// The key, the parameters or the data do not suit an operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum InputError {
    /// The algorithm needs another type of key, or another curve.
    #[error("the algorithm does not support this key type or curve")]
    KeyType,
    /// The key's class or its usage attribute forbids the operation.
    #[error("the key's {0} attribute is false")]
    NotPermitted(Usage),
    /// The plaintext, message or digest is too long, or is not a whole number of blocks.
    #[error("the data has the wrong length for this algorithm and key")]
    DataLength,
    /// The algorithm produces no ciphertext of this length.
    #[error("the ciphertext has the wrong length for this algorithm and key")]
    CiphertextLength,
    /// The decrypted data does not end with PKCS #7 padding.
    #[error("the padding is invalid")]
    Padding,
    /// The data has more blocks than the counter of AES-CTR can count.
    #[error("the counter would overflow")]
    CounterOverflow(Direction),
    /// The algorithm takes all of its data in the final call.
    #[error("the algorithm is single-part only")]
    SinglePartOnly,
    /// A parameter of the algorithm is invalid. The text states the rule that it violates.
    #[error("{0}")]
    Parameter(&'static str),
}

/// Whether a cipher encrypts or decrypts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Direction {
    /// From plaintext to ciphertext.
    Encrypt,
    /// From ciphertext to plaintext.
    Decrypt,
}
