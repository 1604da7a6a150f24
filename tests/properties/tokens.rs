//! Quorum tokens: their owners, limits and expiry.

use hsm::{Event, MAX_TOKENS};
use protocol::Refusal;
use protocol::key::{DeleteKey, KeyHandle};
use protocol::quorum::{ApproveToken, DeleteTokens, GetToken, ListTokens, Service};
use protocol::user::UserType;

use crate::approvals::with_two_keys;
use crate::key_users::{ALICE, BOB, OFFICER, Simulation};
use crate::officers;

#[test]
fn a_token_lasts_ten_minutes() {
    let (mut sim, key, _) = with_two_keys();
    assert_eq!(sim.world.hsm.totals().tokens, 0);
    get(&mut sim, "alice", key).unwrap();
    let seconds = |sim: &mut Simulation| sim.send(ALICE, ListTokens).unwrap()[0].validity;
    assert_eq!(seconds(&mut sim), 599);
    sim.world.wait(9);
    assert_eq!(seconds(&mut sim), 59);
    sim.world.wait(1);
    assert_eq!(seconds(&mut sim), 0);
    assert_eq!(sim.world.hsm.totals().tokens, 1, "until its place is needed");
}

#[test]
fn a_user_approves_with_and_deletes_only_own_tokens() {
    let (mut sim, key, other) = with_two_keys();
    let alices = get(&mut sim, "alice", key).unwrap();
    let bobs = get(&mut sim, "bob", key).unwrap();
    let approve = |tokens: &[u8]| ApproveToken {
        tokens: tokens.to_vec(),
        user_type: UserType::Cu,
        name: "alice".to_owned(),
        signature: officers::sign(0, tokens),
    };
    assert_eq!(sim.send(BOB, approve(&alices)), Err(Refusal::TokenOfAnother));
    assert_eq!(sim.send(BOB, DeleteTokens::OfFile(alices.clone())), Err(Refusal::TokenOfAnother));
    assert_eq!(sim.send(ALICE, approve(&alices)), Ok(()));
    assert_eq!(sim.send(ALICE, DeleteTokens::OfFile(alices.clone())), Ok(()));
    assert_eq!(sim.send(ALICE, DeleteTokens::OfFile(alices)), Err(Refusal::TokenGone));
    get(&mut sim, "alice", other).unwrap();
    sim.send(ALICE, DeleteTokens::All).unwrap();
    let left: Vec<_> = sim.send(ALICE, ListTokens).unwrap().into_iter().map(|row| row.about.user).collect();
    assert_eq!(left, ["bob"]);
    assert_eq!(sim.send(BOB, DeleteTokens::OfFile(bobs)), Ok(()));
}

#[test]
fn the_tokens_of_a_key_end_with_it() {
    let (mut sim, key, other) = with_two_keys();
    get(&mut sim, "alice", key).unwrap();
    get(&mut sim, "alice", other).unwrap();
    sim.world.apply(vec![Event::KeyDeleted(key)]);
    let left: Vec<_> = sim.send(ALICE, ListTokens).unwrap().into_iter().map(|row| row.about.key).collect();
    assert_eq!(left, [other]);
    assert_eq!(sim.send(ALICE, DeleteKey { handle: key }), Err(Refusal::InvalidHandle));
}

/// Any CU can create a key with an M value and get tokens for it, which must not starve the officers.
#[test]
fn half_of_the_tokens_are_kept_for_officers() {
    let (mut sim, key, _) = with_two_keys();
    sim.world.apply(vec![Event::MValueSet { service: Service::UserManagement, m: 2 }]);
    for _ in 0..MAX_TOKENS / 2 {
        get(&mut sim, "alice", key).unwrap();
    }
    assert_eq!(get(&mut sim, "alice", key), Err(Refusal::TooManyTokens));
    let service = Service::UserManagement;
    let name = "officer".to_owned();
    assert!(sim.send(OFFICER, GetToken { service, name, key: KeyHandle(0) }).is_ok());
}

#[test]
fn an_officers_expired_token_makes_no_room_in_the_half_for_keys() {
    let (mut sim, key, _) = with_two_keys();
    let service = Service::UserManagement;
    sim.world.apply(vec![Event::MValueSet { service, m: 2 }]);
    sim.send(OFFICER, GetToken { service, name: "officer".to_owned(), key: KeyHandle(0) }).unwrap();
    sim.world.wait(11);
    for _ in 0..MAX_TOKENS / 2 {
        get(&mut sim, "alice", key).unwrap();
    }
    assert_eq!(get(&mut sim, "alice", key), Err(Refusal::TooManyTokens));
    // Once the tokens for the key have expired too, one of those is evicted.
    sim.world.wait(11);
    get(&mut sim, "alice", key).unwrap();
    let rows = sim.send(ALICE, ListTokens).unwrap();
    assert_eq!(rows.iter().filter(|row| row.about.key == key).count(), MAX_TOKENS / 2);
}

fn get(sim: &mut Simulation, name: &str, key: KeyHandle) -> Result<Vec<u8>, Refusal> {
    let session = if name == "bob" { BOB } else { ALICE };
    let get = GetToken { service: Service::UseKey, name: name.to_owned(), key };
    sim.send(session, get).map(|token| token.to_bytes())
}
