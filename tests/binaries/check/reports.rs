//! What `check` says about many files: where each has failed, in a fixed order, also when it is cancelled.

use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};
use std::thread::sleep;
use std::time::Duration;

use testutils::process::{console, hsmd, program_path, quoted, run, send_signal, utf8};

use super::page::{Page, assert_has, fenced};
use super::{Kept, RUNBOOK, check};

#[test]
fn each_failure_names_its_file_line_and_command_in_the_order_of_the_files() {
    let home = tempfile::tempdir().unwrap();
    let path = |number: usize| home.path().join(format!("{number}.transcript"));
    for number in 0..6 {
        // The first files take longest.
        let delay = if number < 2 { "#! server 0 is slow by 50 ms" } else { "# No delay." };
        let text = RUNBOOK.replacen("aws-cloudhsm>", &format!("{delay}\naws-cloudhsm>"), 1);
        fs::write(path(number), if number % 2 == 0 { text.replace("app_user", "app_usr") } else { text })
            .unwrap();
    }
    let report = home.path().join("new/directory/report.xml");
    let [one, many] = ["1", "6"].map(|jobs| {
        check(&["--jobs", jobs, "--junit", utf8(&report), "--dev", "2", utf8(home.path())]).with_code(1)
    });
    assert_eq!((&one.stdout, &one.stderr), (&many.stdout, &many.stderr));
    let line = RUNBOOK.lines().position(|line| line == "aws-cloudhsm>listUsers").unwrap() + 2;
    let places = [0, 2, 4].map(|number| format!("{}:{line}", path(number).display()));
    let hunks: Vec<&str> = many.stdout.lines().filter_map(|line| Some(line.split_once(" @@ ")?.1)).collect();
    assert!(
        hunks.len() >= 3 && hunks.iter().all(|hunk| hunk.ends_with(": aws-cloudhsm>listUsers")),
        "{hunks:?}"
    );
    assert!(hunks[0].starts_with(&places[0]), "{hunks:?}");
    let summary: String = places.iter().map(|place| format!("differs: {place}\n")).collect();
    assert!(many.stdout.ends_with(&format!("{summary}3 transcripts passed, 3 differ\n")), "{}", many.stdout);
    let xml = fs::read_to_string(report).unwrap();
    assert!(xml.contains(&format!(r#"file="{}" line="{line}""#, path(2).display())), "{xml}");
    assert!(
        xml.contains(&format!(r#"message="{}: differs: aws-cloudhsm&gt;listUsers""#, places[1])),
        "{xml}"
    );
}

#[test]
fn the_heading_of_a_hunk_has_no_password() {
    let file = Kept::new("aws-cloudhsm>loginHSM PRECO admin secret123\n");
    let report = Kept::new("");
    let ended = check(&["--dev", "1", "--junit", report.path(), file.path()]).with_code(1);
    assert!(ended.stdout.contains(":1: aws-cloudhsm>loginHSM PRECO admin ********\n"), "{}", ended.stdout);
    assert!(!(ended.stdout + &report.read()).contains("secret123"));
}

#[test]
fn quit_alone_checks_nothing_but_the_banner() {
    let whole = run(&mut console(&["--dev", "1"]), "quit\n").with_code(0).stdout;
    check(&["--dev", "1", Kept::new(&whole).path()]).with_code(0);
    let console = &whole[whole.find("aws-cloudhsm>").unwrap()..];
    for lone in [console, "Command:  exit\n", "aws-cloudhsm > quit\n"] {
        assert!(
            check(&["--dev", "1", Kept::new(lone).path()]).with_code(1).stderr.contains("it runs no command")
        );
    }
}

#[test]
fn a_banner_saves_no_page_whose_commands_are_all_left_out_by_mistake() {
    let whole = run(&mut console(&["--dev", "1"]), "quit\n").with_code(0).stdout;
    let banner = fenced(whole.split_once("quit\n").unwrap().0);
    let lost = fenced("deleteUser CU ghost");

    for (below, code) in [
        (lost.clone(), 2),
        (lost.clone() + &fenced("aws-cloudhsm>quit"), 2),
        (format!("<!-- #! run quit -->\n\n{lost}"), 2),
        (String::new(), 0),
        (fenced("ls -l"), 0),
        (format!("<!-- #! skip -->\n{lost}"), 0),
        (fenced("aws-cloudhsm>listUsers") + "Then:\n\n" + &lost, 2),
    ] {
        let report = Page::new(format!("<!-- #! cluster 1 -->\n{banner}Next:\n\n{below}")).report(&[], code);
        assert_eq!(report.contains("this command does not run"), code == 2, "{report}");
    }
}

#[test]
fn a_failed_start_counts_like_a_command_if_the_page_shows_it() {
    let directives = "<!-- #! cluster 1 -->\n<!-- #! server 0 is down -->\n<!-- #! run -->\n";
    let start = fenced("$ /opt/cloudhsm/bin/cloudhsm_mgmt_util /opt/cloudhsm/etc/cloudhsm_mgmt_util.cfg");
    let failure =
        format!("<!-- #! output -->\n{}", fenced("Connection to one of servers failed, exiting..."));
    let lost = format!("<!-- #! skip -->\n{}", fenced("listUsers"));

    for (output, code) in [(failure.as_str(), 0), ("", 1)] {
        let report = Page::new(format!("{directives}{start}{output}Then:\n\n{lost}")).report(&[], code);
        assert_eq!(report.contains("it runs no command"), code == 1, "{report}");
    }
}

#[test]
fn a_pasted_screen_may_name_the_variables_of_a_refused_login() {
    let login = "CLOUDHSM_ROLE=crypto-user CLOUDHSM_PIN=app:stale_one cloudhsm-cli key list";
    let script = login.replace("cloudhsm-cli", &quoted(program_path("cloudhsm-cli"))) + " 2>&1";
    let screen = run(&mut hsmd(&["exec", "--", "sh", "-c", &script]), "").with_code(1).stdout;
    assert_has(&screen, "come from CLOUDHSM_ROLE and CLOUDHSM_PIN");

    let block = fenced(&format!("$ {login}")) + "<!-- #! output -->\n" + &fenced(&screen);
    Page::with(&format!("<!-- #! setup createUser CU app password1 -->\n<!-- #! run -->\n{block}"))
        .report(&[], 0);
}

/// Exports a key into the scratch directory, and then waits for a server.
const HANGS: &str = "#! cluster 2\n#! setup createUser CU alice crypto123\n#! setup loginHSM CU alice crypto123\n\
    #! setup genSymKey -t 31 -s 32 -l kek\n#! setup extractMaskedObject -o 6 -out key\n#! options --timeout 100\n";

#[test]
fn a_cancelled_check_reports_what_ran_and_leaves_no_key() {
    let home = tempfile::tempdir().unwrap();
    let hangs = format!("{HANGS}aws-cloudhsm>\n#! server 1 hangs\naws-cloudhsm>listUsers\n");
    for (name, text) in [("a", RUNBOOK), ("b", &hangs), ("c", RUNBOOK)] {
        fs::write(home.path().join(format!("{name}.transcript")), text).unwrap();
    }
    let report = Kept::new("<testsuite failures=\"0\" errors=\"0\"/>");
    let mut check =
        console(&["check", "--dev", "2", "-j1", "--update", "--junit", report.path(), utf8(home.path())]);
    let stdout =
        cancelled(&mut check, || assert!(report.read().contains(r#"errors="3""#), "{}", report.read()));
    assert!(stdout.ends_with("b.transcript\n1 transcript passed, 1 interrupted, 1 not run\n"), "{stdout}");
    let xml = report.read();
    assert!(
        xml.contains(r#"tests="3" failures="0" errors="2""#) && xml.contains(r#""interrupted""#),
        "{xml}"
    );
    assert_eq!(fs::read_to_string(home.path().join("b.transcript")).unwrap(), hangs);
}

#[test]
fn a_cancelled_recording_prints_nothing_and_leaves_no_key() {
    let script = Kept::new(&format!("{HANGS}#! server 1 hangs\nlistUsers\n"));
    assert_eq!(cancelled(&mut console(&["record", script.path()]), || ()), "");
}

/// Sends SIGTERM once the program has written a key, and returns its output.
fn cancelled(command: &mut Command, before: impl Fn()) -> String {
    use std::os::unix::process::ExitStatusExt;
    let temporary = tempfile::tempdir().unwrap();
    let mut child = command.env("TMPDIR", temporary.path()).stdout(Stdio::piped()).spawn().unwrap();
    let entries = |path: &Path| fs::read_dir(path).into_iter().flatten().flatten().map(|entry| entry.path());
    let is_scratch = |path: &std::path::PathBuf| path.to_string_lossy().contains("cloudhsm-files-");
    while !entries(temporary.path()).filter(is_scratch).any(|scratch| entries(&scratch).next().is_some()) {
        assert!(child.try_wait().unwrap().is_none(), "it has ended early");
        sleep(Duration::from_millis(20));
    }
    before();
    send_signal(child.id(), "TERM");
    let ended = child.wait_with_output().unwrap();
    assert_eq!((ended.status.signal(), entries(temporary.path()).count()), (Some(15), 0));
    String::from_utf8(ended.stdout).unwrap()
}

#[test]
fn a_report_on_standard_output_is_all_that_is_there() {
    let page = Page::of(&["aws-cloudhsm>listUsers\nWrong."]);
    let ended = page.check(&["--junit", "-"]).with_code(1);
    assert!(
        ended.stdout.starts_with("<?xml") && ended.stdout.ends_with("</testsuite>\n"),
        "{}",
        ended.stdout
    );
    assert!(ended.stderr.ends_with("1 transcript differs\n") && !page.0.path().join("-").exists());
}

#[test]
fn wrong_output_is_attributed_to_its_command_even_without_a_prompt() {
    let block = |line| format!("<!-- #! run -->\n{}", fenced(line));
    for (step, line) in [
        (block("listUsers\nloginHSM CU alice crypto123"), 15),
        (block("CLOUDHSM_ROLE=crypto-user CLOUDHSM_PIN=alice:crypto123 cloudhsm-cli key \\\n  list"), 14),
        ("<!-- #! run loginHSM CU alice crypto123 -->\n".to_owned(), 12),
    ] {
        let correct = fenced("aws-cloudhsm>listUsers");
        let page = Page::with(&format!("{correct}{step}<!-- #! output -->\n{}", fenced("Wrong.")));
        let report = page.report(&["--junit", "-"], 1);
        assert_has(&report, &format!("\ndiffers: page.md:{line}\n"));
        assert_has(&report, &format!("line=\"{line}\""));
        assert_has(&report, &format!(" @@ page.md:{line}: "));
        assert!(!report.contains("crypto123"), "{report}");
    }
}

#[test]
fn a_wrong_banner_is_not_attributed_to_the_session_above() {
    let file = Kept::new(
        "aws-cloudhsm>quit\ndisconnecting from servers, please wait...\n#! tool cloudhsm_mgmt_util\n\
         E2E enabled on server 0(127.0.1.1)\nWrong.\naws-cloudhsm>listUsers\n",
    );
    assert_has(&check(&["--dev", "1", file.path()]).with_code(1).stdout, "kept:5\n1 transcript differs");
}

#[test]
fn dots_in_a_transcript_get_a_hint_at_the_wildcard() {
    for (output, has_hint) in [
        ("...", true),
        ("  …", true),
        ("loginHSM success on server 0(...)", true),
        ("loginHSM [...]", true),
        ("please wait...", false),
    ] {
        let file = Kept::new(&format!("aws-cloudhsm>loginHSM PRECO admin password\n{output}\n"));
        let stderr = check(&["--dev", "1", file.path()]).with_code(1).stderr;
        assert_eq!(stderr.contains(":2: hint: in a transcript, the wildcard is [..]"), has_hint, "{output}");
    }
}

#[test]
fn a_run_says_once_that_the_size_of_a_file_overrides_the_option() {
    let note = "note: the cluster has 2 HSMs, because `#! cluster` always overrides --dev 1\n";
    let page = Page::of(&["aws-cloudhsm>listUsers"]);
    assert_eq!(
        page.check(&["page.md", "--strict", "--dev", "1"]).with_code(0).stderr,
        format!("page.md: {note}")
    );
    for options in [&["--dev", "2"][..], &["--dev"], &[]] {
        assert_eq!(page.check(options).with_code(0).stderr, "", "{options:?}");
    }

    let setup = Kept::new("#! cluster 2\n");
    for (options, script) in
        [(&[][..], "#! cluster 2\nlistUsers\n"), (&["--setup", setup.path()], "listUsers\n")]
    {
        let recorded = run(console(&["record", "-", "--dev", "1"]).args(options), script).with_code(0);
        assert_has(&recorded.stderr, note);
    }
}

#[test]
fn the_output_follows_the_diff_if_a_line_gets_no_replacement() {
    let generate = |label: &str| format!("<!-- #! setup genSymKey -t 31 -s 32 -l {label} -->\n");
    let page = |keys: &str| {
        Page::with(&format!(
            "<!-- #! setup loginHSM CU alice crypto123 -->\n{keys}{}",
            fenced(
                "aws-cloudhsm > login --username alice --role crypto-user --password crypto123\n\
                 aws-cloudhsm > key list --verbose\n...\n\"extractable\": false,\n..."
            )
        ))
    };

    let short = page(&format!("<!-- #! var label=hidden-label -->\n{}", generate("<label>")));
    let before = short.text();
    let stdout = short.check(&["--update", "--junit", "report.xml"]).with_code(1).stdout;
    let (_, output) = stdout.split_once("\npage.md:14: this run printed:\n").unwrap();
    for line in [r#""extractable": true,"#, r#""label": "<label>","#, r#""check-value": "0x[=kcv-1]","#] {
        assert_has(output, line);
    }
    assert!(!output.contains("more line"), "{output}");
    assert_has(&fs::read_to_string(short.0.path().join("report.xml")).unwrap(), "extractable&quot;: true,");
    assert_eq!(short.text(), before);

    // The label of these keys is also a password.
    let report = page(&generate("crypto123").repeat(5)).report(&[], 1);
    assert_has(&report, " more lines)\n");
    assert_has(&report, r#""label": "********","#);
    assert!(report.lines().count() < 120, "{report}");

    let replaced = Page::of(&["aws-cloudhsm>listUsers\nWrong.\n..."]).report(&[], 1);
    assert!(!replaced.contains("this run printed"), "{replaced}");
}

#[test]
fn a_page_with_a_step_that_was_not_played_does_not_claim_to_leave_out_nothing() {
    let report = Page::of(&["aws-cloudhsm>listUsers\nserver0>listUsers"]).report(&[], 1);
    assert_has(&report, "page.md: ran 1 command\n");
    assert_has(&report, "not played: server0>listUsers");
}

#[test]
fn a_long_output_is_shown_from_the_last_line_that_matched_and_with_its_end() {
    let generate = |number| format!("<!-- #! setup genSymKey -t 31 -s 16 -l key{number} -->\n");
    let keys: String = (1..=10).map(generate).collect();
    // The last of these lines is printed, but only above the sixth key.
    for wrong in ["\"no\": \"such line\"", "...\n\"extractable\": false,", "...\n\"label\": \"key4\","] {
        let session = fenced(&format!(
            "aws-cloudhsm > login --username alice --role crypto-user --password crypto123\n\
             aws-cloudhsm > key list --verbose\n...\n\"label\": \"key6\",\n{wrong}\n..."
        ));
        let report = Page::with(&format!("<!-- #! setup loginHSM CU alice crypto123 -->\n{keys}{session}"))
            .report(&[], 1);

        let (_, output) = report.split_once("this run printed:\n").expect(&report);
        for part in [" earlier lines)\n", "\"key6\"", " more lines)\n", "\"total_key_count\": 10"] {
            assert_has(output, part);
        }
        assert!(!output.contains("\"key5\"") && output.lines().count() < 120, "{output}");
    }
}
