//! Nothing of a rehearsal reaches the real cluster, and nothing of its copies is left.

use std::fs;
use std::os::unix::fs::PermissionsExt;

use testutils::cluster::Cluster;
use testutils::environment::clean_command;
use testutils::process::wait_until;
use testutils::process::{PROMPT, Process};

use super::{CONSOLE, KMU_ALICE, OFFICER, changes, command, feed, files_beside};

const AUDIT: &str = "hsmd audit cluster --json";
const CHECKSUMS: &str = "find cluster -type f | sort | xargs cksum";

#[test]
fn no_tool_of_a_script_reaches_the_real_cluster() {
    let mut cluster = Cluster::populated(2);
    let script = format!(
        "{OFFICER}createUser CU dave password1
        #! tool cloudhsm-cli
        login --username admin --role admin --password password1
        user delete --username bob --role crypto-user
        #! tool key_mgmt_util
        {KMU_ALICE}exSymKey -k 6 -w 6 -out cluster/saved
        loginHSM -u CU -s alice -p wrong123\n"
    );

    for observation in [AUDIT, CHECKSUMS] {
        let before = feed(&cluster, observation, "").with_code(0).stdout;
        let log = feed(&cluster, &format!("{CONSOLE} --rehearse"), &script).with_code(1).stderr;
        assert_eq!(changes(&log)[..2], ["DELETE  user bob(CU)", "create  user dave(CU)"], "{log}");
        assert_eq!(feed(&cluster, observation, "").with_code(0).stdout, before);

        if observation == AUDIT {
            (0..2).for_each(|node| cluster.stop(node));
        }
    }
}

#[test]
fn hsmd_exec_has_no_rehearsal_and_runs_nothing_if_asked_for_one() {
    let cluster = Cluster::populated(1);
    let unknown = feed(&cluster, "hsmd exec --unknown cluster -- touch ran", "");
    for option in ["--rehearse cluster", "--dry-run cluster", "--nodes 1 --rehearse=cluster"] {
        let exited = feed(&cluster, &format!("hsmd exec {option} -- touch ran"), "");
        assert!(exited.code == unknown.code && exited.code != Some(0), "{option}: {}", exited.stderr);
        assert!(files_beside(&cluster).is_empty(), "{option}");
    }
}

#[test]
fn the_command_log_has_no_rehearsal() {
    let cluster = Cluster::populated(1);
    feed(&cluster, &format!("CLOUDHSM_COMMAND_LOG=log {CONSOLE} --rehearse"), OFFICER).with_code(0);
    assert!(!files_beside(&cluster).contains_key("log"));
}

#[test]
fn a_signal_during_the_copying_leaves_no_copy() {
    let cluster = Cluster::populated(3);
    feed(&cluster, "echo 'aws-cloudhsm>quit' > quit.transcript; echo quit > quit.txt", "").with_code(0);
    let homes = || Vec::from_iter(fs::read_dir(cluster.path("../tmp")).unwrap().map(|it| it.unwrap().path()));
    // The copying now waits for this member, while the others' copies are written.
    cluster.signal(2, "-STOP");

    for arguments in [
        "cloudhsm_mgmt_util check --config cluster quit.transcript",
        "cloudhsm_mgmt_util record --config cluster quit.txt",
        "cloudhsm_mgmt_util cluster",
        "cloudhsm-cli --config cluster user list",
    ] {
        let line = format!("exec env --default-signal {arguments} --rehearse");
        let mut process = Process::start(&mut command(&cluster, &line));
        wait_until(|| homes().iter().any(|home| home.join("copy0/hsm0/master.key").exists()));
        process.signal("-TERM");
        let exited = process.wait();
        assert!(exited.signal.is_some() && homes().is_empty(), "{arguments}: {}", exited.stderr);
    }
}

#[test]
fn without_all_directories_nothing_runs() {
    let cluster = Cluster::populated(2);
    let before = feed(&cluster, "hsmd audit cluster/hsm0", "").stdout;
    for line in [
        "mkdir elsewhere; cp cluster/*.cfg cluster/*.crt elsewhere; cloudhsm_mgmt_util elsewhere --rehearse",
        "mv cluster/hsm1 away; cloudhsm_mgmt_util cluster --rehearse",
        "key_mgmt_util cluster --rehearse",
        "cloudhsm-cli --config cluster --rehearse interactive",
    ] {
        let exited = feed(&cluster, line, OFFICER).with_code(2);
        assert!(
            exited.stdout.is_empty() && exited.stderr.contains("To rehearse on a backup"),
            "{}",
            exited.stderr
        );
    }
    assert_eq!(feed(&cluster, "hsmd audit cluster/hsm0", "").stdout, before);
}

#[test]
fn the_copies_end_with_the_program_or_with_the_next_rehearsal() {
    let cluster = Cluster::populated(1);
    let temporary = tempfile::tempdir().unwrap();
    let left = || fs::read_dir(temporary.path()).unwrap().map(|it| it.unwrap().path()).collect::<Vec<_>>();
    let start = || {
        // The tests may run under `nohup`, whose ignored signal they would pass on.
        let mut command = clean_command("env");
        command.args(["--default-signal", env!("CARGO_BIN_EXE_cloudhsm_mgmt_util"), "--rehearse"]);
        let mut process = Process::start(command.arg(cluster.config()).env("TMPDIR", temporary.path()));
        process.wait_for(PROMPT);
        process
    };

    for signal in ["TERM", "HUP"] {
        let mut process = start();
        assert_eq!(left().len(), 1);
        process.signal(signal);
        process.wait();
        assert!(left().is_empty(), "{signal}");
    }

    let running = start();
    let of_running = left();
    start().kill();
    assert_eq!(left().len(), 2);
    assert!(left().iter().all(|path| path.metadata().unwrap().permissions().mode() % 0o100 == 0));
    start().end();
    assert_eq!(left(), of_running);
    running.end();
    assert!(left().is_empty());
}
