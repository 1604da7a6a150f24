//! `configure-pkcs11 --cluster-id` looks up a cluster's addresses in the emulated API, as it would at AWS.

use std::fs;
use std::path::PathBuf;

use serde_json::Value;
use tempfile::TempDir;
use testutils::environment::clean_command;
use testutils::process::{Exited, program_path, run, utf8};
use testutils::slot::unused_port;

use crate::client::{send, snapshot};
use crate::model::{Call, REGIONS};
use crate::service::Service;

/// A service, and a home directory with the packaged configuration.
struct Client {
    service: Service,
    home: TempDir,
}

impl Client {
    fn new() -> Self {
        Self::with_service_options(&[])
    }

    fn with_service_options(options: &[&str]) -> Self {
        let home = tempfile::tempdir().unwrap();
        let port = unused_port().to_string();
        let options = [&["--port", &port], options].concat();
        let service = Service::start_with(&home.path().join("account"), &options);
        let client = Self { service, home };
        fs::copy("config/cloudhsm-pkcs11.cfg", client.file()).unwrap();
        client
    }

    fn file(&self) -> PathBuf {
        self.home.path().join("cloudhsm-pkcs11.cfg")
    }

    /// Creates a cluster in us-east-1. Returns its id and the address of its HSM.
    fn create_cluster(&self) -> (String, String) {
        self.create_cluster_in("us-east-1")
    }

    fn create_cluster_in(&self, region: &str) -> (String, String) {
        let region = REGIONS.iter().position(|name| *name == region).unwrap();
        let clusters = || snapshot(&self.service.address).unwrap().clusters;
        let done =
            |call: Call| assert_eq!(send(&self.service.address, region, &call, ""), Some(Ok(())), "{call:?}");
        let before = clusters();
        done(Call::CreateCluster { region, source: None });
        let id = clusters().into_keys().find(|id| !before.contains_key(id)).unwrap();
        done(Call::CreateHsm { cluster: id.clone(), zone: 'a' });
        let address = clusters()[&id].hsms.values().next().unwrap().1.clone();
        (id, address)
    }

    /// Runs a configure tool on a new file, with no AWS variables but these.
    fn look_up(&self, tool: &str, words: &[&str], variables: &[(&str, &str)]) -> Exited {
        fs::copy("config/cloudhsm-pkcs11.cfg", self.file()).unwrap();
        let mut program = clean_command(program_path(tool));
        program.args(words).arg("--config").arg(self.file());
        program.args(["--endpoint", &format!("http://{}", self.service.address)]);
        run(program.envs(variables.iter().copied()), "")
    }

    /// Returns the first address in the file.
    fn configured_address(&self) -> String {
        let config: Value = serde_json::from_slice(&fs::read(self.file()).unwrap()).unwrap();
        config["clusters"][0]["cluster"]["servers"][0]["hostname"].as_str().unwrap().to_owned()
    }

    /// Returns the id and the first address of each cluster in the file, or the error.
    fn configure(&self, words: &[&str], variables: &[(&str, &str)]) -> Result<Vec<(String, String)>, String> {
        let mut program = clean_command(env!("CARGO_BIN_EXE_configure-pkcs11"));
        program.args(words).arg("--config").arg(self.file()).env_clear().envs(variables.iter().copied());
        program
            .env("AWS_ACCESS_KEY_ID", "any")
            .env("AWS_SECRET_ACCESS_KEY", "any")
            .env("HOME", self.home.path());
        let output =
            program.env("AWS_ENDPOINT_URL", format!("http://{}", self.service.address)).output().unwrap();
        if !output.status.success() {
            return Err(String::from_utf8(output.stderr).unwrap());
        }
        let config: Value = serde_json::from_slice(&fs::read(self.file()).unwrap()).unwrap();
        let text = |value: &Value| value.as_str().unwrap().to_owned();
        let clusters = config["clusters"].as_array().unwrap().iter().map(|entry| &entry["cluster"]);
        Ok(clusters.map(|one| (text(&one["cluster_id"]), text(&one["servers"][0]["hostname"]))).collect())
    }
}

#[test]
fn each_cluster_id_has_one_entry_with_its_own_addresses() {
    let client = Client::new();
    let [a, b, c] = [(); 3].map(|()| client.create_cluster());
    let add = |id: &str| client.configure(&["add-cluster", "--cluster-id", id], &[]).unwrap();
    assert_eq!(add(&a.0), std::slice::from_ref(&a));
    let both = [a.clone(), b.clone()];
    for id in [&b.0, &b.0, &a.0] {
        assert_eq!(add(id), both);
    }
    assert_eq!(client.configure(&["--cluster-id", &b.0, "--hsm-ca-cert", "/b.crt"], &[]).unwrap(), both);
    let config: Value = serde_json::from_slice(&fs::read(client.file()).unwrap()).unwrap();
    assert_eq!([0, 1].map(|at| config["clusters"][at]["cluster"]["hsm_ca_file"] == "/b.crt"), [false, true]);
    assert!(client.configure(&["--cluster-id", &c.0], &[]).unwrap_err().contains("several clusters"));
    assert_eq!(client.configure(&["remove-cluster", "--cluster-id", &a.0], &[]).unwrap(), [b]);
    assert_eq!(client.configure(&["--cluster-id", &c.0], &[]).unwrap(), [c]);
}

const CONFIG: &str = "# mine\n[default]\nregion = eu-west-1\ns3 =\n  region = ap-south-1\n\n\
    [profile  dev]\noutput = json\nregion=eu-west-2 # London\n[bare]\nregion = eu-west-3\n[profile both]\nregion = eu-west-3\n";

#[test]
fn the_region_is_found_as_the_aws_tools_find_it() {
    let client = Client::new();
    // The error names the region that was searched.
    let search = |words: &[&str], variables: &[(&str, &str)]| {
        client.configure(&[&["--cluster-id", "cluster-22222222222"], words].concat(), variables).unwrap_err()
    };
    assert!(search(&[], &[]).contains("no HSM in us-east-1;"));
    let home = client.home.path();
    fs::create_dir(home.join(".aws")).unwrap();
    fs::write(home.join(".aws/config"), CONFIG).unwrap();
    fs::write(home.join(".aws/credentials"), "[both]\nregion = eu-north-1\n").unwrap();
    fs::write(home.join("other"), "[profile default]\r\nregion = us-west-1\r\n").unwrap();
    for (variables, region) in [
        (&[][..], "eu-west-1"),
        (&[("AWS_PROFILE", "dev")], "eu-west-2"),
        (&[("AWS_PROFILE", "both")], "eu-north-1"),
        (&[("AWS_PROFILE", "bare")], "us-east-1"),
        (&[("AWS_CONFIG_FILE", "~/other")], "us-west-1"),
        (&[("AWS_REGION", ""), ("AWS_DEFAULT_REGION", "us-west-2"), ("AWS_PROFILE", "dev")], "us-west-2"),
        (&[("AWS_REGION", "us-east-2"), ("AWS_DEFAULT_REGION", "us-west-2")], "us-east-2"),
    ] {
        let error = search(&[], variables);
        assert!(error.contains(&format!("no HSM in {region};")), "{variables:?}: {error}");
    }
    assert!(search(&["--region", "sa-east-1"], &[("AWS_REGION", "us-east-2")]).contains("in sa-east-1;"));
    assert!(search(&[], &[("AWS_REGION", "Frankfurt")]).contains("is not the name of a region"));
}

#[test]
fn without_keys_every_tool_searches_the_region_that_is_named() {
    let client = Client::new();
    let (id, address) = client.create_cluster_in("us-west-2");
    for tool in ["cli", "pkcs11", "jce", "dyn", "openssl-provider"] {
        let words = ["--cluster-id", &id, "--region", "us-west-2"];
        client.look_up(&format!("configure-{tool}"), &words, &[]).with_code(0);
        assert_eq!(client.configured_address(), address, "{tool}");
    }

    let profile = client.home.path().join("profile");
    fs::write(&profile, "[default]\nregion = us-west-2\n").unwrap();
    for variables in [
        &[("AWS_REGION", "us-west-2")][..],
        &[("AWS_CONFIG_FILE", utf8(&profile))],
        &[("AWS_DEFAULT_REGION", "us-west-2"), ("AWS_ACCESS_KEY_ID", ""), ("AWS_SECRET_ACCESS_KEY", "")],
    ] {
        client.look_up("configure-cli", &["add-cluster", "--cluster-id", &id], variables).with_code(0);
        assert!(fs::read_to_string(client.file()).unwrap().contains(&address), "{variables:?}");
    }

    for (variables, region) in [(&[][..], "us-east-1"), (&[("AWS_REGION", "eu-west-1")], "eu-west-1")] {
        let error = client.look_up("configure-cli", &["--cluster-id", &id], variables).with_code(1).stderr;
        assert!(error.contains(&format!("has no HSM in {region};")), "{error}");
    }
}

#[test]
fn without_keys_the_region_of_the_service_is_searched_first() {
    let client = Client::with_service_options(&["--region", "us-west-2"]);
    let (west, address) = client.create_cluster_in("us-west-2");
    for variables in [&[][..], &[("AWS_REGION", "eu-west-1")]] {
        client.look_up("configure-cli", &["--cluster-id", &west], variables).with_code(0);
        assert_eq!(client.configured_address(), address, "{variables:?}");
    }

    // With keys, only the region that is named is searched.
    let keys = [("AWS_REGION", "eu-west-1"), ("AWS_ACCESS_KEY_ID", "any"), ("AWS_SECRET_ACCESS_KEY", "any")];
    client.look_up("configure-cli", &["--cluster-id", &west], &keys).with_code(1);

    let (east, address) = client.create_cluster_in("us-east-1");
    client.look_up("configure-cli", &["--cluster-id", &east, "--region", "us-east-1"], &[]).with_code(0);
    assert_eq!(client.configured_address(), address);
}
