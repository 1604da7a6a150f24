//! Runbooks in Markdown, and transcripts with text around them.

use std::fs;

use proptest::collection::vec;
use proptest::sample::select;
use proptest::test_runner::Config;
use testutils::cluster::{CO_PASSWORD, Cluster};
use testutils::process::{console, run, utf8};

use super::page::{HEAD, Page};
use super::{Kept, check};

#[test]
fn the_ceremony_passes_and_needs_both_officers() {
    let values = [
        "--var=first password=officer1pw",
        "--var=second-password=another2pw",
        "--var=USER_PASSWORD=crypto999",
    ];
    let text = fs::read_to_string("examples/quorum/ceremony.md").unwrap();
    let account = Page::new(&text).check(&values).with_code(0).stdout;
    assert!(account.contains("ran 14 commands; left out 1 block without a prompt\n"), "{account}");
    for (step, changed, code, reason) in [
        ("aws-cloudhsm> approveToken second.txt", "", 1, "createUser failed"),
        // Without a quorum there is no token to sign.
        ("setMValue 3 2", "setMValue 4 2", 2, "getToken failed"),
    ] {
        let ended = Page::new(text.replace(step, changed)).check(&values).with_code(code);
        assert!(ended.stderr.contains(reason), "{}", ended.stderr);
        assert!(!(ended.stdout + &ended.stderr).contains("officer1pw"));
    }
}

/// The steps of all three tools. Each has a piece of its output, and a stale version of that piece.
const STEPS: [(&str, &str, &str); 4] = [
    ("aws-cloudhsm> listUsers\n…\nNumber of users found:3\n...", "found:3", "found:9"),
    (
        "aws-cloudhsm>loginHSM CU alice crypto123\nloginHSM success on server 0(10.0.0.7)\n…",
        "0(10.0.0.7)",
        "5(127.0.1.1)",
    ),
    ("Command: listUsers\n…\n\tNumber Of Users found 3\n…", "found 3", "found 9"),
    ("aws-cloudhsm > user list\n{\n  \"error_code\": 0,\n...", "code\": 0", "code\": 7"),
];

/// The text above a block, its margin, and whether it has fences.
const CONTAINERS: [(&str, &str, bool); 6] = [
    ("Run:\n\n", "", true),
    ("Run:\n\n", "    ", false),
    ("Run:\n\n", "\t", false),
    ("1. Run:\n\n", "   ", true),
    ("* Run:\n  * Here:\n\n", "        ", false),
    ("> Run:\n>\n", "> ", true),
];

proptest::proptest! {
    #![proptest_config(Config { cases: 12, max_shrink_iters: 10, failure_persistence: None, ..Config::default() })]

    #[test]
    fn an_update_changes_stale_output_and_no_other_byte(
        blocks in vec((select(&STEPS), select(&CONTAINERS)), 1..5),
        ending in select(&["\n", "\r\n"]),
        last in select(&["", "The end.", "\n\n \n"]),
        is_utf16 in proptest::bool::ANY,
    ) {
        let [good, stale] = [false, true].map(|is_stale| {
            let mut text = HEAD.to_owned();
            for ((step, right, wrong), (above, margin, is_fenced)) in &blocks {
                let step = step.replace(right, if is_stale { wrong } else { right });
                let step = if *is_fenced { format!("~~~console\n{step}\n~~~") } else { step };
                let block: String = step.lines().map(|line| format!("{margin}{line}\n")).collect();
                text += &format!("{above}{block}\nProse with `aws-cloudhsm>quit`.  \n\n```sh\ntouch made\n```\n\n");
            }
            (text + last).replace('\n', ending)
        });
        let encoded = |text: &str| match is_utf16 {
            true => format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect(),
            false => text.as_bytes().to_vec(),
        };
        Page::new(encoded(&good)).check(&[]).with_code(0);
        let page = Page::new(encoded(&stale));
        page.check(&[]).with_code(1);
        page.check(&["--update"]).with_code(0);
        assert_eq!(page.read(), encoded(&good.replace("10.0.0.7", "127.0.1.1")));
        assert!(!page.0.path().join("made").exists());
    }
}

#[test]
fn a_command_must_succeed_unless_its_failure_is_shown() {
    let login = "aws-cloudhsm>loginHSM CO admin password1";
    for (block, code) in [
        ("aws-cloudhsm>createUser CU bob crypto456", 0),
        ("aws-cloudhsm>createUser CU bob crypto456\nDo you want to continue(y/n)?", 0),
        ("aws-cloudhsm>createUser CU bob crypto456\nDo you want to continue(y/n)? n", 0),
        ("aws-cloudhsm>createUser CU bob crypto456\nCreating User bob(CU) on 2 nodes", 0),
        (
            "aws-cloudhsm>createUser CU bob crypto456\nCreating User bob(CU) on 2 nodes\ncreateUser success on server 0(a)",
            1,
        ),
        ("aws-cloudhsm>createUser CU alice crypto456\nCreating User alice(CU) on 2 nodes", 1),
        ("aws-cloudhsm>createUser CU alice crypto456\n[caution]\nDo you want to continue(y/n)?", 1),
        ("aws-cloudhsm > createUser CU bob crypto456\nCreating User bob(CU) on 2 nodes\n…", 0),
        ("aws-cloudhsm>createUser CU alice crypto456", 1),
        ("aws-cloudhsm>createUser CU alice crypto456\nCreating User alice(CU) on 2 nodes\n…", 1),
        ("aws-cloudhsm>createUser CU alice crypto456\n…\ncreateUser failed[..]\n…", 0),
        ("aws-cloudhsm>createUser CU bob crypto456\n…\ncreateUser failed[..]\n…", 1),
        ("aws-cloudhsm>createUser CU no-name crypto456\n…", 1),
        ("aws-cloudhsm>getHSMInfo --all", 1),
        ("aws-cloudhsm>server 0\naws-cloudhsm>listUsers", 1),
        ("Command: genSymKey -t 31 -s 32 -l kek", 1),
        ("aws-cloudhsm > key list", 1),
        ("#! file nowhere.pem", 1),
    ] {
        let page = Page::of(&[login, block]);
        let ended = page.check(&[]);
        assert_eq!(ended.code, Some(code), "{block}\n{}{}", ended.stdout, ended.stderr);
    }
    let page = Page::of(&["aws-cloudhsm>deleteUser CU alice"]);
    let before = page.text();
    assert!(page.check(&[]).with_code(1).stderr.starts_with("page.md:9: deleteUser failed"));
    page.check(&["--update"]).with_code(1);
    assert_eq!(page.text(), before);
    page.check(&["--update", "--accept-failures"]).with_code(0);
    assert!(page.text().ends_with("\n```\n\nNext:\n\n") && page.text().contains("deleteUser failed"));
    page.check(&[]).with_code(0);
}

#[test]
fn a_session_lasts_until_the_page_ends_it() {
    let keys = "Command: loginHSM -u CU -s alice -p crypto123\nCommand: genSymKey -t 31 -s 32 -l brief -sess";
    let login = "aws-cloudhsm>loginHSM CO admin password1";
    let both =
        "Command: findKey\n…\nTotal number of keys present 1\n…\naws-cloudhsm>createUser CU bob crypto456";
    Page::of(&[keys, login, both]).check(&[]).with_code(0);
    let banner = "$ cloudhsm_mgmt_util my.cfg\nConnecting to the server(s), it may take time\n…\naws-cloudhsm>listUsers";
    Page::of(&[banner, keys, login, both]).check(&[]).with_code(0);
    for end in ["aws-cloudhsm>quit", "Command: exit", "#! tool cloudhsm_mgmt_util", banner] {
        Page::of(&[keys, login, end, both]).check(&[]).with_code(1);
    }
}

#[test]
fn placeholders_get_values_that_no_report_and_no_update_shows() {
    let create =
        "aws-cloudhsm>createUser CU <new user> <Admin Password>\nCreating User nobody(CU) on 2 nodes\n…";
    let page = Page::of(&["aws-cloudhsm>loginHSM CO admin <admin password>", create]);
    let missing = page.check(&["--var", "new user=bob"]).with_code(2).stderr;
    assert!(
        missing.contains("page.md:9: <admin password> has no value") && missing.lines().count() == 1,
        "{missing}"
    );
    assert!(!page.check(&["--var", "admin password secret123"]).with_code(2).stderr.contains("secret123"));
    let report = Kept::new("");
    let with = |password: &str, options: &[&str]| {
        let mut check = console(&["check", "page.md", "--var", "new user=bob", "--junit", report.path()]);
        let ended = run(
            check.args(options).env("CLOUDHSM_VAR_ADMIN_PASSWORD", password).current_dir(page.0.path()),
            "",
        );
        let shown = format!("{}{}{}{}", ended.stdout, ended.stderr, report.read(), page.text());
        assert!(!password.split(' ').any(|word| shown.contains(word)) && !shown.contains("bob"), "{shown}");
        ended
    };
    with("wrong123", &[]).with_code(1);
    with("two_words as_password", &[]).with_code(1);
    let diff = with("password1", &["--update"]).with_code(0).stdout;
    assert!(diff.contains("page.md:15: aws-cloudhsm>createUser CU <new user> ********\n"), "{diff}");
    assert!(page.text().contains("\nCreating User <new user>(CU) on 2 nodes\n…\n"), "{}", page.text());
    with("password1", &[]).with_code(0);
}

#[test]
fn blocks_that_do_not_run_are_named_and_a_readme_is_no_test() {
    let blocks =
        "```sh\ncloudhsm_mgmt_util --dev\n```\n\n<!-- #! skip -->\n```\naws-cloudhsm>nonsense\n```\n";
    let page = Page::new(format!("{HEAD}{blocks}"));
    let ended = page.check(&["--update", "--verbose"]).with_code(1);
    let account = "page.md: ran 0 commands; left out 1 block without a prompt, 1 skipped part\n\
        page.md:8: left out: a block without a prompt (sh)\npage.md:13: left out: skipped\n";
    assert!(ended.stdout.starts_with(account), "{}", ended.stdout);
    assert!(ended.stderr.contains("it runs no command") && page.text() == format!("{HEAD}{blocks}"));
    let page = Page::of(&["aws-cloudhsm>listUsers"]);
    fs::write(page.0.path().join("README.md"), "```\naws-cloudhsm>nonsense\n```\n").unwrap();
    assert!(
        check(&["--dev", "1", utf8(page.0.path())]).with_code(0).stdout.ends_with("\n1 transcript passed\n")
    );
    // The content tells a page from a transcript, whatever the name.
    let unnamed = Kept::new(&page.text());
    assert!(check(&["--update", unnamed.path()]).with_code(0).stdout.contains("ran 1 command;"));
    Page::new("#! cluster 1\naws-cloudhsm>listUsers\n").check(&[]).with_code(1);
    Page::new("Text\n".repeat(2_000_001)).check(&[]).with_code(2);
}

#[test]
fn another_cluster_is_changed_only_if_it_is_disposable() {
    let cluster = Cluster::activated(1);
    let _daemon = cluster.run();
    let block =
        format!("aws-cloudhsm>loginHSM CO admin {CO_PASSWORD}\naws-cloudhsm>createUser CU bob crypto456");
    let declined = "aws-cloudhsm>createUser CU carol crypto789\nDo you want to continue(y/n)?n";
    let page = Page::new(format!("```\n{block}\n{declined}\n```\n"));
    let config = cluster.config();
    let has = |name| cluster.play("listUsers\n").stdout.contains(name);
    page.check(&["--config", utf8(&config), "--yes"]).with_code(2);
    assert!(!has("bob"));
    page.check(&["--config", utf8(&config), "--disposable"]).with_code(0);
    assert!(has("bob") && !has("carol"));
}

#[test]
fn a_transcript_of_any_tool_may_be_indented_and_have_text_around_it() {
    let setup = "#! cluster 1\n#! setup createUser CU alice crypto123\n#! setup loginHSM CU alice crypto123\n\
        #! setup genSymKey -t 31 -s 32 -l kek\n";
    for script in [
        "loginHSM CU alice crypto123\nsetAttribute 6 260\n0\ny\nlistUsers\nquit\n",
        "loginHSM -u CU -s alice -p crypto123\nlistUsers\nexit\n",
        "user list\nquit\n",
    ] {
        let recorded = run(&mut console(&["record", "--accept-failures", "-"]), &format!("{setup}{script}"))
            .with_code(0)
            .stdout;
        for margin in ["", "    ", "\t"] {
            let session: String =
                recorded.replace('\t', "        ").lines().map(|it| format!("{margin}{it}\n")).collect();
            let text = format!(
                "Dear all,\n\n# Monday\nthis is what we ran:\n$ the tool\n{session}\nThat was it.\n$ exit\n"
            );
            check(&[Kept::new(&text).path()]).with_code(0);
            let stale = Kept::new(&text.replace("app_user", "app_usr"));
            check(&[stale.path()]).with_code(1);
            check(&["--update", stale.path()]).with_code(0);
            let words = |text: &str| -> Vec<String> {
                text.lines()
                    .map(|it| it.starts_with(margin).to_string() + &it.replace([' ', '\t'], ""))
                    .collect()
            };
            assert_eq!(words(&stale.read()), words(&text));
        }
    }
    let forgotten = Kept::new("Run this:\nlistUsers\naws-cloudhsm>info server 0\n");
    assert!(
        check(&["--dev", "1", forgotten.path()]).with_code(1).stderr.contains(":2: not played, as it lacks")
    );
}

#[test]
fn an_update_loses_no_text_between_two_commands() {
    let steps = "#! cluster 1\n\n    aws-cloudhsm>server 0\n\nThen leave:\n\n    server0>exit\n";
    let indented = Kept::new(steps);
    check(&["--update", indented.path()]).with_code(0);
    assert_eq!(indented.read(), steps.replace("server 0\n", "server 0\n    Server is in 'E2' mode...\n"));
    let bare = Page::new(steps.replace("    ", ""));
    assert!(bare.check(&["--update"]).with_code(1).stderr.contains("prose could be lost"));
    assert_eq!(bare.text(), steps.replace("    ", ""));
}

#[test]
fn an_input_file_is_also_found_beside_its_page() {
    let page = Page::of(&["aws-cloudhsm>listUsers\n#! file note.txt\nbeside"]);
    fs::write(page.0.path().join("note.txt"), "beside\n").unwrap();
    check(&[utf8(&page.0.path().join("page.md"))]).with_code(0);
}
