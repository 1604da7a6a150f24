//! Resource limits and memory protection of the `hsmd` process.

#[cfg(target_os = "linux")]
use rustix::process::{DumpableBehavior, set_dumpable_behavior};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// The error for a limit on open files that is too low to run.
#[derive(Debug, thiserror::Error)]
#[error(
    "{needed} open files are needed for so many HSMs, but the limit is {limit}: raise it (LimitNOFILE= in a systemd unit, \
     or `ulimit -Hn`)"
)]
#[expect(missing_docs, reason = "the error message describes the fields")]
pub struct FileLimitError {
    pub needed: u64,
    pub limit: u64,
}

/// File descriptors of the process itself: standard streams, the runtime, and the metrics endpoint with its
/// connections.
const PROCESS_FILES: u64 = 64;

/// File descriptors of an HSM besides its connections: the listener, the store, the control socket, and a
/// connection being accepted.
const HSM_FILES: u64 = 16;

/// The minimum number of connections for an HSM: one for an operator and one for another HSM of its cluster.
const MIN_CONNECTIONS: u64 = 2;

/// The soft limit on open files to request if there is no hard limit. macOS reports no hard limit, but rejects a soft
/// limit above its `OPEN_MAX`, which has this value.
const MACOS_OPEN_MAX: u64 = 10_240;

/// Excludes the memory, which holds keys and passwords, from core dumps. On Linux, also denies other
/// processes of the same user access to it.
pub fn protect_memory() {
    let none = Rlimit { current: Some(0), maximum: Some(0) };
    if let Err(error) = setrlimit(Resource::Core, none) {
        tracing::warn!(%error, "cannot forbid core dumps by their limit");
    }
    #[cfg(target_os = "linux")]
    if let Err(error) = set_dumpable_behavior(DumpableBehavior::NotDumpable) {
        tracing::warn!(%error, "cannot forbid core dumps and debuggers");
    }
}

/// Raises the soft limit on open files to the hard limit, for when the number of HSMs is not yet known.
pub fn allow_all_files() {
    let Rlimit { current, maximum: hard } = getrlimit(Resource::Nofile);
    let soft = hard.or(current.map(|current| current.max(MACOS_OPEN_MAX)));
    if let Err(error) = setrlimit(Resource::Nofile, Rlimit { current: soft, maximum: hard }) {
        tracing::warn!(%error, "cannot raise the limit on open files");
    }
}

/// Raises the soft limit on open files to what the process's HSMs need. `max_connections` has each HSM's limit on
/// connections.
///
/// Returns `None` if the system allows that many files. Otherwise divides the allowed files equally, and returns the
/// number of connections that each HSM may then take. Without that limit, connections to one HSM could use up the files
/// that the others need.
///
/// # Errors
///
/// Fails if the limit is too low even for a few connections.
pub fn allow_files(max_connections: &[u32]) -> Result<Option<u32>, FileLimitError> {
    let files_for = |connections: u64| connections.saturating_add(HSM_FILES);
    let per_hsm = max_connections.iter().map(|connections| files_for(u64::from(*connections)));
    let needed = per_hsm.fold(PROCESS_FILES, u64::saturating_add);
    let limit = raise_files(needed);
    if limit >= needed {
        return Ok(None);
    }
    let hsms = max_connections.len() as u64;
    let files_per_hsm = limit.saturating_sub(PROCESS_FILES).checked_div(hsms).unwrap_or_default();
    let connections = files_per_hsm.saturating_sub(HSM_FILES);
    if connections < MIN_CONNECTIONS {
        let needed = files_for(MIN_CONNECTIONS).saturating_mul(hsms).saturating_add(PROCESS_FILES);
        return Err(FileLimitError { needed, limit });
    }
    tracing::warn!(
        "the limit on open files is {limit}, so each HSM takes {connections} connections at most; for all that hsmd.json \
         allows, raise it to {needed} (LimitNOFILE= in a systemd unit, or `ulimit -Hn`)"
    );
    Ok(u32::try_from(connections).ok())
}

/// Raises the soft limit as far as needed and allowed, and returns the resulting limit. Returns `u64::MAX` if the soft
/// limit is high enough already.
fn raise_files(needed: u64) -> u64 {
    let Rlimit { current, maximum } = getrlimit(Resource::Nofile);
    let Some(soft) = current.filter(|soft| *soft < needed) else { return u64::MAX };
    let raised = maximum.map_or(needed, |hard| hard.min(needed));
    if raised == soft {
        return soft;
    }
    match setrlimit(Resource::Nofile, Rlimit { current: Some(raised), maximum }) {
        Ok(()) => {
            tracing::info!(from = soft, to = raised, "raised the limit on open files");
            raised
        }
        Err(error) => {
            tracing::warn!(%error, "cannot raise the limit on open files");
            soft
        }
    }
}
