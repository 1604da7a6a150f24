//! A cluster directory whose addresses no other test uses.

mod running;

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use hsmd::storage::settings::HashCost;
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::background::BackgroundDaemons;
use crate::process::{Exited, PROMPT, Process, console, hsmd, run, utf8};
pub use crate::slot::unused_net;

/// The password of `admin` once a cluster is activated.
pub const CO_PASSWORD: &str = "officer123";

/// The password of every user of a [populated](Cluster::populated) cluster.
pub const PASSWORD: &str = "password1";

/// A cluster created by `hsmd cluster init`. Dropping it removes its directory.
pub struct Cluster {
    /// The HSMs that the cluster runs itself, by node. As the first field, they end before the directory is removed.
    daemons: BTreeMap<u32, Process>,
    background: BackgroundDaemons,
    home: TempDir,
    /// The first three octets of the HSMs' addresses.
    net: String,
    pub port: u16,
    nodes: u32,
}

impl Cluster {
    pub fn new(nodes: u32) -> Self {
        let (net, port) = unused_net();
        Self::init(net, port, nodes, &[]).with_test_settings()
    }

    /// Creates a cluster on AWS's port, 2225.
    pub fn on_default_port(nodes: u32) -> Self {
        Self::init(unused_net().0, 2225, nodes, &[]).with_test_settings()
    }

    /// Creates a clone from a backup, with its own addresses and the default settings.
    pub fn clone_of(backup: &Path, nodes: u32) -> Self {
        let (net, port) = unused_net();
        Self::init(net, port, nodes, &["--from-backup", utf8(backup)])
    }

    /// Creates a clone of the first HSM as it is now, on the same port.
    pub fn cloned(&self, nodes: u32) -> Self {
        let directory = tempfile::tempdir().unwrap();
        let backup = directory.path().join("backup");
        run(&mut hsmd(&["backup", utf8(&self.path("hsm0")), "--out", utf8(&backup)]), "").with_code(0);
        Self::init(unused_net().0, self.port, nodes, &["--from-backup", utf8(&backup)]).with_test_settings()
    }

    fn init(net: String, port: u16, nodes: u32, options: &[&str]) -> Self {
        let home = tempfile::tempdir().unwrap();
        let background = BackgroundDaemons::below(home.path());
        let cluster = Self { daemons: BTreeMap::new(), background, home, net, port, nodes };
        let net = format!("{}.0", cluster.net);
        let port = port.to_string();
        let nodes = nodes.to_string();
        let mut init = hsmd(&["cluster", "init", "--nodes", &nodes, "--net", &net, "--port", &port]);
        run(init.args(["--dir", utf8(&cluster.path(""))]).args(options), "").with_code(0);
        cluster
    }

    fn with_test_settings(self) -> Self {
        // Without replication, an HSM changes only when the test changes it.
        self.set_replication_interval(None);
        self.hash_passwords(HashCost::LEAST);
        self
    }

    /// Creates a cluster whose `admin` is a CO.
    pub fn activated(nodes: u32) -> Self {
        Self::activated_with(nodes, HashCost::LEAST)
    }

    /// Creates an activated cluster that hashes passwords at this cost.
    pub fn activated_with(nodes: u32, password_hash: HashCost) -> Self {
        let cluster = Self::new(nodes);
        cluster.hash_passwords(password_hash);
        let daemon = cluster.run();
        let activation = format!("loginHSM PRECO admin password\nchangePswd PRECO admin {CO_PASSWORD}\ny\n");
        cluster.play(&activation).with_code(0);
        daemon.signal("-TERM");
        daemon.end().with_code(0);
        cluster
    }

    /// Returns the path of a file in the cluster's directory, or of the directory itself if the name is empty.
    pub fn path(&self, name: &str) -> PathBuf {
        let directory = self.home.path().join("cluster");
        if name.is_empty() { directory } else { directory.join(name) }
    }

    pub fn config(&self) -> PathBuf {
        self.path("cloudhsm_mgmt_util.cfg")
    }

    /// Moves the configuration files out of the cluster's directory, and leaves links. The clients then know only what
    /// the files say, as on another host.
    pub fn move_configs_out(&self) {
        for name in ["cloudhsm_mgmt_util.cfg", "cloudhsm-pkcs11.cfg"] {
            let outside = self.path("..").join(name);
            fs::rename(self.path(name), &outside).unwrap();
            std::os::unix::fs::symlink(outside, self.path(name)).unwrap();
        }
    }

    /// Writes a `cloudhsm_client.cfg` that names this HSM.
    pub fn write_client_config(&self, node: u32, minimum_nodes: u32) -> PathBuf {
        let ca = self.path("customerCA.crt");
        let client = json!({
            "client": { "create_object_minimum_nodes": minimum_nodes, "e2e_owner_crt_path": ca },
            "server": { "hostname": self.address(node), "port": self.port },
            "loadbalance": { "enable": "yes" },
        });
        let config = self.path("cloudhsm_client.cfg");
        fs::write(&config, client.to_string()).unwrap();
        config
    }

    pub fn address(&self, node: u32) -> String {
        format!("{}.{}", self.net, node + 1)
    }

    /// Starts `hsmd run` for the whole cluster, and waits until it is ready.
    pub fn run(&self) -> Process {
        self.run_in("")
    }

    /// Starts `hsmd run` for one HSM, and waits until it is ready.
    pub fn run_hsm(&self, node: u32) -> Process {
        self.run_in(&format!("hsm{node}"))
    }

    /// Returns the daemons that `hsmd start` has started in or beside the cluster's directory.
    pub fn background(&self) -> &BackgroundDaemons {
        &self.background
    }

    /// Runs the console with these commands as its standard input.
    pub fn play(&self, commands: &str) -> Exited {
        run(&mut console(&[utf8(&self.config())]), commands)
    }

    /// Starts the console, and waits for its first prompt.
    pub fn at_prompt(&self) -> Process {
        let mut console = Process::start(&mut console(&[utf8(&self.config())]));
        console.wait_for(PROMPT);
        console
    }

    /// Starts the console, and logs `admin` in on every HSM.
    pub fn logged_in(&self) -> Process {
        let mut console = self.at_prompt();
        let response = console.command(&format!("loginHSM CO admin {CO_PASSWORD}"));
        assert_eq!(response.matches("loginHSM success").count(), self.nodes as usize, "{response}");
        console
    }

    /// Sets a key for every server in the console's configuration.
    pub fn configure(&self, key: &str, value: &str) {
        let mut config: Value = serde_json::from_slice(&fs::read(self.config()).unwrap()).unwrap();
        for server in config["servers"].as_array_mut().unwrap() {
            server[key] = value.into();
        }
        fs::write(self.config(), config.to_string()).unwrap();
    }

    /// Edits the cluster's entry in the configuration of the PKCS #11 library and `cloudhsm-cli`.
    pub fn configure_applications(&self, change: impl FnOnce(&mut Value)) {
        let path = self.path("cloudhsm-pkcs11.cfg");
        let mut config: Value = serde_json::from_slice(&fs::read(&path).unwrap()).unwrap();
        change(&mut config["clusters"][0]["cluster"]);
        fs::write(path, config.to_string()).unwrap();
    }

    /// Returns the servers in the console's configuration.
    pub fn servers(&self) -> Vec<Value> {
        let config: Value = serde_json::from_slice(&fs::read(self.config()).unwrap()).unwrap();
        config["servers"].as_array().unwrap().clone()
    }

    /// Replaces the servers in the console's configuration.
    pub fn write_servers(&self, servers: &[Value]) {
        edit_servers(self, |all| *all = servers.to_vec());
    }

    /// Edits an HSM's settings.
    pub fn set(&self, node: u32, change: impl FnOnce(&mut Value)) {
        set(&self.path(&format!("hsm{node}")), change);
    }

    /// Sets the replication interval. `None` turns replication off.
    pub fn set_replication_interval(&self, seconds: Option<u32>) {
        self.set_everywhere("follow_keys_seconds", &json!(seconds));
    }

    /// Sets the cost at which the stopped HSMs hash new passwords.
    pub fn hash_passwords(&self, cost: HashCost) {
        self.set_everywhere("password_hash", &json!(cost));
    }

    fn set_everywhere(&self, name: &str, value: &Value) {
        (0..self.nodes).for_each(|node| self.set(node, |settings| settings[name] = value.clone()));
    }

    /// Replaces the addresses and paths in a program's output with those that the documentation uses.
    pub fn as_documented(&self, written: &str) -> String {
        let written = written.replace(utf8(&self.path("")), "/opt/cloudhsm/etc");
        let written = written.replace(&format!("port {}", self.port), "port 2225");
        written.replace(&format!("{}.", self.net), "10.0.0.")
    }

    fn run_in(&self, directory: &str) -> Process {
        let daemon = Process::start(&mut hsmd(&["run", utf8(&self.path(directory))]));
        daemon.wait_until_ready();
        daemon
    }
}

/// Edits the settings in an HSM's directory.
fn set(directory: &Path, change: impl FnOnce(&mut Value)) {
    let path = directory.join("hsmd.json");
    let mut settings: Value = serde_json::from_slice(&fs::read(&path).unwrap()).unwrap();
    change(&mut settings);
    fs::write(path, format!("{settings:#}")).unwrap();
}

/// Makes a stopped HSM hash new passwords at the lowest cost.
pub fn use_fast_password_hash(directory: &Path) {
    set(directory, |settings| settings["password_hash"] = json!(HashCost::LEAST));
}

/// Returns the users of each listing in the output, in the form `3 CU alice`.
pub fn listed_users(transcript: &str) -> Vec<Vec<String>> {
    transcript
        .split("Users on server ")
        .skip(1)
        .map(|listing| listing.lines().filter_map(user).collect())
        .collect()
}

/// Edits the servers in the console's configuration.
pub fn edit_servers(cluster: &Cluster, change: impl FnOnce(&mut Vec<Value>)) {
    let mut config: Value = serde_json::from_slice(&fs::read(cluster.config()).unwrap()).unwrap();
    change(config["servers"].as_array_mut().unwrap());
    fs::write(cluster.config(), config.to_string()).unwrap();
}

fn user(line: &str) -> Option<String> {
    let words: Vec<_> = line.split_whitespace().take(3).collect();
    words.first()?.parse::<u32>().ok().map(|_| words.join(" "))
}
