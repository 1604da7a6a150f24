//! `cloudhsm_mgmt_util commands` prints the console's help without starting a session.

use cloudhsm::internal::cmu::COMMANDS;
use testutils::environment::clean_command;
use testutils::process::{PROMPT, console, run};

#[test]
fn the_output_matches_help_at_the_prompt() {
    let lines = COMMANDS.iter().map(|command| format!("help {}\n", command.name));
    let session =
        run(&mut console(&["--dev", "1"]), &format!("help\nhelp listU\n{}", lines.collect::<String>()));
    let session = session.with_code(0).stdout;
    let mut message = session.split(PROMPT).skip(1).map(|command| command.split_once('\n').unwrap().1);
    let words = [None, Some("listU")].into_iter().chain(COMMANDS.iter().map(|command| Some(command.name)));
    for word in words {
        let arguments: Vec<_> = ["commands"].into_iter().chain(word).collect();
        let printed = run(&mut console(&arguments), "").with_code(0);
        assert_eq!(
            (printed.stdout.as_str(), printed.stderr.as_str()),
            (message.next().unwrap(), ""),
            "{word:?}"
        );
        assert!(word.is_none() || printed.stdout.contains("\nExample: "), "{word:?}");
    }
}

#[test]
fn a_closed_pipe_is_not_an_error_but_a_full_disk_is() {
    for (redirected, code) in [("| head -1; exit ${PIPESTATUS[0]}", 0), ("> /dev/full", 2)] {
        let mut shell = clean_command("bash");
        shell.args([
            "-c",
            &format!("\"$0\" commands {redirected}"),
            env!("CARGO_BIN_EXE_cloudhsm_mgmt_util"),
        ]);
        assert_eq!(run(&mut shell, "").with_code(code).stderr.is_empty(), code == 0);
    }
}

#[test]
fn an_unknown_command_gets_the_same_error_as_at_the_prompt() {
    for word in ["lisstUsers", "xyzzy"] {
        let session = run(&mut console(&["--dev", "1"]), &format!("help {word}\n")).stdout;
        let message = session.split(PROMPT).nth(1).unwrap().split_once('\n').unwrap().1;
        let error = run(&mut console(&["commands", word]), "").with_code(2);
        assert_eq!((error.stdout, error.stderr), (String::new(), format!("cloudhsm_mgmt_util: {message}")));
    }
    run(&mut console(&["commands", "quit", "exit"]), "").with_code(2);
}
