//! Protects the user's files from commands that run on a test cluster.
//!
//! A test run must not overwrite a real key file with a key that ends with the test. So a thread can have a
//! [`Protection`], which works in one of two ways. It may redirect each write to a *stand-in*, a file in a scratch
//! directory that later reads find in place of the named file. Or it may let writes through, but first copy an old file
//! that may hold a key.

use std::cell::RefCell;
use std::fs;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::io;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use rustix::fs::{Access, access};
use zeroize::Zeroizing;

use crate::standard_stream::{StdoutRule, leads_to_stdout};
use crate::warning::report_warning;
use crate::{
    Content, StagedFile, is_descriptor_path, is_store, limit, os_error_text, parent_directory, pem_lines,
    read_regular,
};

thread_local! {
    static PROTECTION: RefCell<Protection> = const { RefCell::new(Protection::of(Rule::None)) };
}

/// A policy for the files that a thread [writes](crate::write()). By default, files are written where they are named.
#[derive(Clone, Debug, Default)]
pub struct Protection {
    rule: Rule,
    /// The directory in which a relative path is read if the working directory has no such file.
    fallback: Option<PathBuf>,
    /// Whether `Rule::Overlay` lets a write succeed although the file's directory does not exist.
    assumes_directories: bool,
    /// Whether a command refuses to replace a key file, as it would on a lasting cluster.
    guards_keys: bool,
    /// What happens to a write that names standard output. `None` keeps the rule that the thread already has.
    stdout_rule: Option<StdoutRule>,
}

#[derive(Clone, Debug, Default)]
enum Rule {
    #[default]
    None,
    /// Every file goes into this directory, whichever path it names.
    Scratch(PathBuf),
    /// Like `Scratch`, but only for regular files that could also be written where they are named, or whose missing
    /// directory is excused by `assumes_directories`. Any other write goes to its named path, so it fails, or reaches a
    /// pipe or a device, as usual.
    Overlay(PathBuf),
    /// Before a file that may hold a key is replaced, it is copied to another name. If a time is given, a file that was
    /// written after that time is not copied.
    KeepKeys(Option<SystemTime>),
}

/// While `work` runs, whatever this thread [writes](crate::write()) goes into `directory`, whichever path it names, and
/// is read back from there. Other files are read where they are.
pub fn with_scratch<T>(directory: &Path, work: impl FnOnce() -> T) -> T {
    Protection::of(Rule::Scratch(directory.to_owned())).apply(work)
}

impl Protection {
    const fn of(rule: Rule) -> Self {
        Self { rule, fallback: None, assumes_directories: false, guards_keys: false, stdout_rule: None }
    }

    /// Returns a policy like [`with_scratch`], under which commands still report errors such as a missing directory.
    #[must_use]
    pub fn overlay(directory: &Path) -> Self {
        Self::of(Rule::Overlay(directory.to_owned()))
    }

    /// Returns an [overlay](Self::overlay) under which every write succeeds or fails as it would on a lasting cluster.
    #[must_use]
    pub fn rehearsal(directory: &Path) -> Self {
        Self { guards_keys: true, ..Self::overlay(directory) }
    }

    /// Returns a policy that copies a file to another name before replacing it, if the file is a private key or if its
    /// new content is a secret or a wrapped key.
    #[must_use]
    pub fn keeping_keys() -> Self {
        Self::of(Rule::KeepKeys(None))
    }

    /// Like [`keeping_keys`](Self::keeping_keys), but only for files that are at least as old as the modification time
    /// of `marker`. Callers pass a path that was created at the start of a test run, so the files that the test
    /// itself has written are not copied.
    ///
    /// The time is taken from a file because the file system's clock is coarser than the program's, so times of
    /// the two clocks cannot be compared reliably.
    #[must_use]
    pub fn keeping_keys_as_old_as(marker: &Path) -> Self {
        Self::of(Rule::KeepKeys(fs::metadata(marker).and_then(|marker| marker.modified()).ok()))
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

    /// Sets whether this thread's [overlay](Self::overlay) lets a write succeed although the file's directory does not
    /// exist. This suits an example in a manual, whose reader is expected to create the directory. The setting lasts
    /// until the enclosing call of [`apply`](Self::apply) returns.
    pub fn assume_directories(is_assumed: bool) {
        PROTECTION.with_borrow_mut(|protection| protection.assumes_directories = is_assumed);
    }

    /// Returns the protection of this thread, for use in another.
    #[must_use]
    pub fn current() -> Self {
        // A program may initialize the PKCS #11 library on a thread that is exiting. If that thread's local variables
        // are already gone, it has the default policy.
        PROTECTION.try_with(|protection| protection.borrow().clone()).unwrap_or_default()
    }

    /// Runs `work` under this policy, combined with the policy that the thread already has.
    ///
    /// If the thread already redirects writes or keeps keys, it goes on doing so, unless this policy has a scratch
    /// directory of its own. Other settings that this policy leaves unset are inherited.
    pub fn apply<T>(&self, work: impl FnOnce() -> T) -> T {
        let current = Self::current();
        let keeps_current_rule =
            matches!(self.rule, Rule::None | Rule::KeepKeys(_)) && !matches!(current.rule, Rule::None);
        let rule = if keeps_current_rule { current.rule } else { self.rule.clone() };
        let fallback = self.fallback.clone().or(current.fallback);
        let assumes_directories = self.assumes_directories || current.assumes_directories;
        let stdout_rule = self.stdout_rule.or(current.stdout_rule);
        let outer_policy = PROTECTION.replace(Self {
            rule,
            fallback,
            assumes_directories,
            guards_keys: self.guards_keys || current.guards_keys,
            stdout_rule,
        });
        let result = work();
        PROTECTION.set(outer_policy);
        result
    }
}

/// Returns this thread's rule for a write to standard output.
pub(crate) fn stdout_rule() -> StdoutRule {
    Protection::current().stdout_rule.unwrap_or_default()
}

/// Returns where a write to `path` really goes: to its stand-in, or to the path itself.
pub(crate) fn path_to_write(path: &Path) -> PathBuf {
    match Protection::current().rule {
        Rule::Scratch(directory) => stand_in(&directory, path),
        Rule::Overlay(directory) if is_writable_file(path) || has_assumed_directory(path) => {
            stand_in(&directory, path)
        }
        Rule::None | Rule::Overlay(_) | Rule::KeepKeys(_) => path.to_owned(),
    }
}

/// Returns the file that a write to `path` would replace, as the user sees it. Under an overlay, that is the user's own
/// file until a stand-in has been written, so that a command still refuses to overwrite a file of the wrong kind.
pub(crate) fn path_to_replace(path: &Path) -> PathBuf {
    if matches!(Protection::current().rule, Rule::Overlay(_)) && !has_assumed_directory(path) {
        stand_in_if_written(path)
    } else {
        path_to_write(path)
    }
}

/// Returns whether a file's directory is missing, and the policy says to act as if it existed.
fn has_assumed_directory(path: &Path) -> bool {
    Protection::current().assumes_directories
        && parent_directory(path).try_exists().is_ok_and(|exists| !exists)
}

/// Returns where `path` is really read. That is the first of these that exists: its stand-in, the path itself, and the
/// path within the fallback directory. If none exists, it is the path itself.
pub(crate) fn path_to_read(path: &Path) -> PathBuf {
    let preferred = stand_in_if_written(path);
    match Protection::current().fallback.map(|directory| directory.join(path)) {
        Some(fallback) if !preferred.exists() && fallback.exists() => fallback,
        Some(_) | None => preferred,
    }
}

/// Returns where another program finds a file that a command of this program has written. That differs from `path` if
/// this program has begun a rehearsal.
#[must_use]
pub fn path_for_others(path: &Path) -> PathBuf {
    if crate::rehearsal::is_active() { stand_in_if_written(path) } else { path.to_owned() }
}

/// Returns the file's stand-in if that has been written, and otherwise the path itself.
fn stand_in_if_written(path: &Path) -> PathBuf {
    let (Rule::Scratch(directory) | Rule::Overlay(directory)) = Protection::current().rule else {
        return path.to_owned();
    };
    let stand_in = stand_in(&directory, path);
    if stand_in.exists() { stand_in } else { path.to_owned() }
}

/// Returns the path of a file's stand-in. Its name is a hash, so that no `..` or link leads out of `directory`.
fn stand_in(directory: &Path, path: &Path) -> PathBuf {
    let mut hasher = DefaultHasher::new();
    crate::place_of_new_file(path).hash(&mut hasher);
    directory.join(hasher.finish().to_string())
}

/// Returns whether a regular file could be replaced or created at `path`.
fn is_writable_file(path: &Path) -> bool {
    match fs::metadata(path) {
        _ if is_descriptor_path(path) || leads_to_stdout(path) => false,
        Ok(metadata) => metadata.is_file() && access(path, Access::WRITE_OK).is_ok() && !is_store(path),
        Err(_) if path.as_os_str().as_encoded_bytes().ends_with(b"/") => false,
        Err(_) => parent_directory(path).is_dir() && access(parent_directory(path), Access::WRITE_OK).is_ok(),
    }
}

/// Returns the content that a write to `path` would destroy. Returns `None` if this thread's policy keeps the file, or
/// if there is no regular file that could be a key.
#[must_use]
pub fn content_at_risk(path: &Path) -> Option<Zeroizing<Vec<u8>>> {
    let Protection { rule, guards_keys, .. } = Protection::current();
    let file = stand_in_if_written(path);
    let is_at_risk =
        (guards_keys || matches!(rule, Rule::None)) && !is_descriptor_path(path) && file.is_file();
    is_at_risk.then(|| read_regular(&file, limit::CONFIG).ok().map(Zeroizing::new))?
}

/// Returns whether the file at `path` must be copied before `new` replaces it, because it may hold a key. That is
/// assumed if the file is a private key, or if the new content is a secret or a wrapped key.
pub(crate) fn must_keep_old_file(path: &Path, new: &StagedFile, kind: Content) -> bool {
    let Rule::KeepKeys(start) = Protection::current().rule else { return false };
    // An empty file, such as `mktemp` creates, has nothing to lose.
    let has_old_content =
        |old: fs::Metadata| old.is_file() && old.len() > 0 && !is_written_after(&old, start);
    let is_at_risk = !new.is_stream() && fs::metadata(path).is_ok_and(has_old_content);
    is_at_risk && (kind != Content::Public || is_private_key(path))
}

/// Copies the file that is about to be replaced to another name, and warns the user.
pub(crate) fn keep_old_file(path: &Path, new: &StagedFile) -> io::Result<()> {
    let kept = new.back_up(backup_name).map_err(|error| {
        io::Error::other(format!("the old file may be a key, and cannot be kept: {}", os_error_text(&error)))
    })?;
    report_warning(&format!(
        "{}: the old file may be a key, so it was renamed to {}",
        path.display(),
        kept.display()
    ));
    Ok(())
}

/// Returns whether a file is known to have been written after `start`. A modification time in the future does not
/// count, because it comes from another clock and does not tell when the file was written.
fn is_written_after(file: &fs::Metadata, start: Option<SystemTime>) -> bool {
    let (Ok(written), Some(start)) = (file.modified(), start) else { return false };
    start < written && written <= SystemTime::now()
}

fn is_private_key(path: &Path) -> bool {
    let content = read_regular(path, limit::CONFIG).map(Zeroizing::new);
    content.is_ok_and(|content| is_private_der(&content) || pem_lines(&content).contains("PRIVATE KEY-"))
}

/// Returns whether a file begins like a private key in DER, of any algorithm, and encrypted or not.
#[must_use]
pub fn is_private_der(content: &[u8]) -> bool {
    const SEQUENCE: u8 = 0x30;
    const PKCS: &[u8] = b"\x2a\x86\x48\x86\xf7\x0d\x01";

    // An unencrypted key has the version 0 or 1 after its SEQUENCE's tag and length, which take 2 to 4 bytes.
    let has_version_at = |start: usize| matches!(content.get(start..), Some([0x02, 0x01, 0 | 1, ..]));
    // An encrypted key names its format within its first bytes, by an identifier below `1.2.840.113549.1`: an
    // encryption scheme of PKCS #5 or PKCS #12, or the data of PKCS #7 that a PKCS #12 archive begins with.
    let names_format = |bytes: &[u8]| matches!(bytes.strip_prefix(PKCS), Some([5, _] | [12, 1] | [7, 1]));
    content.starts_with(&[SEQUENCE])
        && ((2..=4).any(has_version_at) || content.windows(PKCS.len() + 2).take(20).any(names_format))
}

/// Returns the name for the copy of an old file: `key.pem` becomes `key-old.pem`, or `key-old2.pem` with the number 2.
/// The extension stays, so that patterns such as those of `.gitignore` still match.
fn backup_name(path: &Path, number: &str) -> PathBuf {
    let mut name = path.file_stem().unwrap_or_default().to_owned();
    name.push(format!("-old{number}"));
    path.with_file_name(name).with_added_extension(path.extension().unwrap_or_default())
}
