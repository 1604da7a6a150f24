//! Reads the files that AWS's CLI and SDKs share, `~/.aws/config` and `~/.aws/credentials`, and finds the region that
//! they configure. A profile is a `[section]` of such a file.

use std::collections::BTreeMap;
use std::env;
use std::path::{Path, PathBuf};

use zeroize::Zeroizing;

use files::{ReadError, limit, read_text_or_pipe, unreadable};

/// An error reading a file of profiles.
#[derive(Debug, thiserror::Error)]
#[expect(missing_docs, reason = "the messages document the variants")]
pub enum ProfileError {
    #[error(transparent)]
    Unreadable(#[from] ReadError),
    #[error("{path}: line {line} is neither a [profile] nor a setting", path = .path.display())]
    Line { path: PathBuf, line: usize },
}

/// The settings of a section, keyed by their lower-case names.
pub(crate) type Profile = BTreeMap<String, Zeroizing<String>>;

/// Returns the name of the region in the environment, or else in the selected profile.
pub(crate) fn configured_region() -> Result<Option<String>, ProfileError> {
    if let Some(region) = variable(&["AWS_REGION", "AWS_DEFAULT_REGION"]) {
        return Ok(Some(region));
    }
    let name = variable(&["AWS_PROFILE", "AWS_DEFAULT_PROFILE"]).unwrap_or_else(|| "default".to_owned());
    let mut credentials = shared_file("AWS_SHARED_CREDENTIALS_FILE", "credentials")?;
    let mut config = shared_file("AWS_CONFIG_FILE", "config")?;
    // The SDKs search the sections in this order. The profile `dev` is `[dev]` in `credentials`, but `[profile dev]` in
    // `config`. Only the default profile may also be a plain `[default]` in `config`.
    let sections = [
        credentials.remove(&name),
        config.remove(&format!("profile {name}")),
        config.remove(&name).filter(|_| name == "default"),
    ];
    let region = sections.into_iter().flatten().find_map(|mut profile| profile.remove("region"));
    // A comment may follow the value, as in `us-east-1 # Virginia`, so only the first word counts.
    Ok(region.and_then(|region| region.split_whitespace().next().map(str::to_owned)))
}

/// Returns the value of the first of these environment variables that is set and not empty.
pub(crate) fn variable(names: &[&str]) -> Option<String> {
    names.iter().filter_map(|name| env::var(name).ok()).find(|value| !value.is_empty())
}

/// Reads the profiles in the file that the environment variable `path_variable` names, or else in `~/.aws/{name}`. A
/// missing file has no profiles.
fn shared_file(path_variable: &str, name: &str) -> Result<BTreeMap<String, Profile>, ProfileError> {
    let path = variable(&[path_variable]).unwrap_or_else(|| format!("~/.aws/{name}"));
    let path = match path.strip_prefix("~/").zip(env::home_dir()) {
        Some((relative, home)) => home.join(relative),
        None => PathBuf::from(path),
    };
    match read_text_or_pipe(&path, limit::CONFIG).map_err(unreadable(&path)) {
        Err(error) if error.is_missing() => Ok(BTreeMap::new()),
        text => profiles(&path, &text?),
    }
}

/// Parses the sections of a file. As in the AWS CLI, a later setting replaces an earlier one.
///
/// A setting without a value is the parent of the lines that are indented below it. These nested settings are skipped,
/// so this `region` is not the profile's region:
///
/// ```text
/// s3 =
///     region = eu-west-1
/// ```
pub(crate) fn profiles(path: &Path, text: &str) -> Result<BTreeMap<String, Profile>, ProfileError> {
    let mut profiles = BTreeMap::<String, Profile>::new();
    let mut current: Option<&mut Profile> = None;
    // This is set while the lines below a setting without a value are being read.
    let mut parent_indentation = None;

    for (untrimmed, number) in text.lines().zip(1..) {
        let line = untrimmed.trim();
        let indentation = untrimmed.len().saturating_sub(untrimmed.trim_start().len());
        let is_nested = parent_indentation.is_some_and(|parent| indentation > parent);
        if line.is_empty() || line.starts_with(['#', ';']) || is_nested {
            continue;
        }

        parent_indentation = None;
        if let Some((name, _)) = line.strip_prefix('[').and_then(|rest| rest.split_once(']')) {
            // Spacing in the name does not count: `[ profile   dev ]` is `[profile dev]`.
            current =
                Some(profiles.entry(name.split_whitespace().collect::<Vec<_>>().join(" ")).or_default());
            continue;
        }

        let (Some(profile), Some((name, value))) = (&mut current, line.split_once(['=', ':'])) else {
            return Err(ProfileError::Line { path: path.to_owned(), line: number });
        };
        if value.trim().is_empty() {
            parent_indentation = Some(indentation);
        } else {
            profile.insert(name.trim().to_ascii_lowercase(), Zeroizing::new(value.trim().to_owned()));
        }
    }

    Ok(profiles)
}
