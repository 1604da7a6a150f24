//! The configuration of a cluster in a folder, put where scripts look for it.

use std::path::Path;

use super::client_file::ClientFile;
use super::console_file::ConsoleFile;
use super::replace::{Change, CurrentFile, ReplaceError};
use super::{
    CLIENT_FILE, CONSOLE_FILE, Component, ConfigureError, Files, Pkcs11Settings, Plan, WhichCluster,
    path_text, warnings,
};
use files::{limit, read_text, unreadable};

/// The names that `hsmd cluster init` gives, and the original's package.
const CONSOLE: &str = "cloudhsm_mgmt_util.cfg";
const OWNER: &str = "customerCA.crt";

impl Files {
    /// Copies the console's file and the CA certificate, names the first HSM in the client's file, and all in those of the
    /// components of Client SDK 5. Files that are missing are created.
    pub(super) fn copy_cluster(&self, cluster: &Path) -> Result<Plan, ConfigureError> {
        let source = cluster.join(CONSOLE);
        if !source.exists() {
            return Err(ConfigureError::NoCluster(cluster.to_owned()));
        }
        let source = ConsoleFile::open(source)?;
        let (client, console) = self.places();
        let Some(folder) = console.or(client).and_then(Path::parent) else {
            return Ok(Plan { warnings: Vec::new(), replacements: Vec::new() });
        };
        let owner = folder.join(OWNER);
        let certificate = source.first().owner_cert_path();
        let certificate = read_text(certificate, limit::CONFIG)
            .map_err(|error| ReplaceError::from(unreadable(certificate)(error)))?;
        let owner_path = path_text(owner.clone())?;

        let client = client.map(|path| ClientFile::open_or_make(path.to_owned())).transpose()?;
        let warnings = warnings(client.as_ref(), Some(&source));
        let servers = source.addresses();
        // First what the others name.
        let owner = CurrentFile::open_or_make(owner, "")?.replace_by(&certificate, Change::Whole)?;
        let client = client.map(|file| file.name_cluster(source.first(), &owner_path)).transpose()?;
        let console = console.map(|path| source.copy_to(path.to_owned(), &owner_path)).transpose()?;
        let mut replacements: Vec<_> = [Some(owner), client, console].into_iter().flatten().collect();
        for component in Component::ALL {
            let settings = Pkcs11Settings {
                servers: servers.clone(),
                ca_file: Some(folder.join(OWNER)),
                needs_two_copies: (servers.len() < 2).then_some(false),
                ..Pkcs11Settings::default()
            };
            let file =
                CurrentFile::open_or_make(folder.join(component.config_name()), component.template().text())?;
            replacements.extend(settings.apply_to(file, WhichCluster::First)?.replacements);
        }
        Ok(Plan { warnings, replacements })
    }

    /// The places of the client's file and of the console's.
    fn places(&self) -> (Option<&Path>, Option<&Path>) {
        match (&self.client, &self.console) {
            (None, None) => (Some(Path::new(CLIENT_FILE)), Some(Path::new(CONSOLE_FILE))),
            (client, console) => (client.as_deref(), console.as_deref()),
        }
    }
}
