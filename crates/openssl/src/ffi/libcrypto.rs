//! The functions of the libcrypto that has loaded this library.
//!
//! This library is not linked to libcrypto, so it looks the functions up at run time. It does so through the `dlopen`
//! handle of that libcrypto, because a program such as Python loads libcrypto with `RTLD_LOCAL`, and a global lookup
//! then finds nothing. One set of declarations serves all versions: OpenSSL's types are opaque, and the signatures are
//! the same from 1.1.1 to 4.0.

use std::ffi::{CStr, c_char, c_int, c_long, c_uint, c_ulong, c_void};
use std::mem::MaybeUninit;
use std::ptr::{self, NonNull};

/// The reason why the library cannot work with a libcrypto.
#[derive(Debug, thiserror::Error)]
pub(super) enum LoadError {
    #[error("cannot find the libcrypto that is loading it")]
    NoLibrary,
    #[error("libcrypto has no function {}", .0.to_string_lossy())]
    MissingFunction(&'static CStr),
    #[error("another libcrypto in this process is already using it")]
    SecondLibrary,
    #[error("a call of libcrypto failed")]
    Call,
}

/// The `dlopen` handle of a shared object, or of the program itself. The object stays loaded until the process ends.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct SharedObject(NonNull<c_void>);

impl SharedObject {
    /// Returns the object that contains an address, and keeps it from being unloaded.
    pub(super) fn containing(address: *const c_void) -> Result<Self, LoadError> {
        let flags = libc::RTLD_LAZY | libc::RTLD_NOLOAD | libc::RTLD_NODELETE;
        let mut info = MaybeUninit::<libc::Dl_info>::uninit();
        // SAFETY: `dladdr` does not dereference the address, and initializes `info` if it succeeds.
        let by_path = unsafe {
            if libc::dladdr(address, info.as_mut_ptr()) == 0 {
                return Err(LoadError::NoLibrary);
            }
            libc::dlopen(info.assume_init().dli_fname, flags)
        };
        // SAFETY: a null name is the program itself, which cannot be opened by its path.
        let program = || NonNull::new(unsafe { libc::dlopen(ptr::null(), libc::RTLD_LAZY) });
        NonNull::new(by_path).or_else(program).map(Self).ok_or(LoadError::NoLibrary)
    }

    pub(super) fn symbol(self, name: &'static CStr) -> Result<NonNull<c_void>, LoadError> {
        // SAFETY: the handle is never closed.
        NonNull::new(unsafe { libc::dlsym(self.0.as_ptr(), name.as_ptr()) })
            .ok_or(LoadError::MissingFunction(name))
    }
}

// SAFETY: a handle of the dynamic loader is valid on every thread.
unsafe impl Send for SharedObject {}
// SAFETY: as above.
unsafe impl Sync for SharedObject {}

/// Declares a struct with a pointer to each of the listed functions of libcrypto. The struct's `load` looks all of them
/// up, or fails with the name of one that is missing.
macro_rules! function_table {
    ($(#[$doc:meta])* $table:ident { $(fn $name:ident($($argument:tt)*) $(-> $result:ty)?;)* }) => {
        $(#[$doc])*
        #[expect(non_snake_case, reason = "the names are OpenSSL's")]
        pub(super) struct $table {
            $(pub(super) $name: unsafe extern "C" fn($($argument)*) $(-> $result)?,)*
        }

        impl $table {
            pub(super) fn load(
                object: $crate::ffi::libcrypto::SharedObject,
            ) -> Result<Self, $crate::ffi::libcrypto::LoadError> {
                Ok(Self { $($name: {
                    let name = const { $crate::ffi::libcrypto::c_name(concat!(stringify!($name), "\0")) };
                    let symbol = object.symbol(name)?;
                    // SAFETY: the table has the signature of OpenSSL's header.
                    unsafe {
                        std::mem::transmute::<
                            std::ptr::NonNull<std::ffi::c_void>,
                            unsafe extern "C" fn($($argument)*) $(-> $result)?,
                        >(symbol)
                    }
                },)* })
            }
        }
    };
}
pub(super) use function_table;

/// Converts a function's name, which must end with a NUL, to a C string.
pub(super) const fn c_name(name: &'static str) -> &'static CStr {
    match CStr::from_bytes_with_nul(name.as_bytes()) {
        Ok(name) => name,
        Err(_) => c"",
    }
}

/// Declares types of OpenSSL that are used only behind pointers.
macro_rules! opaque_types {
    ($($name:ident),*) => {
        $(#[repr(C)] pub(super) struct $name([u8; 0]);)*
    };
}

opaque_types!(BigNum, Rsa, RsaMethod, EcKey, EcKeyMethod, EcGroup, EcPoint, EcdsaSig);

/// The type of `priv_enc` and `priv_dec` in an `RSA_METHOD`.
pub(super) type RsaPrivate = unsafe extern "C" fn(c_int, *const u8, *mut u8, *mut Rsa, c_int) -> c_int;
pub(super) type RsaKeygen = unsafe extern "C" fn(*mut Rsa, c_int, *mut BigNum, *mut c_void) -> c_int;
pub(super) type EcSignSig =
    unsafe extern "C" fn(*const u8, c_int, *const BigNum, *const BigNum, *mut EcKey) -> *mut EcdsaSig;
pub(super) type EcComputeKey =
    unsafe extern "C" fn(*mut *mut u8, *mut usize, *const EcPoint, *const EcKey) -> c_int;

function_table! {
    /// The functions that the engine and the provider both need.
    Libcrypto {
        fn ASYNC_get_current_job() -> *mut c_void;
        fn BN_bin2bn(*const u8, c_int, *mut BigNum) -> *mut BigNum;
        fn BN_bn2bin(*const BigNum, *mut u8) -> c_int;
        fn BN_free(*mut BigNum);
        fn BN_num_bits(*const BigNum) -> c_int;
        fn EC_KEY_METHOD_get_compute_key(*const EcKeyMethod, *mut Option<EcComputeKey>);
        fn EC_KEY_METHOD_get_sign(*const EcKeyMethod, *mut *const c_void, *mut *const c_void, *mut Option<EcSignSig>);
        fn EC_KEY_METHOD_new(*const EcKeyMethod) -> *mut EcKeyMethod;
        fn EC_KEY_METHOD_set_compute_key(*mut EcKeyMethod, EcComputeKey);
        fn EC_KEY_METHOD_set_sign(*mut EcKeyMethod, *const c_void, *const c_void, EcSignSig);
        fn EC_KEY_OpenSSL() -> *const EcKeyMethod;
        fn EC_KEY_get0_group(*const EcKey) -> *const EcGroup;
        fn EC_KEY_get0_private_key(*const EcKey) -> *const BigNum;
        fn EC_KEY_get0_public_key(*const EcKey) -> *const EcPoint;
        fn EC_POINT_point2oct(*const EcGroup, *const EcPoint, c_uint, *mut u8, usize, *mut c_void) -> usize;
        fn ERR_add_error_data(c_int, ...);
        fn ERR_get_next_error_library() -> c_int;
        fn ERR_load_strings(c_int, *mut ErrorString) -> c_int;
        fn RSA_PKCS1_OpenSSL() -> *const RsaMethod;
        fn RSA_get0_key(*const Rsa, *mut *const BigNum, *mut *const BigNum, *mut *const BigNum);
        fn RSA_meth_dup(*const RsaMethod) -> *mut RsaMethod;
        fn RSA_meth_get_priv_dec(*const RsaMethod) -> Option<RsaPrivate>;
        fn RSA_meth_get_priv_enc(*const RsaMethod) -> Option<RsaPrivate>;
        fn RSA_meth_set_keygen(*mut RsaMethod, RsaKeygen) -> c_int;
        fn RSA_meth_set_priv_dec(*mut RsaMethod, RsaPrivate) -> c_int;
        fn RSA_meth_set_priv_enc(*mut RsaMethod, RsaPrivate) -> c_int;
        fn RSA_set0_crt_params(*mut Rsa, *mut BigNum, *mut BigNum, *mut BigNum) -> c_int;
        fn RSA_set0_factors(*mut Rsa, *mut BigNum, *mut BigNum) -> c_int;
        fn RSA_set0_key(*mut Rsa, *mut BigNum, *mut BigNum, *mut BigNum) -> c_int;
        fn d2i_ECDSA_SIG(*mut *mut EcdsaSig, *mut *const u8, c_long) -> *mut EcdsaSig;
    }
}

/// OpenSSL's `ERR_STRING_DATA`: the text for an error code.
#[repr(C)]
pub(super) struct ErrorString {
    pub(super) code: c_ulong,
    pub(super) text: *const c_char,
}
