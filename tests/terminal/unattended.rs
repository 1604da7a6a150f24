//! A line that was waiting when a failure appeared deletes nothing. Whoever has seen the failure may delete.

use testutils::cluster::{Cluster, PASSWORD};
use testutils::process::{PROMPT, program_path, quoted};
use testutils::terminal::Session;

#[test]
fn a_deletion_runs_only_if_it_was_entered_after_the_failure_had_appeared() {
    let cluster = Cluster::populated(2);
    let console = format!("{} {}", quoted(program_path("cloudhsm_mgmt_util")), quoted(cluster.config()));
    let behind_tee = format!("{console} | tee /dev/null");
    for (line, ending) in [(&console, "\r"), (&console, "\r\n"), (&behind_tee, "\r"), (&behind_tee, "\r\n")] {
        let mut session = Session::start(&["sh".to_owned(), "-c".to_owned(), line.clone()], "xterm");
        session.wait_for(PROMPT);
        session.send(&format!("loginHSM CO admin {PASSWORD}{ending}"));
        session.wait_for("success on server 1");
        session.wait_for(PROMPT);

        session.send(&["getKeyInfo 99", "listUsers", "deleteUser CU bob", ""].join(ending));
        session.wait_for(
            "deleteUser failed: not run, because `getKeyInfo 99` has failed while this line was waiting",
        );
        session.wait_for(PROMPT);

        // An expect script need not wait for the prompt, and may send an answer ahead.
        session.send(&format!("nonsense{ending}y{ending}"));
        session.wait_for("Unknown command");
        session.send(&format!("deleteUser CU bob{ending}"));
        session.wait_for("deleteUser success on server 1");
        session.send(&format!("createUser CU bob {PASSWORD}\ry\rquit\r"));
        session.wait_for_end();
    }
}

#[test]
fn a_directive_that_is_not_applied_holds_back_what_relies_on_it() {
    let cluster = Cluster::populated(2);
    let mut session = Session::start(&cluster.console(), "xterm");
    session.wait_for(PROMPT);
    session.send(&format!("loginHSM CO admin {PASSWORD}\r#! server 1 is down\rdeleteUser CU bob\r"));
    session.wait_for("deleteUser failed: not run, because `#! server 1 is down` has failed");
    session.wait_for(PROMPT);

    // An expect script waits for each prompt, but does not read the warning.
    session.send("#! options --rehearse\r");
    session.wait_for("this run would be real");
    session.wait_for(PROMPT);
    for _ in 0..2 {
        session.send("deleteUser CU bob\r");
        session.wait_for("deleteUser failed: not run, because a rehearsal was demanded");
        session.wait_for(PROMPT);
    }
}
