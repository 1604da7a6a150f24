//! A daemon that was started before an upgrade, and so speaks another version of the protocol.

use std::io::{self, Read, Write};
use std::net::Shutdown;
use std::os::unix::net::{UnixListener, UnixStream};
use std::{fs, thread};

use hsmd::serving::control::ControlRequest;
use protocol::message::VERSION;
use testutils::cluster::Cluster;
use testutils::process::{hsmd, run, utf8};

#[test]
fn a_daemon_of_another_protocol_version_needs_a_restart() {
    // A daemon from before the request for the version closes the connection without a response.
    for response in [Vec::new(), postcard::to_vec(&(VERSION + 1)).unwrap()] {
        let cluster = Cluster::activated(1);
        let _daemon = cluster.run();
        let command = |name| run(&mut hsmd(&[name, utf8(&cluster.path(""))]), "");
        command("status").with_code(0);
        command("start").with_code(0);

        replace_response(&cluster, &ControlRequest::ProtocolVersion, response);

        let table = command("status").with_code(3).stdout;
        assert!(table.contains("of another release and needs a restart"), "{table}");
        let started = command("start").with_code(1);
        assert!(
            started.stderr.contains("needs a restart") && started.stdout.is_empty(),
            "{}",
            started.stderr
        );
    }
}

/// Relays the requests on the first HSM's control socket, except that `replaced` gets this response.
fn replace_response(cluster: &Cluster, replaced: &ControlRequest, response: Vec<u8>) {
    let replaced = postcard::to_vec(replaced).unwrap();
    let socket = cluster.path("hsm0/control.sock");
    let moved = cluster.path("moved.sock");
    fs::rename(&socket, &moved).unwrap();
    let listener = UnixListener::bind(&socket).unwrap();
    let relay = move |mut connection: UnixStream| {
        let mut request = Vec::new();
        connection.read_to_end(&mut request)?;
        if request == replaced {
            connection.write_all(&response)?;
        } else {
            let mut hsm = UnixStream::connect(&moved)?;
            hsm.write_all(&request)?;
            hsm.shutdown(Shutdown::Write)?;
            io::copy(&mut hsm, &mut connection)?;
        }
        io::Result::Ok(())
    };
    // A client that only looks whether the HSM runs has left before its response.
    thread::spawn(move || listener.incoming().for_each(|connection| drop(connection.and_then(&relay))));
}
