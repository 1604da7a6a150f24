//! Encryption and decryption.

use std::assert_matches;

use client::Error;
use client::ops::{CipherAlgorithm, Direction, InputError, Padding};
use protocol::key::{Hash, KeyClass, KeySpec, Lifetime};
use protocol::wrapping::Gcm;
use rustix::process::{Pid, Resource, Rlimit, prlimit};
use testutils::cluster::CO_PASSWORD;
use testutils::environment::clean_command;
use testutils::process::Process;

use crate::{log_in, new_key, rsa_pair, secret_key, start};

#[test]
fn each_algorithm_restores_the_plaintext_within_the_announced_lengths() {
    let (cluster, _daemons) = start(1);
    let client = log_in(&cluster);
    let aes = secret_key(&client, KeySpec::Aes { bytes: 32 });
    let des = secret_key(&client, KeySpec::TripleDes);
    let [public, private] = rsa_pair(&client);
    let gcm = || Gcm { aad: b"header".to_vec(), ..Gcm::default() };
    for (algorithm, encrypting, decrypting, length) in [
        (CipherAlgorithm::AesEcb(Padding::None), &aes, &aes, 32),
        (CipherAlgorithm::AesEcb(Padding::Pkcs7), &aes, &aes, 33),
        (CipherAlgorithm::AesCbc([1; 16], Padding::None), &aes, &aes, 40_000),
        (CipherAlgorithm::AesCbc([1; 16], Padding::Pkcs7), &aes, &aes, 40_001),
        (CipherAlgorithm::AesCtr { counter: [1; 16], counter_bits: 32 }, &aes, &aes, 40_001),
        (CipherAlgorithm::AesGcm { gcm: gcm(), iv: None }, &aes, &aes, 33),
        (CipherAlgorithm::AesGcmPrefixed(gcm()), &aes, &aes, 33),
        (CipherAlgorithm::TripleDesEcb(Padding::Pkcs7), &des, &des, 9),
        (CipherAlgorithm::TripleDesCbc([1; 8], Padding::None), &des, &des, 24),
        (CipherAlgorithm::RsaRaw, &public, &private, 256),
        (CipherAlgorithm::RsaPkcs, &public, &private, 245),
        (CipherAlgorithm::RsaOaep(Hash::Sha256), &public, &private, 190),
    ] {
        let plaintext = vec![5; length];
        let bound = encrypting.cipher(algorithm.clone(), Direction::Encrypt).unwrap().output_len(length);
        let encrypted = client.encrypt(encrypting, algorithm.clone(), &plaintext).unwrap();
        assert_eq!(Ok(encrypted.bytes.len()), bound, "{algorithm:?}");
        assert!(!encrypted.bytes.starts_with(&plaintext), "{algorithm:?}");
        let algorithm = match algorithm {
            CipherAlgorithm::AesGcm { gcm, .. } => CipherAlgorithm::AesGcm { gcm, iv: encrypted.iv },
            other => other,
        };
        assert_eq!(client.decrypt(decrypting, algorithm.clone(), &encrypted.bytes).unwrap(), plaintext);
        let other = if encrypting.attributes == des.attributes { &aes } else { &des };
        assert_eq!(other.cipher(algorithm, Direction::Decrypt).err(), Some(InputError::KeyType));
    }
    let short_counter = CipherAlgorithm::AesCtr { counter: [0xff; 16], counter_bits: 8 };
    let overflow = client.encrypt(&aes, short_counter, &[0; 17]).err();
    assert_matches!(overflow, Some(Error::Input(InputError::CounterOverflow(_))));
}

/// The first encryption marks the key, so that it is not trusted by accident.
#[test]
fn a_key_encrypts_on_a_full_disk_and_is_marked_by_its_next_encryption() {
    let (cluster, _) = start(1);
    let ignoring_sigxfsz = ["-c", "trap '' XFSZ; exec \"$@\"", "-", env!("CARGO_BIN_EXE_hsmd"), "run"];
    let daemon = Process::start(clean_command("sh").args(ignoring_sigxfsz).arg(cluster.path("")));
    daemon.wait_until_ready();
    let limit_file_size = |current| {
        let limit = Rlimit { current, maximum: None };
        prlimit(Pid::from_raw(daemon.id().cast_signed()), Resource::Fsize, limit).unwrap();
    };
    cluster.configure_applications(|it| it["options"]["disable_key_availability_check"] = true.into());
    let client = log_in(&cluster);
    let mut new = new_key(KeyClass::Secret);
    new.template.lifetime = Lifetime::Token;
    let key = client.load_key(client.generate_key(KeySpec::Aes { bytes: 32 }, new).unwrap()).unwrap();
    let encrypt = || client.encrypt(&key, CipherAlgorithm::AesEcb(Padding::None), &[0; 16]).unwrap();

    limit_file_size(Some(0));
    encrypt();
    limit_file_size(None);
    daemon.wait_for_log(": the store works again");
    encrypt();

    let trust = format!("loginHSM CO admin {CO_PASSWORD}\nsetAttribute 6 134 1\ny\n");
    let refused = cluster.play(&trust).with_code(1);
    assert!(refused.stderr.contains("setAttribute <key-handle> 261 0"), "{}", refused.stderr);
}
