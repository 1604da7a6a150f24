//! Adds this library's errors to OpenSSL's error queue, from which programs print the reason for a failure.

use std::ffi::{CString, c_char, c_int, c_ulong};
use std::ptr;

use super::libcrypto::{ErrorString, Libcrypto, LoadError, SharedObject, function_table};
use crate::error::{OperationError, Reason};

function_table! {
    /// The functions that add an entry in OpenSSL 3 and later.
    Current {
        fn ERR_new();
        fn ERR_set_debug(*const c_char, c_int, *const c_char);
        fn ERR_set_error(c_int, c_int, *const c_char, ...);
    }
}

function_table! {
    /// The function that adds an entry in OpenSSL 1.1.1.
    Legacy {
        fn ERR_put_error(c_int, c_int, c_int, *const c_char, c_int);
    }
}

enum Functions {
    Current(Current),
    Legacy(Legacy),
}

/// Adds entries under the library name `cloudhsm`.
pub(super) struct ErrorQueue {
    functions: Functions,
    /// The number that OpenSSL has assigned to this library. It is part of each error code.
    library: c_int,
}

impl ErrorQueue {
    /// Gets a library number, and registers the texts of the reasons.
    pub(super) fn register(object: SharedObject, libcrypto: &Libcrypto) -> Result<Self, LoadError> {
        let functions = Current::load(object)
            .map(Functions::Current)
            .or_else(|_| Legacy::load(object).map(Functions::Legacy))?;
        // An error code has the library number in its high bits. This is their position, as in OpenSSL's `ERR_PACK`.
        let shift = match functions {
            Functions::Current(_) => 23,
            Functions::Legacy(_) => 24,
        };
        // SAFETY: it has no arguments.
        let library = unsafe { (libcrypto.ERR_get_next_error_library)() };
        let code = c_ulong::try_from(library).map_err(|_| LoadError::Call)? << shift;
        // The first entry, whose code has no reason, gives the library its name.
        let mut strings = vec![ErrorString { code, text: c"cloudhsm".as_ptr() }];
        strings.extend(
            Reason::TEXTS.map(|(reason, text)| ErrorString { code: reason as c_ulong, text: text.as_ptr() }),
        );
        strings.push(ErrorString { code: 0, text: ptr::null() });
        // SAFETY: the table ends with a zero, and is leaked because libcrypto keeps pointers into it.
        unsafe { (libcrypto.ERR_load_strings)(library, strings.leak().as_mut_ptr()) };
        Ok(Self { functions, library })
    }

    /// Adds an error to the calling thread's queue.
    pub(super) fn push(&self, libcrypto: &Libcrypto, error: &OperationError) {
        let reason = error.reason() as c_int;
        let message = CString::new(error.to_string().replace('\0', " ")).unwrap_or_default();
        // SAFETY: libcrypto copies the message, and keeps at most the static names.
        unsafe {
            match &self.functions {
                Functions::Current(functions) => {
                    (functions.ERR_new)();
                    (functions.ERR_set_debug)(c"".as_ptr(), 0, c"".as_ptr());
                    (functions.ERR_set_error)(self.library, reason, ptr::null());
                }
                Functions::Legacy(functions) => {
                    (functions.ERR_put_error)(self.library, 0, reason, c"".as_ptr(), 0);
                }
            }
            (libcrypto.ERR_add_error_data)(1, message.as_ptr());
        }
    }
}
