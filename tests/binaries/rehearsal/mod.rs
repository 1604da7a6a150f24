//! `--rehearse` predicts the real run, and cannot change the real cluster.

mod isolation;
mod prediction;
mod report;

use testutils::cluster::Cluster;
use testutils::process::{Exited, run};

use crate::hints::followed_hints::shell;

const OFFICER: &str = "loginHSM CO admin password1\n";
const ALICE: &str = "loginHSM CU alice password1\n";
const KMU_ALICE: &str = "loginHSM -u CU -s alice -p password1\n";

/// Runs a line beside the directory `cluster`, with `input` on its standard input and `tmp` for temporary files.
fn feed(cluster: &Cluster, line: &str, input: &str) -> Exited {
    let line = format!("mkdir -p tmp; export TMPDIR=$PWD/tmp; {line}");
    run(&mut shell(&line, &cluster.path("..")), input)
}

/// Returns the lines that follow the first line of the report.
fn changes(stderr: &str) -> Vec<&str> {
    let (_, report) = stderr.split_once("End of the rehearsal.").expect(stderr);
    report.lines().skip(1).map(str::trim).collect()
}
