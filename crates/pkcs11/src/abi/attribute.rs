//! `CK_ATTRIBUTE`, as an input in a template and as an output buffer for a value.

use std::marker::PhantomData;

use cryptoki_sys::{CK_ATTRIBUTE, CK_ATTRIBUTE_TYPE, CK_ULONG, CKA_UNWRAP_TEMPLATE, CKA_WRAP_TEMPLATE};

use super::{Out, OutBuffer, checked_len, slice_at};
use crate::error::Error;

/// An attribute in the caller's memory. The type is neither `Copy` nor `Clone`, so the library has only references to
/// it, and cannot keep the pointer to the value after the call.
#[repr(transparent)]
pub struct Attribute(CK_ATTRIBUTE);

/// An attribute whose value the caller requests.
pub(crate) struct AttributeOut<'call> {
    /// The caller's `CK_ATTRIBUTE`, to which [`report`](Self::report) writes.
    target: Out<'call, CK_ATTRIBUTE>,
    /// A copy of that `CK_ATTRIBUTE` as the caller passed it, with the address and capacity of the value's buffer.
    given: CK_ATTRIBUTE,
}

/// Returns whether the value of an attribute is an array of attributes.
pub(crate) fn is_template(kind: CK_ATTRIBUTE_TYPE) -> bool {
    matches!(kind, CKA_WRAP_TEMPLATE | CKA_UNWRAP_TEMPLATE)
}

impl Attribute {
    pub(crate) fn kind(&self) -> CK_ATTRIBUTE_TYPE {
        self.0.type_
    }

    pub(crate) fn bytes(&self) -> Result<&[u8], Error> {
        // SAFETY: `ulValueLen` is the length of `pValue`.
        unsafe { slice_at(self.0.pValue.cast(), self.0.ulValueLen) }
    }

    /// Returns the attributes of a nested template.
    pub(crate) fn nested(&self) -> Result<&[Self], Error> {
        // SAFETY: for this attribute type, the value is an array of that many attributes.
        unsafe { slice_at(self.0.pValue.cast(), nested_count(&self.0)?) }
    }
}

impl<'call> OutBuffer<'call, Attribute> {
    /// Returns the elements of a template that the caller wants to have filled, as in `C_GetAttributeValue`.
    pub(crate) fn attributes(self) -> Result<Vec<AttributeOut<'call>>, Error> {
        let element = |index| {
            let target =
                Out(self.start.0.cast::<CK_ATTRIBUTE>().wrapping_add(index), PhantomData).required()?;
            // SAFETY: the element is within the array, which is not null.
            Ok(AttributeOut { given: unsafe { target.0.read_unaligned() }, target })
        };
        (0..self.capacity).map(element).collect()
    }
}

impl AttributeOut<'_> {
    pub(crate) fn kind(&self) -> CK_ATTRIBUTE_TYPE {
        self.given.type_
    }

    /// Returns whether the caller wants the value, and not only its length.
    pub(crate) fn has_buffer(&self) -> bool {
        !self.given.pValue.is_null()
    }

    /// Writes a value if the caller has passed a buffer, and returns its length.
    pub(crate) fn put(&self, value: &[u8]) -> Result<usize, Error> {
        if self.has_buffer() {
            let start = Out(self.given.pValue.cast(), PhantomData);
            OutBuffer { start, capacity: checked_len::<u8>(self.given.ulValueLen)? }.append(value)?;
        }
        Ok(value.len())
    }

    /// Returns the output attributes of a nested template, or `None` if the caller requests its length.
    pub(crate) fn nested(&self) -> Result<Option<Vec<Self>>, Error> {
        if self.given.pValue.is_null() {
            return Ok(None);
        }
        let capacity = checked_len::<Attribute>(nested_count(&self.given)?)?;
        OutBuffer { start: Out(self.given.pValue.cast(), PhantomData), capacity }.attributes().map(Some)
    }

    /// Writes the attribute's type and length back to the caller.
    pub(crate) fn report(self, kind: CK_ATTRIBUTE_TYPE, length: CK_ULONG) -> Result<(), Error> {
        self.target.write(CK_ATTRIBUTE { type_: kind, ulValueLen: length, ..self.given })
    }
}

/// Returns the number of attributes in a nested template, whose `ulValueLen` is in bytes.
fn nested_count(attribute: &CK_ATTRIBUTE) -> Result<CK_ULONG, Error> {
    let size = size_of::<CK_ATTRIBUTE>() as CK_ULONG;
    let is_array = is_template(attribute.type_) && attribute.ulValueLen.is_multiple_of(size);
    if is_array { Ok(attribute.ulValueLen / size) } else { Err(Error::ArgumentsBad) }
}
