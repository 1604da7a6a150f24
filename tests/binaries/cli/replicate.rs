//! Several clusters in one configuration, and copies from one to its clone.

use std::fs;

use serde_json::{Value, json};
use testutils::cluster::Cluster;
use testutils::family::Family;
use testutils::process::{cli, hsmd, run, utf8};

use super::{ADMIN, ALICE, Fixture};

#[test]
fn a_clone_gets_users_and_keys_of_the_original() {
    let fixture = Fixture::new(1);
    let backup = fixture.home.path().join("backup");
    let online = fixture.cluster.path("hsm0");
    run(&mut hsmd(&["backup", utf8(&online), "--out", utf8(&backup)]), "").with_code(0);
    let clone = Cluster::clone_of(&backup, 1);
    let _clone = clone.run();
    // Put both clusters in one configuration.
    let path = fixture.cluster.path("cloudhsm-pkcs11.cfg");
    let read = |path| -> Value { serde_json::from_slice(&fs::read(path).unwrap()).unwrap() };
    let mut config = read(path.clone());
    let other = read(clone.path("cloudhsm-pkcs11.cfg"));
    config["clusters"].as_array_mut().unwrap().push(other["clusters"][0].clone());
    for (number, id) in ["cluster-east", "cluster-west"].into_iter().enumerate() {
        config["clusters"][number]["cluster"]["cluster_id"] = id.into();
    }
    fs::write(&path, config.to_string()).unwrap();

    let several = fixture.expect_error(ADMIN, &["user", "list"]);
    assert!(several.contains("--cluster-id") && several.contains("cluster-east, cluster-west"), "{several}");
    let east = ["--cluster-id", "cluster-east"];
    let create = ["user", "create", "--username", "carl", "--role", "crypto-user", "--password", "crypto123"];
    fixture.expect_ok(ADMIN, &[&create[..], &east].concat());
    let generate = ["key", "generate-symmetric", "aes", "--key-length-bytes", "16", "--label", "moved"];
    fixture.expect_ok(ALICE, &[&generate[..], &east].concat());

    let mut session = fixture.session();
    for cluster in ["cluster-east", "cluster-west"] {
        let login = format!("login --username admin --role admin --password {}", ADMIN.2);
        session.expect_ok(&format!("{login} --cluster-id {cluster}"));
    }
    let route = "--source-cluster-id cluster-east --destination-cluster-id cluster-west";
    let replicated = session.expect_ok(&format!("user replicate --username carl --role crypto-user {route}"));
    assert_eq!(replicated["user"]["username"], "carl");
    assert_eq!(replicated["message"], "Successfully replicated user");
    let replicated = session.expect_ok(&format!("key replicate --filter key-reference=6 {route}"));
    assert_eq!(replicated["message"], "Successfully replicated key");
    assert_eq!(replicated["key"]["attributes"]["label"], "moved");
    let west = ["key", "list", "--cluster-id", "cluster-west"];
    let found = fixture.expect_ok(ALICE, &west);
    assert_eq!(
        found["matched_keys"],
        json!([{ "key-reference": "0x0000000000000006", "attributes": { "label": "moved" } }])
    );
}

#[test]
fn another_tool_continues_on_the_cluster_of_the_command_line() {
    let family = Family::start();
    let original = family.contents(0);
    let script = format!(
        "#! tool key_mgmt_util\nloginHSM -u CU -s alice -p crypto123\ndeleteKey -k 6\n\
         #! tool cloudhsm_mgmt_util\nloginHSM CO admin {}\ndeleteUser CU alice\n",
        ADMIN.2
    );
    let config = family.config_for_cli();
    run(&mut cli(&["--config", utf8(&config), "--cluster-id", "west", "interactive"]), &script).with_code(0);

    assert_eq!(family.contents(0), original);
    for server in [2, 3] {
        let left = family.contents(server);
        assert!(!left.iter().any(|row| row.contains("alice") || row.contains("payments")), "{left:?}");
    }
}

#[test]
fn a_directive_that_names_a_cluster_overrides_the_command_line() {
    for (tool, list) in [("cloudhsm-cli", "user list"), ("cloudhsm_mgmt_util", "listUsers")] {
        for (id, site, is_original) in [
            ("original", "", true),
            ("clone", "", false),
            ("original", " on clone", false),
            ("clone", " on original", true),
        ] {
            let script = format!("#! setup createUser CU carol crypto123\n#! tool {tool}{site}\n{list}\n");
            let mut command = cli(&["--dev", "1", "--clone", "1", "--cluster-id", id, "interactive"]);
            let users = run(&mut command, &script).with_code(0).stdout;
            assert_eq!(users.contains("carol"), is_original, "{id}, {tool}{site}: {users}");
        }
    }
}

#[test]
fn the_configured_cluster_with_the_id_original_need_not_be_the_first() {
    let family = Family::start();
    family.administer(1, "createUser CU carol crypto123").with_code(0);
    let config = family.config_for_cli();
    fs::write(&config, fs::read_to_string(&config).unwrap().replace("\"west\"", "\"original\"")).unwrap();

    for (tool, list) in [("cloudhsm-cli", "user list"), ("cloudhsm_mgmt_util", "listUsers")] {
        let mut command = cli(&["--config", utf8(&config), "--cluster-id", "east", "interactive"]);
        let users = run(&mut command, &format!("#! tool {tool} on original\n{list}\n")).with_code(0).stdout;
        assert!(users.contains("carol"), "{users}");
    }
}
