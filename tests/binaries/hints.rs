//! The way out of a dead end, on standard error, for whoever starts a program or writes a script.

use testutils::cluster::{Cluster, unused_net};
use testutils::process::{console, hsmd, kmu, run, utf8};

#[test]
fn a_cluster_without_an_owner_sends_to_its_initialization() {
    let home = tempfile::tempdir().unwrap();
    let dir = home.path().join("owned");
    let (net, port) = unused_net();
    let (net, port) = (format!("{net}.0"), port.to_string());
    let init = ["cluster", "init", "--csr", "--nodes", "1", "--net", &net, "--port", &port];
    run(hsmd(&init).args(["--dir", utf8(&dir)]), "").with_code(0);
    let daemon = testutils::process::Process::start(hsmd(&["run", utf8(&dir)]).env("RUST_LOG", "info"));
    daemon.wait_for_log("ready");
    let config = dir.join("cloudhsm_mgmt_util.cfg");
    for command in ["loginHSM PRECO admin password\n", "enable_e2e\n"] {
        let played = run(&mut console(&[utf8(&config)]), command).with_code(1);
        let way_out = "The cluster has no owner yet: hsmd cluster initialize --help\n";
        assert!(played.stderr.contains(way_out), "{}", played.stderr);
        assert!(!played.stdout.contains("initialize"), "{}", played.stdout);
    }
}

#[test]
fn a_command_on_the_command_line_is_told_its_option() {
    let (config, canary) = ("config/cloudhsm_mgmt_util.cfg", "canary77");
    for (words, option) in [
        (&[config, "listUsers"][..], "-c listUsers"),
        (&["listUsers"], "-c listUsers"),
        (&[config, "createUser", "CU", "alice", canary], "-c 'createUser …'"),
        (&[config, "singlecmd", "listUsers"], "-c listUsers"),
    ] {
        let refused = run(&mut console(words), "").with_code(2);
        let way_out = format!("\nTo run a command: cloudhsm_mgmt_util <CONFIG> {option}\n");
        assert!(refused.stderr.ends_with(&way_out), "{}", refused.stderr);
        assert!(!refused.stderr.contains(canary), "{}", refused.stderr);
    }
    for (words, end) in [
        (&[config, "listUsers"][..], "singlecmd listUsers\n"),
        (&["listUsers"], "singlecmd listUsers\n"),
        (&[config, "-c", "listUsers"], "singlecmd listUsers\n"),
        (&[config, "-f", "commands"], "scriptfile <FILE>\n"),
    ] {
        let refused = run(&mut kmu(words), "").with_code(2);
        assert!(refused.stderr.ends_with(end), "{}", refused.stderr);
    }
}

/// Of a line that key_mgmt_util does not understand.
#[test]
fn a_password_below_a_misspelt_line_is_not_shown_and_a_command_is_run() {
    let cluster = Cluster::new(1);
    let _daemon = cluster.run();
    let config = cluster.config();
    for (lines, users) in [
        ("loginHSM -u CU -s alice -hpswd more\ncanary77\nlistUsers\n", 1),
        ("loginHSM -u CU -s alice -hpsw\ncanary77\nlistUsers\n", 1),
        ("listUsers -hpswd\nlistUsers\n", 1),
        ("loginHSM -u CU -s alice canary77\nlistUsers\n", 1),
        ("canary77\nlistUsers\n", 1),
    ] {
        let played = run(&mut kmu(&[utf8(&config)]), lines).with_code(1);
        assert_eq!(played.stdout.matches("Number Of Users found").count(), users, "{}", played.stdout);
        assert!(!played.stderr.contains("canary77"), "{}", played.stderr);
        let is_alone = lines.starts_with("canary77");
        assert_eq!(played.stdout.contains("canary77"), is_alone, "{}", played.stdout);
    }
}
