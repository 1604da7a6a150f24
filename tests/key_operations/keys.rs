//! Import, export, the placement of session keys, and the uses that a key may have.

use std::assert_matches;
use std::sync::Barrier;
use std::thread;

use client::ops::{KeyValue, WrappedKey};
use client::{Client, Error, Key};
use protocol::Refusal;
use protocol::key::{Curve, KeyClass, KeySpec, KeyType};
use protocol::wrapping::WrapMechanism;
use testutils::process::{hsmd, program_path, run, utf8};

use crate::{key_pair, log_in, new_key, rsa_pair, secret_key, start};

const AES: KeySpec = KeySpec::Aes { bytes: 16 };

fn import_aes(client: &Client, value: u8) -> Key {
    client.import_key(KeyValue::Secret(KeyType::Aes, &[value; 16]), new_key(KeyClass::Secret)).unwrap()
}

#[test]
fn an_exported_key_is_imported_as_the_same_key() {
    let (cluster, _daemons) = start(1);
    let client = log_in(&cluster);
    assert_eq!(*client.export_key(&import_aes(&client, 3)).unwrap(), [3; 16]);
    let generated = [Curve::P256, Curve::Ed25519].map(|curve| key_pair(&client, KeySpec::Ec(curve)));
    for [public, private] in generated.into_iter().chain([rsa_pair(&client)]) {
        let pkcs8 = client.export_key(&private.key).unwrap();
        let value = KeyValue::Private(private.attributes.key_type, &pkcs8);
        let imported = client.attributes(&client.import_key(value, new_key(KeyClass::Private)).unwrap());
        assert_eq!(
            key_file::encoding::public_key_of(&imported.unwrap()),
            client.public_key(&public.key).ok()
        );
    }
    let mut unextractable = new_key(KeyClass::Secret);
    unextractable.template.extractable = false;
    let refused = client.export_key(&client.generate_key(AES, unextractable).unwrap()).err();
    assert_matches!(refused, Some(Error::Refused(Refusal::KeyNotExtractable)));
    // The transport key has ended with the login.
    client.close();
    client.log_in("alice", "crypto12").unwrap();
    assert_eq!(*client.export_key(&import_aes(&client, 4)).unwrap(), [4; 16]);
}

#[test]
fn an_empty_password_ends_the_earlier_login_like_a_wrong_one() {
    let (cluster, _daemons) = start(1);
    for password in ["incorrect", ""] {
        let client = log_in(&cluster);
        let refused = client.log_in("alice", password);
        assert_matches!(refused, Err(Error::Refused(Refusal::LoginFailure)));
        assert!(!client.is_logged_in(), "{password:?}");
    }
}

#[test]
fn session_keys_of_all_threads_can_wrap_each_other_also_after_a_failover() {
    const THREADS: usize = 6;
    let (cluster, mut daemons) = start(3);
    let client = log_in(&cluster);
    // Holding all connections at once makes the pool grow, so that each thread gets its own.
    let barrier = Barrier::new(THREADS);
    let create = || {
        client.run(async |_| Ok(barrier.wait())).unwrap();
        [secret_key(&client, AES).key, import_aes(&client, 1)]
    };
    for _ in 0..2 {
        let keys: Vec<Key> = thread::scope(|scope| {
            let threads = [(); THREADS].map(|()| scope.spawn(create));
            threads.into_iter().flat_map(|thread| thread.join().unwrap()).collect()
        });
        for key in &keys[1..] {
            let mechanism = WrapMechanism::AesWrap;
            let wrapped = client.wrap_key(&keys[0], mechanism.clone(), key).unwrap();
            let wrapped = WrappedKey { mechanism, wrapped, class: KeyClass::Secret, key_type: KeyType::Aes };
            let copy = client.unwrap_key(&keys[0], wrapped, new_key(KeyClass::Secret)).unwrap();
            assert_eq!(client.export_key(&copy).unwrap(), client.export_key(key).unwrap());
        }
        daemons.remove(0).kill();
    }
}

#[test]
fn random_bytes_fill_a_buffer_of_several_requests() {
    let (cluster, _daemons) = start(1);
    let mut buffer = vec![0; 40_000];
    log_in(&cluster).random(&mut buffer).unwrap();
    assert!(buffer.chunks(32).all(|chunk| chunk != [0; 32]));
}

#[test]
fn only_a_cluster_with_a_type_refuses_a_use_that_the_class_lacks() {
    let generate = "key generate-asymmetric-pair ec --curve secp256r1 --public-label a --private-label a";
    let cli = program_path("cloudhsm-cli");
    for (options, attributes, code) in [
        ("--nodes 1", "--public-attributes sign=true", 0),
        ("--nodes 1 --hsm-type hsm1.medium", "--public-attributes sign=true", 1),
        ("--nodes 1 --hsm-type hsm1.medium", "--private-attributes verify=true", 1),
        ("--nodes 1 --hsm-type hsm1.medium", "--public-attributes sign=false verify=true", 0),
    ] {
        let mut exec = hsmd(&["exec"]);
        exec.args(options.split(' '))
            .args(["--", utf8(&cli)])
            .args(generate.split(' '))
            .args(attributes.split(' '));
        let output = run(&mut exec, "").with_code(code).stdout;
        assert_eq!(output.contains("a flag that the key's class lacks"), code == 1, "{output}");
    }
}
