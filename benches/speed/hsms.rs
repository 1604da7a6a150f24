//! A fixture: an activated cluster with one crypto user, in a real `hsmd` process.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use client::cluster::{Cluster, Dial, PreparedRequest};
use client::interrupt::Interrupt;
use files::config::Config;
use futures_util::future::join_all;
use protocol::key::{GenerateKey, KeySpec, Template};
use protocol::session::Login;
use protocol::user::UserType;
use protocol::{Operation, Secret};
use serde_json::Value;
use tempfile::TempDir;
use wire::Limits;

use super::process::{Background, output, run};
use super::subject;

/// The CO's password.
pub(crate) const PASSWORD: &str = "officerpw1";

/// The number of concurrent clients that generate keys.
const CLIENTS: usize = 50;

const ACTIVATE: &str = "\
loginHSM PRECO admin password
changePswd PRECO admin officerpw1
y
createUser CU alice alicepw1
y
";

/// A cluster that runs until it is dropped.
pub(crate) struct Hsms {
    // Declared first, so that the process is killed before its directory is removed.
    pub(crate) daemon: Background,
    directory: TempDir,
}

impl Hsms {
    /// Starts the HSMs in one `hsmd run` process. `net` is the second octet of their addresses.
    pub(crate) fn start(nodes: u8, net: u8) -> Self {
        let directory = directory();
        let cluster = directory.path().join("cluster");
        let nodes_text = nodes.to_string();
        let net_text = format!("127.{net}.0.0");
        let init = ["cluster", "init", "--nodes", &nodes_text, "--net", &net_text, "--dir"];
        run(subject::program("hsmd").args(init).arg(&cluster));
        // Replication would copy the keys whose copying is being measured.
        (0..nodes).for_each(|node| disable_replication(&cluster.join(format!("hsm{node}/hsmd.json"))));
        let daemon = Background::start(subject::program("hsmd").arg("run").arg(&cluster));
        run(subject::program("hsmd").arg("wait").arg(&cluster));
        let hsms = Self { daemon, directory };
        let script = hsms.path().join("activate.txt");
        fs::write(&script, ACTIVATE).unwrap();
        run(hsms.console().arg("-f").arg(script));
        hsms
    }

    /// Returns a directory on the same disk as the HSMs.
    pub(crate) fn path(&self) -> &Path {
        self.directory.path()
    }

    /// Returns a console command for this cluster.
    pub(crate) fn console(&self) -> Command {
        let mut console = subject::program("cloudhsm_mgmt_util");
        console.arg(self.config());
        console
    }

    /// Returns the connection settings of each HSM.
    pub(crate) fn dials(&self) -> Vec<Dial> {
        let config = Config::load(&self.config()).unwrap();
        config.servers().map(|server| Dial::new(server).unwrap()).collect()
    }

    /// Connects, and logs in as the crypto user.
    pub(crate) async fn alice(&self) -> Cluster {
        self.log_in(UserType::Cu, "alice", "alicepw1").await
    }

    /// Connects, and logs in as the CO.
    pub(crate) async fn officer(&self) -> Cluster {
        self.log_in(UserType::Co, "admin", PASSWORD).await
    }

    async fn log_in(&self, user_type: UserType, name: &str, password: &str) -> Cluster {
        let mut cluster = Cluster::new(self.dials(), Limits::default(), Interrupt::default());
        cluster.open(&cluster.server_numbers(), |_| (), |_, _| ()).await;
        let password = Secret::new(password.to_owned());
        send(&mut cluster, Login { user_type, name: name.to_owned(), password, second_factor: None }).await;
        cluster
    }

    fn config(&self) -> PathBuf {
        self.path().join("cluster/cloudhsm_mgmt_util.cfg")
    }
}

fn disable_replication(settings: &Path) {
    let mut json: Value = serde_json::from_slice(&fs::read(settings).unwrap()).unwrap();
    json["follow_keys_seconds"] = Value::Null;
    fs::write(settings, json.to_string()).unwrap();
}

/// Runs an operation on server 0, and panics if it fails.
pub(crate) async fn send<O: Operation>(cluster: &mut Cluster, operation: O) -> O::Reply {
    let request = PreparedRequest::new(operation).unwrap();
    let Some(Ok(reply)) = cluster.execute(&[0], &request).await.pop() else { panic!("not done") };
    reply
}

/// Generates `count` keys for the crypto user on server 0.
pub(crate) async fn add_keys(hsms: &Hsms, count: usize, template: &Template) {
    let mut clients = join_all((0..CLIENTS).map(|_| hsms.alice())).await;
    let clients_done = clients.iter_mut().enumerate().map(async |(client, cluster)| {
        for _ in (client..count).step_by(CLIENTS) {
            let spec = KeySpec::Aes { bytes: 32 };
            send(cluster, GenerateKey { spec, template: template.clone() }).await;
        }
    });
    join_all(clients_done).await;
}

/// Creates a temporary directory on a real disk. The system's default may be in memory.
pub(crate) fn directory() -> TempDir {
    tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap()
}

/// Runs commands in the console, and returns its output.
pub(crate) fn session(console: &mut Command, commands: &[&str]) -> String {
    output(console.args(commands.iter().flat_map(|command| ["-c", command])))
}
