//! What a page shows of its author's run, and no other run can repeat.

use std::fs;

use proptest::sample::select;
use proptest::test_runner::Config;
use testutils::process::{console, run};

use super::page::{Page, assert_has, fenced};

const SETUP: &str = "#! cluster 2\n#! setup createUser CU alice crypto123\n#! setup loginHSM CU alice crypto123\n\
    #! setup genSymKey -t 31 -s 32 -l kek\n#! setup genRSAKeyPair -m 2048 -e 65537 -l rsa\n";

const CLI: &str = "#! tool cloudhsm-cli\nlogin --username alice --role crypto-user --password crypto123\n";
const KMU: &str = "#! tool key_mgmt_util\nloginHSM -u CU -s alice -p crypto123\n";
const CMU: &str = "#! tool cloudhsm_mgmt_util\nloginHSM CU alice crypto123\n";

/// Sessions whose output has random values or measured numbers.
const SESSIONS: [(&str, &str); 7] = [
    (
        CLI,
        "key generate-symmetric aes --label a --key-length-bytes 16 --attributes sign=true\nkey list --verbose",
    ),
    (
        CLI,
        "key generate-asymmetric-pair ec --curve secp256r1 --public-label p --private-label q --private-attributes sign=true\n\
        crypto sign ecdsa --key-filter attr.label=q --hash-function sha256 --data YWJj",
    ),
    (CLI, "key wrap aes-pkcs5-pad --payload-filter key-reference=0x8 --wrapping-filter attr.label=kek"),
    (CMU, "getAttribute 6 371\ngetAttribute 7 512\ngetAttribute 7 288"),
    (CMU, "loginHSM CO admin password1\nfindAllKeys 3 1"),
    (KMU, "genECCKeyPair -i 2 -l ec\ngetAttribute -o 6 -a 512 -out a.txt\naesWrapUnwrap -w 6 -f plain -m 1"),
    (KMU, "exportPrivateKey -k 8 -w 6 -out rsa.pem\nimportPrivateKey -f rsa.pem -l again -w 6"),
];

/// Returns a page that shows a real run of a script, without wildcards.
fn page_of(sessions: &[(&str, &str)]) -> Page {
    let page = Page::new("");
    fs::write(page.0.path().join("plain"), [7; 32]).unwrap();
    let mut text = format!("<!--\n{SETUP}-->\n");
    let script: String = sessions.iter().map(|(login, commands)| format!("{login}{commands}\n")).collect();
    let ran =
        run(console(&["--dev", "2"]).current_dir(page.0.path()), &format!("{SETUP}{script}")).with_code(0);
    let from_prompt = ran.stdout.lines().skip_while(|line| !line.contains("login"));
    let lines: Vec<&str> = from_prompt
        .filter(|line| {
            !line.contains("#!") && !matches!(line.trim(), "aws-cloudhsm>" | "aws-cloudhsm >" | "Command:")
        })
        .collect();
    text.push_str(&fenced(
        &lines.join("\n").replace("admin *********", "admin password1").replace("*********", "crypto123"),
    ));
    fs::write(page.0.path().join("page.md"), text).unwrap();
    page
}

#[test]
fn a_page_of_another_run_passes_and_is_not_updated() {
    for session in SESSIONS {
        let page = page_of(&[session]);
        let shown = page.text();
        page.report(&[], 0);
        // A wrong line beside the values is corrected alone.
        let wrong = shown.replacen("\n```\n\n", "\nWrong.\n```\n\n", 1);
        fs::write(page.0.path().join("page.md"), wrong).unwrap();
        page.report(&["--update"], 0);
        assert_eq!(
            page.text().split_whitespace().collect::<Vec<_>>(),
            shown.split_whitespace().collect::<Vec<_>>()
        );
    }
}

proptest::proptest! {
    #![proptest_config(Config { cases: 10, max_shrink_iters: 0, failure_persistence: None, ..Config::default() })]

    /// Keys 6 and 7 are generated, and two tools show their check values.
    #[test]
    fn equal_texts_are_equal_values_and_different_ones_differ(
        shown in proptest::collection::vec((select(&[6, 7]), select(&["5d41aa", "5D41AA", "0000c1"])), 2..4),
    ) {
        let block = |(handle, text): &(u32, &str)| match handle {
            6 => format!("aws-cloudhsm>getAttribute 6 371\n...\n0x{text}"),
            _ => format!("aws-cloudhsm > key list --verbose --filter attr.label=b\n...\n\"check-value\": \"0x{text}\",\n..."),
        };
        let is_true = shown.iter().all(|one| shown.iter().all(|other| (one.0 == other.0) == one.1.eq_ignore_ascii_case(other.1)));
        let blocks: String = shown.iter().map(|it| fenced(&block(it))).collect();
        let report = Page::with(&format!("{KEYS}{blocks}")).report(&[], i32::from(!is_true));
        if shown.len() == 2 && shown[0].0 != shown[1].0 && !is_true {
            assert_has(&report, "warning: the page shows this value twice, and the two now differ");
        }
    }
}

const KEYS: &str = "<!--\n#! setup loginHSM CU alice crypto123\n#! setup genSymKey -t 31 -s 32 -l a\n#! setup genSymKey -t 31 -s 32 -l b\n\
    #! run loginHSM CU alice crypto123\n#! run loginHSM -u CU -s alice -p crypto123\n\
    #! run login --username alice --role crypto-user --password crypto123\n-->\n";

#[test]
fn in_doubt_a_value_is_compared() {
    let import = "Command: imSymKey -f plain -t 31 -l imported -w 6";
    let unwrap =
        "Command: aesWrapUnwrap -w 6 -f plain -m 1 -out wrapped\nCommand: aesWrapUnwrap -w 6 -f wrapped -m 0";
    // The check value of an AES key of 32 zeros.
    let real = "aws-cloudhsm>getAttribute 8 371\n...\n0xdc95c0";
    for (block, code) in [
        (format!("{import}\n{real}"), 0),
        (format!("{import}\n{}", real.replace("dc95c0", "5d41aa")), 1),
        (format!("{import}\n{real}\n{}", real.replace(" 8 ", " 7 ")), 1),
        (real.replace(" 8 ", " 7 ").replace("dc95c0", "5d41zz"), 1),
        (real.replace(" 8 ", " 7 ").replace("dc95c0", "5d41aa00"), 1),
        (format!("{unwrap}\n...\n{}\n...", ["00"; 8].join(" ")), 0),
        (format!("{unwrap}\n...\n{}\n...", ["01"; 8].join(" ")), 1),
        ("Command: genSymKey -t 31 -s 32 -l c\n...\nSymmetric Key Created. Key Handle: 9\n...".to_owned(), 1),
    ] {
        let page = Page::with(&format!("{KEYS}{}", fenced(&block)));
        fs::write(page.0.path().join("plain"), [0; 32]).unwrap();
        page.report(&[], code);
    }
    // A transcript is compared as it stands.
    let transcript = format!(
        "{SETUP}aws-cloudhsm>loginHSM CU alice crypto123\n[..]\n[..]\naws-cloudhsm>getAttribute 6 371\n"
    );
    let values = "Attribute Value on [..]\nOBJ_ATTR_KCV\n0x5d41aa\n".repeat(2);
    Page::new(format!("{transcript}{}", values.replace("5d41aa", "[..]"))).report(&[], 0);
    Page::new(format!("{transcript}{values}")).report(&[], 1);
}

#[test]
fn numbers_ids_orders_and_help_of_another_cluster_pass() {
    let token = "#! setup loginHSM CO admin password1\n#! setup createUser CO ann officer123\n\
        #! sign --officer admin --public-key a.pub a.reg\n#! setup registerQuorumPubKey CO admin a.reg a.reg.sig a.pub\n\
        #! sign --officer ann --public-key b.pub b.reg\n#! setup loginHSM CO ann officer123\n\
        #! setup registerQuorumPubKey CO ann b.reg b.reg.sig b.pub\n#! setup setMValue 3 2\n\
        aws-cloudhsm>loginHSM CO admin password1\naws-cloudhsm>getToken 3 admin token\n...\nNode:7\n...\n\
        aws-cloudhsm>listTokens\n...\nNode:9\nKey Handle:0\nUser:admin\nToken Validity: 506 sec\n...";
    let keys = "<!--\n#! next key 262153 10\n#! setup genSymKey -t 31 -s 32 -l c\n#! setup genSymKey -t 31 -s 32 -l d\n-->\n";
    for (block, (right, wrong)) in [
        (token, ("Key Handle:0", "Key Handle:1")),
        (
            "aws-cloudhsm>info server 0\n...\n0 10.0.0.1 10.0.0.1 2225 Connected hsm-udw0tkfg1ab Logged in as 'alice(CU)'",
            ("hsm-udw", "udw"),
        ),
        (
            "aws-cloudhsm > key generate-asymmetric-pair rsa --public-label p --private-label q --modulus-size-bits 2048 --public-exponent 65537\n\
            ...\n\"class\": \"public-key\",\n...\n\"key-length-bytes\": 512,\n...\n\"key-length-bytes\": 1217,\n...",
            ("512", "1216"),
        ),
        ("Command: findKey\n...\n7, 262153,\n10, 6\n...", ("10, 6", "10, 7")),
        (
            "aws-cloudhsm>loginHSM CO admin password1\naws-cloudhsm>findAllKeys 3 0\n...\n262153(o),6(o),10(o),7(o)\n...",
            ("6(o)", "6(s)"),
        ),
        ("aws-cloudhsm>help createUser\nAWS words this in its own way.", ("createUser", "nothing_at_all")),
        ("Command: genSymKey -h\nAWS words this in its own way.", (" -h", " -t 31 -s 32 -l x")),
        ("aws-cloudhsm > help key list\nAWS words this in its own way.", ("key list", "key lost")),
    ] {
        Page::with(&format!("{KEYS}{keys}{}", fenced(block))).report(&[], 0);
        Page::with(&format!("{KEYS}{keys}{}", fenced(&block.replace(right, wrong)))).report(&[], 1);
    }
    let report = Page::of(&["aws-cloudhsm>help\nSome text.\ndeleteUser CU bob"]).report(&[], 1);
    assert_has(&report, "page.md:11: warning: this command does not run");
    assert!(!report.contains("left out nothing"), "{report}");
}

#[test]
fn a_page_needs_no_directory_for_its_files_unless_it_shows_the_failure() {
    let export = "Command: exportPubKey -k 7 -out exported/e.pem";
    let above = format!("<!--\n{SETUP}#! run loginHSM -u CU -s alice -p crypto123\n-->\n");
    let failure = format!("{export}\n...\nFailed to write [..]: No such file or directory\n...");
    let page = Page::new(format!(
        "{above}{}",
        fenced(&format!("{failure}\n{export}\nCommand: importPubKey -l e -f exported/e.pem"))
    ));
    page.report(&[], 0);
    assert_eq!(fs::read_dir(page.0.path()).unwrap().count(), 1);
    let transcript = format!("{SETUP}Command: loginHSM -u CU -s alice -p crypto123\n{export}\n");
    assert_has(&Page::new(transcript).report(&[], 1), "No such file or directory");
}
