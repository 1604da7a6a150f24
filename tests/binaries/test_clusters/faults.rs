//! Fault injection, by options and by directives.

use std::fs;
use std::process::Command;

use testutils::cluster::{CO_PASSWORD, Cluster, listed_users};
use testutils::environment::clean_command;
use testutils::process::{Exited, Process, cli, console, hsmd, kmu, run, utf8, wait_limit, wait_until};

#[test]
fn a_development_cluster_injects_and_announces_faults() {
    for (fault, code, printed) in [
        ("server 1 refuses", 3, "Connection to one of servers failed, exiting..."),
        ("server 1 is no HSM", 3, "Connection to one of servers failed, exiting..."),
        ("server 1 has another key", 0, "limited commands mode"),
        ("server 1 sends garbage after 0", 4, "listUsers failed on server 1(127.0.1.2)"),
        ("server 1 hangs up on a call after 0", 4, "listUsers failed on server 1(127.0.1.2)"),
        ("server 1 trickles after 0", 0, "Users on server 1(127.0.1.2):"),
    ] {
        let output = run(&mut console(&["--dev", "2", "--fault", fault, "-c", "listUsers"]), "");
        assert_eq!(output.code, Some(code), "{fault}: {} {}", output.stdout, output.stderr);
        let written = output.stdout + &output.stderr;
        assert!(written.contains(printed), "{fault}: {written}");
        assert!(!written.contains("never fired"), "{fault}: {written}");
        assert!(written.contains(&format!("FAULT ON PURPOSE: {fault}\n")), "{fault}: {written}");
    }
}

#[test]
fn a_server_lacks_a_user() {
    let arguments = ["--dev", "2", "--fault", "server 1 lacks AU app_user", "-c", "listUsers"];
    let output = run(&mut console(&arguments), "").with_code(0);
    assert_eq!(listed_users(&output.stdout), [&["1 PRECO admin", "2 AU app_user"][..], &["1 PRECO admin"]]);
}

#[test]
fn impossible_faults_are_refused() {
    for (fault, reason) in [
        ("server 7 refuses", "--fault server 7 refuses: there is no server 7"),
        ("server 1 lacks CU alice", "--fault server 1 lacks CU alice: HSM Error: This user doesn't exist"),
        ("server 1 lacks key 9", "--fault server 1 lacks key 9: HSM Error: Invalid object handle"),
        ("rain", "rain: not a fault; they are: server N refuses"),
    ] {
        for program in [console, kmu, |arguments: &[&str]| cli(&[arguments, &["interactive"]].concat())] {
            let error = run(&mut program(&["--dev", "2", "--fault", fault]), "").with_code(2);
            assert!(error.stderr.contains(reason), "{}", error.stderr);
        }
    }
    let error = run(&mut kmu(&["--fault", "server 1 refuses"]), "").with_code(2);
    assert!(error.stderr.contains("--fault is for a development cluster"), "{}", error.stderr);
    let error = run(&mut console(&["/none", "--fault", "server 1 refuses"]), "").with_code(2);
    assert!(error.stderr.contains("--fault is for a development cluster"), "{}", error.stderr);
}

/// The faults last only for this run, and do not damage the directories.
#[test]
fn hsmd_run_injects_faults() {
    let cluster = Cluster::activated(2);
    let dir = cluster.path("");
    let faults = ["--fault", "server 1 dies after 0", "--fault", "server 0 clock +1 day"];
    let daemon = Process::start(&mut hsmd(&[&["run", utf8(&dir)][..], &faults].concat()));
    daemon.wait_until_ready();
    assert!(daemon.log().contains("Injected fault: server 1 dies after 0"), "{}", daemon.log());
    let output = cluster.play("listUsers\n").with_code(4);
    assert_eq!(listed_users(&output.stdout), [["1 CO admin", "2 AU app_user"]]);
    cluster.play("listUsers\n").with_code(3);
    daemon.signal("-TERM");
    daemon.end().with_code(0);
    let daemon = cluster.run();
    assert_eq!(listed_users(&cluster.play("listUsers\n").with_code(0).stdout).len(), 2);
    daemon.signal("-TERM");
    daemon.end().with_code(0);
}

/// Every fault, with what the console then reports about server 1 when it lists the users twice.
const EFFECTS: [(&str, &str); 21] = [
    ("is down", "closed the connection before it answered"),
    ("hangs", "not done within 2s"),
    ("is slow by 60000 ms", "call not done within 2s"),
    ("restarts", "Reconnected to server 1"),
    ("lacks AU app_user", "Number of users found:2"),
    ("refuses; restarts", "Connection refused"),
    ("stalls; restarts", "TLS handshake not done within 2s"),
    ("is no HSM; restarts", "the TLS handshake failed"),
    ("has another key; restarts", "limited commands mode"),
    ("dies after 0", "Connection refused"),
    ("hangs up after 1", "Reconnected to server 1"),
    ("hangs up on a call after 0", "the connection was lost before the answer"),
    ("loses an answer after 1", "the connection was lost before the answer"),
    ("stalls after 1", "call not done within 2s"),
    ("sends garbage after 0", "not a message of this protocol"),
    ("sends half an answer after 0", "the connection was lost before the answer"),
    ("sends too much after 0", "not a message of this protocol"),
    ("sends another answer after 0", "listUsers failed on server 1"),
    ("trickles after 0", "Users on server 1"),
    ("is down; is back", "Reconnected to server 1"),
    ("dies after 0; is back; restarts", "Reconnected to server 1"),
];

const SETUP: &str = "createUser CU app password1\n";

/// The ways to start a cluster. Each shell function runs a tool with its input on a cluster of two HSMs.
const STARTS: [(&str, &str); 4] = [
    ("--dev", r#"start() { "$TOOL" --dev 2 --setup setup.txt "$@"; }"#),
    ("--dev-dir", r#"start() { "$TOOL" --dev 2 --dev-dir kept --setup setup.txt "$@"; }"#),
    (
        "a joined --dev-dir",
        r#"start() { "$HSMD" exec -- sh -c '"$TOOL" --dev-dir "$CLOUDHSM_CLUSTER_DIR" "$@"' sh "$@"; }"#,
    ),
    (
        "hsmd exec",
        r#"start() { "$HSMD" exec -- sh -c 'case $TOOL in *cli) ;; *) set -- "$CLOUDHSM_CONSOLE_CONFIG" "$@";; esac
            "$TOOL" "$@"' sh "$@"; }"#,
    ),
];

fn run_tool(start: &str, tool: &Command, arguments: &str, input: &str) -> Exited {
    let home = tempfile::tempdir().unwrap();
    fs::write(home.path().join("setup.txt"), SETUP).unwrap();
    let mut shell = clean_command("sh");
    shell.args(["-c", &format!("{start}\nstart {arguments}")]).current_dir(home.path());
    run(shell.env("TOOL", tool.get_program()).env("HSMD", hsmd(&[]).get_program()), input)
}

fn every_fault_has_its_effect(start: &str) {
    for (faults, effect) in EFFECTS {
        let directives: String = faults.split("; ").map(|fault| format!("#! server 1 {fault}\n")).collect();
        let timeout = if effect.ends_with("within 2s") { 2 } else { wait_limit().as_secs() };
        let script = format!("{directives}listUsers\nlistUsers\n");
        let output = run_tool(start, &console(&[]), &format!("--timeout {timeout}"), &script);
        assert!(output.stdout.contains(effect), "{faults}: {}{}", output.stdout, output.stderr);
        assert!(!output.stderr.contains("ignored"), "{faults}: {}", output.stderr);
        // A server that trickles prints what a healthy one does.
        let is_cancelled = faults.contains("after 0; is back");
        assert_eq!(output.stderr.contains("never fired"), is_cancelled, "{faults}: {}", output.stderr);
    }
}

#[test]
fn every_fault_works_in_a_development_cluster() {
    every_fault_has_its_effect(STARTS[0].1);
}

#[test]
fn every_fault_works_through_the_control_socket() {
    every_fault_has_its_effect(STARTS[3].1);
}

#[test]
fn every_tool_supports_every_directive_however_its_cluster_was_started() {
    let preamble = "#! cluster 2\n#!setup loginHSM CO admin password1\n#! setup createUser CU carol crypto123\n#! clone 1\n";
    let tools = [
        (console(&[]), "", "listUsers", "listUsers failed on server 1"),
        (kmu(&[]), "", "loginHSM -u CU -s carol -p crypto123", "Node id 1 and err state 0x3"),
        (cli(&[]), "interactive", "user list", "\"inconsistent\""),
    ];
    for (name, start) in STARTS {
        for (tool, arguments, command, effect) in &tools {
            let script = format!(
                "{preamble}#!server 1 is down\n{command}\n#! tool cloudhsm_mgmt_util on clone\nloginHSM CU carol crypto123\n"
            );
            let Exited { stdout, stderr, .. } = run_tool(start, tool, arguments, &script);
            for part in [effect, "loginHSM success on server 0(127.0.2.1)"] {
                assert!(stdout.contains(part), "{name}, {command}: no {part:?} in {stdout}{stderr}");
            }
            assert!(!stdout.contains("crypto123") && !stderr.contains("ignored"), "{name}: {stdout}{stderr}");
        }
    }
}

#[test]
fn the_hsms_of_a_configuration_refuse_faults() {
    let cluster = Cluster::activated(2);
    let _daemon = cluster.run();
    let script = "#! server 1 lacks AU app_user\nlistUsers\n";
    cluster.play(script).with_code(2);
    let output = cluster.play(&format!("#! options --on-error continue\n{script}")).with_code(0);
    assert!(output.stderr.contains("warning: ignored #! server 1 lacks AU app_user"), "{}", output.stderr);
    assert_eq!(listed_users(&output.stdout), [["1 CO admin", "2 AU app_user"]; 2]);
}

#[test]
fn hsmd_fault_accepts_the_same_faults_as_the_option() {
    let cluster = Cluster::activated(2);
    let _daemon = cluster.run();
    let inject =
        |fault: &str| run(&mut hsmd(&["fault", "--dir", utf8(&cluster.path("")), fault]), "").with_code(0);
    inject("server 1 dies after 2");
    let output = cluster.play("listUsers\nlistUsers\nlistUsers\n").with_code(4);
    assert_eq!(listed_users(&output.stdout).len(), 5);
    cluster.play("listUsers\n").with_code(3);
    inject("server 1 is back");
    cluster.play("listUsers\n").with_code(0);
}

#[test]
fn hsmd_fault_tells_whether_a_fault_has_fired() {
    let cluster = Cluster::activated(2);
    let directory = cluster.path("");
    let trickles = "server 1 trickles after 1";
    let daemon = Process::start(&mut hsmd(&["run", utf8(&directory), "--fault", trickles]));
    daemon.wait_until_ready();
    let fault = |words: &[&str]| run(hsmd(&["fault", "--dir", utf8(&directory)]).args(words), "");
    let has_not_fired = |spec, reason| {
        let error = fault(&["--fired", spec]).with_code(1).stderr;
        assert!(error.contains(reason), "{spec}: {error}");
    };
    has_not_fired(trickles, "never fired: server 1 trickles after 1");
    cluster.play("listUsers\nlistUsers\n").with_code(0);
    fault(&["--fired", trickles]).with_code(0);
    has_not_fired("server 0 trickles after 1", "not injected");
    has_not_fired("server 1 is down", "takes effect at once");
    // Only the latest injection counts, and a fault that was cleared has not fired.
    fault(&[trickles]).with_code(0);
    fault(&["server 1 is back"]).with_code(0);
    cluster.play("listUsers\nlistUsers\n").with_code(0);
    has_not_fired(trickles, "never fired");
    let anywhere = "server all trickles after 1";
    fault(&[anywhere]).with_code(0);
    has_not_fired(anywhere, "never fired");
    cluster.play("server 1\nlistUsers\nlistUsers\n").with_code(0);
    fault(&["--fired", anywhere]).with_code(0);
}

#[test]
fn keys_replicate_beside_a_fault_unless_replication_is_off() {
    let cluster = Cluster::activated(2);
    cluster.set_replication_interval(Some(1));
    let directory = cluster.path("");
    let start = |options: &[&str]| {
        let daemon = Process::start(&mut hsmd(&[&["run", utf8(&directory)], options].concat()));
        daemon.wait_until_ready();
        daemon
    };
    let stop = |daemon: Process| {
        daemon.signal("-TERM");
        daemon.end().with_code(0);
    };
    let login = format!("loginHSM CO admin {CO_PASSWORD}\n");
    let holders =
        || cluster.play(&format!("{login}findAllKeys 0 0\n")).stdout.matches("keys found 1").count();
    let daemon = start(&[]);
    cluster.play(&format!("{login}createUser CU alice crypto123\ny\n")).with_code(0);
    let config = cluster.path("cloudhsm_mgmt_util.cfg");
    run(&mut kmu(&[utf8(&config)]), "loginHSM -u CU -s alice -p crypto123\ngenSymKey -t 31 -s 32 -l k\n")
        .with_code(0);
    stop(daemon);
    let daemon = start(&["--no-replication", "--fault", "server 1 lacks key 6"]);
    assert_eq!([(); 3].map(|()| holders()), [1; 3]);
    stop(daemon);
    let _daemon = start(&["--fault", "server 1 is slow by 1 ms"]);
    wait_until(|| holders() == 2);
}
