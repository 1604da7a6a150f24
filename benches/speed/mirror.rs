//! Times the nightly job that keeps a clone of a full HSM a mirror, and `hsmd audit --brief` on that HSM's log.

use std::time::Duration;

use protocol::key::{MAX_KEYS, Template};
use tokio::runtime::Runtime;

use super::hsms::{Hsms, PASSWORD, add_keys, session};
use super::process::{Background, run};
use super::rounds::{Comparison, Row, time_each};
use super::subject;

pub(crate) fn compare() -> Vec<Row> {
    let hsms = Hsms::start(1, 87);
    Runtime::new().unwrap().block_on(add_keys(&hsms, MAX_KEYS, &Template::default()));
    [audit(&hsms)].into_iter().chain(mirror(&hsms)).collect()
}

fn audit(hsms: &Hsms) -> Row {
    let time = |options: &[&str]| -> Duration {
        let cluster = hsms.path().join("cluster");
        time_each(1, || run(subject::program("hsmd").arg("audit").arg(&cluster).args(options)))
    };
    let what = "`hsmd audit --brief` after 16,666 keys were generated";
    Comparison { what, peer: "`hsmd audit`", budget: None, rounds: 9 }
        .run(|| time(&["--brief"]), || time(&[]))
}

fn mirror(hsms: &Hsms) -> [Row; 2] {
    let [cluster, clone] = ["cluster", "clone"].map(|name| hsms.path().join(name));
    run(subject::program("hsmd").args(["cluster", "clone", "--net", "127.86.0.0"]).args([&cluster, &clone]));
    let _daemon = Background::start(subject::program("hsmd").arg("run").arg(&clone));
    run(subject::program("hsmd").arg("wait").arg(&clone));

    let login = format!("loginHSM CO admin {PASSWORD}");
    let time = |lines: &[&str]| -> Duration {
        let console = || subject::program("cloudhsm_mgmt_util");
        time_each(1, || drop(session(console().args([&cluster, &clone]).arg("--yes"), lines)))
    };
    let compare = |what, lines: &[&str]| {
        Comparison { what, peer: "`compareHSM`", budget: None, rounds: 15 }
            .run(|| time(lines), || time(&[&login, "compareHSM"]))
    };
    [
        compare(
            "`syncHSM all -delete` with nothing to do among 16,666 keys, start to exit",
            &[&login, "server 0", "syncHSM all -delete"],
        ),
        compare("the same with `-from 0`", &[&login, "syncHSM all -from 0 -delete"]),
    ]
}
