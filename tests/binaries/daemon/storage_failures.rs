//! Disks that are full or cannot be written, and an `hsmd` that is suspended.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::process::Command;
use std::time::{Duration, Instant};

use rustix::process::{Pid, Resource, Rlimit, prlimit};
use testutils::cluster::{CO_PASSWORD, Cluster, listed_users};
use testutils::environment::clean_command;
use testutils::privileges::{bound_by_modes, may_unshare};
use testutils::process::{Process, hsmd, kmu, program_path, run, utf8, wait_until};

use crate::daemon::metrics::{endpoint, get, page};

/// Limits the size of the files that the daemon may write, or removes the limit.
pub(crate) fn limit_file_size(daemon: &Process, size: Option<u64>) {
    let limit = Rlimit { current: size, maximum: None };
    prlimit(Pid::from_raw(daemon.id().cast_signed()), Resource::Fsize, limit).unwrap();
}

/// Starts an `hsmd` that survives exceeding a file size limit.
pub(crate) fn start_ignoring_sigxfsz(arguments: &[&str]) -> Process {
    let ignoring = ["-c", "trap '' XFSZ; exec \"$@\"", "-", env!("CARGO_BIN_EXE_hsmd")];
    let daemon = Process::start(clean_command("sh").args(ignoring).args(arguments));
    daemon.wait_until_ready();
    daemon
}

#[test]
fn a_full_disk_blocks_only_changes_and_only_until_there_is_space() {
    let cluster = Cluster::activated(1);
    let dir = cluster.path("");
    let address = endpoint(&cluster);
    let hsm = cluster.path("hsm0");
    let daemon = start_ignoring_sigxfsz(&["run", utf8(&dir), "--metrics", &address]);
    let mut console = cluster.logged_in();
    console.command("createUser CU alice crypto12\ny");
    assert_eq!(get(&cluster, "/health").body, "ok\n");

    limit_file_size(&daemon, Some(4096));
    // The command is refused, but each attempt adds an audit record.
    let again = "createUser CU alice crypto12\ny\nA";
    let full = (0..5000).any(|_| console.command(again).contains("The change could not be stored"));
    assert!(full);
    let health = get(&cluster, "/health");
    assert!(health.head.starts_with("HTTP/1.1 503 "), "{}", health.head);
    let reason = ": the store failed, as on a full disk; no changes until it works again, reads go on\n";
    assert!(health.body.ends_with(reason), "{}", health.body);
    let seen = page(&cluster);
    assert_eq!((seen.each("hsmd_up"), seen.each("hsmd_takes_changes")), (vec![1], vec![0]));
    assert_eq!(seen.each("hsmd_store_failures_total"), [1]);
    assert!(console.command("createUser CU bob crypto12\ny\nA").contains("The change could not be stored"));
    let users = ["1 CO admin", "2 AU app_user", "3 CU alice"].map(str::to_owned);
    assert_eq!(listed_users(&console.command("listUsers")), [users]);
    assert!(run(&mut hsmd(&["audit", utf8(&hsm)]), "").with_code(0).stdout.contains("CN_CREATE_USER"));
    let backup = dir.join("full.backup");
    run(&mut hsmd(&["backup", utf8(&hsm), "--out", utf8(&backup)]), "").with_code(0);

    limit_file_size(&daemon, None);
    let created = console.command("createUser CU bob crypto12\ny");
    assert!(created.contains("createUser success"), "{created}");
    assert_eq!(get(&cluster, "/health").body, "ok\n");
    assert_eq!(listed_users(&console.command("listUsers"))[0].len(), 4);
    drop(console);
    daemon.signal("-TERM");
    daemon.end().with_code(0);
    run(&mut hsmd(&["audit", utf8(&hsm)]), "").with_code(0);
}

#[test]
fn an_hsm_recovers_without_a_client_after_unlocking_has_failed() {
    assert_recovers_without_a_client(&["unlock", "hsm0", "CO", "admin"]);
}

#[test]
fn an_hsm_recovers_without_a_client_after_pruning_has_failed() {
    assert_recovers_without_a_client(&["audit", "prune", "hsm0", "exported"]);
}

/// Runs `hsmd` with these arguments on a full disk, and again once the HSM has noticed by itself that there is space.
fn assert_recovers_without_a_client(arguments: &[&str]) {
    let cluster = Cluster::activated(1);
    let operate = |arguments: &[&str]| run(hsmd(arguments).current_dir(cluster.path("")), "");
    operate(&["audit", "export", "hsm0", "exported"]).with_code(0);
    let daemon = start_ignoring_sigxfsz(&["run", utf8(&cluster.path(""))]);

    limit_file_size(&daemon, Some(0));
    operate(arguments).with_code(1);
    // The log becomes readable when the first attempt to reopen the store for writing has failed.
    wait_until(|| operate(&["audit", "hsm0"]).code == Some(0));

    limit_file_size(&daemon, None);
    // Without the colon, this would also match "no more changes until the store works again".
    daemon.wait_for_log(": the store works again");
    operate(arguments).with_code(0);
    operate(&["audit", "verify", "exported", "hsm0"]).with_code(0);
}

/// Simulates a power failure some time after a failed sync, with or without a restart of `hsmd` in between.
#[test]
fn no_change_is_acknowledged_that_is_only_in_the_page_cache() {
    for restarts in [false, true] {
        let cluster = Cluster::activated(1);
        let [shim, failing, store, disk] =
            ["disk.so", "failing", "hsm0/hsm.redb", "disk"].map(|name| cluster.path(name));
        let source = "tests/binaries/daemon/failing_disk.c";
        run(
            clean_command("cc").args(["-shared", "-fPIC", "-Wall", "-Werror", source, "-o", utf8(&shim)]),
            "",
        )
        .with_code(0);
        fs::copy(&store, &disk).unwrap();
        let start = || {
            let mut command = hsmd(&["run", utf8(&cluster.path(""))]);
            let daemon =
                Process::start(command.envs([("LD_PRELOAD", &shim), ("FAILING", &failing), ("DISK", &disk)]));
            daemon.wait_until_ready();
            (daemon, cluster.logged_in())
        };
        let (mut daemon, mut console) = start();
        // Repeat, because the next commit replaces most pages of the failed one.
        for round in 0..12 {
            fs::write(&failing, "").unwrap();
            let error = console.command(&format!("createUser CU refused{round} crypto12\ny\nA"));
            assert!(error.contains("The change could not be stored"), "{error}");
            if restarts {
                daemon.kill();
                fs::remove_file(&failing).unwrap();
                (daemon, console) = start();
                // redb may shrink the file after a sync.
                wait_until(|| fs::read(&disk).unwrap().starts_with(&fs::read(&store).unwrap()));
            } else {
                fs::remove_file(&failing).unwrap();
            }
            wait_until(|| console.command(&format!("loginHSM CO admin {CO_PASSWORD}")).contains("success"));
            assert!(console.command(&format!("createUser CU kept{round} crypto12\ny")).contains("success"));
        }
        let users = listed_users(&console.command("listUsers"));
        daemon.kill();
        fs::rename(&disk, &store).unwrap();
        let _daemon = cluster.run();
        assert_eq!(listed_users(&cluster.play("listUsers\n").stdout), users);
    }
}

/// The second HSM's disk is full when the first one generates the key.
#[test]
fn a_key_is_copied_once_the_other_disk_has_space() {
    let cluster = Cluster::activated(2);
    let _first = cluster.run_hsm(0);
    let second = start_ignoring_sigxfsz(&["run", utf8(&cluster.path("hsm1"))]);
    cluster.play(&format!("loginHSM CO admin {CO_PASSWORD}\ncreateUser CU alice crypto12\ny\n")).with_code(0);
    let mut tool = Process::start(&mut kmu(&[utf8(&cluster.config())]));
    tool.send("loginHSM -u CU -s alice -p crypto12\n");
    tool.wait_for("Node id 1 and err state 0x00000000");
    limit_file_size(&second, Some(0));
    tool.send("genSymKey -t 31 -s 32 -l some -min_srv 2 -timeout 600\n");
    tool.wait_for("Checking key status (1 seconds)..");
    limit_file_size(&second, None);
    tool.wait_for("Cfm3GenerateSymmetricKey returned: 0x00 : HSM Return: SUCCESS");
    tool.send("exit\n");
    assert_eq!(tool.wait().code, Some(0));
}

#[test]
fn requests_to_a_suspended_hsmd_time_out() {
    let cluster = Cluster::activated(1);
    let daemon = cluster.run();
    let hsm = cluster.path("hsm0");
    daemon.signal("-STOP");
    let started = Instant::now();
    let out = cluster.path("backup");
    let commands: [&[&str]; 3] = [
        &["backup", utf8(&hsm), "--out", utf8(&out)],
        &["audit", utf8(&hsm)],
        &["unlock", utf8(&hsm), "CO", "admin"],
    ];
    let clients: Vec<_> = commands.iter().map(|command| Process::start(&mut hsmd(command))).collect();
    for one in clients {
        let failed = one.end().with_code(1).stderr;
        let line = format!(
            "hsmd: {}: the running HSM does not respond: no response for 10 s; is it suspended?\n",
            utf8(&hsm)
        );
        assert_eq!(failed, line);
    }
    assert!(started.elapsed() > Duration::from_secs(9));
    daemon.signal("-CONT");
    run(&mut hsmd(commands[0]), "").with_code(0);
}

#[test]
fn an_hsm_on_a_read_only_file_system_can_be_read_but_not_run() {
    let cluster = Cluster::activated(1);
    cluster.run().kill();
    if !may_unshare(&["--mount"]) {
        return;
    }
    let script = r#"mount --bind "$0" "$0" && mount -o remount,bind,ro "$0" && exec "$@""#;
    let with_read_only_mount = |arguments: &[&str]| {
        let mut command = clean_command("unshare");
        command.args(["--map-root-user", "--mount", "sh", "-c", script]);
        command.arg(cluster.path("hsm0")).arg(program_path("hsmd")).args(arguments);
        command
    };
    assert_read_only(&cluster, with_read_only_mount, "Read-only file system");
}

#[test]
fn an_hsm_with_an_unwritable_store_can_be_read_but_not_run() {
    let cluster = Cluster::activated(1);
    cluster.run().kill();
    fs::set_permissions(cluster.path("hsm0/hsm.redb"), Permissions::from_mode(0o400)).unwrap();
    assert_read_only(&cluster, unprivileged, "Permission denied");
}

/// Returns `hsmd` without root's capability to override file permissions.
fn unprivileged(arguments: &[&str]) -> Command {
    let mut command = bound_by_modes("hsmd");
    command.args(arguments);
    command
}

/// Asserts that the commands that only read succeed, and that the others name the cause.
fn assert_read_only(cluster: &Cluster, restricted_hsmd: impl Fn(&[&str]) -> Command, cause: &str) {
    let dir = &cluster.path("hsm0");
    let audit = run(&mut restricted_hsmd(&["audit", utf8(dir)]), "").with_code(0).stdout;
    assert!(audit.contains("CN_CHANGE_PSWD"), "{audit}");
    let out = cluster.path("backup");
    run(&mut restricted_hsmd(&["backup", utf8(dir), "--out", utf8(&out)]), "").with_code(0);
    run(&mut hsmd(&["check-backup", utf8(&out)]), "").with_code(0);
    for command in [&["run", utf8(dir)][..], &["unlock", utf8(dir), "CO", "admin"]] {
        let error = run(&mut restricted_hsmd(command), "").with_code(1).stderr;
        assert!(error.ends_with(&format!("hsm.redb: {cause}\n")), "{error}");
        assert!(!error.contains("damaged"), "{error}");
    }
}
