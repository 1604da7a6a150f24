//! Editing `cloudhsm_mgmt_util.cfg`.

use std::path::PathBuf;

use super::document::Document;
use super::replace::{Change, CurrentFile, Replacement};
use super::{ConfigTemplate, ConfigureError, HostPort};
use files::config::{Config, ConfigError, ServerConfig, Warning};
use protocol::device::Member;

/// A file that names all HSMs.
pub(super) struct ConsoleFile {
    file: CurrentFile,
    entries: Vec<ServerEntry>,
    /// The first enabled entry, of which new ones are copies.
    model: ServerEntry,
    warnings: Vec<Warning>,
}

/// One server, parsed and as text.
#[derive(Clone)]
struct ServerEntry {
    server: ServerConfig,
    text: String,
}

impl ConsoleFile {
    pub(super) fn open(path: PathBuf) -> Result<Self, ConfigureError> {
        let file = CurrentFile::open(path, ConfigTemplate::Console)?;
        let config = Config::from_text(file.path(), file.text())?;
        let texts = Document::of(file.path(), file.text())?.elements(SERVERS);
        texts.iter().try_for_each(|text| Document::of(file.path(), text).map(drop))?;
        let entries = config.entries().iter().cloned().zip(texts);
        let entries: Vec<ServerEntry> = entries.map(|(server, text)| ServerEntry { server, text }).collect();
        let model = entries.iter().find(|entry| entry.server.is_enabled()).cloned();
        let model = model.ok_or_else(|| ConfigError::NoServer(file.path().to_owned()))?;
        Ok(Self { file, entries, model, warnings: config.warnings().to_vec() })
    }

    pub(super) fn warnings(&self) -> &[Warning] {
        &self.warnings
    }

    /// How the console would connect to a server at this address.
    pub(super) fn server_at(&self, address: &HostPort) -> ServerConfig {
        let mut server = self.model.server.clone();
        server.hostname.clone_from(&address.hostname);
        server.port = address.port;
        server
    }

    pub(super) fn name_server(self, address: &HostPort) -> Result<Replacement, ConfigureError> {
        let entry = self.entry_at(address).unwrap_or(&self.model);
        let texts = [entry.moved_to(address)];
        self.replace(&texts, Change::Server)
    }

    /// An entry with a member's address stays as it is.
    pub(super) fn name_servers(
        self,
        members: &[Member],
        change: Change,
    ) -> Result<Replacement, ConfigureError> {
        let text = |member: &Member| {
            let address = HostPort { hostname: member.hostname.clone(), port: member.port };
            self.entry_at(&address).map_or_else(|| self.model.moved_to(&address), |entry| entry.text.clone())
        };
        let texts: Vec<String> = members.iter().map(text).collect();
        self.replace(&texts, change)
    }

    pub(super) fn name_identity(self, certificate: &str, pkey: &str) -> Result<Replacement, ConfigureError> {
        let text = |entry: &ServerEntry| {
            let mut document = Document::new(&entry.text);
            document.set(&["certificate"], &certificate.into());
            document.set(&["pkey"], &pkey.into());
            document.to_string()
        };
        let texts: Vec<String> = self.entries.iter().map(text).collect();
        self.replace(&texts, Change::Ssl)
    }

    /// The first server that is enabled.
    pub(super) fn first(&self) -> &ServerConfig {
        &self.model.server
    }

    /// The addresses of the enabled servers.
    pub(super) fn addresses(&self) -> Vec<HostPort> {
        let enabled = self.entries.iter().map(|entry| &entry.server).filter(|server| server.is_enabled());
        enabled.map(|server| HostPort { hostname: server.hostname.clone(), port: server.port }).collect()
    }

    /// The same servers in another file, with another path of the CA certificate.
    pub(super) fn copy_to(self, path: PathBuf, owner: &str) -> Result<Replacement, ConfigureError> {
        let text = |entry: &ServerEntry| {
            let mut document = Document::new(&entry.text);
            document.set(&["e2e_encryption", "owner_cert_path"], &owner.into());
            document.to_string()
        };
        let text = self.with_servers(&self.entries.iter().map(text).collect::<Vec<_>>())?;
        stage(CurrentFile::open_or_make(path, "")?, &text, Change::Server)
    }

    fn entry_at(&self, address: &HostPort) -> Option<&ServerEntry> {
        self.entries.iter().find(|entry| entry.server.is_at(&address.hostname, address.port))
    }

    fn replace(self, servers: &[String], change: Change) -> Result<Replacement, ConfigureError> {
        let text = self.with_servers(servers)?;
        stage(self.file, &text, change)
    }

    /// The file's text with these servers in place of its own.
    fn with_servers(&self, servers: &[String]) -> Result<String, ConfigureError> {
        let mut document = Document::new(self.file.text());
        document.replace_elements(SERVERS, servers);
        let text = document.to_string();
        // Never leave a file that the console refuses.
        Config::from_text(self.file.path(), &text)?;
        Ok(text)
    }
}

/// Notes which servers a list loses. A single entry is there to be replaced: the template has one.
fn stage(file: CurrentFile, text: &str, change: Change) -> Result<Replacement, ConfigureError> {
    let entries = |text| {
        Config::from_text(file.path(), text).map(|config| config.entries().to_vec()).unwrap_or_default()
    };
    let (before, after) = (entries(file.text()), entries(text));
    let mut replacement = file.replace_by(text, change)?;
    if before.len() > 1 {
        let removed = before.iter().filter(|old| !after.iter().any(|new| new.is_at(&old.hostname, old.port)));
        replacement.removed = removed.map(|old| format!("{}:{}", old.hostname, old.port)).collect();
    }
    Ok(replacement)
}

const SERVERS: &str = "servers";

impl ServerEntry {
    /// Its text for an HSM at another address.
    fn moved_to(&self, address: &HostPort) -> String {
        let mut document = Document::new(&self.text);
        document.set(&["hostname"], &address.hostname.as_str().into());
        document.set(&["name"], &address.hostname.as_str().into());
        document.set(&["port"], &address.port.into());
        document.to_string()
    }
}
