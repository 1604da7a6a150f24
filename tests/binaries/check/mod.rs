//! `check` and `record`, run as programs.

mod alignment;
mod conflicts;
mod containers;
mod disposable;
mod fail_fast;
mod failed_start;
mod forms;
mod generated;
mod golden;
mod hints;
mod inputs;
mod last_try;
mod lasting;
mod list;
mod lost_steps;
mod markdown;
mod missing_answers;
mod names;
mod omissions;
mod only_what_ran;
mod page;
mod passwords;
mod pipes;
mod prose;
mod reads;
mod recordings;
mod repeated_updates;
mod reports;
mod saved_failures;
mod scenarios;
mod sessions;
mod shell_lines;
mod skip;
mod skipped_files;
mod standard_output;
mod statements;
mod steps;
mod strict;
mod unrepeatable;
mod updates;
mod values;
mod world;

use std::fs;
use std::path::PathBuf;

use tempfile::TempDir;
use testutils::process::{Exited, console, run, utf8};

const RUNBOOK: &str = include_str!("../../../examples/runbook.transcript");

#[test]
fn the_example_runbook_passes() {
    let played = check(&["--dev", "2", "examples/runbook.transcript"]).with_code(0);
    assert_eq!((played.stdout.as_str(), played.stderr.as_str()), ("1 transcript passed\n", ""));
}

#[test]
fn the_examples_pass_without_options_and_with_a_cluster() {
    for options in [&["--strict", "examples"][..], &["--dev", "2", "examples"]] {
        let played = check(options).with_code(0);
        assert!(
            played.stdout.ends_with("\n5 transcripts passed\n") && played.stderr.is_empty(),
            "{}",
            played.stderr
        );
    }
}

/// A server fails and recovers where the transcript says so.
#[test]
fn the_example_with_a_fault_passes() {
    let played = check(&["--dev", "2", "examples/server_dies.transcript"]).with_code(0);
    assert_eq!((played.stdout.as_str(), played.stderr.as_str()), ("1 transcript passed\n", ""));
}

#[test]
fn check_shows_a_diff_and_update_applies_it() {
    let altered = RUNBOOK
        .replace("Number of users found:3", "Number of users found:4")
        .replace("createUser success on server 0(127.0.1.1)", "createUser success on server 0([..])");
    assert_ne!(altered, RUNBOOK);
    let file = Kept::new(&altered);
    let differs = check(&["--dev", "2", file.path(), "examples/runbook.transcript"]).with_code(1).stdout;
    let header = format!("--- {0}\n+++ {0} as played\n@@ ", file.path());
    assert!(differs.starts_with(&header), "{differs}");
    assert_eq!(
        differs.matches("\n-Number of users found:4\n+Number of users found:3\n").count(),
        2,
        "{differs}"
    );
    assert!(!differs.contains("+createUser"), "a line with [..] fits: {differs}");
    assert!(differs.ends_with("\n1 transcript passed, 1 differs\n"), "{differs}");
    let updated = check(&["--dev", "2", "--update", file.path()]).with_code(0);
    assert!(updated.stdout.starts_with(&header) && updated.stdout.ends_with("\n1 transcript updated\n"));
    assert_eq!(file.read(), altered.replace("Number of users found:4", "Number of users found:3"));
}

/// An update changes the lines that differ, and no other.
#[test]
fn line_endings_and_whitespace_do_not_matter() {
    let trimmed: String = RUNBOOK.lines().map(|line| format!("{}\n", line.trim_end())).collect();
    for saved in [
        RUNBOOK.replace('\n', "\r\n"),
        format!("\u{feff}{RUNBOOK}"),
        RUNBOOK.replace('\t', "      "),
        trimmed,
        RUNBOOK.trim_end().to_owned(),
        format!("{RUNBOOK}\n"),
    ] {
        let altered = saved.replace("app_user", "app_usr");
        let good = Kept::new(&saved);
        let bad = Kept::new(&altered);
        let update = check(&["--dev", "2", "--update", good.path(), bad.path()]).with_code(0);
        assert!(update.stdout.ends_with("\n1 transcript passed, 1 updated\n"), "{saved:?}");
        assert_eq!(good.read(), saved);
        for (updated, saved) in bad.read().trim_end().lines().zip(saved.trim_end().lines()) {
            // New lines have the console's own tabs and spaces.
            assert!(updated == saved || saved.contains("app_user"), "{saved:?}");
        }
        assert!(!bad.read().contains("app_usr"), "{saved:?}");
    }
}

/// A saved session may include notices, the shell's prompt and other text that a terminal shows.
#[test]
fn a_session_may_be_saved_whole_or_in_part() {
    let (start, _) = run(&mut console(&["--dev", "1", "-c", "quit"]), "")
        .with_code(0)
        .stdout
        .split_once("aws-cloudhsm>")
        .map(|(start, rest)| (start.to_owned(), rest.to_owned()))
        .unwrap();
    assert!(start.starts_with("Ignoring E2E enable flag"), "{start}");
    let session = "aws-cloudhsm>loginHSM PRECO admin password\nloginHSM success on server 0(127.0.1.1)\n";
    let end = "aws-cloudhsm>quit\ndisconnecting from servers, please wait...\n";
    for saved in [
        format!("$ cloudhsm_mgmt_util --dev 1\nDevelopment cluster: 1 HSMs\n{start}{session}{end}$ exit\n"),
        format!("E2E enabled on server 0(127.0.1.1)\n{session}{end}# Done.\n"),
        format!("{session}aws-cloudhsm>\n"),
        session.to_owned(),
    ] {
        let file = Kept::new(&saved);
        let played = check(&["--dev", "1", file.path()]).with_code(0);
        assert_eq!(played.stdout, "1 transcript passed\n");
    }
    let elsewhere = Kept::new(&format!("{start}{session}{end}").replace("127.0.1.1", "10.0.2.9"));
    check(&["--dev", "1", elsewhere.path()]).with_code(1);
}

/// Replaying a masked password would send a wrong one, which can lock the user.
#[test]
fn a_file_with_a_masked_password_is_not_played() {
    let file = Kept::new(
        "aws-cloudhsm>loginHSM PRECO admin ********\naws-cloudhsm>loginHSM CO bob -hpswd\nEnter password: \n",
    );
    let refused = check(&["--dev", "2", "examples/runbook.transcript", file.path()]).with_code(2);
    let path = file.path();
    assert!(refused.stderr.contains(&format!("{path}:1: this password is masked")), "{}", refused.stderr);
    assert!(refused.stderr.contains(&format!("\n{path}:3: this password is masked")), "{}", refused.stderr);
    assert_eq!(refused.stdout, format!("invalid: {path}:1\n1 transcript passed, 1 invalid\n"));
}

#[test]
fn an_update_never_drops_a_line_that_was_not_played() {
    for (transcript, unplayed) in [
        // The session has ended.
        (
            "aws-cloudhsm>quit\naws-cloudhsm>loginHSM PRECO admin password\n",
            ":2: not played: aws-cloudhsm>loginHSM PRECO admin ********\n",
        ),
        // There is no such server, so its prompt never comes.
        (
            "aws-cloudhsm>server 7\nserver7>listUsers\nserver7>exit\naws-cloudhsm>quit\n",
            ":3: not played: server7>exit\n",
        ),
        // The prompt does not appear.
        (
            "aws-cloudhsm>listUsers\nDo you want to continue(y/n)?y\naws-cloudhsm>quit\n",
            ":2: not played: Do you want to continue(y/n)?y\n",
        ),
        ("aws-cloudhsm>quit\n#! server 0 restarts\n", ":2: not played: #! server 0 restarts\n"),
        ("listUsers\nquit\nlistUsers\n", ":3: not played: listUsers\n"),
    ] {
        let file = Kept::new(transcript);
        let update = check(&["--dev", "1", "--update", file.path()]).with_code(1);
        assert!(update.stderr.contains(unplayed), "{}", update.stderr);
        assert!(update.stdout.ends_with("1 transcript not updated\n"), "{}", update.stdout);
        assert_eq!(file.read(), transcript);
        if transcript.starts_with("aws") {
            let checked = check(&["--dev", "1", file.path()]).with_code(1);
            let last_reason = checked.stderr.split_inclusive('\n').rfind(|line| !line.contains(": hint: "));
            assert!(last_reason.is_some_and(|line| line.ends_with(unplayed)), "{}", checked.stderr);
        }
    }
}

/// An unexpected prompt does not consume the following commands.
#[test]
fn a_rejected_command_does_not_end_a_transcript() {
    let session = RUNBOOK.replace("loginHSM PRECO admin password", "loginHSM PRECO admin wrong123");
    let file = Kept::new(&session);
    check(&["--dev", "2", "--update", "--accept-failures", file.path()]).with_code(0);
    let updated = file.read();
    let typed = |text: &str| -> Vec<String> {
        text.lines().filter(|line| line.starts_with("aws-cloudhsm>")).map(str::to_owned).collect()
    };
    assert_eq!(typed(&updated), typed(&session), "{updated}");
    assert!(updated.contains("Number of users found:2\n"), "{updated}");
    check(&["--dev", "2", file.path()]).with_code(0);
}

#[test]
fn update_adds_the_output_to_bare_prompts() {
    let file = Kept::new("aws-cloudhsm>loginHSM PRECO admin wrong123\naws-cloudhsm>quit\n");
    check(&["--dev", "1", file.path()]).with_code(1);
    check(&["--dev", "1", "--update", "--accept-failures", file.path()]).with_code(0);
    let filled = file.read();
    assert!(filled.contains("loginHSM failed: HSM Error: RET_USER_LOGIN_FAILURE\n"), "{filled}");
    check(&["--dev", "1", file.path()]).with_code(0);
}

const SCRIPT: &str = "\
# Activates a cluster.
loginHSM PRECO admin -env FACTORY
# The password has to be changed.
changePswd PRECO admin -env ADMIN
y
quit
";

#[test]
fn a_script_becomes_a_transcript_without_its_passwords() {
    let with_passwords = |arguments: &[&str]| {
        run(console(arguments).env("FACTORY", "password").env("ADMIN", "newpassword1"), "")
    };
    let script = Kept::new(SCRIPT);
    let recorded = with_passwords(&["record", "--dev", "2", script.path()]).with_code(0);
    assert_eq!(recorded.stderr, "");
    assert!(!recorded.stdout.contains("newpassword1"), "{}", recorded.stdout);
    assert!(recorded.stdout.contains("\nDo you want to continue(y/n)?y\nChanging password for admin(PRECO)"));
    let transcript = Kept::new(&recorded.stdout);
    with_passwords(&["check", "--dev", "2", transcript.path()]).with_code(0);

    let refused = check(&["--dev", "2", script.path()]).with_code(2);
    assert!(refused.stderr.contains("a script without prompts"), "{}", refused.stderr);
    with_passwords(&["check", "--dev", "2", "--update", script.path()]).with_code(0);
    assert_eq!(script.read(), recorded.stdout);
}

#[test]
fn passwords_are_recorded_only_on_a_development_cluster() {
    let script = Kept::new("loginHSM PRECO admin password\nloginHSM PRECO admin -hpswd\npassword\n");
    let recorded = run(&mut console(&["record", "--dev", "1", script.path()]), "").with_code(0);
    assert_eq!(recorded.stderr, "");
    assert!(recorded.stdout.contains("\nEnter password: password\n"), "{}", recorded.stdout);
    check(&["--dev", "1", Kept::new(&recorded.stdout).path()]).with_code(0);
    let refused = run(&mut console(&["record", "--config", "/none", script.path()]), "").with_code(2);
    assert!(refused.stderr.ends_with(":2: the transcript would contain this password; use -env NAME\n"));
}

#[test]
fn usage_errors_and_invalid_files_have_their_own_exit_code() {
    let staged = Kept::new("# A story.\n#! servers 3\naws-cloudhsm>quit\n");
    let notes = Kept::new("# My notes\nSome text.\n");
    let large = Kept::new(&"aws-cloudhsm>\n".repeat(800_000));
    let staged = staged.path();
    let notes = notes.path();
    let large = large.path();
    for (arguments, why) in [
        (&["--dev", "1", staged][..], "#! servers 3: not a directive"),
        (&["--dev", "1", "/none"], "/none: No such file or directory"),
        (&["--config", "/none", staged], "/none: No such file or directory"),
        (&["--dev", "1", "--update", notes], "neither a session with its prompts nor a script"),
        (&["--dev", "1", large], "larger than 10000000 bytes"),
        (&[staged], "required"),
        (&["--dev", "1"], "required"),
    ] {
        let wrong = check(arguments).with_code(2);
        assert!(wrong.stderr.contains(why) && wrong.stdout.is_empty(), "{}", wrong.stderr);
    }
}

#[test]
fn transcripts_of_earlier_releases_can_be_updated_despite_the_commands_in_their_advice() {
    for name in ["590d861-runbook", "2e34779-server_dies", "91ca691-server_dies"] {
        let copy = Kept::new(&fs::read_to_string(format!("tests/earlier/{name}.transcript")).unwrap());
        check(&["--dev", "2", "--update", copy.path()]).with_code(0);
        check(&["--dev", "2", copy.path()]).with_code(0);
        let saved = fs::read_to_string(copy.path()).unwrap();
        for outcome in ["To repair server 1", "may have been done on server 1"]
            .into_iter()
            .filter(|outcome| saved.contains(outcome))
        {
            let altered = Kept::new(&saved.replace(outcome, &outcome.replace('1', "0")));
            check(&["--dev", "2", altered.path()]).with_code(1);
        }
    }
}

const ACTIVATION: &str = "loginHSM PRECO admin password\nchangePswd PRECO admin officer1\ny\n";

#[test]
fn record_runs_directives() {
    let script = format!("{ACTIVATION}#! server 1 dies after 1\ncreateUser CU alice crypto12\nI\n");
    let recorded = run(&mut console(&["record", "--accept-failures", "--dev", "2", "--yes", "-"]), &script)
        .with_code(0)
        .stdout;
    assert!(recorded.contains("createUser may have been done on server 1"), "{recorded}");
    check(&["--dev", "2", Kept::new(&recorded).path()]).with_code(0);
    run(&mut console(&["record", "--accept-failures", "--dev", "2", "-"]), "#! server 1 dances\nlistUsers\n")
        .with_code(2);
}

/// A temporary file that is removed when the test ends.
struct Kept {
    directory: TempDir,
}

impl Kept {
    fn new(content: &str) -> Self {
        let file = Self { directory: tempfile::tempdir().unwrap() };
        fs::write(file.place(), content).unwrap();
        file
    }

    fn place(&self) -> PathBuf {
        self.directory.path().join("kept")
    }

    fn path(&self) -> &str {
        utf8(self.place().leak())
    }

    fn read(&self) -> String {
        fs::read_to_string(self.place()).unwrap()
    }
}

fn check(arguments: &[&str]) -> Exited {
    run(&mut console(&[&["check"], arguments].concat()), "")
}
