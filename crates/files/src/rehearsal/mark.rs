//! Tells whether this process descends from `hsmd exec --rehearse`, even if its environment has been cleared.
//!
//! That command gives itself two *marks*, which a process inherits, and keeps when its parent ends. Neither suffices
//! alone, and other systems than Linux have none.
//!
//! * An unusual *timer slack*, which is the time by which Linux may delay a thread's timers. It outlasts `sudo`, but a
//!   real-time thread has no slack.
//! * A particular soft limit on the resident memory, which Linux does not enforce. `sudo` may reset the limit, so the
//!   ancestors are examined, too. They may belong to other users, so nothing but the mark is taken from them.

use std::sync::OnceLock;

#[cfg(target_os = "linux")]
use nix::sys::prctl::{get_timerslack, set_timerslack};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

use crate::ancestors::ancestors;

/// The slack in nanoseconds. The default is 50,000, so the mark delays nothing noticeably.
#[cfg(target_os = "linux")]
const SLACK: u16 = 50_173;

/// A limit is a mark if its division by this number of bytes leaves [`REMAINDER`], so that a mark fits under a hard
/// limit, too. Both are whole numbers of KiB, so that `ulimit -m` can save and restore a mark.
const DIVISOR: u64 = 99_991 * 1024;
const REMAINDER: u64 = 54_321 * 1024;

/// The limit that stands for none. Programs such as `sort` size their buffers by the limit.
const UNLIMITED: u64 = 1 << 62;

/// Marks the processes that this thread starts, and all that descend from them. Returns `false` if the system does not
/// allow that.
#[must_use]
pub fn mark_descendants() -> bool {
    // A sandbox may have no slack.
    #[cfg(target_os = "linux")]
    let _ = set_timerslack(SLACK.into());
    let Rlimit { current, maximum } = getrlimit(Resource::Rss);
    let mark = current.unwrap_or(UNLIMITED).saturating_sub(REMAINDER) / DIVISOR * DIVISOR + REMAINDER;
    cfg!(target_os = "linux") && setrlimit(Resource::Rss, Rlimit { current: Some(mark), maximum }).is_ok()
}

pub(super) fn is_marked() -> bool {
    static IS_MARKED: OnceLock<bool> = OnceLock::new();
    *IS_MARKED.get_or_init(|| {
        #[cfg(target_os = "linux")]
        if get_timerslack() == Ok(SLACK.into()) {
            return true;
        }
        let own = getrlimit(Resource::Rss).current.into_iter();
        own.chain(ancestors().map(|process| process.memory_limit)).any(|limit| limit % DIVISOR == REMAINDER)
    })
}
