//! If a session does not start, `check` and `record` give the cause and the remedy that the console gives.

use std::fs;

use testutils::cluster::Cluster;
use testutils::process::{Exited, console, run};

use super::page::assert_has;

fn on_stopped(cluster: &Cluster, arguments: &str, input: &str) -> Exited {
    run(console(&[]).args(arguments.split(' ')).current_dir(cluster.path("..")), input)
}

#[test]
fn the_consoles_explanation_is_given_once_for_a_run() {
    let cluster = Cluster::activated(2);
    let explanation = on_stopped(&cluster, "cluster", "").with_code(3).stderr;
    assert_has(&explanation, "`hsmd start ");
    fs::write(cluster.path("../a.transcript"), "aws-cloudhsm>listUsers\n").unwrap();
    fs::write(cluster.path("../b.md"), "```\nCommand: listUsers\n```\n").unwrap();

    for arguments in [
        "record --config cluster",
        "check --config cluster b.md",
        "check --config cluster --on-error continue a.transcript b.md a.transcript",
        "check --config cluster --update a.transcript",
    ] {
        let log = on_stopped(&cluster, arguments, "listUsers\n").with_code(1).stderr;
        assert_eq!(log.matches(&explanation).count(), 1, "{arguments}: {log}");
    }
}

#[test]
fn a_file_that_expects_the_failure_passes_in_silence() {
    let cluster = Cluster::activated(1);
    let shown = on_stopped(&cluster, "cluster", "").with_code(3).stdout;
    fs::write(cluster.path("../a.transcript"), shown).unwrap();

    let passed = on_stopped(&cluster, "check --config cluster a.transcript", "").with_code(0);

    assert_eq!(passed.stderr, "");
}

#[test]
fn an_expected_failure_is_not_given_as_the_cause_of_another_difference() {
    let cluster = Cluster::activated(1);
    let script = "#! server 0 is down\n#! tool cloudhsm_mgmt_util\nlistUsers\n#! server 0 is back\n\
        #! tool key_mgmt_util\nlistUsers\n";
    let recorded = on_stopped(&cluster, "record --dev 1", script);
    assert_has(&recorded.stderr, "cannot be reached");
    fs::write(cluster.path("../a.transcript"), recorded.stdout.replace("app_user", "other")).unwrap();

    let log = on_stopped(&cluster, "check a.transcript", "").with_code(1).stderr;

    assert!(!log.contains("cannot be reached"), "{log}");
}
