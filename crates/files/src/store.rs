//! Recognizes *stores*: the files that hold an HSM or a backup, and the keys without which those files are useless.
//!
//! The daemon's crate defines these files. It depends on this crate, so their names and signatures are repeated here.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use crate::layout::SETTINGS;

/// The bytes with which the backups of all releases begin.
pub const BACKUP_MAGIC: &[u8; 7] = b"CHSMBAK";
/// The first bytes of a redb database, such as `hsm.redb`.
const DATABASE_SIGNATURE: &[u8] = b"redb\x1a\x0a\xa9\x0d\x0a";
const HSM_KEYS: [&str; 3] = ["master.key", "family.key", "cluster.key"];

/// Returns whether a path leads to an HSM's database, one of an HSM's own keys, a backup, or the key `X.key` of a
/// backup `X`. Only an existing regular file counts, so this function never waits for a pipe.
#[must_use]
pub fn is_store(path: &Path) -> bool {
    if !path.is_file() {
        return false;
    }
    // A key has no signature, and is recognized by its name and place. If the path is a symbolic link, either the link
    // or its target may have that name and place.
    begins_with(path, DATABASE_SIGNATURE)
        || is_backup(path)
        || is_key_path(path)
        || path.canonicalize().is_ok_and(|target| is_key_path(&target))
}

/// Returns whether a regular file begins like a backup of `hsmd backup`.
#[must_use]
pub fn is_backup(path: &Path) -> bool {
    begins_with(path, BACKUP_MAGIC)
}

/// Checks that writing to a path would not damage a [store](is_store).
///
/// # Errors
///
/// Fails if the path leads to a store. The caller adds the path to the message.
pub fn check_not_store(path: &Path) -> io::Result<()> {
    if is_store(path) {
        return Err(io::Error::other("belongs to an HSM or a backup; name another file"));
    }
    Ok(())
}

fn is_key_path(path: &Path) -> bool {
    let is_hsm_key =
        HSM_KEYS.iter().any(|name| path.ends_with(name)) && path.with_file_name(SETTINGS).exists();
    let is_backup_key =
        path.extension().is_some_and(|extension| extension == "key") && is_backup(&path.with_extension(""));
    is_hsm_key || is_backup_key
}

fn begins_with(path: &Path, signature: &[u8]) -> bool {
    let mut head = vec![0; signature.len()];
    path.is_file()
        && File::open(path).and_then(|mut file| file.read_exact(&mut head)).is_ok()
        && head == signature
}
