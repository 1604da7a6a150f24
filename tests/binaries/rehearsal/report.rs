//! What a rehearsal says that the real run would change.

use serde_json::{Value, json};
use testutils::cluster::Cluster;

use super::{ALICE, KMU_ALICE, OFFICER, changes, feed};

const CONSOLE: &str = "cloudhsm_mgmt_util cluster --yes";

#[test]
fn the_offboarding_of_a_person_is_reported_and_then_runs_alike() {
    let cluster = Cluster::populated(3);
    cluster.generate_key("bob", "bobs");
    feed(&cluster, CONSOLE, &format!("{ALICE}shareKey first bob 1\n")).with_code(0);
    feed(&cluster, CONSOLE, "loginHSM CU bob password1\nshareKey bobs alice 1\n").with_code(0);
    let offboard =
        "cloudhsm_mgmt_util cluster --yes -c 'loginHSM CO admin password1' -c 'changePswd CU alice taken123'
        key_mgmt_util cluster singlecmd loginHSM -u CU -s alice -p taken123 deleteKey -k first
        cloudhsm_mgmt_util cluster --yes -c 'loginHSM CO admin password1' -c 'deleteUser CU alice'";
    std::fs::write(cluster.path("../offboard.sh"), offboard).unwrap();

    let rehearsed = feed(&cluster, "hsmd exec --rehearse cluster -- sh -e offboard.sh", "").with_code(0);

    let expected = [
        "DELETE  user alice(CU)",
        "DELETE  key 6 \"first\" of alice",
        "unshare key 6 \"first\" from bob",
        "unshare key 7 \"bobs\" from alice",
    ];
    assert_eq!(changes(&rehearsed.stderr), expected);
    assert!(rehearsed.stderr.contains("sudo") && !rehearsed.stderr.contains("taken123"));
    assert_eq!(feed(&cluster, "sh -e offboard.sh", "").with_code(0).stdout, rehearsed.stdout);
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
    assert!(matches!(listed[2..], ["It would write these files:", file] if file.ends_with("/first.bin")));
    assert!(!cluster.path("../first.bin").exists());
    assert_eq!(feed(&cluster, "key_mgmt_util cluster", &script).stdout, rehearsed.stdout);
}

#[test]
fn under_exec_the_files_are_really_written_and_listed() {
    let cluster = Cluster::populated(1);
    let script =
        "key_mgmt_util cluster singlecmd loginHSM -u CU -s alice -p password1 extractMaskedObject -o 6 -out masked
        hsmd backup cluster saved; hsmd check-backup saved; hsmd cluster bundle cluster bundle";

    let log =
        feed(&cluster, &format!("hsmd exec --rehearse cluster -- sh -ec '{script}'"), "").with_code(0).stderr;

    let names: Vec<_> = changes(&log)[1..].iter().map(|path| path.rsplit('/').next().unwrap()).collect();
    assert_eq!(names[..4], ["masked", "saved.key", "saved", "customerCA.crt"]);
    assert!(names[..3].iter().all(|name| cluster.path("..").join(name).exists()));
    assert!(log.contains("saved can be read only in a rehearsal"), "{log}");
    let refusal = feed(&cluster, "hsmd restore restored saved", "").with_code(1).stderr;
    assert!(refusal.contains("saved: made in a rehearsal"), "{refusal}");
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
