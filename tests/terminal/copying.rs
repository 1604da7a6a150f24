//! Ctrl-C while many keys are copied.

use std::path::Path;

use testutils::bulk_keys::generate_keys;
use testutils::cluster::Cluster;
use testutils::process::{PROMPT, poll};
use testutils::terminal::Session;

const KEYS: usize = 1000;

/// Starts an interactive session, activates both servers, and creates alice.
fn activate(cluster: &Cluster) -> Session {
    let mut session = Session::start(&cluster.console(), "xterm");
    session.wait_for(PROMPT);
    // An editing key marks the session as interactive.
    session.send("x\x7f\r");
    for (line, prompt) in [
        ("loginHSM PRECO admin password", ""),
        ("changePswd PRECO admin officer123", "continue(y/n)?"),
        ("createUser CU alice crypto12", "continue(y/n)?"),
    ] {
        session.skip();
        session.send(&format!("{line}\r"));
        if !prompt.is_empty() {
            session.wait_for(prompt);
            session.send("y\r");
        }
        session.wait_for("success on server 1(");
    }
    session
}

fn calls(log: &str, name: &str) -> usize {
    log.matches(&format!("call=\"{name}\"")).count()
}

#[test]
fn ctrl_c_stops_a_copy_after_the_current_batch_and_a_second_run_copies_the_rest() {
    let cluster = Cluster::running(2);
    let mut session = activate(&cluster);
    generate_keys(Path::new(&cluster.console()[1]), 0, ("alice", "crypto12"), KEYS);
    let [_, name] = cluster.names();
    session.send("server 0\rsyncHSM 1\r");
    session.wait_for("continue(y/n)?");
    session.show_wait_notices();
    cluster.signal(1, "-STOP");
    session.send("y\r");
    session.wait_for(&format!("0 of {KEYS} copies"));
    // Wait until one batch is stuck at the destination, and the next has been fetched from the source.
    let has_next = || (calls(&cluster.log(0), "ExtractKeys") >= 2).then_some(());
    assert!(poll(has_next).is_some());
    session.send("\x03");
    cluster.signal(1, "-CONT");
    let message = session.wait_for("Run syncHSM again to copy the rest.\r\n");
    assert!(!message.contains("Compared: "), "{message}");
    let counted = |what: &str| -> usize {
        let (_, rest) = message.split_once(&format!("server 1({name}): ")).expect(&message);
        let (before, _) = rest.split_once(what).expect(&message);
        before.rsplit(' ').next().unwrap().parse().unwrap()
    };
    let copied = counted(" keys copied");
    let open = counted(" not copied or in doubt");
    assert!(0 < copied && copied < KEYS && copied + open == KEYS, "{message}");
    session.wait_for(&format!("Not compared afterwards: server 1({name})\r\n"));
    session.send("syncHSM 1\r");
    session.wait_for(&format!("server 1({name}): 0 users and {open} keys to copy"));
    session.wait_for("continue(y/n)?");
    session.send("y\r");
    session.wait_for(&format!("server 1({name}): 0 users and {open} keys copied"));
    session.wait_for("syncHSM success");
    session.send("exit\rcompareHSM\r");
    session.wait_for(&format!("and {KEYS} keys are the same on servers 0,1"));
}
