//! Chooses when to kill a process, even between two file operations that are microseconds apart.

use std::fs;
use std::mem::MaybeUninit;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::sleep;
use std::time::{Duration, Instant};

use rustix::fd::OwnedFd;
use rustix::fs::inotify::{self, CreateFlags, ReadFlags, WatchFlags};
use testutils::random::SeededRandom;

/// A number of changes to directory entries, or a time.
#[derive(Clone, Copy, Debug)]
pub(crate) enum KillPoint {
    Change(usize),
    Time(Duration),
}

/// An inotify watch on an account's directory tree.
pub(crate) struct Watch(OwnedFd);

/// The longest wait for the next change.
const LIMIT: Duration = Duration::from_millis(500);

impl KillPoint {
    pub(crate) fn of(random: &mut SeededRandom) -> Self {
        match random.below(4) {
            0 => Self::Time(Duration::from_micros(random.below(200_000) as u64)),
            _ => Self::Change(1 + random.below(24)),
        }
    }

    /// Waits until the kill point is reached, or all calls have been answered.
    pub(crate) fn wait(self, watch: &Watch, answered: &AtomicBool) {
        let start = Instant::now();
        let mut last = Instant::now();
        let mut changes = 0;
        let is_reached = |changes, last: Instant| match self {
            Self::Change(number) => changes >= number || last.elapsed() > LIMIT,
            Self::Time(time) => start.elapsed() >= time,
        };
        while !is_reached(changes, last) && !answered.load(Ordering::Relaxed) {
            if matches!(self, Self::Change(_)) && watch.has_changed() {
                changes += 1;
                last = Instant::now();
            } else {
                sleep(Duration::from_micros(20));
            }
        }
    }
}

impl Watch {
    pub(crate) fn on(account: &Path) -> Self {
        let inotify = inotify::init(CreateFlags::NONBLOCK | CreateFlags::CLOEXEC).unwrap();
        watch_all(&inotify, account);
        Self(inotify)
    }

    fn has_changed(&self) -> bool {
        // The buffer holds one event, so the others stay queued.
        let mut buffer = [MaybeUninit::uninit(); 300];
        inotify::Reader::new(&self.0, &mut buffer).next().is_ok_and(|event| {
            // `IGNORED` only reports that a watched directory is gone.
            !event.events().contains(ReadFlags::IGNORED)
        })
    }
}

fn watch_all(inotify: &OwnedFd, dir: &Path) {
    let names = WatchFlags::CREATE | WatchFlags::DELETE | WatchFlags::MOVED_FROM | WatchFlags::MOVED_TO;
    inotify::add_watch(inotify, dir, names).unwrap();
    let entries = fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path());
    entries.filter(|path| path.is_dir()).for_each(|path| watch_all(inotify, &path));
}
