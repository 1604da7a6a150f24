//! The one function that the JVM calls through JNI. It takes a request and returns a response, each as a Java byte
//! array.
#![expect(unsafe_code, reason = "JNI passes raw pointers")]

use std::panic::catch_unwind;
use std::ptr;

use jni_sys::{JNIEnv, jbyteArray, jclass, jsize};
use zeroize::Zeroizing;

use crate::error::JceError;
use crate::{registry, response};

/// Implements `NativeLibrary.call`. A panic becomes an error response.
///
/// # Safety
///
/// `env` must be the calling thread's JNI environment, and `request` a byte array that is not null.
#[unsafe(export_name = "Java_com_amazonaws_cloudhsm_jce_provider_NativeLibrary_call")]
unsafe extern "system" fn call(env: *mut JNIEnv, _class: jclass, request: jbyteArray) -> jbyteArray {
    // SAFETY: the JVM passes its environment, and the Java side never passes null.
    let request = unsafe { read(env, request) };
    let respond = || embedding::on_capable_thread(|| response::encode(registry::handle(&request)));
    // `on_capable_thread` moves the call to a new thread if this one cannot run it, for example because its stack is
    // too small. It returns `None` if the call panics on that thread, or if there is no memory for a stack. A panic on
    // this thread is an `Err` of `catch_unwind`.
    let response = catch_unwind(respond).ok().flatten();
    let response = response.unwrap_or_else(|| response::encode(Err(JceError::Panic)));
    // SAFETY: the environment is still that of this thread.
    unsafe { write(env, &response) }
}

/// Copies a Java array.
unsafe fn read(env: *mut JNIEnv, array: jbyteArray) -> Zeroizing<Vec<u8>> {
    // SAFETY: the caller vouches for both pointers, and the buffer is as long as the array.
    unsafe {
        let length = ((**env).v1_1.GetArrayLength)(env, array);
        let mut bytes = Zeroizing::new(vec![0_u8; length.unsigned_abs() as usize]);
        ((**env).v1_1.GetByteArrayRegion)(env, array, 0, length, bytes.as_mut_ptr().cast());
        bytes
    }
}

/// Creates a Java array. Returns null, with an `OutOfMemoryError` pending, if the JVM cannot allocate it.
unsafe fn write(env: *mut JNIEnv, bytes: &[u8]) -> jbyteArray {
    let length = jsize::try_from(bytes.len()).unwrap_or(jsize::MAX);
    // SAFETY: the caller vouches for the environment, and `bytes` has at least `length` elements.
    unsafe {
        let array = ((**env).v1_1.NewByteArray)(env, length);
        if array.is_null() {
            return ptr::null_mut();
        }
        ((**env).v1_1.SetByteArrayRegion)(env, array, 0, length, bytes.as_ptr().cast());
        array
    }
}
