//! Before a program exits, it waits until the HSMs have ended its login, so that the next program can change the user.
//! Here a relay withholds that confirmation, so each program waits out its second, and must keep its exit code.

use std::fs;

use serde_json::{Value, json};
use testutils::close_relay::CloseRelay;
use testutils::cluster::{CO_PASSWORD, Cluster};
use testutils::process::{Process, cli, kmu, run, utf8};

const CLI_CONFIG: &str = "cloudhsm-pkcs11.cfg";

#[test]
fn the_console_waits_for_the_end_of_its_login() {
    let (cluster, _daemon, relay) = relayed_cluster();
    for (command, code) in [("listUsers", 0), ("getKeyInfo 999", 1)] {
        cluster.play(&format!("loginHSM CU bob crypto12\n{command}\n")).with_code(code);
        relay.assert_client_waited();
    }
}

#[test]
fn the_key_tool_waits_for_the_end_of_its_login() {
    let (cluster, _daemon, relay) = relayed_cluster();
    let login = "loginHSM -u CU -s bob -p crypto12";
    run(&mut kmu(&[utf8(&cluster.config())]), &format!("{login}\n")).with_code(0);
    relay.assert_client_waited();

    let mut single = kmu(&[utf8(&cluster.config()), "singlecmd"]);
    run(single.args(login.split(' ')).arg("findKey"), "").with_code(0);
    relay.assert_client_waited();
}

#[test]
fn a_single_command_of_the_cli_waits_for_the_end_of_its_login() {
    let (cluster, _daemon, relay) = relayed_cluster();
    for (command, code) in [("key list", 0), ("key delete --filter attr.label=missing", 1)] {
        let mut program = cli(&["--config", utf8(&cluster.path(CLI_CONFIG))]);
        program.env("CLOUDHSM_ROLE", "crypto-user").env("CLOUDHSM_PIN", "bob:crypto12");
        run(program.args(command.split(' ')), "").with_code(code);
        relay.assert_client_waited();
    }
}

#[test]
fn the_cli_also_waits_for_a_cluster_that_is_not_selected() {
    let (relayed, _daemon, relay) = relayed_cluster();
    let other = Cluster::new(1);
    let _other_daemon = other.run();
    let clusters = [(&relayed, "relayed"), (&other, "other")].map(|(cluster, id)| {
        cluster.configure_applications(|cluster| cluster["cluster_id"] = id.into());
        let config: Value = serde_json::from_slice(&fs::read(cluster.path(CLI_CONFIG)).unwrap()).unwrap();
        config["clusters"][0].clone()
    });
    let config = relayed.path("both.cfg");
    fs::write(&config, json!({ "clusters": clusters }).to_string()).unwrap();

    let script = "login --username bob --role crypto-user --password crypto12 --cluster-id relayed\n\
                  user list --cluster-id other\n";
    run(&mut cli(&["--config", utf8(&config), "interactive"]), script).with_code(0);
    relay.assert_client_waited();
}

/// Starts one HSM that has the CU bob, behind a relay.
fn relayed_cluster() -> (Cluster, Process, CloseRelay) {
    let cluster = Cluster::activated(1);
    let daemon = cluster.run();
    cluster.play(&format!("loginHSM CO admin {CO_PASSWORD}\ncreateUser CU bob crypto12\ny\n")).with_code(0);
    let relay = CloseRelay::start(&cluster);
    (cluster, daemon, relay)
}
