//! Tells when a file was made.

use std::fs;
use std::path::Path;
use std::time::{SystemTime, UNIX_EPOCH};

/// Returns when a file was created at its place, for example by copying or unpacking it. Some file systems do not record
/// that, and the time of the last modification stands in for it. So this suits only a file that is never changed.
#[must_use]
pub fn creation_time(path: &Path) -> Option<SystemTime> {
    let metadata = fs::metadata(path).ok()?;
    let time = metadata.created().or_else(|_| metadata.modified()).ok()?;
    // An earlier time cannot be serialized.
    Some(time.max(UNIX_EPOCH))
}
