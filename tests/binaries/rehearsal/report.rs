//! What a rehearsal says that the real run would change.

use std::assert_matches;

use serde_json::{Value, json};
use testutils::cluster::Cluster;
use testutils::needs;

use super::approvals::register_officers;
use super::{ALICE, CONSOLE, KMU_ALICE, OFFICER, changes, feed};
use crate::console::script::objects;

#[test]
fn the_offboarding_of_a_person_is_reported_and_then_runs_alike() {
    let cluster = Cluster::populated(3);
    cluster.generate_key("bob", "bobs");
    feed(&cluster, CONSOLE, &format!("{ALICE}shareKey first bob 1\n")).with_code(0);
    feed(&cluster, CONSOLE, "loginHSM CU bob password1\nshareKey bobs alice 1\n").with_code(0);
    let offboard = format!(
        "{OFFICER}changePswd CU alice taken123
        #! tool key_mgmt_util
        loginHSM -u CU -s alice -p taken123
        deleteKey -k first
        #! tool cloudhsm_mgmt_util
        {OFFICER}deleteUser CU alice\n"
    );

    let rehearsed = feed(&cluster, &format!("{CONSOLE} --rehearse"), &offboard).with_code(0);

    let expected = [
        "DELETE  user alice(CU)",
        "DELETE  key 6 \"first\" of alice",
        "unshare key 6 \"first\" from bob",
        "unshare key 7 \"bobs\" from alice",
    ];
    assert_eq!(changes(&rehearsed.stderr), expected);
    assert!(!rehearsed.stderr.contains("taken123"));
    assert_eq!(feed(&cluster, CONSOLE, &offboard).with_code(0).stdout, rehearsed.stdout);
}

#[test]
fn a_partial_change_names_its_servers() {
    let cluster = Cluster::populated(3);
    let script = format!("{OFFICER}#! server 1 is down\ncreateUser CU dave password1\nI\n");

    let text = feed(&cluster, &format!("{CONSOLE} --dry-run"), &script).stderr;

    let expected = [
        "create  user dave(CU) (only on servers 0,2)",
        "Afterwards, the servers would differ; compareHSM shows how.",
    ];
    assert_eq!(changes(&text), expected);
}

#[test]
fn a_script_that_only_reads_changes_nothing() {
    let cluster = Cluster::populated(2);

    let text =
        feed(&cluster, &format!("{CONSOLE} --rehearse"), &format!("{OFFICER}listUsers\n")).with_code(0);

    assert!(text.stderr.starts_with("REHEARSAL on throw-away copies of 2 HSMs."), "{}", text.stderr);
    assert!(text.stderr.ends_with("No user and no key would change.\n"), "{}", text.stderr);
}

#[test]
fn a_long_report_is_summarized_but_its_record_has_everything() {
    let cluster = Cluster::populated(1);
    let users: String = (10..30).map(|n| format!("createUser CU user{n} password1\n")).collect();
    let script = format!("{OFFICER}{users}");

    let text = feed(&cluster, &format!("{CONSOLE} --rehearse"), &script).with_code(0).stderr;
    let records = feed(&cluster, &format!("{CONSOLE} --rehearse --output json"), &script).with_code(0).stdout;

    assert_eq!(changes(&text)[11..], ["create  user user21(CU)", "… and 8 more like these"]);
    let record: Value = serde_json::from_str(records.lines().last().unwrap()).unwrap();
    let last = json!({ "action": "created", "servers": [0], "user": { "type": "CU", "name": "user29" } });
    assert_eq!((&record["command"], &record["changes"][19]), (&json!("rehearsal"), &last));
    assert_eq!(record["servers_would_differ"], false);
}

#[test]
fn files_go_to_a_scratch_directory_but_fail_where_the_real_ones_would() {
    let cluster = Cluster::populated(1);
    let script = format!(
        "{KMU_ALICE}genSymKey -t 31 -s 32 -l kek\nwrapKey -k first -w kek -out first.bin\n\
         unWrapKey -f tmp/../first.bin -w kek\nwrapKey -k first -w kek -out missing/first.bin\n\
         wrapKey -k first -w kek -out missing/\n"
    );

    let rehearsed = feed(&cluster, "key_mgmt_util cluster --rehearse", &script);

    assert!(rehearsed.stderr.contains("2 of 6 commands failed, first at stdin:5"), "{}", rehearsed.stderr);
    let listed = changes(&rehearsed.stderr);
    assert_matches!(listed[2..], ["It would write these files:", file] if file.ends_with("/first.bin"));
    assert!(!cluster.path("../first.bin").exists());
    assert_eq!(feed(&cluster, "key_mgmt_util cluster", &script).stdout, rehearsed.stdout);
}

#[test]
fn no_deletion_is_summarized() {
    let cluster = Cluster::populated(1);
    let for_keys =
        |line: &str| KMU_ALICE.to_owned() + &(10..30).map(|n| format!("{line} key{n}\n")).collect::<String>();
    feed(&cluster, "key_mgmt_util cluster", &for_keys("genSymKey -t 31 -s 32 -l")).with_code(0);

    let log =
        feed(&cluster, "key_mgmt_util cluster --rehearse", &for_keys("deleteKey -k")).with_code(0).stderr;

    assert_eq!(changes(&log)[19..], ["DELETE  key 26 \"key29\" of alice"]);
}

#[test]
fn what_cannot_be_undone_is_named_in_capitals() {
    let cluster = Cluster::populated(2);
    register_officers(&cluster);
    let keys = "genSymKey -t 31 -s 32 -l root -u 4 -m_value 2\ngenSymKey -t 31 -s 32 -l kek -nex\n";
    feed(&cluster, "key_mgmt_util cluster", &format!("{KMU_ALICE}{keys}")).with_code(0);
    let script = format!("{OFFICER}deleteUser CU bob -abandonKeys\nsetAttribute 8 134 1\nsetMValue 3 2\n");

    let log = feed(&cluster, &format!("{CONSOLE} --rehearse"), &script).with_code(0).stderr;

    let expected = [
        "DELETE  user bob(CU)",
        "CHANGE  key 7 \"root\": becomes unusable, because too few users remain for its quorum",
        "CHANGE  key 8 \"kek\": becomes trusted, and never decrypts data again, even if the trust is withdrawn",
        "CHANGE  the M values: USER_MGMT from 1 to 2; a quorum cannot be turned off",
        "unshare key 7 \"root\" from bob",
    ];
    assert_eq!(changes(&log)[..5], expected, "{log}");
}

#[test]
fn each_deleted_certificate_is_named() {
    needs!("pkcs11-tool");
    let cluster = Cluster::populated(1);
    cluster.configure_applications(|entry| entry["options"]["enable_certificate_storage"] = json!(true));
    // Only a copy deletes a certificate without an application, so the two are deleted on the source of a clone.
    let prepare = r#"set -e; export CLOUDHSM_CONFIG_FILENAME=cluster/cloudhsm-pkcs11.cfg
        tool() { pkcs11-tool --module "$module" --login --pin alice:password1 --type cert "$@"; }
        module=$(hsmd exec -- printenv PKCS11_MODULE_PATH)
        openssl x509 -in cluster/customerCA.crt -outform DER -out der
        for id in 01 02 03; do tool --write-object der --label web --id $id; done
        hsmd cluster clone cluster west
        for id in 01 03; do tool --delete-object --id $id; done"#;
    feed(&cluster, prepare, "").with_code(0);

    let script = format!("{OFFICER}server 0\nsyncHSM 1 -delete\n");
    let log = feed(&cluster, "cloudhsm_mgmt_util cluster west --yes --rehearse", &script).with_code(0).stderr;

    let expected =
        ["01", "03"].map(|id| format!("DELETE  certificate \"web\" with ID {id} (only on server 1)"));
    assert_eq!(changes(&log), expected);
}

#[test]
fn the_record_is_ok_only_if_the_exit_code_is_0() {
    needs!("python");
    let mut cluster = Cluster::populated(2);
    let mut application = cluster.at_prompt();
    application.command("loginHSM CU bob password1");
    let record = |cluster: &Cluster, lines: &str, code| {
        let rehearse = format!("{CONSOLE} --rehearse --output json");
        objects(&feed(cluster, &rehearse, &format!("{OFFICER}{lines}")).with_code(code)).pop().unwrap()
    };
    let result = |record: Value| json!([record["command"], record["ok"], record["outcome"]]);

    assert_eq!(result(record(&cluster, "deleteUser CU bob\nB\n", 1)), json!(["rehearsal", false, "failed"]));
    let deletion = record(&cluster, "closeSessions CU bob\ndeleteUser CU bob\n", 0);
    assert_eq!(deletion["changes"][0]["permanent"], json!(true));
    assert_eq!(result(deletion), json!(["rehearsal", true, "ok"]));
    assert_eq!(result(record(&cluster, "deleteUser CU nobody\n", 1)), json!(["rehearsal", false, "failed"]));
    cluster.stop(1);
    assert_eq!(result(record(&cluster, "", 3)), json!(["rehearsal", false, "unreached"]));
}

#[test]
fn the_record_escapes_the_control_characters_of_a_label() {
    let cluster = Cluster::populated(1);
    cluster.generate_key("alice", "a\u{9b}b\u{202e}c");
    let script = "loginHSM CU alice password1\nshareKey 7 bob 1\n";

    let output = feed(&cluster, &format!("{CONSOLE} --rehearse --output json"), script).with_code(0).stdout;

    assert!(output.lines().last().unwrap().contains(r#""a\u009bb\u202ec""#), "{output}");
}

#[test]
fn a_runbook_is_checked_on_the_copy() {
    let cluster = Cluster::populated(2);
    let script = format!("{OFFICER}deleteUser CU bob\n");
    let page = feed(&cluster, &format!("{CONSOLE} --rehearse"), &script).with_code(0).stdout;
    let unmask = |line: &'_ str| {
        if line.ends_with('*') { format!("aws-cloudhsm>{}", OFFICER.trim()) } else { line.to_owned() }
    };
    let page: Vec<_> = page.lines().map(unmask).collect();
    std::fs::write(cluster.path("../page.transcript"), page.join("\n")).unwrap();

    for _ in 0..2 {
        let check = "cloudhsm_mgmt_util check --rehearse --config cluster page.transcript";
        assert_eq!(changes(&feed(&cluster, check, "").with_code(0).stderr), ["DELETE  user bob(CU)"]);
    }
}
