//! Pages that would pass although a step has not run, or the output is not the one shown.

use super::page::{Page, assert_has, fenced};

const LOGIN: &str = "aws-cloudhsm>loginHSM CO admin password1";

const LOST: [&str; 16] = [
    "exSymKey -k $KEY -w ${WRAPPING} -out backup.key",
    "$ cloudhsm-cli key delete --filter key-reference=$REFERENCE",
    "$ echo listUsers | key_mgmt_util",
    "ssh host 'sudo cloudhsm-cli key list'",
    "createUser CU bob secret456",
    "deleteUser <type> <name>  # Only once.",
    "$ createUser CU bob secret456",
    "# createUser CU bob secret456",
    "cmu> createUser CU bob secret456",
    "> loginHSM -u CU -s bob -p secret456",
    "user create --username bob --role admin --password secret456",
    "[ops@host ~]$ sudo /opt/cloudhsm/bin/cloudhsm-cli key list 2>&1 | jq .",
    "CLOUDHSM_PIN=bob:secret456 cloudhsm-cli key delete \\\n    --filter attr.label=old",
    "KEYS=$(cloudhsm-cli key list)",
    "$ key_mgmt_util singlecmd loginHSM -u CU -s bob -p secret456 findKey",
    "# aws-cloudhsm>createUser CU bob secret456",
];

#[test]
fn a_lost_step_is_named_wherever_it_stands() {
    // Each place has the step in line 11.
    let places = [
        "\n\n```\nSTEP\n```\n\n```\naws-cloudhsm>listUsers\n```",
        "\n\n```\nSTEP\naws-cloudhsm>listUsers\n```",
        "```\naws-cloudhsm>listUsers\n$ date\nSTEP\n```",
        "```\naws-cloudhsm>listUsers\naws-cloudhsm>quit\nSTEP\n```",
    ];
    for (step, place) in LOST.into_iter().flat_map(|step| places.map(|place| (step, place))) {
        let report = Page::with(&place.replace("STEP", step)).report(&[], 2);
        assert_has(&report, "page.md:11: warning: this command does not run; give it its tool's prompt");
        assert!(!report.contains("secret456"), "{report}");
    }
    let report = Page::with(&format!("<pre>\n{}\n</pre>\n\n{}", LOST[0], fenced(LOGIN))).report(&[], 2);
    assert_has(&report, "this command does not run");
}

#[test]
fn other_code_is_no_lost_step() {
    for text in [
        "```sh\nsudo yum install cloudhsm-cli\nfind .\n$ exit\nlogout\n# sign in first\ncloudhsm-cli interactive\n```",
        "```yaml\ncommand: listUsers\n```",
        "```\ncreateUser\nkey lists are long\n```",
        "<!-- #! skip -->\n```\ndeleteUser CU bob\n```",
    ] {
        assert_eq!(
            Page::with(&format!("{text}\n\n{}", fenced(LOGIN))).check(&[]).with_code(0).stderr,
            "",
            "{text}"
        );
    }
}

#[test]
fn a_hidden_line_is_no_test_unless_its_output_is_shown() {
    let login = "<!-- #! run loginHSM CO admin password1 -->\n";
    assert_has(&Page::with(&format!("{login}{}", fenced("ls"))).report(&[], 1), "it runs no command");
    for (output, code) in [("...", 1), ("loginHSM success on server 0(10.0.0.1)\n...", 0)] {
        Page::with(&format!("{login}<!-- #! output -->\n{}", fenced(output))).report(&[], code);
    }
}

#[test]
fn the_output_of_a_lost_step_is_not_overwritten() {
    let login = "aws-cloudhsm > login --username alice --role crypto-user --password crypto123";
    let output = fenced("{\n  \"error_code\": 0,\n  \"data\": {\n    \"matched_keys\": []\n  }\n}");
    for blocks in
        [fenced(login) + &fenced("key list"), fenced(&format!("{login}\n\n\n\n$ cloudhsm-cli key list"))]
    {
        let page = Page::with(&format!("{blocks}<!-- #! output -->\n{output}"));
        let before = page.text();
        assert_has(&page.report(&["--update"], 2), "page.md:13: warning: this command does not run");
        assert_eq!(page.text(), before);
    }
    let output = fenced("loginHSM success on server 0(10.0.0.1)\n...");
    Page::with(&format!(
        "<!-- #! skip -->\n{}{}<!-- #! output -->\n{output}",
        fenced("listUsers"),
        fenced(LOGIN)
    ))
    .report(&[], 0);
}

#[test]
fn an_update_keeps_a_command_that_stands_among_output() {
    for step in LOST.into_iter().filter(|step| !step.starts_with(['$', '#', '['])) {
        let page = Page::of(&[&format!("{LOGIN}\n{step}")]);
        let before = page.text();
        assert!(!page.report(&["--update"], 1).contains("secret456"));
        assert_eq!(page.text(), before);
    }
}

#[test]
fn an_ellipsis_carries_no_row_into_the_table_of_another_server() {
    let row = "3 CU alice [..]";
    for (shown, lacking, code) in [
        ("Users on server 0(10.0.0.1):\n...\nROW\n...", 0, 1),
        ("Users on server 0(10.0.0.1):\n...\nROW", 0, 1),
        ("Users on server 0(10.0.0.1):\n...\nROW\n...", 1, 0),
        ("...\nUsers on server 1(10.0.0.2):\n...\nROW\n...", 0, 0),
        ("Users on server 0(10.0.0.1):\n...\nUsers on [..]\n...\nROW\n...", 0, 0),
        ("...\nROW\n...", 0, 0),
    ] {
        let block = fenced(&format!("aws-cloudhsm>listUsers\n{}", shown.replace("ROW", row)));
        let page = Page::with(&format!("<!-- #! server {lacking} lacks CU alice -->\n{block}"));
        page.report(&[], code);
        page.report(&["--update"], code);
        assert_has(&page.text(), &block);
    }
    let keys = "aws-cloudhsm>findAllKeys 3 0\nKeys on server 0(10.0.0.1):\n...\nfindAllKeys success on server 1(10.0.0.2)";
    Page::of(&[LOGIN, keys]).report(&[], 0);
}

#[test]
fn a_confirmation_that_is_never_asked_for_differs() {
    let prompt = "Do you want to continue(y/n)?";
    for shown in ["PROMPT", "PROMPT\nDeleting user alice(CU) on 2 nodes", "...\nPROMPT\n..."] {
        let block = format!("aws-cloudhsm>deleteUser CU alice\n{}", shown.replace("PROMPT", prompt));
        assert_has(
            &Page::of(&[LOGIN, &block]).report(&[], 1),
            "hint: this command asks for no confirmation; remove this line",
        );
    }
    let create = fenced(&format!("{LOGIN}\naws-cloudhsm>createUser CU bob crypto456\n{prompt}"));
    Page::with(&format!("{create}<!-- #! output -->\n{}", fenced(&format!("{prompt}y")))).report(&[], 0);
}

#[test]
fn a_failure_names_what_the_page_lacks_once() {
    for (blocks, message) in [
        (&["aws-cloudhsm>deleteUser CU alice"; 2][..], "<!-- #! run loginHSM TYPE"),
        (&["Command: findKey"; 2], "<!-- #! run loginHSM -u CU"),
        (&["aws-cloudhsm > key list"; 2], "<!-- #! run login --username"),
        (
            &[
                "aws-cloudhsm>loginHSM CU alice crypto123",
                "aws-cloudhsm>getKeyInfo 7",
                "aws-cloudhsm>getKeyInfo 8",
            ],
            "#! next key HANDLE",
        ),
        (&["aws-cloudhsm>user list"], "whose prompt has a blank: `aws-cloudhsm >`"),
        (&["aws-cloudhsm>listUsers\nWrong."], "--update rewrites 1 file"),
    ] {
        let report = Page::of(blocks).report(&[], 1);
        assert_eq!(report.matches(message).count(), 1, "{report}");
        assert_eq!(report.contains("--update"), message.contains("--update"), "{report}");
    }
    let report = Page::of(&["aws-cloudhsm>loginHSM CO admin wrong123", "aws-cloudhsm>deleteUser CU alice"])
        .report(&[], 1);
    assert!(!report.contains("#! run"), "{report}");
    let report = Page::with(&format!("<!-- #! setup createUser CU alice crypto456 -->\n{}", fenced(LOGIN)))
        .report(&[], 2);
    assert!(report.lines().count() == 1 && report.contains("already created"), "{report}");
}
