//! Logs failed calls, because a return value says little about the cause.

use crate::error::Error;

/// Logs a failed call. Before a configuration is read, the message goes to standard error.
pub(crate) fn failure(function: &str, error: &Error) {
    let (code, name) = error.named_code();
    embedding::log::or_standard_error(|| {
        tracing::warn!("{function} failed, returning {code:#010x} ({name}): {error}");
    });
}
