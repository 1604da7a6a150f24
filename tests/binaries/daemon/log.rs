//! The JSON log of `hsmd`.

use std::fs;
use std::io::Write;
use std::net::TcpStream;

use serde_json::Value;
use testutils::cluster::Cluster;
use testutils::process::{Process, hsmd, run, utf8};

#[test]
fn every_line_is_a_json_object() {
    let cluster = Cluster::new(1);
    let dir = cluster.path("");
    let daemon = Process::start(hsmd(&["run", utf8(&dir), "--log-format", "json"]).env("RUST_LOG", "debug"));
    daemon.wait_until_ready();
    TcpStream::connect((cluster.address(0), cluster.port)).unwrap().write_all(b"no TLS\n\n\"").unwrap();
    daemon.wait_for_log("TLS handshake failed");
    cluster.play("listUsers\n").with_code(0);
    daemon.signal("-TERM");
    let lines = objects(&daemon.end().with_code(0).stderr);
    let message = |message: &str| lines.iter().find(|line| line["message"] == message);
    for text in ["listening", "ready", "TLS handshake failed", "stopping"] {
        assert!(message(text).is_some(), "no {text:?} in {lines:?}");
    }
    assert!(message("listening").unwrap()["hsm_id"].as_str().unwrap().starts_with("hsm-"));
    assert_eq!(message("ready").unwrap()["target"], "hsmd::daemon");
    assert!(lines.iter().any(|line| line["call"] == "ListUsers" && line["level"] == "DEBUG"), "{lines:?}");
}

#[test]
fn a_commands_error_is_a_json_object() {
    let home = tempfile::tempdir().unwrap();
    let absent = home.path().join("absent");
    let absent = utf8(&absent);
    fs::write(home.path().join("taken"), "mine").unwrap();
    let taken = home.path().join("taken");
    for arguments in [
        &["run", absent][..],
        &["audit", absent],
        &["backup", absent, "--out", absent],
        &["check-backup", absent],
        &["init", utf8(&taken)],
        &["cluster", "init", "--dir", utf8(&taken)],
    ] {
        let failed = run(&mut hsmd(&[arguments, &["--log-format", "json"]].concat()), "").with_code(1);
        let [line] = objects(&failed.stderr).try_into().expect(&failed.stderr);
        let message = line["message"].as_str().unwrap();
        assert!(line["level"] == "ERROR" && message.contains(utf8(home.path())), "{line}");
    }
}

#[test]
fn a_panic_is_a_json_object() {
    // tokio panics if it is to start without threads.
    let mut command = hsmd(&["run", "unused", "--log-format", "json"]);
    let failed = run(command.env("TOKIO_WORKER_THREADS", "0"), "").with_code(101);
    let lines = objects(&failed.stderr);
    assert!(lines.iter().any(|line| line["message"].as_str().unwrap().contains("panicked")), "{lines:?}");
}

#[test]
fn the_default_format_is_text() {
    let cluster = Cluster::new(1);
    for arguments in [&[][..], &["--log-format", "text"]] {
        let dir = cluster.path("");
        let daemon = Process::start(&mut hsmd(&[&["run", utf8(&dir)], arguments].concat()));
        daemon.wait_until_ready();
        daemon.signal("-TERM");
        let log = daemon.end().with_code(0).stderr;
        assert!(log.lines().all(|line| line.contains(" INFO ")), "{log}");
    }
    let wrong = run(&mut hsmd(&["run", "x", "--log-format", "xml"]), "").with_code(2);
    assert!(wrong.stderr.contains("[possible values: text, json]"), "{}", wrong.stderr);
}

/// Parses each line as a JSON object, and checks its common fields.
fn objects(log: &str) -> Vec<Value> {
    let objects: Vec<Value> = log.lines().map(|line| serde_json::from_str(line).expect(line)).collect();
    for object in &objects {
        for key in ["timestamp", "level", "target"] {
            assert!(object[key].is_string(), "no {key}: {object}");
        }
    }
    objects
}
