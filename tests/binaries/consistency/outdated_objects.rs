//! A masked object in a file gives back no right that its key has lost since.

use testutils::cluster::{Cluster, PASSWORD};
use testutils::process::{Exited, console, kmu, run, utf8};

const LACKS: &str = "The new key lacks";

/// Returns a cluster with a masked object of alice's key 6, which is shared with bob and dave.
fn cluster() -> Cluster {
    let cluster = Cluster::populated(2);
    cluster.apply(&[format!("loginHSM CO admin {PASSWORD}"), format!("createUser CU dave {PASSWORD}")]);
    cluster.apply(&[format!("loginHSM CU alice {PASSWORD}"), "shareKey 6 bob,dave 1".to_owned()]);
    key_tool(&cluster, "alice", "extractMaskedObject -o 6 -out masked").with_code(0);
    cluster
}

fn key_tool(cluster: &Cluster, user: &str, command: &str) -> Exited {
    let mut tool =
        kmu(&[utf8(&cluster.config()), "singlecmd", "loginHSM", "-u", "CU", "-s", user, "-p", PASSWORD]);
    run(tool.args(command.split(' ')).current_dir(cluster.path("..")), "")
}

fn users_of_new_key(cluster: &Cluster) -> Vec<&'static str> {
    let has_key = |user: &&str| key_tool(cluster, user, "getAttribute -o 7 -a 3 -out label").code == Some(0);
    ["alice", "bob", "dave"].into_iter().filter(has_key).collect()
}

#[test]
fn a_current_object_keeps_its_shares_even_after_its_key_is_deleted() {
    let cluster = cluster();
    key_tool(&cluster, "alice", "deleteKey -k 6").with_code(0);

    let log = key_tool(&cluster, "alice", "insertMaskedObject -f masked").with_code(0).stderr;

    assert!(!log.contains(LACKS), "{log}");
    assert_eq!(users_of_new_key(&cluster), ["alice", "bob", "dave"]);
}

#[test]
fn an_ended_share_is_left_out_and_named() {
    let officer = format!("loginHSM CO admin {PASSWORD}");
    let alice = format!("loginHSM CU alice {PASSWORD}");
    let namesake = format!("createUser CU bob {PASSWORD}");
    for ending in [
        &[&alice, "shareKey 6 bob 0"][..],
        &[&officer, "deleteUser CU bob"],
        &[&officer, "deleteUser CU bob", &namesake],
    ] {
        let cluster = cluster();
        cluster.apply(ending);
        key_tool(&cluster, "alice", "deleteKey -k 6").with_code(0);

        let log = key_tool(&cluster, "alice", "insertMaskedObject -f masked").with_code(0).stderr;

        assert!(log.contains(&format!("{LACKS} the share of bob,")), "{log}");
        assert_eq!(users_of_new_key(&cluster), ["alice", "dave"], "{ending:?}");
    }
}

#[test]
fn a_withdrawn_permission_is_left_out() {
    let cluster = cluster();
    cluster.apply(&[format!("loginHSM CU alice {PASSWORD}"), "setAttribute 6 261 0".to_owned()]);

    let log = key_tool(&cluster, "alice", "insertMaskedObject -f masked").with_code(0).stderr;

    assert!(log.contains(LACKS) && log.to_lowercase().contains("decrypt"), "{log}");
    let output =
        cluster.play(&format!("loginHSM CU alice {PASSWORD}\ngetAttribute 7 261\n")).with_code(0).stdout;
    assert_eq!(output.matches("OBJ_ATTR_DECRYPT\n0x00000000\n").count(), 2, "{output}");
}

/// Until the HSMs have replicated, only the one that has encrypted knows of that.
#[test]
fn no_answer_trusts_a_key_that_has_encrypted_on_one_server() {
    let cluster = cluster();
    std::fs::write(cluster.path("../data"), [7; 16]).unwrap();
    key_tool(&cluster, "alice", "aesWrapUnwrap -w 6 -f data -m 1 -out encrypted").with_code(0);

    let mut ignoring = console(&[utf8(&cluster.config()), "--yes", "--on-refusal", "ignore"]);
    let lines = format!("loginHSM CO admin {PASSWORD}\nsetAttribute 6 134 1\n");
    let output = run(&mut ignoring, &lines).with_code(1).stdout;

    assert!(
        output.contains("This key may have encrypted data") && !output.contains("setAttribute success"),
        "{output}"
    );
}
