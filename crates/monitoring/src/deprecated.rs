//! The earlier names of renamed items.

use hsmd::serving::probe::ProbeReport;

use crate::metrics::page::{Waiting, health_problems};

/// The earlier name of [`WaitError`](crate::ready::WaitError).
#[deprecated = "use `WaitError`"]
pub use crate::ready::WaitError as NotReady;

/// The earlier name of [`health_problems`].
#[deprecated = "use `health_problems`"]
#[must_use]
pub fn troubles(samples: &[ProbeReport], waiting: Waiting) -> String {
    health_problems(samples, waiting)
}
