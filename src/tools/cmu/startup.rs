//! Starts a session of the management console: connects to the servers, and prints a banner about each connection.

use super::{Session, Unreachable, limited_lines, trusted_lines};
use crate::ui::{Console, Reader, Verbosity};
use client::cluster::{Dial, OpenOutcome, Server};

const CONNECTING: &str = "\
Connecting to the server(s), it may take time
depending on the server(s) load, please wait...

";

/// Connects to all servers and prints the results. Returns `false` if the session must not begin.
///
/// `sets_e2e` says whether the configuration file has the obsolete flag for end-to-end encryption, which the banner
/// then mentions. `unreachable` says whether the session may begin without servers that cannot be reached.
pub fn start_up(session: &mut Session<'_>, sets_e2e: bool, unreachable: Unreachable) -> bool {
    if sets_e2e {
        session.print_unless_quiet("Ignoring E2E enable flag in the configuration file\n\n");
    }
    if unreachable == Unreachable::GoOn {
        session.tally.go_without_unreachable();
    }

    session.print_unless_quiet(CONNECTING);
    let verbosity = session.verbosity;
    let all_servers = session.cluster.server_numbers();
    let failed_count = session.wait(async |cluster, console| {
        let mut failed_count = 0_usize;
        // `open` calls `before` and `after` around each connection. Both closures print, so they share the console.
        let console = std::cell::RefCell::new(console);
        let before =
            |server: &Server| verbosity.print_unless_quiet(*console.borrow_mut(), &connecting_line(server));
        let after = |server: &Server, opened: &OpenOutcome| {
            print_connection(*console.borrow_mut(), verbosity, server, opened);
            if matches!(opened, OpenOutcome::Failed(_)) {
                failed_count = failed_count.saturating_add(1);
            }
        };
        cluster.open(&all_servers, before, after).await;
        failed_count
    });

    if let Some((one, other)) = session.cluster.duplicate_servers() {
        let text = format!("{one} and {other} are the same HSM, exiting...\n");
        session.console.print(&text);
        session.record_start(false);
        return false;
    }

    // Even if unreachable servers are allowed, the session needs at least one server.
    let goes_on = failed_count == 0 || (unreachable == Unreachable::GoOn && failed_count < all_servers.len());
    if !goes_on {
        session.console.print("Connection to one of servers failed, exiting...\n");
    }
    session.record_start(goes_on);
    if goes_on {
        // A server's address may lead to a different HSM when the session reconnects. The operator knows the servers by
        // number, so from now on a connection fails if it leads to another server's HSM, or to another cluster.
        session.cluster.pin_servers();
        // A nightly job that has nothing to report must write nothing to standard error.
        if matches!(session.console.audience().reader, Reader::Person | Reader::Expect) {
            session.hint_at_clusters();
        }
    }
    goes_on
}

fn connecting_line(server: &Server) -> String {
    let dial = server.dial();
    format!("Connecting to server '{}': hostname '{}', port {}...\n", dial.name, dial.hostname, dial.port)
}

fn print_connection(console: &mut dyn Console, verbosity: Verbosity, server: &Server, opened: &OpenOutcome) {
    let Dial { name, hostname, port, .. } = &*server.dial();
    let connected = format!("Connected to server '{name}': hostname '{hostname}', port {port}.\n");

    match opened {
        // A trusted server has proved that it belongs to the cluster. A limited server is connected, but has not.
        OpenOutcome::Trusted(_) => {
            verbosity.print_unless_quiet(console, &(connected + &trusted_lines(server)));
        }
        OpenOutcome::Limited(_, limitation) => {
            verbosity.print_unless_quiet(console, &connected);
            console.print(&limited_lines(server, limitation));
        }
        OpenOutcome::Failed(reason) => {
            console
                .print(&format!("Connection to server {name}({hostname}) on port {port} failed:{reason}\n"));
        }
    }
}
