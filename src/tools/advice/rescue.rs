//! Points to the rescue of users and keys that exist only in the process of an HSM.

use hsmd::provisioning::RESCUE_FIRST;

/// Returns the hint for a change that an HSM could not store. If the HSM's files were replaced while it ran, its log
/// may be gone too. So the hint describes that case, and does not only refer to the log.
pub(crate) fn store_failure_hint() -> String {
    format!("The HSM's log usually has the cause. {RESCUE_FIRST}")
}
