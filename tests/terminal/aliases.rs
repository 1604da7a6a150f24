//! Conventions from other consoles that people expect to work.

use cloudhsm::internal::cmu::COMMANDS;
use testutils::cluster::Cluster;
use testutils::terminal::{Session, console};

use crate::operator::Operator;

/// Returns the output of a line, without its echo.
fn printed(operator: &mut Operator, line: &str) -> String {
    operator.attempt(line).split_once('\n').unwrap().1.to_owned()
}

#[test]
fn a_question_mark_and_dash_h_give_help() {
    let mut operator = Operator::start(&console());
    assert_eq!(printed(&mut operator, "?"), printed(&mut operator, "help"));
    for name in COMMANDS.iter().map(|command| command.name) {
        let page = printed(&mut operator, &format!("help {name}"));
        assert!(page.contains(&format!("Syntax: {name}")));
        for line in [format!("? {name}"), format!("{name} -h"), format!("{name} --help")] {
            assert_eq!(printed(&mut operator, &line), page, "{line}");
        }
    }
    assert!(operator.attempt("createUser CU -h").contains("Syntax: createUser"));
}

#[test]
fn dash_h_is_still_a_label_and_a_password() {
    let cluster = Cluster::populated(1);
    let mut operator = Operator::logged_in(&cluster.console(), "CU alice");
    operator.run("setAttribute 6 3 -h");
    assert!(operator.run("listKeys").ends_with("  -h\n"));
    assert!(operator.attempt("loginHSM CU bob -h").contains("RET_USER_LOGIN_FAILURE"));
}

#[test]
fn a_comment_is_shown_unless_it_is_a_login() {
    let mut operator = Operator::start(&console());
    let comment = "# now the east region is lost for good";
    assert_eq!(operator.run(comment), format!("{comment}\n"));
    assert_eq!(operator.run("# loginHSM CO admin sesame12"), "# loginHSM CO admin ********\n");
}

#[test]
fn a_aborts_at_the_prompt_of_delete_user() {
    let mut operator = Operator::start(&console());
    assert!(operator.enter("deleteUser CU nobody").text.contains("Retry/rollBack/Ignore?"));
    let aborted = operator.enter("a");
    assert!(!aborted.needs_decision && !aborted.text.contains("Invalid"), "{aborted:?}");
}

#[test]
fn without_arguments_the_program_prints_a_command_that_works() {
    let program = console().remove(0);
    let mut session = Session::start(std::slice::from_ref(&program), "xterm");
    session.wait_for("HSMs:\r\n  cloudhsm_mgmt_util ");
    let arguments = session.wait_for("\r\n");
    assert_eq!(session.wait_for_end().exit_code(), 2);
    let command: Vec<_> = [program].into_iter().chain(arguments.split(' ').map(str::to_owned)).collect();
    Session::start(&command, "xterm").wait_for("aws-cloudhsm>");
}
