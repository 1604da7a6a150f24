//! Tells whether this process descends from `hsmd exec --rehearse`, even if its environment has been cleared.
//!
//! That command gives itself a *mark*: a particular soft limit on its resident memory, which Linux does not enforce. A
//! process inherits the limit, and keeps it when its parent ends. `sudo` may reset the limit, so the ancestors are
//! examined, too. They may belong to other users, so nothing but the mark is taken from them.

use std::fs::File;
use std::io::Read;
use std::iter::successors;
use std::os::unix::process::parent_id;
use std::sync::OnceLock;

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// A limit is a mark if its division by this number of bytes leaves [`REMAINDER`], so that a mark fits under a hard
/// limit, too. Both are whole numbers of KiB, so that `ulimit -m` can save and restore a mark.
const DIVISOR: u64 = 99_991 * 1024;
const REMAINDER: u64 = 54_321 * 1024;

/// The limit that stands for none. Programs such as `sort` size their buffers by the limit.
const UNLIMITED: u64 = 1 << 62;

/// The most ancestors that are examined. A reused process ID could otherwise make the search go round in a circle.
const MAX_ANCESTORS: usize = 256;

/// Marks this process and all that descend from it. Returns `false` if the system does not allow that.
#[must_use]
pub fn mark_descendants() -> bool {
    let Rlimit { current, maximum } = getrlimit(Resource::Rss);
    let mark = current.unwrap_or(UNLIMITED).saturating_sub(REMAINDER) / DIVISOR * DIVISOR + REMAINDER;
    cfg!(target_os = "linux") && setrlimit(Resource::Rss, Rlimit { current: Some(mark), maximum }).is_ok()
}

/// Returns whether this process or one of its ancestors has the mark. Without `/proc`, only this process counts.
pub(super) fn is_marked() -> bool {
    static IS_MARKED: OnceLock<bool> = OnceLock::new();
    *IS_MARKED.get_or_init(|| {
        let parent = Process::read(parent_id());
        let mut ancestors = successors(parent, |process| Process::read(process.parent)).take(MAX_ANCESTORS);
        let is_mark = |limit: u64| limit % DIVISOR == REMAINDER;
        getrlimit(Resource::Rss).current.is_some_and(is_mark)
            || ancestors.any(|process| is_mark(process.limit))
    })
}

struct Process {
    parent: u32,
    limit: u64,
}

impl Process {
    fn read(id: u32) -> Option<Self> {
        // Every client makes this check, so it takes no more calls than it must. One `read` gives the whole line.
        let mut line = [0; 1024];
        let length = File::open(format!("/proc/{id}/stat")).ok()?.read(&mut line).ok()?;
        Self::parse(line.get(..length)?)
    }

    /// Takes the fields 4 and 25 of `/proc/ID/stat`. Field 2 is the program's name in parentheses, which may have any
    /// bytes.
    fn parse(line: &[u8]) -> Option<Self> {
        let after_name = line.rsplit(|byte| *byte == b')').next()?;
        let mut fields = str::from_utf8(after_name).ok()?.split_ascii_whitespace();
        Some(Self { parent: fields.nth(1)?.parse().ok()?, limit: fields.nth(20)?.parse().ok()? })
    }
}

#[cfg(test)]
mod tests {
    use super::Process;

    #[test]
    fn a_name_cannot_pass_for_other_fields() {
        let line =
            b"9 (a) S 1 \xff) R 77 14 84 0 -1 41 103 0 0 0 0 0 0 0 20 0 1 0 352 313 389 4096 942 943\n";
        let process = Process::parse(line).unwrap();
        assert_eq!((process.parent, process.limit), (77, 4096));
    }
}
