//! Which keys are found, listed and shared, by example.

use protocol::Refusal;
use protocol::creation::Property;
use protocol::key::{
    CreatePublicKey, DescribeKey, FindKeys, GenerateKey, KeyClass, KeyHandle, KeyType, Lifetime, ListKeys,
    ShareKey, Sharing, Template,
};
use protocol::masked::HandleChoice;
use protocol::user::{UserId, UserType};

use crate::key_users::{AES, ALICE, BOB, CARL, OFFICER, RSA, Simulation, id};
use crate::masked_copies::altered;
use crate::model;
use crate::symbolic_crypto::Value;

#[test]
fn a_search_matches_all_its_criteria() {
    let mut sim = Simulation::new();
    let [public, private] = <[KeyHandle; 2]>::try_from(sim.generate(ALICE, RSA)).unwrap();
    let named = Template { label: "sun".to_owned(), id: "1".to_owned(), ..Template::default() };
    let aes = sim.send(ALICE, GenerateKey { spec: AES, template: named }).unwrap()[0];
    let template = Template { lifetime: Lifetime::Session, ..Template::default() };
    let session = sim.send(ALICE, GenerateKey { spec: AES, template }).unwrap()[0];
    let modulus = sim.attributes(ALICE, private).modulus;
    let with_kcv = altered(&sim.mask(ALICE, aes).unwrap(), |copied| copied.attributes.kcv = Some([1, 2, 3]));
    sim.insert(OFFICER, &with_kcv, HandleChoice::SameHandle).unwrap();
    let any = FindKeys::default;
    for (op, expected) in [
        (any(), vec![public, private, aes, session]),
        (FindKeys { class: Some(KeyClass::Secret), ..any() }, vec![aes, session]),
        (FindKeys { key_type: Some(KeyType::Rsa), ..any() }, vec![public, private]),
        (FindKeys { label: Some("sun".to_owned()), ..any() }, vec![aes]),
        (FindKeys { label: Some("su".to_owned()), ..any() }, vec![]),
        (FindKeys { id: Some("1".to_owned()), ..any() }, vec![aes]),
        (FindKeys { lifetime: Some(Lifetime::Session), ..any() }, vec![session]),
        (FindKeys { modulus, ..any() }, vec![public, private]),
        (FindKeys { modulus: Some(vec![0]), ..any() }, vec![]),
        (FindKeys { kcv: Some(vec![1, 2, 3]), ..any() }, vec![aes]),
        (FindKeys { kcv: Some(vec![9; 3]), ..any() }, vec![]),
        (FindKeys { users: vec![id(BOB)], ..any() }, vec![public]),
        // A key must match every criterion.
        (FindKeys { class: Some(KeyClass::Private), key_type: Some(KeyType::Aes), ..any() }, vec![]),
        (FindKeys { label: Some("sun".to_owned()), id: Some("2".to_owned()), ..any() }, vec![]),
        (FindKeys { id: Some("1".to_owned()), lifetime: Some(Lifetime::Session), ..any() }, vec![]),
    ] {
        assert_eq!(sim.send(ALICE, op.clone()).unwrap(), expected, "{op:?}");
    }
    sim.share(ALICE, aes, &[BOB, CARL]);
    let both = FindKeys { users: vec![id(BOB), id(CARL)], ..any() };
    assert_eq!(sim.send(ALICE, both).unwrap(), [public, aes]);
}

#[test]
fn an_imported_public_key_has_the_given_attributes() {
    let mut sim = Simulation::new();
    let create = CreatePublicKey {
        key: Value::public(9),
        label: "sun".to_owned(),
        id: "1".to_owned(),
        lifetime: Lifetime::Session,
    };
    let handle = sim.send(ALICE, create).unwrap();
    let attributes = sim.attributes(ALICE, handle);
    assert_eq!((attributes.label.as_str(), attributes.id.as_str()), ("sun", "1"));
    assert!(!attributes.token);
    assert_eq!(sim.send(ALICE, DescribeKey { handle }).unwrap().lifetime, Lifetime::Session);
}

#[test]
fn a_key_is_shared_with_one_to_eight_others() {
    let mut sim = Simulation::new();
    let others: Vec<_> = (7..=14).map(UserId).collect();
    let users = others.iter().map(|id| model::user(id.0, UserType::Cu, &format!("cu_{}", id.0)));
    sim.world.apply(users.collect());
    let handle = sim.generate_aes(ALICE);
    let change = |sim: &mut Simulation, users: &[UserId], sharing| {
        sim.send(ALICE, ShareKey::new(handle, users.to_vec(), sharing))
    };
    assert_eq!(change(&mut sim, &[], Sharing::Share), Err(Refusal::InvalidInput));
    assert_eq!(change(&mut sim, &[], Sharing::Unshare), Err(Refusal::InvalidInput));
    assert_eq!(change(&mut sim, &others, Sharing::Share), Ok(()));
    assert_eq!(change(&mut sim, &[id(BOB)], Sharing::Share), Err(Refusal::InvalidInput));
    assert_eq!(change(&mut sim, &[id(BOB)], Sharing::Unshare), Err(Refusal::InvalidInput), "not shared");
    assert_eq!(change(&mut sim, &others[..1], Sharing::Unshare), Ok(()));
    assert_eq!(change(&mut sim, &[id(BOB)], Sharing::Share), Ok(()));
    assert_eq!(sim.send(ALICE, DescribeKey { handle }).unwrap().shared_with.len(), 8);
}

#[test]
fn only_token_keys_that_are_not_public_are_shared() {
    let mut sim = Simulation::new();
    let template = Template { lifetime: Lifetime::Session, ..Template::default() };
    let session = sim.send(ALICE, GenerateKey { spec: AES, template }).unwrap()[0];
    let public = sim.generate(ALICE, RSA)[0];
    for handle in [session, public] {
        let share = ShareKey::new(handle, vec![id(BOB)], Sharing::Share);
        assert_eq!(sim.send(ALICE, share), Err(Refusal::InvalidInput));
    }
}

#[test]
fn the_quorum_of_a_key_is_set_once_and_for_no_more_than_may_use_it() {
    use Property::Quorum;
    let mut sim = Simulation::new();
    let with_bob = || Property::SharedWith(vec!["bob".to_owned()]);
    for (spec, properties) in [
        (AES, vec![vec![Quorum(2)]]),
        (AES, vec![vec![with_bob(), Quorum(1)]]),
        (AES, vec![vec![with_bob(), Quorum(3)]]),
        (AES, vec![vec![with_bob(), Quorum(2), Quorum(2)]]),
        (RSA, vec![vec![Quorum(2)], Vec::new()]),
    ] {
        assert_eq!(
            sim.generate_with(spec, properties.clone()),
            Err(Refusal::MValueInvalid),
            "{properties:?}"
        );
    }
    let handle = sim.generate_with(AES, vec![vec![with_bob(), Quorum(2)]]).unwrap()[0];
    let key = sim.send(ALICE, DescribeKey { handle }).unwrap();
    assert_eq!((key.m_value, key.shared_with), (2, vec![id(BOB)]));
}

#[test]
fn keys_are_hashed_only_on_request_and_if_there_are_any() {
    let mut sim = Simulation::new();
    let list = |sim: &mut Simulation, hash| sim.send(OFFICER, ListKeys { user: None, hash }).unwrap().hash;
    assert_eq!(list(&mut sim, true), None);
    sim.generate_aes(ALICE);
    assert_eq!(list(&mut sim, false), None);
    assert!(list(&mut sim, true).is_some());
}
