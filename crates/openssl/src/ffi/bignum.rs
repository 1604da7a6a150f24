//! Conversions between OpenSSL's `BIGNUM` and big-endian bytes.

use std::ffi::c_int;
use std::{mem, ptr};

use key_file::fake_pem::{PLACEHOLDER_LENGTHS, placeholder_handle};
use protocol::key::KeyHandle;

use super::libcrypto::{BigNum, Libcrypto};
use crate::error::OperationError;

/// A `BIGNUM` that is freed when it is dropped, unless `into_raw` has passed it on to libcrypto.
pub(super) struct OwnedBigNum<'a> {
    libcrypto: &'a Libcrypto,
    pointer: *mut BigNum,
}

impl<'a> OwnedBigNum<'a> {
    pub(super) fn new(libcrypto: &'a Libcrypto, bytes: &[u8]) -> Result<Self, OperationError> {
        let error = || OperationError::Libcrypto("allocate a number");
        let length = c_int::try_from(bytes.len()).map_err(|_| error())?;
        // SAFETY: the length is that of the slice.
        let pointer = unsafe { (libcrypto.BN_bin2bn)(bytes.as_ptr(), length, ptr::null_mut()) };
        if pointer.is_null() { Err(error()) } else { Ok(Self { libcrypto, pointer }) }
    }

    pub(super) fn into_raw(mut self) -> *mut BigNum {
        mem::take(&mut self.pointer)
    }
}

impl Drop for OwnedBigNum<'_> {
    fn drop(&mut self) {
        // SAFETY: the number is ours or null.
        unsafe { (self.libcrypto.BN_free)(self.pointer) }
    }
}

/// A key that refers to a key in the HSMs has a placeholder as its private number: a marker and a handle. This returns
/// that handle, or `None` if `number` is not a placeholder. The length is compared first, so that the secret number of
/// an ordinary key is not copied.
///
/// # Safety
///
/// `number` is null or valid.
pub(super) unsafe fn handle_in_placeholder(
    libcrypto: &Libcrypto,
    number: *const BigNum,
) -> Option<KeyHandle> {
    // SAFETY: the caller's promise.
    unsafe {
        if !PLACEHOLDER_LENGTHS.contains(&length(libcrypto, number)) {
            return None;
        }
        placeholder_handle(&to_bytes(libcrypto, number))
    }
}

/// Returns a number's big-endian bytes. The result is empty for a null pointer.
///
/// # Safety
///
/// `number` is null or valid.
pub(super) unsafe fn to_bytes(libcrypto: &Libcrypto, number: *const BigNum) -> Vec<u8> {
    // SAFETY: the buffer has the number's length, and is empty for a null pointer.
    unsafe {
        let mut bytes = vec![0; length(libcrypto, number)];
        if !bytes.is_empty() {
            (libcrypto.BN_bn2bin)(number, bytes.as_mut_ptr());
        }
        bytes
    }
}

/// Returns a number's length in bytes, or 0 for a null pointer.
unsafe fn length(libcrypto: &Libcrypto, number: *const BigNum) -> usize {
    if number.is_null() {
        return 0;
    }
    // SAFETY: the caller's promise.
    usize::try_from(unsafe { (libcrypto.BN_num_bits)(number) }).unwrap_or_default().div_ceil(8)
}
