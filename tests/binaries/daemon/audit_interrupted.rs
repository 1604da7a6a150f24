//! `hsmd audit` fails if it could read only a part of a running HSM's log.

use std::net::Shutdown;
use std::os::unix::net::{UnixListener, UnixStream};
use std::{fs, io};

use testutils::cluster::Cluster;
use testutils::process::{Exited, Process, hsmd, run};

const READERS: [&[&str]; 4] = [
    &["audit", "hsm0"],
    &["audit", "hsm0", "--brief"],
    &["audit", "export", "hsm0", "partial"],
    &["audit", "verify", "hsm0"],
];

#[test]
fn reading_fails_if_the_hsm_stops() {
    let cluster = Cluster::activated(1);
    for arguments in READERS {
        let daemon = cluster.run();
        let error = interrupt(&cluster, arguments, || drop(daemon)).with_code(1).stderr;
        assert!(error.contains("the HSM stopped while the audit log was being read"), "{error}");
    }
    assert!(!cluster.path("partial").exists());
}

#[test]
fn reading_fails_if_the_unread_records_are_pruned() {
    let cluster = Cluster::activated(1);
    let _daemon = cluster.run();
    let add_records_and_prune = || {
        cluster.logged_in().end();
        for verb in ["export", "prune"] {
            run(hsmd(&["audit", verb, "hsm0", "whole"]).current_dir(cluster.path("")), "").with_code(0);
        }
    };
    let error = interrupt(&cluster, READERS[0], add_records_and_prune).with_code(1).stderr;
    assert!(error.contains("records were pruned while the audit log was being read"), "{error}");
}

/// Runs `hsmd`, and calls `interruption` just before the first records reach it. To find that moment, this function
/// relays the first two requests on the HSM's control socket.
fn interrupt(cluster: &Cluster, arguments: &[&str], interruption: impl FnOnce()) -> Exited {
    let socket = cluster.path("hsm0/control.sock");
    let moved = cluster.path("moved.sock");
    fs::rename(&socket, &moved).unwrap();
    let listener = UnixListener::bind(&socket).unwrap();
    // Returns the connection of the reader, which waits until that connection is closed.
    let relay_request = || {
        let (mut connection, _) = listener.accept().unwrap();
        let mut hsm = UnixStream::connect(&moved).unwrap();
        io::copy(&mut connection, &mut hsm).unwrap();
        hsm.shutdown(Shutdown::Write).unwrap();
        io::copy(&mut hsm, &mut connection).unwrap();
        connection
    };

    let reader = Process::start(hsmd(arguments).current_dir(cluster.path("")));
    // The first request only asks where the log begins.
    drop(relay_request());
    let waiting = relay_request();
    fs::rename(&moved, &socket).unwrap();
    interruption();
    drop(waiting);
    reader.end()
}
