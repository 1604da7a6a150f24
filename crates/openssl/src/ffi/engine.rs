//! The entry points that OpenSSL 1.1.1 and 3 call when they load this library as a dynamic engine.

use std::ffi::{c_char, c_int, c_ulong, c_void};

use super::host::{Host, entry_point};
use super::libcrypto::{EcKeyMethod, LoadError, RsaMethod, function_table};
use super::{ec, rsa};
use crate::setup::{Interface, Setup};

/// The version of the engine interface, `OSSL_DYNAMIC_VERSION`, since OpenSSL 1.1.0. Earlier releases of OpenSSL are
/// refused, because they lack `RSA_meth_dup`.
const INTERFACE_VERSION: c_ulong = 0x0003_0000;

function_table! {
    /// The functions that only an engine needs.
    EngineFunctions {
        fn ENGINE_set_EC(*mut c_void, *const EcKeyMethod) -> c_int;
        fn ENGINE_set_RSA(*mut c_void, *const RsaMethod) -> c_int;
        fn ENGINE_set_id(*mut c_void, *const c_char) -> c_int;
        fn ENGINE_set_name(*mut c_void, *const c_char) -> c_int;
    }
}

/// The first field of OpenSSL's `dynamic_fns`. The other fields are not needed.
#[repr(C)]
struct DynamicFunctions {
    /// The address of a variable in libcrypto, which shows which libcrypto is loading this library.
    static_state: *const c_void,
}

/// Returns the version of the engine interface, or 0 if the caller's is too old.
#[unsafe(no_mangle)]
extern "C" fn v_check(version: c_ulong) -> c_ulong {
    if version >= INTERFACE_VERSION { INTERFACE_VERSION } else { 0 }
}

/// Sets up `engine` with our RSA and EC methods. Its ID becomes `cloudhsm`, whichever ID the program has requested.
/// Returns 1 for success and 0 for failure.
#[unsafe(no_mangle)]
unsafe extern "C" fn bind_engine(
    engine: *mut c_void,
    _id: *const c_char,
    dynamic_fns: *const DynamicFunctions,
) -> c_int {
    entry_point(|| {
        // SAFETY: OpenSSL passes a valid structure.
        let dynamic_fns = unsafe { dynamic_fns.as_ref() }.ok_or(LoadError::NoLibrary)?;
        let Host { object, libcrypto, .. } = Host::attach(dynamic_fns.static_state)?;
        let functions = EngineFunctions::load(*object)?;
        let rsa_method = rsa::new_method(libcrypto)?;
        let ec_method = ec::new_method(libcrypto)?;
        Setup::load(Interface::Engine);
        // SAFETY: OpenSSL passes a valid engine. The strings and the methods last as long as the process.
        let results = unsafe {
            [
                (libcrypto.RSA_meth_set_keygen)(rsa_method, rsa::generate),
                (functions.ENGINE_set_id)(engine, c"cloudhsm".as_ptr()),
                (functions.ENGINE_set_name)(engine, c"CloudHSM OpenSSL Engine".as_ptr()),
                (functions.ENGINE_set_RSA)(engine, rsa_method),
                (functions.ENGINE_set_EC)(engine, ec_method),
            ]
        };
        if results.contains(&0) { Err(LoadError::Call) } else { Ok(()) }
    })
}
