//! The entry point of a provider, for OpenSSL 3 and later.
//!
//! The provider offers no algorithm. It replaces the default RSA and EC methods, which OpenSSL's default provider then calls,
//! in whichever order the two are loaded.

use std::ffi::{CStr, c_char, c_int, c_void};
use std::ptr;

use super::host::{Host, entry_point};
use super::libcrypto::{EcKeyMethod, LoadError, RsaMethod, function_table};
use super::{ec, rsa};
use crate::setup::{Interface, Setup};

const OSSL_FUNC_PROVIDER_GET_PARAMS: c_int = 1026;

/// The version is that of the Client SDK whose behaviour the libraries have.
const PARAMETERS: [(&CStr, &CStr); 3] = [
    (c"name", c"AWS CloudHSM OpenSSL Provider"),
    (c"version", c"5.18.0"),
    (c"buildinfo", c"cloudhsm_mgmt_util"),
];

static DISPATCH: [Dispatch<GetParams>; 2] = [
    Dispatch { id: OSSL_FUNC_PROVIDER_GET_PARAMS, function: Some(get_params) },
    Dispatch { id: 0, function: None },
];

function_table! {
    /// The functions that only a provider needs.
    ProviderFunctions {
        fn EC_KEY_set_default_method(*const EcKeyMethod);
        fn OSSL_PARAM_locate(*mut c_void, *const c_char) -> *mut c_void;
        fn OSSL_PARAM_set_int(*mut c_void, c_int) -> c_int;
        fn OSSL_PARAM_set_utf8_ptr(*mut c_void, *const c_char) -> c_int;
        fn RSA_set_default_method(*const RsaMethod);
    }
}

/// `OSSL_DISPATCH`
#[repr(C)]
struct Dispatch<F> {
    id: c_int,
    function: Option<F>,
}

type GetParams = unsafe extern "C" fn(*const Host, *mut c_void) -> c_int;

/// Installs the methods, and returns the provider's functions and its context. Returns 1 or 0.
#[unsafe(no_mangle)]
unsafe extern "C" fn OSSL_provider_init(
    _handle: *const c_void,
    core: *const Dispatch<ptr::NonNull<c_void>>,
    dispatch: *mut *const Dispatch<GetParams>,
    context: *mut *const Host,
) -> c_int {
    entry_point(|| {
        // SAFETY: OpenSSL passes a table of its own functions.
        let in_libcrypto =
            unsafe { core.as_ref() }.and_then(|first| first.function).ok_or(LoadError::NoLibrary)?;
        let host = Host::attach(in_libcrypto.as_ptr())?;
        let functions = ProviderFunctions::load(host.object)?;
        let rsa_method = rsa::new_method(&host.libcrypto)?;
        let ec_method = ec::new_method(&host.libcrypto)?;
        Setup::load(Interface::Provider);
        // SAFETY: OpenSSL passes places for the two results. Everything that it gets lasts as long as the process.
        unsafe {
            (functions.RSA_set_default_method)(rsa_method);
            (functions.EC_KEY_set_default_method)(ec_method);
            dispatch.write(DISPATCH.as_ptr());
            context.write(host);
        }
        Ok(())
    })
}

/// Fills in the requested parameters. Returns 1 or 0.
unsafe extern "C" fn get_params(host: *const Host, requested: *mut c_void) -> c_int {
    // SAFETY: OpenSSL passes the context that it got, and a valid list. The strings are static.
    entry_point(|| unsafe {
        let functions = ProviderFunctions::load((*host).object)?;
        let locate = |name: &CStr| {
            Some((functions.OSSL_PARAM_locate)(requested, name.as_ptr())).filter(|found| !found.is_null())
        };
        let texts = PARAMETERS.iter().filter_map(|(name, value)| {
            Some((functions.OSSL_PARAM_set_utf8_ptr)(locate(name)?, value.as_ptr()))
        });
        let status = locate(c"status").map(|status| (functions.OSSL_PARAM_set_int)(status, 1));
        if texts.chain(status).all(|result| result == 1) { Ok(()) } else { Err(LoadError::Call) }
    })
}
