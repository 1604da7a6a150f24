//! A working directory in which a cluster's owner runs the programs and openssl.

use std::collections::BTreeMap;
use std::fs;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::{Output, Stdio};

use tempfile::TempDir;
use testutils::environment::clean_command;
use testutils::process::{Process, hsmd};
use testutils::slot::unused_port;

pub(crate) struct Fixture {
    dir: TempDir,
    /// The cluster's ID, which prefixes the files for its owner.
    pub(crate) id: String,
    pub(crate) port: u16,
}

impl Fixture {
    pub(crate) fn empty() -> Self {
        Self { dir: tempfile::tempdir().unwrap(), id: String::new(), port: unused_port() }
    }

    /// Creates an uninitialized cluster in the directory `D`.
    pub(crate) fn with_csr(nodes: u32) -> Self {
        let mut fixture = Self::empty();
        let nodes = nodes.to_string();
        let port = fixture.port.to_string();
        let init = ["cluster", "init", "--csr", "--dir", "D", "--nodes", &nodes, "--port", &port];
        let created = succeeded(&fixture.hsmd(&init));
        let csr = fs::read_dir(fixture.path("D")).unwrap().find_map(|entry| {
            let name = entry.unwrap().file_name().into_string().unwrap();
            name.strip_suffix("_ClusterCsr.csr").map(str::to_owned)
        });
        fixture.id = csr.unwrap();
        assert!(created.contains(&format!("Sign D/{}_ClusterCsr.csr", fixture.id)), "{created}");
        fixture
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    /// Returns the path of one of the files that the cluster wrote for its owner.
    pub(crate) fn owner_file(&self, name: &str) -> String {
        format!("D/{}_{name}", self.id)
    }

    pub(crate) fn write(&self, name: &str, text: &str) {
        fs::write(self.path(name), text).unwrap();
    }

    /// Runs openssl with whitespace-separated arguments.
    pub(crate) fn openssl(&self, words: &str) -> String {
        let mut command = clean_command("openssl");
        succeeded(&command.args(words.split_whitespace()).current_dir(self.dir.path()).output().unwrap())
    }

    pub(crate) fn hsmd(&self, arguments: &[&str]) -> Output {
        let mut command = clean_command(env!("CARGO_BIN_EXE_hsmd"));
        command.args(arguments).current_dir(self.dir.path()).output().unwrap()
    }

    /// Runs a program that must succeed, and returns its output.
    pub(crate) fn program(&self, path: &str, words: &str) -> String {
        succeeded(&clean_command(path).args(words.split(' ')).current_dir(self.dir.path()).output().unwrap())
    }

    /// Runs `hsmd cluster initialize`, and returns its error message on failure.
    pub(crate) fn initialize(&self, signed: &str, anchor: &str) -> Result<(), String> {
        let arguments =
            ["cluster", "initialize", "--dir", "D", "--signed-cert", signed, "--trust-anchor", anchor];
        let output = self.hsmd(&arguments);
        if output.status.success() {
            return Ok(());
        }
        let reason = String::from_utf8(output.stderr).unwrap();
        Err(reason.trim_end().trim_start_matches("hsmd: ").to_owned())
    }

    /// Starts the cluster, and waits until it is ready.
    pub(crate) fn run(&self, dir: &str) -> Daemon {
        let daemon = Process::start(hsmd(&["run", dir]).current_dir(self.dir.path()));
        daemon.wait_until_ready();
        Daemon(daemon)
    }

    /// Runs the console, and returns its output after and before the first prompt.
    pub(crate) fn console(&self, config: &str, lines: &str) -> (String, String) {
        let mut command = clean_command(env!("CARGO_BIN_EXE_cloudhsm_mgmt_util"));
        command.arg(config).current_dir(self.dir.path()).stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut child = command.spawn().unwrap();
        child.stdin.take().unwrap().write_all(lines.as_bytes()).unwrap();
        let output = String::from_utf8(child.wait_with_output().unwrap().stdout).unwrap();
        let (banner, session) = output.split_once("aws-cloudhsm>").unwrap();
        (session.to_owned(), banner.to_owned())
    }

    /// Returns every file under `D` except the stores, which change when they are opened.
    pub(crate) fn contents(&self) -> BTreeMap<PathBuf, Vec<u8>> {
        let mut contents = BTreeMap::new();
        collect(&self.path("D"), &mut contents);
        contents
    }
}

fn collect(dir: &Path, contents: &mut BTreeMap<PathBuf, Vec<u8>>) {
    for entry in fs::read_dir(dir).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            collect(&path, contents);
        } else if path.extension().is_none_or(|extension| extension != "redb") {
            contents.insert(path.clone(), fs::read(path).unwrap());
        }
    }
}

fn succeeded(output: &Output) -> String {
    let out = String::from_utf8_lossy(&output.stdout);
    let err = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{out}{err}");
    out.into_owned()
}

/// A running `hsmd`. Dropping it stops it.
pub(crate) struct Daemon(Process);

impl Drop for Daemon {
    fn drop(&mut self) {
        self.0.signal("-TERM");
        self.0.wait();
    }
}
