//! Neither side of a merge conflict runs.

use testutils::process::{console, run};

use super::page::{Page, assert_has, fenced};
use super::{Kept, check};

const LOGIN: &str = "aws-cloudhsm>loginHSM CO admin password1\n";
const DELETE: &str = "aws-cloudhsm>deleteUser CU alice\n";
const SETUP: &str = "#! cluster 1\n#! setup createUser CU alice crypto123\n";
const REFUSED: &str = "because of a merge conflict";
const MODES: [&[&str]; 2] = [&["--strict"], &["--update", "--accept-failures"]];

fn conflict(ours: &str, theirs: &str) -> String {
    format!("<<<<<<< HEAD\n{ours}=======\n{theirs}>>>>>>> topic\n")
}

/// Returns conflicts that have this text on either side, in the common ancestor, or below an older conflict.
fn conflicts_with(text: &str) -> [String; 4] {
    [
        conflict(text, ""),
        conflict("", text),
        conflict(&format!("||||||| base\n{text}"), ""),
        conflict(&conflict("", ""), text),
    ]
}

#[test]
fn a_step_in_a_conflict_stops_the_file_in_every_form() {
    let steps =
        [DELETE, "Command: listUsers\n", "Do you want to continue(y/n)?y\n", "#! clone 1\n", "#! var a=b\n"];
    for step in steps {
        let login = fenced(LOGIN);
        let pages = [
            conflicts_with(step).map(|it| fenced(&format!("{LOGIN}{it}"))),
            conflicts_with(step).map(|it| format!("{login}{it}")),
            conflicts_with(&fenced(step)).map(|it| format!("{login}{it}")),
            conflicts_with(&format!("   {step}")).map(|it| format!("1. Go:\n\n   ```\n   {LOGIN}{it}   ```")),
        ];
        pages.iter().flatten().for_each(|text| assert_refused(&Page::with(text)));

        for (conflict, ending) in conflicts_with(step).iter().zip(["\n", "\r\n", "\r", "\n"]) {
            let text = format!("{SETUP}{LOGIN}{conflict}").replace('\n', ending);
            let file = Kept::new(&text);
            for mode in MODES {
                let log = check(&[mode, &[file.path()]].concat()).with_code(2).stderr;
                assert_has(&log, &format!(":4: nothing was run, {REFUSED}"));
                assert_eq!(file.read(), text);
            }
        }
    }
}

#[test]
fn a_conflict_in_prose_or_in_a_script_is_refused() {
    assert_refused(&Page::with(&(fenced(LOGIN) + &conflict("Go on.\n", "Stop.\n"))));

    let script = Kept::new(&format!("{SETUP}listUsers\n{}", conflict("server 0\n", "info\n")));
    for command in [&["check", "--update"][..], &["record"]] {
        assert_has(&run(console(command).arg(script.path()), "").with_code(2).stderr, REFUSED);
    }
}

#[test]
fn what_does_not_run_may_have_a_conflict() {
    for text in [
        format!("<!-- #! skip -->\n{}", fenced(&conflict(DELETE, "#! clone 1\n"))),
        fenced(&conflict("port = 1\n", "port = 2\n")),
        "<<<<<<< begins a conflict.".to_owned(),
    ] {
        let page = Page::with(&(fenced(LOGIN) + &text));
        std::fs::write(page.0.path().join("notes.md"), conflict(&fenced(DELETE), "")).unwrap();
        run(console(&["check", "--strict"]).arg(page.0.path()), "").with_code(0);
    }
}

#[test]
fn an_update_resolves_a_conflict_of_output() {
    let sides =
        conflict("loginHSM success on server 0(127.0.1.1)\n", "loginHSM success on server 9(127.0.1.1)\n");
    let file = Kept::new(&format!("{SETUP}{LOGIN}{sides}"));
    check(&["--update", file.path()]).with_code(0);
    let page = Page::with(&fenced(&format!("{LOGIN}{sides}")));
    page.report(&["--update"], 0);

    for text in [file.read(), page.text()] {
        assert!(!["<<<", "===", ">>>", "server 9"].iter().any(|rest| text.contains(rest)), "{text}");
    }
}

#[track_caller]
fn assert_refused(page: &Page) {
    let before = page.text();
    for mode in MODES {
        assert_has(&page.report(mode, 2), REFUSED);
        assert_eq!(page.text(), before);
    }
}
