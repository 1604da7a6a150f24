//! Errors on standard error name the next step.

use std::fs;

use testutils::cluster::{Cluster, unused_net};
use testutils::environment::clean_command;
use testutils::process::{console, hsmd, kmu, run, utf8};

use super::followed_hints::between;

#[test]
fn an_uninitialized_cluster_suggests_its_initialization() {
    let home = tempfile::tempdir().unwrap();
    let dir = home.path().join("owned");
    let (net, port) = unused_net();
    let net = format!("{net}.0");
    let port = port.to_string();
    let init = ["cluster", "init", "--csr", "--nodes", "1", "--net", &net, "--port", &port];
    run(hsmd(&init).args(["--dir", utf8(&dir)]), "").with_code(0);
    let daemon = testutils::process::Process::start(hsmd(&["run", utf8(&dir)]).env("RUST_LOG", "info"));
    daemon.wait_until_ready();
    let config = dir.join("cloudhsm_mgmt_util.cfg");
    for command in ["loginHSM PRECO admin password\n", "enable_e2e\n"] {
        let output = run(&mut console(&[utf8(&config)]), command).with_code(1);
        let hint = "The cluster has no owner yet: hsmd cluster initialize --help\n";
        assert!(output.stderr.contains(hint), "{}", output.stderr);
        assert!(!output.stdout.contains("initialize"), "{}", output.stdout);
    }
}

#[test]
fn a_command_given_as_an_argument_suggests_the_option() {
    let config = "config/cloudhsm_mgmt_util.cfg";
    let canary = "canary77";
    for (words, option) in [
        (&[config, "listUsers"][..], "-c listUsers"),
        (&["listUsers"], "-c listUsers"),
        (&[config, "createUser", "CU", "alice", canary], "-c 'createUser …'"),
        (&[config, "singlecmd", "listUsers"], "-c listUsers"),
    ] {
        let error = run(&mut console(words), "").with_code(2);
        let hint = format!("\nTo run a command: cloudhsm_mgmt_util <CONFIG> {option}\n");
        assert!(error.stderr.ends_with(&hint), "{}", error.stderr);
        assert!(!error.stderr.contains(canary), "{}", error.stderr);
    }
    for (words, end) in [
        (&[config, "listUsers"][..], "singlecmd listUsers\n"),
        (&["listUsers"], "singlecmd listUsers\n"),
        (&[config, "-c", "listUsers"], "singlecmd listUsers\n"),
        (&[config, "-f", "commands"], "scriptfile <FILE>\n"),
    ] {
        let error = run(&mut kmu(words), "").with_code(2);
        assert!(error.stderr.ends_with(end), "{}", error.stderr);
    }
}

/// The password is on the line after one that key_mgmt_util does not understand.
#[test]
fn a_password_after_a_misspelled_line_is_hidden_but_a_command_runs() {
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
        let output = run(&mut kmu(&[utf8(&config)]), lines).with_code(1);
        assert_eq!(output.stdout.matches("Number Of Users found").count(), users, "{}", output.stdout);
        assert!(!output.stderr.contains("canary77"), "{}", output.stderr);
        assert!(!output.stdout.contains("canary77"), "{}", output.stdout);
    }
}

#[test]
fn a_user_whom_no_responding_server_has_is_not_said_to_be_on_the_others() {
    let script = "loginHSM PRECO admin password\nchangePswd PRECO admin password1\ny\n\
        #! server 1 is down\ndeleteUser CU typo\nI\nI\n";
    let stderr = run(&mut console(&["--dev", "2"]), script).stderr;
    let hint =
        "No server that responds has the user. If the name is right, start server 1; then: server 1, then";
    assert!(stderr.contains(hint), "{stderr}");
}

#[test]
fn a_shell_reads_the_paths_in_suggested_commands_as_they_are() {
    let home = tempfile::tempdir().unwrap();
    for name in ["a;b", "bob's", "$HOME", "a>b*", "\"x\"", "~"] {
        let arguments = |stderr: &str, before: &str, after: &str| {
            let (_, rest) = stderr.split_once(before).expect(stderr);
            let script = format!("printf '[%s]' {}", rest.split_once(after).expect(stderr).0);
            run(clean_command("sh").args(["-c", &script]).current_dir(home.path()), "").stdout
        };
        let login = format!("loginHSM PRECO admin password -2fa {name}\n\n");
        let stderr = run(console(&["--dev", "1"]).current_dir(home.path()), &login).stderr;
        assert_eq!(arguments(&stderr, "sign --key <private key> ", "\n"), format!("[{name}]"));

        let directory = format!("my {name}");
        let stderr = run(kmu(&["--dev", "1", "--dev-dir", &directory]).current_dir(home.path()), "").stderr;
        assert_eq!(arguments(&stderr, "--dev --dev-dir ", " creates its users"), format!("[{directory}]"));
    }
    let cluster = Cluster::new(1);
    let config = cluster.path("bob's; copy.cfg");
    fs::copy(cluster.config(), &config).unwrap();
    let stderr = run(&mut console(&[utf8(&config)]), "").stderr;
    assert!(stderr.contains(&format!(" --cmu-config \"{}\"`", config.display())), "{stderr}");
}

#[test]
fn the_repair_of_a_server_that_is_down_is_for_when_it_is_back() {
    for (fault, hint) in [
        (
            "is down",
            Some("Server 1 is down, so wait until it is back before you enter the lines that repair it."),
        ),
        (
            "dies after 1",
            Some("If server 1 is down, wait until it is back before you enter the lines that repair it."),
        ),
        ("lacks CU alice", None),
    ] {
        let script = format!(
            "#! setup createUser CU alice crypto123\nloginHSM CO admin password1\n\
             #! server 1 {fault}\nchangePswd CU alice crypto456\ny\nI\n"
        );
        let output = run(&mut console(&["--dev", "2"]), &script);
        assert!(output.stdout.contains("To repair server 1"), "{}", output.stdout);
        assert!(!output.stdout.contains("until it is back"), "{}", output.stdout);
        assert_eq!(output.stderr.lines().find(|line| line.contains("until it is back")), hint);
    }
}

#[test]
fn a_script_is_not_greeted_with_a_login_that_its_setup_ends() {
    let script = "#! setup createUser CU alice password1\nlistUsers";
    for options in [&[][..], &["-f", "-"], &["-c", script]] {
        let log = run(console(&["--dev", "1"]).args(options), &format!("{script}\n")).with_code(0).stderr;
        assert!(log.contains("Development cluster") && !log.contains("PRECO"), "{log}");
    }
}

#[test]
fn a_directive_for_another_cluster_names_the_options_that_start_it() {
    for cluster in ["2", "1 hsm1.medium", "2 hsm2m.medium NON_FIPS"] {
        let script = format!("#! cluster {cluster}\nlistUsers\n");
        let log = run(&mut console(&["--dev", "1"]), &script).with_code(2).stderr;
        let options = between(&log, "start a new cluster with ", "\n");
        run(console(&[]).args(options.split(' ')), &script).with_code(0);
    }
}

#[test]
fn a_directory_is_named_only_if_it_has_the_stopped_hsm() {
    let mut east = Cluster::running(1);
    let west = east.cloned(1);
    let original = east.servers().remove(0);
    let mut clone = original.clone();
    clone["hostname"] = west.servers()[0]["hostname"].clone();
    east.write_servers(&[original, clone]);
    let start_east = format!("`hsmd start {}`", utf8(&east.path("")));

    let log = east.play("").with_code(3).stderr;
    assert!(log.contains("`hsmd start DIR`") && !log.contains(&start_east), "{log}");

    east.stop(0);
    let _west = west.run();
    let log = east.play("").with_code(3).stderr;
    assert!(log.contains(&start_east), "{log}");
}
