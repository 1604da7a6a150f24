//! Several clusters in one configuration, and copies from one to its clone.

use std::fs;

use serde_json::{Value, json};
use testutils::cluster::Cluster;
use testutils::process::{hsmd, run, utf8};

use super::{ADMIN, ALICE, Desk};

#[test]
fn a_clone_gets_users_and_keys_of_the_original() {
    let desk = Desk::new(1);
    let backup = desk.home.path().join("backup");
    let online = desk.cluster.path("hsm0");
    run(&mut hsmd(&["backup", utf8(&online), "--out", utf8(&backup)]), "").with_code(0);
    let clone = Cluster::clone_of(&backup, 1);
    let _clone = clone.run();
    // One configuration for both.
    let path = desk.cluster.path("cloudhsm-pkcs11.cfg");
    let read = |path| -> Value { serde_json::from_slice(&fs::read(path).unwrap()).unwrap() };
    let (mut config, other) = (read(path.clone()), read(clone.path("cloudhsm-pkcs11.cfg")));
    config["clusters"].as_array_mut().unwrap().push(other["clusters"][0].clone());
    for (number, id) in ["cluster-east", "cluster-west"].into_iter().enumerate() {
        config["clusters"][number]["cluster"]["cluster_id"] = id.into();
    }
    fs::write(&path, config.to_string()).unwrap();

    let several = desk.refused(ADMIN, &["user", "list"]);
    assert!(several.contains("--cluster-id") && several.contains("cluster-east, cluster-west"), "{several}");
    let east = ["--cluster-id", "cluster-east"];
    let create = ["user", "create", "--username", "carl", "--role", "crypto-user", "--password", "crypto123"];
    desk.done(ADMIN, &[&create[..], &east].concat());
    let make = ["key", "generate-symmetric", "aes", "--key-length-bytes", "16", "--label", "moved"];
    desk.done(ALICE, &[&make[..], &east].concat());

    let mut session = desk.session();
    for cluster in ["cluster-east", "cluster-west"] {
        let login = format!("login --username admin --role admin --password {}", ADMIN.2);
        session.done(&format!("{login} --cluster-id {cluster}"));
    }
    let way = "--source-cluster-id cluster-east --destination-cluster-id cluster-west";
    let replicated = session.done(&format!("user replicate --username carl --role crypto-user {way}"));
    assert_eq!(replicated["user"]["username"], "carl");
    assert_eq!(replicated["message"], "Successfully replicated user");
    let replicated = session.done(&format!("key replicate --filter key-reference=6 {way}"));
    assert_eq!(replicated["message"], "Successfully replicated key");
    assert_eq!(replicated["key"]["attributes"]["label"], "moved");
    let west = ["key", "list", "--cluster-id", "cluster-west"];
    let found = desk.done(ALICE, &west);
    assert_eq!(
        found["matched_keys"],
        json!([{ "key-reference": "0x0000000000000006", "attributes": { "label": "moved" } }])
    );
}
