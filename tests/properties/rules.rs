//! Individual rules that random histories rarely or never reach.

use hsm::{Event, SessionId, Verdict};
use protocol::attribute::{Attribute, SetAttribute, Value};
use protocol::device::{DescribeHsm, DescribePartition};
use protocol::key::{DeleteKey, DescribeKey, GenerateKey, KeyClass, KeyHandle, KeyType, Lifetime, Template};
use protocol::masked::HandleChoice;
use protocol::message::OperationId;
use protocol::second_factor::SignedDigests;
use protocol::session::{Login, Logout};
use protocol::user::{DeleteUser, UserType};
use protocol::wrap::UnwrapKey;
use protocol::wrapping::WrapMechanism;
use protocol::{Operation, Refusal, Secret};

use crate::approvals::with_two_keys;
use crate::key_users::{AES, ALICE, BOB, CARL, OFFICER, RSA, Simulation};
use crate::model;

/// Only keys with the same value become guarded.
#[test]
fn trusting_a_key_guards_no_other_key() {
    let mut sim = Simulation::new();
    let key = sim.generate_aes(ALICE);
    let other = sim.generate_aes(ALICE);
    sim.set(OFFICER, key, Attribute::Trusted, 0).unwrap();
    assert!(!sim.attributes(ALICE, key).wrap_with_trusted, "it was never trusted");
    sim.trust(key);
    assert!(sim.attributes(ALICE, key).wrap_with_trusted);
    assert!(!sim.attributes(ALICE, other).wrap_with_trusted);
}

#[test]
fn a_session_key_becomes_a_token_key() {
    let mut sim = Simulation::new();
    let template = Template { lifetime: Lifetime::Session, ..Template::default() };
    let key = sim.send(ALICE, GenerateKey { spec: AES, template }).unwrap()[0];
    sim.set(ALICE, key, Attribute::Token, 1).unwrap();
    sim.world.hsm.close(ALICE);
    sim.log_in();
    assert!(sim.attributes(ALICE, key).token);
}

#[test]
fn an_hsm_reports_its_capacity_and_usage() {
    let mut sim = Simulation::new();
    sim.generate_aes(ALICE);
    let template = Template { lifetime: Lifetime::Session, ..Template::default() };
    sim.send(ALICE, GenerateKey { spec: AES, template }).unwrap();
    let partition = sim.send(ALICE, DescribePartition).unwrap();
    assert_eq!((partition.max_users, partition.available_users), (1024, 1018));
    assert_eq!((partition.max_keys, partition.token_keys, partition.session_keys), (16_666, 1, 1));
    assert_eq!(
        (partition.sessions, partition.max_connections, partition.password_lengths),
        (4, 900, (7, 32))
    );
    let hsm = sim.send(ALICE, DescribeHsm).unwrap();
    assert_eq!((hsm.serial_number.as_str(), hsm.free_public_memory), ("1", 560_596 - 6 * 256));
    let (major, minor) = hsm.firmware;
    assert_eq!(format!("{major}.{minor}.{}", hsm.build), env!("CARGO_PKG_VERSION"));
}

#[test]
fn an_hsm_remembers_its_last_1024_changes() {
    let mut sim = Simulation::new();
    let handle = sim.generate_aes(ALICE);
    let label = |number: u128| {
        let attribute = Attribute::Label;
        let value = Value::Text(number.to_string());
        SetAttribute { handle, attribute, value }.into_request()
    };
    for number in 0..1025 {
        let verdict = sim.world.execute_with_id(&label(number), ALICE, OperationId(number + 1000)).verdict;
        assert!(matches!(verdict, Verdict::Reply(_)));
    }
    let other = label(2000);
    let reused = sim.world.execute_with_id(&other, ALICE, OperationId(1001)).verdict;
    assert!(matches!(reused, Verdict::Refused(Refusal::OperationIdReused)));
    let forgotten = sim.world.execute_with_id(&other, ALICE, OperationId(1000)).verdict;
    assert!(matches!(forgotten, Verdict::Reply(_)));
}

/// The attempt consumes a digest, which does not need to be stored.
#[test]
fn an_unauthenticated_signature_attempt_is_only_counted() {
    let mut sim = Simulation::new();
    let login = Login {
        user_type: UserType::Co,
        name: "nobody".to_owned(),
        password: Secret::new("password".to_owned()),
        second_factor: Some(SignedDigests(Vec::new())),
    };
    let decision = sim.world.execute(&login.into_request(), SessionId(9));
    assert!(matches!(decision.events[..], [Event::ChallengeUsed(SessionId(9))]));
    assert!(decision.unauthenticated.is_some());
}

#[test]
fn a_deleted_user_shares_no_keys() {
    let mut sim = Simulation::new();
    let handle = sim.generate_aes(ALICE);
    sim.share(ALICE, handle, &[BOB]);
    sim.send(BOB, Logout).unwrap();
    assert_eq!(delete(&mut sim, "bob"), Ok(()));
    assert_eq!(sim.send(ALICE, DescribeKey { handle }).unwrap().shared_with, []);
}

#[test]
fn the_owner_of_a_key_is_not_deleted() {
    let mut sim = Simulation::new();
    sim.generate_aes(ALICE);
    let template = Template { lifetime: Lifetime::Session, ..Template::default() };
    sim.send(BOB, GenerateKey { spec: AES, template }).unwrap();
    // The session continues, and so does its key.
    sim.world.execute(&model::login(UserType::Cu, "carl", true), BOB);
    sim.send(ALICE, Logout).unwrap();
    for owner in ["alice", "bob"] {
        assert_eq!(delete(&mut sim, owner), Err(Refusal::UserOwnsKeys));
    }
    sim.send(BOB, Logout).unwrap();
    sim.send(CARL, Logout).unwrap();
    for other in ["bob", "carl"] {
        assert_eq!(delete(&mut sim, other), Ok(()));
    }
}

#[test]
fn the_record_of_a_logout_names_the_user() {
    let mut sim = Simulation::new();
    sim.send(BOB, Logout).unwrap();
    let record = sim.world.history.last().and_then(|events| events.iter().find_map(Event::record));
    assert_eq!(record.unwrap().user, Some((UserType::Cu, "bob".to_owned())));
}

/// A record has one field for a private or secret key, and one for a public key.
#[test]
fn records_name_operations_and_keys() {
    let mut sim = Simulation::new();
    let recorded = |sim: &Simulation| {
        let record = sim.world.history.last().and_then(|events| events.iter().find_map(Event::record));
        record.and_then(|record| Some((record.opcode.0, record.handles()?)))
    };
    let none = KeyHandle(0);
    let pair = sim.generate(ALICE, RSA);
    assert_eq!(recorded(&sim), Some((0x19, (pair[1], pair[0]))));
    let object = sim.mask(ALICE, pair[1]).unwrap();
    assert_eq!(recorded(&sim), Some((0xf0, (pair[1], none))));
    sim.mask(ALICE, pair[0]).unwrap();
    assert_eq!(recorded(&sim), Some((0xf0, (none, pair[0]))));
    let copy = sim.insert(ALICE, &object, HandleChoice::NewHandle(Vec::new())).unwrap();
    assert_eq!(recorded(&sim), Some((0xf1, (copy, none))));
    let key = sim.generate_aes(ALICE);
    let wrapping = sim.generate_aes(ALICE);
    assert_eq!(recorded(&sim), Some((0x17, (wrapping, none))));
    let wrapped = sim.wrap(ALICE, key, wrapping).unwrap();
    assert_eq!(recorded(&sim), Some((0x1a, (key, none))));
    let copy = sim.unwrap(ALICE, wrapping, &wrapped).unwrap();
    assert_eq!(recorded(&sim), Some((0x1b, (copy, none))));
    sim.send(ALICE, DeleteKey { handle: copy }).unwrap();
    assert_eq!(recorded(&sim), Some((0x11, (copy, none))));
    sim.send(ALICE, DeleteKey { handle: pair[0] }).unwrap();
    assert_eq!(recorded(&sim), Some((0x11, (pair[0], none))));
}

#[test]
fn the_owner_needs_approvals_to_set_an_attribute_and_an_officer_none() {
    let (mut sim, key, _) = with_two_keys();
    assert_eq!(sim.set(ALICE, key, Attribute::Encrypt, 0), Err(Refusal::MxnAuthFailed));
    assert_eq!(sim.set(OFFICER, key, Attribute::Trusted, 1), Ok(()));
}

#[test]
fn unwrapping_creates_no_public_key_and_no_mismatched_class() {
    let mut sim = Simulation::new();
    let key = sim.generate_aes(ALICE);
    let wrapping = sim.generate_aes(ALICE);
    let wrapped = sim.wrap(ALICE, key, wrapping).unwrap();
    for (class, key_type) in [
        (KeyClass::Public, KeyType::Rsa),
        (KeyClass::Public, KeyType::Aes),
        (KeyClass::Secret, KeyType::Rsa),
        (KeyClass::Private, KeyType::Aes),
    ] {
        let wrapped = wrapped.clone();
        let template = Template::default();
        let mechanism = WrapMechanism::AesWrapPad;
        let unwrap = UnwrapKey { wrapping, mechanism, wrapped, class, key_type, flags: None, template };
        assert_eq!(sim.send(ALICE, unwrap), Err(Refusal::InvalidInput), "{class:?} {key_type:?}");
    }
}

fn delete(sim: &mut Simulation, name: &str) -> Result<(), Refusal> {
    sim.send(OFFICER, DeleteUser { user_type: UserType::Cu, name: name.to_owned() })
}
