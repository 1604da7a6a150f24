//! Questions about commands are put to a file's steps, and never to its output.

use std::fs;

use testutils::cluster::{CO_PASSWORD, Cluster};
use testutils::process::{console, run, utf8};

use super::page::{Page, assert_has, fenced};
use super::{Kept, check};

#[test]
fn a_line_of_help_is_no_login() {
    let with_pin = |arguments: &[&str], input: &str| {
        let variables = [("CLOUDHSM_ROLE", "crypto-user"), ("CLOUDHSM_PIN", "alice:crypto123")];
        run(console(arguments).envs(variables), input).with_code(0).stdout
    };
    let script =
        "#! cluster 2\n#! setup createUser CU alice crypto123\n#! tool cloudhsm-cli\nhelp\nkey list\n";
    let recorded = with_pin(&["record", "-"], script);
    assert_has(&recorded, "\"total_key_count\": 0");
    for text in [recorded.clone(), fenced(&recorded)] {
        with_pin(&["check", Kept::new(&text).path()], "");
    }
}

#[test]
fn a_directory_runs_a_page_whose_tool_fails_to_start() {
    let block = "#! cluster 1\n#! server 0 is down\nWRONG\nConnection to one of servers failed, exiting...";
    for (line, code) in [("Connection to server [..]", 0), ("Connected to server 'x'", 1)] {
        let page = Page::new(fenced(&block.replace("WRONG", line)));
        fs::write(page.0.path().join("script.md"), fenced("#! cluster 1\nlistUsers")).unwrap();
        let ended = check(&[utf8(page.0.path())]).with_code(code);
        assert_has(&ended.stdout, "page.md: ran 0 commands");
        assert_has(&ended.stderr, "script.md: skipped");
    }
}

#[test]
fn a_script_for_test_clusters_is_refused_before_its_first_command() {
    let cluster = Cluster::activated(1);
    let _daemon = cluster.run();
    let script = Kept::new(
        "loginHSM CO admin -env ADMIN\ncreateUser CU bob -env ADMIN\ny\n#! next user 9\nlistUsers\n",
    );
    for command in [&["check", "--update"][..], &["record"]] {
        let mut command = console(command);
        command.args(["--config", utf8(&cluster.config()), script.path()]).env("ADMIN", CO_PASSWORD);
        assert_has(&run(&mut command, "").with_code(2).stderr, ":4: `#! next` needs a test cluster");
        assert!(!cluster.play("listUsers\n").stdout.contains("bob"));
    }
}

#[test]
fn a_typed_name_does_not_show_a_failure() {
    for name in ["ERROR_bot", "failed", "different"] {
        let create =
            format!("aws-cloudhsm>createUser CU {name} crypto456\nCreating User {name}(CU) on 2 nodes\n...");
        let login = "aws-cloudhsm>loginHSM CO admin password1";
        Page::of(&[login, &create]).report(&[], 0);
        Page::of(&[login, &create, &create]).report(&[], 1);
        Page::of(&[login, &create, &format!("{create}\ncreateUser failed: HSM Error: [..]\n...")])
            .report(&[], 0);
    }
}
