//! A trusted key never decrypts data, so a key that has encrypted data is not trusted by accident.

use hsm::{Event, Hsm};
use protocol::attribute::Attribute::{Decrypt, Trusted, WrapWithTrusted};
use protocol::cipher::{CipherMechanism, Encrypt};
use protocol::key::{DeleteKey, GenerateKey, Hash, KeyHandle, Lifetime, Template};
use protocol::masked::{HandleChoice, InsertKeys, InsertOutcome, KeyCopy, OnConflict};
use protocol::wrap::WrapHost;
use protocol::wrapping::WrapMechanism::{AesWrapPad, RsaOaep};
use protocol::{Refusal, SecretBytes};
use wire::frame::encode;

use crate::key_users::{AES, ALICE, OFFICER, RSA, Simulation};
use crate::symbolic_crypto::Value;

const REFUSED: Result<(), Refusal> = Err(Refusal::KeyHasEncrypted);

#[test]
fn a_key_that_has_encrypted_is_trusted_only_once_its_owner_gives_up_the_data() {
    for lifetime in [Lifetime::Token, Lifetime::Session] {
        let mut sim = Simulation::new();
        let template = Template { lifetime, ..Template::default() };
        let key = sim.send(ALICE, GenerateKey { spec: AES, template }).unwrap()[0];
        encrypt(&mut sim, key);

        assert_eq!(sim.set(OFFICER, key, Trusted, 1), REFUSED);
        assert_eq!(sim.set(OFFICER, key, Trusted, 0), Ok(()));
        sim.set(ALICE, key, Decrypt, 0).unwrap();
        assert_eq!(sim.set(OFFICER, key, Trusted, 1), Ok(()));
    }
}

#[test]
fn a_key_that_has_only_wrapped_unwrapped_or_imported_keys_is_trusted() {
    let mut sim = Simulation::new();
    let key = sim.generate_aes(ALICE);
    let other = sim.generate_aes(ALICE);
    let wrapped = sim.wrap(ALICE, other, key).unwrap();
    sim.unwrap(ALICE, key, &wrapped).unwrap();
    let imported = sim.wrap_data(ALICE, key, AesWrapPad, Value::secret(1_000_000)).unwrap();
    sim.unwrap(ALICE, key, &imported).unwrap();

    assert_eq!(sim.set(OFFICER, key, Trusted, 1), Ok(()));
}

#[test]
fn every_key_with_the_same_value_counts() {
    let mut sim = Simulation::new();
    let key = sim.generate_aes(ALICE);
    let object = sim.mask(ALICE, key).unwrap();
    let copy = sim.insert(ALICE, &object, HandleChoice::NewHandle(Vec::new())).unwrap();
    encrypt(&mut sim, copy);

    assert_eq!(sim.set(OFFICER, key, Trusted, 1), REFUSED);
    sim.set(ALICE, copy, Decrypt, 0).unwrap();
    assert_eq!(sim.set(OFFICER, key, Trusted, 1), REFUSED, "the original still decrypts the copy's data");
    sim.set(ALICE, key, Decrypt, 0).unwrap();
    assert_eq!(sim.set(OFFICER, key, Trusted, 1), Ok(()));
}

#[test]
fn a_public_key_that_has_encrypted_is_trusted_only_if_its_private_key_does_not_decrypt() {
    let mut sim = Simulation::new();
    let pair = sim.generate(ALICE, RSA);
    let data = SecretBytes::new(Value::secret(1_000_000).to_bytes().into());
    sim.send(ALICE, WrapHost { wrapping: pair[0], mechanism: RsaOaep(Hash::Sha256), data }).unwrap();

    assert_eq!(sim.set(OFFICER, pair[0], Trusted, 1), REFUSED);
    assert!(sim.world.hsm.token_keys().all(|(_, key)| key.has_encrypted));
    sim.set(ALICE, pair[1], Decrypt, 0).unwrap();
    assert_eq!(sim.set(OFFICER, pair[0], Trusted, 1), Ok(()));
}

#[test]
fn the_mark_survives_a_restart_a_copy_and_replication() {
    let moves: [fn(&mut Simulation, KeyHandle) -> KeyHandle; 4] = [
        |sim, key| {
            let snapshot = encode(&sim.world.hsm.snapshot()).unwrap();
            sim.world.hsm = Hsm::from_snapshot(&snapshot).unwrap();
            sim.log_in();
            key
        },
        |sim, key| {
            let object = sim.mask(ALICE, key).unwrap();
            sim.send(ALICE, DeleteKey { handle: key }).unwrap();
            sim.insert(ALICE, &object, HandleChoice::NewHandle(Vec::new())).unwrap()
        },
        |sim, key| {
            let object = sim.mask(OFFICER, key).unwrap();
            *sim = Simulation::new();
            sim.insert(OFFICER, &object, HandleChoice::SameHandle).unwrap()
        },
        |sim, key| {
            let offered = Vec::from_iter(sim.world.hsm.offer(sim.world.hsm.key_ref(key).unwrap()));
            *sim = Simulation::new();
            sim.world.apply(sim.world.hsm.replicate_keys(offered, 0).events);
            key
        },
    ];
    for (index, move_key) in moves.into_iter().enumerate() {
        let mut sim = Simulation::new();
        let key = sim.generate_aes(ALICE);
        encrypt(&mut sim, key);
        let key = move_key(&mut sim, key);
        assert_eq!(sim.set(OFFICER, key, Trusted, 1), REFUSED, "{index}");
    }
}

#[test]
fn the_mark_outlives_the_key_that_has_encrypted() {
    let mut sim = Simulation::new();
    let key = sim.generate_aes(ALICE);
    let unmarked = sim.mask(ALICE, key).unwrap();
    let earlier_copy = sim.insert(ALICE, &unmarked, HandleChoice::NewHandle(Vec::new())).unwrap();
    encrypt(&mut sim, key);
    sim.send(ALICE, DeleteKey { handle: key }).unwrap();
    assert_eq!(sim.set(OFFICER, earlier_copy, Trusted, 1), REFUSED);

    sim.send(ALICE, DeleteKey { handle: earlier_copy }).unwrap();
    sim.world.hsm = sim.world.hsm.clone_as(hsm::Identity::default());
    sim.log_in();
    let from_file = sim.insert(ALICE, &unmarked, HandleChoice::NewHandle(Vec::new())).unwrap();
    assert_eq!(sim.set(OFFICER, from_file, Trusted, 1), REFUSED);
}

#[test]
fn an_officers_copy_does_not_trust_a_key_that_has_encrypted_here() {
    let mut sim = Simulation::new();
    let key = sim.generate_aes(ALICE);
    let untrusted = sim.world.hsm.clone();
    sim.trust(key);
    let trusted = sim.mask(OFFICER, key).unwrap();
    sim.world.hsm = untrusted;
    encrypt(&mut sim, key);

    assert_eq!(sim.insert(OFFICER, &trusted, HandleChoice::SameHandle), Err(Refusal::KeyHasEncrypted));
}

#[test]
fn a_copy_under_another_handle_is_refused_only_if_it_would_stop_a_key_from_decrypting() {
    let mut sim = Simulation::new();
    let key = sim.generate_aes(ALICE);
    let untrusted = sim.world.hsm.clone();
    let object = sim.mask(ALICE, key).unwrap();
    let twin = sim.insert(ALICE, &object, HandleChoice::NewHandle(Vec::new())).unwrap();
    sim.trust(twin);
    let trusted = sim.mask(OFFICER, twin).unwrap();
    sim.world.hsm = untrusted;
    encrypt(&mut sim, key);
    let encrypted = sim.world.hsm.clone();

    for place in [HandleChoice::SameHandle, HandleChoice::NewHandle(Vec::new())] {
        let insert = |sim: &mut Simulation, caller| sim.insert(caller, &trusted, place.clone()).map(|_| ());
        sim.world.hsm = encrypted.clone();
        assert_eq!(insert(&mut sim, OFFICER), REFUSED);
        // A CU's copy has only the mark, which does not affect a key that is not guarded.
        assert_eq!(insert(&mut sim, ALICE), Ok(()));
        encrypt(&mut sim, key);

        sim.world.hsm = encrypted.clone();
        sim.set(ALICE, key, WrapWithTrusted, 1).unwrap();
        assert_eq!(insert(&mut sim, ALICE), REFUSED);
        sim.set(ALICE, key, Decrypt, 0).unwrap();
        assert_eq!(insert(&mut sim, OFFICER), Ok(()));
    }
}

#[test]
fn a_copy_that_is_otherwise_equal_brings_the_mark() {
    let mut sim = Simulation::new();
    let key = sim.generate_aes(ALICE);
    let unused = sim.world.hsm.clone();
    encrypt(&mut sim, key);
    let object = sim.mask(OFFICER, key).unwrap();

    sim.world.hsm = unused;
    sim.insert(OFFICER, &object, HandleChoice::SameHandle).unwrap();

    assert_eq!(sim.set(OFFICER, key, Trusted, 1), REFUSED);
}

#[test]
fn the_copies_of_a_pair_that_has_given_up_its_data_are_inserted_together_or_with_the_private_key_first() {
    let mut sim = Simulation::new();
    let pair = sim.generate(ALICE, RSA);
    let data = SecretBytes::new(Value::secret(1_000_000).to_bytes().into());
    sim.send(ALICE, WrapHost { wrapping: pair[0], mechanism: RsaOaep(Hash::Sha256), data }).unwrap();
    let untrusted = sim.world.hsm.clone();
    sim.set(ALICE, pair[1], Decrypt, 0).unwrap();
    sim.trust(pair[0]);
    let [public, private] = [pair[0], pair[1]].map(|key| sim.mask(OFFICER, key).unwrap());

    sim.world.hsm = untrusted.clone();
    assert_eq!(sim.insert(OFFICER, &public, HandleChoice::SameHandle), Err(Refusal::KeyHasEncrypted));
    sim.insert(OFFICER, &private, HandleChoice::SameHandle).unwrap();
    sim.insert(OFFICER, &public, HandleChoice::SameHandle).unwrap();

    sim.world.hsm = untrusted;
    let copies =
        [public, private].map(|object| KeyCopy { object, existing: OnConflict::Replace, planned: None });
    let rows = sim.send(OFFICER, InsertKeys { copies: copies.into() }).unwrap();
    assert_eq!(rows, [pair[0], pair[1]].map(|key| Ok(InsertOutcome::Replaced(key))));
}

#[test]
fn the_mark_is_written_once_and_is_no_difference() {
    let mut sim = Simulation::new();
    let key = sim.generate_aes(ALICE);
    let unused = sim.world.hsm.clone();

    (0..3).for_each(|_| encrypt(&mut sim, key));

    let events = sim.world.history.iter().flatten();
    assert_eq!(events.filter(|event| matches!(event, Event::KeyHasEncrypted(_))).count(), 1);
    assert!(unused.keys_behind(&sim.world.hsm).is_empty());
}

fn encrypt(sim: &mut Simulation, key: KeyHandle) {
    let data = SecretBytes::new(Value::secret(1_000_000).to_bytes().into());
    sim.send(ALICE, Encrypt { key, mechanism: CipherMechanism::AesGcm(Default::default()), data }).unwrap();
}
