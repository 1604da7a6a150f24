//! Under `--disposable` and `--rehearse`, a file may change the cluster, which has its own users and keys.

use super::lasting::with_prompts;
use super::page::fenced;
use crate::console::lasting::{ALICE, DELETE_BOB, FILE, Lasting, OFFICER, assert_logged};

const CHECK: &str = "cloudhsm_mgmt_util check --config cluster";
const RECORD: &str = "cloudhsm_mgmt_util record --config cluster";

#[test]
fn a_page_for_a_test_cluster_runs_without_its_fixture_and_sample_values() {
    let lasting = Lasting::new();
    let fixture = "<!--\n#! cluster 5\n#! var password=sample123\n#! var id=9\n#! next user <id>\n\
        #! setup createUser CU fixture <password>\n#! setup-file missing\n#! clone 1\n\
        #! run loginHSM CO admin <password>\n-->\n";
    let session = "aws-cloudhsm>createUser CU dave -env PW\naws-cloudhsm>deleteUser CU dave\naws-cloudhsm>deleteUser CU bob";
    lasting.write("a.md", &format!("{fixture}{}", fenced(session)));

    for option in ["--rehearse", "--disposable"] {
        assert_logged(
            &lasting.run(&format!("{CHECK} {option} a.md")).with_code(2),
            "a.md:9: <password> has no value",
        );
        for _ in 0..2 {
            let ended = lasting.run(&format!("{CHECK} {option} --var password=$PW a.md")).with_code(0);

            assert_eq!(ended.stderr.contains("DELETE  user bob"), option == "--rehearse", "{}", ended.stderr);
            assert!(!ended.stderr.contains("real run"), "{}", ended.stderr);
            assert_eq!(lasting.has_deleted_bob(), option == "--disposable");
        }
    }
    assert_eq!(lasting.copies_of("fixture"), 0);

    // A set-up that is passed over has tested nothing.
    lasting.write("a.transcript", "#! setup createUser CU fixture password1\naws-cloudhsm>quit\n");
    let empty = lasting.run(&format!("{CHECK} --disposable --update a.transcript")).with_code(1);
    assert_logged(&empty, "it runs no command but quit");
}

#[test]
fn nothing_is_held_back() {
    let lasting = Lasting::new();
    let failures = format!("loginHSM CO nobody -env PW\nxyzzy\nquit\n#! clone 1\n{OFFICER}getKeyInfo 99\n");
    let record = format!("{RECORD} --disposable --accept-failures script > a.transcript");

    lasting.play(&record, &format!("{failures}deleteUser CU bob\n")).with_code(0);
    assert!(lasting.has_deleted_bob());

    lasting
        .run(&format!("sed -i 's/Deleting/Removing/' a.transcript; {CHECK} --disposable a.transcript"))
        .with_code(1);
    assert!(lasting.has_deleted_bob());
}

#[test]
fn an_update_of_a_rehearsal_can_be_repeated_and_has_faults() {
    let lasting = Lasting::new();
    let script = format!("{DELETE_BOB}#! server 1 is down\nlistUsers\n");
    lasting.write("a.transcript", &with_prompts("aws-cloudhsm>", &script));

    let refused = lasting.run(&format!("{CHECK} --disposable a.transcript")).with_code(2);
    assert_logged(&refused, "a fault needs a test cluster");

    let update = format!("{CHECK} --rehearse --update --accept-failures a.transcript");
    let report = lasting.run(&format!("for i in 1 2 3; do {update}; done")).with_code(0).stdout;
    assert!(report.ends_with("1 transcript updated\n1 transcript passed\n1 transcript passed\n"), "{report}");
    assert!(lasting.run("cat a.transcript").stdout.contains("Server in cluster is unavailable"));
    assert!(!lasting.has_deleted_bob());
}

#[test]
fn a_recording_has_a_wildcard_for_each_new_handle() {
    let lasting = Lasting::new();
    let script = "loginHSM -u CU -s alice -env PW\ngenSymKey -t 31 -s 32 -l new\ndeleteKey -k 7\n";

    let recorded = lasting.play(&format!("{RECORD} --disposable script"), script).with_code(0).stdout;
    assert!(recorded.contains("Key Handle: [..]"), "{recorded}");

    lasting.play(&format!("{RECORD} --disposable script > a.transcript"), &script.replace("-k 7", "-k new"));
    lasting.run(&format!("for i in 1 2; do {CHECK} --disposable a.transcript; done")).with_code(0);
    assert!(!lasting.play(FILE, &format!("{ALICE}listKeys\n")).with_code(0).stdout.contains("new"));
}

#[test]
fn only_a_configured_cluster_can_be_declared_disposable() {
    let refused = super::check(&["--disposable", "examples/runbook.transcript"]).with_code(2);
    assert_logged(&refused, "--config");
}
