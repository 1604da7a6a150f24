//! The *host*, which is the OpenSSL that has loaded this library, and the wrappers that catch errors and panics in
//! every call from it.

use std::ffi::{c_int, c_void};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::slice;
use std::sync::OnceLock;

use super::error_queue::ErrorQueue;
use super::libcrypto::{Libcrypto, LoadError, SharedObject};
use crate::error::OperationError;
use crate::session::Session;

static HOST: OnceLock<Host> = OnceLock::new();

/// The libcrypto of this process.
pub(super) struct Host {
    pub(super) object: SharedObject,
    pub(super) libcrypto: Libcrypto,
    errors: ErrorQueue,
}

impl Host {
    /// Returns the host whose libcrypto contains `address`. The first call loads the functions of that libcrypto. Later
    /// calls fail if the address is in another libcrypto.
    pub(super) fn attach(address: *const c_void) -> Result<&'static Self, LoadError> {
        let object = SharedObject::containing(address)?;
        if let Some(host) = HOST.get() {
            return if host.object == object { Ok(host) } else { Err(LoadError::SecondLibrary) };
        }
        let libcrypto = Libcrypto::load(object)?;
        // Keys keep pointers to our callbacks after OpenSSL has unloaded the engine or provider. So this library must
        // stay in memory, which `containing` ensures when it is given an address in this library.
        SharedObject::containing((&raw const HOST).cast())?;
        let errors = ErrorQueue::register(object, &libcrypto)?;
        // Another thread may have set the host first. The recursive call returns whichever host is set, after
        // checking that it has the same libcrypto.
        let _ = HOST.set(Self { object, libcrypto, errors });
        Self::attach(address)
    }

    /// Runs an operation of the HSMs on a thread that has enough stack for a TLS handshake.
    pub(super) fn with_session<T>(
        &self,
        operation: impl FnOnce(&Session) -> Result<T, OperationError>,
    ) -> Result<T, OperationError> {
        let run = || operation(&*Session::current()?);
        // SAFETY: it has no arguments.
        let job = unsafe { (self.libcrypto.ASYNC_get_current_job)() };
        // An asynchronous job of OpenSSL runs on a stack of only 32 KiB, so it always needs a new thread. Any other
        // call stays on its thread if it can run there.
        let result =
            if job.is_null() { embedding::on_capable_thread(run) } else { embedding::on_new_thread(run) };
        result.unwrap_or(Err(OperationError::Panic))
    }
}

/// Runs the body of an entry point, and returns 1 for success and 0 for failure. An error goes to the log or to
/// standard error, and not to OpenSSL's error queue, because the error may be that the queue's functions are missing.
pub(super) fn entry_point(body: impl FnOnce() -> Result<(), LoadError>) -> c_int {
    let result = catch_unwind(AssertUnwindSafe(body));
    if let Ok(Err(error)) = &result {
        embedding::log::or_standard_error(|| tracing::error!("the library cannot be loaded: {error}"));
    }
    c_int::from(matches!(result, Ok(Ok(()))))
}

/// Runs the body of a callback. After an error or a panic, the reason is on the error queue and the result is `None`.
pub(super) fn callback<T>(body: impl FnOnce(&Host) -> Result<T, OperationError>) -> Option<T> {
    let host = HOST.get()?;
    let result = catch_unwind(AssertUnwindSafe(|| body(host))).unwrap_or(Err(OperationError::Panic));
    result.map_err(|error| host.errors.push(&host.libcrypto, &error)).ok()
}

/// Returns a callback's input as a slice, which is empty if `length` is zero or negative.
///
/// # Safety
///
/// `data` points to `length` bytes, if that is positive.
pub(super) unsafe fn input_slice<'a>(data: *const u8, length: c_int) -> &'a [u8] {
    match usize::try_from(length) {
        // SAFETY: the caller's promise.
        Ok(length @ 1..) => unsafe { slice::from_raw_parts(data, length) },
        Ok(0) | Err(_) => &[],
    }
}
