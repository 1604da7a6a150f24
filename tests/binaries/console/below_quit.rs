//! On a lasting cluster, a session below `quit` does not run, and a warning says so.

use std::fs;

use testutils::cluster::Cluster;
use testutils::process::{Exited, Process, console, run, utf8};

use crate::hints::followed_hints::shell;

const SECOND_SESSION: &str = "#! tool key_mgmt_util\nlistUsers\n";
const WARNING: &str = "warning: the session that begins here does not run";

/// Saves the file `script` beside the cluster, and runs a line there.
fn play(cluster: &Cluster, script: &str, line: &str) -> Exited {
    fs::write(cluster.path("../script"), script).unwrap();
    run(&mut shell(line, &cluster.path("..")), "").with_code(0)
}

#[test]
fn every_source_of_a_script_gets_one_warning_and_the_same_output() {
    let cluster = Cluster::running(1);
    for (quit, line, name) in [
        ("quit", "cloudhsm_mgmt_util cluster -f script", "script"),
        ("quit", "cloudhsm_mgmt_util cluster -f script -c listUsers", "script"),
        ("quit", "cloudhsm_mgmt_util cluster -f script --output json", "script"),
        ("quit", "cloudhsm_mgmt_util cluster -c \"$(cat script)\"", "-c"),
        ("quit", "cloudhsm_mgmt_util cluster < script", "stdin"),
        ("quit", "cat script | cloudhsm_mgmt_util cluster -f - -c listUsers", "stdin"),
        ("exit", "key_mgmt_util cluster scriptfile script", "script"),
        ("quit", "cloudhsm-cli --config cluster interactive < script", "stdin"),
    ] {
        let head = format!("{quit}\r\nlistUsers\r\n#! file notes\r\n");
        let plain = play(&cluster, &head, line);
        let warned = play(&cluster, &format!("{head}{SECOND_SESSION}{SECOND_SESSION}"), line);

        assert_eq!((warned.stdout, plain.stderr), (plain.stdout, String::new()), "{line}");
        assert!(warned.stderr.starts_with(&format!("{name}:4: {WARNING}")), "{line}: {}", warned.stderr);
        assert_eq!(warned.stderr.lines().count(), 1, "{line}");
    }
}

#[test]
fn a_test_cluster_runs_the_session_without_a_warning() {
    let played = run(&mut console(&["--dev", "1"]), &format!("quit\n{SECOND_SESSION}")).with_code(0);
    assert!(played.stdout.contains("app_user") && !played.stderr.contains(WARNING), "{}", played.stderr);
}

#[test]
fn the_search_reads_on_in_standard_input_only_if_another_source_follows() {
    let cluster = Cluster::running(1);
    let script = format!("quit\n{}{SECOND_SESSION}", "# A long comment.\n".repeat(2000));
    assert!(play(&cluster, &script, "cloudhsm_mgmt_util cluster -f script").stderr.contains(WARNING));

    // If a later source may delete, it depends on the lines below `quit`.
    assert!(
        play(&cluster, &script, "cloudhsm_mgmt_util cluster -f - -c listUsers < script")
            .stderr
            .contains(WARNING)
    );

    for options in ["", "-f -", "-f /dev/stdin"] {
        let readers = format!("{{ cloudhsm_mgmt_util cluster {options} > /dev/null; cat; }}");
        for line in [format!("{readers} < script"), format!("cat script | {readers}")] {
            assert!(play(&cluster, &script, &line).stdout.ends_with(SECOND_SESSION), "{line}");
        }
    }
}

#[test]
fn the_search_does_not_wait_for_an_open_pipe() {
    let cluster = Cluster::running(1);
    for options in [&[][..], &["-f", "/dev/stdin"]] {
        let mut session = Process::start(console(&[utf8(&cluster.config())]).args(options));
        session.send("quit\n#! to");
        assert_eq!(session.wait().with_code(0).stderr, "");
    }
}
