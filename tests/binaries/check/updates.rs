//! `--update` changes only output, and writes nothing false.

use std::fs;
use std::io::Write;
use std::process::Stdio;

use proptest::collection::vec;
use proptest::sample::select;
use proptest::test_runner::Config;
use testutils::environment::clean_command;
use testutils::process::{console, run};

use super::page::{HEAD, Page, assert_has, fenced};
use super::{Kept, check};

/// Steps with everything that may stand around their output. `{3|9}` is the right and the stale form of a piece.
const STEPS: [&str; 7] = [
    "```\naws-cloudhsm> listUsers\n…\n\nNumber of users found:{3|9}\n\n...\n  # A comment.\n[ops@host ~]$ ls\nnotes.txt\n```",
    "```\naws-cloudhsm> server 0\nServer is in '{E2|no}' mode...\n    #! server 1 is slow by 1 ms\nserver0> exit\n```",
    "```\naws-cloudhsm> changePswd CU alice crypto123\nDo you want to continue(y/n)?\n```\n\nThen:\n\n<!-- #! output -->\n\
     ```\nChanging password for {alice|bob}(CU) on 2 nodes\n```",
    "```\nCommand: listUsers\n```\n\n<!-- #! output -->\nIt prints:\n\n```\n…\nNumber Of Users found {3|9}\n…\n$ date\n```",
    "<!-- #! run -->\n```sh\n$ cloudhsm-cli user list\n```\n\n<!-- #! output -->\n```json\n{{\n|}  \"error_code\": 0,\n...\n```",
    "```\naws-cloudhsm> server 1\nServer is in 'E2' mode...\n{|Surplus.\n}server1> exit\n```",
    "<!-- #! skip -->\n```\naws-cloudhsm> listUsers\nNumber of users found:9\n```",
];

const CONTAINERS: [(&str, &str); 5] = [
    ("", ""),
    ("!!! note\n\n    Mind this.\n\n", "    "),
    ("=== \"Linux\"\n", "    "),
    ("1. Step\n\n", "    "),
    ("", "> "),
];

fn in_form(step: &str, is_stale: bool) -> String {
    let (above, rest) = step.split_once('{').unwrap_or((step, "|}"));
    let (right, rest) = rest.split_once('|').unwrap();
    let (stale, below) = rest.split_once('}').unwrap();
    [above, if is_stale { stale } else { right }, below].concat()
}

proptest::proptest! {
    #![proptest_config(Config { cases: 12, max_shrink_iters: 10, failure_persistence: None, ..Config::default() })]

    #[test]
    fn every_other_byte_survives_and_a_second_update_changes_nothing(steps in vec((select(&STEPS), select(&CONTAINERS)), 1..6)) {
        let [good, stale] = [false, true].map(|is_stale| {
            let mut text = format!("{HEAD}{}", fenced("aws-cloudhsm>loginHSM CO admin password1")); for (step, (above, margin)) in &steps {
                let lines: String = in_form(step, is_stale).lines().map(|line| format!("{margin}{line}\n")).collect();
                text += &format!("{above}{lines}\nProse.\n\n");
            }
            text
        });
        let page = Page::new(&stale);
        page.report(&["--update"], 0);
        // A new line has the tool's own indentation.
        assert_eq!(page.text().replace("\tNumber Of", "Number Of"), good);
        assert_has(&page.report(&["--update"], 0), "1 transcript passed");
    }
}

#[test]
fn a_row_is_corrected_only_where_that_is_certain() {
    let table =
        |server| format!("Users on server {server}(10.0.0.{server}):\n...\n3 CU alice NO 0 NO\n...\n");
    let listing = fenced(&format!("aws-cloudhsm>listUsers\n{}{}", table(0), table(1)));
    let page = Page::with(&format!("<!-- #! server 0 lacks CU alice -->\n{listing}"));
    let before = page.text();
    assert_has(&page.report(&[], 1), "(10.0.0.0):\n ...\n-3 CU alice NO 0 NO\n ...\n Users on server 1");
    assert_has(
        &page.report(&["--update"], 1),
        "page.md:13: not updated, as no single line of the output resembles",
    );
    assert_eq!(page.text(), before);
    let page = Page::with(&listing.replacen("alice NO 0", "alice NO 4", 1));
    page.report(&["--update"], 0);
    assert!(!page.text().contains("NO 4") && page.text().matches("alice").count() == 3, "{}", page.text());
}

#[test]
fn no_hsm_gets_the_address_of_another() {
    let banner = "Connecting to server '10.0.0.1': hostname '10.0.0.1', port [..]...\n\
        Connected to server '10.0.0.1': hostname '10.0.0.1', port [..].\nE2E enabled on server 0(10.0.0.1)";
    let page = Page::with(&fenced(&format!("#! clock +1 day\n{banner}\naws-cloudhsm>listUsers")));
    page.report(&["--update"], 0);
    assert_eq!(page.text().matches("'10.0.0.1'").count(), 4, "{}", page.text());
    assert_has(&page.text(), "E2E enabled on server 1(127.0.1.2)");
}

#[test]
fn new_output_that_looks_like_syntax_is_escaped() {
    let head = "<!--\n#! setup loginHSM CU alice crypto123\n#! setup genSymKey -t 31 -s 32 -l kek\n\
        #! run loginHSM CU alice crypto123\n-->\n";
    for label in ["...", "```", "#1", "aws-cloudhsm>quit", "server>quit", "<[\\]label>"] {
        let block = format!(
            "aws-cloudhsm>setAttribute 6 3 {label}\naws-cloudhsm>getAttribute 6 3\nstale\naws-cloudhsm>info server <label>"
        );
        let page = Page::with(&format!("{head}~~~\n{block}\n~~~"));
        page.report(&["--update", "--var", "label=1"], 0);
        let escaped = if label.starts_with('<') { label.to_owned() } else { format!("[\\]{label}") };
        assert_has(&page.text(), &format!("\n{escaped}\n"));
        page.report(&["--var", "label=1"], 0);
    }
}

#[test]
fn text_that_may_be_prose_is_not_removed() {
    for text in [
        "```\naws-cloudhsm>server 0\n\nThe fence was never closed.",
        "!!! note\n\n    aws-cloudhsm>server 0\n\n    This is prose.",
        "~~~\naws-cloudhsm>server 0\n```\nProse.\n~~~",
        "> !!! note\n>\n>     aws-cloudhsm>server 0\n>\n>     This is prose.",
        "```\naws-cloudhsm>server 0\n```\n```\nThen type:\nserver0>exit\n```",
        "```\naws-cloudhsm>server 0\nDo you want to continue (y/n)? n\n```",
        "```\naws-cloudhsm>server 0\ncloudhsm> createUser CU bob\n```",
        "```\naws-cloudhsm>server 0\n<!-- A comment. -->\n```",
    ] {
        let page = Page::with(text);
        assert_has(&page.report(&["--update"], 1), "not updated, as this line may be no output");
        assert_eq!(page.text(), format!("{HEAD}{text}\n"));
    }
}

#[test]
fn a_transcript_keeps_its_comments_and_directives() {
    let text = "#! cluster 2\naws-cloudhsm>server 0\n#in the middle\nstale\n  #! server 1 is down\n\t# indented\n\
        server0>exit\n";
    let file = Kept::new(text);
    check(&["--update", file.path()]).with_code(0);
    assert_eq!(
        file.read(),
        text.replace("#in the middle\nstale", "Server is in 'E2' mode...\n#in the middle")
    );
    check(&[file.path()]).with_code(0);
}

#[test]
fn a_line_of_a_file_is_compared_even_if_it_looks_like_a_shell_command() {
    let page = Page::of(&["aws-cloudhsm>listUsers\n#! file notes.txt\none\nops@host:~$ ls\ntwo"]);
    let notes = page.0.path().join("notes.txt");
    let transcript = page.0.path().join("notes.transcript");
    fs::write(&transcript, "#! cluster 1\n#! file notes.txt\none\n$ ls\ntwo\naws-cloudhsm>quit\n").unwrap();
    fs::write(&notes, "one\n").unwrap();
    page.report(&[], 1);
    check(&[transcript.to_str().unwrap()]).with_code(1);
    fs::write(&notes, "one\nops@host:~$ ls\ntwo\n").unwrap();
    page.report(&[], 0);
}

#[test]
fn a_file_that_has_changed_on_disk_is_left_alone() {
    let page = Page::of(&["aws-cloudhsm>loginHSM CO admin -file pipe\nstale"]);
    let pipe = page.0.path().join("pipe");
    assert!(clean_command("mkfifo").arg(&pipe).status().unwrap().success());
    let child = page.command().arg("--update").stdout(Stdio::null()).stderr(Stdio::piped()).spawn().unwrap();
    // This returns once the command opens the pipe, which is after the page was read.
    let mut password = fs::File::create(pipe).unwrap();
    let edited = page.text() + "A new line.\n";
    fs::write(page.0.path().join("page.md"), &edited).unwrap();
    password.write_all(b"password1\n").unwrap();
    drop(password);
    let ended = child.wait_with_output().unwrap();
    assert_has(&String::from_utf8_lossy(&ended.stderr), "not updated, as the file has changed");
    assert_eq!((ended.status.code(), page.text()), (Some(1), edited));
}

#[test]
fn an_update_warns_of_what_it_may_hide() {
    let login =
        "aws-cloudhsm>loginHSM CU alice crypto123\nloginHSM failed: HSM Error: RET_USER_LOGIN_FAILURE";
    assert_has(
        &Page::of(&[login]).report(&["--update"], 1),
        "page.md:9: not updated, as the file shows a failure",
    );
    let script = "#! cluster 1\n#! setup createUser CU alice crypto123\n#! setup loginHSM CU alice crypto123\n\
        #! setup genSymKey -t 31 -s 32 -l a\n#! setup genSymKey -t 31 -s 32 -l b\n\
        loginHSM CU alice crypto123\ngetAttribute 6 371\ngetAttribute 7 371\n";
    let recorded = run(&mut console(&["record", "-"]), script).with_code(0).stdout;
    let equal = Kept::new(&recorded.replace("kcv-2", "kcv-1"));
    assert_has(
        &check(&["--update", equal.path()]).with_code(1).stderr,
        "named [=kcv-1] were equal, and now differ",
    );
}

#[test]
fn a_short_number_is_not_written_back_and_a_name_is_not_masked() {
    let head = "<!-- #! setup createUser CO officer2 secret123 -->\n";
    let page = Page::with(&format!(
        "{head}{}",
        fenced("aws-cloudhsm>info server <n>\nstale\naws-cloudhsm>listUsers\nstale")
    ));
    let report = page.report(&["--update", "--var", "n=1"], 0);
    assert!(page.text().contains("127.0.1.2") && page.text().matches("<n>").count() == 1, "{}", page.text());
    assert_has(&report, "<!-- #! setup createUser CO officer2 ******** -->");
    assert!(report.matches("officer2").count() == 3 && !report.contains("secret123"), "{report}");
}

/// The guesses differ on purpose: a transcript's output may resemble a command, but a page is written by hand.
#[test]
fn an_update_takes_more_lines_for_commands_in_a_page_than_in_a_transcript() {
    for (line, is_removed_from_transcript) in [
        ("deleteUser CU bob", false),
        ("deleteU CU bob", true),
        ("getKeyInfo <handle>", true),
        ("cloudhsm-cli user list", true),
    ] {
        let session = format!("aws-cloudhsm>server 0\nServer is in 'E2' mode...\n{line}\nserver0>exit");
        let page = Page::of(&[&session]);
        assert_ne!(page.check(&["--update"]).code, Some(0), "{line}");
        assert_has(&page.text(), line);

        let transcript = page.0.path().join("session.transcript");
        fs::write(&transcript, format!("#! cluster 1\n{session}\n")).unwrap();
        let updated = run(console(&["check", "--update"]).arg(&transcript), "");
        assert_eq!(updated.code == Some(0), is_removed_from_transcript, "{line}: {}", updated.stderr);
        assert_eq!(fs::read_to_string(&transcript).unwrap().contains(line), !is_removed_from_transcript);
    }
}
