//! Text and bytes that must not be seen.

use serde::{Deserialize, Serialize};
use zeroize::Zeroizing;

/// A password: wiped from memory when dropped, without `Debug` or `Display`.
#[derive(Clone, Serialize, Deserialize)]
pub struct Secret(Zeroizing<String>);

impl Secret {
    /// Takes over the text. If the caller has copies, the caller wipes them.
    #[must_use]
    pub fn new(text: String) -> Self {
        Self(Zeroizing::new(text))
    }

    /// The text itself. A review looks at every place that calls this.
    #[must_use]
    pub fn expose(&self) -> &str {
        &self.0
    }
}

/// A key's value on its way into an HSM, or what came out: wiped from memory when dropped, without `Debug`.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SecretBytes(Wiped);

impl SecretBytes {
    /// Takes over the bytes. If the caller has copies, the caller wipes them.
    #[must_use]
    pub fn new(mut bytes: Zeroizing<Vec<u8>>) -> Self {
        Self(Wiped(std::mem::take(&mut bytes)))
    }

    /// The bytes themselves. A review looks at every place that calls this.
    #[must_use]
    pub fn expose(&self) -> &[u8] {
        self.0.as_ref()
    }
}

/// Bytes that are wiped when dropped, all at once: [`Zeroizing`] writes one at a time, which takes longer than
/// encrypting them.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Wiped(#[serde(with = "super::byte_string")] Vec<u8>);

impl From<Vec<u8>> for Wiped {
    fn from(bytes: Vec<u8>) -> Self {
        Self(bytes)
    }
}

impl AsRef<[u8]> for Wiped {
    fn as_ref(&self) -> &[u8] {
        &self.0
    }
}

impl AsMut<[u8]> for Wiped {
    fn as_mut(&mut self) -> &mut [u8] {
        &mut self.0
    }
}

impl Drop for Wiped {
    fn drop(&mut self) {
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

    /// A type, of which one asks whether `{:?}` formats it.
    struct Of<T>(PhantomData<T>);

    trait NotShown {
        const IS_SHOWN: bool = false;
    }

    impl<T> NotShown for Of<T> {}

    /// Inherent, so that it is found before the trait's.
    impl<T: Debug> Of<T> {
        const IS_SHOWN: bool = true;
    }

    /// Hides the text, so that no panic message, log or error can contain it.
    const _: () = {
        assert!(Of::<String>::IS_SHOWN);
        assert!(!Of::<Secret>::IS_SHOWN);
        assert!(!Of::<SecretBytes>::IS_SHOWN);
        assert!(!Of::<Login>::IS_SHOWN);
        assert!(!Of::<WrapHost>::IS_SHOWN);
    };
}
