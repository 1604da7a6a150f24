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

/// Writes a file, and describes what that has replaced. Returns `None` if the file is new or already had this content.
pub(super) fn replace_keeping_copy(
    path: PathBuf,
    content: &[u8],
) -> Result<Option<ReplacedFile>, WriteError> {
    let previous = files::read_regular(&path, limit::CONFIG).unwrap_or_default();
    if !path.is_file() || previous == content {
        replace_shared(&path, content)?;
        return Ok(None);
    }

    let copy = files::keep_copy(&path).map_err(|error| WriteError::Unwritable(path.clone(), error))?;
    replace_shared(&path, content)?;

    let [old, new] = [previous.as_slice(), content].map(|content| settings(&path, content));
    let mut dropped_settings: Vec<String> = old.difference(&new).map(|(name, _)| name.clone()).collect();
    dropped_settings.dedup();
    Ok(Some(ReplacedFile { path, copy, dropped_settings }))
}

/// Pairs of a setting's name and its value in JSON. The entries of a list share their names, as in `servers.pkey`,
/// because a server's position changes with the members.
type Settings = BTreeSet<(String, String)>;

/// Returns the settings of a file, or none if the file is not a configuration.
fn settings(path: &Path, content: &[u8]) -> Settings {
    let mut settings = Settings::new();
    if let Ok(text) = Text::decode(content)
        && let Ok((document, _)) = config::read::<Value>(path, &text)
    {
        add_settings(&mut settings, &[], &document);
    }
    settings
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
                if !is_address {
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
