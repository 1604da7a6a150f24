//! Walks over the ancestors of this process, by what Linux shows of each process to every user.

use std::fs::File;
use std::io::Read;
use std::os::unix::process::parent_id;

/// The most ancestors that are examined. A reused process ID could otherwise make the search go round in a circle.
const MAX_ANCESTORS: usize = 256;

/// A running process.
pub(crate) struct Process {
    pub(crate) id: u32,
    parent: u32,
    /// When the process has started, in clock ticks since the system has.
    pub(crate) start: u64,
}

/// Asks `examine` about the parent of this process, then about the parent's parent, and so on, and returns its first
/// finding. Without `/proc`, there are no ancestors.
pub(crate) fn find_in_ancestors<T>(examine: impl Fn(&Process) -> Option<T>) -> Option<T> {
    let mut id = parent_id();
    for _ in 0..MAX_ANCESTORS {
        let ancestor = Process::read(id)?;
        if let Some(finding) = examine(&ancestor) {
            return Some(finding);
        }
        id = ancestor.parent;
    }
    None
}

impl Process {
    pub(crate) fn read(id: u32) -> Option<Self> {
        // Every client makes this walk, so it takes no more calls than it must.
        // One `read` gives the whole line.
        let mut line = [0; 1024];
        let length = File::open(format!("/proc/{id}/stat")).ok()?.read(&mut line).ok()?;
        Self::parse(id, line.get(..length)?)
    }

    /// Takes the fields 4 and 22 of `/proc/ID/stat`. Field 2 is the program's name in parentheses, which may have
    /// any bytes.
    fn parse(id: u32, line: &[u8]) -> Option<Self> {
        let after_name = line.rsplit(|byte| *byte == b')').next()?;
        let mut fields = str::from_utf8(after_name).ok()?.split_ascii_whitespace();
        let parent = fields.nth(1)?.parse().ok()?;
        let start = fields.nth(17)?.parse().ok()?;
        Some(Self { id, parent, start })
    }
}

#[cfg(test)]
mod tests {
    use super::Process;

    #[test]
    fn a_name_cannot_pass_for_other_fields() {
        let line =
            b"9 (a) S 1 \xff) R 77 14 84 0 -1 41 103 0 0 0 0 0 0 0 20 0 1 0 352 313 389 4096 942 943\n";
        let process = Process::parse(9, line).unwrap();
        assert_eq!((process.parent, process.start), (77, 352));
    }
}
