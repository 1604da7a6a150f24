//! The caller's output buffers. PKCS #11 has one rule for all of them: a null pointer requests the length, and a buffer
//! that is too short changes nothing, so that the caller can retry with a longer one.

use cryptoki_sys::CK_ULONG;

use crate::error::Error;

/// The capacity of the caller's buffer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Capacity {
    /// The caller only requests the length of the output.
    None,
    /// The buffer has this many bytes.
    Bytes(usize),
}

impl Capacity {
    /// Checks that output of this length fits.
    ///
    /// # Errors
    ///
    /// Fails with [`Error::TooShort`] if the output does not fit, or if the caller only requests its length. The
    /// operation must then not run yet, because the caller will repeat the call.
    pub(crate) fn check_fits(self, length: usize) -> Result<(), Error> {
        match self {
            Self::Bytes(capacity) if capacity >= length => Ok(()),
            Self::Bytes(_) | Self::None => Err(Error::TooShort(length)),
        }
    }
}

/// Converts a length to `CK_ULONG`.
pub(crate) fn count(length: usize) -> CK_ULONG {
    CK_ULONG::try_from(length).unwrap_or(CK_ULONG::MAX)
}
