//! The two calls with which applications read a long attribute: one for its length, and one for its value.
//!
//! Both get the same reading of the key. That saves a request, and the value fits the length.

use std::time::{Duration, Instant};

use cryptoki_sys::{CK_ATTRIBUTE_TYPE, CK_OBJECT_HANDLE};

use crate::abi::AttributeOut;

/// The longest time between the two calls. After it, the key is read again.
const MAX_PAUSE: Duration = Duration::from_millis(100);

/// A call of `C_GetAttributeValue` that has requested lengths.
pub(crate) struct LengthQuery {
    object: CK_OBJECT_HANDLE,
    /// All attributes of the call.
    kinds: Vec<CK_ATTRIBUTE_TYPE>,
    /// The attributes that had no buffer.
    measured: Vec<CK_ATTRIBUTE_TYPE>,
    ended: Instant,
}

impl LengthQuery {
    /// Describes a call that has just read the key. Returns `None` if it requests no length.
    pub(crate) fn of(object: CK_OBJECT_HANDLE, requested: &[AttributeOut<'_>]) -> Option<Self> {
        let kinds = requested.iter().map(AttributeOut::kind).collect();
        let measured: Vec<_> =
            requested.iter().filter(|attribute| !attribute.has_buffer()).map(AttributeOut::kind).collect();
        (!measured.is_empty()).then(|| Self { object, kinds, measured, ended: Instant::now() })
    }

    /// Returns whether the session's next call fetches values that this one has asked about, and nothing else.
    pub(crate) fn is_completed_by(&self, object: CK_OBJECT_HANDLE, requested: &[AttributeOut<'_>]) -> bool {
        let is_repeated =
            |attribute: &AttributeOut<'_>| attribute.has_buffer() && self.kinds.contains(&attribute.kind());
        // Some bindings pass no buffer for a value that is empty.
        let is_measured = |attribute: &AttributeOut<'_>| self.measured.contains(&attribute.kind());
        object == self.object
            && self.ended.elapsed() < MAX_PAUSE
            && (requested.iter().all(is_repeated) || requested.iter().all(is_measured))
    }
}
