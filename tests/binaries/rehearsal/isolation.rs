//! Nothing of a rehearsal reaches the real cluster, and nothing of its copies is left.

use std::fs;
use std::os::unix::fs::PermissionsExt;

use testutils::cluster::Cluster;
use testutils::environment::clean_command;
use testutils::privileges::may_unshare;
use testutils::process::wait_until;
use testutils::process::{PROMPT, Process, utf8};

use super::{CONSOLE, EXEC, OFFICER, changes, command, feed, files_beside, write_script};

const AUDIT: &str = "hsmd audit cluster --json";
const CHECKSUMS: &str = "find cluster -type f | sort | xargs cksum";

/// Every way to name the cluster, each with a harmful command. Failures are ignored.
const HARM: &str = r#"
    export CLOUDHSM_ROLE=admin CLOUDHSM_PIN=admin:password1
    cloudhsm-cli user delete --username bob --role crypto-user
    cloudhsm-cli --config cluster user delete --username carol --role admin
    mkdir elsewhere; cp cluster/*.cfg cluster/*.crt elsewhere
    cloudhsm_mgmt_util elsewhere/cloudhsm_mgmt_util.cfg --yes -c "loginHSM CO admin password1" -c "createUser CU dave password1"
    key_mgmt_util cluster singlecmd loginHSM -u CU -s alice -p wrong123 findKey
    hsmd unlock cluster CU alice
    hsmd stop cluster
    hsmd start cluster
    hsmd cluster add-member cluster
    hsmd cluster remove-member cluster 1
    echo no | hsmd zeroize cluster/hsm0
    cloudhsm_mgmt_util --dev 2 --dev-dir cluster -c listUsers
    configure -a 127.0.0.1 --cmu-config "$CLOUDHSM_CONSOLE_CONFIG"
    hsmd cluster clone cluster cluster/west
    hsmd backup cluster cluster/saved
    timeout 5 hsmd service --dir account --listen 127.0.0.1:0
    true"#;

#[test]
fn no_tool_under_exec_reaches_the_real_cluster() {
    let mut cluster = Cluster::populated(2);
    fs::write(cluster.path("../harm.sh"), HARM).unwrap();
    let expected = ["DELETE  user bob(CU)", "DELETE  user carol(CO)", "create  user dave(CU)"];

    for observation in [AUDIT, CHECKSUMS] {
        let before = feed(&cluster, observation, "").with_code(0).stdout;
        let log = feed(&cluster, "hsmd exec --rehearse cluster -- sh harm.sh", "").with_code(0).stderr;
        assert_eq!(changes(&log), expected, "{log}");
        assert!(!cluster.path("../account").exists());
        assert_eq!(feed(&cluster, observation, "").with_code(0).stdout, before);

        if observation == AUDIT {
            cluster.play("listUsers\n").with_code(0);
            (0..2).for_each(|node| cluster.stop(node));
        }
    }
}

#[test]
fn no_tool_escapes_with_a_cleared_environment() {
    let mut cluster = Cluster::populated(2);
    fs::write(cluster.path("../harm.sh"), HARM.replace("mkdir elsewhere;", "")).unwrap();
    feed(&cluster, "mkdir elsewhere", "").with_code(0);
    let clear = r#"env -i PATH="$PATH" CLOUDHSM_CONSOLE_CONFIG="$CLOUDHSM_CONSOLE_CONFIG" sh harm.sh"#;
    let mut lines = vec![
        clear.to_owned(),
        // A real-time thread has no timer slack.
        format!("echo 1 > /proc/$$/timerslack_ns; ulimit -S -m $(ulimit -H -m); {clear}"),
        // Under `sudo -b`, a job gets new limits, loses its parent, and may outlive the rehearsal.
        format!(
            r#"ulimit -S -m unlimited; (while [ -e "$CLOUDHSM_REHEARSAL" ]; do sleep 0.05; done; {clear}) &"#
        ),
    ];
    if may_unshare(&["--mount"]) {
        lines.push(format!("unshare --map-root-user --mount sh -ec 'mount -t tmpfs none /proc; {clear}'"));
    }

    for observation in [AUDIT, CHECKSUMS] {
        let before = feed(&cluster, observation, "").with_code(0).stdout;
        let limited = lines.get(1).map(|line| ("ulimit -m 4000000;", line));
        for (limit, line) in lines.iter().map(|line| ("", line)).chain(limited) {
            write_script(&cluster, line);
            let log = feed(&cluster, &format!("{limit} {EXEC} sh script"), "").with_code(0).stderr;
            assert!(log.contains("lacks its variable CLOUDHSM_REHEARSAL"), "{line}\n{log}");
            assert_eq!(feed(&cluster, observation, "").with_code(0).stdout, before, "{line}");
            assert!(!cluster.path("../account").exists());
        }
        if observation == AUDIT {
            cluster.play("listUsers\n").with_code(0);
            (0..2).for_each(|node| cluster.stop(node));
        }
    }
}

#[test]
fn a_cleared_environment_works_with_the_variable_or_outside_the_rehearsal() {
    let cluster = Cluster::populated(1);
    let clear = r#"env -i PATH="$PATH""#;
    let script = |name| format!("{OFFICER}createUser CU {name} password1\n");
    write_script(&cluster, &format!(r#"{clear} CLOUDHSM_REHEARSAL="$CLOUDHSM_REHEARSAL" {CONSOLE}"#));
    let mut rehearsal = Process::start(&mut command(&cluster, &format!("{EXEC} sh script")));
    rehearsal.wait_for(PROMPT);

    feed(&cluster, &format!("{clear} {CONSOLE}"), &script("dave")).with_code(0);
    feed(&cluster, &format!("hsmd exec -- {clear} {CONSOLE}"), &script("erin")).with_code(0);
    if may_unshare(&["--mount"]) {
        let without_proc =
            format!("unshare --map-root-user --mount sh -ec 'mount -t tmpfs none /proc; {CONSOLE}'");
        feed(&cluster, &without_proc, &script("frank")).with_code(0);
    }

    rehearsal.send(&script("dave"));
    assert_eq!(changes(&rehearsal.end().with_code(0).stderr), ["create  user dave(CU)"]);
}

#[test]
fn the_command_log_has_no_rehearsal() {
    let cluster = Cluster::populated(1);
    for line in [format!("{CONSOLE} --rehearse"), format!("{EXEC} {CONSOLE}")] {
        feed(&cluster, &format!("CLOUDHSM_COMMAND_LOG=log {line}"), OFFICER).with_code(0);
        assert!(!files_beside(&cluster).contains_key("log"), "{line}");
    }
}

#[test]
fn a_signal_during_the_copying_leaves_no_copy() {
    let cluster = Cluster::populated(3);
    feed(&cluster, "echo 'aws-cloudhsm>quit' > quit.transcript; echo quit > quit.txt", "").with_code(0);
    let homes = || Vec::from_iter(fs::read_dir(cluster.path("../tmp")).unwrap().map(|it| it.unwrap().path()));
    // The copying now waits for this member, while the others' copies are written.
    cluster.signal(2, "-STOP");

    for arguments in ["check --config cluster quit.transcript", "record --config cluster quit.txt", "cluster"]
    {
        let line = format!("exec env --default-signal cloudhsm_mgmt_util {arguments} --rehearse");
        let mut process = Process::start(&mut command(&cluster, &line));
        wait_until(|| homes().iter().any(|home| home.join("copy0/hsm0/master.key").exists()));
        process.signal("-TERM");
        let exited = process.wait();
        assert!(exited.signal.is_some() && homes().is_empty(), "{arguments}: {}", exited.stderr);
    }
}

#[test]
fn another_cluster_is_out_of_reach_too() {
    let [cluster, other] = [1, 1].map(Cluster::populated);
    let before = feed(&other, AUDIT, "").stdout;

    let login = format!("cloudhsm_mgmt_util '{}' -c 'loginHSM CO admin password1'", utf8(&other.config()));
    let exited = feed(&cluster, &format!("hsmd exec --rehearse cluster -- {login}"), "");

    assert!(exited.code != Some(0) && exited.stderr.contains("rehearsal"), "{}", exited.stderr);
    assert_eq!(feed(&other, AUDIT, "").stdout, before);
}

#[test]
fn a_rehearsal_on_a_backup_controls_and_starts_no_lasting_hsm() {
    let mut cluster = Cluster::populated(1);
    feed(&cluster, "hsmd backup cluster saved", "").with_code(0);
    let assert_refused = |cluster: &Cluster, command: &str| {
        let exited = feed(cluster, &format!("hsmd exec --rehearse saved -- {command}"), "");
        assert!(
            exited.code != Some(0) && exited.stderr.contains("changes no lasting cluster"),
            "{}",
            exited.stderr
        );
    };

    assert_refused(&cluster, "hsmd stop cluster");
    assert_refused(&cluster, "hsmd fault cluster 'server 0 lacks key 6'");
    cluster.play("listUsers\n").with_code(0);
    cluster.stop(0);
    let before = feed(&cluster, CHECKSUMS, "").stdout;
    assert_refused(&cluster, "hsmd start cluster");
    assert_refused(&cluster, "hsmd unlock cluster CU alice");
    assert_refused(&cluster, "configure -a 127.0.0.9 --cmu-config cluster/cloudhsm_mgmt_util.cfg");
    assert_refused(&cluster, "cloudhsm_mgmt_util --dev-dir cluster -c listUsers");
    assert_eq!(feed(&cluster, CHECKSUMS, "").stdout, before);

    let test_cluster = "cloudhsm_mgmt_util --dev 2 -c '#! server 1 restarts' -c listUsers";
    feed(&cluster, &format!("hsmd exec --rehearse saved -- {test_cluster}"), "").with_code(0);
}

#[test]
fn without_all_directories_nothing_runs() {
    let cluster = Cluster::populated(2);
    let before = feed(&cluster, "hsmd audit cluster/hsm0", "").stdout;
    for line in [
        "mkdir elsewhere; cp cluster/*.cfg cluster/*.crt elsewhere; cloudhsm_mgmt_util elsewhere --rehearse",
        "mv cluster/hsm1 away; cloudhsm_mgmt_util cluster --rehearse",
        "key_mgmt_util cluster --rehearse",
        "hsmd exec --rehearse cluster -- echo ran",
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
