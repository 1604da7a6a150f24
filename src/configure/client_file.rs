//! Edits `cloudhsm_client.cfg`. Each `set_` method returns the new file as a [`Replacement`], which the caller commits.

use std::path::PathBuf;

use super::document::Document;
use super::replace::{ChangeKind, ConfigFile, Replacement};
use super::{ConfigTemplate, ConfigureError, HostPort};
use files::config::{ClientConfig, ServerConfig, Warning};

/// The client daemon's configuration, which names one HSM.
pub(super) struct ClientFile {
    file: ConfigFile,
    /// The settings as they were read, before any edit.
    config: ClientConfig,
    /// The text that is being edited.
    document: Document,
}

impl ClientFile {
    pub(super) fn open(path: PathBuf) -> Result<Self, ConfigureError> {
        Self::parse(ConfigFile::open(path, ConfigTemplate::Client)?)
    }

    /// Opens the file, or starts from the template if it does not exist.
    pub(super) fn open_or_create(path: PathBuf) -> Result<Self, ConfigureError> {
        Self::parse(ConfigFile::open_or_create(path, ConfigTemplate::Client.text())?)
    }

    fn parse(file: ConfigFile) -> Result<Self, ConfigureError> {
        let config = ClientConfig::from_text(file.path(), file.text())?;
        let document = Document::checked(file.path(), file.text())?;
        Ok(Self { file, config, document })
    }

    pub(super) fn warnings(&self) -> &[Warning] {
        self.config.warnings()
    }

    /// Returns the address of the file's HSM, once for each port on which it may listen.
    pub(super) fn servers(&self) -> Result<Vec<HostPort>, ConfigureError> {
        self.config.require_address(self.file.path())?;
        let address = |server: ServerConfig| HostPort { hostname: server.hostname, port: server.port };
        Ok(self.config.servers().into_iter().map(address).collect())
    }

    pub(super) fn set_server(mut self, address: &HostPort) -> Result<Replacement, ConfigureError> {
        self.document.set(&["server", "hostname"], &address.hostname.as_str().into());
        // The port is written only if it changes. `server` reads 2223 as 2225, so a file keeps 2223 for that port.
        if self.config.server().port != address.port {
            self.document.set(&["server", "port"], &address.port.into());
        }
        self.replace(ChangeKind::Server)
    }

    /// Sets the HSM and its cluster's CA certificate.
    pub(super) fn set_cluster(
        mut self,
        server: &ServerConfig,
        ca_path: &str,
    ) -> Result<Replacement, ConfigureError> {
        self.document.set(&["client", "e2e_owner_crt_path"], &ca_path.into());
        self.set_server(&HostPort { hostname: server.hostname.clone(), port: server.port })
    }

    pub(super) fn set_identity(
        mut self,
        certificate: &str,
        pkey: &str,
    ) -> Result<Replacement, ConfigureError> {
        self.document.set(&["ssl", "certificate"], &certificate.into());
        self.document.set(&["ssl", "pkey"], &pkey.into());
        self.replace(ChangeKind::Ssl)
    }

    fn replace(self, change: ChangeKind) -> Result<Replacement, ConfigureError> {
        let text = self.document.to_string();
        // Never write a file that the programs would reject.
        ClientConfig::from_text(self.file.path(), &text)?;
        Ok(self.file.replace_with(&text, change)?)
    }
}
