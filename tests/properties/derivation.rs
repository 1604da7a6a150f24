//! Who may derive keys, and which attributes the derived keys have.

use hsm::SessionId;
use protocol::cipher::MacMechanism;
use protocol::derivation::{Derivation, DeriveKey, MAX_INFO};
use protocol::flags::Flags;
use protocol::key::{GenerateByTemplate, Hash, KeyHandle, KeyTemplate, KeyType};
use protocol::quorum::Service;
use protocol::{Operation, Refusal};

use crate::key_users::{AES, ALICE, BOB, OFFICER, Simulation};
use crate::keys::key_template;

/// Generates an AES key with or without the derive flag.
fn generate_base(sim: &mut Simulation, derive: bool) -> KeyHandle {
    let template = KeyTemplate { flags: Flags { derive, ..Flags::default() }, ..key_template("", "") };
    sim.send(ALICE, GenerateByTemplate { spec: AES, templates: vec![template] }).unwrap()[0]
}

pub(crate) fn derive(base: KeyHandle, after: &[u8]) -> DeriveKey {
    let before = Vec::new();
    let after = after.to_vec();
    let derivation =
        Derivation::Counter { mechanism: MacMechanism::AesCmac, before, counter_bytes: 4, after };
    DeriveKey {
        base,
        derivation,
        key_type: KeyType::GenericSecret,
        bytes: 32,
        template: key_template("new", ""),
    }
}

#[test]
fn only_the_owner_derives_from_a_key_with_the_derive_flag() {
    let mut sim = Simulation::new();
    let base = generate_base(&mut sim, true);
    let unfit = generate_base(&mut sim, false);
    sim.share(ALICE, base, &[BOB]);
    let try_as = |sim: &mut Simulation, caller: SessionId, operation| sim.send(caller, operation).map(|_| ());
    assert_eq!(try_as(&mut sim, ALICE, derive(base, b"1")), Ok(()));
    assert_eq!(try_as(&mut sim, BOB, derive(base, b"1")), Err(Refusal::KeyAccessDenied));
    assert_eq!(try_as(&mut sim, OFFICER, derive(base, b"1")), Err(Refusal::NotAuthorized));
    assert_eq!(try_as(&mut sim, ALICE, derive(unfit, b"1")), Err(Refusal::KeyUnfit));
    let mut of_a_secret = derive(base, b"1");
    if let Derivation::Counter { mechanism, .. } = &mut of_a_secret.derivation {
        *mechanism = MacMechanism::Hmac(Hash::Sha256);
    }
    assert_eq!(try_as(&mut sim, ALICE, of_a_secret), Ok(()), "HMAC takes an AES key here");
    assert_eq!(try_as(&mut sim, ALICE, derive(base, &[0; MAX_INFO])), Ok(()));
    assert_eq!(try_as(&mut sim, ALICE, derive(base, &[0; MAX_INFO + 1])), Err(Refusal::InvalidInput));
    assert_eq!(DeriveKey::SERVICE, Some(Service::UseKey), "with the approvals that the key needs");
}

#[test]
fn a_derived_key_inherits_the_sensitivity_of_its_base() {
    let mut sim = Simulation::new();
    let local = generate_base(&mut sim, true);
    let wrapping = sim.generate_aes(ALICE);
    let wrapped = sim.wrap(ALICE, local, wrapping).unwrap();
    let from_outside = sim.unwrap(ALICE, wrapping, &wrapped).unwrap();
    sim.set(ALICE, from_outside, protocol::attribute::Attribute::Derive, 1).unwrap();
    for base in [local, from_outside] {
        let template = KeyTemplate { extractable: false, ..key_template("new", "") };
        let new = sim.send(ALICE, DeriveKey { template, ..derive(base, b"1") }).unwrap();
        let new = sim.attributes(ALICE, new);
        assert_eq!((new.label.as_str(), new.extractable, new.local), ("new", false, true));
        assert!(!new.never_extractable, "its base may be outside");
        assert_eq!(new.always_sensitive, base == local);
    }
    let template = KeyTemplate {
        extractable: false,
        flags: Flags { derive: true, ..Flags::default() },
        ..key_template("", "")
    };
    let hidden =
        sim.send(ALICE, GenerateByTemplate { spec: AES, templates: vec![template.clone()] }).unwrap()[0];
    let new = sim.send(ALICE, DeriveKey { template, ..derive(hidden, b"1") }).unwrap();
    assert!(sim.attributes(ALICE, new).never_extractable);
}

/// Otherwise the owner could extract a secret that others share with the base key.
#[test]
fn a_key_derived_from_a_guarded_key_is_guarded_and_too_long_to_guess() {
    let mut sim = Simulation::new();
    let base = generate_base(&mut sim, true);
    sim.trust(base);
    let new = sim.send(ALICE, derive(base, b"1")).unwrap();
    assert!(sim.attributes(ALICE, new).wrap_with_trusted);
    let wrapping = sim.generate_aes(ALICE);
    assert_eq!(sim.wrap(ALICE, new, wrapping), Err(Refusal::TrustedKeyNeeded));
    for (bytes, expected) in [(15, Err(Refusal::KeyUnfit)), (16, Ok(()))] {
        let short = DeriveKey { bytes, ..derive(base, b"1") };
        assert_eq!(sim.send(ALICE, short).map(|_| ()), expected);
    }
}
