//! The names by which a program finds the library's functions, all others by the first of them.
#![expect(
    unsafe_code,
    reason = "exporting a name is an unsafe attribute: another library could have the same"
)]

use cryptoki_sys::{CK_FLAGS, CK_RV, CK_ULONG, CK_VERSION};

use crate::abi::{Array, In, InText, Out, OutList};
use crate::error::Error;
use crate::functions::{FUNCTIONS, Functions, guarded};

/// `CK_INTERFACE`: a name, a version of the functions, and flags.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct Interface {
    /// It ends with a zero, as C has it.
    name: &'static [u8; 8],
    functions: &'static Functions,
    flags: CK_FLAGS,
}

const NAME: &[u8; 8] = b"PKCS 11\0";

static INTERFACE: Interface = Interface { name: NAME, functions: &FUNCTIONS, flags: 0 };

/// Hands over all functions. A program looks for this name.
#[unsafe(no_mangle)]
pub extern "C" fn C_GetFunctionList(list: Out<&'static Functions>) -> CK_RV {
    guarded("C_GetFunctionList", || list.write(&FUNCTIONS))
}

/// As [`C_GetFunctionList`], for programs that know PKCS #11 3.0: they would find another library's without it.
#[unsafe(no_mangle)]
pub extern "C" fn C_GetInterface(
    name: InText,
    version: In<CK_VERSION>,
    interface: Out<&'static Interface>,
    flags: CK_FLAGS,
) -> CK_RV {
    let has_version = |version: CK_VERSION| {
        let own = FUNCTIONS.version;
        (version.major, version.minor) == (own.major, own.minor)
    };
    let is_ours = name.text().is_none_or(|name| name.to_bytes_with_nul() == NAME)
        && version.read().ok().is_none_or(has_version)
        && flags == 0;
    guarded("C_GetInterface", || if is_ours { interface.write(&INTERFACE) } else { Err(Error::ArgumentsBad) })
}

/// Lists the one interface.
///
/// # Safety
///
/// `count` is null, or points to the length of `list`.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn C_GetInterfaceList(list: OutList<Interface>, count: *mut CK_ULONG) -> CK_RV {
    // SAFETY: the caller's promise.
    guarded("C_GetInterfaceList", || unsafe { list.join(count) }?.put(Ok(vec![INTERFACE])))
}
