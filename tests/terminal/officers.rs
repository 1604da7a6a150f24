//! Two consoles at two terminals share a development cluster.

use testutils::process::PROMPT;
use testutils::terminal::{Session, console};

#[test]
fn ctrl_c_ends_the_wait_for_the_other_officer() {
    let home = tempfile::tempdir().unwrap();
    let dir = home.path().join("cluster").display().to_string();
    let start_console = || {
        let mut officer =
            Session::start(&[console(), vec!["--dev-dir".to_owned(), dir.clone()]].concat(), "xterm");
        officer.wait_for(PROMPT);
        officer
    };
    let mut host = start_console();
    let mut guest = start_console();
    host.send("quit\r");
    host.wait_for("Ctrl-C ends it now.");
    host.send("\x03");
    assert!(host.wait_for_end().success());
    guest.send("listUsers\r");
    guest.wait_for("Connection refused");
    guest.wait_for(PROMPT);
    // The next console to start runs the HSMs for both.
    let _next = start_console();
    guest.send("listUsers\r");
    guest.wait_for("Users on server 0(127.0.1.1)");
}
