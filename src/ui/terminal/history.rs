//! The command history of earlier sessions, in a file that only its owner can read.

use std::fs::{self, DirBuilder, File};
use std::os::unix::fs::{DirBuilderExt, MetadataExt};
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{env, io, thread};

use rustix::process::geteuid;
use rustyline::Config;
use rustyline::history::{FileHistory, History};

/// Returns the path of a program's history file, under `$XDG_STATE_HOME`, or else under `~/.local/state`. In the second
/// case, returns `None` if there is no home directory, or if that directory belongs to another user, as under sudo.
#[must_use]
pub(crate) fn history_file(program: &str) -> Option<PathBuf> {
    let absolute_path_in = |name| env::var_os(name).map(PathBuf::from).filter(|path| path.is_absolute());
    let is_own =
        |directory: &PathBuf| fs::metadata(directory).is_ok_and(|found| found.uid() == geteuid().as_raw());
    let state_directory = absolute_path_in("XDG_STATE_HOME")
        .or_else(|| absolute_path_in("HOME").filter(is_own).map(|home| home.join(".local/state")))?;
    Some(state_directory.join("cloudhsm").join(format!("{program}_history")))
}

/// A rustyline history file. It has mode 0600, is locked during access, and holds at most [`MAX_ENTRIES`] lines.
pub(super) struct HistoryFile {
    path: PathBuf,
    lines: FileHistory,
}

/// The maximum number of history entries, both in the file and in memory.
pub(super) const MAX_ENTRIES: usize = 1_000;

impl HistoryFile {
    /// Loads the file if it exists. A failure is only logged, and the session continues without a history.
    pub(super) fn open(path: &Path) -> Option<Self> {
        let history = Self::read(path);
        history.inspect_err(|error| tracing::debug!(path = %path.display(), %error, "no history")).ok()
    }

    fn read(path: &Path) -> io::Result<Self> {
        create_parent(path)?;
        let config = Config::builder().max_history_size(MAX_ENTRIES).map_err(io::Error::other)?.build();
        let mut lines = FileHistory::with_config(&config);
        if is_file(path)? {
            await_lock(path)?;
            lines.load(path).map_err(io::Error::other)?;
        }
        Ok(Self { path: path.to_owned(), lines })
    }

    /// Returns the lines, oldest first. Lines with control characters are skipped, because the terminal would interpret
    /// them.
    pub(super) fn lines(&self) -> impl Iterator<Item = &str> {
        self.lines.iter().map(String::as_str).filter(|line| !line.contains(char::is_control))
    }

    /// Appends a line, after any that other sessions have appended in the meantime.
    pub(super) fn append(&mut self, line: &str) {
        let ready = is_file(&self.path).and_then(|_| await_lock(&self.path));
        let added = ready.and_then(|()| {
            let added = self.lines.add(line).and_then(|_| self.lines.append(&self.path));
            added.map_err(io::Error::other)
        });
        if let Err(error) = added {
            tracing::debug!(path = %self.path.display(), %error, "line not saved");
        }
    }
}

fn create_parent(path: &Path) -> io::Result<()> {
    match path.parent() {
        Some(directory) => DirBuilder::new().recursive(true).mode(0o700).create(directory),
        None => Ok(()),
    }
}

const LOCK_ATTEMPTS: usize = 20;
const LOCK_RETRY_DELAY: Duration = Duration::from_millis(5);

/// Waits up to 100 ms for the file to be unlocked. rustyline would wait forever, and freeze the prompt. A lock taken
/// between this check and rustyline's belongs to another session, which releases it at once.
fn await_lock(path: &Path) -> io::Result<()> {
    let Ok(file) = File::open(path) else { return Ok(()) };
    for _ in 0..LOCK_ATTEMPTS {
        if file.try_lock().is_ok() {
            return Ok(());
        }
        thread::sleep(LOCK_RETRY_DELAY);
    }
    Err(io::ErrorKind::WouldBlock.into())
}

/// Returns whether the file exists. Anything but a regular file is an error, because a link could lead to /dev/null or
/// to another user's file. A file that exceeds the size limit for scripts is an error too.
fn is_file(path: &Path) -> io::Result<bool> {
    match fs::symlink_metadata(path) {
        Ok(found) if found.len() > files::limit::SCRIPT => Err(io::ErrorKind::FileTooLarge.into()),
        Ok(found) if found.is_file() => Ok(true),
        Ok(_) => Err(io::Error::other("not a file")),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(false),
        Err(error) => Err(error),
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::{PermissionsExt, symlink};
    use std::sync::{Mutex, MutexGuard, PoisonError};

    use tempfile::TempDir;

    use super::*;

    /// Returns a temporary directory, and a lock that serializes the tests because rustyline briefly changes the
    /// process's umask.
    fn directory() -> (TempDir, MutexGuard<'static, ()>) {
        static LOCK: Mutex<()> = Mutex::new(());
        let guard = LOCK.lock().unwrap_or_else(PoisonError::into_inner);
        (tempfile::tempdir().unwrap(), guard)
    }

    fn lines(path: &Path) -> Vec<String> {
        HistoryFile::open(path).unwrap().lines().map(str::to_owned).collect()
    }

    #[test]
    fn parallel_sessions_save_their_lines_in_one_private_file() {
        let (directory, _guard) = directory();
        let path = directory.path().join("state/history");
        let mut one = HistoryFile::open(&path).unwrap();
        let mut other = HistoryFile::open(&path).unwrap();
        one.append("listUsers");
        other.append("info");
        one.append("getKeyInfo 7");
        assert_eq!(lines(&path), ["listUsers", "info", "getKeyInfo 7"]);
        let mode = |path: &Path| fs::metadata(path).unwrap().permissions().mode() & 0o777;
        assert_eq!([mode(&path), mode(path.parent().unwrap())], [0o600, 0o700]);
        fs::set_permissions(&path, fs::Permissions::from_mode(0o644)).unwrap();
        other.append("quit");
        assert_eq!(mode(&path), 0o600);
    }

    #[test]
    fn the_oldest_lines_are_dropped_first() {
        let (directory, _guard) = directory();
        let path = directory.path().join("history");
        let mut history = HistoryFile::open(&path).unwrap();
        for number in 0..=MAX_ENTRIES {
            history.append(&format!("getKeyInfo {number}"));
        }
        let kept = lines(&path);
        assert_eq!((kept.len(), kept[0].as_str()), (MAX_ENTRIES, "getKeyInfo 1"));
    }

    #[test]
    fn lines_with_control_characters_are_skipped() {
        let (directory, _guard) = directory();
        let path = directory.path().join("history");
        fs::write(&path, "#V2\nlistUsers\n\u{1b}[2J\nquit\n").unwrap();
        assert_eq!(lines(&path), ["listUsers", "quit"]);
    }

    #[test]
    fn a_session_does_not_wait_for_a_locked_file() {
        let (directory, _guard) = directory();
        let path = directory.path().join("history");
        let mut history = HistoryFile::open(&path).unwrap();
        history.append("listUsers");
        let held = File::open(&path).unwrap();
        held.lock().unwrap();
        history.append("info");
        assert!(HistoryFile::open(&path).is_none());
        held.unlock().unwrap();
        history.append("quit");
        assert_eq!(lines(&path), ["listUsers", "quit"]);
        fs::remove_file(&path).unwrap();
        symlink(directory.path().join("elsewhere"), &path).unwrap();
        history.append("help");
        assert!(!directory.path().join("elsewhere").exists());
    }

    #[test]
    fn anything_but_a_history_file_is_left_alone() {
        let (directory, _guard) = directory();
        let path = directory.path().join("history");
        symlink("/dev/null", &path).unwrap();
        assert!(HistoryFile::open(&path).is_none());
        fs::remove_file(&path).unwrap();
        fs::write(&path, b"\xff\xfe\n").unwrap();
        assert!(HistoryFile::open(&path).is_none());
        assert_eq!(fs::read(&path).unwrap(), b"\xff\xfe\n");
        assert!(HistoryFile::open(&directory.path().join("history/x")).is_none());
    }
}
