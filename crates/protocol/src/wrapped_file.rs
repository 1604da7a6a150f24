//! The file format of a wrapped key: a header that describes the key and its mechanism, then the wrapped
//! bytes.
//!
//! The header is not authenticated. It therefore holds nothing that an HSM must rely on, such as a key's
//! `OBJ_ATTR_TRUSTED`. An HSM validates the header's values like those of any other request.

use serde::{Deserialize, Serialize};

use super::flags::Flags;
use super::key::{KeyClass, KeyType};
use super::wrapping::WrapMechanism;

/// The contents of a wrapped key's file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WrappedFile {
    /// The header.
    pub header: Header,
    /// The wrapped key.
    pub wrapped: Vec<u8>,
}

/// The mechanism and attributes for unwrapping a key. The additional data of AES-GCM is not stored: whoever
/// unwraps the key must know it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Header {
    /// The wrapping mechanism.
    pub mechanism: WrapMechanism,
    /// The IV, if the mechanism keeps it apart from the wrapped bytes. Otherwise empty.
    pub iv: Vec<u8>,
    /// The key's class: secret or private.
    pub class: KeyClass,
    /// The type of the wrapped key.
    pub key_type: KeyType,
    /// The label of the wrapped key.
    pub label: String,
    /// The ID of the wrapped key, or an empty string.
    pub id: String,
    /// The permitted uses of the wrapped key.
    pub flags: Flags,
}

/// An error from encoding or decoding a wrapped key's file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum WrappedFileError {
    /// The file is of another kind, or has only the wrapped bytes.
    #[error("the file does not begin with the header of a wrapped key")]
    NoHeader,
    /// The header has this unsupported version.
    #[error("the header of the wrapped key is of version {0}; this program reads version 1")]
    Version(u8),
    /// The header is truncated or altered.
    #[error("the header of the wrapped key is damaged")]
    Damaged,
}

/// The prefix of the file. A version byte and a two-byte header length follow.
const MAGIC: &[u8; 8] = b"CHSMWRAP";

/// The format version. In version 1, [`Header`] is encoded with postcard.
const VERSION: u8 = 1;

impl WrappedFile {
    /// Encodes the file.
    ///
    /// # Errors
    ///
    /// Returns [`WrappedFileError::Damaged`] if the header exceeds 65535 bytes. The header for a key from an HSM
    /// is never that long.
    pub fn encode(&self) -> Result<Vec<u8>, WrappedFileError> {
        let header = self.header.without_additional_data();
        let header = postcard::to_vec(&header).map_err(|_| WrappedFileError::Damaged)?;
        let length = u16::try_from(header.len()).map_err(|_| WrappedFileError::Damaged)?;
        Ok([MAGIC.as_slice(), &[VERSION], &length.to_be_bytes(), &header, &self.wrapped].concat())
    }

    /// Decodes the output of [`encode`](Self::encode).
    ///
    /// # Errors
    ///
    /// Fails if the header is missing or invalid. The wrapped bytes are not checked.
    pub fn decode(bytes: &[u8]) -> Result<Self, WrappedFileError> {
        let rest = bytes.strip_prefix(MAGIC).ok_or(WrappedFileError::NoHeader)?;
        let (version, rest) = rest.split_first().ok_or(WrappedFileError::Damaged)?;
        if *version != VERSION {
            return Err(WrappedFileError::Version(*version));
        }
        let (length, rest) = rest.split_first_chunk().ok_or(WrappedFileError::Damaged)?;
        let length = usize::from(u16::from_be_bytes(*length));
        let (header, wrapped) = rest.split_at_checked(length).ok_or(WrappedFileError::Damaged)?;
        // As in the output of `encode`, the header must have no bytes left over, and no additional data of AES-GCM.
        match postcard::from_bytes_exact::<Header>(header) {
            Ok(header) if header == header.without_additional_data() => {
                Ok(Self { header, wrapped: wrapped.to_vec() })
            }
            Ok(_) | Err(_) => Err(WrappedFileError::Damaged),
        }
    }
}

impl Header {
    fn without_additional_data(&self) -> Self {
        let mut header = self.clone();
        match &mut header.mechanism {
            WrapMechanism::AesGcm(gcm) | WrapMechanism::CloudHsmAesGcm(gcm) => gcm.aad.clear(),
            WrapMechanism::AesWrapPkcs5
            | WrapMechanism::AesWrap
            | WrapMechanism::AesWrapPad
            | WrapMechanism::RsaAes(_)
            | WrapMechanism::RsaOaep(_)
            | WrapMechanism::RsaPkcs => (),
        }
        header
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::{Header, WrappedFile, WrappedFileError};
    use crate::flags::Flags;
    use crate::key::{Hash, KeyClass, KeyType};
    use crate::wrapping::{Gcm, TagLength, WrapMechanism};

    fn file(mechanism: WrapMechanism) -> WrappedFile {
        let flags = Flags { decrypt: true, unwrap: true, sign: true, destroyable: true, ..Flags::default() };
        let label = "web".to_owned();
        let id = "7".to_owned();
        let class = KeyClass::Private;
        let key_type = KeyType::Rsa;
        let header = Header { mechanism, iv: vec![1; 12], class, key_type, label, id, flags };
        WrappedFile { header, wrapped: vec![9; 40] }
    }

    /// Users keep these files for years.
    #[test]
    fn the_layout_is_stable() {
        let expected = [
            b"CHSMWRAP\x01\x00\x20".as_slice(),
            &[4, 3, 12, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 0, 3, b'w', b'e', b'b', 1, b'7'],
            &[0, 1, 0, 1, 1, 0, 0, 1, 0],
            &[9; 40],
        ];
        let file = file(WrapMechanism::RsaOaep(Hash::Sha1));
        assert_eq!(file.encode().unwrap(), expected.concat());
        assert_eq!(WrappedFile::decode(&expected.concat()).unwrap(), file);
    }

    #[test]
    fn additional_data_is_not_written() {
        let tag = TagLength::try_from(12).unwrap();
        let secret = WrapMechanism::AesGcm(Gcm { aad: b"known to both".to_vec(), tag });
        let bytes = file(secret).encode().unwrap();
        assert!(!bytes.windows(5).any(|part| part == b"known"));
        let mechanism = WrapMechanism::AesGcm(Gcm { aad: Vec::new(), tag });
        assert_eq!(WrappedFile::decode(&bytes).unwrap(), file(mechanism));
        // Add one byte of additional data. Byte 12 is its length, and byte 10 is the low byte of the header's length.
        let mut with_aad = bytes.clone();
        with_aad.splice(12..13, [1, b'x']);
        with_aad[10] += 1;
        assert_eq!(WrappedFile::decode(&with_aad), Err(WrappedFileError::Damaged));
    }

    #[test]
    fn truncated_files_and_other_versions_are_rejected() {
        let bytes = file(WrapMechanism::AesWrapPad).encode().unwrap();
        let header = bytes.len() - 40;
        for end in 0..header {
            let expected = if end < 8 { WrappedFileError::NoHeader } else { WrappedFileError::Damaged };
            assert_eq!(WrappedFile::decode(&bytes[..end]), Err(expected), "cut at {end}");
        }
        let mut newer = bytes.clone();
        newer[8] = 2;
        assert_eq!(WrappedFile::decode(&newer), Err(WrappedFileError::Version(2)));
        assert_eq!(WrappedFile::decode(&[7; 40]), Err(WrappedFileError::NoHeader));
    }

    proptest! {
        #[test]
        fn any_bytes_are_a_header_or_an_error(rest in prop::collection::vec(any::<u8>(), 0..300)) {
            let length = u16::try_from(rest.len() / 2).unwrap();
            let bytes = [b"CHSMWRAP\x01", length.to_be_bytes().as_slice(), &rest].concat();
            if let Ok(file) = WrappedFile::decode(&bytes) {
                // Postcard accepts several encodings of a number, so compare the values, not the bytes.
                prop_assert_eq!(WrappedFile::decode(&file.encode().unwrap()).unwrap(), file);
            }
            let _ = WrappedFile::decode(&rest);
        }
    }
}
