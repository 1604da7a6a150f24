//! The state of an HSM after its store has recovered, after its keys were re-encrypted, and in a clone.

use hsm::{Hsm, Identity, Material, SessionId, Verdict, Wrapped};
use protocol::attribute::Attribute;
use protocol::key::{DescribeKey, GenerateKey, HANDLES_PER_NODE, KeyHandle, Lifetime, Template};
use protocol::quorum::{GetToken, ListTokens, Service};
use protocol::second_factor::{Digest, GetDigest, Purpose, SignedDigests};
use protocol::session::Login;
use protocol::user::UserType;
use protocol::{Operation, Refusal, Secret};
use wire::frame::encode;

use crate::approvals::with_two_keys;
use crate::key_users::{AES, ALICE, BOB, Simulation, id};
use crate::{model, officers};

/// The session on which a CO with a second factor has requested a digest.
const ANONYMOUS: SessionId = SessionId(9);

/// The index of the officer's key that belongs to user 6.
const SIGNER: usize = 3;

#[test]
fn a_store_that_recovers_unchanged_ends_no_session() {
    let InUse { sim, .. } = InUse::new();
    let hsm = &sim.world.hsm;
    assert!(stored(hsm) != *hsm, "sessions are not stored");
    assert!(hsm.resumed(stored(hsm)) == *hsm);
}

/// The change may have consumed a token or a signed digest.
#[test]
fn an_uncertain_change_that_was_stored_ends_tokens_and_digests() {
    let InUse { mut sim, digest, session_key } = InUse::new();
    assert_eq!(sim.send(ALICE, ListTokens).unwrap().len(), 1);
    let mut created = stored(&sim.world.hsm);
    created.apply(&model::user(7, UserType::Cu, "dora"));
    sim.world.hsm = sim.world.hsm.resumed(created);
    assert_eq!(sim.send(ALICE, ListTokens), Ok(Vec::new()));
    assert_eq!(sim.send(ALICE, DescribeKey { handle: session_key }).unwrap().lifetime, Lifetime::Session);
    let signed = SignedDigests(vec![(digest, officers::sign_digest(SIGNER, &digest.0))]);
    let login = Login {
        user_type: UserType::Co,
        name: "officer".to_owned(),
        password: Secret::new("password".to_owned()),
        second_factor: Some(signed),
    };
    let verdict = sim.world.execute(&login.into_request(), ANONYMOUS).verdict;
    assert!(matches!(verdict, Verdict::Refused(Refusal::DigestUnknown)));
}

#[test]
fn a_session_key_that_has_become_a_token_key_is_one_key() {
    let InUse { mut sim, session_key, .. } = InUse::new();
    let open = sim.world.hsm.clone();
    sim.set(ALICE, session_key, Attribute::Token, 1).unwrap();
    sim.world.hsm = open.resumed(stored(&sim.world.hsm));
    assert_eq!(sim.world.hsm.counts(), (6, 3));
    assert_eq!(sim.send(ALICE, DescribeKey { handle: session_key }).unwrap().lifetime, Lifetime::Token);
}

#[test]
fn reencrypting_changes_only_the_keys() {
    let InUse { sim, .. } = InUse::new();
    let hsm = &sim.world.hsm;
    let flip = |material: &Material| {
        let flipped = material.wrapped.0.iter().map(|byte| !byte).collect();
        Ok::<_, ()>(Material { wrapped: Wrapped(flipped), ..material.clone() })
    };
    let (Ok(once), Ok(twice)) =
        (hsm.rewrapped(flip), hsm.rewrapped(flip).and_then(|hsm| hsm.rewrapped(flip)))
    else {
        panic!("nothing fails")
    };
    assert_ne!(encode(&once).unwrap(), encode(hsm).unwrap());
    assert_eq!(encode(&twice).unwrap(), encode(hsm).unwrap());
}

#[test]
fn a_clone_has_the_users_and_token_keys_and_a_history_of_its_own() {
    let InUse { mut sim, .. } = InUse::new();
    let identity =
        Identity { hsm_id: "hsm-bbbbbbbbbbb".to_owned(), serial_number: "2".to_owned(), node_id: 1 };
    let clone = sim.world.hsm.clone_as(identity.clone());
    assert_eq!(sim.world.hsm.counts(), (6, 3));
    assert_eq!(clone.counts(), (6, 2));
    assert_eq!(clone.identity(), &identity);
    assert_eq!(clone.audit_head(), Hsm::default().audit_head());
    sim.world.hsm = clone;
    let handle = KeyHandle(6);
    assert_eq!(sim.send(ALICE, DescribeKey { handle }), Err(Refusal::NotLoggedIn));
    sim.log_in();
    assert_eq!(sim.send(ALICE, DescribeKey { handle }).unwrap().shared_with, [id(BOB)]);
    assert_eq!(sim.generate_aes(ALICE), KeyHandle(HANDLES_PER_NODE + 6));
}

/// An HSM in use: alice has two token keys, a quorum token for one of them, and a session key.
struct InUse {
    sim: Simulation,
    digest: Digest,
    session_key: KeyHandle,
}

impl InUse {
    fn new() -> Self {
        let (mut sim, key, _) = with_two_keys();
        sim.world.apply(vec![officers::registered(SIGNER, true)]);
        let template = Template { lifetime: Lifetime::Session, ..Template::default() };
        let session_key = sim.send(ALICE, GenerateKey { spec: AES, template }).unwrap()[0];
        sim.send(ALICE, GetToken { service: Service::UseKey, name: "alice".to_owned(), key }).unwrap();
        let user_type = UserType::Co;
        let name = "officer".to_owned();
        let digest = sim.send(ANONYMOUS, GetDigest { purpose: Purpose::Login, user_type, name }).unwrap();
        Self { sim, digest, session_key }
    }
}

/// Returns the state that a restart would load.
fn stored(hsm: &Hsm) -> Hsm {
    Hsm::from_snapshot(&encode(&hsm.snapshot()).unwrap()).unwrap()
}
