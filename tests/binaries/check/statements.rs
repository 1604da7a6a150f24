//! What an author states: the shell commands of `#! shell`, and the spellings of `#! var`.

use testutils::process::run;

use super::page::{Page, assert_has, fenced};

const LOGIN: &str = "aws-cloudhsm>loginHSM CO admin password1\nloginHSM success on server 0(10.0.0.1)\n\
    loginHSM success on server 1(10.0.0.2)";

const SHELL: &str = "<!-- #! shell cd docker find -->\n<!-- #! shell read unset -->\n";

fn script(lines: &str) -> String {
    format!("<!-- #! run -->\n{}", fenced(lines))
}

#[test]
fn a_shell_command_is_left_out_once_it_is_marked_as_the_report_advises() {
    for line in [
        "cd /secret-place",
        "find . -name secret-place",
        "read -s -p 'secret-place: ' PIN",
        "docker exec -it secret-place \\\n  key_mgmt_util",
        "unset secret-place",
    ] {
        for text in [
            script(&format!("{line}\nlistUsers")),
            script(&format!("$ {line}\nlistUsers")),
            fenced(&format!("{line}\naws-cloudhsm>listUsers")),
        ] {
            let text = fenced(LOGIN) + &text;
            let unmarked = Page::with(&format!("{text}{SHELL}")).check(&[]);
            assert_has(&unmarked.stderr, "<!-- #! shell WORD --> marks a shell command");
            assert!(
                unmarked.code != Some(0) && !unmarked.stderr.contains("secret-place"),
                "{}",
                unmarked.stderr
            );
            let report = Page::with(&format!("{SHELL}{text}")).report(&["--strict"], 0);
            assert_has(&report, "ran 2 commands; left out 1 shell command\n");
        }
    }
}

#[test]
fn no_word_marks_output_or_a_line_that_concerns_the_tools() {
    for (text, code, message) in [
        (script("docker exec hsm cloudhsm-cli \\\n  user list"), 2, "`hsmd exec -- bash`"),
        (script("cd /tmp && export CLOUDHSM_PIN=a:b"), 2, "needs a shell"),
        (
            fenced("$ docker exec hsm cloudhsm-cli user list\nCommand: listUsers"),
            2,
            "this command does not run",
        ),
        (fenced(&format!("{LOGIN}\ncd /tmp")), 1, "-cd /tmp"),
        (fenced("cd C:\\\naws-cloudhsm>listUsers"), 0, "ran 1 command"),
        ("<!-- #! shell -->".to_owned(), 2, "the form is: #! shell WORD…"),
    ] {
        assert_has(&Page::with(&format!("{SHELL}{text}")).report(&[], code), message);
    }
    for word in ["deleteKey", "listUsers", "key", "exit", "cloudhsm-cli", "/opt/cloudhsm/bin/key_mgmt_util"] {
        assert_has(
            &Page::with(&format!("<!-- #! shell cd {word} -->")).report(&[], 2),
            "a tool or a command",
        );
    }
}

#[test]
fn a_declared_spelling_is_a_placeholder_in_input_and_output() {
    for (declared, written, updated) in [
        ("${NEW_USER}", "$NEW_USER", "${NEW_USER}"),
        ("$NEW_USER", "${NEW_USER}", "${NEW_USER}"),
        ("[new user]", "[new user]", "[new user]"),
        ("{{ new_user }}", "{{ new_user }}", "{{ new_user }}"),
    ] {
        let create = script(&format!(
            "$ cloudhsm-cli user create --username {written} --role admin --password a$NEW_USERS"
        ));
        let login = script("login --username admin --role admin --password password1");
        let delete = fenced(&format!(
            "{LOGIN}\naws-cloudhsm>deleteUser CO {written}\nDeleting user other(CO) on 2 nodes"
        ));
        let page = |create: &str| {
            Page::with(&format!("<!-- #! var {declared}=roberta -->\n{login}{create}{delete}"))
        };
        assert_has(&page(&create).report(&[], 2), "needs a shell");
        let page = page(&create.replace("a$NEW_USERS", "crypto123"));
        let before = page.text();
        assert!(!page.report(&["--update", "--strict"], 0).contains("roberta"));
        assert_eq!(page.text(), before.replace("other", updated));
        page.report(&["--strict", "--var", "new user=carol"], 0);
        let wrong = run(page.command().env("CLOUDHSM_VAR_NEW_USER", "admin"), "");
        assert_eq!(wrong.code, Some(1));
    }
}

#[test]
fn an_update_escapes_output_that_looks_like_a_spelling() {
    let page = Page::with(&format!(
        "<!-- #! setup loginHSM CU alice crypto123 -->\n<!-- #! setup genSymKey -t 31 -s 32 -l <label> -->\n{}\
         <!-- #! var [user]=alice -->\n",
        fenced("aws-cloudhsm>loginHSM CU [user] crypto123\naws-cloudhsm>getAttribute 6 3\nWrong.")
    ).replace("<label>", "[[\\]user]"));
    // The value counts from its directive on, but the spelling in the whole page.
    assert_has(&page.report(&[], 2), "<user> has no value");
    page.report(&["--update", "--var", "user=alice"], 0);
    page.report(&["--var", "user=alice"], 0);
}

#[test]
fn a_wildcard_is_no_spelling() {
    for name in ["[..]", "[=name]", "[\\]", "[caution]", "[sha256:00]", "$1", "{}"] {
        let report =
            Page::with(&format!("<!-- #! var {name}=secret123 -->\n{}", fenced(LOGIN))).report(&[], 2);
        assert!(report.contains("this spelling is a wildcard") && !report.contains("secret123"), "{report}");
    }
}
