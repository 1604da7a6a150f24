//! SHA-256 hashes of bytes and of serializable values, returned as arrays.

use aws_lc_rs::digest::{SHA256, digest};
use serde::Serialize;

pub(super) fn sha256(bytes: &[u8]) -> [u8; 32] {
    // The library returns a slice, which for SHA-256 always fills the array.
    <[u8; 32]>::try_from(digest(&SHA256, bytes).as_ref()).unwrap_or_default()
}

/// Returns the hash of a value's encoding, or `None` if it cannot be encoded.
pub(super) fn sha256_of<T: Serialize>(value: &T) -> Option<[u8; 32]> {
    // Allocate the exact size. A vector that grows is copied, and the programs' allocator then has to zero the old
    // buffer.
    let size = postcard::serialized_size(value).ok()?;
    let mut bytes = Vec::with_capacity(size);
    postcard::to_extend(value, &mut bytes).ok()?;
    Some(sha256(&bytes))
}
