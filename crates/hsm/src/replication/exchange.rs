//! What an HSM offers to the other members of its cluster, and what it takes from them.
//!
//! A member first joins the other's deleted users, and then its records. It needs a key's value only if the joined
//! record says that the key exists, and the member lacks the key.

use std::borrow::Cow;
use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::record::{Record, RecordHash};
use crate::audit::{AuditHead, KeyField, LOGIN, LOGOUT, Opcode};
use crate::{AuditedCommand, CopiedKey, Event, Hsm, SessionId};
use protocol::Refusal;
use protocol::dots::Dots;
use protocol::key::{KeyHandle, MAX_KEYS};
use protocol::search::KeyRef;
use protocol::user::UserType;

/// Another member's record of a key. `K` is the form of the key itself, such as a [`CopiedKey`].
#[derive(Clone, Serialize, Deserialize)]
pub struct OfferedKey<K> {
    /// The key that the record belongs to.
    pub reference: KeyRef,
    /// The record, which may be a tombstone.
    pub record: Record,
    /// The name of the key's owner, so that a member without that user need not fetch the key. It is empty for a
    /// tombstone.
    pub owner: String,
    /// The key with its value, if the key exists and was requested.
    pub key: Option<K>,
}

/// The HSM's decision about offered keys.
#[derive(Default)]
pub struct ReplicationOutcome {
    /// The events, to be stored and then applied.
    pub events: Vec<Event>,
    /// The keys that the events create, change or delete in a way that clients can see.
    pub taken: Vec<KeyHandle>,
    /// The keys that this HSM would take if they were offered with their values.
    pub to_fetch: Vec<KeyRef>,
    /// The keys that this HSM lacks and cannot take yet, with the reason: the owner is missing, the HSM is full, or a
    /// session key has the handle.
    pub waiting: Vec<(KeyHandle, Refusal)>,
    /// The handles under which this HSM has another token key. Both keys stay as they are.
    pub colliding: Vec<KeyHandle>,
}

// The opcodes of replication's audit records.
const DESTROY: Opcode = Opcode(0x11);
const EXTRACT: Opcode = Opcode(0xf0);
const INSERT: Opcode = Opcode(0xf1);

/// A command in replication's audit records, with its key.
type AuditedStep = (Opcode, Option<(KeyHandle, KeyField)>);

impl<K> OfferedKey<K> {
    /// Converts the key to another form.
    ///
    /// # Errors
    ///
    /// Returns the error of `change`.
    pub fn map<T, E>(self, change: impl FnOnce(K) -> Result<T, E>) -> Result<OfferedKey<T>, E> {
        let Self { reference, record, owner, key } = self;
        Ok(OfferedKey { reference, record, owner, key: key.map(change).transpose()? })
    }
}

impl Hsm {
    /// Returns the keys whose records members compare: the token keys, and the deleted keys that are not settled.
    pub fn compared_keys(&self) -> impl Iterator<Item = KeyRef> {
        self.records.existing().map(|(key, _)| key).chain(self.records.unsettled())
    }

    /// Returns the record of a token key, or any tombstone.
    #[must_use]
    pub fn record(&self, key: KeyRef) -> Option<Cow<'_, Record>> {
        self.records.get(key)
    }

    /// Returns the name of each CU whom any member is known to have deleted, with the withdrawal of that user's shares.
    pub fn deleted_users(&self) -> impl Iterator<Item = (&String, &Dots)> {
        self.records.deleted_users.iter()
    }

    /// Returns whether one HSM was made from the other by [`Clone::clone`], and the keys, certificates and users of
    /// neither have been modified since. This only compares pointers, so it takes constant time.
    #[must_use]
    pub fn has_keys_and_users_of(&self, other: &Self) -> bool {
        self.records.is_same(&other.records)
            && self.users.ptr_eq(&other.users)
            && self.certificates.changes.ptr_eq(&other.certificates.changes)
    }

    /// Like [`has_keys_and_users_of`](Self::has_keys_and_users_of), for the deleted users alone.
    #[must_use]
    pub fn has_deleted_users_of(&self, other: &Self) -> bool {
        self.records.deleted_users.ptr_eq(&other.records.deleted_users)
    }

    /// Returns the offer of a key, with its value if it exists. Returns `None` if this HSM has no record of the key.
    #[must_use]
    pub fn offer(&self, reference: KeyRef) -> Option<OfferedKey<CopiedKey>> {
        let record = self.records.get(reference)?.into_owned();
        let key = self.keys.token(reference.handle).ok().filter(|_| record.exists());
        let key = key.map(|key| self.copied(reference.handle, key)).transpose().ok()?;
        let owner = key.as_ref().map(|key| key.owner.1.clone()).unwrap_or_default();
        Some(OfferedKey { reference, record, owner, key })
    }

    /// Returns the audit records for sending the values of these keys. The records name the appliance user (AU),
    /// because that is the user who copies keys between HSMs at AWS.
    #[must_use]
    pub fn offered(&self, handles: &[KeyHandle], now: u64) -> Vec<Event> {
        let extraction =
            |handle: &KeyHandle| (EXTRACT, Some((*handle, KeyField::of(self.class_of(*handle)))));
        self.replication_records(handles.iter().map(extraction).collect(), now)
    }

    /// Joins another member's deletions of users. That ends shares, but deletes no user.
    #[must_use]
    pub fn replicate_deleted_users(&self, offered: Vec<(String, Dots)>, now: u64) -> ReplicationOutcome {
        let mut next = self.clone();
        let mut outcome = ReplicationOutcome::default();
        let mut handles = Vec::new();
        for (name, dots) in offered {
            let own = self.records.deleted_users.get(&name);
            let mut joined = own.cloned().unwrap_or_default();
            joined.join(&dots);
            if own != Some(&joined) {
                handles.extend(next.records.knowing(&name).map(|(key, _)| key.handle));
                next.end_shares(&name, &dots);
                outcome.events.push(Event::SharesEnded { name, dots });
            }
        }
        self.audit_changes(&next, handles, outcome, now)
    }

    /// Joins another member's records. Tombstones should come first, because they may free a handle or make room.
    #[must_use]
    pub fn replicate_keys(&self, offered: Vec<OfferedKey<CopiedKey>>, now: u64) -> ReplicationOutcome {
        let mut next = self.clone();
        let mut outcome = ReplicationOutcome::default();
        let handles = offered.iter().map(|offered| offered.reference.handle).collect();
        for offered in offered {
            let events = next.take(offered, &mut outcome);
            next.apply_all(&events);
            outcome.events.extend(events);
        }
        self.audit_changes(&next, handles, outcome, now)
    }

    /// Returns the event that settles these tombstones, which all members have. One that has changed since is left out.
    #[must_use]
    pub fn settled(&self, seen: &[(KeyRef, RecordHash)]) -> Vec<Event> {
        let is_unchanged = |(key, hash): &&(KeyRef, RecordHash)| {
            self.records.get(*key).is_some_and(|record| !record.exists() && record.hash() == *hash)
        };
        let keys: Vec<_> = seen.iter().filter(is_unchanged).map(|(key, _)| *key).collect();
        if keys.is_empty() { Vec::new() } else { vec![Event::TombstonesSettled(keys)] }
    }

    /// Returns the keys of which another member has a creation, a change or a deletion that this HSM has missed. That
    /// is so if replication from that member would alter what a client sees.
    #[must_use]
    pub fn keys_behind(&self, other: &Self) -> BTreeSet<KeyHandle> {
        if self.records == other.records {
            return BTreeSet::new();
        }
        let mut joined = self.records.clone();
        for (name, dots) in other.deleted_users() {
            if self.records.deleted_users.get(name) != Some(dots) {
                joined.join_deleted_user(name, dots);
            }
        }
        let is_behind = |key: &KeyRef| {
            let before = self.records.of(key.handle).filter(|_| self.records.has_key(*key));
            let theirs = other.records.get(*key).unwrap_or_default();
            if before == Some(&theirs) {
                return false;
            }
            let after = joined.joined(*key, &theirs);
            before.map_or(after.exists(), |before| !after.exists() || !before.shows_same_key_as(&after))
        };
        let keys = self.records.existing().chain(other.records.existing()).map(|(key, _)| key);
        keys.filter(is_behind).map(|key| key.handle).collect()
    }

    /// Returns a hash of the records of the existing keys, and of the deleted users. If two members have the same hash,
    /// neither is [behind](Self::keys_behind) the other.
    #[must_use]
    pub fn keys_hash(&self) -> Option<[u8; 32]> {
        self.records.hash_without_tombstones()
    }

    /// Returns this HSM without its keys and their records, which take most of its memory. The result serves only to
    /// compare users, settings and certificates.
    #[must_use]
    pub fn without_keys(&self) -> Self {
        Self { keys: self.keys.emptied(), records: self.records.without_keys(), ..self.clone() }
    }

    /// Returns the events that take one offer. If the key cannot be taken now, `outcome` gets the reason instead.
    fn take(&self, offered: OfferedKey<CopiedKey>, outcome: &mut ReplicationOutcome) -> Vec<Event> {
        let OfferedKey { reference, record, owner, key } = offered;
        let handle = reference.handle;
        let joined = self.records.joined(reference, &record);
        if self.records.get(reference).as_deref() == Some(&joined) {
            return Vec::new();
        }
        let join = Event::RecordJoined { key: reference, record: Box::new(record) };
        if !joined.exists() || self.records.has_key(reference) {
            return vec![join];
        }
        if self.keys.token(handle).is_ok() {
            outcome.colliding.push(handle);
            return Vec::new();
        }

        let key = key.filter(|key| key.reference() == reference).map(|key| self.resolve(&key));
        match self.check_room(reference, &owner, outcome.to_fetch.len()).and_then(|()| key.transpose()) {
            Ok(Some(mut key)) => {
                // A stored event has no field for this, so the key must get it from the record, as it does in a replay.
                key.has_encrypted = false;
                return vec![join, Event::KeyCreated { handle, key, session: None }];
            }
            Ok(None) => outcome.to_fetch.push(reference),
            Err(refusal) => outcome.waiting.push((handle, refusal)),
        }
        Vec::new()
    }

    /// Returns why a key that this HSM lacks has to wait, if `ahead` other keys are to be fetched first.
    fn check_room(&self, key: KeyRef, owner: &str, ahead: usize) -> Result<(), Refusal> {
        self.crypto_user(owner).ok_or(Refusal::MaskedOwnerMissing)?;
        match self.key_ref(key.handle) {
            // This HSM has just generated the key, and waits for the client to commit it. That commit may never
            // arrive, so the offered key replaces the provisional key.
            Ok(provisional) if provisional == key => Ok(()),
            Ok(_) => Err(Refusal::HandleTaken),
            Err(_) if self.keys.len().saturating_add(ahead) >= MAX_KEYS => Err(Refusal::TooManyKeys),
            Err(_) => Ok(()),
        }
    }

    /// Completes an outcome with those of `handles` whose keys clients can tell apart in `next`, and audits them.
    fn audit_changes(
        &self,
        next: &Self,
        mut handles: Vec<KeyHandle>,
        mut outcome: ReplicationOutcome,
        now: u64,
    ) -> ReplicationOutcome {
        handles.sort_unstable();
        handles.dedup();
        let mut audited = Vec::new();
        for handle in handles {
            let (opcode, key) = match (self.keys.token(handle), next.keys.token(handle)) {
                (Ok(before), Ok(after))
                    if before.has_value_of(after) && before.differences(after).is_empty() =>
                {
                    continue;
                }
                (_, Ok(after)) => (INSERT, after),
                (Ok(before), Err(_)) => (DESTROY, before),
                (Err(_), Err(_)) => continue,
            };
            audited.push((opcode, Some((handle, KeyField::of(Some(key.attributes.class))))));
            outcome.taken.push(handle);
        }
        outcome.events.extend(self.replication_records(audited, now));
        outcome
    }

    /// Returns audit records for commands of the AU, between a login and a logout.
    pub(crate) fn replication_records(&self, commands: Vec<AuditedStep>, now: u64) -> Vec<Event> {
        if commands.is_empty() {
            return Vec::new();
        }
        let au = self.users.values().find(|user| user.user_type == UserType::Au);
        let au = au.map(|user| (user.user_type, user.name.as_str().to_owned()));
        let command = |opcode, user, key| AuditedCommand {
            opcode,
            refusal: None,
            session: SessionId(0),
            user,
            key,
            shares: None,
        };
        let login = command(LOGIN, au.clone(), None);
        let logout = command(LOGOUT, au, None);
        let commands = commands.into_iter().map(|(opcode, key)| command(opcode, None, key));
        let mut head: AuditHead = self.audit.clone();
        let record = |command| {
            let record = head.next(command, now, self.reboots);
            head = record.head();
            record.into()
        };
        [login].into_iter().chain(commands).chain([logout]).map(record).collect()
    }
}
