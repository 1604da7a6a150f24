//! Buffers of the caller. PKCS #11 has one rule for all: a null pointer asks for the length, and a buffer that is too short
//! changes nothing, so that the caller can come again with a longer one.

use cryptoki_sys::CK_ULONG;

use crate::error::Error;

/// How much the caller has room for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Room {
    /// The caller only asks how long the answer is.
    None,
    /// So many bytes.
    Bytes(usize),
}

impl Room {
    /// Whether an answer of this length can be made now.
    ///
    /// # Errors
    ///
    /// If there is no room for it, so that nothing should be done yet.
    pub(crate) fn must_fit(self, length: usize) -> Result<(), Error> {
        match self {
            Self::Bytes(room) if room >= length => Ok(()),
            Self::Bytes(_) | Self::None => Err(Error::TooShort(length)),
        }
    }
}

/// A length as C has it.
pub(crate) fn count(length: usize) -> CK_ULONG {
    CK_ULONG::try_from(length).unwrap_or(CK_ULONG::MAX)
}
