//! Points to the rescue of users and keys that exist only in the process of an HSM.

/// The warning that must precede any advice to stop an HSM whose files may have been replaced. The errors of
/// `hsmd::provisioning` have a private copy, so change both.
pub(crate) const RESCUE_FIRST: &str = "If an HSM's files were deleted or replaced while it ran, its latest users and keys \
    may exist only in its process, and are lost when that ends; to rescue them first, see \
    \"Deleted and replaced stores\" in the manual's repairs.md";

/// Returns the hint for a change that an HSM could not store. If the HSM's files were replaced while it ran, its log
/// may be gone too. So the hint describes that case, and does not only refer to the log.
pub(crate) fn store_failure_hint() -> String {
    format!("The HSM's log usually has the cause. {RESCUE_FIRST}")
}
