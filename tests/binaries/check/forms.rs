//! A session gets the same verdict as a transcript and as a page, however its comments are indented.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use testutils::process::{console, kmu, run};

use super::page::{Page, assert_has, fenced};
use super::{Kept, check};

/// The first words of the directives that only tests/transcripts has, and its other private syntax.
const PRIVATE: [&str; 15] = [
    "#! person",
    "#! on disk",
    "#! with a foreign",
    "#! elsewhere",
    "#! singlecmd",
    "#! cat",
    "#! write",
    "#! truncate",
    "#! repeat",
    "#! remove",
    "#! copy",
    "#! foreign",
    "#! compare",
    "#! openssl",
    "[DIR]",
];

/// The transcripts that `check` fails, each with the reason.
const EXPECTED: [(&str, &str); 1] = [("console_list_attributes", "it shows that its fault never fires")];

/// Checks all files of a directory. Returns how many pass, and the names of those that fail, without their extension.
fn verdicts(directory: &Path) -> (usize, BTreeSet<String>) {
    let ended = run(console(&["check", "--dev", "--jobs", "6", "."]).current_dir(directory), "");
    let name = |line: &str| {
        let path = line.strip_prefix("differs: ./").or(line.strip_prefix("invalid: ./"))?;
        Some(path.split('.').next()?.to_owned())
    };
    let (passed, _) = ended.stdout.lines().last().unwrap().split_once(" transcripts passed").unwrap();
    (passed.parse().unwrap(), ended.stdout.lines().filter_map(name).collect())
}

/// Returns whether a transcript has what the manual says that a page reads in another way.
fn is_documented_exception(text: &str) -> bool {
    // In a page, an empty answer leaves the confirmation to the reader.
    text.contains("(y/n)?\n")
}

#[test]
fn the_transcripts_of_the_project_get_the_same_verdict_in_a_fence() {
    let [plain, pages] = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let mut count = 0;
    for tool in ["console", "key_tool"] {
        for entry in fs::read_dir(Path::new("tests/transcripts").join(tool)).unwrap() {
            let path = entry.unwrap().path();
            let text = fs::read_to_string(&path).unwrap();
            if PRIVATE.iter().any(|private| text.contains(private)) || is_documented_exception(&text) {
                continue;
            }
            let name = format!("{tool}_{}", path.file_stem().unwrap().display());
            let cluster = if text.contains("#! cluster ") { "" } else { "#! cluster 3\n" };
            fs::write(plain.path().join(format!("{name}.transcript")), &text).unwrap();
            fs::write(pages.path().join(format!("{name}.md")), format!("````\n{cluster}{text}````\n"))
                .unwrap();
            count += 1;
        }
    }
    assert!(count > 100, "{count}");
    let expected = (count - EXPECTED.len(), BTreeSet::from(EXPECTED.map(|(name, _)| name.to_owned())));
    assert_eq!([verdicts(plain.path()), verdicts(pages.path())], [expected.clone(), expected]);
}

proptest::proptest! {
    #![proptest_config(proptest::test_runner::Config { cases: 6, failure_persistence: None, ..Default::default() })]

    #[test]
    fn any_comment_or_directive_may_be_indented(
        example in proptest::sample::select(&["server_dies", "cloned_cluster"]),
        margins in proptest::collection::vec(proptest::sample::select(&["", " ", "    ", "\t"]), 7),
    ) {
        let text = fs::read_to_string(format!("examples/{example}.transcript")).unwrap();
        let mut margins = margins.iter().cycle();
        let indent = |line: &str| format!("{}{line}\n", if line.starts_with('#') { margins.next().unwrap() } else { "" });
        let indented: String = text.lines().map(indent).collect();
        for text in [indented.clone(), fenced(&indented)] {
            let file = Kept::new(&text);
            assert_has(&check(&["--update", file.path()]).with_code(0).stdout, "1 transcript passed");
            assert_eq!(file.read(), text);
        }
    }
}

#[test]
fn an_allowed_outage_stops_neither_a_pipe_nor_a_file() {
    let script = "#! setup loginHSM CO admin password1\n#! server 1 is down\nloginHSM CO admin password1\n\
        createUser CU bob crypto456\ny\n#! tool key_mgmt_util\nhelp\n";
    let options = ["--dev", "2", "--allow-unreachable", "--on-error", "stop"];
    assert_has(&run(&mut console(&options), script).stdout, "Command:  help");
    let recorded =
        run(console(&["record", "--accept-failures", "-"]).args(options), script).with_code(0).stdout;
    assert_has(&recorded, "Command:  help");
    for text in [recorded.clone(), fenced(&recorded)] {
        check(&["--on-error", "stop", Kept::new(&text).path()]).with_code(0);
    }
    let failing = "findKey\n#! tool cloudhsm_mgmt_util\nlistUsers\n";
    assert!(!run(&mut kmu(&options), failing).with_code(1).stdout.contains("listUsers\n"));
}

#[test]
fn reports_name_the_first_problem_its_reason_and_a_harmless_file_name() {
    let home = tempfile::tempdir().unwrap();
    let text = "aws-cloudhsm>\naws-cloudhsm>deleteUser CU bob\nDeleted.\naws-cloudhsm>info server 0\nRetry/Ignore/Abort?(R/I/A):R\n";
    fs::write(home.path().join("a\x1b[2J\r.transcript"), text).unwrap();
    let report = Kept::new("");
    let ended =
        run(console(&["check", "--dev", "1", "--junit", report.path(), "."]).current_dir(home.path()), "");
    assert_has(&ended.stdout, "\ndiffers: ./a?[2J?.transcript:2\n");
    assert_has(&report.read(), r#"line="2""#);
    assert_has(&report.read(), r#"message="./a?[2J?.transcript:2: deleteUser failed"#);
    assert!(!(ended.stdout + &ended.stderr).contains(['\x1b', '\r']));
}

#[test]
fn a_login_before_activation_gets_one_hint() {
    const HINT: &str = "the cluster is not activated";
    let script = "loginHSM CO admin password1\nloginHSM CO admin password1\n";
    let recorded =
        run(&mut console(&["record", "--accept-failures", "--dev", "1", "-"]), script).with_code(0);
    assert_eq!(recorded.stderr.matches(HINT).count(), 1, "{}", recorded.stderr);
    assert_eq!(check(&[Kept::new(&recorded.stdout).path()]).with_code(0).stderr, "");
    for login in [
        "aws-cloudhsm>loginHSM CO admin password1",
        "aws-cloudhsm > login --username admin --role admin --password password1",
    ] {
        let text = format!("<!-- #! cluster 1 -->\n{}", fenced(login).repeat(2));
        let report = Page::new(&text).report(&[], 1);
        assert_eq!(report.matches(HINT).count(), 1, "{report}");
        let directive = report.lines().find_map(|line| line.split_once("activates it: ")).unwrap().1;
        Page::new(
            text.replacen('\n', &format!("\n{directive}\n"), 1)
                .replace(&fenced(login).repeat(2), &fenced(login)),
        )
        .report(&[], 0);
    }
    assert!(!Page::of(&["aws-cloudhsm>loginHSM CO admin wrong123"]).report(&[], 1).contains(HINT));
}

#[test]
fn help_is_not_compared_but_a_command_without_its_prompt_is_found_there() {
    let recorded = run(&mut console(&["record", "--dev", "1", "-"]), "user list\nuser list --help\n")
        .with_code(0)
        .stdout;
    assert_has(&recorded, "Print help");
    check(&[Kept::new(&recorded.replace("Print help", "Print\n    hints")).path()]).with_code(0);

    let help = "#! cluster 1\naws-cloudhsm>help info\nThe words of another release.\n";
    check(&[Kept::new(help).path()]).with_code(0);
    for step in
        ["deleteUser CU bob", "listUsers", "aws-cloudshm>logoutHSM", "[prod] aws-cloudhsm>deleteUser CU bob"]
    {
        check(&[Kept::new(&format!("{help}{step}\n")).path()]).with_code(1);
    }
}
