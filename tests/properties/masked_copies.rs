//! Inserting a masked copy of a key or user that the HSM already has, in whole or in part.

use hsm::{CopiedKey, CopiedObject, CopiedUser, Event, FingerprintCache, Key, PasswordHash};
use protocol::Refusal;
use protocol::attribute::Attribute;
use protocol::creation::{KeySource, Property};
use protocol::key::MAX_KEYS;
use protocol::key::{DeleteKey, GenerateKey, KeyClass, KeyHandle, KeyType, Template};
use protocol::masked::{
    Difference, ExtractUser, HandleChoice, InsertKey, InsertOutcome, InsertUser, MaskedObject, OnConflict,
};
use protocol::session::Logout;
use protocol::user::UserType;
use protocol::wrap::UnwrapByTemplate;
use protocol::wrapping::WrapMechanism;
use wire::frame::{decode, encode};

use crate::key_users::{AES, ALICE, BOB, CARL, OFFICER, Simulation, id};
use crate::keys::key_template;
use crate::officers;

type Alter = fn(&mut CopiedKey);

#[test]
fn users_copy_their_own_keys_and_officers_any() {
    let mut sim = Simulation::new();
    let key = sim.generate_aes(ALICE);
    sim.share(ALICE, key, &[BOB]);
    assert_eq!(sim.mask(BOB, key), Err(Refusal::KeyAccessDenied));
    let object = sim.mask(ALICE, key).unwrap();
    assert_eq!(sim.mask(OFFICER, key), Ok(object.clone()));
    for place in [HandleChoice::SameHandle, HandleChoice::NewHandle(Vec::new())] {
        assert_eq!(sim.insert(BOB, &object, place), Err(Refusal::KeyAccessDenied));
    }
    // The copy names bob as its owner, but the existing key is not his.
    let owner = (UserType::Cu, "bob".to_owned());
    let bobs = altered(&object, |copied| copied.owner = owner);
    assert_eq!(sim.insert(BOB, &bobs, HandleChoice::SameHandle), Err(Refusal::KeyAccessDenied));
    assert!(sim.insert(OFFICER, &object, HandleChoice::NewHandle(Vec::new())).is_ok());
}

#[test]
fn a_copy_is_compared_in_every_respect_and_replaces_what_is_there_only_if_asked() {
    let alterations: [(Difference, Alter); 5] = [
        (Difference::Owner, |copied| copied.owner = (UserType::Cu, "bob".to_owned())),
        (Difference::Sharing, |copied| copied.shared_with.push((UserType::Cu, "carl".to_owned()))),
        (Difference::Attributes, |copied| copied.attributes.label = "sun".to_owned()),
        (Difference::MValue, |copied| copied.m_value = 2),
        (Difference::MValue, |copied| copied.approved = 1),
    ];
    for (difference, alter) in alterations {
        let mut sim = Simulation::new();
        let key = sim.generate_aes(ALICE);
        let object = sim.mask(ALICE, key).unwrap();
        let other = altered(&object, alter);
        for existing in [OnConflict::Compare, OnConflict::Replace] {
            assert_eq!(insert(&mut sim, &object, existing), Ok(InsertOutcome::Equal(key)));
        }
        let differs = Ok(InsertOutcome::Differs(key, vec![difference]));
        assert_eq!(insert(&mut sim, &other, OnConflict::Compare), differs);
        assert_eq!(insert(&mut sim, &other, OnConflict::Compare), differs, "nothing was changed");
        assert_eq!(insert(&mut sim, &other, OnConflict::Replace), Ok(InsertOutcome::Replaced(key)));
        assert_eq!(insert(&mut sim, &other, OnConflict::Compare), Ok(InsertOutcome::Equal(key)));
    }
}

#[test]
fn a_copy_of_another_key_does_not_take_its_handle() {
    let mut sim = Simulation::new();
    let [key, other] = [sim.generate_aes(ALICE), sim.generate_aes(ALICE)];
    let object = altered(&sim.mask(ALICE, key).unwrap(), |copied| copied.handle = other);
    for existing in [OnConflict::Compare, OnConflict::Replace] {
        assert_eq!(insert(&mut sim, &object, existing), Err(Refusal::HandleTaken));
    }
}

/// This holds even after the key was deleted. Only keys whose changes need approval can have older copies.
#[test]
fn a_copy_with_fewer_approvals_is_older() {
    let mut sim = Simulation::new();
    let key = sim.generate_aes(ALICE);
    sim.share(ALICE, key, &[BOB, CARL]);
    let plain = sim.mask(ALICE, key).unwrap();
    let with =
        |m_value, approved| altered(&plain, |copied| (copied.m_value, copied.approved) = (m_value, approved));
    assert_eq!(insert(&mut sim, &with(2, 3), OnConflict::Replace), Ok(InsertOutcome::Replaced(key)));
    for is_deleted in [false, true] {
        if is_deleted {
            sim.send(ALICE, DeleteKey { handle: key }).unwrap();
        }
        for older in [with(2, 2), with(3, 0)] {
            assert_eq!(insert(&mut sim, &older, OnConflict::Compare), Err(Refusal::CopyIsOlder));
            assert_eq!(
                sim.insert(OFFICER, &older, HandleChoice::NewHandle(Vec::new())),
                Err(Refusal::CopyIsOlder)
            );
        }
        let same = insert(&mut sim, &with(2, 3), OnConflict::Compare);
        assert_eq!(
            same,
            Ok(if is_deleted { InsertOutcome::Created(key) } else { InsertOutcome::Equal(key) })
        );
        assert_eq!(insert(&mut sim, &with(1, 0), OnConflict::Compare), Err(Refusal::CopyIsOlder));
    }
}

#[test]
fn a_new_key_with_a_quorum_starts_at_the_approvals_of_its_value() {
    let mut sim = Simulation::new();
    let key = sim.generate_aes(ALICE);
    let wrapping = sim.generate_aes(ALICE);
    let wrapped = sim.wrap(ALICE, key, wrapping).unwrap();
    sim.share(ALICE, key, &[BOB]);
    let plain = sim.mask(ALICE, key).unwrap();
    let with = |approved| altered(&plain, |copied| (copied.m_value, copied.approved) = (2, approved));
    insert(&mut sim, &with(3), OnConflict::Replace).unwrap();
    sim.send(ALICE, DeleteKey { handle: key }).unwrap();

    let source = KeySource::Unwrap(UnwrapByTemplate {
        wrapping,
        mechanism: WrapMechanism::AesWrapPad,
        wrapped,
        class: KeyClass::Secret,
        key_type: KeyType::Aes,
        template: key_template("", ""),
    });
    let properties = vec![Property::SharedWith(vec!["bob".to_owned()]), Property::Quorum(2)];
    let key = sim.create(source, vec![properties]).unwrap()[0];
    let copy = sim.mask(OFFICER, key).unwrap();
    assert_eq!(insert(&mut sim, &copy, OnConflict::Compare), Ok(InsertOutcome::Equal(key)));
    assert_eq!(insert(&mut sim, &with(2), OnConflict::Compare), Err(Refusal::CopyIsOlder));
}

/// The owner inserts the copy, because an officer may lift the guard.
#[test]
fn a_record_of_approvals_does_not_guard_a_key() {
    let mut sim = Simulation::new();
    let key = sim.generate_aes(ALICE);
    let object = altered(&sim.mask(ALICE, key).unwrap(), |copied| (copied.m_value, copied.approved) = (2, 3));
    insert(&mut sim, &object, OnConflict::Replace).unwrap();
    sim.send(ALICE, DeleteKey { handle: key }).unwrap();
    sim.insert(ALICE, &object, HandleChoice::SameHandle).unwrap();
    assert!(!sim.attributes(ALICE, key).wrap_with_trusted);
}

#[test]
fn a_copy_is_guarded_only_if_its_key_is() {
    let mut sim = Simulation::new();
    let key = sim.generate_aes(ALICE);
    let guarded = sim.generate_aes(ALICE);
    sim.set(ALICE, guarded, Attribute::WrapWithTrusted, 1).unwrap();
    let object = sim.mask(ALICE, key).unwrap();
    let copy = sim.insert(ALICE, &object, HandleChoice::NewHandle(Vec::new())).unwrap();
    assert!(!sim.attributes(ALICE, copy).wrap_with_trusted);
}

#[test]
fn changes_are_counted_only_if_they_are_approved() {
    let mut sim = Simulation::new();
    let template = Template { m_value: 1, ..Template::default() };
    let key = sim.send(ALICE, GenerateKey { spec: AES, template }).unwrap()[0];
    sim.share(ALICE, key, &[BOB]);
    sim.set(ALICE, key, Attribute::Encrypt, 0).unwrap();
    assert_eq!(copied(&sim.mask(ALICE, key).unwrap()).approved, 0);
}

#[test]
fn a_full_hsm_takes_no_more_keys() {
    let mut sim = Simulation::new();
    let key = sim.generate_aes(ALICE);
    let object = sim.mask(ALICE, key).unwrap();
    let CopiedKey { attributes, material, .. } = copied(&object);
    let owner = id(ALICE);
    let prints = FingerprintCache::default();
    let same = Key {
        attributes,
        material,
        owner,
        shared_with: [].into(),
        m_value: 0,
        approved: 0,
        has_encrypted: false,
        properties: Default::default(),
        prints,
    };
    let handles = (key.0 + 1..).map(KeyHandle).take(MAX_KEYS - 2);
    let created = |handle| Event::KeyCreated { handle, key: same.clone(), session: None };
    sim.world.apply(handles.map(created).collect());
    let elsewhere = altered(&object, |copied| copied.handle = KeyHandle(400_000));
    assert_eq!(
        insert(&mut sim, &elsewhere, OnConflict::Compare),
        Ok(InsertOutcome::Created(KeyHandle(400_000)))
    );
    let further = altered(&object, |copied| copied.handle = KeyHandle(400_001));
    assert_eq!(insert(&mut sim, &further, OnConflict::Compare), Err(Refusal::TooManyKeys));
    assert_eq!(insert(&mut sim, &object, OnConflict::Compare), Ok(InsertOutcome::Equal(key)));
    let generate = GenerateKey { spec: AES, template: Template::default() };
    assert_eq!(sim.send(ALICE, generate.clone()), Err(Refusal::TooManyKeys));
    sim.send(ALICE, DeleteKey { handle: key }).unwrap();
    assert!(sim.send(ALICE, generate).is_ok());
}

#[test]
fn a_copied_user_is_compared_and_replaced_when_logged_out() {
    let mut sim = Simulation::new();
    let object = sim.send(OFFICER, ExtractUser { id: id(ALICE) }).unwrap();
    let send = |sim: &mut Simulation, object: &MaskedObject, existing| {
        sim.send(OFFICER, InsertUser { object: object.clone(), existing, planned: None })
    };
    let user = id(ALICE);
    for existing in [OnConflict::Compare, OnConflict::Replace] {
        assert_eq!(send(&mut sim, &object, existing), Ok(InsertOutcome::Equal(user)));
    }
    let Event::QuorumKeySet { key, .. } = officers::registered(0, false) else {
        panic!("it registers a key")
    };
    let with = |password: &str, quorum_key| {
        let CopiedObject::User(copied) = decode(&object.0).unwrap() else { panic!("it is a user") };
        let password = PasswordHash(password.to_owned());
        MaskedObject(
            encode(&CopiedObject::User(CopiedUser { password, quorum_key, ..copied })).unwrap().to_vec(),
        )
    };
    for (other, difference) in
        [(with("another1", None), Difference::Password), (with("another1", key), Difference::QuorumKey)]
    {
        assert_eq!(
            send(&mut sim, &other, OnConflict::Compare),
            Ok(InsertOutcome::Differs(user, vec![difference]))
        );
        sim.log_in();
        assert_eq!(
            send(&mut sim, &other, OnConflict::Compare),
            Ok(InsertOutcome::Differs(user, vec![difference]))
        );
        if difference == Difference::Password {
            assert_eq!(send(&mut sim, &other, OnConflict::Replace), Err(Refusal::UserIsLoggedIn));
            sim.send(ALICE, Logout).unwrap();
        }
        assert_eq!(send(&mut sim, &other, OnConflict::Replace), Ok(InsertOutcome::Replaced(user)));
        assert_eq!(send(&mut sim, &other, OnConflict::Compare), Ok(InsertOutcome::Equal(user)));
    }
}

fn insert(
    sim: &mut Simulation,
    object: &MaskedObject,
    existing: OnConflict,
) -> Result<InsertOutcome<KeyHandle>, Refusal> {
    sim.send(OFFICER, InsertKey { object: object.clone(), place: HandleChoice::SameHandle, existing })
}

fn copied(object: &MaskedObject) -> CopiedKey {
    let CopiedObject::Key(copied) = decode(&object.0).unwrap() else { panic!("it is a key") };
    copied
}

/// Alters a masked key. The model's masked objects are not encrypted.
pub(crate) fn altered(object: &MaskedObject, alter: impl FnOnce(&mut CopiedKey)) -> MaskedObject {
    let mut copied = copied(object);
    alter(&mut copied);
    MaskedObject(encode(&CopiedObject::Key(copied)).unwrap().to_vec())
}
