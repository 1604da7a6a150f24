//! `cloudhsm-cli --rehearse`.

use testutils::cluster::Cluster;

use super::{changes, feed, files_beside};

const AS_ADMIN: &str = "CLOUDHSM_ROLE=admin CLOUDHSM_PIN=admin:password1";
const DELETE_BOB: &str = "user delete --username bob --role crypto-user";

#[test]
fn a_single_command_is_predicted_wherever_the_option_stands_and_however_the_cluster_is_named() {
    let cluster = Cluster::populated(2);
    feed(&cluster, "hsmd backup cluster saved", "").with_code(0);

    let rehearsed = [
        format!("cloudhsm-cli --config cluster --rehearse {DELETE_BOB}"),
        format!("cloudhsm-cli {DELETE_BOB} --config cluster --dry-run"),
        format!("cloudhsm-cli --config saved {DELETE_BOB} --rehearse"),
        format!("CLOUDHSM_CONFIG_FILENAME=cluster/cloudhsm-pkcs11.cfg cloudhsm-cli --rehearse {DELETE_BOB}"),
    ]
    .map(|line| feed(&cluster, &format!("{AS_ADMIN} {line}"), "").with_code(0));

    let real =
        feed(&cluster, &format!("{AS_ADMIN} cloudhsm-cli --config cluster {DELETE_BOB}"), "").with_code(0);
    for rehearsed in rehearsed {
        assert_eq!(changes(&rehearsed.stderr), ["DELETE  user bob(CU)"]);
        assert_eq!(rehearsed.stdout, real.stdout);
    }
}

#[test]
fn an_interactive_session_is_predicted_and_writes_no_file() {
    let cluster = Cluster::populated(2);
    let script = "login --username admin --role admin --password password1
        cluster mtls register-trust-anchor --path cluster/customerCA.crt
        login --username alice --role crypto-user --password password1
        key generate-asymmetric-pair ec --curve secp256r1 --public-label public --private-label private
        key generate-file --encoding pem --filter attr.label=public --path public.pem\n";
    let line = "cloudhsm-cli --config cluster interactive";

    let log = feed(&cluster, &format!("{line} --rehearse"), &format!("#! options --rehearse\n{script}"));

    let log = log.with_code(0).stderr;
    let expected =
        ["create  key 7 \"public\" of alice", "create  key 8 \"private\" of alice", "create  trust anchor 1"];
    assert_eq!(changes(&log)[..3], expected);
    assert!(log.ends_with("/public.pem\n") && files_beside(&cluster).is_empty(), "{log}");
    feed(&cluster, line, script).with_code(0);
}

#[test]
fn a_single_command_writes_no_file() {
    let cluster = Cluster::populated(2);
    let line = format!(
        "{AS_ADMIN} cloudhsm-cli --config cluster --rehearse quorum token-sign generate --service registration \
         --token token"
    );

    let log = feed(&cluster, &line, "").with_code(0).stderr;

    assert!(log.ends_with("/token\n") && files_beside(&cluster).is_empty(), "{log}");
}

#[test]
fn a_fault_reaches_only_the_copy() {
    let cluster = Cluster::populated(2);
    let line = format!("{AS_ADMIN} cloudhsm-cli --config cluster");

    let rehearsal = format!("{line} --rehearse --fault 'server 1 is down' {DELETE_BOB} --allow-unreachable");
    let log = feed(&cluster, &rehearsal, "").stderr;

    assert_eq!(changes(&log)[0], "DELETE  user bob(CU) (only on server 0)");
    feed(&cluster, &format!("{line} {DELETE_BOB}"), "").with_code(0);
}

#[test]
fn a_test_cluster_is_not_rehearsed() {
    let cluster = Cluster::populated(1);
    for options in ["--dev 1", "--dev-dir kept"] {
        let exited = feed(&cluster, &format!("cloudhsm-cli {options} user list --rehearse"), "").with_code(2);
        assert!(exited.stderr.contains("--rehearse needs the directory"), "{}", exited.stderr);
        assert!(exited.stdout.is_empty() && files_beside(&cluster).is_empty());
    }
}

#[test]
fn another_cluster_of_the_configuration_is_out_of_reach() {
    let [cluster, other] = [1, 1].map(Cluster::populated);
    let read = |cluster: &Cluster, id: &str| {
        let path = cluster.path("cloudhsm-pkcs11.cfg");
        let mut config: serde_json::Value = serde_json::from_slice(&std::fs::read(path).unwrap()).unwrap();
        config["clusters"][0]["cluster"]["cluster_id"] = id.into();
        config["clusters"][0].take()
    };
    let both = serde_json::json!({ "clusters": [read(&other, "other"), read(&cluster, "own")] });
    std::fs::write(cluster.path("both.cfg"), both.to_string()).unwrap();
    let line = |id| format!("{AS_ADMIN} cloudhsm-cli --config cluster/both.cfg --cluster-id {id} --rehearse");

    let log = feed(&cluster, &format!("{} {DELETE_BOB}", line("own")), "").with_code(0).stderr;
    assert_eq!(changes(&log), ["DELETE  user bob(CU)"]);
    feed(&cluster, &format!("{} {DELETE_BOB}", line("other")), "").with_code(2);
    let script = "login --cluster-id other --username admin --role admin --password password1\n";
    let output = feed(&cluster, &format!("{} interactive", line("own")), script).with_code(1).stdout;
    assert!(output.contains("not part of the rehearsal"), "{output}");
    assert!(other.play("listUsers\n").stdout.contains("bob"));
}
