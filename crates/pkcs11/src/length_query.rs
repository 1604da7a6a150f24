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
    kinds: Vec<CK_ATTRIBUTE_TYPE>,
    ended: Instant,
}

impl LengthQuery {
    /// Describes a call that has just read the key. Returns `None` if it requests no length.
    pub(crate) fn of(object: CK_OBJECT_HANDLE, requested: &[AttributeOut<'_>]) -> Option<Self> {
        let kinds = requested.iter().map(AttributeOut::kind).collect();
        (!requested.iter().all(AttributeOut::has_buffer)).then(|| Self {
            object,
            kinds,
            ended: Instant::now(),
        })
    }

    /// Returns whether the session's next call fetches values that this one has asked about, and nothing else.
    pub(crate) fn is_completed_by(&self, object: CK_OBJECT_HANDLE, requested: &[AttributeOut<'_>]) -> bool {
        object == self.object
            && self.ended.elapsed() < MAX_PAUSE
            && requested
                .iter()
                .all(|attribute| attribute.has_buffer() && self.kinds.contains(&attribute.kind()))
    }
}
