//! Times a rehearsal from start to exit, including its report, and the lookup of a label on full HSMs. Also measures
//! the memory of a backup.

use std::fs;

use protocol::key::{MAX_KEYS, Template};
use tokio::runtime::Runtime;

use super::hsms::{Hsms, PASSWORD, add_keys, session};
use super::memory::run_for_peak;
use super::process::run;
use super::rounds::{Comparison, Row, time_each};
use super::subject;

/// The commands of one session, which make its start and its login negligible.
const LINES: u32 = 2_000;

pub(crate) fn compare() -> Vec<Row> {
    let hsms = Hsms::start(3, 89);
    let runtime = Runtime::new().unwrap();
    let officer = format!("loginHSM CO admin {PASSWORD}");
    let copy_keys =
        || session(hsms.console().arg("--yes"), &[&officer, "server 0", "syncHSM 1", "syncHSM 2"]);

    runtime.block_on(add_keys(&hsms, 1, &Template { label: "payments".to_owned(), ..Template::default() }));
    copy_keys();
    let small = rehearsal(&hsms, "a rehearsal on three small HSMs, start to exit");

    let small_backup = backup_peak(&hsms, "small.backup");

    runtime.block_on(add_keys(&hsms, MAX_KEYS - 1, &Template::default()));
    copy_keys();
    let full = rehearsal(&hsms, "a rehearsal on three HSMs with 16,666 keys, start to exit");
    let what = "peak memory of a backup of three HSMs with 16,666 keys";
    let memory = Comparison { what, peer: "with one key", budget: None, rounds: 1 };
    vec![small, full, memory.sized(backup_peak(&hsms, "full.backup"), small_backup), label(&hsms)]
}

fn backup_peak(hsms: &Hsms, name: &str) -> u64 {
    let mut backup = subject::program("hsmd");
    let (peak, ended) =
        run_for_peak(backup.arg("backup").arg(hsms.path().join("cluster")).arg(hsms.path().join(name)));
    assert!(ended.status.success(), "{ended:?}");
    peak
}

fn rehearsal(hsms: &Hsms, what: &'static str) -> Row {
    let backup = hsms.path().join("backup");
    let rehearse = || run(hsms.console().args(["--rehearse", "-c", "listUsers"]));
    let back_up = || {
        run(subject::program("hsmd").arg("backup").arg(hsms.path().join("cluster")).arg(&backup));
        fs::remove_file(&backup).unwrap();
    };
    let comparison = Comparison { what, peer: "`hsmd backup` of the cluster", budget: None, rounds: 9 };
    comparison.run(|| time_each(1, rehearse), || time_each(1, back_up))
}

fn label(hsms: &Hsms) -> Row {
    let time = |key: &str| {
        let lines = format!("getAttribute {key} 3\n").repeat(usize::try_from(LINES).unwrap());
        let script = hsms.path().join(key);
        fs::write(&script, format!("loginHSM CU alice alicepw1\n{lines}")).unwrap();
        time_each(1, || run(hsms.console().arg("-f").arg(&script))) / LINES
    };
    let what = "`getAttribute` by label, among 16,666 keys";
    Comparison { what, peer: "by handle", budget: Some(2.5), rounds: 9 }
        .run(|| time("payments"), || time("6"))
}
