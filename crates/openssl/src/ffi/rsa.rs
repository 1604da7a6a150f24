//! The `RSA_METHOD` through which OpenSSL signs with RSA keys in the HSMs, and generates such keys.
//!
//! A *reference* is a key that stands for a key in the HSMs. Its public numbers are real, but its private number is a
//! placeholder that contains a handle. `sign` and `decrypt` pass any other key on to OpenSSL's own functions.

use std::ffi::{c_int, c_void};
use std::ptr;

use key_file::fake_pem::{Reference, placeholder};
use protocol::key::SignScheme;

use super::bignum::{self, OwnedBigNum};
use super::host::{callback, input_slice};
use super::libcrypto::{BigNum, Libcrypto, LoadError, Rsa, RsaMethod};
use crate::error::OperationError;

const RSA_PKCS1_PADDING: c_int = 1;
/// OpenSSL also uses this mode to sign with PSS, because it adds that padding itself.
const RSA_NO_PADDING: c_int = 3;

/// Returns a copy of OpenSSL's method that handles references. It is never freed, because keys point to it.
pub(super) fn new_method(libcrypto: &Libcrypto) -> Result<*mut RsaMethod, LoadError> {
    // SAFETY: the copy is checked, and nothing else uses it yet.
    unsafe {
        let method = (libcrypto.RSA_meth_dup)((libcrypto.RSA_PKCS1_OpenSSL)());
        if method.is_null() {
            return Err(LoadError::Call);
        }
        (libcrypto.RSA_meth_set_priv_enc)(method, sign);
        (libcrypto.RSA_meth_set_priv_dec)(method, decrypt);
        Ok(method)
    }
}

/// The method's `priv_enc`, which signs. `output` is as long as the modulus. Returns the signature's length, or -1
/// after an error.
unsafe extern "C" fn sign(
    length: c_int,
    input: *const u8,
    output: *mut u8,
    rsa: *mut Rsa,
    padding: c_int,
) -> c_int {
    let result = callback(|host| {
        let libcrypto = &host.libcrypto;
        // SAFETY: OpenSSL passes a valid key.
        let Some(reference) = (unsafe { reference(libcrypto, rsa) }) else {
            // SAFETY: OpenSSL's own function gets the arguments unchanged.
            return Ok(unsafe {
                let original = (libcrypto.RSA_meth_get_priv_enc)((libcrypto.RSA_PKCS1_OpenSSL)());
                original.map_or(-1, |original| original(length, input, output, rsa, padding))
            });
        };

        let scheme = match padding {
            RSA_PKCS1_PADDING => SignScheme::RsaPkcs,
            RSA_NO_PADDING => SignScheme::RsaRaw,
            _ => return Err(OperationError::Unsupported("this RSA padding")),
        };

        // SAFETY: OpenSSL passes `length` bytes. They are no longer borrowed when the output, which may overlap, is written.
        let data = unsafe { input_slice(input, length) };
        let signature = host.with_session(|session| session.sign(&reference, scheme, data))?;

        let modulus_len = reference.public.len();
        if signature.len() != modulus_len {
            return Err(client::Error::BadResponse.into());
        }
        let written = c_int::try_from(signature.len()).map_err(|_| client::Error::BadResponse)?;
        // SAFETY: the signature is as long as the modulus.
        unsafe { output.copy_from_nonoverlapping(signature.as_ptr(), signature.len()) };
        Ok(written)
    });
    result.unwrap_or(-1)
}

/// The method's `priv_dec`. It refuses a reference, because OpenSSL would compute a wrong plaintext from the
/// placeholder. Returns the plaintext's length, or -1 after an error.
unsafe extern "C" fn decrypt(
    length: c_int,
    input: *const u8,
    output: *mut u8,
    rsa: *mut Rsa,
    padding: c_int,
) -> c_int {
    // SAFETY: OpenSSL passes a valid key, and its own function gets the arguments unchanged.
    let result = callback(|host| unsafe {
        let libcrypto = &host.libcrypto;
        if reference(libcrypto, rsa).is_some() {
            return Err(OperationError::Unsupported("RSA decryption"));
        }
        let original = (libcrypto.RSA_meth_get_priv_dec)((libcrypto.RSA_PKCS1_OpenSSL)());
        Ok(original.map_or(-1, |original| original(length, input, output, rsa, padding)))
    });
    result.unwrap_or(-1)
}

/// The method's `keygen`, which only the engine installs. Generates a key pair in the HSMs, and makes `rsa` a reference
/// to it. Returns 1 for success and 0 for failure.
pub(super) unsafe extern "C" fn generate(
    rsa: *mut Rsa,
    bits: c_int,
    exponent: *mut BigNum,
    _: *mut c_void,
) -> c_int {
    let result = callback(|host| {
        let libcrypto = &host.libcrypto;
        // SAFETY: OpenSSL passes a valid number.
        let exponent = unsafe { bignum::to_bytes(libcrypto, exponent) };
        // Read the big-endian bytes as a `u32`.
        let exponent =
            exponent.iter().try_fold(0_u32, |high, low| Some(high.checked_mul(256)? | u32::from(*low)));
        let exponent = exponent.ok_or(OperationError::Unsupported("an exponent of more than 32 bits"))?;
        let bits = u32::try_from(bits).unwrap_or_default();
        let reference = host.with_session(|session| session.generate_rsa(bits, exponent))?;

        let number = |bytes: &[u8]| OwnedBigNum::new(libcrypto, bytes);
        let zero = || number(&[]);
        let n = number(&reference.public)?;
        let e = number(&exponent.to_be_bytes())?;
        let d = number(&placeholder(reference.handle))?;
        // The other private numbers are zero, as in a reference that is read from a file.
        let [p, q, dp, dq, q_inverse] = [zero()?, zero()?, zero()?, zero()?, zero()?];

        // SAFETY: OpenSSL passes a valid key, which takes the numbers. The calls fail only for null numbers.
        unsafe {
            (libcrypto.RSA_set0_key)(rsa, n.into_raw(), e.into_raw(), d.into_raw());
            (libcrypto.RSA_set0_factors)(rsa, p.into_raw(), q.into_raw());
            (libcrypto.RSA_set0_crt_params)(rsa, dp.into_raw(), dq.into_raw(), q_inverse.into_raw());
        }
        Ok(())
    });
    c_int::from(result.is_some())
}

/// Returns the reference that an OpenSSL key contains, or `None` for an ordinary key.
unsafe fn reference(libcrypto: &Libcrypto, rsa: *const Rsa) -> Option<Reference> {
    let [mut n, mut e, mut d] = [ptr::null(); 3];
    // SAFETY: the caller passes a valid key, whose numbers are valid or null.
    unsafe {
        (libcrypto.RSA_get0_key)(rsa, &raw mut n, &raw mut e, &raw mut d);
        let handle = bignum::handle_in_placeholder(libcrypto, d)?;
        Some(Reference::rsa(handle, &bignum::to_bytes(libcrypto, n), &bignum::to_bytes(libcrypto, e)))
    }
}
