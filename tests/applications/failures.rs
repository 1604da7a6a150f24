//! Runs the scenarios on a cluster, also while HSMs fail.

use std::fs;

use client::cluster::Dial;
use cloudhsm::internal::runner::{ClusterPlan, DevCluster};
use serde_json::{Value, json};
use testutils::needs;
use testutils::process::{kmu, run, utf8};
use wire::link::Address;

use crate::shell::exec;
use crate::{Cluster, cluster, start_scenario, start_test};

#[test]
fn programs_use_the_keys_of_a_cluster() {
    let (cluster, _daemon) = cluster(2);
    for name in [
        "keys_are_generated_found_and_used",
        "data_and_keys_are_encrypted",
        "multi_part_encryption_and_hmac",
        "ecdh_key_agreement",
        "counter_mode_key_derivation",
        "legacy_rsa_mechanisms",
        "session_keys_end_with_their_session_and_threads_share_the_login",
    ] {
        start_scenario(name, &cluster).end().with_code(0);
    }
}

/// Sets an option of the library.
fn set_option(cluster: &Cluster, option: &str, value: Value) {
    cluster.configure_applications(|cluster| cluster["options"][option] = value);
}

/// Concurrent threads open new connections, which must work with retries turned off.
#[test]
fn opening_a_connection_does_not_count_as_a_retry() {
    let (cluster, _daemon) = cluster(2);
    set_option(&cluster, "default_retry_mode", json!("off"));
    start_scenario("session_keys_end_with_their_session_and_threads_share_the_login", &cluster)
        .end()
        .with_code(0);
}

#[test]
fn ecdh_without_a_kdf_works_if_it_is_enabled() {
    let (cluster, _daemon) = cluster(2);
    set_option(&cluster, "enable_ecdh_without_kdf", json!(true));
    let mut program = start_scenario("ecdh_key_agreement", &cluster);
    program.send("without a key derivation function\n");
    program.end().with_code(0);
}

#[test]
fn an_application_continues_while_an_hsm_is_down_and_after_it_restarts() {
    let (cluster, daemon) = cluster(2);
    daemon.kill();
    let first = cluster.run_hsm(0);
    let second = cluster.run_hsm(1);
    let mut server = start_test("servers::signing_server", &cluster.path("cloudhsm-pkcs11.cfg"));
    let mut sign = |expected: &str| {
        server.send("data\n");
        server.wait_for(expected);
    };
    sign("\nsigned\n");
    first.kill();
    sign("signed\n");
    let first = cluster.run_hsm(0);
    second.kill();
    // The restarted HSM has lost the login.
    sign("signed\n");
    first.kill();
    sign("not signed: ");
    let _again = cluster.run();
    sign("signed\n");
    server.end().with_code(0);
}

/// An application that creates a key only if it is missing must be able to start while an HSM is down.
#[test]
fn a_missing_key_is_reported_as_not_found_while_an_hsm_is_down() {
    let (cluster, daemon) = cluster(2);
    daemon.kill();
    let _first = cluster.run_hsm(0);
    let mut program = start_test("servers::sign_by_label", &cluster.path("cloudhsm-pkcs11.cfg"));
    program.send("missing\n");
    program.wait_for("no such key\n");
    program.end().with_code(0);
}

#[test]
fn one_hsm_suffices_only_if_the_availability_check_is_disabled() {
    let (cluster, _daemon) = cluster(1);
    let name = "keys_are_generated_found_and_used";
    start_scenario(name, &cluster).end().with_code(0);
    let path = cluster.path("cloudhsm-pkcs11.cfg");
    let config = fs::read_to_string(&path).unwrap();
    fs::write(
        &path,
        config
            .replace("\"disable_key_availability_check\": true", "\"disable_key_availability_check\": false"),
    )
    .unwrap();
    let refused = start_scenario(name, &cluster).end();
    assert_ne!(refused.code, Some(0), "{}", refused.stdout);
    assert!(refused.stderr.contains("does not meet the availability requirements"), "{}", refused.stderr);
}

/// The application keeps running while bob changes the sharing of his keys.
#[test]
fn applications_follow_a_keys_sharing_and_quorum() {
    let (cluster, _daemon) = cluster(2);
    let commands = "loginHSM -u CU -s bob -p crypto12\ngenECCKeyPair -i 2 -l bobs\n\
        genECCKeyPair -i 2 -l watched -u 3 -m_value 2\n";
    let created = run(&mut kmu(&[utf8(&cluster.config())]), commands).with_code(0).stdout;
    assert!(
        created.contains("private key handle: 7") && created.contains("private key handle: 9"),
        "{created}"
    );
    let share = |is_shared: u8| {
        let commands = format!("loginHSM CU bob crypto12\nshareKey 7 3 {is_shared}\ny\n");
        cluster.play(&commands).with_code(0);
    };
    let mut program = start_test("servers::sign_by_label", &cluster.path("cloudhsm-pkcs11.cfg"));
    let mut sign = |label: &str, expected: &str| {
        program.send(&format!("{label}\n"));
        program.wait_for(expected);
    };
    sign("bobs", "no such key\n");
    share(1);
    sign("bobs", "signed\n");
    share(0);
    sign("bobs", "no such key\n");
    sign("watched", "not signed: Pkcs11(FunctionRejected, Sign)\n");
    program.end().with_code(0);
}

/// The connection breaks after the HSM has created the key, but before the application knows.
#[test]
fn a_key_is_created_once_whichever_response_is_lost() {
    let home = tempfile::tempdir().unwrap();
    let dir = home.path().join("cluster");
    let dev = DevCluster::start_kept(ClusterPlan::default().kind, Some(2), &dir).unwrap();
    let port = |dial: &Dial| match &dial.address {
        Address::Socket(socket) => socket.port(),
        Address::Named(_, port) => *port,
    };
    let servers = || dev.dials.iter().map(|dial| json!({ "hostname": "127.0.0.1", "port": port(dial) }));
    let ca = dir.join("customerCA.crt");
    let console = home.path().join("console.cfg");
    let with_ca = servers().map(|mut server| {
        server["owner_cert_path"] = json!(ca);
        server
    });
    fs::write(&console, json!({ "servers": with_ca.collect::<Vec<_>>() }).to_string()).unwrap();
    let activate = "loginHSM PRECO admin password\nchangePswd PRECO admin officer123\ny\n\
        createUser CU alice crypto12\ny\n";
    run(&mut testutils::process::console(&[utf8(&console)]), activate).with_code(0);
    let config = home.path().join("cloudhsm-pkcs11.cfg");
    let cluster = json!({ "hsm_ca_file": ca, "servers": servers().collect::<Vec<_>>() });
    fs::write(&config, json!({ "clusters": [{ "cluster": cluster }] }).to_string()).unwrap();

    let mut program = start_test("servers::generate_by_label", &config);
    program.send("first\n");
    program.wait_for("), found 1\n");
    for (server, calls) in [0, 1].into_iter().flat_map(|server| (0..5).map(move |calls| (server, calls))) {
        dev.inject(&format!("server {server} loses an answer after {calls}").parse().unwrap()).unwrap();
        // The second key hits the fault if the first did not.
        for key in 0..2 {
            program.send(&format!("key {server} {calls} {key}\n"));
            let created = program.wait_for("\n");
            assert!(
                created.starts_with("Ok(") && created.ends_with("found 1"),
                "{server}, {calls}: {created}"
            );
        }
    }
    program.send("last\n");
    program.wait_for("), found 1\n");
    program.end().with_code(0);
    dev.stop();
}

#[test]
fn a_session_key_works_although_the_only_hsm_has_lost_its_response() {
    needs!("python");
    exec("--nodes 1", r#"python3 -B "$PROJECT/tests/applications/lost_responses.py""#);
}
