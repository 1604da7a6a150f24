//! The earlier names of renamed items.

/// The earlier name of [`KeyFileError`](crate::KeyFileError).
#[deprecated = "use `KeyFileError`"]
pub type NoKey = crate::KeyFileError;

/// The earlier name of [`UnsupportedKeyError`](crate::UnsupportedKeyError).
#[deprecated = "use `UnsupportedKeyError`"]
pub type Flaw = crate::UnsupportedKeyError;
