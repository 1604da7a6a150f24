//! Pasted commands wait while a person answers a password prompt or a confirmation, and run if the command succeeds.

use testutils::process::PROMPT;
use testutils::terminal::Session;

use crate::paste::{PASTES, STOPS, assert_stops, logged_in};
use crate::tools::{CLI, CONSOLE, TOOLS, Tool};

const CONFIRMATION: &str = "(y/n)?";

/// Waits until the paste waits at this prompt, and asserts the number of its lines.
#[track_caller]
fn assert_waits(session: &mut Session, lines: &str, prompt: &str) {
    session.wait_for("The paste waits here: ");
    assert_eq!(session.wait_for(" will run if this command succeeds.\r\n"), lines);
    session.wait_for(prompt);
}

#[test]
fn the_rest_runs_after_a_login_and_is_still_a_paste() {
    for tool @ Tool { prompt, prompted_login, login, logout, list, .. } in TOOLS {
        // Outside a shell, only marks make a paste.
        for (mut session, pastes) in
            [(tool.start_as_job("full"), &PASTES[..]), (tool.start(""), &PASTES[..2])]
        {
            let prompted = format!("{prompt}{list}");
            for (paste, next) in pastes.iter().zip([list, &prompted, logout, list, list]) {
                paste(&mut session, &[prompted_login, "", next, list, "nonsense", login]);
                assert_waits(&mut session, "4 lines", "password:");
                // An empty answer repeats the prompt.
                session.send("\r");
                assert!(!session.wait_for("password:").contains("paste"));
                session.send("password1\r\n");
                let output = assert_stops(&mut session, "1 line was", prompt);
                assert!(output.contains("app_user"), "{output}");
                session.wait_for(prompt);
                tool.enter(&mut session, logout);
            }
        }
    }
}

#[test]
fn a_failed_or_abandoned_login_drops_the_rest_unseen() {
    for tool @ Tool { prompt, prompted_login, list, .. } in TOOLS {
        let mut session = tool.start_as_job("");
        for keys in ["wrong123\r", "pass\x03", "\x04"] {
            session.paste(&format!("{prompted_login}\r{list}\r{list}\r"));
            assert_waits(&mut session, "2 lines", "password:");
            session.send(keys);
            let output = assert_stops(&mut session, "2 lines were", prompt);
            assert!(!output.contains(list), "{output}");
            session.wait_for(prompt);
        }
    }
}

#[test]
fn a_next_line_that_could_be_a_password_does_not_wait() {
    for tool @ Tool { prompt, prompted_login, list, .. } in TOOLS {
        let mut session = tool.start_as_job("");
        for next in ["sesame01", "\rsesame01", "#sesame01", "exit sesame01", "user sesame01", "y"] {
            session.paste(&format!("{prompted_login}\r{next}\r{list}\r"));
            assert_stops(&mut session, "2 lines were", "password:");
            session.wait_for(prompt);
        }
        assert!(!session.everything().contains("sesame"), "{}", session.everything());
    }
}

#[test]
fn a_command_waits_with_or_without_its_password_and_across_lines() {
    for (tool, next, count) in [
        (CONSOLE, "createUser CU bob sesame01", "1 line"),
        (CONSOLE, "createUser CU bob", "1 line"),
        (CLI, "user \\\rlist", "2 lines"),
    ] {
        let mut session = tool.start_as_job("");
        session.paste(&format!("{}\r{next}\r", tool.prompted_login));
        assert_waits(&mut session, count, "password:");
    }
}

#[test]
fn the_rest_waits_through_all_prompts_of_a_command_and_answers_none() {
    let mut session = logged_in();
    session.paste("createUser CU bob -hpswd\rcreateUser CU eve password1\ry\rlistUsers\rserver 1");
    assert_waits(&mut session, "4 lines", "password:");
    for (answer, prompt) in
        [("password1\r", "password:"), ("password1\r", CONFIRMATION), ("x\r", CONFIRMATION)]
    {
        session.send(answer);
        let output = session.wait_for(prompt);
        assert!(!output.contains("paste") && !output.contains("eve"), "{output}");
    }
    session.send("y\r\n");
    session.wait_for("aws-cloudhsm>listUsers\r\n");
    let listed = session.wait_for(PROMPT);
    assert_eq!([" bob ", " eve "].map(|name| listed.matches(name).count()), [2, 2], "{listed}");
    // A last line without its end still needs Enter.
    session.wait_for_row("aws-cloudhsm>server 1");
}

#[test]
fn any_other_answer_or_prompt_drops_what_waits() {
    let mut session = logged_in();
    for (name, keys, prompt) in [
        ("bob", "n\r", PROMPT),
        ("bob", " NO\r", PROMPT),
        ("bob", "\x03", PROMPT),
        ("bob", "\x1b[200~x\ry\r\x1b[201~", CONFIRMATION),
        ("alice", "y\r", "(R/I/A):"),
    ] {
        session.paste(&format!("createUser CU {name} password1\rdeleteUser CU x\rI\r"));
        assert_waits(&mut session, "2 lines", CONFIRMATION);
        session.send(keys);
        assert_stops(
            &mut session,
            if prompt == CONFIRMATION { "3 lines were" } else { "2 lines were" },
            prompt,
        );
        session.wait_for(PROMPT);
    }
    let listed = CONSOLE.enter(&mut session, "listUsers");
    assert!(listed.matches(" x ").count() == 2 && !listed.contains(STOPS), "{listed}");
}

#[test]
fn comments_wait_with_the_command_below_them() {
    let mut session = logged_in();
    session.paste("createUser CU dave crypto456\r# The next step\rdeleteUser CU dave\r");
    assert_waits(&mut session, "2 lines", CONFIRMATION);
    session.send("y\r");
    session.wait_for("# The next step");
    session.wait_for("deleteUser success");
    for tool @ Tool { prompt, prompted_login, list, .. } in TOOLS {
        let mut session = tool.start_as_job("");
        session.paste(&format!("{prompted_login}\r# Its password\rsesame01\r{list}\r"));
        assert_stops(&mut session, "3 lines were", "password:");
        session.wait_for(prompt);
        session.paste(&format!("{prompted_login}\r# The end\r"));
        assert_waits(&mut session, "1 line", "password:");
    }
}
