//! The `EC_KEY_METHOD` through which OpenSSL signs with EC keys in the HSMs.
//!
//! A *reference* is a key that stands for a key in the HSMs. Its public numbers are real, but its private number is a
//! placeholder that contains a handle. The callbacks here pass any other key on to OpenSSL's own functions.

use std::ffi::{c_int, c_long, c_uint};
use std::ptr;

use key_file::fake_pem::Reference;
use protocol::key::SignScheme;

use super::bignum;
use super::host::{callback, input_slice};
use super::libcrypto::{BigNum, EcKey, EcKeyMethod, EcPoint, EcdsaSig, Libcrypto, LoadError};
use crate::error::OperationError;

const POINT_CONVERSION_UNCOMPRESSED: c_uint = 4;

/// The length of an uncompressed point on P-521, the largest curve of the HSMs.
const MAX_POINT_LEN: usize = 133;

/// Returns a copy of OpenSSL's method that handles references. It is never freed, because keys point to it.
pub(super) fn new_method(libcrypto: &Libcrypto) -> Result<*mut EcKeyMethod, LoadError> {
    let [mut sign_to_der, mut sign_setup] = [ptr::null(); 2];
    // SAFETY: the copy is checked, and nothing else uses it yet.
    unsafe {
        let method = (libcrypto.EC_KEY_METHOD_new)((libcrypto.EC_KEY_OpenSSL)());
        if method.is_null() {
            return Err(LoadError::Call);
        }
        // A method has three functions for signing, which can only be set together. Keep OpenSSL's `sign` and
        // `sign_setup`, and replace only `sign_sig`. That is enough, because OpenSSL's `sign` calls the method's
        // `sign_sig`.
        (libcrypto.EC_KEY_METHOD_get_sign)(
            method,
            &raw mut sign_to_der,
            &raw mut sign_setup,
            ptr::null_mut(),
        );
        (libcrypto.EC_KEY_METHOD_set_sign)(method, sign_to_der, sign_setup, sign);
        (libcrypto.EC_KEY_METHOD_set_compute_key)(method, derive);
        Ok(method)
    }
}

/// The method's `sign_sig`. Returns a new signature, or null after an error.
unsafe extern "C" fn sign(
    digest: *const u8,
    length: c_int,
    k_inverse: *const BigNum,
    r: *const BigNum,
    key: *mut EcKey,
) -> *mut EcdsaSig {
    let result = callback(|host| {
        let libcrypto = &host.libcrypto;
        // SAFETY: OpenSSL passes a valid key.
        let Some(reference) = (unsafe { reference(libcrypto, key) })? else {
            let mut original = None;
            // SAFETY: OpenSSL's own function gets the arguments unchanged.
            return Ok(unsafe {
                let method = (libcrypto.EC_KEY_OpenSSL)();
                (libcrypto.EC_KEY_METHOD_get_sign)(
                    method,
                    ptr::null_mut(),
                    ptr::null_mut(),
                    &raw mut original,
                );
                original.map_or(ptr::null_mut(), |original| original(digest, length, k_inverse, r, key))
            });
        };

        if !k_inverse.is_null() || !r.is_null() {
            return Err(OperationError::Unsupported("ECDSA with a deterministic or precomputed nonce"));
        }

        // SAFETY: OpenSSL passes `length` bytes.
        let digest = unsafe { input_slice(digest, length) };
        let der = host.with_session(|session| session.sign(&reference, SignScheme::Ecdsa, digest))?;

        let der_length = c_long::try_from(der.len()).unwrap_or_default();
        // SAFETY: the length is at most that of the bytes.
        let signature = unsafe { (libcrypto.d2i_ECDSA_SIG)(ptr::null_mut(), &mut der.as_ptr(), der_length) };
        if signature.is_null() {
            Err(OperationError::Libcrypto("decode the signature"))
        } else {
            Ok(signature)
        }
    });
    result.unwrap_or(ptr::null_mut())
}

/// The method's `compute_key`, which does ECDH. It refuses a reference, because OpenSSL would compute a wrong secret
/// from the placeholder. Returns 1 for success and 0 for failure.
unsafe extern "C" fn derive(
    secret: *mut *mut u8,
    length: *mut usize,
    peer: *const EcPoint,
    key: *const EcKey,
) -> c_int {
    // SAFETY: OpenSSL passes a valid key, and its own function gets the arguments unchanged.
    let result = callback(|host| unsafe {
        let libcrypto = &host.libcrypto;
        if reference(libcrypto, key)?.is_some() {
            return Err(OperationError::Unsupported("ECDH"));
        }
        let mut original = None;
        (libcrypto.EC_KEY_METHOD_get_compute_key)((libcrypto.EC_KEY_OpenSSL)(), &raw mut original);
        Ok(original.map_or(0, |original| original(secret, length, peer, key)))
    });
    result.unwrap_or(0)
}

/// Returns the reference that an OpenSSL key contains, or `None` for an ordinary key.
unsafe fn reference(libcrypto: &Libcrypto, key: *const EcKey) -> Result<Option<Reference>, OperationError> {
    let mut buffer = [0; MAX_POINT_LEN];
    // SAFETY: the caller passes a valid key, whose parts are valid or null. The length is that of the buffer.
    unsafe {
        let Some(handle) = bignum::handle_in_placeholder(libcrypto, (libcrypto.EC_KEY_get0_private_key)(key))
        else {
            return Ok(None);
        };
        let group = (libcrypto.EC_KEY_get0_group)(key);
        let point = (libcrypto.EC_KEY_get0_public_key)(key);
        if group.is_null() || point.is_null() {
            return Err(OperationError::Unsupported("a reference without its public key"));
        }
        let form = POINT_CONVERSION_UNCOMPRESSED;
        let length = (libcrypto.EC_POINT_point2oct)(
            group,
            point,
            form,
            buffer.as_mut_ptr(),
            MAX_POINT_LEN,
            ptr::null_mut(),
        );
        let point = buffer.get(..length).filter(|point| !point.is_empty());
        Ok(Some(Reference::ec(handle, point.ok_or(OperationError::Libcrypto("encode the public key"))?)))
    }
}
