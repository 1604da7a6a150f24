//! Hints about the user whom a command names.

use cloudhsm::internal::cmu::COMMANDS;
use cloudhsm::internal::grammar::Kind;
use testutils::process::{Exited, console, run};

const START: &str = "loginHSM PRECO admin password\nchangePswd PRECO admin officer123\n\
    createUser CU alice crypto123\ncreateUser CU alice2 crypto123\ncreateUser CO alice2 officer123\n";

fn play(lines: &str) -> Exited {
    run(&mut console(&["--dev", "2", "--yes"]), &format!("{START}{lines}\n"))
}

#[test]
fn every_command_that_starts_with_a_user_type_says_when_that_is_missing() {
    let starts_with_type = |first: &cloudhsm::internal::grammar::Argument| first.kind == Kind::UserType;
    let commands: Vec<_> =
        COMMANDS.iter().filter(|command| command.arguments.first().is_some_and(starts_with_type)).collect();
    let lines = |words: &str| {
        commands.iter().map(|command| format!("{} {words}\n", command.name)).collect::<String>()
    };
    let missing = play(&(lines("canary77") + "createUser alice canary77\ncreateUser alice canary77 -2fa x"));
    assert_eq!(
        missing.stderr.matches("Begin with the user type").count(),
        commands.len() + 2,
        "{}",
        missing.stderr
    );
    assert!(
        !missing.stderr.contains("canary77") && !missing.stderr.contains("failed: password"),
        "{}",
        missing.stderr
    );
    assert!(!missing.stdout.contains("is missing"), "{}", missing.stdout);
    assert!(missing.stdout.contains("createUser failed: the first argument is not a user type\n"));
    let present = play(&(lines("CU") + &lines("cu") + "createUser CU alice")).stderr;
    assert!(!present.contains("user type"), "{present}");
}

#[test]
fn a_misspelled_name_gets_a_question_in_every_tool() {
    let lines = "loginHSM CU NAME crypto123\ndeleteUser CU NAME\nchangePswd CU NAME crypto456\ncloseSessions CU NAME\n\
        findAllKeys NAME 0\nserver 0\nsyncUser NAME 1\n\
        #! tool key_mgmt_util\nloginHSM -u CU -s NAME -p crypto123\n\
        #! tool cloudhsm-cli\nlogin --username admin --role admin --password officer123\n\
        user delete --username NAME --role crypto-user";
    let near = play(&lines.replace("NAME", "alcie")).stderr;
    assert_eq!(near.matches("Did you mean CU alice?").count(), 6, "{near}");
    assert!(!near.contains("Did you mean crypto-user") && !near.contains("deleteUser CU alice"), "{near}");
    let far = play(&lines.replace("NAME", "robert")).stderr;
    assert!(!far.contains("Did you mean"), "{far}");
}

#[test]
fn a_complete_deletion_is_neither_repeated_nor_undone_nor_aimed_at_another_user() {
    let on_first = "server 0\ndeleteUser CU alice2\nexit";
    for (lines, hint) in [
        (
            format!("{on_first}\ndeleteUser CU alice2\nI"),
            "The deletion is complete: no server has the user\n",
        ),
        (format!("{on_first}\ndeleteUser CU alice2\nB"), "Only server 1 can have the user: server 1, then "),
        (
            "deleteUser CU alice2\ndeleteUser CU alice2\nB".to_owned(),
            "The user has been deleted already on servers 0,1\n",
        ),
        (
            "deleteUser CU alice\ndeleteUser CU alice\nB".to_owned(),
            "The user has been deleted already on servers 0,1\n",
        ),
        (
            "server 1\ncreateUser CU bob crypto123\nserver 0\ndeleteUser CU bob\nB".to_owned(),
            "There is nothing to delete on server 0; bob(CU) is only on server 1\n",
        ),
    ] {
        let advice = play(&lines).stderr;
        let (_, advice) = advice.split_once("deleteUser failed").unwrap();
        assert!(advice.contains(hint) && !advice.contains("syncUser"), "{lines}\n{advice}");
    }
}
