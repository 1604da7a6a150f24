//! The boundary to C, where its pointers become safe types.
//!
//! The pointer types of this module, such as `In` and `OutArray`, are the argument types of the exported functions.
//! Other modules cannot create values of these types, so every pointer comes from the C caller. That caller guarantees
//! what PKCS #11 demands: until the call returns, each pointer is null or points to as much memory as the arguments
//! say.
//!
//! C passes an array as a pointer and a length. `functions!` *joins* the two, once, into a slice or an output buffer.
//! These have the lifetime `'call`, so no session can keep them after the call, and a buffer checks every write against
//! the caller's length.
//!
//! The caller may pass the same memory as input and as output. So an output is never a Rust reference, and a function
//! writes its output only when it has finished reading its input.
#![expect(unsafe_code, reason = "C applications pass pointers")]

mod attribute;
mod mechanism;

use std::ffi::{CStr, c_char};
use std::marker::PhantomData;
use std::slice;

use cryptoki_sys::CK_ULONG;

use crate::buffer::{Capacity, count};
use crate::error::Error;

pub use attribute::Attribute;
pub(crate) use attribute::{AttributeOut, is_template};
pub(crate) use embedding::on_capable_thread;
pub use mechanism::RawMechanism;
pub(crate) use mechanism::{EcdhParameters, IvBuffer, KdfPart};

/// Defines the functions of PKCS #11 from entries of the form `C_Name(arguments) body;`. Each entry becomes an exported
/// C function, a field of the struct `Functions`, and the value of that field in the static `FUNCTIONS`.
///
/// An argument that is written `data[length]: Type` stands for two C arguments: an array and its length. In the body,
/// `data` is the result of [`Array::join`]. The body runs inside `guarded`, which the calling module must define, and
/// which turns the body's result into a `CK_RV`.
macro_rules! functions {
    ($($name:ident($($argument:tt $([$length:ident])?: $type:ty),*) $body:expr;)*) => {
        /// `CK_FUNCTION_LIST`
        #[repr(C)]
        #[expect(missing_docs, non_snake_case, reason = "PKCS #11 has the names, and says what each does")]
        pub struct Functions {
            pub version: CK_VERSION,
            $(pub $name: unsafe extern "C" fn($($type, $($length: $crate::abi::LengthOf<$type>,)?)*) -> CK_RV,)*
        }

        $(
            /// The function of PKCS #11, for programs that link to it by name.
            ///
            /// # Safety
            ///
            /// The arguments are as PKCS #11 demands.
            #[expect(unsafe_code, reason = "it exports a name, and joins arrays with their lengths")]
            #[unsafe(no_mangle)]
            pub unsafe extern "C" fn $name($($argument: $type, $($length: $crate::abi::LengthOf<$type>,)?)*) -> CK_RV {
                // SAFETY: PKCS #11 has the length of an array as the next argument.
                $($(let $argument = unsafe { $crate::abi::Array::join($argument, $length) };)?)*
                guarded(stringify!($name), || $body)
            }
        )*

        /// The function list. Its entries are private copies of the exported functions, because the dynamic loader may
        /// bind the exported names to another PKCS #11 library in the same process.
        #[expect(unsafe_code, reason = "arrays are joined with their lengths")]
        pub static FUNCTIONS: Functions = Functions {
            version: CK_VERSION { major: 2, minor: 40 },
            $($name: {
                unsafe extern "C" fn function($($argument: $type, $($length: $crate::abi::LengthOf<$type>,)?)*) -> CK_RV {
                    // SAFETY: PKCS #11 has the length of an array as the next argument.
                    $($(let $argument = unsafe { $crate::abi::Array::join($argument, $length) };)?)*
                    guarded(stringify!($name), || $body)
                }
                function
            },)*
        };

        const _: () = {
            use {cryptoki_sys::CK_FUNCTION_LIST, std::mem::offset_of};
            assert!(size_of::<Functions>() == size_of::<CK_FUNCTION_LIST>());
            $(assert!(offset_of!(Functions, $name) == offset_of!(CK_FUNCTION_LIST, $name));)*
        };
    };
}
pub(crate) use functions;

/// A pointer to one value that the library reads.
#[repr(transparent)]
pub struct In<'call, T>(*const T, PhantomData<&'call T>);

/// A pointer to one value that the library writes.
#[repr(transparent)]
pub struct Out<'call, T>(*mut T, PhantomData<&'call T>);

/// An array that the library reads.
#[repr(transparent)]
pub struct InArray<'call, T>(In<'call, T>);

/// An array that the library writes. The next argument is its capacity.
#[repr(transparent)]
pub struct OutArray<'call, T>(Out<'call, T>);

/// An array that the library writes. The next argument points to its capacity, which the library replaces with the
/// length of the output.
#[repr(transparent)]
pub struct OutList<'call, T>(Out<'call, T>);

/// A pointer to an array, which can be used only after it has been joined with its length.
pub trait Array {
    /// The type of the length, as C passes it.
    type Length;
    /// The type that combines pointer and length.
    type Joined;

    /// Combines the pointer with its length.
    ///
    /// # Errors
    ///
    /// Fails if the pointer or the length is impossible for an array.
    ///
    /// # Safety
    ///
    /// `length` is what the caller passed for this pointer.
    unsafe fn join(self, length: Self::Length) -> Result<Self::Joined, Error>;
}

/// The type of the argument after an array.
pub type LengthOf<A> = <A as Array>::Length;

/// A buffer of the caller, with its remaining capacity.
pub struct OutBuffer<'call, T> {
    start: Out<'call, T>,
    capacity: usize,
}

/// The caller's buffer for the output of a function, and the place for the output's length. If the buffer is null or
/// too short, the caller gets only the length.
pub struct Output<'call, T> {
    buffer: OutBuffer<'call, T>,
    length: Out<'call, CK_ULONG>,
}

impl<'call, T> Array for InArray<'call, T> {
    type Length = CK_ULONG;
    type Joined = &'call [T];

    unsafe fn join(self, length: CK_ULONG) -> Result<&'call [T], Error> {
        // SAFETY: the caller guarantees that this is the array's length.
        unsafe { slice_at(self.0.0, length) }
    }
}

impl<'call, T> Array for OutArray<'call, T> {
    type Length = CK_ULONG;
    type Joined = OutBuffer<'call, T>;

    unsafe fn join(self, length: CK_ULONG) -> Result<Self::Joined, Error> {
        // With a null pointer, the length may be anything, so it is not checked against the size limit. Only record
        // whether it is zero, because `OutBuffer::capacity` refuses a null pointer with any other length.
        let capacity = if self.0.is_null() { usize::from(length > 0) } else { checked_len::<T>(length)? };
        Ok(OutBuffer { start: self.0, capacity })
    }
}

impl<'call, T> Array for OutList<'call, T> {
    type Length = *mut CK_ULONG;
    type Joined = Output<'call, T>;

    unsafe fn join(self, length: *mut CK_ULONG) -> Result<Self::Joined, Error> {
        let length = Out(length, PhantomData).required()?;
        // SAFETY: the caller guarantees a valid pointer. The value may be uninitialized in a request for the length.
        let given = if self.0.is_null() { 0 } else { unsafe { length.0.read_unaligned() } };
        Ok(Output { buffer: OutBuffer { start: self.0, capacity: checked_len::<T>(given)? }, length })
    }
}

impl<T: Copy> In<'_, T> {
    pub(crate) fn is_null(&self) -> bool {
        self.0.is_null()
    }

    pub(crate) fn read(&self) -> Result<T, Error> {
        // SAFETY: the pointer is not null, so the caller guarantees that it is valid.
        if self.is_null() { Err(Error::ArgumentsBad) } else { Ok(unsafe { self.0.read_unaligned() }) }
    }
}

/// A NUL-terminated string.
#[repr(transparent)]
pub struct InText<'call>(In<'call, c_char>);

impl InText<'_> {
    pub(crate) fn text(&self) -> Option<&CStr> {
        // SAFETY: the pointer is not null, so the caller guarantees that it is valid.
        (!self.0.is_null()).then(|| unsafe { CStr::from_ptr(self.0.0) })
    }
}

impl<T> Out<'_, T> {
    pub(crate) fn is_null(&self) -> bool {
        self.0.is_null()
    }

    /// Fails for a null pointer. A function that creates a key calls this first, so that it does not create a key whose
    /// handle it cannot return.
    pub(crate) fn required(self) -> Result<Self, Error> {
        if self.is_null() { Err(Error::ArgumentsBad) } else { Ok(self) }
    }

    pub(crate) fn write(self, value: T) -> Result<(), Error> {
        // SAFETY: the pointer is not null, so the caller guarantees that it is valid.
        self.required().map(|target| unsafe { target.0.write_unaligned(value) })
    }
}

impl<T: Copy> OutBuffer<'_, T> {
    pub(crate) fn is_null(&self) -> bool {
        self.start.is_null()
    }

    /// Returns the remaining capacity. Fails for a null pointer with a length.
    pub(crate) fn capacity(&self) -> Result<usize, Error> {
        if self.is_null() && self.capacity > 0 { Err(Error::ArgumentsBad) } else { Ok(self.capacity) }
    }

    /// Writes values after those written before, or nothing if they do not fit.
    pub(crate) fn append(&mut self, values: &[T]) -> Result<(), Error> {
        self.capacity = self.capacity()?.checked_sub(values.len()).ok_or(Error::TooShort(values.len()))?;
        // SAFETY: the values fit, and are copied as bytes, which need no alignment.
        unsafe { self.start.0.cast::<u8>().copy_from(values.as_ptr().cast(), size_of_val(values)) };
        self.start.0 = self.start.0.wrapping_add(values.len());
        Ok(())
    }
}

impl<T: Copy> Output<'_, T> {
    /// Calls `produce` with the buffer's capacity, and writes its result and the result's length. If the result does
    /// not fit, this writes only the length that is needed. That is a success if the caller has passed a null pointer
    /// to request the length, and an error otherwise.
    pub(crate) fn put(
        mut self,
        produce: impl FnOnce(Capacity) -> Result<Vec<T>, Error>,
    ) -> Result<(), Error> {
        let capacity =
            if self.buffer.is_null() { Capacity::None } else { Capacity::Bytes(self.buffer.capacity) };
        match produce(capacity).and_then(|values| self.buffer.append(&values).map(|()| values.len())) {
            Ok(written) => self.length.write(count(written)),
            Err(Error::TooShort(needed)) => {
                self.length.write(count(needed))?;
                if capacity == Capacity::None { Ok(()) } else { Err(Error::TooShort(needed)) }
            }
            Err(error) => Err(error),
        }
    }
}

/// The size limit of an array, in bytes. A greater length is a bug in the caller, such as a negative number.
const MAX_ARRAY_BYTES: usize = 1 << 40;

/// Converts the caller's number of elements to `usize`. Fails if the array would exceed [`MAX_ARRAY_BYTES`].
fn checked_len<T>(length: CK_ULONG) -> Result<usize, Error> {
    let length = usize::try_from(length).ok();
    length
        .filter(|length| length.saturating_mul(size_of::<T>()) <= MAX_ARRAY_BYTES)
        .ok_or(Error::ArgumentsBad)
}

/// Returns the caller's array as a slice. Unless the array is empty, a null or misaligned pointer is an error.
///
/// # Safety
///
/// `start` is null, or points to `length` values that stay valid for `'call`.
unsafe fn slice_at<'call, T>(start: *const T, length: CK_ULONG) -> Result<&'call [T], Error> {
    match checked_len::<T>(length)? {
        0 => Ok(&[]),
        _ if start.is_null() || !start.is_aligned() => Err(Error::ArgumentsBad),
        // SAFETY: the caller guarantees this.
        length => Ok(unsafe { slice::from_raw_parts(start, length) }),
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::{Error, Out, OutBuffer, PhantomData};

    #[test]
    fn a_result_longer_than_the_callers_buffer_is_not_written() {
        let mut memory = [0_u8; 6];
        let mut buffer = OutBuffer { start: Out(memory.as_mut_ptr(), PhantomData), capacity: 4 };
        buffer.append(&[1, 2, 3]).unwrap();
        assert_matches!(buffer.append(&[4, 5]), Err(Error::TooShort(2)));
        assert_eq!(memory, [1, 2, 3, 0, 0, 0]);
    }
}
