//! The guides' indented examples that need a terminal. They are taken from their pages.

use std::fs;

use testutils::cluster::Cluster;
use testutils::process::{PROMPT, program_path, quoted};
use testutils::terminal::Session;

use super::{CONFIRMATION, Home, assert_has, enter, quit, wait_for_handover};

/// Returns the indented lines of a page, except those in its fenced blocks.
fn indented_lines(page: &str) -> Vec<&str> {
    page.split("```").step_by(2).flat_map(str::lines).filter_map(|line| line.strip_prefix("    ")).collect()
}

/// Runs the commands of a page in a shell, in the directory of the test.
fn shell(home: &Home, commands: &str) -> Session {
    let [directory, programs] = [home.0.path(), program_path("hsmd").parent().unwrap()].map(quoted);
    let script = format!("cd {directory}; PATH={programs}:$PATH\n{commands}");
    Session::start(&["sh", "-c", &script].map(str::to_owned), "xterm")
}

#[test]
fn check_shows_a_prompt_after_the_steps_above_its_example() {
    let page = fs::read_to_string("docs/transcripts.md").unwrap();
    let (above, below) = page.split_once("## Get a prompt").unwrap();
    let steps: String = above.split("```").filter_map(|block| block.strip_prefix("sh\n")).collect();
    let example = indented_lines(below).join("\n");
    let with_line = below.split('`').find(|span| span.starts_with("--prompt=")).unwrap();

    for (option, line, result) in [("--prompt", 6, "deleteUser success"), (with_line, 3, "deleteUser failed")]
    {
        let home = Home::with(&[]);
        let commands = format!("{steps}{}", example.replace("--prompt", option));
        let mut session = shell(&home, &commands.replace("/tmp/", &format!("{}/", quoted(home.0.path()))));

        assert_has(
            &wait_for_handover(&mut session, PROMPT),
            &format!(":{line}: stopped before this command"),
        );
        enter(&mut session, "deleteUser CU alice", result);
    }
}

#[test]
fn a_script_continues_at_the_prompt() {
    let cluster = Cluster::populated(1);
    let home = Home::with(&[("changes.txt", "loginHSM CO admin password1\ncreateUser CU dave password1\n")]);
    let example = indented_lines(&fs::read_to_string("docs/scripts.md").unwrap()).join("\n");
    let mut session = shell(&home, &example.replace("CONFIG", &quoted(cluster.config())));

    wait_for_handover(&mut session, PROMPT);
    assert_has(&enter(&mut session, "deleteUser CU dave", PROMPT), "deleteUser success");
    assert_eq!(quit(&mut session), 0);
}

#[test]
fn a_password_that_one_hsm_has_missed_is_repaired() {
    let page = fs::read_to_string("docs/troubleshooting.md").unwrap();
    let [select, log_in, change, leave] = indented_lines(&page)[..] else { panic!("the steps have changed") };
    let partial_change = "#! setup listUsers\nserver 0\nloginHSM CO admin password1\n\
        changePswd CO admin password2\nlogoutHSM\nexit\n";
    let home = Home::with(&[("script", partial_change)]);
    let mut session = home.start("--dev 2 --yes -f script --prompt");
    wait_for_handover(&mut session, PROMPT);

    for (line, prompt) in [
        (select, "server1>"),
        (log_in, "password:"),
        ("password1", "server1>"),
        (change, "password:"),
        ("password2", "password:"),
        ("password2", CONFIRMATION),
        ("y", "server1>"),
        (leave, PROMPT),
    ] {
        enter(&mut session, line, prompt);
    }

    let logins = enter(&mut session, "loginHSM CO admin password2", PROMPT);
    assert_eq!(logins.matches("loginHSM success").count(), 2, "{logins}");
}
