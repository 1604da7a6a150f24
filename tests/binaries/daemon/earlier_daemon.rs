//! A daemon that was started before an upgrade, and so does not know the newest requests on its control socket.

use std::io::{self, Read, Write};
use std::net::Shutdown;
use std::os::unix::net::{UnixListener, UnixStream};
use std::{fs, thread};

use hsmd::serving::control::ControlRequest;
use testutils::cluster::Cluster;
use testutils::process::{hsmd, run, utf8};

#[test]
fn status_does_not_call_a_daemon_of_an_earlier_release_healthy() {
    let cluster = Cluster::activated(1);
    let _daemon = cluster.run();
    let status = || run(&mut hsmd(&["status", utf8(&cluster.path(""))]), "");
    status().with_code(0);

    hide_request(&cluster, &ControlRequest::UsersHash);

    let table = status().with_code(3).stdout;
    assert!(table.contains("running, but it is stopping, or of another release"), "{table}");
}

/// Relays the requests on the first HSM's control socket. For the request `unknown`, the relay closes the connection
/// instead, as release 2.0.0 does.
fn hide_request(cluster: &Cluster, unknown: &ControlRequest) {
    let unknown = postcard::to_vec(unknown).unwrap();
    let socket = cluster.path("hsm0/control.sock");
    let moved = cluster.path("moved.sock");
    fs::rename(&socket, &moved).unwrap();
    let listener = UnixListener::bind(&socket).unwrap();
    let relay = move |mut connection: UnixStream| {
        let mut request = Vec::new();
        connection.read_to_end(&mut request)?;
        if request != unknown {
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
