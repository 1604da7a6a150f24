//! Serializes bytes as one string, for `#[serde(with = …)]`.
//!
//! By default, serde treats a `Vec<u8>` as a sequence, and handles each byte separately. In postcard a byte string has
//! the same encoding, and is many times faster to write and read.

use bytes::Bytes;
use serde::{Deserialize, Deserializer, Serializer};

/// Serializes the bytes.
///
/// # Errors
///
/// Returns the serializer's error.
pub fn serialize<S: Serializer>(bytes: &[u8], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_bytes(bytes)
}

/// Deserializes a byte string, or a sequence of bytes.
///
/// # Errors
///
/// Returns the deserializer's error.
pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<u8>, D::Error> {
    Ok(Bytes::deserialize(deserializer)?.into())
}

#[cfg(test)]
mod tests {
    use crate::masked::MaskedObject;

    #[test]
    fn the_encoding_equals_that_of_a_sequence() {
        let object = MaskedObject((0..=255).collect());
        let encoded = postcard::to_vec(&object).unwrap();
        assert_eq!(encoded, postcard::to_vec(&object.0).unwrap());
        assert_eq!(postcard::from_bytes::<MaskedObject>(&encoded).unwrap(), object);
        let json = serde_json::to_string(&object).unwrap();
        assert_eq!(serde_json::from_str::<MaskedObject>(&json).unwrap(), object);
    }
}
