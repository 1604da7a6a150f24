//! Replaces one file of a client bundle. Its user may have edited the file, for example with `configure --ssl`, so the
//! previous file is kept, and the caller learns which settings the new file lacks.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use serde_json::Value;

use crate::storage::private_files::{WriteError, replace_shared};
use files::{Text, config, limit};

/// A file of a bundle that had other content before.
#[derive(Debug)]
#[non_exhaustive]
pub struct ReplacedFile {
    /// The file's path in the bundle.
    pub path: PathBuf,
    /// The copy of the previous file, or `None` if this user was not permitted to make one.
    pub copy: Option<PathBuf>,
    /// The settings that have lost their values, such as `servers.pkey`. The addresses of the HSMs are not listed.
    pub dropped_settings: Vec<String>,
}

/// Which of the files with other content are kept as copies when they are replaced.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Copies {
    All,
    /// Only the configurations that lose a setting, or whose settings cannot be read.
    OfLostSettings,
}

/// Writes a file, and describes what that has replaced. Returns `None` if no copy was needed: the file is new, already
/// had this content, or is not among the `copies`.
pub(super) fn replace_keeping_copy(
    path: PathBuf,
    content: &[u8],
    copies: Copies,
) -> Result<Option<ReplacedFile>, WriteError> {
    let previous = files::read_regular(&path, limit::CONFIG).unwrap_or_default();
    let [old, new] = [previous.as_slice(), content].map(|content| settings(&path, content));
    let is_damaged_config = old.is_none() && new.is_some();
    let [old, new] = [old, new].map(Option::unwrap_or_default);
    let mut dropped_settings: Vec<String> = old.difference(&new).map(|(name, _)| name.clone()).collect();
    dropped_settings.dedup();

    let is_changed = path.is_file() && previous != content;
    let is_worth_a_copy = copies == Copies::All || is_damaged_config || !dropped_settings.is_empty();
    if !is_changed || !is_worth_a_copy {
        replace_shared(&path, content)?;
        return Ok(None);
    }

    let copy = files::keep_copy(&path).map_err(|error| WriteError::Unwritable(path.clone(), error))?;
    replace_shared(&path, content)?;
    Ok(Some(ReplacedFile { path, copy, dropped_settings }))
}

/// Pairs of a setting's name and its value in JSON. The entries of a list share their names, as in `servers.pkey`,
/// because a server's position changes with the members.
type Settings = BTreeSet<(String, String)>;

/// Returns the settings of a file, or `None` if the file is not a configuration.
fn settings(path: &Path, content: &[u8]) -> Option<Settings> {
    let text = Text::decode(content).ok()?;
    let (document, _) = config::read::<Value>(path, &text).ok()?;
    let mut settings = Settings::new();
    add_settings(&mut settings, &[], &document);
    Some(settings)
}

/// Adds the settings within `value`, to which `keys` lead from the top of the file.
fn add_settings(settings: &mut Settings, keys: &[&str], value: &Value) {
    match value {
        Value::Object(fields) => {
            for (key, field) in fields {
                // Users write a bundle again in order to change the addresses, so an old address is no loss. Neither
                // is a server's default name, which repeats the address.
                let is_address = matches!(key.as_str(), "hostname" | "port")
                    || (key == "name" && fields.get("hostname") == Some(field));
                // The mark is no setting of the user's, and only explains the value of another setting.
                if !is_address && key != config::AWAITS_SECOND_HSM {
                    add_settings(settings, &[keys, &[key.as_str()]].concat(), field);
                }
            }
        }
        Value::Array(entries) => {
            for entry in entries {
                add_settings(settings, keys, entry);
            }
        }
        _ => {
            settings.insert((keys.join("."), value.to_string()));
        }
    }
}
