//! The HSMs as processes.

use std::fs::{self, File};
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex};

use testutils::cluster::Cluster;
use testutils::environment::clean_command;
use testutils::process::{Process, utf8};

/// One HSM and its process.
pub(crate) struct Node {
    number: u32,
    cluster: Arc<Cluster>,
    process: Mutex<Option<Process>>,
    /// Counts the beginnings and ends of faults, so it is odd while the HSM need not respond.
    fault_count: AtomicU32,
    /// The HSM's directory, if that is a small file system of its own.
    small_disk: Option<PathBuf>,
    log: Mutex<String>,
}

/// The resources of a process.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Usage {
    pub(crate) resident_kb: u64,
    pub(crate) files: u64,
}

impl Node {
    pub(crate) fn start(cluster: &Arc<Cluster>, number: u32, small_disk: Option<PathBuf>) -> Self {
        let process = Mutex::new(Some(cluster.run_hsm(number)));
        let fault_count = AtomicU32::new(0);
        let log = Mutex::default();
        Self { number, cluster: Arc::clone(cluster), process, fault_count, small_disk, log }
    }

    pub(crate) fn directory(&self) -> PathBuf {
        self.cluster.path(&format!("hsm{}", self.number))
    }

    pub(crate) fn has_small_disk(&self) -> bool {
        self.small_disk.is_some()
    }

    /// Runs a function that injects a fault. Meanwhile the HSM need not respond.
    pub(crate) fn during_fault<T>(&self, disturb: impl FnOnce() -> T) -> T {
        self.fault_count.fetch_add(1, Ordering::SeqCst);
        let done = disturb();
        self.fault_count.fetch_add(1, Ordering::SeqCst);
        done
    }

    /// Returns a number that changes with each fault; `None` during one.
    pub(crate) fn fault_epoch(&self) -> Option<u32> {
        Some(self.fault_count.load(Ordering::SeqCst)).filter(|count| count % 2 == 0)
    }

    pub(crate) fn signal(&self, name: &str) {
        self.process.lock().unwrap().as_ref().unwrap().signal(name);
    }

    /// Ends the process with this signal.
    pub(crate) fn end(&self, signal: &str) {
        let mut process = self.process.lock().unwrap().take().unwrap();
        process.signal(signal);
        let exited = process.wait();
        assert!(signal == "-KILL" || exited.code == Some(0), "{:?}: {}", exited.code, exited.stderr);
        self.log.lock().unwrap().push_str(&exited.stderr);
    }

    pub(crate) fn start_again(&self) {
        *self.process.lock().unwrap() = Some(self.cluster.run_hsm(self.number));
    }

    /// Returns everything that the HSM has logged.
    pub(crate) fn log(&self) -> String {
        let process = self.process.lock().unwrap();
        self.log.lock().unwrap().clone() + &process.as_ref().map(Process::log).unwrap_or_default()
    }

    /// Returns the process's resources; `None` if it is not running.
    pub(crate) fn usage(&self) -> Option<Usage> {
        let process = self.process.lock().unwrap();
        let proc = PathBuf::from(format!("/proc/{}", process.as_ref()?.id()));
        let status = fs::read_to_string(proc.join("status")).ok()?;
        // Anonymous memory only, without the pages of the executable.
        let line = status.lines().find(|line| line.starts_with("RssAnon:"))?;
        let resident_kb = line.split_whitespace().nth(1)?.parse().ok()?;
        let files = u64::try_from(fs::read_dir(proc.join("fd")).ok()?.count()).unwrap();
        Some(Usage { resident_kb, files })
    }

    /// Returns the size of the store in bytes.
    pub(crate) fn store(&self) -> u64 {
        fs::metadata(self.directory().join("hsm.redb")).map(|metadata| metadata.len()).unwrap_or_default()
    }

    /// Keeps the HSM's disk full while a function runs.
    pub(crate) fn without_space(&self, meanwhile: impl FnOnce()) {
        let filler = self.small_disk.as_ref().unwrap().join("filler");
        fill(&filler);
        meanwhile();
        fs::remove_file(&filler).unwrap();
    }
}

/// Writes to a file until the disk is full.
fn fill(path: &Path) {
    let mut file = File::create(path).unwrap();
    for size in [1024 * 1024, 4096] {
        while file.write_all(&vec![7; size]).is_ok() {}
    }
}

/// Moves an HSM's directory to a file system of its own. Returns `None` if this process may not mount one.
pub(crate) fn on_small_disk(directory: &Path, mebibytes: usize) -> Option<PathBuf> {
    let kept = directory.with_extension("kept");
    fs::rename(directory, &kept).unwrap();
    fs::create_dir(directory).unwrap();
    let options = format!("size={mebibytes}m,mode=700");
    let mounted = run(clean_command("mount").args(["-t", "tmpfs", "-o", &options, "tmpfs", utf8(directory)]));
    if mounted {
        assert!(run(clean_command("cp").args(["-a", utf8(&kept.join(".")), utf8(directory)])));
        return Some(directory.to_owned());
    }
    fs::remove_dir(directory).unwrap();
    fs::rename(&kept, directory).unwrap();
    None
}

pub(crate) fn run(command: &mut Command) -> bool {
    command.output().is_ok_and(|output| output.status.success())
}
