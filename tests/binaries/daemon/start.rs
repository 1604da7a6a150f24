//! `hsmd start`: a process for each HSM, its detachment from the caller, its log, and what keeps it from starting.

use std::fs;
use std::net::TcpStream;
use std::os::unix::fs::{MetadataExt, chown, symlink};
use std::os::unix::net::UnixDatagram;

use rustix::process::{Pid, getsid};
use serde_json::Value;
use testutils::background::BackgroundDaemons;
use testutils::cluster::{Cluster, listed_users, unused_net};
use testutils::needs;
use testutils::process::{
    PROMPT, Process, console, hsmd, inspectable_hsmd, program_path, quoted, run, send_signal, utf8,
    wait_until,
};
use testutils::socket::listen;

use super::clone::beside;
use crate::hints::followed_hints::between;

/// Returns whether an HSM accepts connections.
pub(super) fn listens(cluster: &Cluster, node: u32) -> bool {
    TcpStream::connect((cluster.address(node), cluster.port)).is_ok()
}

/// Starts the cluster, and returns the process ID of each HSM.
pub(super) fn start(cluster: &Cluster) -> Vec<u32> {
    process_ids(&beside(cluster, "hsmd start cluster").with_code(0).stdout)
}

fn process_ids(printed: &str) -> Vec<u32> {
    printed.lines().map(|line| between(line, "(process ", ")").parse().unwrap()).collect()
}

fn log(cluster: &Cluster) -> String {
    fs::read_to_string(cluster.path("hsm0/hsmd.log")).unwrap()
}

#[test]
fn each_hsm_gets_its_own_process_and_only_stopped_hsms_are_started() {
    let cluster = Cluster::new(3);
    let first = process_ids(&beside(&cluster, "hsmd start cluster/hsm0").with_code(0).stdout)[0];
    assert!(listens(&cluster, 0) && !listens(&cluster, 2));
    let foreground = cluster.run_hsm(1);

    let started = beside(&cluster, "hsmd start cluster").with_code(0);

    assert!(listens(&cluster, 2));
    let last = process_ids(&started.stdout)[2];
    let expected = format!(
        "cluster/hsm0 is already running (process {first})\n\
         cluster/hsm1 is already running (process {})\n\
         Started cluster/hsm2 (process {last})\n",
        foreground.id()
    );
    assert_eq!((started.stdout, started.stderr), (expected, String::new()));
    let running = cluster.background().ids();
    assert!(running.len() == 2 && running.contains(&first) && running.contains(&last), "{running:?}");
}

#[test]
fn the_printed_steps_reach_a_new_cluster_even_if_it_has_the_name_of_a_subcommand() {
    let home = Cluster::new(1);
    for (name, argument) in [("prod", "prod"), ("check", "./check"), ("help", "./help")] {
        let (net, port) = unused_net();
        let init = format!("hsmd cluster init --dir {name} --nodes 2 --net {net}.0 --port {port}");
        let steps = beside(&home, &init).with_code(0).stdout;

        let commands = [between(&steps, "Next: ", "\n"), between(&steps, "and:  ", "\n")];
        assert_eq!(commands, [format!("hsmd start {name}"), format!("cloudhsm_mgmt_util {argument}")]);
        let session = beside(&home, &format!("{} -c listUsers", commands.join("; "))).with_code(0).stdout;
        assert_eq!(listed_users(&session).len(), 2, "{session}");
    }
}

#[test]
fn racing_starts_all_succeed_and_name_the_same_processes() {
    let cluster = Cluster::new(2);
    let racers = [(); 4].map(|()| Process::start(&mut hsmd(&["start", utf8(&cluster.path(""))])));

    let ended = racers.map(|racer| racer.end().with_code(0));

    assert_eq!(ended.iter().map(|it| it.stdout.matches("Started").count()).sum::<usize>(), 2);
    for racer in &ended {
        assert_eq!(process_ids(&racer.stdout), process_ids(&ended[0].stdout));
        assert_eq!(racer.stderr, "");
    }
}

#[test]
fn an_hsm_of_a_console_is_a_failure() {
    let cluster = Cluster::activated(1);
    let mut session = Process::start(&mut console(&["--dev-dir", utf8(&cluster.path(""))]));
    session.wait_for(PROMPT);

    let refused = beside(&cluster, "hsmd start cluster").with_code(1);

    assert!(refused.stdout.is_empty() && refused.stderr.contains("--dev-dir"), "{}", refused.stderr);
}

#[test]
fn a_waiting_zeroize_fails_both_start_and_stop() {
    let cluster = Cluster::new(2);
    let _waiting = ["hsm0", "hsm1"].map(|hsm| {
        let mut zeroize = Process::start(&mut hsmd(&["zeroize", utf8(&cluster.path(hsm))]));
        zeroize.wait_for("to confirm: ");
        zeroize
    });

    let commands = ["start", "stop"].map(|verb| Process::start(&mut hsmd(&[verb, utf8(&cluster.path(""))])));

    for failed in commands.map(|command| command.end().with_code(1)) {
        let log = failed.stderr;
        assert_eq!(failed.stdout, "");
        assert_eq!(log.matches("its store is locked").count(), 2, "{log}");
        assert_eq!(log.matches("rescue").count(), 1, "{log}");
        assert!(between(&log, "locked", "end that process").contains("rescue"), "{log}");
    }
}

#[test]
fn each_hsm_that_cannot_start_gives_its_own_error_and_the_others_start() {
    let cluster = Cluster::new(6);
    let other = Cluster::new(1);
    let _occupant = listen((cluster.address(1), cluster.port));
    fs::write(cluster.path("hsm2/hsmd.json"), "{").unwrap();
    beside(&cluster, "rm -r cluster/hsm3 cluster/hsm4").with_code(0);
    fs::rename(other.path("hsm0"), cluster.path("hsm4")).unwrap();

    let failed = beside(&cluster, "RUST_LOG=off hsmd start cluster").with_code(1);

    for cause in [
        "hsm1: cannot listen on",
        "hsm2/hsmd.json: ",
        "hsm3 is missing",
        "hsm4: another cluster's HSM",
        "not started: cluster/hsm1, cluster/hsm2, cluster/hsm3, cluster/hsm4\n",
    ] {
        assert!(failed.stderr.contains(cause), "{cause}: {}", failed.stderr);
    }
    assert!(listens(&cluster, 0) && listens(&cluster, 5));
    assert_eq!(cluster.background().ids().len(), 2);
    assert!(!cluster.path("hsm4/hsmd.log").exists());
}

#[test]
fn a_warning_is_shown_whatever_the_log_filter_says() {
    let cluster = Cluster::activated(1);
    start(&cluster);
    cluster.play(&"loginHSM CO admin wrong123\n".repeat(6)).with_code(1);

    for filter in ["off", "trace"] {
        let line = format!("hsmd stop cluster; RUST_LOG={filter} hsmd start cluster");
        let shown = beside(&cluster, &line).with_code(0).stderr;
        assert!(shown.contains("every CO is locked out") && !shown.contains("listening"), "{shown}");
    }
}

#[test]
fn the_log_and_the_errors_have_the_chosen_format() {
    let cluster = Cluster::new(2);
    let _occupant = listen((cluster.address(1), cluster.port));

    let errors = beside(&cluster, "hsmd start cluster --log-format json").with_code(1).stderr;

    assert!(errors.contains("cannot listen") && log(&cluster).contains("ready"), "{errors}");
    for line in errors.lines().chain(log(&cluster).lines()) {
        assert!(serde_json::from_str::<Value>(line).is_ok(), "{line}");
    }
}

#[test]
fn an_executable_with_the_name_of_another_program_starts_daemons() {
    let cluster = Cluster::new(1);
    let line = format!(
        "cp {} key_mgmt_util; ln -s key_mgmt_util hsmd; ./hsmd start cluster",
        quoted(program_path("hsmd"))
    );

    beside(&cluster, &line).with_code(0);

    assert!(listens(&cluster, 0));
}

#[test]
fn a_daemon_keeps_nothing_of_its_caller() {
    let cluster = Cluster::new(1);
    let manager = UnixDatagram::bind(cluster.path("../notify")).unwrap();
    manager.set_nonblocking(true).unwrap();
    // The substitution ends only when nobody has its pipe open, which the daemon inherits as descriptors 2 and 7.
    let script = r#"export NOTIFY_SOCKET="$PWD/notify"
        mkdir gone; cd gone
        out=$(flock ../lock hsmd start ../cluster 2>&1 7>&1)
        flock --nonblock ../lock echo "$out"
        cd ..; rmdir gone"#;

    let id = process_ids(&beside(&cluster, script).with_code(0).stdout)[0];

    let pid = Pid::from_raw(id.cast_signed());
    assert_eq!(getsid(pid).ok(), pid, "it has left the terminal's session");
    beside(&cluster, "hsmd stop cluster").with_code(0);
    assert!(!cluster.path("hsm0/control.sock").exists());
    assert!(manager.recv(&mut [0; 64]).is_err(), "the caller's service manager was notified");
}

#[test]
fn a_daemon_leaves_the_working_directory_of_its_caller() {
    let cluster = Cluster::new(1);
    let Some(mut start) = inspectable_hsmd(&["start", utf8(&cluster.path(""))]) else { return };

    let id = process_ids(&run(&mut start, "").with_code(0).stdout)[0];

    assert_eq!(utf8(&fs::read_link(format!("/proc/{id}/cwd")).unwrap()), "/");
}

#[test]
fn the_log_is_appended_to_and_private_to_the_owner_of_the_hsm() {
    let cluster = Cluster::new(1);
    // Without the privilege to give a directory away, the HSM's owner remains the test's own user.
    let _ = chown(cluster.path("hsm0"), Some(1234), Some(5678));

    beside(&cluster, "umask 0; hsmd start cluster; hsmd stop cluster; hsmd start cluster").with_code(0);

    assert_eq!(log(&cluster).matches(": ready\n").count(), 2, "{}", log(&cluster));
    let [hsm, log] = ["hsm0", "hsm0/hsmd.log"].map(|name| cluster.path(name).metadata().unwrap());
    assert_eq!((log.mode() & 0o777, log.uid(), log.gid()), (0o600, hsm.uid(), hsm.gid()));
}

#[test]
fn a_log_that_is_a_link_or_no_file_is_not_written_and_prevents_no_start() {
    let cluster = Cluster::new(4);
    let target = cluster.path("../target");
    fs::write(&target, "kept").unwrap();
    symlink(&target, cluster.path("hsm0/hsmd.log")).unwrap();
    fs::hard_link(&target, cluster.path("hsm1/hsmd.log")).unwrap();

    let line = "mkfifo cluster/hsm2/hsmd.log; mkdir cluster/hsm3/hsmd.log; hsmd start cluster";
    let warnings = beside(&cluster, line).with_code(0).stderr;

    assert_eq!(warnings.matches("this HSM runs without a log").count(), 4, "{warnings}");
    assert!(warnings.contains("hsm0/hsmd.log: a symbolic link;"), "{warnings}");
    assert!((0..4).all(|node| listens(&cluster, node)));
    assert_eq!(fs::read_to_string(target).unwrap(), "kept");
}

#[test]
fn the_printed_id_ends_a_daemon() {
    let cluster = Cluster::new(1);
    let id = start(&cluster)[0];

    send_signal(id, "TERM");

    wait_until(|| !listens(&cluster, 0));
}

#[test]
fn a_killed_daemon_is_started_again() {
    let cluster = Cluster::new(1);
    let killed = start(&cluster)[0];
    send_signal(killed, "KILL");
    wait_until(|| !listens(&cluster, 0));

    assert_ne!(start(&cluster)[0], killed);

    assert!(listens(&cluster, 0));
}

#[test]
fn users_are_offered_neither_the_hidden_option_nor_the_options_of_run() {
    let cluster = Cluster::new(1);
    let script = "hsmd run --help; for kind in man bash zsh fish; do hsmd --generate $kind; done";

    let offered = beside(&cluster, script).with_code(0).stdout;

    assert!(offered.contains("Start the stopped HSMs") && !offered.contains("child-of-start"));
    beside(&cluster, "hsmd start cluster --no-replication").with_code(2);
}

#[test]
fn a_test_leaves_no_daemon_behind() {
    let cluster = Cluster::new(2);
    let daemons = BackgroundDaemons::below(&cluster.path(""));
    start(&cluster);
    assert_eq!(daemons.ids().len(), 2);

    drop(cluster);

    wait_until(|| daemons.ids().is_empty());
}

#[test]
fn racing_starts_make_only_one_process() {
    let cluster = Cluster::new(1);
    let race = "for turn in 1 2 3 4; do hsmd start cluster & done; wait; hsmd stop cluster";

    let printed = beside(&cluster, &format!("for round in 1 2 3; do {race}; done")).with_code(0).stdout;

    assert_eq!(printed.matches("already running").count(), 9, "{printed}");
    // A second process would have waited for the store, and could have brought the HSM back after the stop.
    assert!(!log(&cluster).contains("in use"), "{}", log(&cluster));
}

#[test]
fn a_log_beyond_the_limit_on_file_sizes_prevents_no_start() {
    let cluster = Cluster::new(1);
    beside(&cluster, "truncate -s 1G cluster/hsm0/hsmd.log; ulimit -f 500000; hsmd start cluster")
        .with_code(0);
    assert!(listens(&cluster, 0));
}

#[test]
fn a_stale_socket_that_the_owner_may_not_use_prevents_neither_stop_nor_start() {
    needs!("unshare");
    let cluster = Cluster::new(1);
    cluster.run().kill();

    // In a user namespace of its own, even root is subject to the permissions.
    let line = "find cluster/hsm0 -type s -exec chmod 0 {} +
        for verb in stop start; do unshare --user hsmd $verb cluster; done";
    let printed = beside(&cluster, line).with_code(0).stdout;

    assert!(printed.contains("already stopped") && listens(&cluster, 0), "{printed}");
}

#[test]
fn the_console_first_advises_starting_the_stopped_hsms_of_each_cluster() {
    let cluster = Cluster::new(3);
    let (net, port) = unused_net();
    let line = format!("hsmd cluster clone cluster dr --net {net}.0 --port {port}; hsmd start cluster/hsm1");
    beside(&cluster, &line).with_code(0);

    let log = beside(&cluster, "cloudhsm_mgmt_util cluster dr -c quit").stderr;

    let (advice, _) = log.split_once("--allow-unreachable").unwrap();
    let commands: Vec<_> = advice.split('`').skip(1).step_by(2).collect();
    assert_eq!(commands.len(), 2, "{log}");
    beside(&cluster, &format!("{}; cloudhsm_mgmt_util cluster dr -c quit", commands.join("; "))).with_code(0);
}

#[test]
fn root_is_warned_once_if_it_has_started_the_hsms_of_another_user() {
    let cluster = Cluster::new(2);
    // Only root can give a directory to another user, and nobody else gets the warning.
    let is_root = beside(&cluster, "chown -R 1234:5678 cluster").code == Some(0);

    for format in ["text", "json"] {
        let start = format!("RUST_LOG=off hsmd start cluster --log-format {format}");
        let log = beside(&cluster, &format!("{start}; {start}; hsmd stop cluster")).with_code(0).stderr;

        assert_eq!(log.matches("user 1234").count(), usize::from(is_root), "{log}");
        assert_eq!(serde_json::from_str::<Value>(&log).is_ok(), is_root && format == "json", "{log}");
    }
}
