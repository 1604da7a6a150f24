//! The earlier names of renamed items.

/// The earlier name of [`KeyFileError`](crate::KeyFileError).
#[deprecated = "use `KeyFileError`"]
pub use crate::KeyFileError as NoKey;

/// The earlier name of [`UnsupportedKeyError`](crate::UnsupportedKeyError).
#[deprecated = "use `UnsupportedKeyError`"]
pub use crate::UnsupportedKeyError as Flaw;
