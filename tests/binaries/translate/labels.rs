//! A label means the same key in a script and in its translation, or the translation says that it may not.

use testutils::needs;

use super::{CMU, Case, KMU, SETUP};

const ALICE: &str = "loginHSM CU alice crypto123";
const PAIR: &str = "genECCKeyPair -i 2 -l pair";

fn in_console(lines: &str) -> String {
    format!("{CMU} <<END\n{ALICE}\n{lines}\nEND\n")
}

#[test]
fn the_key_of_a_pair_is_the_same_whether_the_script_or_the_setup_has_made_it() {
    needs!("jq");
    let changes = in_console(
        "setAttribute pair verify 0\ny\nsetAttribute pair 264 0\ny\nshareKey pair bob 1\ny\nsetAttribute kek 262 0\ny\n\
         setAttribute pair 3 renamed\ny\nsetAttribute pair 370 0\ny\nsetAttribute renamed 268 1\ny",
    );
    let from_script = Case::new(&format!("{KMU} {PAIR}\n{changes}"));
    let from_setup = Case::new(&changes).file("setup", &format!("{SETUP}{PAIR}\n"));
    for case in [from_script, from_setup] {
        let cluster = case.assert_equivalent(&[], &[]);
        assert!(cluster.contains("renamed") && !cluster.contains("\"verify\":true"), "{cluster}");
        assert_eq!(case.translate(&["--setup", "setup"]).stderr, "");
    }
}

#[test]
fn a_label_that_the_script_has_changed_is_followed_without_a_setup() {
    let lines = "setAttribute pair 3 new\ny\nsetAttribute pair 266 0\ny\nsetAttribute new 264 0\ny";
    let new = Case::new(&format!("{KMU} {PAIR}\n{}", in_console(lines))).translate(&[]).with_code(0).stdout;
    for filter in ["pair attr.class=private-key --name label", "pair --name verify", "new --name sign"] {
        assert!(new.contains(&format!("attr.label={filter}")), "{filter}: {new}");
    }
}

#[test]
fn an_unknown_label_gets_a_todo_if_an_attribute_changes_and_otherwise_one_warning() {
    let translated = |lines| Case::new(&in_console(lines)).translate(&[]);

    let change = translated("setAttribute pair 262 0\ny").with_code(4).stdout;
    assert!(
        change.contains("TODO") && change.contains("if pair is a pair, add attr.class=public-key"),
        "{change}"
    );

    let shares = translated("shareKey pair bob 1\ny\nshareKey pair bob 0\ny").with_code(0).stderr;
    assert_eq!(shares.matches("add attr.class=private-key").count(), 1, "{shares}");
    assert!(!translated("getAttribute pair 262").stderr.contains("attr.class"));
}

#[test]
fn another_users_pair_does_not_silently_take_the_place_of_a_secret_key() {
    let setup = format!("{SETUP}loginHSM CU bob crypto456\ngenECCKeyPair -i 2 -l kek\n");
    let case = Case::new(&in_console("setAttribute kek 262 0\ny")).file("setup", &setup);
    let new = case.translate(&["--setup", "setup"]).with_code(4).stdout;
    assert!(new.contains("a pair and a secret key have the label kek"), "{new}");
}

#[test]
fn an_admin_cannot_select_by_label() {
    let translated = |key| {
        let old = format!("loginHSM CO admin password1\nsetAttribute {key} 134 1\ny\n");
        Case::new(&old).translate(&["--setup", "setup"])
    };
    assert!(translated("kek").with_code(4).stdout.contains("an admin cannot select a key by its label"));
    translated("6").with_code(0);
}
