//! Edits the server lists in the client configuration files of a cluster's directory.

use std::path::{Path, PathBuf};

use serde_json::Value;

use super::comments::keep_copy_unless_plain;
use crate::storage::directory::{CONFIG, PKCS11_CONFIG};
use crate::storage::private_files::{WriteError, replace_shared_json};
use files::config::AWAITS_SECOND_HSM;
use files::{ReadError, config, unreadable};
use protocol::device::Member;
use protocol::message::PORT;

/// A change to a list of members.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Change {
    Add,
    Remove,
}

/// An error from updating a client configuration file after the members have changed.
#[derive(Debug, thiserror::Error)]
#[expect(missing_docs, reason = "the error messages describe the variants")]
pub enum EditError {
    #[error("the members are changed, but not {0}")]
    Unreadable(#[from] ReadError),
    #[error("the members are changed, but not {path}: {1}", path = .0.display())]
    Invalid(PathBuf, String),
    #[error("the members are changed, but not {0}")]
    Write(#[from] WriteError),
}

/// Adds a member to the configuration files in a cluster's directory, or removes it. All other settings are
/// preserved, except a key availability check that follows the number of HSMs. A file with comments is kept as a copy.
pub(super) fn edit_configs(cluster: &Path, member: &Member, change: Change) -> Result<(), EditError> {
    // Each file has its list of servers at a different JSON pointer.
    for (name, pointer) in [(CONFIG, "/servers"), (PKCS11_CONFIG, "/clusters/0/cluster/servers")] {
        let path = cluster.join(name);
        if !path.exists() {
            continue;
        }
        let text = files::read_regular_text(&path, files::limit::CONFIG).map_err(unreadable(&path))?;
        let invalid = |reason| EditError::Invalid(path.clone(), reason);
        let (previous, _) = config::read::<Value>(&path, &text).map_err(invalid)?;
        let mut config = previous.clone();
        let servers = config.pointer_mut(pointer).and_then(Value::as_array_mut);
        let servers = servers.ok_or_else(|| invalid("it has no list of servers".to_owned()))?;
        edit_servers(servers, member, change);
        let count = servers.len();
        adapt_availability_check(&mut config, count);
        if config != previous {
            keep_copy_unless_plain(&path)?;
            replace_shared_json(&path, &config)?;
        }
    }
    Ok(())
}

/// Adds or removes one entry. A new entry begins as a copy of the last entry, so that it uses the same certificates.
fn edit_servers(servers: &mut Vec<Value>, member: &Member, change: Change) {
    let mut entry = servers.last().and_then(Value::as_object).cloned().unwrap_or_default();
    // Remove the member's entry even before an addition, so that the member is never listed twice.
    servers.retain(|server| {
        let port = server.get("port").and_then(Value::as_u64).unwrap_or(PORT.into());
        server.get("hostname").and_then(Value::as_str) != Some(&member.hostname)
            || port != u64::from(member.port)
    });
    if change == Change::Add {
        // The copied entry may be disabled. Without this setting, a server is enabled.
        entry.remove("enable");
        entry.entry("name").and_modify(|name| *name = member.hostname.clone().into());
        entry.insert("hostname".to_owned(), member.hostname.clone().into());
        entry.insert("port".to_owned(), member.port.into());
        servers.push(entry.into());
    }
}

/// Turns the key availability check off for one HSM, and on for more, unless the user has chosen its state.
fn adapt_availability_check(config: &mut Value, hsm_count: usize) {
    if let Some(Value::Object(options)) = config.pointer_mut("/clusters/0/cluster/options")
        && options.get(AWAITS_SECOND_HSM) == Some(&true.into())
    {
        options.insert("disable_key_availability_check".to_owned(), (hsm_count < 2).into());
    }
}
