//! No step of a page is skipped silently, wherever it stands, and no page of a directory either.

use std::fs;

use proptest::collection::vec;
use proptest::sample::select;
use proptest::test_runner::Config;
use testutils::process::{console, run, utf8};

use super::page::{HEAD, Page, assert_has, fenced};
use super::{Kept, check};

const GOOD: &str = "```\naws-cloudhsm> listUsers\n```\n\n";

const FAILING: &str = "aws-cloudhsm> deleteUser CU nobody";

/// The text above some lines, the margin of the first line and of the others, and the text below.
type Container = (&'static str, &'static str, &'static str, &'static str);

/// What holds the step itself.
const LEAVES: [Container; 10] = [
    ("", "", "", ""),
    ("```\n", "", "", "```\n"),
    ("~~~yaml\n", "", "", "~~~\n"),
    ("", "    ", "    ", ""),
    ("", "\t", "\t", ""),
    ("<pre>\n", "", "", "</pre>\n"),
    ("", "<pre><code>", "", "</code></pre>\n"),
    ("Type:\n", "", "", ""),
    ("```\n$ ssh hsm\n", "  ", "", "```\n"),
    ("```\n", "$ ", "", "```\n"),
];

const CONTAINERS: [Container; 15] = [
    ("", "> ", "> ", ""),
    ("", "* ", "  ", ""),
    ("1. Step\n\n", "   ", "   ", ""),
    ("1. Step\n\n", "    ", "    ", ""),
    ("1. Step\n", "    ", "    ", ""),
    ("Text\n\n", "    ", "    ", ""),
    ("Term\n", ":   ", "    ", ""),
    ("!!! warning\n", "    ", "    ", ""),
    ("!!! note \"Title\"\n\n", "    ", "    ", ""),
    ("???+ tip\n\n    Text\n\n", "\t", "\t", ""),
    ("=== \"Linux\"\n\n", "    ", "    ", "\n=== \"Windows\"\n\n    Text\n"),
    ("<details>\n<summary>Step</summary>\n", "", "", "</details>\n"),
    ("<details>\n<summary>Step</summary>\n\n", "", "", "\n</details>\n"),
    ("<div>\n", "  ", "  ", "</div>\n"),
    ("<!-- A comment. -->\n", "", "", ""),
];

fn inside(text: &str, (above, first, other, below): Container) -> String {
    let margin = |(at, line)| format!("{}{line}\n", if at == 0 { first } else { other });
    format!("{above}{}{below}", text.lines().enumerate().map(margin).collect::<String>())
}

/// Checks all pages in one run, and returns the numbers of those that pass without a warning.
fn passing(bodies: &[String]) -> Vec<usize> {
    let home = tempfile::tempdir().unwrap();
    for (number, body) in bodies.iter().enumerate() {
        fs::write(
            home.path().join(format!("{number}.md")),
            format!("<!-- #! cluster 1 -->\n\n{GOOD}Next:\n\n{body}"),
        )
        .unwrap();
    }
    let ended = run(console(&["check", "."]).current_dir(home.path()), "");
    let has_error = |number: &usize| ended.stderr.contains(&format!("./{number}.md:"));
    assert!(!ended.stderr.contains("skipped, as"), "{}", ended.stderr);
    let passing: Vec<usize> = (0..bodies.len()).filter(|number| !has_error(number)).collect();

    passing
}

#[test]
fn a_failing_step_fails_in_every_container() {
    let in_each = |leaf| CONTAINERS.map(|container| inside(&inside(FAILING, leaf), container));
    let bodies: Vec<String> = LEAVES.into_iter().flat_map(in_each).collect();
    let passed: Vec<&String> = passing(&bodies).into_iter().map(|number| &bodies[number]).collect();
    assert!(passed.is_empty(), "{passed:#?}");
}

proptest::proptest! {
    #![proptest_config(Config { cases: 8, max_shrink_iters: 10, failure_persistence: None, ..Config::default() })]

    #[test]
    fn a_failing_step_fails_in_nested_containers(
        pages in vec((select(&LEAVES), vec(select(&CONTAINERS), 2..5), select(&["aws-cloudhsm>", "server 0>", "aws-cloudhsm >", "aws_cloudhsm>"])), 16),
    ) {
        let body = |(leaf, containers, prompt): &(Container, Vec<Container>, &str)| {
            let step = inside(&FAILING.replace("aws-cloudhsm>", prompt), *leaf);
            containers.iter().fold(step, |text, container| inside(&text, *container))
        };
        let bodies: Vec<String> = pages.iter().map(body).collect();
        let passed: Vec<&String> = passing(&bodies).into_iter().map(|number| &bodies[number]).collect();
        assert!(passed.is_empty(), "{passed:#?}");
    }
}

#[test]
fn the_blocks_of_notes_and_tabs_run() {
    let step = fenced("aws-cloudhsm> listUsers\n…\nNumber of users found:3\n…");
    for container in CONTAINERS
        .into_iter()
        .filter(|(above, ..)| above.starts_with(['!', '?', '=', 'T']) && *above != "Term\n")
    {
        let page = Page::with(&inside(&format!("{step}Some prose.\n\n{step}"), container));
        assert_has(&page.report(&[], 0), "ran 2 commands; left out nothing");
    }
    // CommonMark shows this body as code.
    for above in ["", "$ cloudhsm_mgmt_util my.cfg\n    ", "# As anyone:\n    "] {
        assert_has(
            &Page::with(&format!("!!! note\n\n    {above}aws-cloudhsm> listUsers")).report(&[], 0),
            "ran 1 command;",
        );
    }
}

#[test]
fn a_step_that_would_not_run_is_an_error_before_anything_runs() {
    for (text, message) in [
        (format!("<pre>\n{FAILING}\n</pre>"), "page.md:13: this step is outside a code block"),
        (
            fenced("server 0> listUsers"),
            "page.md:13: no tool has the prompt `server 0>`, so this step would not run; write `server0>`",
        ),
        (format!("<!-- never closed\n{FAILING}"), "page.md:13: this step is outside"),
        (FAILING.to_owned(), "page.md:12: this step is outside"),
    ] {
        let report = Page::with(&format!("{GOOD}{text}")).report(&[], 2);
        assert_has(&report, message);
        assert!(report.contains("<!-- #! skip -->") && !report.contains("ran "), "{report}");
    }
}

#[test]
fn a_step_may_be_skipped_commented_out_or_mentioned() {
    for (text, left_out) in [
        (format!("<!-- #! skip -->\n<pre>\n{FAILING}\n\n{FAILING}\n</pre>"), "1 skipped part"),
        (format!("<!-- #! skip -->\nType:\n{FAILING}"), "1 skipped part"),
        (format!("<!-- #! skip -->\nSome prose.\n\n{}", fenced(FAILING)), "1 skipped part"),
        (
            format!("<!-- #! skip -->\n{}", inside(&fenced(FAILING).repeat(2), CONTAINERS[7])),
            "1 skipped part",
        ),
        (format!("<!--\n{FAILING}\n\n{}-->", fenced(FAILING)), "nothing"),
        (format!("`{FAILING}` fails.\n\nCommand: whatever you like"), "nothing"),
        ("```yaml\nCommand: deleteKey\n```".to_owned(), "1 block without a prompt"),
        (fenced("aws cloudhsm list-hsms"), "1 block without a prompt"),
    ] {
        let page = Page::new(format!("---\nCommand: findKey\n---\n{HEAD}{text}\n\n{GOOD}"));
        assert_has(&page.report(&[], 0), &format!("ran 1 command; left out {left_out}\n"));
    }
    Page::with(&format!("<!-- #! skip -->\n<pre>$ ls</pre>\n\n{}", fenced(FAILING))).report(&[], 1);
    // One `skip` covers one thing.
    Page::with(&format!("<!-- #! skip -->\n<pre>{FAILING}</pre>\n\n{}", fenced(FAILING))).report(&[], 1);
}

#[test]
fn a_file_must_check_something() {
    let printed = run(&mut console(&["--dev", "2"]), "quit\n").with_code(0).stdout;
    Page::with(&fenced(&printed)).report(&[], 0);
    let abridged = "Connecting to the server(s), it may take time\n…\naws-cloudhsm>quit";
    for block in [abridged, "aws-cloudhsm>quit"] {
        assert_has(&Page::with(&fenced(block)).report(&[], 1), "it runs no command");
    }
    let failed = fenced(
        "Connection to server 10.0.0.2(10.0.0.2) on port [..]\nConnection to one of servers failed, exiting...",
    );
    Page::with(&format!("<!-- #! server 1 is down -->\n{failed}")).report(&[], 0);
    Page::with(&failed).report(&[], 1);
    let script = "#! cluster 1\n#! setup createUser CU alice crypto123\nquit\n";
    let recorded = run(&mut console(&["record", "-"]), script).with_code(0).stdout;
    check(&[Kept::new(&recorded).path()]).with_code(0);
}

#[test]
fn a_directory_names_each_page_that_it_does_not_check() {
    let home = tempfile::tempdir().unwrap();
    let report = Kept::new("");
    let write = |name: &str, text: &[u8]| fs::write(home.path().join(name), text).unwrap();
    let check = || check(&["--junit", report.path(), utf8(home.path())]);
    write("quotes.md", b"State it so:\n\n```\n#! cluster 2\n```\n\nOr `<!-- #! cluster 2 -->`.\n");
    write("prompt.md", GOOD.as_bytes());
    write("latin1.md", b"Caf\xe9\n");
    let ended = check().with_code(2);
    assert_has(&ended.stderr, "no page with `#! cluster`");
    write("in_block.md", b"```\n#! cluster 1\naws-cloudhsm>listUsers\n```\n");
    let ended = check().with_code(0);
    assert!(ended.stdout.ends_with("\n1 transcript passed\n") && !ended.stderr.contains("quotes.md"));
    assert_has(&ended.stderr, "prompt.md: skipped, as it states no cluster");
    assert_has(&ended.stderr, "latin1.md: skipped, as it cannot be read: line 1: not valid UTF-8");
    assert_has(&report.read(), r#"tests="3" failures="0" errors="0" skipped="2" time=""#);
    assert_eq!(report.read().matches("<skipped ").count(), 2);
    for (text, message) in [
        (&b"<!-- #! cluster 2 -->\nCaf\xe9\n"[..], "test.md: line 2: not valid UTF-8"),
        (b"<!-- #! cluster 2 hsm2m.medium -->\n", "the form is: #! cluster N"),
        (b"<!--#!Cluster 2-->\n", "the form is: #! cluster N"),
    ] {
        write("test.md", &[text, GOOD.as_bytes()].concat());
        assert_has(&check().with_code(2).stderr, message);
    }
}
