//! Editing `cloudhsm_client.cfg`.

use std::path::PathBuf;

use super::document::Document;
use super::replace::{Change, CurrentFile, Replacement};
use super::{ConfigTemplate, ConfigureError, HostPort};
use files::config::{ClientConfig, ServerConfig, Warning};

/// A file that names one HSM.
pub(super) struct ClientFile {
    file: CurrentFile,
    config: ClientConfig,
    document: Document,
}

impl ClientFile {
    pub(super) fn open(path: PathBuf) -> Result<Self, ConfigureError> {
        Self::parse(CurrentFile::open(path, ConfigTemplate::Client)?)
    }

    /// A file that is missing is made from the template.
    pub(super) fn open_or_make(path: PathBuf) -> Result<Self, ConfigureError> {
        Self::parse(CurrentFile::open_or_make(path, ConfigTemplate::Client.text())?)
    }

    fn parse(file: CurrentFile) -> Result<Self, ConfigureError> {
        let config = ClientConfig::from_text(file.path(), file.text())?;
        let document = Document::of(file.path(), file.text())?;
        Ok(Self { file, config, document })
    }

    pub(super) fn warnings(&self) -> &[Warning] {
        self.config.warnings()
    }

    /// The HSM that the file names, by each port where it may listen.
    pub(super) fn servers(&self) -> Result<Vec<HostPort>, ConfigureError> {
        self.config.require_address(self.file.path())?;
        let address = |server: ServerConfig| HostPort { hostname: server.hostname, port: server.port };
        Ok(self.config.servers().into_iter().map(address).collect())
    }

    fn server(&self) -> HostPort {
        let server = self.config.server();
        HostPort { hostname: server.hostname, port: server.port }
    }

    pub(super) fn name_server(mut self, address: &HostPort) -> Result<Replacement, ConfigureError> {
        self.document.set(&["server", "hostname"], &address.hostname.as_str().into());
        // The original's daemon port stays: it stands for the HSM's.
        if self.server().port != address.port {
            self.document.set(&["server", "port"], &address.port.into());
        }
        self.replace(Change::Server)
    }

    /// Names an HSM and the CA certificate of its cluster.
    pub(super) fn name_cluster(
        mut self,
        server: &ServerConfig,
        owner: &str,
    ) -> Result<Replacement, ConfigureError> {
        self.document.set(&["client", "e2e_owner_crt_path"], &owner.into());
        self.name_server(&HostPort { hostname: server.hostname.clone(), port: server.port })
    }

    pub(super) fn name_identity(
        mut self,
        certificate: &str,
        pkey: &str,
    ) -> Result<Replacement, ConfigureError> {
        self.document.set(&["ssl", "certificate"], &certificate.into());
        self.document.set(&["ssl", "pkey"], &pkey.into());
        self.replace(Change::Ssl)
    }

    fn replace(self, change: Change) -> Result<Replacement, ConfigureError> {
        let text = self.document.to_string();
        // Never leave a file that the next program refuses.
        ClientConfig::from_text(self.file.path(), &text)?;
        Ok(self.file.replace_by(&text, change)?)
    }
}
