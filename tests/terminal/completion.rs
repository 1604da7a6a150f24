//! Tab completion.

use std::time::{Duration, Instant};

use testutils::cluster::Cluster;
use testutils::process::PROMPT;
use testutils::terminal::{Session, console};

/// Slightly longer than the time for which completions are cached.
const CACHE_TIME: Duration = Duration::from_millis(3200);

/// Starts a session without inline hints, so that a row shows only the typed line.
fn without_hints(arguments: &[String]) -> Session {
    let mut session = Session::start_with(arguments, &[("TERM", "xterm"), ("NO_COLOR", "1")]);
    session.wait_for(PROMPT);
    session
}

/// Types a line, and presses Tab once it is on the screen. Sent together, they would count as a paste.
fn tab(session: &mut Session, line: &str) {
    session.send(line);
    session.wait_for_row(format!("{PROMPT}{line}").trim_end());
    session.send("\t");
}

/// Retries, because the servers may take longer than Tab waits for them.
fn try_until(session: &mut Session, mut attempt: impl FnMut(&mut Session) -> bool) {
    for _ in 0..10 {
        if attempt(session) {
            return;
        }
        session.send("\x15");
    }
    panic!("{}", session.screen());
}

fn assert_completes(session: &mut Session, line: &str, row: &str) {
    try_until(session, |session| {
        tab(session, line);
        session.has_row_within(CACHE_TIME, row)
    });
}

#[test]
fn tab_completes_commands_and_files() {
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("approval.txt"), "").unwrap();
    let mut session = without_hints(&console());
    tab(&mut session, "listU");
    session.wait_for_row("aws-cloudhsm>listUsers");
    session.send("\r");
    session.wait_for("app_user");
    session.wait_for(PROMPT);
    let path = format!("{}/app", dir.path().display());
    tab(&mut session, &format!("approveToken {path}"));
    session.wait_for_row(&format!("aws-cloudhsm>approveToken {path}roval.txt"));
}

#[test]
fn tab_completes_an_attribute_with_or_without_its_prefix() {
    let mut session = without_hints(&console());
    for (typed, completed) in [
        ("getAttribute 6 la", "getAttribute 6 label"),
        ("getAttribute 6 obj_attr_la", "getAttribute 6 OBJ_ATTR_LABEL"),
        ("setAttribute 6 TR", "setAttribute 6 trusted"),
    ] {
        tab(&mut session, typed);
        session.wait_for_row(&format!("{PROMPT}{completed}"));
        session.send("\x03");
        session.wait_for_row(PROMPT);
    }
}

#[test]
fn tab_queries_the_servers_for_users() {
    let mut session = without_hints(&console());
    assert_completes(&mut session, "loginHSM PRECO a", "aws-cloudhsm>loginHSM PRECO admin");
    session.send("password\r");
    session.wait_for(PROMPT);
    session.send("changePswd PRECO admin newpassword1\ry\r");
    session.wait_for("changePswd success");
    session.send("createUser CU bob bobpassword\ry\r");
    session.wait_for("createUser success");
    session.wait_for(PROMPT);
    assert_completes(&mut session, "deleteUser CU ", "aws-cloudhsm>deleteUser CU bob");
    session.send("\r");
    session.wait_for("deleteUser success");
    session.wait_for(PROMPT);
    session.send("createUser CU carl carlpassword\ry\r");
    session.wait_for("createUser success");
    session.wait_for(PROMPT);
    // If bob were still cached, the completion would be ambiguous.
    assert_completes(&mut session, "loginHSM CU ", "aws-cloudhsm>loginHSM CU carl");
}

#[test]
fn a_hung_server_does_not_block_completion_from_the_others() {
    let cluster = Cluster::running(2);
    let mut session = without_hints(&cluster.console());
    cluster.signal(1, "-STOP");
    let requests = || cluster.log(0).matches("call=\"ListUsers\"").count();
    try_until(&mut session, |session| {
        let start = Instant::now();
        let before = requests();
        tab(session, "syncUser ");
        session.send("\t");
        let is_listed = session.has_within(CACHE_TIME, "1 (PRECO admin)  2 (AU app_user)");
        assert!(
            requests() <= before + 1 || start.elapsed() > CACHE_TIME,
            "Tab Tab asks once: {}",
            cluster.log(0)
        );
        is_listed
    });
    session.send("\x15");
    assert_completes(&mut session, "loginHSM PRECO a", "aws-cloudhsm>loginHSM PRECO admin");
}

#[test]
fn tab_lists_the_candidates_and_completes_no_secret() {
    let mut session = without_hints(&console());
    tab(&mut session, "list");
    session.send("\t");
    session.wait_for("listAttributes");
    session.wait_for("listTokens");
    session.wait_for("listUsers");
    session.send("\x03");
    session.wait_for(PROMPT);
    session.send("loginHSM CO admin swordf");
    session.wait_for_row("aws-cloudhsm>loginHSM CO admin ******");
    session.send("\tish\t -2");
    session.send("\t");
    session.wait_for_row("aws-cloudhsm>loginHSM CO admin ********* -2fa");
    assert!(!session.everything().contains("swordf"));
}

#[test]
fn tab_completes_a_label_where_a_handle_goes() {
    let cluster = Cluster::populated(1);
    let mut session = without_hints(&cluster.console());
    session.send("loginHSM CU alice password1\r");
    session.wait_for("loginHSM success");
    session.wait_for(PROMPT);
    assert_completes(&mut session, "getKeyInfo fi", "aws-cloudhsm>getKeyInfo first");
}

#[test]
fn tab_completes_labels_and_users_in_the_key_tool() {
    let cluster = Cluster::populated(1);
    let arguments = [env!("CARGO_BIN_EXE_key_mgmt_util").to_owned(), cluster.config().display().to_string()];
    let mut session = Session::start_with(&arguments, &[("TERM", "xterm"), ("NO_COLOR", "1")]);
    session.wait_for("Command:  ");
    session.send("loginHSM -u CU -s alice -p password1\r");
    session.wait_for("Cluster");
    session.wait_for("Command:  ");
    for (typed, completed) in
        [("deleteKey -k fi", "deleteKey -k first"), ("genSymKey -u b", "genSymKey -u bob")]
    {
        try_until(&mut session, |session| {
            session.send(typed);
            session.wait_for_row(&format!("Command:  {typed}"));
            session.send("\t");
            session.has_row_within(CACHE_TIME, &format!("Command:  {completed}"))
        });
        session.send("\x15");
    }
}
