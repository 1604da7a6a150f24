//! A program that reads nothing from its terminal leaves it alone, so it runs in the background and beside others.

use std::fs;

use testutils::cluster::{CO_PASSWORD, Cluster};
use testutils::process::{PROMPT, assert_installed, poll, program_path, quoted, utf8};
use testutils::socket::listen;
use testutils::terminal::{Session, console_line};

/// Returns shell commands that contact the cluster, and need no input.
fn commands(cluster: &Cluster) -> Vec<String> {
    let script = cluster.path("script.txt");
    fs::write(&script, "listUsers\n").unwrap();
    let applications = cluster.path("cloudhsm-pkcs11.cfg");
    let config = cluster.config();
    let [script, applications, config] = [&script, &applications, &config].map(|path| utf8(path));
    let commands = [
        ("key_mgmt_util", format!("{config} singlecmd listUsers")),
        ("key_mgmt_util", format!("--terminal full {config} singlecmd listUsers")),
        ("key_mgmt_util", format!("{config} scriptfile {script}")),
        ("cloudhsm_mgmt_util", format!("{config} -c listUsers")),
        ("cloudhsm_mgmt_util", format!("--terminal full {config} -f {script}")),
        ("cloudhsm_mgmt_util", format!("record --config {config} {script}")),
        ("cloudhsm-cli", format!("--config {applications} user list")),
    ];
    commands.map(|(program, arguments)| format!("{} {arguments}", quoted(program_path(program)))).into()
}

/// Runs a script in a shell with job control.
fn shell(script: &str) -> Session {
    assert_installed("bash");
    // On a terminal, cargo-nextest passes on an ignored SIGTTOU, which would stop no job.
    Session::start(&["env", "--default-signal", "bash", "-m", "-c", script].map(str::to_owned), "xterm")
}

#[test]
fn a_command_runs_under_timeout_in_the_background_and_in_parallel() {
    let cluster = Cluster::activated(1);
    let _daemon = cluster.run();
    for command in commands(&cluster) {
        for (script, runs) in [
            // Without job control, `timeout` moves the command to the background.
            (format!("set +m; timeout -s KILL 100 {command}"), 1),
            (format!("{command} & wait $!"), 1),
            (format!("seq 4 | xargs -o -P 4 -I _%_ {command}"), 4),
        ] {
            let mut session = shell(&format!("{script}; echo \"code $?.\""));
            let output = session.wait_for("code ");
            assert_eq!(session.wait_for("."), "0", "{script}: {output}");
            assert_eq!(output.matches("app_user").count(), runs, "{script}: {output}");
            session.wait_for_end();
            session.assert_modes_restored();
        }
    }
}

#[test]
fn a_command_that_waits_for_a_server_has_changed_no_mode_and_takes_no_input() {
    for number in 0..commands(&Cluster::new(1)).len() {
        let cluster = Cluster::new(1);
        let command = commands(&cluster).remove(number);
        let server = listen((cluster.address(0), cluster.port));
        server.set_nonblocking(true).unwrap();
        let mut session = shell(&format!("set +m; {command}; read line; echo \"got $line.\""));
        let connection = poll(|| server.accept().ok()).expect(&command);
        session.assert_modes_restored();
        session.send("ahead\r");
        drop((server, connection));
        session.wait_for("got ahead.");
    }
}

#[test]
fn a_single_command_takes_the_terminal_for_its_prompt() {
    let cluster = Cluster::activated(1);
    let _daemon = cluster.run();
    let users = format!("loginHSM CO admin {CO_PASSWORD}\ncreateUser CU alice sesame01\ny\n");
    cluster.play(&users).with_code(0);
    let [program, config] = [program_path("key_mgmt_util"), cluster.config()];
    let mut session =
        shell(&format!("{} {} singlecmd loginHSM -u CU -s alice -hpswd", quoted(&program), utf8(&config)));
    session.wait_for("Enter password: ");
    session.send("sesame01\r");
    assert!(session.wait_for_end().success(), "{}", session.everything());
    assert!(!session.everything().contains("sesame"), "{}", session.everything());
    session.assert_modes_restored();
}

#[test]
fn a_session_in_the_background_stops_at_its_first_prompt_and_can_be_continued_or_ended() {
    let console = console_line();
    let mut session = shell(&format!("{console} & wait $!; echo waited; fg"));
    session.wait_for("E2E enabled");
    session.wait_for("waited");
    session.wait_for(PROMPT);
    session.send("quit\r");
    assert!(session.wait_for_end().success());
    session.assert_modes_restored();

    let mut session = shell(&format!("{console} & wait $!; kill $!; kill -CONT $!; wait -f $!; echo ended"));
    session.wait_for("ended");
    session.assert_modes_restored();
}
