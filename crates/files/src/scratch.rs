//! Protects the user's files from commands that run on a temporary cluster.

use std::cell::RefCell;
use std::fs;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::io;
use std::path::{self, Path, PathBuf};
use std::time::SystemTime;

use rustix::fs::{Access, access};
use zeroize::Zeroizing;

use crate::standard_stream::{StdoutRule, leads_to_stdout};
use crate::warning::warn;
use crate::{
    Readers, StagedFile, is_standard_output, limit, os_error_text, parent_directory, pem_lines, read_regular,
};

thread_local! {
    static PROTECTION: RefCell<Protection> = const { RefCell::new(Protection::of(Rule::None)) };
}

/// A policy for the files that a thread [writes](crate::write()). By default, files are written where they are named.
#[derive(Clone, Debug, Default)]
pub struct Protection {
    rule: Rule,
    /// Where a relative path is read if the working directory does not have it.
    fallback: Option<PathBuf>,
    /// Whether an overlay also takes a file whose directory is missing.
    assumes_directories: bool,
    /// `None` keeps the rule that the thread already has.
    stdout_rule: Option<StdoutRule>,
}

#[derive(Clone, Debug, Default)]
enum Rule {
    #[default]
    None,
    /// Every file goes into this directory, whichever path it names.
    Scratch(PathBuf),
    /// Every file goes into this directory, but a write that would fail without it still fails.
    Overlay(PathBuf),
    /// A file that may hold a key is kept under another name, unless it was written after this time.
    KeepKeys(Option<SystemTime>),
}

/// While `work` runs, whatever this thread [writes](crate::write()) goes into `directory`, whichever path it names, and
/// is read back from there. Other files are read where they are.
pub fn with_scratch<T>(directory: &Path, work: impl FnOnce() -> T) -> T {
    Protection::of(Rule::Scratch(directory.to_owned())).apply(work)
}

impl Protection {
    const fn of(rule: Rule) -> Self {
        Self { rule, fallback: None, assumes_directories: false, stdout_rule: None }
    }

    /// Returns a policy like [`with_scratch`], under which commands still report errors such as a missing directory.
    #[must_use]
    pub fn overlay(directory: &Path) -> Self {
        Self::of(Rule::Overlay(directory.to_owned()))
    }

    /// Returns a policy that keeps a file under another name if it is a private key in PEM, or if a secret replaces it.
    #[must_use]
    pub fn keeping_keys() -> Self {
        Self::of(Rule::KeepKeys(None))
    }

    /// Like [`keeping_keys`](Self::keeping_keys), but keeps no file that was written after the last entry was added to
    /// `directory`. That is a time of the file system, whose clock is coarser than the program's.
    #[must_use]
    pub fn keeping_keys_as_old_as(directory: &Path) -> Self {
        Self::of(Rule::KeepKeys(fs::metadata(directory).and_then(|directory| directory.modified()).ok()))
    }

    /// Also reads a relative path from `directory`, if neither the scratch directory nor the working directory has it.
    #[must_use]
    pub fn also_reading_from(self, directory: &Path) -> Self {
        Self { fallback: Some(directory.to_owned()), ..self }
    }

    /// Also applies `rule` to a write that names standard output in place of a file.
    #[must_use]
    pub fn with_stdout_rule(self, rule: StdoutRule) -> Self {
        Self { stdout_rule: Some(rule), ..self }
    }

    /// Says whether this thread's [overlay](Self::overlay) takes a file whose directory is missing, until that policy ends.
    pub fn assume_directories(is_assumed: bool) {
        PROTECTION.with_borrow_mut(|protection| protection.assumes_directories = is_assumed);
    }

    /// Returns the protection of this thread, for use in another.
    #[must_use]
    pub fn current() -> Self {
        // A program may initialize the PKCS #11 library on a thread that is exiting.
        PROTECTION.try_with(|protection| protection.borrow().clone()).unwrap_or_default()
    }

    /// Runs `work` under this policy. Only a scratch directory overrides a policy that the thread already has.
    pub fn apply<T>(&self, work: impl FnOnce() -> T) -> T {
        let current = Self::current();
        let is_weaker =
            matches!(self.rule, Rule::None | Rule::KeepKeys(_)) && !matches!(current.rule, Rule::None);
        let rule = if is_weaker { current.rule } else { self.rule.clone() };
        let fallback = self.fallback.clone().or(current.fallback);
        let assumes_directories = self.assumes_directories || current.assumes_directories;
        let stdout_rule = self.stdout_rule.or(current.stdout_rule);
        let before = PROTECTION.replace(Self { rule, fallback, assumes_directories, stdout_rule });
        let done = work();
        PROTECTION.set(before);
        done
    }
}

/// Returns this thread's rule for a write to standard output.
pub(crate) fn stdout_rule() -> StdoutRule {
    Protection::current().stdout_rule.unwrap_or_default()
}

/// Returns where a file is written.
pub(crate) fn to_write(path: &Path) -> PathBuf {
    match Protection::current().rule {
        Rule::Scratch(directory) => stand_in(&directory, path),
        Rule::Overlay(directory) if is_writable_file(path) || has_assumed_directory(path) => {
            stand_in(&directory, path)
        }
        Rule::None | Rule::Overlay(_) | Rule::KeepKeys(_) => path.to_owned(),
    }
}

/// Returns the file that a write would seem to replace.
pub(crate) fn to_replace(path: &Path) -> PathBuf {
    if matches!(Protection::current().rule, Rule::Overlay(_)) && !has_assumed_directory(path) {
        as_written(path)
    } else {
        to_write(path)
    }
}

fn has_assumed_directory(path: &Path) -> bool {
    Protection::current().assumes_directories
        && parent_directory(path).try_exists().is_ok_and(|exists| !exists)
}

pub(crate) fn to_read(path: &Path) -> PathBuf {
    let own = as_written(path);
    let fallback = Protection::current().fallback.map(|directory| directory.join(path));
    fallback.filter(|fallback| !own.exists() && fallback.exists()).unwrap_or(own)
}

/// Returns the file's stand-in, if one has been written.
fn as_written(path: &Path) -> PathBuf {
    let (Rule::Scratch(directory) | Rule::Overlay(directory)) = Protection::current().rule else {
        return path.to_owned();
    };
    Some(stand_in(&directory, path)).filter(|written| written.exists()).unwrap_or_else(|| path.to_owned())
}

/// Returns a file's path in the scratch directory. The name is a hash, so that no `..` or link leads outside.
fn stand_in(directory: &Path, path: &Path) -> PathBuf {
    let mut hasher = DefaultHasher::new();
    path::absolute(path).ok().hash(&mut hasher);
    directory.join(hasher.finish().to_string())
}

fn is_writable_file(path: &Path) -> bool {
    match fs::metadata(path) {
        _ if is_standard_output(path) || leads_to_stdout(path) => false,
        Ok(there) => there.is_file() && access(path, Access::WRITE_OK).is_ok(),
        Err(_) => parent_directory(path).is_dir() && access(parent_directory(path), Access::WRITE_OK).is_ok(),
    }
}

/// Returns whether the policy values the file that is about to be replaced.
pub(crate) fn is_valuable(path: &Path, new: &StagedFile, readers: Readers) -> bool {
    let Rule::KeepKeys(start) = Protection::current().rule else { return false };
    // An empty file, such as `mktemp` creates, has nothing to lose.
    let has_old_content =
        |old: fs::Metadata| old.is_file() && old.len() > 0 && !is_written_after(&old, start);
    let is_at_risk = !new.is_stream() && fs::metadata(path).is_ok_and(has_old_content);
    is_at_risk && (readers == Readers::Owner || is_private_key(path))
}

/// Keeps the file that is about to be replaced under another name, and says so.
pub(crate) fn keep(path: &Path, new: &StagedFile) -> io::Result<()> {
    let kept = new.back_up(backup_name).map_err(|error| {
        io::Error::other(format!("the old file may be a key, and cannot be kept: {}", os_error_text(&error)))
    })?;
    warn(&format!("{}: the old file may be a key, so it was renamed to {}", path.display(), kept.display()));
    Ok(())
}

/// A time in the future comes from another clock, and does not tell when the file was written.
fn is_written_after(file: &fs::Metadata, start: Option<SystemTime>) -> bool {
    let (Ok(written), Some(start)) = (file.modified(), start) else { return false };
    start < written && written <= SystemTime::now()
}

fn is_private_key(path: &Path) -> bool {
    let content = read_regular(path, limit::CONFIG).map(Zeroizing::new);
    content.is_ok_and(|content| pem_lines(&content).contains("PRIVATE KEY-"))
}

/// Keeps the extension, so that patterns such as those of `.gitignore` still match.
fn backup_name(path: &Path, number: &str) -> PathBuf {
    let mut name = path.file_stem().unwrap_or_default().to_owned();
    name.push(format!("-old{number}"));
    path.with_file_name(name).with_added_extension(path.extension().unwrap_or_default())
}
