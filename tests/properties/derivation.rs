//! Who derives keys from which, and what comes of them.

use hsm::SessionId;
use protocol::cipher::MacMechanism;
use protocol::derivation::{Derivation, DeriveKey, MAX_INFO};
use protocol::flags::Flags;
use protocol::key::{GenerateByTemplate, Hash, KeyHandle, KeyTemplate, KeyType};
use protocol::quorum::Service;
use protocol::{Operation, Refusal};

use crate::key_users::{AES, ALICE, BOB, KeyUsers, OFFICER};
use crate::keys::own_template;

/// One that is like all others but for its flags.
fn make(lab: &mut KeyUsers, derive: bool) -> KeyHandle {
    let template = KeyTemplate { flags: Flags { derive, ..Flags::default() }, ..own_template("", "") };
    lab.ask(ALICE, GenerateByTemplate { spec: AES, templates: vec![template] }).unwrap()[0]
}

pub(crate) fn derive(base: KeyHandle, after: &[u8]) -> DeriveKey {
    let (before, after) = (Vec::new(), after.to_vec());
    let derivation =
        Derivation::Counter { mechanism: MacMechanism::AesCmac, before, counter_bytes: 4, after };
    DeriveKey {
        base,
        derivation,
        key_type: KeyType::GenericSecret,
        bytes: 32,
        template: own_template("new", ""),
    }
}

#[test]
fn only_the_owner_of_a_key_for_it_derives_others() {
    let mut lab = KeyUsers::new();
    let (base, unfit) = (make(&mut lab, true), make(&mut lab, false));
    lab.share(ALICE, base, &[BOB]);
    let try_as = |lab: &mut KeyUsers, who: SessionId, operation| lab.ask(who, operation).map(|_| ());
    assert_eq!(try_as(&mut lab, ALICE, derive(base, b"1")), Ok(()));
    assert_eq!(try_as(&mut lab, BOB, derive(base, b"1")), Err(Refusal::KeyAccessDenied));
    assert_eq!(try_as(&mut lab, OFFICER, derive(base, b"1")), Err(Refusal::NotAuthorized));
    assert_eq!(try_as(&mut lab, ALICE, derive(unfit, b"1")), Err(Refusal::KeyUnfit));
    let mut of_a_secret = derive(base, b"1");
    if let Derivation::Counter { mechanism, .. } = &mut of_a_secret.derivation {
        *mechanism = MacMechanism::Hmac(Hash::Sha256);
    }
    assert_eq!(try_as(&mut lab, ALICE, of_a_secret), Ok(()), "HMAC takes an AES key here");
    assert_eq!(try_as(&mut lab, ALICE, derive(base, &[0; MAX_INFO])), Ok(()));
    assert_eq!(try_as(&mut lab, ALICE, derive(base, &[0; MAX_INFO + 1])), Err(Refusal::InvalidInput));
    assert_eq!(DeriveKey::SERVICE, Some(Service::UseKey), "with the approvals that the key needs");
}

#[test]
fn a_derived_key_was_as_secret_as_its_base() {
    let mut lab = KeyUsers::new();
    let made_here = make(&mut lab, true);
    let wrapping = lab.make_aes(ALICE);
    let wrapped = lab.wrap(ALICE, made_here, wrapping).unwrap();
    let from_outside = lab.unwrap(ALICE, wrapping, &wrapped).unwrap();
    lab.set(ALICE, from_outside, protocol::attribute::Attribute::Derive, 1).unwrap();
    for base in [made_here, from_outside] {
        let template = KeyTemplate { extractable: false, ..own_template("new", "") };
        let new = lab.ask(ALICE, DeriveKey { template, ..derive(base, b"1") }).unwrap();
        let new = lab.attributes(ALICE, new);
        assert_eq!((new.label.as_str(), new.extractable, new.local), ("new", false, true));
        assert!(!new.never_extractable, "its base may be outside");
        assert_eq!(new.always_sensitive, base == made_here);
    }
    let template = KeyTemplate {
        extractable: false,
        flags: Flags { derive: true, ..Flags::default() },
        ..own_template("", "")
    };
    let hidden =
        lab.ask(ALICE, GenerateByTemplate { spec: AES, templates: vec![template.clone()] }).unwrap()[0];
    let new = lab.ask(ALICE, DeriveKey { template, ..derive(hidden, b"1") }).unwrap();
    assert!(lab.attributes(ALICE, new).never_extractable);
}

/// Else its owner could take out what others have in common with it.
#[test]
fn what_a_guarded_key_makes_is_guarded_and_too_long_to_guess() {
    let mut lab = KeyUsers::new();
    let base = make(&mut lab, true);
    lab.trust(base);
    let new = lab.ask(ALICE, derive(base, b"1")).unwrap();
    assert!(lab.attributes(ALICE, new).wrap_with_trusted);
    let wrapping = lab.make_aes(ALICE);
    assert_eq!(lab.wrap(ALICE, new, wrapping), Err(Refusal::TrustedKeyNeeded));
    for (bytes, expected) in [(15, Err(Refusal::KeyUnfit)), (16, Ok(()))] {
        let short = DeriveKey { bytes, ..derive(base, b"1") };
        assert_eq!(lab.ask(ALICE, short).map(|_| ()), expected);
    }
}
