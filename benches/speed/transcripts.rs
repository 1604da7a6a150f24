//! Times one `check` of many transcripts, each on a new cluster.

use std::fs;

use super::hsms::directory;
use super::process::{is_installed, run};
use super::rounds::{Comparison, Row, time_each};
use super::soft_hsm::{REQUIRED, SoftHsm};
use super::subject;

const WHAT: &str = "`check` of 200 copies of examples/runbook.transcript";

const COPIES: u32 = 200;

pub(crate) fn compare() -> Vec<Row> {
    if !is_installed("softhsm2-util") || SoftHsm::new().is_none() {
        return vec![Row::Skipped { what: WHAT, missing: REQUIRED }];
    }
    let copies = directory();
    for copy in 0..COPIES {
        let path = copies.path().join(format!("{copy}.transcript"));
        fs::write(path, include_str!("../../examples/runbook.transcript")).unwrap();
    }
    let check =
        || run(subject::program("cloudhsm_mgmt_util").args(["check", "--dev", "2"]).arg(copies.path()));
    let theirs = || time_each(COPIES, || drop(SoftHsm::new())) * COPIES;
    let peer = "200 \u{d7} `softhsm2-util --init-token`";
    vec![Comparison { what: WHAT, peer, budget: None, rounds: 5 }.run(|| time_each(1, check), theirs)]
}
