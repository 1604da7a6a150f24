//! The consoles warn about members that their configuration file lacks.

use std::fs;

use testutils::cluster::{CO_PASSWORD, Cluster, PASSWORD, edit_servers, listed_users};
use testutils::environment::clean_command;
use testutils::needs;
use testutils::process::{
    Exited, PROMPT, Process, configure, console, hsmd, kmu, program_path, quoted, run, utf8,
};

#[test]
fn unlisted_hsms_are_reported_on_standard_error_with_the_remedy() {
    let cluster = Cluster::new(3);
    let _daemon = cluster.run();
    edit_servers(&cluster, |servers| servers.truncate(1));
    let session = cluster.play("quit\n").with_code(0);
    let address = cluster.address(0);
    let port = cluster.port;
    let config = cluster.config();
    let command = format!("configure --cmu {address} --port {port} --cmu-config {}", config.display());
    let missing = format!("{}:{port}, {}:{port}", cluster.address(1), cluster.address(2));
    let warning =
        format!("the cluster has HSMs that {} lacks: {missing}; `{command}` adds them", config.display());
    assert_eq!(session.stderr, format!("cloudhsm_mgmt_util: {warning}\n"));
    assert_eq!(cluster.as_documented(&session.stdout), SESSION);

    let words: Vec<&str> = command.split(' ').skip(1).collect();
    run(&mut configure(&words), "").with_code(0);
    let session = cluster.play("quit\n").with_code(0);
    assert_eq!(session.stderr, "");
    assert_eq!(session.stdout.matches("Connected to server").count(), 3, "{}", session.stdout);
}

const SESSION: &str = "\
Ignoring E2E enable flag in the configuration file

Connecting to the server(s), it may take time
depending on the server(s) load, please wait...

Connecting to server '10.0.0.1': hostname '10.0.0.1', port 2225...
Connected to server '10.0.0.1': hostname '10.0.0.1', port 2225.
E2E enabled on server 0(10.0.0.1)
aws-cloudhsm>quit
disconnecting from servers, please wait...
";

/// `configure --cmu` would remove the other cluster's servers.
#[test]
fn configure_is_not_suggested_for_a_file_with_two_clusters() {
    let cluster = Cluster::new(2);
    let backup = cluster.path("backup");
    run(&mut hsmd(&["backup", utf8(&cluster.path("hsm0")), "--out", utf8(&backup)]), "").with_code(0);
    let clone = Cluster::clone_of(&backup, 2);
    let _daemons = [cluster.run(), clone.run()];
    let other = clone.servers().remove(0);
    edit_servers(&cluster, |servers| servers[1] = other);
    let warning = |of: &Cluster| {
        format!(
            "cloudhsm_mgmt_util: the cluster of {} has HSMs that {} lacks: {}:{}; add them to its servers, or pass \
             --all-members\n",
            of.address(0),
            cluster.config().display(),
            of.address(1),
            of.port
        )
    };
    assert_eq!(cluster.play("quit\n").with_code(0).stderr, warning(&cluster) + &warning(&clone));
}

#[test]
fn the_advice_for_a_lost_hsm_leads_to_a_console_that_starts() {
    let cluster = Cluster::new(2);
    let _daemon = cluster.run_hsm(0);
    // `remove-member` rewrites only the file in the cluster's directory.
    let config = cluster.path("copy.cfg");
    fs::copy(cluster.config(), &config).unwrap();
    let start = || run(&mut console(&[utf8(&config)]), "quit\n");
    let advice = start().with_code(3).stderr;
    let commands: Vec<_> = advice.split('`').skip(1).step_by(2).collect();
    let [_start, removal, update] = commands[..] else { panic!("{advice}") };
    let arguments = |command: &'_ str| command.split(' ').skip(1).map(str::to_owned).collect::<Vec<_>>();
    run(hsmd(&[]).args(arguments(removal)).args(["--dir", utf8(&cluster.path("")), "hsm1"]), "").with_code(0);
    run(configure(&[]).args(arguments(update)), "").with_code(0);
    assert_eq!(start().with_code(0).stderr, "");
}

#[test]
fn two_entries_with_one_name_are_to_be_renamed() {
    let cluster = Cluster::new(2);
    let _daemon = cluster.run();
    cluster.configure("name", "twin");
    let warning = cluster.play("quit\n").with_code(0).stderr;
    assert!(warning.ends_with(" have the same name, twin; give each its own name\n"), "{warning}");
}

#[test]
fn a_disabled_server_is_not_reported() {
    let cluster = Cluster::new(2);
    let _daemon = cluster.run();
    edit_servers(&cluster, |servers| servers[1]["enable"] = "no".into());
    assert_eq!(cluster.play("quit\n").with_code(0).stderr, "");
}

#[test]
fn a_key_is_deleted_without_a_disabled_server() {
    let cluster = Cluster::populated(2);
    cluster.generate_key("alice", "second");
    edit_servers(&cluster, |servers| servers[1]["enable"] = "no".into());
    for label in ["first", "second"] {
        let lines = format!("loginHSM -u CU -s alice -p {PASSWORD}\ndeleteKey -k {label}\n");
        run(&mut kmu(&[utf8(&cluster.config())]), &lines).with_code(0);
    }
}

#[test]
fn the_warning_precedes_the_first_prompt() {
    let cluster = Cluster::new(2);
    let _daemon = cluster.run();
    edit_servers(&cluster, |servers| servers.truncate(1));
    let mut console = Process::start(clean_command("sh").args([
        "-c",
        &format!("{} {} 2>&1", quoted(env!("CARGO_BIN_EXE_cloudhsm_mgmt_util")), utf8(&cluster.config())),
    ]));
    let banner = console.wait_for(PROMPT);
    assert!(banner.ends_with("` adds them\n"), "{banner}");
}

#[test]
fn an_unauthenticated_server_is_not_queried_for_members() {
    let cluster = Cluster::new(2);
    edit_servers(&cluster, |servers| servers.truncate(1));
    let daemon = Process::start(hsmd(&["run", utf8(&cluster.path(""))]).env("RUST_LOG", "debug"));
    daemon.wait_until_ready();
    assert!(cluster.play("quit\n").with_code(0).stderr.contains("lacks"));
    daemon.wait_for_log("call=\"ListMembers\"");
    assert_eq!(daemon.log().matches("call=\"ListMembers\"").count(), 1, "{}", daemon.log());
    fs::remove_file(cluster.path("customerCA.crt")).unwrap();
    let limited = cluster.play("quit\n").with_code(0).stderr;
    assert!(
        limited.starts_with("Copy the cluster's customerCA.crt to ") && !limited.contains("lacks"),
        "{limited}"
    );
    assert_eq!(daemon.log().matches("call=\"ListMembers\"").count(), 1, "{}", daemon.log());
}

#[test]
fn key_mgmt_util_warns_too_if_it_uses_the_consoles_file() {
    let cluster = Cluster::new(2);
    let _daemon = cluster.run();
    let stderr_of = |arguments: &[&str]| {
        let config = cluster.config();
        let words: Vec<_> = [utf8(&config)].into_iter().chain(arguments.iter().copied()).collect();
        let output = run(&mut kmu(&words), "exit\n").with_code(0);
        assert!(!output.stdout.contains("lacks"), "{}", output.stdout);
        output.stderr
    };
    assert_eq!((stderr_of(&[]), stderr_of(&["singlecmd", "listUsers"])), (String::new(), String::new()));
    edit_servers(&cluster, |servers| servers.truncate(1));
    let address = cluster.address(0);
    let port = cluster.port;
    let config = cluster.config();
    let warning = format!(
        "key_mgmt_util: the cluster has HSMs that {config} lacks: {}:{port}; \
         `configure --cmu {address} --port {port} --cmu-config {config}` adds them\n",
        cluster.address(1),
        config = config.display()
    );
    assert_eq!((stderr_of(&[]), stderr_of(&["singlecmd", "listUsers"])), (warning.clone(), warning));
}

/// A host name that only [`run_with_host_name`] resolves.
const HOST_NAME: &str = "hsms.test";

/// Runs a program with the cluster's configuration, in a mount namespace in which [`HOST_NAME`] has these addresses.
fn run_with_host_name(cluster: &Cluster, addresses: &[String], words: &[&str], input: &str) -> Exited {
    let hosts: Vec<_> = addresses.iter().map(|address| format!("{address} {HOST_NAME}\n")).collect();
    fs::write(cluster.path("hosts"), hosts.concat()).unwrap();
    let script = r#"mount --bind "$HOSTS" /etc/hosts && exec "$0" "$@""#;
    let mut command = clean_command("unshare");
    command.args(["--map-root-user", "--mount", "sh", "-c", script]);
    command.arg(program_path(words[0])).arg(cluster.config()).args(&words[1..]);
    // Without `RESOLV_MULTI`, glibc may return only the first line that has the name.
    run(command.env("HOSTS", cluster.path("hosts")).env("RESOLV_MULTI", "on"), input).with_code(0)
}

/// Replaces the first two servers of the configuration with one that has [`HOST_NAME`].
fn list_two_hsms_by_one_name(cluster: &Cluster) {
    edit_servers(cluster, |servers| {
        servers.remove(1);
        servers[0]["hostname"] = HOST_NAME.into();
        servers[0]["name"] = HOST_NAME.into();
    });
}

#[test]
fn a_host_name_with_the_addresses_of_two_hsms_stands_for_the_one_that_responds() {
    needs!("unshare");
    let cluster = Cluster::activated(3);
    let by_address = cluster.servers();
    list_two_hsms_by_one_name(&cluster);
    let addresses = [cluster.address(0), cluster.address(1)];
    let _third = cluster.run_hsm(2);

    // Only one of the name's HSMs runs, so the order of the addresses does not matter.
    for (running, hidden) in [(0, 1), (1, 0)] {
        let _daemon = cluster.run_hsm(running);
        let warning = format!(" lacks: {}:{}; `configure --cmu ", cluster.address(hidden), cluster.port);
        for program in ["cloudhsm_mgmt_util", "key_mgmt_util"] {
            let log = run_with_host_name(&cluster, &addresses, &[program], "").stderr;
            assert!(log.contains(&warning) && log.lines().count() == 1, "{log}");
        }
    }

    // If the file also lists the other HSM, nothing is missing.
    let _daemon = cluster.run_hsm(0);
    let words = ["cloudhsm_mgmt_util", "--allow-unreachable"];
    edit_servers(&cluster, |servers| servers.push(by_address[1].clone()));
    let log = run_with_host_name(&cluster, &addresses, &words, "").stderr;
    assert!(!log.contains("lacks"), "{log}");
}

#[test]
fn all_members_adds_the_other_hsm_of_a_host_name() {
    needs!("unshare");
    let cluster = Cluster::activated(2);
    let _daemon = cluster.run();
    list_two_hsms_by_one_name(&cluster);
    let addresses = [cluster.address(0), cluster.address(1)];

    let lines = format!("loginHSM CO admin {CO_PASSWORD}\ncreateUser CU alice crypto12\ny\nlistUsers\n");
    let session = run_with_host_name(&cluster, &addresses, &["cloudhsm_mgmt_util", "--all-members"], &lines);
    assert_eq!(session.stderr, "");
    let has_alice = |users: &Vec<String>| users.contains(&"3 CU alice".to_owned());
    assert_eq!(listed_users(&session.stdout).iter().map(has_alice).collect::<Vec<_>>(), [true, true]);

    // The name is not resolved again, because it might then lead to the HSM that was added.
    assert!(session.stdout.contains(&format!("E2E enabled on server 0({HOST_NAME})")), "{}", session.stdout);
    for address in addresses {
        let connected = format!("hostname '{address}', port {}.\n", cluster.port);
        assert!(session.stdout.contains(&connected), "{}", session.stdout);
    }
}

#[test]
fn a_host_name_that_leads_to_no_known_hsm_stands_for_all_of_its_addresses() {
    needs!("unshare");
    let cluster = Cluster::new(3);
    let _third = cluster.run_hsm(2);
    list_two_hsms_by_one_name(&cluster);
    let words = ["cloudhsm_mgmt_util", "--allow-unreachable"];

    let log = run_with_host_name(&cluster, &[cluster.address(0), cluster.address(1)], &words, "").stderr;
    assert!(!log.contains("lacks"), "{log}");
    let log = run_with_host_name(&cluster, &[cluster.address(0)], &words, "").stderr;
    assert!(log.contains(&format!(" lacks: {}:{};", cluster.address(1), cluster.port)), "{log}");
}

#[test]
fn a_host_name_that_leads_to_a_clone_stands_for_no_hsm_of_the_original() {
    needs!("unshare");
    let cluster = Cluster::new(2);
    let clone = cluster.cloned(1);
    let _daemons = [cluster.run_hsm(1), clone.run()];
    edit_servers(&cluster, |servers| servers[0]["hostname"] = HOST_NAME.into());

    let addresses = [cluster.address(0), clone.address(0)];
    let log = run_with_host_name(&cluster, &addresses, &["cloudhsm_mgmt_util"], "").stderr;
    let warning = format!(" lacks: {}:{}; add them to its servers", cluster.address(0), cluster.port);
    assert!(log.contains(&warning) && log.matches("lacks").count() == 1, "{log}");
}
