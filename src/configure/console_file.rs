//! Edits `cloudhsm_mgmt_util.cfg`, the configuration of the console. Each `set_` method returns the new file as a
//! [`Replacement`], which the caller commits.

use std::net::SocketAddr;
use std::path::PathBuf;

use super::document::Document;
use super::replace::{ChangeKind, ConfigFile, Replacement};
use super::{ConfigTemplate, ConfigureError, HostPort};
use files::config::{Config, ConfigError, ServerConfig, Warning};
use protocol::device::Member;

/// The console's configuration, which lists all HSMs.
pub(super) struct ConsoleFile {
    file: ConfigFile,
    entries: Vec<ServerEntry>,
    /// The entry of a new server is a copy of this entry, with another address.
    first_enabled: ServerEntry,
    warnings: Vec<Warning>,
}

/// One server's entry, both parsed and as written.
#[derive(Clone)]
struct ServerEntry {
    server: ServerConfig,
    text: String,
}

impl ConsoleFile {
    pub(super) fn open(path: PathBuf) -> Result<Self, ConfigureError> {
        let file = ConfigFile::open(path, ConfigTemplate::Console)?;
        let config = Config::from_text(file.path(), file.text())?;
        let texts = Document::checked(file.path(), file.text())?.elements(SERVERS);
        // Each entry is later edited as a document of its own, so it must be an object too.
        texts.iter().try_for_each(|text| Document::checked(file.path(), text).map(drop))?;
        let entries = config.entries().iter().cloned().zip(texts);
        let entries: Vec<ServerEntry> = entries.map(|(server, text)| ServerEntry { server, text }).collect();
        let first_enabled = entries.iter().find(|entry| entry.server.is_enabled()).cloned();
        let first_enabled = first_enabled.ok_or_else(|| ConfigError::NoServer(file.path().to_owned()))?;
        Ok(Self { file, entries, first_enabled, warnings: config.warnings().to_vec() })
    }

    pub(super) fn warnings(&self) -> &[Warning] {
        &self.warnings
    }

    /// Returns the settings with which the console would connect to this address.
    pub(super) fn server_at(&self, address: &HostPort) -> ServerConfig {
        let mut server = self.first_enabled.server.clone();
        server.hostname.clone_from(&address.hostname);
        server.port = address.port;
        server
    }

    /// Makes the server at this address the only one in the file.
    pub(super) fn set_server(self, address: &HostPort) -> Result<Replacement, ConfigureError> {
        let entry = self.entry_at(address).unwrap_or(&self.first_enabled);
        let texts = [entry.with_address(address)];
        self.replace(&texts, ChangeKind::Server)
    }

    /// Replaces the servers with the cluster's members. An entry that already has a member's address is preserved.
    pub(super) fn set_servers(
        self,
        members: &[Member],
        change: ChangeKind,
    ) -> Result<Replacement, ConfigureError> {
        let text = |member: &Member| {
            let address = HostPort { hostname: member.hostname.clone(), port: member.port };
            self.entry_at(&address)
                .map_or_else(|| self.first_enabled.with_address(&address), |entry| entry.text.clone())
        };
        let texts: Vec<String> = members.iter().map(text).collect();
        self.replace(&texts, change)
    }

    pub(super) fn set_identity(self, certificate: &str, pkey: &str) -> Result<Replacement, ConfigureError> {
        let text = |entry: &ServerEntry| {
            let mut document = Document::new(&entry.text);
            document.set(&["certificate"], &certificate.into());
            document.set(&["pkey"], &pkey.into());
            document.to_string()
        };
        let texts: Vec<String> = self.entries.iter().map(text).collect();
        self.replace(&texts, ChangeKind::Ssl)
    }

    /// Gives the servers the addresses of these sockets, in order. This changes only `self`, and not the file.
    pub(super) fn with_sockets(mut self, sockets: &[SocketAddr]) -> Self {
        for (entry, socket) in self.entries.iter_mut().zip(sockets) {
            let address = HostPort { hostname: socket.ip().to_string(), port: socket.port() };
            entry.text = entry.with_address(&address);
            entry.server.hostname = address.hostname;
            entry.server.port = address.port;
        }
        if let Some(first) = self.entries.iter().find(|entry| entry.server.is_enabled()) {
            self.first_enabled = first.clone();
        }
        self
    }

    /// Returns the first enabled server.
    pub(super) fn first(&self) -> &ServerConfig {
        &self.first_enabled.server
    }

    /// Returns the addresses of the enabled servers.
    pub(super) fn addresses(&self) -> Vec<HostPort> {
        let enabled = self.entries.iter().map(|entry| &entry.server).filter(|server| server.is_enabled());
        enabled.map(|server| HostPort { hostname: server.hostname.clone(), port: server.port }).collect()
    }

    /// Prepares a copy of this file at `path`, with a different path for the CA certificate.
    pub(super) fn copy_to(self, path: PathBuf, ca_path: &str) -> Result<Replacement, ConfigureError> {
        let text = |entry: &ServerEntry| {
            let mut document = Document::new(&entry.text);
            document.set(&["e2e_encryption", "owner_cert_path"], &ca_path.into());
            document.to_string()
        };
        let text = self.with_servers(&self.entries.iter().map(text).collect::<Vec<_>>())?;
        let file = ConfigFile::open_or_create(path, "")?;

        // The template names a client certificate, too, but that file normally does not exist.
        let is_dropped = |old: &ServerConfig| {
            old.certificate.exists()
                && self.entries.iter().all(|new| new.server.certificate != old.certificate)
        };
        let drops_certificate = entries_in(&file, file.text()).iter().any(is_dropped);

        let mut replacement = prepare_replacement(file, &text, ChangeKind::Server)?;
        if drops_certificate {
            replacement.removed.push("the client certificate".to_owned());
        }
        Ok(replacement)
    }

    fn entry_at(&self, address: &HostPort) -> Option<&ServerEntry> {
        self.entries.iter().find(|entry| entry.server.is_at(&address.hostname, address.port))
    }

    fn replace(self, servers: &[String], change: ChangeKind) -> Result<Replacement, ConfigureError> {
        let text = self.with_servers(servers)?;
        prepare_replacement(self.file, &text, change)
    }

    /// Returns the file's text with these servers in place of its own.
    fn with_servers(&self, servers: &[String]) -> Result<String, ConfigureError> {
        let mut document = Document::new(self.file.text());
        document.replace_elements(SERVERS, servers);
        let text = document.to_string();
        // Never write a file that the console would reject.
        Config::from_text(self.file.path(), &text)?;
        Ok(text)
    }
}

/// Prepares the replacement of the file by `text`, and records which servers that removes, for a warning.
///
/// If the old file has only one server, no removal is recorded. A file that was created from the template has one entry
/// as a placeholder, which is meant to be replaced.
fn prepare_replacement(
    file: ConfigFile,
    text: &str,
    change: ChangeKind,
) -> Result<Replacement, ConfigureError> {
    let before = entries_in(&file, file.text());
    let after = entries_in(&file, text);
    let mut replacement = file.replace_with(text, change)?;
    if before.len() > 1 {
        let removed = before.iter().filter(|old| !after.iter().any(|new| new.is_at(&old.hostname, old.port)));
        replacement.removed = removed.map(|old| format!("{}:{}", old.hostname, old.port)).collect();
    }
    Ok(replacement)
}

/// Returns the entries that the file has with this text, or none if the text is not a configuration.
fn entries_in(file: &ConfigFile, text: &str) -> Vec<ServerConfig> {
    Config::from_text(file.path(), text).map(|config| config.entries().to_vec()).unwrap_or_default()
}

/// The key of the array of servers in the file.
const SERVERS: &str = "servers";

impl ServerEntry {
    /// Returns the entry's text with a different address.
    fn with_address(&self, address: &HostPort) -> String {
        let mut document = Document::new(&self.text);
        document.set(&["hostname"], &address.hostname.as_str().into());
        document.set(&["name"], &address.hostname.as_str().into());
        document.set(&["port"], &address.port.into());
        document.to_string()
    }
}
