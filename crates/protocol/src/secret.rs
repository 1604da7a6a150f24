//! Containers for secrets, which are wiped on drop and cannot be printed.

use serde::{Deserialize, Serialize};
use zeroize::Zeroizing;

/// A password. It is wiped on drop, and implements neither `Debug` nor `Display`.
#[derive(Clone, Serialize, Deserialize)]
pub struct Secret(Zeroizing<String>);

impl Secret {
    /// Takes ownership of the text. The caller must wipe any copies.
    #[must_use]
    pub fn new(text: String) -> Self {
        Self(Zeroizing::new(text))
    }

    /// Returns the text. Review every call of this method, because the result can be copied or printed.
    #[must_use]
    pub fn expose(&self) -> &str {
        &self.0
    }
}

/// Secret bytes, such as a key's value or a plaintext. They are wiped on drop, and do not implement `Debug`.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SecretBytes(WipedBytes);

impl SecretBytes {
    /// Takes ownership of the bytes. The caller must wipe any copies.
    #[must_use]
    pub fn new(mut bytes: Zeroizing<Vec<u8>>) -> Self {
        Self(WipedBytes(std::mem::take(&mut bytes)))
    }

    /// Returns the bytes. Review every call of this method, because the result can be copied or printed.
    #[must_use]
    pub fn expose(&self) -> &[u8] {
        self.0.as_ref()
    }
}

/// Bytes that are wiped in bulk on drop. [`Zeroizing`] would wipe them one at a time, which takes longer than
/// encrypting the same bytes.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct WipedBytes(#[serde(with = "serde_bytes")] Vec<u8>);

impl From<Vec<u8>> for WipedBytes {
    fn from(bytes: Vec<u8>) -> Self {
        Self(bytes)
    }
}

impl AsRef<[u8]> for WipedBytes {
    fn as_ref(&self) -> &[u8] {
        &self.0
    }
}

impl AsMut<[u8]> for WipedBytes {
    fn as_mut(&mut self) -> &mut [u8] {
        &mut self.0
    }
}

impl Drop for WipedBytes {
    fn drop(&mut self) {
        // Fill the whole allocation with zeros. The barrier keeps the compiler from removing these writes.
        self.0.clear();
        self.0.resize(self.0.capacity(), 0);
        zeroize::optimization_barrier(self.0.as_slice());
    }
}

#[cfg(test)]
mod tests {
    use std::fmt::Debug;
    use std::marker::PhantomData;

    use super::{Secret, SecretBytes};
    use crate::session::Login;
    use crate::wrap::WrapHost;

    /// A probe for whether `T` implements `Debug`.
    struct DebugProbe<T>(PhantomData<T>);

    trait Fallback {
        const IMPLEMENTS_DEBUG: bool = false;
    }

    impl<T> Fallback for DebugProbe<T> {}

    /// An inherent constant takes precedence over the trait's, if the bound holds.
    impl<T: Debug> DebugProbe<T> {
        const IMPLEMENTS_DEBUG: bool = true;
    }

    /// Secrets must not implement `Debug`, so that no panic message, log or error can contain them.
    const _: () = {
        assert!(DebugProbe::<String>::IMPLEMENTS_DEBUG);
        assert!(!DebugProbe::<Secret>::IMPLEMENTS_DEBUG);
        assert!(!DebugProbe::<SecretBytes>::IMPLEMENTS_DEBUG);
        assert!(!DebugProbe::<Login>::IMPLEMENTS_DEBUG);
        assert!(!DebugProbe::<WrapHost>::IMPLEMENTS_DEBUG);
    };
}
