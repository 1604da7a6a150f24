//! What a page may leave to its reader, and the comments that supply it.

use testutils::process::run;

use super::page::{Page, assert_has, fenced};

const ADMIN: &str = "<!-- #! run loginHSM CO admin password1 -->\n";

fn script(lines: &str) -> String {
    format!("<!-- #! run -->\n{}", fenced(lines))
}

fn output(lines: &str) -> String {
    format!("<!-- #! output -->\n{}", fenced(lines))
}

fn users(count: usize) -> String {
    fenced(&format!("aws-cloudhsm>listUsers\n…\nNumber of users found:{count}\n…"))
}

#[test]
fn a_hidden_line_is_typed_into_the_session_and_must_succeed() {
    let create = fenced("aws-cloudhsm>createUser CU bob crypto456");
    Page::with(&create).report(&[], 1);
    Page::with(&format!("{ADMIN}{create}{}", users(4))).report(&[], 0);
    let in_server_mode = "<!-- #! run server 1 -->\n```\nserver1>listUsers\n```\n<!-- #! run exit -->\n";
    Page::with(&format!("{in_server_mode}{}", users(3))).report(&[], 0);
    let page = Page::with(&format!("<!-- #! run loginHSM CU alice secret123 -->\n{}", users(9)));
    let before = page.text();
    for options in [&[][..], &["--update", "--accept-failures"]] {
        let report = page.report(options, 1);
        assert_has(&report, "page.md:8: loginHSM failed");
        assert!(!report.contains("secret123") && page.text() == before, "{report}");
    }
    Page::with(&format!("{ADMIN}{}<!-- #! run B -->", fenced("aws-cloudhsm>deleteUser CU nobody")))
        .report(&[], 1);
}

#[test]
fn a_block_without_prompts_runs_as_a_script() {
    for (lines, count) in [
        (
            "loginHSM CO admin -hpswd\npassword1\n\n# Then:\ncreateUser CU bob -hpswd\n#secret12\n#secret12\ny",
            4,
        ),
        ("loginHSM CO admin password1\ncreateUser CU bob crypto456\nn\ndeleteUser CU alice\ny", 2),
        ("loginHSM CO admin password1\n#! server 1 is down\ndeleteUser CU alice\n#! server 1 is back\nR", 2),
        (
            "$ /opt/cloudhsm/bin/cloudhsm-cli interactive\nlogin --username admin --role admin\npassword1\n\
             $ cloudhsm-cli user create --username bob \\\n  --role crypto-user --password 'a|b;c$d12'\nquit",
            4,
        ),
        ("loginHSM -u CU -s alice -p crypto123\ngenSymKey -t 31 -s 32 -l a\nlistUsers\nfindKey\nexit", 3),
    ] {
        Page::with(&format!("{}{}", script(lines), users(count))).report(&[], 0);
    }
    for (lines, code, message) in [
        ("deleteUser CU alice", 1, "page.md:10: deleteUser failed"),
        ("listUsers\nlistUsrs now", 1, "page.md:11: not played: it is no command"),
        ("cloudhsm-cli user list | jq .", 2, "page.md:10: this line needs a shell"),
        ("listUsrs", 2, "page.md:10: not played: it is no command"),
        (
            "$ cloudhsm-cli \\\n  login --username admin --role admin",
            2,
            "page.md:11: a login by a single command",
        ),
        ("$ configure -m", 2, "page.md:10: this line needs a shell"),
        (
            "$ cloudhsm-cli login --username admin --role admin",
            2,
            "page.md:10: a login by a single command would not last",
        ),
    ] {
        assert_has(&Page::with(&script(lines)).report(&[], code), message);
    }
    assert_has(
        &Page::with(&format!("{}<!-- #! run -->", users(3))).report(&[], 2),
        "`#! run` needs a code block",
    );
}

#[test]
fn output_in_a_block_of_its_own_is_compared_or_warned_of() {
    let command = fenced("aws-cloudhsm>listUsers");
    let shown = |count| format!("Users on server 0(10.0.0.1):\nNumber of users found:{count}\n…");
    Page::with(&format!("{command}{}{}", output(&shown(3)), output("Users on server 1(10.0.0.2):\n…")))
        .report(&[], 0);
    assert_has(
        &Page::with(&format!("{command}{}", output(&shown(99)))).report(&[], 1),
        "-Number of users found:99",
    );
    Page::with(&format!("{command}<!-- #! clock +1 day -->\n{}{command}", output(&shown(3)))).report(&[], 0);
    let quit =
        fenced("aws-cloudhsm>listUsers\naws-cloudhsm>quit\ndisconnecting from servers, please wait...");
    Page::with(&format!("{quit}{}", output(&shown(99)))).report(&[], 1);
    let warned = Page::with(&format!("{command}{}", fenced(&shown(99)))).report(&[], 2);
    assert_has(&warned, "page.md:12: warning: this block looks like output");
    let other = Page::with(&format!("{command}{}", fenced("make install"))).report(&[], 0);
    assert!(!other.contains("warning"), "{other}");
    assert_has(&Page::with(&output("text")).report(&[], 2), "there is none above it");
}

#[test]
fn a_page_gives_its_placeholders_values() {
    let login = fenced("aws-cloudhsm>loginHSM CU alice <Old-Password>");
    let change = fenced("aws-cloudhsm>changePswd CU alice <new password>\naws-cloudhsm>logoutHSM");
    let page = Page::with(&format!(
        "<!-- #! var old password=crypto123 -->\n<!-- #! var new password=secret123 -->\n{login}{change}\
         <!-- #! var old password=secret123 -->\n{login}"
    ));
    page.report(&[], 0);
    let report = page.report(&["--var", "new password=another1"], 1);
    assert!(!report.contains("secret123") && !report.contains("crypto123"), "{report}");
    run(page.command().env("CLOUDHSM_VAR_OLD_PASSWORD", "crypto123"), "").with_code(1);
    let listing = fenced("aws-cloudhsm>findAllKeys 0 0 </path/to/file>\n#! file keys.txt\n…");
    Page::with(&format!("{ADMIN}<!-- #! var /path/to/file=keys.txt -->\n{listing}")).report(&[], 0);
    Page::with(&format!("{ADMIN}{listing}")).report(&[], 1);
    assert_has(
        &Page::with(&format!("<!-- #! var secret123 -->\n{listing}")).report(&[], 2),
        "#! var NAME=VALUE",
    );
}

#[test]
fn cloudhsm_cli_takes_a_password_and_a_quoted_value_letter_for_letter() {
    let login = "aws-cloudhsm > login --username admin --role admin --password password1";
    let proof = "aws-cloudhsm>loginHSM CU bob <secret>";
    for argument in [
        "--password <secret>",
        "--password=<secret>",
        "--password '<secret>'",
        "--password \\\n  \"<secret>\"",
    ] {
        let create = format!("aws-cloudhsm > user create --username bob --role crypto-user {argument}");
        for value in ["ab\\cd1234", "it's-\"mine\""] {
            Page::of(&[login, &create, proof]).report(&["--var", &format!("secret={value}")], 0);
        }
    }
    // Other values are still split into words.
    Page::of(&["aws-cloudhsm > user <rest>"]).report(&["--var", "rest=list --allow-unreachable"], 0);
}

#[test]
fn a_password_prompt_is_answered_from_the_environment_or_the_page() {
    for login in [
        "aws-cloudhsm>loginHSM CU alice -hpswd\n Enter password:",
        "Command: loginHSM -u CU -s alice -hpswd\nEnter password: *****",
        "aws-cloudhsm > login --role crypto-user \\\n  --username alice\nEnter password:\nEnter password:",
        "aws-cloudhsm > login --username alice --role crypto-user",
    ] {
        let page = Page::of(&[login]);
        let with_pin = |pin| run(page.command().env("CLOUDHSM_PIN", pin), "");
        with_pin("alice:crypto123").with_code(0);
        assert!(!with_pin("alice:wrong1234").with_code(1).stdout.contains("wrong1234"));
        let unanswered = with_pin("bob:crypto123");
        assert!(
            unanswered.code != Some(0) && unanswered.stderr.contains("page.md:"),
            "{}",
            unanswered.stderr
        );
        assert_has(&unanswered.stderr, "CLOUDHSM_PIN=NAME:PASSWORD");
        Page::with(&format!("<!-- #! var password=crypto123 -->\n{}", fenced(login))).report(&[], 0);
    }
}

#[test]
fn the_variations_of_aws_pass_and_real_differences_do_not() {
    let node = |number, end| format!("Node id {number} and err state 0x00000000 : HSM Return: {end}");
    let nodes = |lines: &[String]| {
        format!(
            "Command: loginHSM -u CU -s alice -p crypto123\n…\nCluster Error Status\n{}",
            lines.join("\n")
        )
    };
    for (block, code) in [
        ("aws-cloudhsm > help user list\n…\nUsage: [..]user list[..]\n…".to_owned(), 0),
        ("aws-cloudhsm > help listUsers".to_owned(), 0),
        ("aws-cloudhsm > user \\ \nlist\n{\n…".to_owned(), 0),
        ("aws-cloudhsm>listUsers\n…\n1 PCO admin NO 0 NO\n…".to_owned(), 0),
        ("aws-cloudhsm>listUsers\n…\n3 PCO alice NO 0 NO\n…".to_owned(), 1),
        ("Command: listUsers\n…\n1 1 PCO admin NO 0 NO\n…".to_owned(), 0),
        ("aws-cloudhsm>deleteUser CU nobody\n…\nhint: ask for help if this failed".to_owned(), 1),
        (nodes(&[node(7, "SUCCESS"), node(0, "SUCCESS")]), 0),
        (nodes(&[node(1, "SUCCESS")]), 1),
        (nodes(&[node(1, "SUCCESS"), node(0, "FAILURE")]), 1),
    ] {
        Page::of(&[&block]).report(&[], code);
    }
}

#[test]
fn a_wrong_prompt_and_a_shell_command_are_explained() {
    let report =
        |line: &str| Page::of(&[&format!("aws-cloudhsm> server 0\naws-cloudhsm> {line}")]).report(&[], 1);
    assert_has(
        &report("listUsers"),
        "page.md:10: the prompt here is server0>; write that, or add the command `exit` above",
    );
    let sync = report("syncKey 6 1");
    assert!(sync.contains("the prompt here is server0>") && !sync.contains("exit"), "{sync}");
    let path = Page::of(&["aws-cloudhsm> /opt/cloudhsm/bin/key_mgmt_util"]).report(&[], 1);
    assert_has(&path, "page.md:9: this is a shell command");
}

#[test]
fn no_diff_shows_a_password_that_stands_on_a_line_of_its_own() {
    let stale = fenced("aws-cloudhsm>server 0\nstale");
    let login = "login --username admin --role admin --password \\";
    for text in [
        fenced(&format!("aws-cloudhsm > {login}\n    secret123\nstale")),
        fenced(&format!("aws-cloudhsm > {login}\n> secret123\nstale")),
        fenced("aws-cloudhsm>loginHSM CO admin -hpswd\nsecret123\nstale"),
        format!("{}Use **`secret123`**!\n{stale}", fenced("aws-cloudhsm>loginHSM CO admin secret123")),
        format!("<!-- #! run loginHSM CO admin -hpswd -->\n<!-- #! run secret 123 -->\n{stale}"),
        "<!-- #! run -->\n    loginHSM CO admin -hpswd\n    secret 123\n<!-- #! output -->\n    stale"
            .to_owned(),
    ] {
        let report = Page::with(&text).report(&[], 1);
        assert!(report.contains("********") && !report.contains("123"), "{report}");
    }
}
