//! Implements `configure --cluster DIR`. A cluster directory, which `hsmd cluster init` creates, has the cluster's own
//! configuration. This module installs that configuration where scripts for AWS's package expect it.

use std::io::ErrorKind;
use std::net::SocketAddr;
use std::path::Path;

use super::client_file::ClientFile;
use super::console_file::ConsoleFile;
use super::replace::{ChangeKind, ConfigFile, ReplaceError};
use super::{
    AvailabilityCheck, CLIENT_FILE, CONSOLE_FILE, ClusterSelector, Component, ConfigTemplate, ConfigureError,
    Files, Pkcs11Settings, Plan, path_text, warnings,
};
use files::{limit, read_text, unreadable};

/// The file names that both `hsmd cluster init` and AWS's package use.
const CONSOLE_FILE_NAME: &str = "cloudhsm_mgmt_util.cfg";
const CA_FILE_NAME: &str = "customerCA.crt";

impl Files {
    /// Returns whether the machine has no configuration yet, so that [`copy_cluster`](Self::copy_cluster) would
    /// overwrite nothing of value. That is the case if no path was given, the CA certificate is missing, and each
    /// default file is missing or still equal to its template.
    pub(crate) fn are_unconfigured(&self) -> bool {
        let installed = |name| Path::new(CONSOLE_FILE).with_file_name(name);
        let is_absent =
            |path: &Path| path.symlink_metadata().is_err_and(|error| error.kind() == ErrorKind::NotFound);
        let is_absent_or_template = |path: &Path, template: ConfigTemplate| {
            is_absent(path)
                || files::read_regular(path, limit::CONFIG)
                    .is_ok_and(|text| text == template.text().as_bytes())
        };

        self.client.is_none()
            && self.console.is_none()
            && is_absent(&installed(CA_FILE_NAME))
            && is_absent_or_template(Path::new(CLIENT_FILE), ConfigTemplate::Client)
            && is_absent_or_template(Path::new(CONSOLE_FILE), ConfigTemplate::Console)
            && Component::ALL
                .into_iter()
                .all(|it| is_absent_or_template(&installed(it.config_name()), it.template()))
    }

    /// Stages copies of cloudhsm_mgmt_util.cfg and the CA certificate from the directory `cluster`. The first HSM is
    /// written to cloudhsm_client.cfg, and all HSMs to the file of each [`Component`]. Missing files are created.
    ///
    /// The configuration of a temporary cluster does not have the addresses on which its HSMs listen. For such a
    /// cluster, `sockets` has those addresses, in the order of the HSMs. Otherwise `sockets` is empty.
    pub(crate) fn copy_cluster(
        &self,
        cluster: &Path,
        sockets: &[SocketAddr],
    ) -> Result<Plan, ConfigureError> {
        let source = cluster.join(CONSOLE_FILE_NAME);
        if !source.exists() {
            return Err(ConfigureError::NoCluster(cluster.to_owned()));
        }

        let source = ConsoleFile::open(source)?.with_sockets(sockets);
        let (client, console) = self.paths();
        // The CA certificate and the components' files go beside the console's file, or else beside the client's.
        let Some(directory) = console.or(client).and_then(Path::parent) else {
            return Ok(Plan { warnings: Vec::new(), replacements: Vec::new() });
        };

        let ca_file = directory.join(CA_FILE_NAME);
        let source_ca_file = source.first().owner_cert_path();
        let certificate = read_text(source_ca_file, limit::CONFIG)
            .map_err(|error| ReplaceError::from(unreadable(source_ca_file)(error)))?;
        let ca_path = path_text(ca_file.clone())?;

        let client = client.map(|path| ClientFile::open_or_create(path.to_owned())).transpose()?;
        let warnings = warnings(client.as_ref(), Some(&source));
        let servers = source.addresses();

        // The certificate comes first, because the other files refer to it.
        let ca_file =
            ConfigFile::open_or_create(ca_file, "")?.replace_with(&certificate, ChangeKind::Whole)?;
        let client = client.map(|file| file.set_cluster(source.first(), &ca_path)).transpose()?;
        let console = console.map(|path| source.copy_to(path.to_owned(), &ca_path)).transpose()?;
        let mut replacements: Vec<_> = [Some(ca_file), client, console].into_iter().flatten().collect();

        for component in Component::ALL {
            let settings = Pkcs11Settings {
                servers: servers.clone(),
                ca_file: Some(directory.join(CA_FILE_NAME)),
                availability_check: (servers.len() < 2).then_some(AvailabilityCheck::AwaitsSecondHsm),
                ..Pkcs11Settings::default()
            };
            let file = ConfigFile::open_or_create(
                directory.join(component.config_name()),
                component.template().text(),
            )?;
            replacements.extend(settings.apply_to(file, ClusterSelector::First)?.replacements);
        }
        Ok(Plan { warnings, replacements })
    }

    /// Returns the paths of cloudhsm_client.cfg and cloudhsm_mgmt_util.cfg. A file that is not to be written has
    /// `None`.
    pub(super) fn paths(&self) -> (Option<&Path>, Option<&Path>) {
        match (&self.client, &self.console) {
            (None, None) => (Some(Path::new(CLIENT_FILE)), Some(Path::new(CONSOLE_FILE))),
            (client, console) => (client.as_deref(), console.as_deref()),
        }
    }
}
