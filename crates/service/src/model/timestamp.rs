//! Timestamps, which the API's two protocols, JSON and CBOR, encode differently.

use ciborium::tag::Required;
use serde::{Serialize, Serializer};

/// Microseconds since 1970.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Timestamp(pub u64);

impl Timestamp {
    /// Returns the seconds since 1970, to the millisecond.
    #[must_use]
    #[expect(
        clippy::cast_precision_loss,
        reason = "an f64 counts milliseconds exactly until the year 287396"
    )]
    pub fn seconds(self) -> f64 {
        (self.0 / 1000) as f64 / 1000.0
    }
}

impl Serialize for Timestamp {
    /// Writes the seconds as a number. In CBOR, the number has tag 1, which marks a time since 1970.
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if serializer.is_human_readable() {
            serializer.serialize_f64(self.seconds())
        } else {
            Required::<f64, 1>(self.seconds()).serialize(serializer)
        }
    }
}
