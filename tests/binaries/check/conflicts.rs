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

/// Returns a conflict as each of these writes it: git with `conflict-marker-size=32`, `patch --merge`, and jj in a file
/// that has lines like markers, in its styles `diff` and `snapshot`.
fn with_other_markers(ours: &str, theirs: &str) -> [String; 4] {
    let git = |character: &str| character.repeat(32);
    let jj = |character: &str| character.repeat(14);
    let added: String = theirs.lines().flat_map(|line| ["+", line, "\n"]).collect();
    let in_jj = |rest: String| {
        format!(
            "{} conflict 1 of 1\n{} ours\n{ours}{rest}{} conflict 1 of 1 ends\n",
            jj("<"),
            jj("+"),
            jj(">")
        )
    };
    [
        format!("{} HEAD\n{ours}{}\n{theirs}{} topic\n", git("<"), git("="), git(">")),
        format!("<<<<<<<\n{ours}=======\n{theirs}>>>>>>>\n"),
        in_jj(format!("{} diff from: base\n{} to: theirs\n{added}", jj("%"), jj("\\"))),
        in_jj(format!("{} base\n{} theirs\n{theirs}", jj("-"), jj("+"))),
    ]
}

/// Returns a conflict of jj in which one side is empty, and the other has made these changes.
fn jj_diff(changes: &str) -> String {
    format!("<<<<<<< conflict 1 of 1\n%%%%%%% diff\n{changes}+++++++ theirs\n>>>>>>> conflict 1 of 1 ends\n")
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
fn longer_and_unlabelled_markers_count() {
    for conflict in [with_other_markers(DELETE, ""), with_other_markers("", DELETE)].concat() {
        assert_refused(&Page::with(&fenced(&format!("{LOGIN}{conflict}"))));
        assert_transcript_refused(&conflict);
    }

    for conflict in with_other_markers("server 0\n", "info\n") {
        assert_refused(&Page::with(&(fenced(LOGIN) + &conflict)));
        let script = Kept::new(&format!("{SETUP}listUsers\n{conflict}"));
        for command in [&["check", "--update"][..], &["record"]] {
            assert_has(&run(console(command).arg(script.path()), "").with_code(2).stderr, REFUSED);
        }
    }
}

#[test]
fn a_step_behind_the_sign_of_a_diff_counts() {
    for changes in
        ["+#! clone 1\n", "-#! clone 1\n", &format!("+{DELETE}"), &format!(" {DELETE}-old\n+new\n")]
    {
        let conflict = jj_diff(changes);
        assert_transcript_refused(&conflict);
        assert_refused(&Page::with(&fenced(&format!("{LOGIN}{conflict}"))));
        // Above the first prompt, a line that is no step is neither played nor compared.
        assert_refused(&Page::with(&fenced(&format!("{conflict}{LOGIN}"))));

        let skipped = format!("{}<!-- #! skip -->\n{}", fenced(LOGIN), fenced(&format!("{LOGIN}{conflict}")));
        Page::with(&skipped).report(&["--strict"], 0);
    }
}

#[test]
fn lines_that_only_resemble_markers_pass() {
    let page = |opening: &str, separator: &str, closing: &str| {
        Page::with(&format!("{opening}\n\n{}{separator}\n\n{closing}", fenced(LOGIN)))
    };
    let opening = "<<<<<<<<<<<< PRODUCTION ONLY";
    let closing = ">>>>>>>>>>>> END";

    for separator in ["", "===========", "=============", "************"] {
        page(opening, separator, closing).report(&["--strict"], 0);
    }
    page(opening, "============", ">>>>>>>>>>>>> END").report(&["--strict"], 0);
    page("<<<<<<<<<<<<PRODUCTION", "============", closing).report(&["--strict"], 0);
    page(&format!("============\n\n{opening}"), "", closing).report(&["--strict"], 0);
    page("<<<<<<<", "", ">>>>>>>").report(&["--strict"], 0);

    for character in ["=", "|", "+", "-", "%"] {
        assert_refused(&page(opening, &character.repeat(12), closing));
    }
    // Git's default markers need no separator.
    assert_refused(&page("<<<<<<< HEAD", "", ">>>>>>> topic"));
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
    let ours = "loginHSM success on server 0(127.0.1.1)\n";
    let theirs = "loginHSM success on server 9(127.0.1.1)\n";

    for sides in with_other_markers(ours, theirs).into_iter().chain([conflict(ours, theirs)]) {
        let file = Kept::new(&format!("{SETUP}{LOGIN}{sides}"));
        check(&["--update", file.path()]).with_code(0);
        let page = Page::with(&fenced(&format!("{LOGIN}{sides}")));
        page.report(&["--update"], 0);

        for text in [file.read(), page.text()] {
            let remains = ["<<<", "===", "+++", "%%%", ">>>", "server 9"];
            assert!(!remains.iter().any(|rest| text.contains(rest)), "{text}");
        }
    }
}

/// Asserts that a transcript with this conflict below a login gets one message, and stays as it is.
#[track_caller]
fn assert_transcript_refused(conflict: &str) {
    let text = format!("{SETUP}{LOGIN}{conflict}");
    let file = Kept::new(&text);
    let message = format!(":4: nothing was run, {REFUSED} from here to line {}", text.lines().count());
    for mode in MODES {
        let log = check(&[mode, &[file.path()]].concat()).with_code(2).stderr;
        assert_has(&log, &message);
        assert_eq!(log.lines().count(), 1, "{log}");
        assert_eq!(file.read(), text);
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
