//! The two calls with which applications read a long attribute: one for its length, and one for its value.
//!
//! The library reads the key's attributes from an HSM for the first call, and reuses them for the second. That saves a
//! request, and ensures that the value has the length that the first call reported.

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
    /// The attributes for which the call requested only the length.
    without_buffer: Vec<CK_ATTRIBUTE_TYPE>,
    read_at: Instant,
}

impl LengthQuery {
    /// Describes a call that has just read the key. Returns `None` if it requests no length.
    pub(crate) fn of(object: CK_OBJECT_HANDLE, requested: &[AttributeOut<'_>]) -> Option<Self> {
        let kinds = requested.iter().map(AttributeOut::kind).collect();
        let without_buffer: Vec<_> =
            requested.iter().filter(|attribute| !attribute.has_buffer()).map(AttributeOut::kind).collect();
        (!without_buffer.is_empty()).then(|| Self { object, kinds, without_buffer, read_at: Instant::now() })
    }

    /// Returns whether the session's next call, which has `object` and `requested`, is the second of the two calls. The
    /// second call comes soon, and only fetches values that the first call has asked about.
    pub(crate) fn is_completed_by(&self, object: CK_OBJECT_HANDLE, requested: &[AttributeOut<'_>]) -> bool {
        let is_repeated =
            |attribute: &AttributeOut<'_>| attribute.has_buffer() && self.kinds.contains(&attribute.kind());
        // If the length was 0, some language bindings pass no buffer in the second call either. So a call also counts
        // if the first call requested the length of each of its attributes.
        let was_length_requested =
            |attribute: &AttributeOut<'_>| self.without_buffer.contains(&attribute.kind());
        object == self.object
            && self.read_at.elapsed() < MAX_PAUSE
            && (requested.iter().all(is_repeated) || requested.iter().all(was_length_requested))
    }
}
