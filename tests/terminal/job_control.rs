//! A password prompt across Ctrl-Z, and signals to a container's first process.

use std::fs;

use testutils::needs;
use testutils::process::{PROMPT, program_path, quoted, send_signal, utf8, wait_until};
use testutils::terminal::Session;

const PROMPTING: [(&str, &str); 2] =
    [("cloudhsm_mgmt_util", "-c 'loginHSM PRECO admin -hpswd'"), ("cloudhsm-cli", "cluster activate")];

/// Returns a shell whose job has stopped at its password prompt. Without readline, only the job turns echo off.
fn stopped_at_prompt(program: &str, arguments: &str) -> Session {
    let mut session = Session::start(
        &["env", "--default-signal", "bash", "--norc", "--noediting", "-bi"].map(str::to_owned),
        "xterm",
    );
    session.send(&format!("{} --dev 1 {arguments}\r", quoted(program_path(program))));
    session.wait_for("Enter password:");
    session.send("\x1a");
    session.wait_for("Stopped");
    session.wait_for("shell$ ");
    assert!(session.echoes());
    session
}

#[test]
fn a_password_stays_hidden_when_its_job_continues() {
    for (program, arguments) in PROMPTING {
        for resume in ["fg", "bg; sleep 0.2; fg"] {
            let mut session = stopped_at_prompt(program, arguments);
            session.send(&format!("{resume}\r"));
            wait_until(|| !session.echoes());
            session.send("canary123\r");
            if session.wait_for_any(&["shell$ ", "password:"]).1 == "password:" {
                session.send("canary123\r");
                session.wait_for("shell$ ");
            }
            assert!(session.echoes() && !session.everything().contains("canary"), "{}", session.everything());
        }
    }
}

#[test]
fn kill_ends_a_job_that_has_stopped_at_its_password_prompt() {
    for (program, arguments) in PROMPTING {
        let mut session = stopped_at_prompt(program, arguments);
        session.send("kill %1\r");
        session.wait_for("Terminated");
        assert!(session.echoes());
    }
}

#[test]
fn the_first_process_of_a_container_exits_with_the_signal_in_its_code() {
    needs!("unshare");
    for source in ["", "-f /dev/stdin"] {
        for (signal, code) in [("-INT", 130), ("-TERM", 143)] {
            let line = format!(
                "echo $$.; exec env --default-signal unshare --map-root-user --pid --fork \"$0\" --dev 1 {source}"
            );
            let mut session = Session::start(
                &["sh", "-c", &line, utf8(&program_path("cloudhsm_mgmt_util"))].map(str::to_owned),
                "xterm",
            );
            let parent = session.wait_for(".");
            session.wait_for(PROMPT);
            send_signal(child_of(&parent).parse().unwrap(), signal);
            assert_eq!(session.wait_for_end().exit_code(), code, "{}", session.everything());
            session.assert_modes_restored();
        }
    }
}

#[test]
fn no_job_outlives_its_test() {
    let mut session = Session::start(
        &["bash", "-mc", "sh -c 'trap \"\" HUP; echo $$.; exec sleep 1000'; :"].map(str::to_owned),
        "xterm",
    );
    let state = format!("/proc/{}/stat", session.wait_for("."));
    drop(session);
    wait_until(|| !fs::read_to_string(&state).is_ok_and(|state| !state.contains(") Z ")));
}

fn child_of(parent: &str) -> String {
    let is_child = |entry: &fs::DirEntry| {
        fs::read_to_string(entry.path().join("status"))
            .is_ok_and(|it| it.contains(&format!("PPid:\t{parent}\n")))
    };
    fs::read_dir("/proc").unwrap().flatten().find(is_child).unwrap().file_name().into_string().unwrap()
}
