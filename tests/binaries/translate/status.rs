//! A translation runs all of its scripts, and hides no failure.

use testutils::process::{Exited, hsmd};

use super::{CMU, Case};

const LOGIN: &str = "loginHSM -u CU -s alice -p crypto123";

fn run_translation(case: &Case, further_scripts: &[&str]) -> Exited {
    let new = case.translate(further_scripts).with_code(0).stdout;
    case.run(&mut hsmd(&["exec", "--setup", "setup", "--", "sh", "-c", &new]))
}

#[test]
fn an_exit_ends_only_its_own_script_unless_that_fails() {
    for (ending, code) in [("exit 0", 0), ("exit 7", 7), ("set -e; false; exit 0", 1), ("false", 0)] {
        let case = Case::new(&format!("#!/bin/bash\necho listUsers | {CMU}\n{ending}\n"))
            .file("second", &format!("{LOGIN}\ngenSymKey -t 31 -s 16 -l second\n"));
        assert!(case.translate(&["second"]).stdout.starts_with("#!/bin/bash\n"));

        let output = run_translation(&case, &["second"]).with_code(code).stdout;
        assert_eq!(output.contains("\"second\""), code == 0, "{ending}: {output}");
    }
}

#[test]
fn a_failure_above_a_change_of_tool_ends_the_script() {
    for (user, code) in [("bob", 0), ("nobody", 1)] {
        let case = Case::new(&format!(
            "loginHSM CO admin password1\ndeleteUser CU {user}\n\
             #! tool key_mgmt_util\n{LOGIN}\ngenSymKey -t 31 -s 16 -l below\n"
        ));
        assert_eq!(run_translation(&case, &[]).with_code(code).stdout.contains("\"below\""), code == 0);
        run_translation(&case.file("second", "listUsers\n"), &["second"]).with_code(code);
    }
}

#[test]
fn the_failure_of_an_earlier_file_ends_the_script() {
    let one_session = format!("{LOGIN}\ngenSymKey -t 31 -s 16 -l second\n");
    let two_sessions = format!("listUsers\n#! tool key_mgmt_util\n{one_session}");
    for (user, second, code) in
        [("bob", &one_session, 0), ("nobody", &one_session, 1), ("nobody", &two_sessions, 1)]
    {
        let case =
            Case::new(&format!("loginHSM CO admin password1\ndeleteUser CU {user}\n")).file("second", second);
        let output = run_translation(&case, &["second"]).with_code(code).stdout;
        assert_eq!(output.contains("\"second\""), code == 0, "{output}");
    }
}

#[test]
fn steps_after_the_translation_of_several_files_run_unless_a_file_has_failed() {
    for caller in [". ./new; echo later step", "echo 'echo later step' >> new; sh new"] {
        for (user, code) in [("bob", 0), ("nobody", 1)] {
            let output = run_two_files(user, caller).with_code(code).stdout;
            assert_eq!(output.contains("later step"), code == 0, "{caller}: {output}");
        }
    }
}

/// Translates a file that deletes a user, and a file that generates the key `second`, into the script `new`. Then runs
/// the shell line `caller`.
fn run_two_files(user: &str, caller: &str) -> Exited {
    let case = Case::new(&format!("loginHSM CO admin password1\ndeleteUser CU {user}\n"))
        .file("second", &format!("{LOGIN}\ngenSymKey -t 31 -s 16 -l second\n"));
    let new = case.translate(&["second"]).with_code(0).stdout;
    case.file("new", &new).run(&mut hsmd(&["exec", "--setup", "setup", "--", "sh", "-c", caller]))
}

#[test]
fn one_file_or_a_shell_script_keeps_the_status_of_the_last_command() {
    let case = Case::new("listUsers\n").file("second", &format!("#!/bin/sh\necho listUsers | {CMU}\n"));
    for (further_scripts, exits) in [(&[][..], 0), (&["second"], 1)] {
        let new = case.translate(further_scripts).with_code(0).stdout;
        assert_eq!(new.matches("exit").count(), exits, "{new}");
    }
}

#[test]
fn a_comment_says_that_an_id_prevents_no_duplicate() {
    let case = Case::new(&format!(
        "{LOGIN}\ngenSymKey -t 31 -s 16 -l a -id one\nfindKey -id one\ngenECCKeyPair -i 2 -l b -id two\n"
    ));
    let new = case.translate(&[]).with_code(0).stdout;
    let comments: Vec<_> = new.lines().filter(|line| line.contains("duplicate")).collect();

    assert_eq!(comments.len(), 2, "{new}");
    assert!(comments[0].starts_with("# line 2: ") && comments[1].starts_with("# line 4: "), "{new}");
    run_translation(&case, &[]).with_code(0);
}

#[test]
fn an_attributes_name_is_translated_like_its_number() {
    let translation = |[label, wrap, all]: [&str; 3]| {
        let old = format!(
            "{LOGIN}\ngenSymKey -t 31 -s 16 -l a\n#! tool cloudhsm_mgmt_util\nloginHSM CU alice crypto123\n\
             setAttribute 7 {wrap} 0\ny\ngetAttribute 7 {label}\ngetAttribute 7 {all}\n"
        );
        Case::new(&old).translate(&["--setup", "setup"]).with_code(0).stdout
    };
    assert_eq!(translation(["label", "Obj_Attr_Wrap", "ALL"]), translation(["3", "262", "512"]));
}

#[test]
fn a_comment_in_a_session_loses_its_password() {
    let case = Case::new(&format!("#!/bin/sh\n{CMU} <<EOF\n# loginHSM CO admin secret123\nlistUsers\nEOF\n"));
    let new = case.translate(&[]).with_code(0).stdout;
    assert!(new.contains("# (a comment that may hold a password)") && !new.contains("secret123"), "{new}");
}
