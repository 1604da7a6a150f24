//! Two officers at two terminals, who work on the same development cluster.

use testutils::process::PROMPT;
use testutils::terminal::{Session, console};

#[test]
fn ctrl_c_ends_the_wait_for_the_other_officer() {
    let home = tempfile::tempdir().unwrap();
    let folder = home.path().join("cluster").display().to_string();
    let sit_down = || {
        let mut officer =
            Session::start(&[console(), vec!["--dev-dir".to_owned(), folder.clone()]].concat(), "xterm");
        officer.wait_for(PROMPT);
        officer
    };
    let (mut host, mut guest) = (sit_down(), sit_down());
    host.send("quit\r");
    host.wait_for("Ctrl-C ends it now.");
    host.send("\x03");
    assert!(host.wait_for_end().success());
    guest.send("listUsers\r");
    guest.wait_for("Connection refused");
    guest.wait_for(PROMPT);
    // The next one runs the HSMs for both.
    let _next = sit_down();
    guest.send("listUsers\r");
    guest.wait_for("Users on server 0(127.0.1.1)");
}
