//! Recognizes a path that only a shell would expand.

use std::path::Path;

/// The advice for a path that [is unexpanded](is_unexpanded).
pub const TILDE_HINT: &str = "~ is not expanded here; write out the path of the home directory";

/// Returns whether a path begins with `~/`, and does not exist.
pub fn is_unexpanded(path: impl AsRef<Path>) -> bool {
    let path = path.as_ref();
    path.to_string_lossy().starts_with("~/") && !path.exists()
}
