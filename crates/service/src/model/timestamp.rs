//! Timestamps, which the two protocols encode differently.

use ciborium::tag::Required;
use serde::{Serialize, Serializer};

/// Microseconds since 1970.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Timestamp(pub u64);

impl Timestamp {
    /// Returns the seconds since 1970, to the millisecond.
    #[must_use]
    #[expect(clippy::cast_precision_loss, reason = "so many milliseconds are exact until the year 287396")]
    pub fn seconds(self) -> f64 {
        (self.0 / 1000) as f64 / 1000.0
    }
}

impl Serialize for Timestamp {
    /// Writes the seconds as a number, with tag 1 in CBOR.
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if serializer.is_human_readable() {
            serializer.serialize_f64(self.seconds())
        } else {
            Required::<f64, 1>(self.seconds()).serialize(serializer)
        }
    }
}
