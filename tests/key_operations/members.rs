//! Members that join the cluster, and members of an older protocol version.

use client::cluster::Dial;
use client::ops::{CipherAlgorithm, KeyValue, Padding};
use client::{Client, Settings};
use files::config::Config;
use protocol::key::{KeyClass, KeyType};
use protocol::search::SearchKeys;
use testutils::older_hsm::older_hsm;
use testutils::process::{hsmd, run, utf8};
use tokio::runtime::Runtime;
use wire::link::Address;

use crate::{log_in, new_key, start};

#[test]
fn the_next_call_learns_of_a_new_member() {
    let (cluster, _daemons) = start(2);
    let clients = [log_in(&cluster), log_in(&cluster)];
    run(&mut hsmd(&["cluster", "add-member", "--dir", utf8(&cluster.path(""))]), "").with_code(0);
    let _new = cluster.run_hsm(2);
    // The first call goes to one member, the second to all.
    clients[0].random(&mut [0; 16]).unwrap();
    clients[1].find_keys(&SearchKeys::Held(Default::default())).unwrap();
    for client in clients {
        assert_eq!(client.run(async |connection| Ok(connection.members())).unwrap().len(), 3);
    }
}

#[test]
fn every_version_imports_keys_and_encrypts_bulk_data_alike() {
    let (cluster, _daemons) = start(1);
    let runtime = Runtime::new().unwrap();
    let server = Config::load(&cluster.config()).unwrap().entries()[0].clone();
    let data: Vec<u8> = (0..=255).cycle().take(200_001).collect();
    let cbc = || CipherAlgorithm::AesCbc([1; 16], Padding::Pkcs7);
    let results = (protocol::release::NINTH..=protocol::message::VERSION).map(|version| {
        let address = format!("{}:{}", server.hostname, server.port).parse().unwrap();
        let address = Address::Socket(runtime.block_on(older_hsm(version, &cluster.path("hsm0"), address)));
        let client = Client::new(Settings::of_all(vec![Dial { address, ..Dial::new(&server).unwrap() }]));
        client.log_in("alice", "crypto12").unwrap();
        let imported = client.import_key(KeyValue::Secret(KeyType::Aes, &[3; 16]), new_key(KeyClass::Secret));
        let key = client.load_key(imported.unwrap()).unwrap();
        assert!(key.key.initial_attributes().is_none_or(|initial| initial == key.attributes), "{version}");
        let encrypted = client.encrypt(&key, cbc(), &data).unwrap().bytes;
        assert!(client.decrypt(&key, cbc(), &encrypted).unwrap() == data, "{version}");
        (key.attributes, encrypted)
    });
    let results: Vec<_> = results.collect();
    assert!(results.iter().all(|result| *result == results[0]));
}
