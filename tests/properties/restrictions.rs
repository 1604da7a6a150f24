//! What is left of each restriction when two copies of a key are combined: by replication, or by a user who inserts a
//! copy. Every pair of restrictions is tried, so that a slip in any line of those rules shows.

use std::sync::Arc;

use hsm::{CopiedKey, CopiedObject, Material, SessionId, Wrapped};
use protocol::attribute::{Attribute, Attributes, Value};
use protocol::key::{KeyClass, KeyHandle};
use protocol::key_properties::KeyProperties;
use protocol::key_templates::KeyTemplates;
use protocol::masked::{HandleChoice, InsertKey, MaskedObject, OnConflict};
use protocol::user::UserType;
use wire::frame::encode;

use crate::key_users::{ALICE, OFFICER};
use crate::keys;
use crate::members::Member;
use crate::sequences::play;

pub(crate) const HANDLE: KeyHandle = KeyHandle(6);

// The marks in `Key::approved`.
const WAS_TRUSTED: u32 = 1 << 31;
const TEMPORARY: u32 = 1 << 30;

type Restrict = fn(&mut CopiedKey);

/// The ways to make a key stricter. A stricter value of a number stands below the weaker value, and so overwrites it.
const RESTRICTIONS: [(&str, Restrict); 24] = [
    ("nothing", |_| {}),
    ("no-bob", |key| key.shared_with.retain(|(_, name)| name != "bob")),
    ("no-carol", |key| key.shared_with.retain(|(_, name)| name != "carol")),
    ("no-encrypt", |key| key.attributes.encrypt = false),
    ("no-decrypt", |key| key.attributes.decrypt = false),
    ("no-wrap", |key| key.attributes.wrap = false),
    ("no-unwrap", |key| key.attributes.unwrap = false),
    ("no-sign", |key| key.attributes.sign = false),
    ("no-verify", |key| key.attributes.verify = false),
    ("no-derive", |key| key.attributes.derive = false),
    ("unextractable", |key| key.attributes.extractable = false),
    ("indestructible", |key| key.attributes.destroyable = false),
    ("untrusted", |key| key.attributes.trusted = false),
    ("wrap-with-trusted", |key| key.attributes.wrap_with_trusted = true),
    ("quorum-2", |key| key.m_value = 2),
    ("quorum-3", |key| key.m_value = 3),
    ("use-quorum-2", |key| key.properties.use_quorum = Some(2)),
    ("use-quorum-3", |key| key.properties.use_quorum = Some(3)),
    ("approved-1", |key| key.approved = key.approved & (WAS_TRUSTED | TEMPORARY) | 1),
    ("approved-2", |key| key.approved = key.approved & (WAS_TRUSTED | TEMPORARY) | 2),
    ("was-trusted", |key| key.approved |= WAS_TRUSTED),
    ("temporary", |key| key.approved |= TEMPORARY),
    ("template", |key| key.properties.templates = Some(Arc::new(wrap_template(1)))),
    ("unmodifiable", |key| key.properties.unmodifiable = true),
];

/// The restrictions of an HSM's key that its owner cannot lift by inserting a copy. Trust has rules of its own.
const KEPT_FROM_OWNER: [&str; 8] = [
    "unextractable",
    "quorum-2",
    "quorum-3",
    "use-quorum-2",
    "use-quorum-3",
    "temporary",
    "template",
    "unmodifiable",
];

#[test]
fn after_concurrent_changes_a_key_has_the_restrictions_of_both_and_no_other() {
    for (one, other) in pairs() {
        let mut replay = play("settle");
        insert(&mut replay.members[0], OFFICER, trusted_key());
        replay.settle();
        // A copy that keeps a right grants it, but only against the withdrawals that it has heard of.
        insert(&mut replay.members[0], OFFICER, restricted(trusted_key(), &[one]));
        insert(&mut replay.members[1], OFFICER, restricted(trusted_key(), &[other]));

        replay.settle();

        let expected = restricted(trusted_key(), &[one, other]);
        assert_eq!(fields(&key_of(&replay.members[2])), fields(&expected), "{one}, {other}");
    }
}

#[test]
fn of_two_concurrent_wrap_templates_all_members_take_the_same() {
    let replay = play("0 template 0; 1 template 1; settle");
    assert!(
        replay.members.iter().all(|member| key_of(member).properties == with_wrap_template(1).properties)
    );
}

#[test]
fn an_owners_copy_adds_its_restrictions_and_lifts_none_that_are_for_good() {
    // Other rules decide about approved changes, and about the guards and marks that all keys with one value share.
    let has_own_rule =
        |name: &str| ["approved-1", "approved-2", "wrap-with-trusted", "was-trusted"].contains(&name);
    for (of_present, of_copy) in pairs().filter(|(one, other)| !has_own_rule(one) && !has_own_rule(other)) {
        let present = restricted(plain_key(), &[of_present]);
        let kept = if KEPT_FROM_OWNER.contains(&of_present) { of_present } else { "nothing" };
        let mut expected = restricted(plain_key(), &[kept, of_copy]);
        if of_present == "unmodifiable" {
            expected.attributes = present.attributes.clone();
        }
        let quorum = expected.m_value.max(expected.properties.use_quorum.unwrap_or(0));
        if expected.shared_with.len() + 1 < quorum.into() {
            // The HSM refuses a copy that leaves the quorum too few users.
            continue;
        }

        let inserted = after_owners_copy(Some(present), restricted(plain_key(), &[of_copy]));

        assert_eq!(fields(&inserted), fields(&expected), "{of_present}, {of_copy}");
    }
}

#[test]
fn an_owners_copy_is_trusted_only_if_the_present_key_is() {
    for copy in [plain_key(), trusted_key()] {
        for (present, is_trusted) in [(None, false), (Some(plain_key()), false), (Some(trusted_key()), true)]
        {
            assert_eq!(after_owners_copy(present, copy.clone()).attributes.trusted, is_trusted);
        }
    }
}

#[test]
fn an_owners_copy_keeps_the_marks_of_both_keys_and_its_own_count_of_approved_changes() {
    let present = restricted(plain_key(), &["approved-1", "was-trusted"]);
    let copy = restricted(plain_key(), &["approved-2", "temporary"]);
    assert_eq!(after_owners_copy(Some(present), copy).approved, WAS_TRUSTED | TEMPORARY | 2);
}

#[test]
fn an_owners_copy_does_not_replace_a_wrap_template() {
    let inserted = after_owners_copy(Some(with_wrap_template(0)), with_wrap_template(1));
    assert_eq!(inserted.properties, with_wrap_template(0).properties);
}

#[test]
fn an_owners_copy_of_a_missing_key_keeps_its_quorum() {
    assert_eq!(after_owners_copy(None, restricted(plain_key(), &["quorum-2"])).m_value, 2);
}

/// Returns alice's key, which is shared with bob and carol, allows every use, and is not trusted.
pub(crate) fn plain_key() -> CopiedKey {
    CopiedKey {
        handle: HANDLE,
        attributes: Attributes {
            sign: true,
            verify: true,
            derive: true,
            ..keys::attributes(KeyClass::Secret)
        },
        material: Material { wrapped: Wrapped(vec![1]), fingerprint: [1; 32] },
        owner: crypto_user("alice"),
        shared_with: vec![crypto_user("bob"), crypto_user("carol")],
        m_value: 0,
        approved: 0,
        properties: KeyProperties::default(),
        past: Default::default(),
        predates_records: false,
        has_encrypted: false,
    }
}

/// Returns a key that differs from [`plain_key`] only in its value.
pub(crate) fn other_key() -> CopiedKey {
    CopiedKey { material: Material { wrapped: Wrapped(vec![2]), fingerprint: [2; 32] }, ..plain_key() }
}

pub(crate) fn restricted(mut key: CopiedKey, names: &[&str]) -> CopiedKey {
    for (name, restrict) in RESTRICTIONS {
        if names.contains(&name) {
            restrict(&mut key);
        }
    }
    key
}

pub(crate) fn wrap_template(encrypt: u8) -> KeyTemplates {
    KeyTemplates { wrap: vec![(Attribute::Encrypt, Value::Byte(encrypt))], unwrap: Vec::new() }
}

pub(crate) fn insertion(key: CopiedKey, existing: OnConflict) -> InsertKey {
    let object = MaskedObject(encode(&CopiedObject::Key(key)).unwrap().to_vec());
    InsertKey { object, place: HandleChoice::SameHandle, existing }
}

fn pairs() -> impl Iterator<Item = (&'static str, &'static str)> {
    RESTRICTIONS.into_iter().flat_map(|(one, _)| RESTRICTIONS.map(|(other, _)| (one, other)))
}

fn trusted_key() -> CopiedKey {
    let mut key = plain_key();
    key.attributes.trusted = true;
    key
}

fn with_wrap_template(encrypt: u8) -> CopiedKey {
    let mut key = plain_key();
    key.properties.templates = Some(Arc::new(wrap_template(encrypt)));
    key
}

fn crypto_user(name: &str) -> (UserType, String) {
    (UserType::Cu, name.to_owned())
}

fn after_owners_copy(present: Option<CopiedKey>, copy: CopiedKey) -> CopiedKey {
    let mut member = Member::new(0);
    if let Some(present) = present {
        insert(&mut member, OFFICER, present);
    }
    insert(&mut member, ALICE, copy);
    key_of(&member)
}

fn insert(member: &mut Member, caller: SessionId, key: CopiedKey) {
    let id = member.world.history.len() as u128 + 1000;
    member.send(caller, id, insertion(key, OnConflict::Replace)).unwrap();
}

fn key_of(member: &Member) -> CopiedKey {
    member.key(HANDLE).unwrap()
}

/// Returns all fields that may differ between two versions of one key, in a form that can be compared and printed.
fn fields(key: &CopiedKey) -> String {
    format!("{:?}", (&key.shared_with, key.m_value, key.approved, &key.properties, &key.attributes))
}
