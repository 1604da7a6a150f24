//! `--rehearse` predicts the real run, and cannot change the real cluster.

mod approvals;
mod cli;
mod isolation;
mod prediction;
mod random;
mod report;

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::process::Command;
use std::time::SystemTime;

use testutils::cluster::Cluster;
use testutils::process::{Exited, run};

use crate::hints::followed_hints::shell;

const CONSOLE: &str = "cloudhsm_mgmt_util cluster --yes";
const OFFICER: &str = "loginHSM CO admin password1\n";
const ALICE: &str = "loginHSM CU alice password1\n";
const KMU_ALICE: &str = "loginHSM -u CU -s alice -p password1\n";

/// Runs a line beside the directory `cluster`, with `input` on its standard input and `tmp` for temporary files.
fn feed(cluster: &Cluster, line: &str, input: &str) -> Exited {
    run(&mut command(cluster, line), input)
}

fn command(cluster: &Cluster, line: &str) -> Command {
    shell(&format!("mkdir -p tmp; export TMPDIR=$PWD/tmp; {line}"), &cluster.path(".."))
}

/// Returns the mode, time and content of everything in the working directory, except for `cluster` and `tmp`.
fn files_beside(cluster: &Cluster) -> BTreeMap<String, (u32, SystemTime, Vec<u8>)> {
    let describe = |entry: fs::DirEntry| {
        let metadata = entry.metadata().unwrap();
        let content = fs::read(entry.path()).unwrap_or_default();
        (entry.file_name().into_string().unwrap(), (metadata.mode(), metadata.modified().unwrap(), content))
    };
    let entries = fs::read_dir(cluster.path("..")).unwrap().map(Result::unwrap).map(describe);
    entries.filter(|(name, _)| name != "cluster" && name != "tmp").collect()
}

/// Returns the lines that follow the first line of the report.
fn changes(stderr: &str) -> Vec<&str> {
    let (_, report) = stderr.split_once("End of the rehearsal.").expect(stderr);
    report.lines().skip(1).map(str::trim).collect()
}
