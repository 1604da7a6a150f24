//! `--terminal` and `CLOUDHSM_TERMINAL`.

use testutils::process::{PROMPT, poll};
use testutils::terminal::{Session, console};

fn start(option: Option<&str>, variables: &[(&str, &str)]) -> Session {
    let option = option.into_iter().flat_map(|mode| ["--terminal".to_owned(), mode.to_owned()]);
    let arguments: Vec<_> = console().into_iter().chain(option).collect();
    Session::start_with(&arguments, &[&[("TERM", "xterm")], variables].concat())
}

/// Returns whether an invalid password is refused before the caution, as it is only for a person.
fn validates_early(session: &mut Session) -> bool {
    session.send("createUser CU bob short\r");
    let (_, seen) = session.wait_for_any(&["(y/n)?", "A password has 7 to 32 characters"]);
    if seen == "(y/n)?" {
        session.send("n\r");
    }
    session.wait_for(PROMPT);
    seen != "(y/n)?"
}

#[test]
fn the_option_wins_over_the_variable_and_auto_is_the_default() {
    for (option, variable, is_full) in [
        (None, "", false),
        (None, "full", true),
        (None, "FULL", true),
        (Some("full"), "plain", true),
        (Some("auto"), "full", false),
        (Some("plain"), "full", false),
    ] {
        let mut session = start(option, &[("CLOUDHSM_TERMINAL", variable)]);
        let banner = session.wait_for(PROMPT);
        assert_eq!(validates_early(&mut session), is_full, "{option:?} {variable}");
        assert_eq!(banner.contains("--terminal full"), !is_full && option != Some("plain"), "{banner}");
    }
}

#[test]
fn full_has_suggestions_narrow_tables_and_history_without_an_editing_key() {
    let mut session = start(Some("full"), &[]);
    session.wait_for(PROMPT);
    session.send("listUsers\r");
    session.wait_for("1        PRECO      admin      NO          0                NO\r\n");
    assert!(poll(|| session.kept("cloudhsm_mgmt_util").contains("listUsers").then_some(())).is_some());
    session.wait_for_row(PROMPT);
    session.send("deleteUser");
    session.wait_for_row("aws-cloudhsm>deleteUser <user-type> <user-name>");
}

#[test]
fn plain_and_a_dumb_terminal_never_get_an_escape_sequence() {
    for (mode, term) in [("plain", "xterm"), ("full", "dumb")] {
        let mut session = start(Some(mode), &[("TERM", term)]);
        session.wait_for(PROMPT);
        session.send("listUserz\x7fs\x1b[A\r");
        session.wait_for("app_user");
        session.wait_for(PROMPT);
        assert_eq!(validates_early(&mut session), mode == "full");
        assert!(!session.everything().contains('\x1b'), "{:?}", session.everything());
    }
}

#[test]
fn a_misspelt_mode_is_refused() {
    let mut session = start(None, &[("CLOUDHSM_TERMINAL", "ful")]);
    session.wait_for("CLOUDHSM_TERMINAL must be auto, full or plain");
    assert_eq!(session.wait_for_end().exit_code(), 2);
    session.assert_modes_restored();
}
