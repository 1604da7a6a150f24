//! The hints of a report name the edit that makes the page pass.

use std::fs;

use testutils::environment::clean_command;
use testutils::process::{run, utf8};

use super::page::{HEAD, Page, assert_has, fenced};
use super::{Kept, check};
use crate::hints::followed_hints::between;

const KEYS: &str = "Command: loginHSM -u CU -s alice -p crypto123";

#[test]
fn another_handle_or_user_id_is_chosen_by_the_directive_that_the_hint_names() {
    let generate = fenced(&format!(
        "{KEYS}\nCommand: genSymKey -t 31 -s 32 -l a\n...\nSymmetric Key Created. Key Handle: 262177\n..."
    ));
    let create = fenced("aws-cloudhsm>loginHSM CO admin password1\naws-cloudhsm>createUser CU bob crypto456");
    let share = fenced("aws-cloudhsm>loginHSM CU alice crypto123\naws-cloudhsm>shareKey 262177 9 1");
    let page = |above: &str| Page::with(&format!("{above}\n{generate}{create}{share}"));
    let report = page("").report(&[], 1);
    assert_has(&report, "page.md:11: hint: the new key has another handle; <!-- #! next key HANDLE -->");
    assert_eq!(report.matches("hint:").count(), 1, "{report}");
    assert_has(&page("<!-- #! next key 262177 -->").report(&[], 1), "<!-- #! next user ID -->");
    page("<!-- #! next key 262177 -->\n<!-- #! next user 9 -->").report(&[], 0);
}

#[test]
fn both_hints_at_a_handle_have_the_form_for_a_key_pair() {
    let generate = "genECCKeyPair -i 2 -l pair";
    let in_setup = format!("<!--\n#! setup loginHSM CU alice crypto123\n#! setup {generate}\n-->\n");
    let in_block = fenced(&format!(
        "{KEYS}\nCommand: {generate}\n...\nCfm3GenerateKeyPair: public key handle: 262176 private key handle: 262177\n..."
    ));
    // Only the private key can be shared.
    let share = fenced("aws-cloudhsm>loginHSM CU alice crypto123\naws-cloudhsm>shareKey 262177 4 1");

    for (generation, hint) in [(in_setup, "generate it in a setup"), (in_block, "has another handle")] {
        let page = |directive: &str| {
            Page::with(&format!(
                "<!-- #! setup createUser CU bob crypto456 -->\n{directive}\n{generation}{share}"
            ))
        };
        let report = page("").report(&[], 1);

        let (_, form) = between(&report, hint, "\n").split_once("for a key pair, write ").unwrap();
        page(&form.replace("PUBLIC_HANDLE", "262176").replace("PRIVATE_HANDLE", "262177")).report(&[], 0);
    }
}

#[test]
fn a_refused_sharing_gets_the_hint_at_the_user_id_only_if_that_id_is_the_cause() {
    // The public key is 262177, and the private key is 6. alice has the ID 3, and bob has 4.
    let keys = "<!--\n#! setup createUser CU bob crypto456\n#! setup loginHSM CU alice crypto123\n\
        #! next key 262177\n#! setup genECCKeyPair -i 2 -l pair\n-->\n";
    for (arguments, has_hint) in [
        ("262177 4 1", false),
        ("262177 9 1", false),
        ("6 alice 1", false),
        ("6 4,9 1", true),
        ("6 3 1", true),
        ("6 4 0", true),
    ] {
        let share = format!("aws-cloudhsm>loginHSM CU alice crypto123\naws-cloudhsm>shareKey {arguments}");
        let report = Page::with(&format!("{keys}{}", fenced(&share))).report(&[], 1);
        assert_has(&report, "Invalid input data");
        assert_eq!(report.contains("#! next user ID"), has_hint, "{report}");
    }
}

#[test]
fn an_excerpt_that_ends_early_is_told_so_and_loses_no_line() {
    // An update adds the missing lines, unless it would also remove a shown one.
    for (shown, code) in [
        ("Users on server 0(10.0.0.1):", 0),
        ("...\n1 CO admin [..]", 1),
        ("...\nUsers on server 1(10.0.0.2):\n", 0),
    ] {
        let page = Page::of(&[&format!("aws-cloudhsm>listUsers\n{shown}")]);
        let report = page.report(&[], 1);
        assert_has(&report, "end the excerpt with a line `...`");
        assert!(!report.contains("\n-"), "{report}");
        page.report(&["--update"], code);
        assert_has(&page.text(), shown);
        Page::of(&[&format!("aws-cloudhsm>listUsers\n{shown}\n...")]).report(&[], 0);
    }
    assert!(!Page::of(&["aws-cloudhsm>listUsers\n...\nWrong."]).report(&[], 1).contains("hint"));
}

#[test]
fn a_failed_directive_names_the_first_unexpected_failure_with_its_hint() {
    let expected = "aws-cloudhsm>getKeyInfo\n...\ngetKeyInfo failed[..]\n...";
    let failing =
        fenced(&format!("{expected}\naws-cloudhsm>deleteUser CU alice\naws-cloudhsm>deleteUser CU bob"));
    let directive = "<!-- #! setup createUser CU alice crypto123 -->\n";
    let report =
        Page::with(&format!("{failing}{directive}{}", fenced("aws-cloudhsm>listUsers"))).report(&[], 2);
    assert_has(&report, "\nBefore that, line 13: deleteUser failed");
    assert_has(&report, "\nline 13: hint: if the page leaves the login to its reader");
}

#[test]
fn an_mdx_page_is_advised_to_use_its_own_comments() {
    let page = Page::with(&fenced("Command: listUsers"));
    let cluster = "{/* #! cluster 1 */}\n";
    for (name, head, lost) in [("a.mdx", cluster, "listUsers"), ("b.mdx", "", "ls"), ("c.mdx", cluster, "ls")]
    {
        fs::write(page.0.path().join(name), format!("{head}{}{}", fenced(lost), fenced("Command: findKey")))
            .unwrap();
    }
    let report = check(&[utf8(page.0.path())]).stderr;
    for advice in ["{/* #! run */} or {/* #! skip */}", "{/* #! run loginHSM", "{/* #! cluster N */}"] {
        assert_has(&report, advice);
    }
    assert!(!report.contains("-->"), "{report}");
}

#[test]
fn a_strict_search_passes_over_side_files_and_pages_without_a_cluster() {
    let page = Page::with(&fenced("Command: listUsers"));
    let path = |name: &str| page.0.path().join(name);
    fs::write(path("._page.transcript"), [0, 5, 22, 7, 255]).unwrap();
    fs::write(path("._page.md"), HEAD).unwrap();
    fs::write(path("notes.md"), fenced("listUsers\nCommand: listUsers")).unwrap();
    std::os::unix::fs::symlink("ops@host.1", path(".#page.transcript")).unwrap();
    let ended = check(&["--strict", utf8(page.0.path())]).with_code(0);
    assert!(
        ended.stderr.lines().count() == 1 && ended.stderr.contains("notes.md: skipped"),
        "{}",
        ended.stderr
    );
}

#[test]
fn a_low_soft_limit_on_open_files_is_raised() {
    let page = Page::with(&fenced("Command: listUsers"));
    let mut shell = clean_command("sh");
    shell.args(["-c", "ulimit -Sn 24 && exec \"$0\" check --jobs 4 page.md page.md page.md page.md"]);
    run(shell.arg(env!("CARGO_BIN_EXE_cloudhsm_mgmt_util")).current_dir(page.0.path()), "").with_code(0);
}

#[test]
fn a_file_whose_activation_fails_is_not_told_to_add_one() {
    let login = "aws-cloudhsm>loginHSM CO admin -env UNSET\nloginHSM success on server 0(127.0.1.1)\n";
    let activation =
        "aws-cloudhsm>loginHSM PRECO admin password\naws-cloudhsm>changePswd PRECO admin -env UNSET\n";
    for (text, has_hint) in [
        (format!("{activation}{login}"), false),
        (format!("{activation}{}", login.replace("-env UNSET", "officer123")), false),
        (
            format!("aws-cloudhsm > cluster activate --password short\n#! tool cloudhsm_mgmt_util\n{login}"),
            false,
        ),
        (format!("{login}aws-cloudhsm>changePswd CU alice -env UNSET\n"), true),
    ] {
        let stderr = check(&["--dev", "1", Kept::new(&text).path()]).with_code(1).stderr;
        assert_eq!(stderr.contains("this directive activates it"), has_hint, "{text}{stderr}");
    }
}

#[test]
fn a_transcript_with_commands_below_quit_is_told_how_to_start_a_second_session() {
    const QUIT: &str = "aws-cloudhsm>quit\ndisconnecting from servers, please wait...\n";
    for (above, below, tool) in [
        (QUIT, "aws-cloudhsm>listUsers\n", "cloudhsm_mgmt_util"),
        (QUIT, "aws-cloudhsm > user list\n", "cloudhsm-cli"),
        ("Command: exit\n", "Command: listUsers\n", "key_mgmt_util"),
    ] {
        let update = |start: &str| {
            check(&["--dev", "1", "--update", Kept::new(&format!("{above}{start}{below}{below}")).path()])
        };

        let log = update("").with_code(1).stderr;

        let line = above.lines().count() + 1;
        assert_has(&log, &format!(":{line}: hint: the session has ended; a line `#! tool {tool}` above"));
        assert_eq!(log.matches("#! tool").count(), 1, "{log}");
        update(&format!("#! tool {tool}\n")).with_code(0);
    }
}
