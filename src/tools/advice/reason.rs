//! Shortens error messages for summaries.

/// Strips the prefix that AWS's tools put before most error messages, such as `HSM Error: `.
pub(crate) fn without_kind(reason: &str) -> &str {
    let kinds = ["HSM Error: ", "HSM CLUSTER ERROR: "];
    kinds.iter().find_map(|kind| reason.strip_prefix(kind)).unwrap_or(reason)
}
