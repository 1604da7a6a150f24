//! The lines of a page that are meant for a shell: the start of a tool, `sudo`, and logins by variables.

use super::page::{Page, assert_has, fenced};

fn script(lines: &str) -> String {
    format!("<!-- #! run -->\n{}", fenced(lines))
}

#[test]
fn a_line_that_starts_a_tool_is_no_output_and_selects_the_tool() {
    let above = fenced(
        "aws-cloudhsm>loginHSM CO admin password1\nloginHSM success on server 0(10.0.0.1)\nloginHSM success on server 1(10.0.0.2)",
    );
    for (start, prompt, command, output) in [
        ("/opt/cloudhsm/bin/key_mgmt_util", "Command:", "listUsers", "Number Of Users found 3"),
        (
            "./cloudhsm_mgmt_util /opt/cloudhsm/etc/cloudhsm_mgmt_util.cfg",
            "aws-cloudhsm>",
            "listUsers",
            "Number of users found:3",
        ),
        (
            "cloudhsm_mgmt_util.exe <configuration file>",
            "aws-cloudhsm>",
            "listUsers",
            "Number of users found:3",
        ),
        ("cloudhsm-cli interactive", "aws-cloudhsm >", "user list", "\"username\": \"alice\","),
    ] {
        for before in ["", "$ ", "sudo ", "$ sudo -u hsmuser "] {
            let shown = fenced(&format!("{before}{start}\n{prompt} {command}"));
            let scripted = script(&format!("key_mgmt_util\n{before}{start}\n{command}"));
            let output = fenced(&format!("...\n{output}\n..."));
            let page = Page::with(&format!("{above}{shown}{scripted}<!-- #! output -->\n{output}"));
            assert_has(
                &page.report(&[], 0),
                "ran 3 commands; left out 1 shell command\n1 transcript passed\n",
            );
        }
    }
    for line in [
        "key_mgmt_util singlecmd findKey",
        "cloudhsm_mgmt_util my.cfg < script.txt",
        "cloudhsm_mgmt_util --yes my.cfg",
    ] {
        assert_has(&Page::with(&script(line)).report(&[], 2), "needs a shell");
    }
}

#[test]
fn variables_give_single_commands_the_login_that_a_shell_would() {
    const ADMIN: &str = "CLOUDHSM_ROLE=admin CLOUDHSM_PIN=admin:password1";
    const DELETE: &str = "cloudhsm-cli user delete --username alice --role crypto-user";
    const GENERATE: &str = "cloudhsm-cli key generate-symmetric aes --label a --key-length-bytes 16";
    let alice = "$ export CLOUDHSM_ROLE=crypto-user\nexport CLOUDHSM_PIN=\"<user name>:<password>\"";
    let login = "login --username admin --role admin --password password1";
    for (blocks, code) in [
        (vec![format!("export {ADMIN}"), format!("sudo {DELETE}")], 0),
        (vec![format!("{ADMIN} {DELETE}")], 0),
        (vec![format!("sudo {} \\\n  {DELETE}", ADMIN.replace(' ', " \\\n  "))], 0),
        (
            vec![format!(
                "{alice}\n{GENERATE}\n{ADMIN} cloudhsm-cli user change-password --username admin --role admin --password password2\n{GENERATE}"
            )],
            0,
        ),
        // The session at the prompt and the single commands have separate logins.
        (
            vec![format!(
                "{login}\n{alice}\n{GENERATE}\nuser create --username bob --role admin --password password2"
            )],
            0,
        ),
        (vec![format!("export {ADMIN}\nuser delete --username alice --role crypto-user")], 1),
        (vec![format!("{ADMIN} cloudhsm-cli user list\n{DELETE}")], 1),
        (vec![format!("export {ADMIN}\nunset CLOUDHSM_PIN\n{DELETE}")], 1),
        (vec![format!("{ADMIN}x {DELETE}")], 1),
        (vec![format!("export CLOUDHSM_PIN=admin:$PASSWORD\n{DELETE}")], 2),
        (vec![format!("CLOUDHSM_PIN=\"$(cat pin)\" {DELETE}")], 2),
        (vec![format!("CLOUDHSM_PIN=admin:password1\nexport CLOUDHSM_PIN\n{DELETE}")], 2),
        (vec![format!("CLOUDHSM_CONFIG_FILENAME=other.cfg {DELETE}")], 2),
    ] {
        let values = "<!--\n#! var user name=alice\n#! var password=crypto123\n-->\n";
        let values = if blocks.concat().contains(alice) { values } else { "" };
        let page = Page::with(&blocks.iter().fold(values.to_owned(), |page, block| page + &script(block)));
        let report = page.report(&[], code);
        assert!(!report.contains("password1") && !report.contains("crypto123"), "{report}");
    }
    // One variable may come from the environment of `check`.
    let page = Page::with(&script(&format!("export CLOUDHSM_ROLE=admin\n{DELETE}")));
    testutils::process::run(page.command().env("CLOUDHSM_PIN", "admin:password1"), "").with_code(0);
}

#[test]
fn other_lines_for_a_shell_are_left_out() {
    let lines = "sudo service cloudhsm-client start\nexport PATH=$PATH:/opt/cloudhsm/bin\nsudo yum install \\\n  cloudhsm-cli";
    let page = Page::with(&script(&format!("{lines}\nlistUsers")));
    assert_has(&page.report(&[], 0), "ran 1 command; left out 3 shell commands");
    let page = Page::of(&[
        "aws-cloudhsm>listUsers\n...\n3 CU alice [..]",
        &format!("{lines}\naws-cloudhsm>listUsers"),
    ]);
    assert_has(&page.report(&[], 0), "ran 2 commands; left out 3 shell commands");
}

#[test]
fn a_line_of_several_words_answers_no_prompt_of_an_earlier_block() {
    let login = fenced("aws-cloudhsm > login --username alice --role crypto-user\nEnter password:");
    let above = format!("<!-- #! var password=crypto123 -->\n{login}");
    for stray in [script("set CLOUDHSM_ROLE= and logged\nkey list"), script("with command output")] {
        let report =
            Page::with(&format!("{above}{}", stray.replace("CLOUDHSM_ROLE=", "variables"))).report(&[], 1);
        assert_has(
            &report,
            "page.md:16: not played: it is no command of the three tools, and answers no prompt; output",
        );
        assert!(!report.contains("page.md:10:") && !report.contains("********"), "{report}");
    }
    Page::with(&format!("{login}{}", script("crypto123"))).report(&[], 0);
}

#[test]
fn a_variable_works_once_it_is_declared_as_the_error_says() {
    let block = script(
        "PW=\"$(cat pw.txt)\"\nexport CLOUDHSM_ROLE=crypto-user CLOUDHSM_PIN=alice:$PW\ncloudhsm-cli key list",
    );
    let page = |above| Page::with(&format!("<!-- #! shell PW= -->\n{above}\n{block}"));
    assert_has(&page("").report(&[], 2), "<!-- #! var $NAME=VALUE -->");
    page("<!-- #! var $PW=crypto123 -->").report(&["--strict"], 0);
}

#[test]
fn a_command_behind_the_consoles_configuration_is_not_taken_for_a_directory() {
    let page = |arguments| {
        let lines =
            format!("cloudhsm_mgmt_util {arguments}\nloginHSM CO admin password1\ndeleteUser CU alice");
        Page::with(&script(&lines))
    };
    for arguments in [
        "a.cfg synckey 6 1",
        "prod dr syncKy <handle> 1",
        "a.cfg sync 6 1",
        "prod remove CU bob",
        "a.cfg listusers",
        "prod listU",
        "prod QUIT",
        "prod findKey",
        "comparehsm",
        "a.cfg 'syncKey 6 1'",
        "a.cfg \"listUsers\"",
        "a.cfg sync $KEY $SERVER",
        "a.cfg synk <key handle> <server>",
        "a.cfg remove cu bob",
        "a.cfg user list",
    ] {
        assert_has(&page(arguments).report(&[], 2), "page.md:10: this line needs a shell");
    }
    for arguments in [
        "prod",
        "prod dr",
        "a.cfg dr",
        "p q r",
        "server1 server2",
        "prod 2024",
        "prod ./synckey",
        "1 2 3",
        "prod cluster dr",
        "'/srv/my server 1/a.cfg'",
        "<the server file>",
    ] {
        assert_has(&page(arguments).report(&[], 0), "ran 2 commands");
    }
}

#[test]
fn a_mark_leaves_out_any_line_but_a_step() {
    let marks = "<!-- #! shell sudo ssh export PW= -->\n";
    let shell = "ssh host key_mgmt_util < commands\nPW=x ./export.sh\nexport CLOUDHSM_CONFIG_FILENAME=other.cfg\n\
        sudo cloudhsm-cli --version";
    let steps = "export CLOUDHSM_ROLE=admin CLOUDHSM_PIN=admin:password1\n\
        sudo cloudhsm-cli user delete --username alice --role crypto-user";

    let page = Page::with(&format!("{marks}{}", script(&format!("{shell}\n{steps}"))));
    assert_has(&page.report(&[], 0), "ran 1 command; left out 4 shell commands");

    Page::with(&format!("{marks}{}", script("listUsers\nsudo cloudhsm-cli user lst"))).report(&[], 1);
}
