//! Tells whether this process descends from `hsmd exec --rehearse`, even if its environment has been cleared.
//!
//! That command gives itself a *mark*: an unusual timer slack, which is the time by which Linux may delay a thread's
//! timers. Every thread and process inherits the slack, and keeps it when its parent ends. Unlike a variable or a
//! resource limit, the slack also outlasts `sudo`. Other systems have no mark.

#[cfg(target_os = "linux")]
use nix::sys::prctl::{get_timerslack, set_timerslack};

/// The slack in nanoseconds. The default is 50,000, so the mark delays nothing noticeably.
#[cfg(target_os = "linux")]
const MARK: u16 = 50_173;

/// Marks the processes that this thread starts, and all that descend from them. Returns `false` if the system does not
/// allow that.
#[must_use]
pub fn mark_descendants() -> bool {
    #[cfg(target_os = "linux")]
    let _ = set_timerslack(MARK.into());
    is_marked()
}

pub(super) fn is_marked() -> bool {
    cfg_select! {
        target_os = "linux" => { get_timerslack() == Ok(MARK.into()) }
        _ => { false }
    }
}
