//! Transcripts with a set-up, several tools and a clone; directories of them, and JUnit reports.

use std::fs;

use testutils::environment::clean_command;
use testutils::needs;
use testutils::process::{console, hsmd, kmu, run, utf8};

use super::{Kept, check};

const SETUP: &str = "createUser CU alice crypto123\ncreateUser CU bob crypto456\n\
    loginHSM -u CU -s alice -p crypto123\ngenSymKey -t 31 -s 32 -l kek\n";

const CLONED: &str = "examples/cloned_cluster.transcript";

#[test]
fn the_runbook_for_a_cloned_cluster_is_one_file() {
    assert_eq!(check(&["--dev", "2", CLONED]).with_code(0).stdout, "1 transcript passed\n");
    let without_sync = fs::read_to_string(CLONED).unwrap().replace("syncKey 7", "syncKey 6");
    let ended = check(&["--dev", "2", Kept::new(&without_sync).path()]).with_code(1);
    assert!(ended.stdout.contains("-          \"label\": \"after\""), "{}", ended.stdout);
}

#[test]
fn sessions_of_all_tools_are_recorded_and_checked() {
    let script = "loginHSM CU alice crypto123\nshareKey 6 4 1\ny\n\n# Now bob.\n#! tool key_mgmt_util\n\
        loginHSM -u CU -s bob -hpswd\ncrypto456\n# It is shared.\ngetKeyInfo -k 6\n#! tool cloudhsm-cli\n\
        login --username bob --role crypto-user\ncrypto456\nkey list \\\n--filter attr.label=kek\nkey nonsense\n";
    let setup = Kept::new(SETUP);
    let options = ["--dev", "2", "--setup", setup.path()];
    let recorded =
        run(console(&["record", "--accept-failures", "-"]).args(options), script).with_code(0).stdout;
    for part in
        ["shareKey success on server 1", "Command:  getKeyInfo -k 6", "\"total_key_count\": 1", "'nonsense'"]
    {
        assert!(recorded.contains(part), "{part}: {recorded}");
    }
    check(&[&options[..], &[Kept::new(&recorded).path()]].concat()).with_code(0);
    check(&["--setup", Kept::new("").path(), Kept::new(&recorded).path()]).with_code(1);
    let stale = Kept::new(&recorded.replace("\"total_key_count\": 1", "\"total_key_count\": 2"));
    check(&[&options[..], &[stale.path()]].concat()).with_code(1);
    check(&[&options[..], &["--update", stale.path()]].concat()).with_code(0);
    assert_eq!(stale.read(), recorded);
}

#[test]
fn a_session_of_the_key_tool_is_a_transcript_as_it_was_printed() {
    let setup = "#! setup createUser CU alice crypto123\n";
    let printed = run(
        &mut kmu(&["--dev", "2"]),
        &format!("{setup}loginHSM -u CU -s alice -p crypto123\nfindKey\nexit\n"),
    );
    let masked = format!("{setup}{}", printed.with_code(0).stdout);
    assert!(check(&["--dev", "2", Kept::new(&masked).path()]).with_code(2).stderr.contains("masked"));
    check(&["--dev", "2", Kept::new(&masked.replace("*********", "crypto123")).path()]).with_code(0);
}

#[test]
fn a_set_up_that_fails_is_an_error_without_its_password() {
    for (lines, reason) in [
        ("#! setup loginHSM CU nobody secret123\n", "loginHSM failed"),
        ("#! setup genSymKey -t 31 -s 32 -l kek\n", "No user is logged in"),
        ("#! setup server 0\n", "without server mode"),
        ("#! tool key_mgmt_util on clone\n", "there is no clone"),
        ("#! clone 1\n#! clone 1\n", "there is a clone already"),
    ] {
        let ended =
            check(&["--dev", "1", Kept::new(&format!("{lines}aws-cloudhsm>quit\n")).path()]).with_code(2);
        assert!(ended.stderr.contains(reason) && !ended.stderr.contains("secret123"), "{}", ended.stderr);
    }
}

#[test]
fn exec_takes_the_same_set_up() {
    let own_activation =
        format!("loginHSM PRECO admin password\r\nchangePswd PRECO admin officer1\r\ny\r\n{SETUP}");
    let list = ["--", env!("CARGO_BIN_EXE_cloudhsm-cli"), "key", "list"];
    for setup in [SETUP, &own_activation] {
        let ended = run(hsmd(&["exec", "--setup", Kept::new(setup).path()]).args(list), "").with_code(0);
        assert!(ended.stdout.contains("\"label\": \"kek\""), "{}", ended.stdout);
    }
    let failed =
        run(hsmd(&["exec", "--setup", Kept::new("\ndeleteUser CU x\n").path()]).args(list), "").with_code(1);
    assert!(failed.stdout.is_empty() && failed.stderr.contains("kept: line 2: "), "{}", failed.stderr);
}

#[test]
fn a_directory_is_searched_and_the_report_is_junit_xml() {
    needs!("python3");
    let home = tempfile::tempdir().unwrap();
    let report = home.path().join("report.xml");
    let inner = home.path().join("<&>");
    let arguments = ["--dev", "2", "--junit", utf8(&report), utf8(home.path())];
    let read = "import sys, xml.etree.ElementTree as x\ns = x.parse(sys.argv[1]).getroot()\n\
        print(s.get('tests'), s.get('failures'), s.get('errors'), *[p.tag + ':' + p.text for c in s for p in c])";
    let parsed = || run(clean_command("python3").args(["-c", read, utf8(&report)]), "").with_code(0).stdout;
    assert!(check(&arguments).with_code(2).stderr.contains("no *.transcript file"));
    assert!(parsed().starts_with("1 0 1 error:"), "{}", parsed());
    fs::create_dir(&inner).unwrap();
    fs::copy("examples/runbook.transcript", home.path().join("good.transcript")).unwrap();
    fs::write(inner.join("bad.transcript"), "aws-cloudhsm>listUsers\n]]>\u{1b}<nobody>\n").unwrap();
    assert!(check(&arguments).with_code(1).stdout.ends_with("1 transcript passed, 1 differs\n"));
    assert!(parsed().starts_with("2 1 0 failure:") && parsed().contains("<nobody>"), "{}", parsed());
}
