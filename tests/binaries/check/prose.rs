//! Prose that resembles a step, and the comments of other dialects.

use std::fs;

use testutils::process::utf8;

use super::page::{Page, assert_has, fenced};
use super::{Kept, check};

const GOOD: &str = "```\naws-cloudhsm>listUsers\n```\n\n";

#[test]
fn only_a_prompt_with_a_whole_command_is_an_error_in_prose() {
    for (text, code, warns) in [
        ("## Command: listUsers", 0, false),
        ("## aws-cloudhsm> listUsers", 0, false),
        ("aws-cloudhsm> listUsers\n---", 0, false),
        ("<h2>aws-cloudhsm&gt; listUsers</h2>", 0, false),
        ("<table>\n<tr><td>\naws-cloudhsm> listUsers\n</td></tr>\n</table>", 0, false),
        ("Step | Who\n--- | ---\naws-cloudhsm> listUsers | anyone", 0, false),
        ("| Step |\n| --- |\n| <pre>aws-cloudhsm> listUsers</pre> |", 0, false),
        ("1. AWS CloudHSM > Clusters > Backups: note the newest one.", 0, false),
        ("AWS CloudHSM > Help", 0, false),
        ("Server 0 > Server 1 is the direction", 0, false),
        ("The console shows\naws-cloudhsm> when it has connected.", 0, false),
        ("Command: verify that the backup exists", 0, false),
        ("aws_cloudhsm> deleteUser CU bob", 2, true),
        ("server 0> deleteU CU bob", 2, true),
        ("aws-cloudhsm deleteUser CU <user name>", 2, true),
        ("aws-cloudhsm > user delete --username bob", 2, true),
        ("Command: findKey", 2, true),
        ("aws-cloudhsm> deleteUser", 2, true),
        ("#! server 1 is down", 2, true),
        ("aws-cloudhsm > user list (as admin)", 2, true),
        ("aws-cloudhsm> deleteuser CU bob", 2, true),
        ("aws-cloudhsm > user delete bob", 2, true),
        ("aws-cloudhsm > user delete \\", 2, true),
        ("aws-cloudhsm> server 0 # the first", 2, false),
        ("`aws-cloudhsm> deleteUser CU bob # leaver`", 2, false),
        ("aws-cloudhsm> deleteUser CU bob", 2, false),
        ("aws-cloudhsm> deleteUser <type> <user name>", 2, false),
        ("* `aws-cloudhsm > user delete --username <name> --role <role>`", 2, false),
        ("<p>aws-cloudhsm&gt; <b>deleteUser</b> CU &lt;name&gt;</p>", 2, false),
        ("<h2>Remove</h2><p>aws-cloudhsm> deleteUser CU bob</p>", 2, false),
        ("Use no `<table>`.\n\naws-cloudhsm> deleteUser CU bob", 2, false),
        ("<pre>\nCommand: findKey\n</pre>", 2, false),
        ("<table><tr><td><pre>server 0> listUsers</pre></td></tr></table>", 2, false),
    ] {
        let report = Page::with(&format!("{GOOD}{text}")).report(&[], code);
        assert_eq!(report.contains("warning: this line looks like a step"), warns, "{text}\n{report}");
        if warns {
            assert_has(&report, "backticks to make it prose");
            Page::with(&format!("{GOOD}`{text}`")).report(&[], 0);
        }
    }
}

#[test]
fn backticks_around_only_a_part_of_a_step_do_not_make_it_prose() {
    for text in [
        "aws-cloudhsm> `deleteUser CU bob` (on every server)",
        "`aws-cloudhsm>` deleteUser CU bob (on every server)",
        "`Command:` deleteKey -k 6",
    ] {
        assert_has(&Page::with(&format!("{GOOD}{text}")).report(&[], 2), "this line looks like a step");
    }
}

#[test]
fn a_plain_transcript_may_be_named_like_a_page() {
    for (session, code) in [
        ("Command: loginStatus\nWrong.", 1),
        ("aws-cloudhsm>listUsers\nWrong.\n=====", 1),
        ("aws-cloudhsm>genSymKey\nUnknown command genSymKey\nhelp lists all commands", 0),
    ] {
        let report = Page::new(format!("#! cluster 1\n{session}\n")).report(&[], code);
        assert!(!report.contains("left out") && !report.contains("runs no command"), "{report}");
    }
}

#[test]
fn a_sentence_in_a_comment_states_no_cluster() {
    let page = Page::with(GOOD);
    let readme = format!(
        "<!-- Add #! cluster 2 to a page to test it. -->\n{}",
        fenced("aws-cloudhsm>deleteUser CU bob")
    );
    fs::write(page.0.path().join("README.md"), readme).unwrap();
    assert_has(
        &check(&[utf8(page.0.path())]).with_code(0).stderr,
        "README.md: skipped, as it states no cluster",
    );
}

#[test]
fn a_copied_session_may_have_the_notes_about_a_paste() {
    let text = "#! cluster 1\naws-cloudhsm>loginHSM PRECO admin -hpswd\n\
        The paste waits here: 2 lines will run if this command succeeds.\nEnter password: password\n\
        loginHSM success on server 0(127.0.1.1)\nThe paste stops here: 1 line was dropped.\n";
    check(&[Kept::new(text).path()]).with_code(0);
}

#[test]
fn a_copied_line_that_was_abandoned_may_end_with_blanks() {
    for blanks in ["", " ", "   \t"] {
        let text = format!(
            "#! cluster 1\naws-cloudhsm>listUs^C{blanks}\naws-cloudhsm>server 0\n[..]\nserver0>^D{blanks}\n"
        );
        check(&["--update", Kept::new(&text).path()]).with_code(0);
        let text = format!("aws-cloudhsm>deleteUser CU nobody^C{blanks}\naws-cloudhsm>listUsers");
        assert_has(&Page::of(&[&text]).report(&[], 0), "ran 1 command;");
    }
}

#[test]
fn the_comments_of_every_dialect_have_directives_and_hide_steps() {
    for (open, close) in [("<!--", "-->"), ("<!---", "--->"), ("{/*", "*/}")] {
        let failing = fenced("aws-cloudhsm>deleteUser CU nobody");
        let text = format!(
            "{open} #! cluster 1 {close}\n{open}\n#! setup createUser CU ann crypto123\n#! var password=crypto123\n{close}\n\n\
             Log in. {open}#! run loginHSM CU ann crypto123{close}\n\n{open} #! skip {close}\n{failing}\
             `{open} #! skip {close}` is a comment.\n\n{open}\n\n{failing}{close}\n\n{open} #! run loginHSM CU ann crypto123 {close}\n{}",
            fenced("aws-cloudhsm>findAllKeys 3 0\nKeys on server 0(10.0.0.1):\nNumber of keys found N\n...")
        );
        for (count, code) in [("0", 0), ("1", 1)] {
            let home = tempfile::tempdir().unwrap();
            let text = text
                .replace("found N", &format!("found {count}"))
                .replace("#! run loginHSM CU ann crypto123 ", "#! run loginHSM CO admin password1 ");
            fs::write(home.path().join("page.mdx"), text).unwrap();
            let ended = check(&[utf8(home.path())]).with_code(code);
            assert_has(&ended.stdout, "page.mdx: ran 3 commands; left out 1 skipped part");
            assert!(
                !ended.stdout.contains("password1") && ended.stderr.is_empty(),
                "{}{}",
                ended.stdout,
                ended.stderr
            );
        }
    }
    // A comment whose end was forgotten hides nothing.
    let failing = fenced("aws-cloudhsm>deleteUser CU nobody");
    Page::with(&format!("{GOOD}{{/* Draft\n\n{failing}{{/* Done */}}")).report(&[], 1);
}

#[test]
fn a_directive_without_effect_gets_a_warning() {
    for (text, warning) in [
        ("[//]: # (#! server 1 is down)", "this directive is not read"),
        ("{% comment %} #! skip {% endcomment %}", "this directive is not read"),
        ("{# #! skip #}", "this directive is not read"),
        ("<!-- For CI: #! setup listUsers -->", "this directive is not read"),
        ("<!-- #!run listUsers -->", "this directive is not read"),
        ("<!-- #! var new pasword=crypto456 -->", "no placeholder is named <new pasword>"),
        ("Write `#! skip`, or <code>#! run</code>.", ""),
        ("<!-- #! var password=crypto456 -->", ""),
        ("<!-- #! var New-User=bob -->\n<!-- #! skip -->\n```\ncreateUser CU <new user> x\n```", ""),
    ] {
        let ended = Page::with(&format!("{text}\n\n{GOOD}")).check(&[]).with_code(if warning.is_empty() {
            0
        } else {
            2
        });
        assert_eq!(ended.stderr.is_empty(), warning.is_empty(), "{text}\n{}", ended.stderr);
        assert!(
            warning.is_empty() || ended.stderr.contains(&format!("page.md:8: warning: {warning}")),
            "{}",
            ended.stderr
        );
    }
}
