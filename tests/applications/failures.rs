//! The stories on a cluster, and what happens to them when HSMs fail.

use std::fs;

use client::cluster::Dial;
use cloudhsm::dev::{DevCluster, Faults};
use serde_json::{Value, json};
use testutils::process::{kmu, run, utf8};
use wire::link::Address;

use crate::{Cluster, cluster, story, story_with};

#[test]
fn programs_use_the_keys_of_a_cluster() {
    let (cluster, _daemon) = cluster(2);
    for name in [
        "keys_of_every_kind_are_made_found_and_used",
        "data_and_keys_are_encrypted",
        "data_is_encrypted_and_authenticated_in_any_number_of_parts",
        "two_programs_agree_on_a_key",
        "a_counter_makes_a_key_of_a_secret",
        "rsa_does_what_older_programs_ask",
        "a_session_takes_its_keys_with_it_and_threads_share_the_login",
    ] {
        let ended = story(name, &cluster).end().with_code(0);
        assert!(ended.stdout.contains("1 passed"), "{}", ended.stdout);
    }
}

/// Sets an option of the library.
fn set_option(cluster: &Cluster, option: &str, value: Value) {
    cluster.configure_applications(|cluster| cluster["options"][option] = value);
}

/// Threads that sign at once have new connections.
#[test]
fn a_new_connection_is_no_second_try() {
    let (cluster, _daemon) = cluster(2);
    set_option(&cluster, "default_retry_mode", json!("off"));
    story("a_session_takes_its_keys_with_it_and_threads_share_the_login", &cluster).end().with_code(0);
}

#[test]
fn a_bare_secret_becomes_a_key_only_if_the_configuration_says_so() {
    let (cluster, _daemon) = cluster(2);
    set_option(&cluster, "enable_ecdh_without_kdf", json!(true));
    let mut program = story("two_programs_agree_on_a_key", &cluster);
    program.send("without a key derivation function\n");
    program.end().with_code(0);
}

#[test]
fn a_program_goes_on_while_an_hsm_is_down_and_after_it_is_back() {
    let (cluster, daemon) = cluster(2);
    daemon.kill();
    let (first, second) = (cluster.run_hsm(0), cluster.run_hsm(1));
    let mut server = story("a_server_signs_for_as_long_as_it_is_asked", &cluster);
    let mut sign = |expected: &str| {
        server.send("data\n");
        server.wait_for(expected);
    };
    sign("\nsigned\n");
    first.kill();
    sign("signed\n");
    let first = cluster.run_hsm(0);
    second.kill();
    // The one that is back does not know the login any more.
    std::thread::sleep(std::time::Duration::from_secs(3));
    sign("signed\n");
    first.kill();
    sign("not signed: ");
    let _again = cluster.run();
    std::thread::sleep(std::time::Duration::from_secs(3));
    sign("signed\n");
    server.end().with_code(0);
}

/// A program may begin while an HSM is down, and makes a key only if there is none.
#[test]
fn a_key_that_is_not_there_is_not_found_though_an_hsm_is_down() {
    let (cluster, daemon) = cluster(2);
    daemon.kill();
    let _first = cluster.run_hsm(0);
    let mut program = story("a_program_signs_with_what_it_may_use", &cluster);
    program.send("missing\n");
    program.wait_for("no such key\n");
    program.end().with_code(0);
}

#[test]
fn one_hsm_is_enough_only_if_the_configuration_says_so() {
    let (cluster, _daemon) = cluster(1);
    let name = "keys_of_every_kind_are_made_found_and_used";
    story(name, &cluster).end().with_code(0);
    let path = cluster.path("cloudhsm-pkcs11.cfg");
    let config = fs::read_to_string(&path).unwrap();
    fs::write(
        &path,
        config
            .replace("\"disable_key_availability_check\": true", "\"disable_key_availability_check\": false"),
    )
    .unwrap();
    let refused = story(name, &cluster).end();
    assert_ne!(refused.code, Some(0), "{}", refused.stdout);
    assert!(refused.stderr.contains("does not meet the availability requirements"), "{}", refused.stderr);
}

/// The program runs on while bob decides who may use his keys, and how many have to approve it.
#[test]
fn programs_may_use_what_the_owner_of_a_key_allows() {
    let (cluster, _daemon) = cluster(2);
    let make = "loginHSM -u CU -s bob -p crypto12\ngenECCKeyPair -i 2 -l bobs\n\
        genECCKeyPair -i 2 -l watched -u 3 -m_value 2\n";
    let made = run(&mut kmu(&[utf8(&cluster.config())]), make).with_code(0).stdout;
    assert!(made.contains("private key handle: 7") && made.contains("private key handle: 9"), "{made}");
    let share = |is_shared: u8| {
        let commands = format!("loginHSM CU bob crypto12\nshareKey 7 3 {is_shared}\ny\n");
        cluster.play(&commands).with_code(0);
    };
    let mut program = story("a_program_signs_with_what_it_may_use", &cluster);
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

/// The HSM has made the key when its connection breaks, and the program does not know.
#[test]
fn a_key_is_made_once_whichever_answer_is_lost() {
    let home = tempfile::tempdir().unwrap();
    let folder = home.path().join("cluster");
    let dev = DevCluster::start(Some(2), Some(&folder), Faults::OnPurpose).unwrap();
    let port = |dial: &Dial| match &dial.address {
        Address::Socket(socket) => socket.port(),
        Address::Named(_, port) => *port,
    };
    let servers = || dev.dials.iter().map(|dial| json!({ "hostname": "127.0.0.1", "port": port(dial) }));
    let ca = folder.join("customerCA.crt");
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

    let mut program = story_with("scenarios::a_program_makes_keys_when_it_is_told", &config);
    program.send("first\n");
    program.wait_for("), found 1\n");
    for (server, calls) in [0, 1].into_iter().flat_map(|server| (0..5).map(move |calls| (server, calls))) {
        dev.inject(&format!("server {server} loses an answer after {calls}").parse().unwrap()).unwrap();
        // The second key meets the fault if the first has not.
        for key in 0..2 {
            program.send(&format!("key {server} {calls} {key}\n"));
            let made = program.wait_for("\n");
            assert!(made.starts_with("Ok(") && made.ends_with("found 1"), "{server}, {calls}: {made}");
        }
    }
    program.send("last\n");
    program.wait_for("), found 1\n");
    program.end().with_code(0);
    dev.stop();
}
