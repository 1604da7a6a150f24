use std::collections::BTreeMap;

use super::{
    Conflict, Deleting, Facts, Inventory, Items, Name, Plan, Restoring, Selection, SkipReason, Skipped,
    Wanted, plan,
};
use protocol::compare::{KeyFingerprint, UserDetails, UserFingerprint, UserFingerprints};
use protocol::direction::Evidence;
use protocol::key::KeyHandle;
use protocol::masked::OnConflict;
use protocol::user::{UserId, UserType};

fn user(id: u32, name: &str, password: u8) -> UserFingerprint {
    let fingerprint = [password; 16];
    let details = UserDetails {
        stamps: Default::default(),
        life: Default::default(),
        method: [0; 16],
        password: fingerprint,
        quorum_key: None,
        second_factor: false,
        locked: false,
    };
    UserFingerprint { id: UserId(id), user_type: UserType::Cu, name: name.to_owned(), details: Some(details) }
}

fn key(handle: u32, owner: u32, value: u8) -> KeyFingerprint {
    KeyFingerprint {
        handle: KeyHandle(handle),
        identity: [value; 16],
        owner: UserId(owner),
        shared_with: Vec::new(),
        value: [value; 16],
        attributes: [0; 16],
        m_value: 0,
        approved: 0,
        withdrawals: 0,
        size: 300,
    }
}

fn inventory(number: usize, users: Vec<UserFingerprint>, keys: Vec<KeyFingerprint>) -> Inventory {
    let mut inventory =
        Inventory::new(number, UserFingerprints { family: [0; 16], users, certificates: Default::default() });
    inventory.keys.0.push(keys);
    inventory
}

fn conflict(handle: u32, conflict: Conflict) -> Skipped {
    Skipped { items: Items::Keys(vec![KeyHandle(handle)]), reason: SkipReason::Conflict(conflict) }
}

fn plan_copies(from: &Inventory, to: &Inventory, selection: &Selection, login: Option<&Name>) -> Plan {
    let wanted =
        Wanted { selection: selection.clone(), restoring: Restoring::Nothing, deleting: Deleting::Nothing };
    let facts = Facts {
        source: from,
        compared: std::slice::from_ref(to),
        destinations: [to.number].into(),
        evidence: &Evidence::default(),
        logins: login.map(|name| (to.number, name.clone())).into_iter().collect(),
        memberships: BTreeMap::new(),
    };
    plan(&facts, &wanted)
}

fn everything(from: &Inventory, to: &Inventory) -> Plan {
    plan_copies(from, to, &Selection::Everything, None)
}

#[test]
fn users_come_before_their_keys_and_nothing_is_deleted() {
    let from = inventory(0, vec![user(3, "alice", 1), user(5, "bob", 1)], vec![key(6, 5, 1), key(7, 3, 1)]);
    let to = inventory(2, vec![user(3, "ALICE", 2), user(4, "carl", 1)], vec![key(9, 4, 1)]);
    let plan = everything(&from, &to);
    let plan = plan.destinations()[0];
    assert_eq!(plan.lines(), ["syncUser 3 2", "syncUser 5 2", "syncKey 6 2", "syncKey 7 2"]);
    assert_eq!(plan.users().next().unwrap().on_conflict, OnConflict::Replace);
    let skipped: Vec<_> =
        plan.skipped.iter().map(|skipped| (skipped.items.text(), skipped.reason.clone())).collect();
    let only_there = |items: &str| (items.to_owned(), SkipReason::OnlyOnDestination);
    assert_eq!(skipped, [only_there("User carl(CU)"), only_there("Key 9")]);
    assert!(everything(&from, &from).destinations()[0].is_fulfilled());
}

#[test]
fn destructive_copies_are_left_for_manual_repair() {
    let users = || vec![user(3, "alice", 1), user(4, "bob", 1)];
    let approved = |approved| KeyFingerprint { m_value: 2, approved, ..key(7, 3, 1) };
    let from = inventory(0, users(), vec![key(6, 3, 1), approved(1), key(8, 4, 1)]);
    let to = inventory(1, users(), vec![key(6, 3, 2), approved(2), key(8, 3, 1)]);
    let plan = everything(&from, &to);
    let plan = plan.destinations()[0];
    let keys = Vec::from_iter(plan.keys().map(|key| (key.handle, key.on_conflict, key.size)));
    assert_eq!(keys, [(KeyHandle(8), OnConflict::Replace, 300)], "another owner");
    assert_eq!(plan.skipped, [conflict(6, Conflict::HandleTaken), conflict(7, Conflict::ApprovedChange),]);
    let alone = inventory(1, vec![user(3, "alice", 1)], Vec::new());
    let plan = plan_copies(&from, &alone, &Selection::Keys, None);
    let plan = plan.destinations()[0];
    assert_eq!(plan.skipped, [conflict(8, Conflict::UsersMissing(vec![Name::new(UserType::Cu, "bob")]))]);
    assert!(!plan.is_fulfilled());
    let bob = Selection::KeysOf(Name::new(UserType::Cu, "bob"));
    assert_eq!(plan_copies(&from, &to, &bob, None).destinations()[0].lines(), ["syncKey 8 1"]);
}

#[test]
fn the_logged_in_user_is_not_replaced() {
    let from = inventory(0, vec![user(3, "alice", 1)], vec![]);
    let to = inventory(1, vec![user(3, "alice", 2)], vec![]);
    let alice = Name::new(UserType::Cu, "alice");
    let plan = plan_copies(&from, &to, &Selection::Everything, Some(&alice));
    let plan = plan.destinations()[0];
    assert!(plan.is_empty() && !plan.is_fulfilled());
}
