//! `hsmd exec` passes signals, output and the exit status between its caller and its program.

use std::fs;
use std::path::Path;

use testutils::environment::clean_command;
use testutils::needs;
use testutils::process::{Process, console, hsmd, program_path, run, utf8, wait_until};

use crate::hints::followed_hints::shell;

/// Starts a shell script, and returns the cluster's directory once it runs.
fn start(script: &str) -> (Process, String) {
    let script = script.replace("READY", r#"echo "$CLOUDHSM_CLUSTER_DIR""#);
    // The tests may run under `nohup`, whose ignored signal they would pass on.
    let mut command = clean_command("env");
    command.args(["--default-signal", env!("CARGO_BIN_EXE_hsmd"), "exec", "--nodes", "1", "--"]);
    let mut exec = Process::start(command.args(["sh", "-c", &script]));
    let directory = exec.wait_for("\n");
    (exec, directory)
}

#[test]
fn a_signal_ends_the_program_and_the_cluster_is_deleted() {
    for (signal, code) in [("-TERM", 143), ("-HUP", 129), ("-USR1", 138)] {
        let (mut exec, directory) = start("READY; exec sleep 600");
        assert!(Path::new(&directory).exists());
        exec.signal(signal);
        exec.wait().with_code(code);
        assert!(!Path::new(&directory).exists(), "{signal}");
    }
}

#[test]
fn a_program_that_handles_a_signal_keeps_its_cluster_and_chooses_its_exit_code() {
    let cli = env!("CARGO_BIN_EXE_cloudhsm-cli");
    let (mut exec, _) =
        start(&format!("trap '\"{cli}\" user list; exit 7' TERM; READY; while :; do sleep 0.1; done"));
    exec.signal("-TERM");
    assert!(exec.wait().with_code(7).stdout.contains(r#""username": "app""#));
}

#[test]
fn a_killed_program_gives_the_exit_code_that_a_shell_would() {
    start("READY; kill -KILL $$").0.end().with_code(137);
}

#[test]
fn a_signal_during_the_set_up_keeps_the_program_from_starting() {
    let home = tempfile::tempdir().unwrap();
    let setup = home.path().join("setup");
    let fifo = home.path().join("password");
    run(clean_command("mkfifo").arg(&fifo), "").with_code(0);
    fs::write(&setup, format!("createUser CU app -file {}\n", utf8(&fifo))).unwrap();
    let mut exec = Process::start(&mut hsmd(&["exec", "--setup", utf8(&setup), "--", "echo", "started"]));
    let catches_sigusr1 = || {
        let status = fs::read_to_string(format!("/proc/{}/status", exec.id())).unwrap();
        let caught = status.lines().find_map(|line| line.strip_prefix("SigCgt:")).unwrap();
        u64::from_str_radix(caught.trim(), 16).unwrap() & 1 << 9 != 0
    };
    wait_until(catches_sigusr1);
    exec.signal("-USR1");
    // Write enough lines for any reader, and keep the FIFO open until the end.
    let mut passwords = fs::OpenOptions::new().read(true).write(true).open(&fifo).unwrap();
    std::io::Write::write_all(&mut passwords, "password1\n".repeat(4).as_bytes()).unwrap();
    assert_eq!(exec.wait().with_code(138).stdout, "");
}

#[test]
fn an_ignored_signal_stays_ignored() {
    let mut nohup = clean_command("nohup");
    nohup.args([
        env!("CARGO_BIN_EXE_hsmd"),
        "exec",
        "--nodes",
        "1",
        "sh",
        "-c",
        "kill -HUP $$ $PPID; echo alive",
    ]);
    assert_eq!(run(&mut nohup, "").with_code(0).stdout, "alive\n");
}

/// Types Ctrl-C at a terminal, and prints how often the program got SIGINT.
const CTRL_C: &str = r#"
import os, pty, signal, sys
count = """
import signal
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGINT])
print("ready", flush=True)
signal.sigwait([signal.SIGINT])
print("twice" if signal.sigtimedwait([signal.SIGINT], 1) else "once")
"""
pid, terminal = pty.fork()
if pid == 0:
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    os.execv(sys.argv[1], [sys.argv[1], "exec", "--nodes", "1", sys.executable, "-c", count])
lines = os.fdopen(terminal, "rb", buffering=0)
lines.readline()
# hsmd sees the signal only after the program has taken its own.
os.kill(pid, signal.SIGSTOP)
os.waitpid(pid, os.WUNTRACED)
os.write(terminal, b"\x03")
signal.sigtimedwait([], 0.3)
os.kill(pid, signal.SIGCONT)
print(lines.readline().decode().strip("^C\r\n"), os.waitpid(pid, 0)[1])
"#;

#[test]
fn ctrl_c_reaches_the_program_once() {
    needs!("python3");
    let output = run(clean_command("python3").args(["-c", CTRL_C, env!("CARGO_BIN_EXE_hsmd")]), "");
    assert_eq!(output.with_code(0).stdout, "once 0\n");
}

#[test]
fn the_hsms_add_nothing_to_the_output_unless_asked() {
    let exec = || hsmd(&["exec", "--", env!("CARGO_BIN_EXE_hsmd"), "fault", "server 1 is down"]);
    assert_eq!(run(&mut exec(), "").with_code(0).stderr, "");
    assert!(run(exec().env("RUST_LOG", "info"), "").with_code(0).stderr.contains(" INFO "));
}

#[test]
fn a_script_runs_as_under_env_or_the_error_names_the_cause() {
    let home = tempfile::tempdir().unwrap();
    for (text, code, expected) in [
        ("echo \"$1 $CLOUDHSM_PIN\" >&2; exit 7\n", 7, "one word app:password1"),
        ("#! /no/such/shell -e\n", 1, "interpreter \"/no/such/shell\" does not exist"),
        ("#!/bin/sh\r\ntrue\r\n", 1, "(CRLF)"),
        ("#!/usr/bin/env sh\r\ntrue\r\n", 127, "(CRLF)"),
        ("\u{feff}#!/bin/sh\ntrue\n", 1, "byte order mark"),
        ("\0\0\ntrue\n", 1, "Exec format error"),
    ] {
        for program in ["./job", "job"] {
            let line = format!(
                "cat > job; chmod +x job; PATH=$PATH:$PWD hsmd exec --nodes 1 -- {program} 'one word'"
            );
            let log = run(&mut shell(&line, home.path()), text).with_code(code).stderr;
            assert!(log.contains(expected), "{text:?}: {log}");
        }
    }
}

#[test]
fn an_activation_script_is_told_of_no_setup() {
    let activation = "loginHSM PRECO admin password\nchangePswd PRECO admin secret123\ny\n";
    for (tool, line) in [
        ("cloudhsm_mgmt_util", r#""$0" "$CLOUDHSM_CONSOLE_CONFIG""#),
        ("cloudhsm-cli", r#""$0" cluster activate --password secret123"#),
    ] {
        let activate = |exec: &[&str]| {
            run(hsmd(exec).args(["--", "sh", "-c", line]).arg(program_path(tool)), activation)
        };
        let log = activate(&["exec"]).with_code(1).stderr;
        assert_eq!(log.matches("pass --no-setup to hsmd exec").count(), 1, "{tool}: {log}");
        activate(&["exec", "--no-setup"]).with_code(0);

        let twice = format!(r#"for _ in 1 2; do printf %s "$1" | {line}; done"#);
        let mut without_setup = hsmd(&["exec", "--no-setup", "--", "sh", "-c", &twice]);
        let log = run(without_setup.arg(program_path(tool)).arg(activation), "").with_code(1).stderr;
        assert!(!log.contains("--no-setup"), "{tool}: {log}");
    }

    let log = run(&mut console(&["--dev", "1"]), &activation.repeat(2)).with_code(1).stderr;
    assert!(!log.contains("--no-setup"), "{log}");
}
