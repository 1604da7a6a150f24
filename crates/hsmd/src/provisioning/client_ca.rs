//! Gives an HSM that is created from a backup the file that its setting `client_ca` names.
//!
//! A relative setting starts at the HSM's directory, but can lead anywhere, as `../../ca.crt` does. A restoration must
//! write nothing outside the cluster's directory or in another HSM's directory, and must replace no file.

use std::fs::DirBuilder;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Component, Path};

use super::backup::Backup;
use crate::storage::directory::{SETTINGS, member_number};
use crate::storage::private_files::{WriteError, replace_json, write};
use crate::storage::settings::Settings;

/// The name of the CA in the HSM's directory if its path cannot be kept. No other file of a new HSM has this name.
const FALLBACK_NAME: &str = "clientCA.crt";

/// Provides the backup's client CA, if it has one, for the new HSM in `directory`, which has these `settings`. The
/// directory will be renamed to `destination`.
///
/// Call this after all other files of the HSM and of its cluster are written, so that the CA takes none of their names.
pub(super) fn restore(
    directory: &Path,
    destination: &Path,
    settings: &Settings,
    backup: &Backup,
) -> Result<(), WriteError> {
    let Some((setting, ca)) = backup.client_ca() else { return Ok(()) };
    let path = directory.join(setting);
    if files::read_regular(&path, files::limit::CONFIG).is_ok_and(|existing| existing == ca) {
        return Ok(());
    }
    // The creation fails if a different file is in the way.
    if may_create(directory, setting) && create_with_parents(&path, ca).is_ok() {
        return Ok(());
    }

    write(&directory.join(FALLBACK_NAME), ca)?;
    replace_json(
        &directory.join(SETTINGS),
        &Settings { client_ca: Some(FALLBACK_NAME.into()), ..settings.clone() },
    )?;
    tracing::warn!(
        "{}: client_ca is now {FALLBACK_NAME}, a copy of the CA in this directory, because {} does not lead to that \
         CA from here",
        destination.display(),
        setting.display()
    );
    Ok(())
}

/// Returns whether a setting surely names a file of the HSM in `directory`, such as `certs/ca.crt`, or a file of its
/// cluster, such as `../certs/ca.crt`.
fn may_create(directory: &Path, setting: &Path) -> bool {
    if setting.ancestors().any(|part| directory.join(part).is_symlink()) {
        return false;
    }

    let steps: Vec<_> = setting.components().filter(|step| *step != Component::CurDir).collect();
    let only_descends =
        |steps: &[Component<'_>]| steps.iter().all(|step| matches!(step, Component::Normal(_)));
    match steps.as_slice() {
        [Component::ParentDir, Component::Normal(name), rest @ ..] => {
            let sibling = directory.with_file_name(name);
            // A name such as `hsm5` is that of a member even if the cluster does not have that member yet.
            let is_hsm = name.to_str().and_then(member_number).is_some() || sibling.join(SETTINGS).exists();
            let is_other_hsm = (is_hsm || is_hsm_id(&name.to_string_lossy())) && sibling != directory;
            !is_other_hsm && only_descends(rest)
        }
        steps => only_descends(steps),
    }
}

/// Returns whether a name has the form of `hsm-wffhqemmhsy`, as the directories of the HSMs of `hsmd service` have.
fn is_hsm_id(name: &str) -> bool {
    let Some(letters) = name.strip_prefix("hsm-") else { return false };
    letters.len() == 11 && letters.bytes().all(|byte| byte.is_ascii_alphanumeric())
}

fn create_with_parents(path: &Path, bytes: &[u8]) -> Result<(), WriteError> {
    if let Some(parent) = path.parent() {
        let created = DirBuilder::new().recursive(true).mode(0o700).create(parent);
        created.map_err(|error| WriteError::Unwritable(parent.to_owned(), error))?;
    }
    write(path, bytes)
}
