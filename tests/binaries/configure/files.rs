//! A fixture with the client's and the console's configuration files.

use std::fs;
use std::path::{Path, PathBuf};

use serde_json::Value;
use tempfile::TempDir;
use testutils::cluster::Cluster;
use testutils::process::{Exited, configure, run, utf8};
use testutils::test_keys::rsa_key;

use crate::daemon::certificates::openssl;

/// A valid configuration with unusual formatting.
const ODD: &str = "{ \"comment\":\"kept\", \"servers\" :[ {\n\t\"zone\":{\"x\":[1,2.50]},\t\"name\" : \"east\",\r\n\
     \"hostname\":\"hsm-a.example\" , \"e2e_encryption\": {\"owner_cert_path\":\"CA\"},\n\
     \"certificate\": \"\", \"pkey\":\"\" ,\"port\":2225 } , {\"name\": \"west\",\n\
     \"hostname\": \"hsm-b.example\", \"port\":2226, \"e2e_encryption\": {\"owner_cert_path\":\"CA\"} } ],\n\n\
     \"path\": \"\\/a\\u0062\" }\n\n";

/// The files `.client` and `.cmu` in a temporary directory.
pub(super) struct Files {
    home: TempDir,
    pub(super) client: PathBuf,
    pub(super) console: PathBuf,
    /// The first server's original entry.
    pub(super) model: Value,
}

impl Files {
    pub(super) fn new() -> Self {
        Self::with(ODD)
    }

    /// Creates files that name one unreachable server and the cluster's second HSM.
    pub(super) fn of(cluster: &Cluster) -> Self {
        let known = ODD.replace("hsm-b.example", &cluster.address(1));
        let known = known.replace("2226", &cluster.port.to_string());
        Self::with(&known.replace("\"CA\"", &format!("{:?}", cluster.path("customerCA.crt"))))
    }

    fn with(text: &str) -> Self {
        let home = tempfile::tempdir().unwrap();
        let client = home.path().join(".client");
        let console = home.path().join(".cmu");
        let template = fs::read_to_string("config/cloudhsm_client.cfg").unwrap();
        fs::write(&client, template.replace("%%HSM_IP_ADDRESS%%", "10.10.4.20")).unwrap();
        fs::write(&console, text).unwrap();
        let model = serde_json::from_str::<Value>(text).unwrap()["servers"][0].clone();
        Self { home, client, console, model }
    }

    pub(super) fn dir(&self) -> &Path {
        self.home.path()
    }

    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.home.path().join(name)
    }

    pub(super) fn read(&self, name: &str) -> String {
        fs::read_to_string(self.path(name)).unwrap()
    }

    pub(super) fn client_text(&self) -> String {
        self.read(".client")
    }

    pub(super) fn console_text(&self) -> String {
        self.read(".cmu")
    }

    pub(super) fn servers(&self) -> Vec<Value> {
        let config: Value = serde_json::from_str(&self.console_text()).unwrap();
        config["servers"].as_array().unwrap().clone()
    }

    /// Returns the names of all files in the directory.
    pub(super) fn names(&self) -> Vec<String> {
        let entries = fs::read_dir(self.home.path()).unwrap();
        let mut names: Vec<_> =
            entries.map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect();
        names.sort();
        names
    }

    pub(super) fn configure(&self, arguments: &[&str]) -> Exited {
        let files = ["--client-config", utf8(&self.client), "--cmu-config", utf8(&self.console)];
        run(configure(arguments).args(files), "")
    }

    /// Runs `configure` with the files' directory as the working directory.
    pub(super) fn configure_here(&self, arguments: &[&str]) -> Exited {
        let files = ["--client-config", utf8(&self.client), "--cmu-config", utf8(&self.console)];
        run(configure(arguments).args(files).current_dir(self.home.path()), "")
    }

    /// Asserts that `configure` fails and changes nothing, and returns its error.
    #[track_caller]
    pub(super) fn expect_error(&self, arguments: &[&str]) -> String {
        let before = self.snapshot();
        let output = self.configure_here(arguments).with_code(1);
        assert_eq!(output.stdout, "");
        assert_eq!(self.snapshot(), before);
        output.stderr
    }

    pub(super) fn announcement(&self, what: &str) -> String {
        let client = self.client.display();
        let console = self.console.display();
        format!("Updating {what} config in {client}\nUpdating {what} config in {console}\n")
    }

    /// Creates a client certificate and its key.
    pub(super) fn create_certificate(&self, name: &str) {
        let key = format!("{name}.key");
        let certificate = format!("{name}.crt");
        fs::write(self.dir().join(&key), rsa_key(name)).unwrap();
        let make = ["req", "-x509", "-subj", "/CN=client", "-key", &key, "-out", &certificate];
        openssl(self.dir(), &make);
    }

    pub(super) fn snapshot(&self) -> Vec<(String, Option<Vec<u8>>)> {
        let names = self.names();
        names.into_iter().map(|name| (name.clone(), fs::read(self.path(&name)).ok())).collect()
    }
}
