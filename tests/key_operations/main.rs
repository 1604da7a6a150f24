//! The typed key operations of `Client`, against running HSMs.

#![allow(clippy::unwrap_used, clippy::indexing_slicing, clippy::panic, reason = "a test fails by panicking")]

mod ciphers;
mod keys;
mod members;
mod signatures;

use std::time::Duration;

use client::ops::{KeyValue, LoadedKey, NewKey, Usage};
use client::{Client, Settings};
use files::config::Pkcs11Config;
use protocol::flags::Flags;
use protocol::key::{KeyClass, KeySpec, KeyTemplate, KeyType, Lifetime};
use testutils::cluster::{CO_PASSWORD, Cluster};
use testutils::process::Process;

/// Starts a cluster with the crypto user alice, and one process for each HSM.
fn start(nodes: u32) -> (Cluster, Vec<Process>) {
    let cluster = Cluster::activated(nodes);
    let daemons = (0..nodes).map(|node| cluster.run_hsm(node)).collect();
    cluster.play(&format!("loginHSM CO admin {CO_PASSWORD}\ncreateUser CU alice crypto12\ny\n")).with_code(0);
    (cluster, daemons)
}

/// Returns a client that alice is logged in to. A loaded machine does not make it fail over.
fn log_in(cluster: &Cluster) -> Client {
    let config = Pkcs11Config::load(&cluster.path("cloudhsm-pkcs11.cfg")).unwrap();
    let mut settings = Settings::of(config.clusters().next().unwrap()).unwrap();
    settings.failover_timeout = Duration::from_secs(20);
    let client = Client::new(settings);
    client.log_in("alice", "crypto12").unwrap();
    client
}

/// Returns the attributes of an extractable session key that has all uses of its class.
fn new_key(class: KeyClass) -> NewKey {
    let mut flags = Flags { destroyable: true, ..Flags::default() };
    for usage in Usage::ALL {
        *usage.flag(&mut flags) = usage.fits_class(class);
    }
    KeyTemplate {
        label: String::new(),
        id: String::new(),
        flags,
        extractable: true,
        lifetime: Lifetime::Session,
    }
    .into()
}

fn secret_key(client: &Client, spec: KeySpec) -> LoadedKey {
    client.load_key(client.generate_key(spec, new_key(KeyClass::Secret)).unwrap()).unwrap()
}

/// Returns the public key and the private key.
fn key_pair(client: &Client, spec: KeySpec) -> [LoadedKey; 2] {
    let pair = client.generate_key_pair(spec, new_key(KeyClass::Public), new_key(KeyClass::Private));
    pair.unwrap().map(|key| client.load_key(key).unwrap())
}

/// Imports the first RSA key of `tests/keys`, because generating one is slow.
fn rsa_pair(client: &Client) -> [LoadedKey; 2] {
    let pkcs8 = pem::parse(testutils::test_keys::pem_key("rsa-2048")).unwrap().into_contents();
    let value = KeyValue::Private(KeyType::Rsa, &pkcs8);
    let private = client.load_key(client.import_key(value, new_key(KeyClass::Private)).unwrap()).unwrap();
    let spki = key_file::encoding::public_key_of(&private.attributes).unwrap();
    let public = client.import_key(KeyValue::Public(&spki), new_key(KeyClass::Public));
    [client.load_key(public.unwrap()).unwrap(), private]
}
