//! Times one `check` of many transcripts, each on a new cluster, and one of a transcript with long output.

use std::fs;

use super::hsms::directory;
use super::process::{is_installed, output, run};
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

/// Both run the same commands, so the ratio shows what the comparison costs.
pub(crate) fn compare_with_record() -> Vec<Row> {
    let home = directory();
    let script = home.path().join("script");
    let transcript = home.path().join("transcript");
    fs::write(&script, "listUsers\ngetHSMInfo\n".repeat(20)).unwrap();
    let record =
        || output(subject::program("cloudhsm_mgmt_util").args(["record", "--dev", "3"]).arg(&script));
    fs::write(&transcript, record()).unwrap();
    let check = || run(subject::program("cloudhsm_mgmt_util").arg("check").arg(&transcript));
    let what = "`check` of 20 rounds of `listUsers` and `getHSMInfo` on three HSMs";
    let comparison = Comparison { what, peer: "`record` of the same", budget: Some(2.0), rounds: 9 };
    vec![comparison.run(|| time_each(5, check), || time_each(5, || drop(record())))]
}
