//! On a lasting cluster, `--update` deletes nothing below a failure in a file that has no output yet.

use testutils::cluster::{CO_PASSWORD, Cluster};
use testutils::process::{Exited, Process, console, run, utf8};

use super::Kept;
use super::page::{assert_has, fenced};

const LOGIN: &str = "loginHSM CO admin -env ADMIN\n";
const FAILURE: &str = "getAttribute 99 3\n";
const DELETION: &str = "deleteUser CU bob\n";
const ACCEPTING: &str = "check --update --accept-failures";

#[test]
fn a_key_survives_its_failed_export() {
    let lasting = Lasting::new();
    lasting.create_bob();
    let login = "loginHSM -u CU -s bob -env BOB\n";
    let keys = format!("{login}genSymKey -t 31 -s 32 -l a\ngenSymKey -t 31 -s 32 -l b\n");
    lasting.run("record", &[&Kept::new(&keys)]).with_code(0);

    let script = format!("{login}exSymKey -k 7 -w 6 -out none/k.bin\ndeleteKey -k 7\n");
    for (text, command) in
        [(&script, "check --update"), (&with_prompts("Command: ", &script), "check --update")]
    {
        let file = Kept::new(text);
        let later = Kept::new(&format!("{login}deleteKey -k 7\n"));
        let ended = lasting.run(command, &[&file, &later]).with_code(1);
        assert_has(
            &ended.stderr,
            &format!(":3: deleteKey failed: not run, because {}:2 has failed", file.path()),
        );
        assert_has(&ended.stdout, "2 transcripts not updated");
        assert_eq!(file.read(), *text);
    }

    // The key still exists, so this run can export it and delete it.
    let corrected = Kept::new(&script.replace("none/", ""));
    assert_eq!(lasting.run("check --update", &[&corrected]).with_code(0).stderr, "");
}

#[test]
fn a_deletion_runs_below_a_failure_that_is_expected_or_is_a_deletion() {
    let lasting = Lasting::new();
    let stated = "#! options --on-error continue\n";
    for (head, above, options, deletes) in [
        ("", FAILURE, "", false),
        ("", FAILURE, "--on-error continue", true),
        (stated, FAILURE, "", true),
        (stated, FAILURE, "--on-error stop", false),
        ("", "deleteUser CU nobody\n", "", true),
    ] {
        let script = format!("{LOGIN}{above}{DELETION}");
        for body in [with_prompts("aws-cloudhsm>", &script), script] {
            lasting.assert_deletes(&format!("{ACCEPTING} {options}"), &format!("{head}{body}"), deletes);
        }
    }
    lasting.assert_deletes(ACCEPTING, &format!("{LOGIN}{DELETION}{FAILURE}listUsers\n"), true);
}

#[test]
fn a_script_stops_before_a_continued_deletion_in_a_later_session() {
    let lasting = Lasting::new();
    let deletion = |name: &str| {
        format!(
            "#! tool cloudhsm-cli\nlogin --username admin --role admin\n\
             user \\\n  delete --username {name} --role crypto-user\n"
        )
    };
    for (above, deletes) in [
        (FAILURE, false),
        ("listUsers\n#! file missing\n", false),
        ("quit\nlistUsers\n", false),
        (&deletion("nobody"), true),
    ] {
        lasting.assert_deletes(ACCEPTING, &format!("{above}{}", deletion("bob")), deletes);
    }
}

#[test]
fn an_option_within_its_name_does_not_hide_a_deletion() {
    let lasting = Lasting::new();
    let login = "login --username admin --role admin\n";
    let deletion = "user --allow-unreachable delete --username bob --role crypto-user\n";
    let script = format!("{login}key list --wrong\n{deletion}");
    lasting.assert_deletes("check --update", &script, false);
    lasting.assert_deletes("check --update", &with_prompts("aws-cloudhsm > ", &script), false);

    let session =
        with_prompts("aws-cloudhsm > ", &(login.to_owned() + &deletion.replace("crypto-user", "<role>")));
    let page = Kept::new(&(fenced("exSymKey -k 6 -w 7 -out backup.key") + &fenced(&session)));
    let ended = lasting.run("check --var role=crypto-user", &[&page]).with_code(2);
    assert_has(&ended.stderr, "and line 7 deletes a key or a user");

    lasting.assert_deletes("check --update", &format!("{login}{deletion}"), true);
}

#[test]
fn the_summary_and_the_report_name_the_line_that_prevents_the_update() {
    let lasting = Lasting::new();
    let script = format!("{LOGIN}{FAILURE}{DELETION}");
    let below_quit = format!("{LOGIN}quit\nlistUsers\n");
    for (text, line) in [(with_prompts("aws-cloudhsm>", &script), 2), (script, 2), (below_quit, 3)] {
        let ended = lasting.run("check --update --junit -", &[&Kept::new(&text)]).with_code(1);
        assert_has(&ended.stderr, &format!("kept:{line}\n1 transcript not updated"));
        assert_has(&ended.stdout, &format!(r#"line="{line}""#));
        assert!(!ended.stdout.contains(":1: differs"), "{}", ended.stdout);
    }
}

#[test]
fn an_update_deletes_nothing_after_a_failure_in_an_earlier_file() {
    let lasting = Lasting::new();
    lasting.create_bob();
    let failing = format!("{LOGIN}{FAILURE}");
    let deleting = format!("{LOGIN}{DELETION}");
    let in_second_session = "listUsers\n#! tool cloudhsm-cli\nlogin --username admin --role admin\n\
        user delete --username bob --role crypto-user\n";
    for (first, last) in [
        (failing.clone(), deleting.clone()),
        (failing.clone(), in_second_session.to_owned()),
        (failing.clone(), fenced(&with_prompts("aws-cloudhsm>", &deleting))),
        // The deletion lacks its prompt, which the user would add for the second run.
        (failing.clone(), fenced(&with_prompts("aws-cloudhsm>", LOGIN)) + &fenced(DELETION)),
        (with_prompts("aws-cloudhsm>", &failing), deleting.clone()),
        ("quit\nlistUsers\n".to_owned(), deleting.clone()),
    ] {
        let files = [&Kept::new(&first), &Kept::new("listUsers\n"), &Kept::new(&last)];
        // The second run would delete if the first run had recorded the failure.
        for _ in 0..2 {
            lasting.run("check --update", &files);
            assert_eq!(files[0].read(), first);
        }
    }
    assert_has(&lasting.cluster.play("listUsers\n").stdout, "bob");
}

#[test]
fn a_failure_in_an_earlier_file_stops_no_other_update() {
    let lasting = Lasting::new();
    for (options, first, last) in [
        ("", FAILURE, "listUsers\n"),
        ("--on-error continue", FAILURE, DELETION),
        ("", "#! options --on-error continue\ngetAttribute 99 3\n", DELETION),
        ("", "deleteUser CU nobody\n", DELETION),
    ] {
        lasting.create_bob();
        let files = [&Kept::new(first), &Kept::new(&format!("{LOGIN}{last}"))];
        let ended = lasting.run(&format!("{ACCEPTING} {options}"), &files).with_code(0);
        assert_has(&ended.stdout, "2 transcripts updated");
    }
}

fn with_prompts(prompt: &str, script: &str) -> String {
    script.lines().flat_map(|line| [prompt, line, "\n"]).collect()
}

struct Lasting {
    _daemon: Process,
    cluster: Cluster,
}

impl Lasting {
    fn new() -> Self {
        let cluster = Cluster::activated(1);
        Self { _daemon: cluster.run(), cluster }
    }

    fn create_bob(&self) {
        self.cluster.play(&format!("loginHSM CO admin {CO_PASSWORD}\ncreateUser CU bob crypto123\ny\n"));
    }

    fn run(&self, words: &str, files: &[&Kept]) -> Exited {
        let mut command = console(&words.split_whitespace().collect::<Vec<_>>());
        command.args(["--config", utf8(&self.cluster.config())]).args(files.iter().map(|file| file.path()));
        command
            .env("ADMIN", CO_PASSWORD)
            .env("BOB", "crypto123")
            .env("CLOUDHSM_PIN", format!("admin:{CO_PASSWORD}"));
        run(command.current_dir(files[0].directory.path()), "")
    }

    /// Runs a file that deletes bob, which must either succeed, or fail and leave bob alone.
    #[track_caller]
    fn assert_deletes(&self, command: &str, text: &str, deletes: bool) {
        self.create_bob();
        let ended = self.run(command, &[&Kept::new(text)]);
        let is_deleted = !self.cluster.play("listUsers\n").stdout.contains("bob");
        let code = i32::from(!deletes);
        assert_eq!((is_deleted, ended.code), (deletes, Some(code)), "{command}\n{text}{}", ended.stderr);
    }
}
