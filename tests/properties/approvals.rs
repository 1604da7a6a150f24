//! Approvals for operations that use two keys, each with its own M value.

use hsm::Event;
use protocol::key::{GenerateKey, KeyHandle, Template};
use protocol::quorum::{ApproveToken, GetToken, ListTokens, Service, Token};
use protocol::user::UserType;
use protocol::wrapping::WrapMechanism;
use protocol::{Effect, Operation, Refusal};

use crate::key_users::{AES, ALICE, BOB, Simulation, id};
use crate::officers;
use crate::symbolic_crypto::Value;

#[test]
fn a_key_is_wrapped_with_the_approvals_of_both_keys() {
    let (mut sim, key, wrapping) = with_two_keys();
    assert_eq!(sim.wrap(ALICE, key, wrapping), Err(Refusal::MxnAuthFailed));
    for approved in [key, wrapping] {
        approve_for(Service::ManageKey, &mut sim, approved);
        let other = if approved == key { wrapping } else { key };
        assert_eq!(sim.wrap(ALICE, key, wrapping), Err(Refusal::MxnAuthFailed));
        approve_for(Service::ManageKey, &mut sim, other);
        assert!(sim.wrap(ALICE, key, wrapping).is_ok());
        assert_eq!(sim.send(ALICE, ListTokens).unwrap(), [], "both are used up");
    }
    // If the other key needs no approvals, one token is enough.
    let free = sim.generate_aes(ALICE);
    approve(&mut sim, key);
    assert_eq!(
        sim.wrap(ALICE, key, free),
        Err(Refusal::MxnAuthFailed),
        "an approval to sign does not export"
    );
    approve_for(Service::ManageKey, &mut sim, key);
    assert!(sim.wrap(ALICE, key, free).is_ok());
    approve(&mut sim, wrapping);
    assert!(sim.wrap(ALICE, free, wrapping).is_ok());
    let left: Vec<_> =
        sim.send(ALICE, ListTokens).unwrap().iter().map(|row| (row.about.service, row.about.key)).collect();
    assert_eq!(left, [(Service::UseKey, key)]);
}

#[test]
fn a_wrapping_key_needs_approvals_for_every_use() {
    let (mut sim, key, wrapping) = with_two_keys();
    let mechanism = WrapMechanism::AesWrapPad;
    let value = Value::secret(1_000_000);
    let encrypt = |sim: &mut Simulation| sim.wrap_data(ALICE, wrapping, mechanism.clone(), value);
    assert_eq!(encrypt(&mut sim), Err(Refusal::MxnAuthFailed));
    approve(&mut sim, wrapping);
    let wrapped = encrypt(&mut sim).unwrap();
    assert_eq!(sim.decrypt(ALICE, wrapping, &wrapped), Err(Refusal::MxnAuthFailed));
    assert_eq!(sim.unwrap(ALICE, wrapping, &wrapped), Err(Refusal::MxnAuthFailed));
    approve(&mut sim, key);
    assert_eq!(sim.unwrap(ALICE, wrapping, &wrapped), Err(Refusal::MxnAuthFailed), "of another key");
    approve(&mut sim, wrapping);
    assert_eq!(sim.decrypt(ALICE, wrapping, &wrapped), Ok(value));
    approve(&mut sim, wrapping);
    assert!(sim.unwrap(ALICE, wrapping, &wrapped).is_ok());
    assert_eq!(sim.send(ALICE, ListTokens).unwrap().len(), 1, "that of the other key");
}

/// Changes are remembered by ID so that a client can retry. Responses with key values are not.
#[test]
fn only_key_creation_is_remembered_by_operation_id() {
    use protocol::key::CreatePublicKey;
    use protocol::wrap::{UnwrapHost, UnwrapKey, WrapHost, WrapKey};
    assert_eq!([UnwrapKey::EFFECT, CreatePublicKey::EFFECT], [Effect::Change; 2]);
    assert_eq!([WrapKey::EFFECT, WrapHost::EFFECT, UnwrapHost::EFFECT], [Effect::Session; 3]);
}

/// Creates two keys of alice that are shared with bob, and need the approval of both.
pub(crate) fn with_two_keys() -> (Simulation, KeyHandle, KeyHandle) {
    let mut sim = Simulation::new();
    let registered = [(ALICE, 0), (BOB, 1)].map(|(user, key)| match officers::registered(key, false) {
        Event::QuorumKeySet { key, .. } => Event::QuorumKeySet { id: id(user), key },
        _ => panic!("it registers a key"),
    });
    sim.world.apply(registered.to_vec());
    let template = Template { shared_with: vec![id(BOB)], m_value: 2, ..Template::default() };
    let mut generate = || sim.send(ALICE, GenerateKey { spec: AES, template: template.clone() }).unwrap()[0];
    let key = generate();
    let wrapping = generate();
    (sim, key, wrapping)
}

/// Gets a token for alice to use the key, and has both users approve it.
fn approve(sim: &mut Simulation, key: KeyHandle) {
    approve_for(Service::UseKey, sim, key);
}

fn approve_for(service: Service, sim: &mut Simulation, key: KeyHandle) {
    let get = GetToken { service, name: "alice".to_owned(), key };
    let tokens = Token::to_bytes(&sim.send(ALICE, get).unwrap());
    for (officer, name) in ["alice", "bob"].into_iter().enumerate() {
        let user_type = UserType::Cu;
        let name = name.to_owned();
        let signature = officers::sign(officer, &tokens);
        sim.send(ALICE, ApproveToken { tokens: tokens.clone(), user_type, name, signature }).unwrap();
    }
}
