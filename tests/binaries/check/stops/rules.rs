//! What the stops before a deletion say, and what they leave alone.

use super::Named;
use crate::check::page::{assert_has, fenced};

const CONSOLE: &str = "cloudhsm_mgmt_util $CONFIG";
const RECORD: &str = "cloudhsm_mgmt_util record --config $CONFIG";
const CHECK: &str = "cloudhsm_mgmt_util check --config $CONFIG";

const LOGIN: &str = "loginHSM CO admin -env PW\n";
const UNCONFIRMED: &str = "loginHSM CO admin -env PW\ncreateUser CU zed -env PW\n";
const LACKS: &str = "#! server all lacks CU bob\n";
const DELETE_KEY: &str = "#! tool key_mgmt_util\nloginHSM -u CU -s alice -env PW\ndeleteKey -k 6\n";

/// Returns the commands that run the file `script`, and that stop after a failure.
fn stopping_ways() -> [String; 3] {
    [
        format!("{CONSOLE} -f script"),
        format!("{RECORD} --on-error stop script"),
        format!("{CHECK} --update script"),
    ]
}

#[test]
fn a_deletion_waits_at_the_prompts_of_every_tool() {
    let named = Named::new();
    let set_flag = "#! tool key_mgmt_util\nloginHSM -u CU -s alice -env PW\nsetAttribute -o 6 -a 260\n";
    for script in [
        format!("{UNCONFIRMED}{LACKS}{}\n", "y".repeat(65_537)),
        format!("{set_flag}{LACKS}"),
        format!("{set_flag}{LACKS}\nlistUsers\n"),
        format!("{set_flag}{LACKS}listUsers\n"),
        format!("#! tool cloudhsm-cli\nuser list\nkey \\\n{LACKS}"),
        format!("#! tool cloudhsm-cli\nuser list\nkey \\\n{LACKS}\nuser list\n"),
    ] {
        for way in stopping_ways() {
            named.write("script", &script);
            let ended = named.run(&way);
            assert!(named.has_user("bob") && ended.code != Some(0), "{way}\n{script:.300}{}", ended.stderr);
        }
    }
}

#[test]
fn a_deletion_that_has_waited_runs_after_a_success_and_before_the_set_up_below_it() {
    let named = Named::new();
    for (number, way) in stopping_ways().iter().enumerate() {
        // The blank line answers `Enter filename:`, so `#! sign` cannot wait.
        let script = format!(
            "{LOGIN}createUser CO officer{number} -env PW -2fa auth{number}\ny\n#! setup {LOGIN}\
             #! setup deleteUser CU bob\n#! setup createUser CU bob -env NEW\n#! server all lacks CO carol\n\
             #! sign --officer officer{number} auth{number}\n\nlogoutHSM\n"
        );
        named.write("script", &script);

        let ended = named.run(&format!("NEW=another{number}2 {way}")).with_code(0);

        assert!(named.has_user(&format!("officer{number}")) && !named.has_user("carol"), "{}", ended.stderr);
        named.0.play(&format!("loginHSM CU bob another{number}2\n")).with_code(0);
        named
            .run(&format!("{CONSOLE} -y -c 'loginHSM CO admin -env PW' -c 'createUser CO carol -env PW'"))
            .with_code(0);
    }
}

#[test]
fn only_deletions_at_an_unanswered_prompt_wait_and_only_a_stop_drops_them() {
    let named = Named::new();
    named.write("notes", "the content\n");
    let others = format!("#! setup {LOGIN}#! setup createUser CU amy -env PW\n{LACKS}#! file notes\n");
    named.write("script", &format!("{UNCONFIRMED}{others}"));
    assert_has(&named.run(&format!("{CONSOLE} --on-error stop < script")).with_code(1).stderr, "the content");
    assert!(named.has_user("amy") && named.has_user("bob"));

    // Piped input goes on after a failure, and deletes there only on request.
    named.write("script", &format!("{UNCONFIRMED}{LACKS}"));
    named.run(&format!("{CONSOLE} < script")).with_code(1);
    assert!(named.has_user("bob"));
    named.run(&format!("{CONSOLE} --on-error continue < script")).with_code(1);
    assert!(!named.has_user("bob"));

    // A command that the script declines counts as success.
    named.create_user("bob");
    named.write("script", &format!("{UNCONFIRMED}{LACKS}\nn\n"));
    named.run(&format!("{CONSOLE} -f script")).with_code(0);
    assert!(!named.has_user("bob"));

    // Above an answer, the deletion runs before the command goes on.
    named.create_user("bob");
    named.write("script", &format!("{LOGIN}changePswd CU bob -env PW\n{LACKS}y\n"));
    assert_has(&named.run(&format!("{CONSOLE} -f script")).with_code(1).stderr, "doesn't exist");
}

#[test]
fn a_missing_file_stops_a_directive_above_a_session_even_if_the_transcript_has_output() {
    let named = Named::new();
    named.write("script", "listUsers\n");
    let session = named.run(&format!("{RECORD} script")).with_code(0).stdout;
    let steps = format!("#! file absent\n{LACKS}{session}");

    let above_start = format!("#! file absent\n{LACKS}#! tool cloudhsm_mgmt_util\n{session}");
    for transcript in [steps.clone(), above_start, format!("{session}#! tool cloudhsm_mgmt_util\n{steps}")] {
        for option in ["", "--update"] {
            named.write("transcript", &transcript);
            let log = named.run(&format!("{CHECK} {option} transcript")).with_code(1).stderr;
            assert_has(&log, "not played: #! server all lacks CU bob");
            assert!(named.has_user("bob"), "{log}");
        }
    }

    named.write("transcript", &format!("#! options --on-error continue\n{steps}"));
    named.run(&format!("{CHECK} transcript")).with_code(1);
    assert!(!named.has_user("bob"));
}

#[test]
fn a_command_below_quit_holds_back_the_deletions_of_later_sessions() {
    let named = Named::new();
    named.write("script", &format!("quit\n\nfindAllKeys 0 0 saved\n{DELETE_KEY}"));
    named.write("later", DELETE_KEY);

    for (arguments, place) in [("-f script", "script:3"), ("< script", "stdin:3")] {
        let ended = named.run(&format!("{CONSOLE} {arguments}")).with_code(1);
        assert_has(&ended.stderr, &format!("not run, because {place} was not run"));
        assert!(named.has_key("6"), "{}", ended.stdout);
    }

    let log = named.run(&format!("{RECORD} script")).with_code(1).stderr;
    assert_has(&log, "script:6: deleteKey failed: not run, because script:3 was not run");

    named.write("script", "quit\nfindAllKeys 0 0 saved\n");
    assert_has(
        &named.run(&format!("{CONSOLE} -f script -f later")).with_code(1).stderr,
        "script:2 was not run",
    );

    named.write("script", "quit\n# findAllKeys 0 0 saved\n");
    named.run(&format!("{CONSOLE} -f script -f later")).with_code(0);
    assert!(!named.has_key("6"));
}

#[test]
fn a_page_without_output_may_still_show_a_failure_by_its_answer() {
    let named = Named::new();
    let cancelled = "aws-cloudhsm>createUser CU zed -env PW\nDo you want to continue(y/n)?^C";
    let session = format!("aws-cloudhsm>{LOGIN}{cancelled}\naws-cloudhsm>deleteUser CU bob");
    named.write("page.md", &fenced(&session));

    named.run(&format!("{CHECK} --update page.md")).with_code(0);

    assert!(!named.has_user("bob"));
}

#[test]
fn a_line_that_is_too_long_is_reported_and_not_lost() {
    let named = Named::new();
    let script = format!("listUsers\nfindAllKeys 0 0 {}\n", "x".repeat(65_536));
    named.write("script", &script);

    for command in ["record --dev 1", "check --dev 1 --update"] {
        let log = named.run(&format!("cloudhsm_mgmt_util {command} script")).with_code(1).stderr;
        assert_has(&log, "script:2: not played: a line that is too long");
    }
    assert_eq!(named.run("cat script").stdout, script);
}

#[test]
fn any_line_that_quit_leaves_out_stops_a_deletion_unless_it_does_nothing() {
    let named = Named::new();
    let tolerant = "#! options --on-error continue\n";
    let deletion = format!("#! tool cloudhsm_mgmt_util\n{LOGIN}deleteUser CU bob\n");
    for (head, below_quit, deletes) in [
        ("", "listUsrs\n".to_owned(), false),
        ("", format!("listUsers\n{tolerant}"), false),
        ("#! options --on-error stop\n", format!("listUsers\n{tolerant}"), false),
        ("", "y\n".to_owned(), true),
        ("", "exit\nquit\n".to_owned(), true),
    ] {
        for way in [format!("{CONSOLE} -f script"), format!("{RECORD} script")] {
            named.write("script", &format!("{head}listUsers\nquit\n{below_quit}{deletion}"));

            let log = named.run(&way).stderr;

            assert_eq!(named.has_user("bob"), !deletes, "{way}: {head}{below_quit}{log}");
            if deletes {
                named.create_user("bob");
            }
        }
    }
}

#[test]
fn a_transcript_deletes_nothing_at_a_prompt_that_it_leaves_unanswered() {
    let named = Named::new();
    for (answer, option, deletes) in [
        ("", "", false),
        ("^D", "", false),
        ("yy", "", false),
        ("\ncreateUser success on server 0([..])", "", false),
        ("", "--yes", true),
        ("Yes", "", true),
    ] {
        let command = format!("aws-cloudhsm>createUser CU zed{} -env PW", answer.len());
        let steps = format!("aws-cloudhsm>{LOGIN}{command}\n{LACKS}Do you want to continue(y/n)?{answer}\n");
        named.write("transcript", &steps);

        let log =
            named.run(&format!("{CHECK} --update {option} transcript")).with_code(i32::from(!deletes)).stderr;

        assert_eq!(named.has_user("bob"), !deletes, "{log}");
        assert_eq!(log.contains("the prompt below it has no answer"), !deletes, "{log}");
        if deletes {
            named.create_user("bob");
        }
    }
}

#[test]
fn record_heeds_a_failure_unless_the_script_tolerates_it() {
    let named = Named::new();
    named.write("script", &format!("{LOGIN}#! file absent\ndeleteUser CU bob\n"));
    let log = named.run(&format!("{RECORD} --accept-failures script")).with_code(1).stderr;
    assert_has(&log, "script:3: deleteUser failed: not run, because script:2 has failed");
    assert!(named.has_user("bob"));

    named.write("script", &format!("#! options --on-error continue\ngetKeyInfo 99\n{DELETE_KEY}"));
    named.run(&format!("{RECORD} --accept-failures script")).with_code(0);
    assert!(!named.has_key("6"));
}
