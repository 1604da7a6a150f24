//! Among the keys that only trusted keys may wrap, data keys decrypt. Those that could reveal a wrapped key do not, and
//! neither does any copy of them.

use hsm::{Hsm, SessionId};
use protocol::Refusal;
use protocol::attribute::Attribute::{Trusted, WrapWithTrusted};
use protocol::cipher::{CipherMechanism, Decrypt};
use protocol::key::{
    DeleteKey, GenerateKey, Hash, KeyClass, KeyHandle, Lifetime, Sign, SignMechanism, SignScheme, Template,
};
use protocol::masked::HandleChoice;
use protocol::wrap::{UnwrapHost, WrapKey, WrappedBytes};
use protocol::wrapping::WrapMechanism::{self, AesWrapPad, RsaAes, RsaOaep, RsaPkcs};
use wire::frame::encode;

use crate::key_users::{AES, ALICE, OFFICER, RSA, Simulation};
use crate::symbolic_crypto::Value;

const OAEP: WrapMechanism = RsaOaep(Hash::Sha256);

/// A way to get a key.
type Origin = fn(&mut Simulation) -> KeyHandle;

/// A way to copy a key. The simulation then continues on the HSM that has the copy.
type Copying = fn(&mut Simulation, KeyHandle) -> KeyHandle;

/// The ways to get a key: a name, whether the result counts as a data key, and the function that creates it.
const ORIGINS: [(&str, bool, Origin); 11] = [
    ("generated", true, data_key),
    ("a private key", true, |sim| {
        let private = sim.generate(ALICE, RSA)[1];
        sim.set(ALICE, private, WrapWithTrusted, 1).unwrap();
        private
    }),
    ("unwrapped by a trusted AES key", true, |sim| round_trip_of_data_key(sim, AesWrapPad)[1]),
    ("unwrapped by RSA-AES", true, |sim| round_trip_of_data_key(sim, RsaAes(Hash::Sha256))[1]),
    ("the original of a key unwrapped by OAEP", true, |sim| {
        let [original, copy] = round_trip_of_data_key(sim, OAEP);
        round_trip(sim, copy, AesWrapPad);
        original
    }),
    ("unwrapped by OAEP", false, |sim| {
        let [original, copy] = round_trip_of_data_key(sim, OAEP);
        assert!(!decrypts(sim, copy));
        sim.send(ALICE, DeleteKey { handle: original }).unwrap();
        copy
    }),
    ("trusted", false, trusted),
    ("once trusted", false, |sim| {
        let key = trusted(sim);
        sim.set(OFFICER, key, Trusted, 0).unwrap();
        key
    }),
    ("the pair of a trusted key", false, |sim| trusted_pair(sim)[1]),
    ("the pair of a deleted trusted key", false, |sim| {
        let [public, private] = trusted_pair(sim);
        sim.send(ALICE, DeleteKey { handle: public }).unwrap();
        private
    }),
    ("a trusted session key", false, |sim| {
        let template = Template { lifetime: Lifetime::Session, ..Template::default() };
        let key = sim.send(ALICE, GenerateKey { spec: AES, template }).unwrap()[0];
        sim.trust(key);
        sim.set(OFFICER, key, Trusted, 0).unwrap();
        assert!(!decrypts(sim, key));
        round_trip(sim, key, AesWrapPad)
    }),
];

const COPIES: [(&str, Copying); 6] = [
    ("itself", |_, key| key),
    ("the owner's copy in a clone", |sim, key| copy_to_clone(sim, key, ALICE)),
    ("an officer's copy in a clone", |sim, key| {
        let copy = copy_to_clone(sim, key, OFFICER);
        sim.set(OFFICER, copy, Trusted, 0).unwrap();
        copy
    }),
    ("a replica", |sim, key| {
        let offered = Vec::from_iter(sim.world.hsm.offer(sim.world.hsm.key_ref(key).unwrap()));
        move_to_clone(sim);
        let events = sim.world.hsm.replicate_keys(offered, 0).events;
        sim.world.apply(events);
        key
    }),
    ("wrapped, deleted and unwrapped", |sim, key| {
        let wrapping = trusted(sim);
        let wrapped = sim.wrap(ALICE, key, wrapping).unwrap();
        sim.send(ALICE, DeleteKey { handle: key }).unwrap();
        sim.unwrap(ALICE, wrapping, &wrapped).unwrap()
    }),
    ("after a restart", |sim, key| {
        let snapshot = encode(&sim.world.hsm.snapshot()).unwrap();
        sim.world.hsm = Hsm::from_snapshot(&snapshot).unwrap();
        sim.log_in();
        key
    }),
];

#[test]
fn only_data_keys_decrypt_however_a_key_is_copied() {
    for (origin, is_data_key, create) in ORIGINS {
        for ((first, copy), (second, copy_again)) in
            COPIES.iter().flat_map(|one| COPIES.map(|other| (*one, other)))
        {
            let mut sim = Simulation::new();
            let key = create(&mut sim);
            let key = copy(&mut sim, key);
            let key = copy_again(&mut sim, key);
            assert_eq!(decrypts(&mut sim, key), is_data_key, "{origin}, {first}, {second}");
            let untrusted = sim.generate_aes(ALICE);
            assert_eq!(
                sim.wrap(ALICE, key, untrusted),
                Err(Refusal::TrustedKeyNeeded),
                "{origin}, {first}, {second}"
            );
        }
    }
}

#[test]
fn a_data_key_keeps_the_rules_for_wrapping() {
    let mut sim = Simulation::new();
    let key = data_key(&mut sim);
    let other = data_key(&mut sim);
    assert_eq!(sim.wrap(ALICE, other, key), Err(Refusal::TrustedKeyNeeded));
    let wrapped = sim.wrap_data(ALICE, key, AesWrapPad, Value::secret(1_000_000)).unwrap();
    let unwrapped = sim.unwrap(ALICE, key, &wrapped).unwrap();
    assert!(sim.attributes(ALICE, unwrapped).wrap_with_trusted);
    let pair = sim.generate(ALICE, RSA);
    sim.set(ALICE, pair[1], WrapWithTrusted, 1).unwrap();
    let wrapped = sim.wrap_data(ALICE, pair[0], RsaPkcs, Value::secret(1_000_001)).unwrap();
    assert_eq!(sim.unwrap(ALICE, pair[1], &wrapped), Err(Refusal::KeyUnfit));
    let wrapped = sim.wrap_data(ALICE, pair[0], OAEP, Value::secret(1_000_002)).unwrap();
    let unwrapped = sim.unwrap(ALICE, pair[1], &wrapped).unwrap();
    assert!(decrypts(&mut sim, unwrapped), "no trusted key has unwrapped it");
}

/// This and the next two tests keep the limits that docs/hsms/security.md states.
#[test]
fn a_data_key_that_was_trusted_once_never_decrypts_again() {
    let mut sim = Simulation::new();
    let key = data_key(&mut sim);
    assert!(decrypts(&mut sim, key));
    sim.trust(key);
    sim.set(OFFICER, key, Trusted, 0).unwrap();
    assert!(!decrypts(&mut sim, key));
}

#[test]
fn a_private_key_on_a_clone_decrypts_until_its_public_key_is_trusted_there() {
    let mut sim = Simulation::new();
    let pair = sim.generate(ALICE, RSA);
    let [public, private] = [pair[0], pair[1]];
    let before_trust = sim.mask(OFFICER, private).unwrap();
    sim.trust(public);
    sim.set(OFFICER, public, Trusted, 0).unwrap();
    assert!(!decrypts(&mut sim, private));
    let marked = sim.mask(OFFICER, public).unwrap();
    move_to_clone(&mut sim);
    for object in [before_trust, marked] {
        sim.insert(OFFICER, &object, HandleChoice::SameHandle).unwrap();
        assert!(decrypts(&mut sim, private));
    }
    sim.trust(public);
    assert!(!decrypts(&mut sim, private));
}

#[test]
fn only_the_hsm_that_wrapped_a_marked_key_marks_it_again() {
    let mut sim = Simulation::new();
    let [public, private] = trusted_pair(&mut sim);
    let by_oaep = sim.wrap_data(ALICE, public, OAEP, Value::secret(1_000_000)).unwrap();
    let marked = sim.unwrap(ALICE, private, &by_oaep).unwrap();
    let wrapping = trusted(&mut sim);
    let other_member = sim.world.hsm.clone();
    let wrapped = sim.wrap(ALICE, marked, wrapping).unwrap();
    let here = sim.unwrap(ALICE, wrapping, &wrapped).unwrap();
    assert!(!decrypts(&mut sim, here));
    sim.world.hsm = other_member;
    let there = sim.unwrap(ALICE, wrapping, &wrapped).unwrap();
    assert!(decrypts(&mut sim, there));
}

/// Returns whether a key decrypts data, and asserts that all ways to decrypt agree.
fn decrypts(sim: &mut Simulation, key: KeyHandle) -> bool {
    let attributes = sim.attributes(ALICE, key);
    let is_private = attributes.class == KeyClass::Private;
    let (mechanism, wrapping) =
        if is_private { (CipherMechanism::RsaRaw, OAEP) } else { (CipherMechanism::AesEcb, AesWrapPad) };
    let encrypted = WrappedBytes { bytes: vec![0; 16], iv: Vec::new() };
    let decrypted =
        sim.send(ALICE, Decrypt { key, mechanism, encrypted: encrypted.clone(), recipient: vec![4] });
    let is_allowed = decrypted.err() != Some(Refusal::TrustedKeyDecrypts);
    let unwrap = UnwrapHost { wrapping: key, mechanism: wrapping, wrapped: encrypted, recipient: vec![4] };
    assert_eq!(sim.send(ALICE, unwrap).err() != Some(Refusal::TrustedKeyDecrypts), is_allowed);
    if is_private {
        let mechanism = SignMechanism { scheme: SignScheme::RsaRaw, hash: Hash::Sha256 };
        let hash = vec![0; attributes.modulus.unwrap().len()];
        assert_eq!(sim.send(ALICE, Sign { handle: key, mechanism, hash }).is_ok(), is_allowed);
    }
    is_allowed
}

fn data_key(sim: &mut Simulation) -> KeyHandle {
    let key = sim.generate_aes(ALICE);
    sim.set(ALICE, key, WrapWithTrusted, 1).unwrap();
    key
}

fn trusted(sim: &mut Simulation) -> KeyHandle {
    let key = sim.generate_aes(ALICE);
    sim.trust(key);
    key
}

fn trusted_pair(sim: &mut Simulation) -> [KeyHandle; 2] {
    let pair = sim.generate(ALICE, RSA);
    sim.trust(pair[0]);
    [pair[0], pair[1]]
}

/// Returns a new data key, and what a trusted key unwraps of it.
fn round_trip_of_data_key(sim: &mut Simulation, mechanism: WrapMechanism) -> [KeyHandle; 2] {
    let key = data_key(sim);
    [key, round_trip(sim, key, mechanism)]
}

fn round_trip(sim: &mut Simulation, handle: KeyHandle, mechanism: WrapMechanism) -> KeyHandle {
    let [wrapping, unwrapping] = if mechanism == AesWrapPad { [trusted(sim); 2] } else { trusted_pair(sim) };
    let wrapped = sim.send(ALICE, WrapKey { handle, wrapping, mechanism }).unwrap();
    sim.unwrap(ALICE, unwrapping, &wrapped).unwrap()
}

fn copy_to_clone(sim: &mut Simulation, key: KeyHandle, caller: SessionId) -> KeyHandle {
    let object = sim.mask(caller, key).unwrap();
    move_to_clone(sim);
    sim.insert(caller, &object, HandleChoice::SameHandle).unwrap()
}

/// Continues on an HSM that has the same users, and knows no key.
fn move_to_clone(sim: &mut Simulation) {
    sim.world.hsm = Simulation::new().world.hsm;
}
