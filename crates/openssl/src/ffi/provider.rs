//! The entry point of a provider, for OpenSSL 3 and later.
//!
//! The provider offers no algorithm of its own. Instead it replaces the default RSA and EC methods, which OpenSSL's
//! default provider then calls. That works in whichever order the two providers are loaded.

use std::ffi::{CStr, c_char, c_int, c_void};
use std::ptr;

use super::host::{Host, entry_point};
use super::libcrypto::{EcKeyMethod, LoadError, RsaMethod, function_table};
use super::{ec, rsa};
use crate::setup::{Interface, Setup};

const OSSL_FUNC_PROVIDER_GET_PARAMS: c_int = 1026;

/// The provider's description, which `get_params` reports. The version is that of AWS's Client SDK whose behaviour this
/// library has.
const PARAMETERS: [(&CStr, &CStr); 3] = [
    (c"name", c"AWS CloudHSM OpenSSL Provider"),
    (c"version", c"5.18.0"),
    (c"buildinfo", c"cloudhsm_mgmt_util"),
];

/// The provider's functions. An entry with the ID 0 ends the list.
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

/// OpenSSL's `OSSL_DISPATCH`: one entry in a list of functions.
#[repr(C)]
struct Dispatch<F> {
    id: c_int,
    function: Option<F>,
}

type GetParams = unsafe extern "C" fn(*const Host, *mut c_void) -> c_int;

/// Installs our RSA and EC methods as the defaults. Writes the provider's functions to `dispatch`, and the [`Host`] to
/// `context`, which OpenSSL passes back to `get_params`. Returns 1 for success and 0 for failure.
#[unsafe(no_mangle)]
unsafe extern "C" fn OSSL_provider_init(
    _handle: *const c_void,
    core: *const Dispatch<ptr::NonNull<c_void>>,
    dispatch: *mut *const Dispatch<GetParams>,
    context: *mut *const Host,
) -> c_int {
    entry_point(|| {
        // The address of any function in `core` shows which libcrypto is loading this library.
        // SAFETY: OpenSSL passes a table of its own functions.
        let core_function =
            unsafe { core.as_ref() }.and_then(|first| first.function).ok_or(LoadError::NoLibrary)?;
        let host = Host::attach(core_function.as_ptr())?;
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

/// Fills in those of the provider's parameters that are in the list `requested`. Returns 1 for success and 0 for
/// failure.
unsafe extern "C" fn get_params(host: *const Host, requested: *mut c_void) -> c_int {
    // SAFETY: OpenSSL passes the context that it got, and a valid list. The strings are static.
    entry_point(|| unsafe {
        let functions = ProviderFunctions::load((*host).object)?;
        let locate = |name: &CStr| {
            Some((functions.OSSL_PARAM_locate)(requested, name.as_ptr())).filter(|found| !found.is_null())
        };
        let text_results = PARAMETERS.iter().filter_map(|(name, value)| {
            Some((functions.OSSL_PARAM_set_utf8_ptr)(locate(name)?, value.as_ptr()))
        });
        // A status of 1 means that the provider is active.
        let status_result = locate(c"status").map(|status| (functions.OSSL_PARAM_set_int)(status, 1));
        if text_results.chain(status_result).all(|result| result == 1) {
            Ok(())
        } else {
            Err(LoadError::Call)
        }
    })
}
