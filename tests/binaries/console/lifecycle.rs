//! The main workflow: a cluster is created, started, activated and used, and survives a restart.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use testutils::background::BackgroundDaemons;
use testutils::cluster::{Cluster, listed_users, unused_net};
use testutils::environment::clean_command;
use testutils::needs;
use testutils::process::{Process, console, hsmd, run, utf8};

/// Activates a new HSM, then creates, changes and deletes a user. Each password is used after it is set.
const SCRIPT: &str = "\
loginHSM PRECO admin password
changePswd PRECO admin officer123
y
createUser CU alice crypto1
y
createUser CO bob officer456
y
listUsers
logoutHSM
loginHSM CU alice crypto1
changePswd CU alice crypto2
y
logoutHSM
loginHSM CU alice crypto2
logoutHSM
loginHSM CO admin officer123
deleteUser CU alice
listUsers
quit
";

const COMMAND_COUNTS: [(&str, usize); 5] =
    [("loginHSM", 4), ("logoutHSM", 3), ("changePswd", 2), ("createUser", 2), ("deleteUser", 1)];

const FILES_OF_AN_HSM: [&str; 10] = [
    "cluster.crt",
    "cluster.hardware.crt",
    "cluster.key",
    "customerCA.crt",
    "family.key",
    "hardware.crt",
    "hsm.redb",
    "hsmd.json",
    "manufacturerRoot.crt",
    "master.key",
];

#[test]
fn cluster_init_prints_the_steps_to_a_first_session() {
    let home = tempfile::tempdir().unwrap();
    let dir = home.path().join("cluster");
    let net = format!("{}.0", unused_net().0);
    let init = ["cluster", "init", "--nodes", "1", "--net", &net, "--dir", utf8(&dir)];
    let created = run(&mut hsmd(&init), "").with_code(0).stdout;
    let steps: Vec<&str> =
        created.lines().skip(1).map(|line| line.split_once(':').unwrap().1.trim_start()).collect();
    let [serve, open, log_in, activate, applications] = steps[..] else { panic!("{created}") };
    let variable = format!("export CLOUDHSM_CONFIG_FILENAME={}", dir.join("cloudhsm-pkcs11.cfg").display());
    assert_eq!(applications, variable);
    let config = open.strip_prefix("cloudhsm_mgmt_util ").unwrap();
    let serve: Vec<&str> = serve.split(' ').collect();
    let _daemons = BackgroundDaemons::below(home.path());
    run(&mut hsmd(&serve[1..]), "").with_code(0);
    let commands = format!("{log_in}\n{}\ny\n", activate.replace("<new password>", "officer123"));
    let output = run(&mut console(&[config]), &commands).with_code(0).stdout;
    assert!(output.contains("changePswd success on server 0"), "{output}");
}

#[test]
fn cluster_init_creates_the_documented_files_for_their_owner_only() {
    let cluster = Cluster::new(3);
    let mut expected = vec![
        "700 .".to_owned(),
        "600 ./cloudhsm-pkcs11.cfg".to_owned(),
        "600 ./cloudhsm_mgmt_util.cfg".to_owned(),
        "600 ./customerCA.crt".to_owned(),
        "700 ./owner".to_owned(),
        "600 ./owner/customerCA.key".to_owned(),
    ];
    for node in 0..3 {
        expected.push(format!("700 ./hsm{node}"));
        expected.extend(FILES_OF_AN_HSM.map(|file| format!("600 ./hsm{node}/{file}")));
    }
    let mut found = modes(&cluster.path(""), ".");
    found.sort_unstable();
    expected.sort_unstable();
    assert_eq!(found, expected);
}

#[test]
fn a_users_lifecycle_runs_from_a_script_and_survives_a_restart() {
    let cluster = Cluster::new(3);
    let daemon = cluster.run();
    let output = cluster.play(SCRIPT).with_code(0);
    for (command, times) in COMMAND_COUNTS {
        for node in 0..3 {
            let line = format!("{command} success on server {node}({})\n", cluster.address(node));
            assert_eq!(output.stdout.matches(&line).count(), times, "{line}{}", output.stdout);
        }
    }
    let first = ["1 CO admin", "2 AU app_user", "3 CU alice", "4 CO bob"];
    let last = ["1 CO admin", "2 AU app_user", "4 CO bob"];
    assert_eq!(listed_users(&output.stdout), [[first.as_slice(); 3], [last.as_slice(); 3]].concat());
    assert!(output.stdout.ends_with("aws-cloudhsm>quit\ndisconnecting from servers, please wait...\n"));
    assert_eq!(output.stderr, "");

    daemon.signal("-TERM");
    daemon.end().with_code(0);
    let _daemon = cluster.run();
    let again = cluster.play("listUsers\nloginHSM CO bob officer456\nlistUsers\n").with_code(0);
    assert_eq!(listed_users(&again.stdout), [last.as_slice(); 6]);
}

#[test]
fn a_config_that_jq_rewrote_still_works() {
    needs!("jq");
    let cluster = Cluster::new(2);
    let _daemon = cluster.run();
    for arguments in [&["."][..], &["-c", "."], &["-S", "--tab", ".comment = \"ours\" | .servers[].zone = 1"]]
    {
        let rewritten = clean_command("jq").args(arguments).arg(cluster.config()).output().unwrap();
        assert!(rewritten.status.success());
        fs::write(cluster.config(), rewritten.stdout).unwrap();
        let output = cluster.play("listUsers\n").with_code(0);
        assert_eq!(listed_users(&output.stdout).len(), 2);
    }
}

#[test]
fn init_creates_one_hsm_with_its_own_config() {
    let home = tempfile::tempdir().unwrap();
    let (net, port) = unused_net();
    let dir = home.path().join("hsm");
    let listen = format!("{net}.1:{port}");
    run(&mut hsmd(&["init", utf8(&dir), "--listen", &listen, "--node-id", "7"]), "").with_code(0);
    let daemon = Process::start(&mut hsmd(&["run", utf8(&dir)]));
    daemon.wait_until_ready();
    let config = dir.join("cloudhsm_mgmt_util.cfg");
    let output = run(&mut console(&[utf8(&config)]), "listUsers\n").with_code(0);
    assert_eq!(listed_users(&output.stdout), [["1 PRECO admin", "2 AU app_user"]]);
}

/// Returns the permissions and path of a directory and of everything in it.
fn modes(path: &Path, name: &str) -> Vec<String> {
    let metadata = fs::metadata(path).unwrap();
    let mut found = vec![format!("{:03o} {name}", metadata.permissions().mode() & 0o7777)];
    if metadata.is_dir() {
        for entry in fs::read_dir(path).unwrap().map(Result::unwrap) {
            found.extend(modes(&entry.path(), &format!("{name}/{}", utf8(Path::new(&entry.file_name())))));
        }
    }
    found
}

#[test]
fn the_next_steps_quote_a_directory_for_the_shell() {
    let home = tempfile::tempdir().unwrap();
    let mut init = hsmd(&["cluster", "init", "--nodes", "1", "--dir", "my hsms"]);
    let steps = run(init.current_dir(home.path()), "").with_code(0).stdout;
    assert!(steps.contains("Next: hsmd start 'my hsms'\nand:  cloudhsm_mgmt_util 'my hsms'\n"), "{steps}");
}
