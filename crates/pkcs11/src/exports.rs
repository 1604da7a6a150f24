//! The entry points through which a program gets the list of functions.
#![expect(
    unsafe_code,
    reason = "exporting a name is an unsafe attribute: another library could have the same"
)]

use cryptoki_sys::{CK_FLAGS, CK_RV, CK_ULONG, CK_VERSION, CKR_ARGUMENTS_BAD};

use crate::abi::{Array, In, InText, Out, OutList};
pub use crate::functions::C_GetFunctionList;
use crate::functions::{FUNCTIONS, Functions, guarded};

/// `CK_INTERFACE`: a name, a version of the functions, and flags.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct Interface {
    /// The name, with its terminating NUL.
    name: &'static [u8; 8],
    functions: &'static Functions,
    flags: CK_FLAGS,
}

const NAME: &[u8; 8] = b"PKCS 11\0";

static INTERFACE: Interface = Interface { name: NAME, functions: &FUNCTIONS, flags: 0 };

/// Works like [`C_GetFunctionList`], for applications that use PKCS #11 3.0. If this library did not export the name,
/// these applications could find another library's `C_GetInterface`.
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
    // A null pointer for the name or the version accepts any.
    let is_supported = name.text().is_none_or(|name| name.to_bytes_with_nul() == NAME)
        && version.read().ok().is_none_or(has_version)
        && flags == 0;
    // A mismatch is not logged, because applications try each version in turn.
    if is_supported { guarded("C_GetInterface", || interface.write(&INTERFACE)) } else { CKR_ARGUMENTS_BAD }
}

/// Lists the one interface.
///
/// # Safety
///
/// `count` is null, or points to the length of `list`.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn C_GetInterfaceList(list: OutList<Interface>, count: *mut CK_ULONG) -> CK_RV {
    // SAFETY: the caller guarantees this.
    guarded("C_GetInterfaceList", || unsafe { list.join(count) }?.put(|_| Ok(vec![INTERFACE])))
}
