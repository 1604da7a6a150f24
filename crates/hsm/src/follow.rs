//! Key replication between the HSMs of a cluster: what an HSM offers, and what it accepts.
//!
//! Users are never replicated. A key whose owner, or a user that it is shared with, is missing here waits
//! until that user is created.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::audit::{AuditHead, KeyField, Opcode};
use super::done::Performed;
use super::version::{History, Order, Version};
use super::{AuditedCommand, CopiedKey, Event, Hsm, Key, MAX_KEYS, SessionId};
use protocol::Refusal;
use protocol::key::KeyHandle;
use protocol::release::FIRST;
use protocol::user::UserType;

/// A version of a key that another HSM offers.
#[derive(Clone, Serialize, Deserialize)]
pub struct Offered<K> {
    /// The key's handle, which is the same on all HSMs of a cluster.
    pub handle: KeyHandle,
    /// The current version.
    pub version: Version,
    /// The history that led to this version.
    pub past: History,
    /// The operation that made the last change, if it is still cached.
    pub performed: Option<Performed>,
    /// The key, or `None` if it is deleted.
    pub key: Option<K>,
}

/// The HSM's decision about offered keys.
pub struct Followed {
    /// The events, to be stored and then applied.
    pub events: Vec<Event>,
    /// The keys that were accepted.
    pub taken: Vec<KeyHandle>,
    /// Newer keys that cannot be accepted yet, with the reason: a user is missing, the HSM is full, or a
    /// session key has the handle.
    pub waiting: Vec<(KeyHandle, Refusal)>,
    /// Handles that refer to different keys on the two HSMs. Both keys stay unchanged.
    pub unordered: Vec<KeyHandle>,
}

/// The opcodes of replication's audit records.
const LOGIN: Opcode = Opcode(0x0d);
const LOGOUT: Opcode = Opcode(0x0e);
const DESTROY: Opcode = Opcode(0x11);
const EXTRACT: Opcode = Opcode(0xf0);
const INSERT: Opcode = Opcode(0xf1);

impl<K> Offered<K> {
    /// Converts the key to another form.
    ///
    /// # Errors
    ///
    /// Returns the error of `change`.
    pub fn map<T, E>(self, change: impl FnOnce(K) -> Result<T, E>) -> Result<Offered<T>, E> {
        let Self { handle, version, past, performed, key } = self;
        Ok(Offered { handle, version, past, performed, key: key.map(change).transpose()? })
    }
}

impl Offered<CopiedKey> {
    /// Returns the first protocol version whose HSMs can decode the whole offer.
    #[must_use]
    pub fn since(&self) -> u16 {
        let key = self.key.as_ref().and_then(CopiedKey::since);
        let reply = self.performed.as_ref().map(|performed| performed.reply.since());
        key.max(reply).unwrap_or(FIRST)
    }

    /// Converts the offer for an HSM of this version. Returns `None` if that HSM cannot hold the key.
    ///
    /// An operation whose reply it cannot decode is dropped, which only keeps it from replaying that reply.
    #[must_use]
    pub fn as_known_to(self, version: u16) -> Option<Self> {
        let performed = self.performed.filter(|performed| performed.reply.since() <= version);
        Some(Self { performed, ..self }).filter(|offered| offered.since() <= version)
    }
}

impl Hsm {
    /// Offers these keys with their versions. Keys that this HSM never had are left out.
    #[must_use]
    pub fn offer(&self, handles: &[KeyHandle]) -> Vec<Offered<CopiedKey>> {
        let offer = |handle: &KeyHandle| {
            let key = match self.keys.token(*handle) {
                Ok(key) => Some(self.copied(*handle, key).ok()?),
                Err(_) => None,
            };
            let past = self.pasts.get(*handle).cloned().unwrap_or_default();
            let performed = past.operation.and_then(|id| self.done.get(id)).cloned();
            Some(Offered { handle: *handle, version: self.version(*handle)?, past, performed, key })
        };
        handles.iter().filter_map(offer).collect()
    }

    /// Returns the audit records for offering these keys. They name the AU, who also copies keys at AWS.
    #[must_use]
    pub fn offered(&self, handles: &[KeyHandle], now: u64) -> Vec<Event> {
        let offer = |handle: &KeyHandle| (EXTRACT, Some((*handle, KeyField::of(self.class_of(*handle)))));
        self.recorded(handles.iter().map(offer).collect(), now)
    }

    /// Decides which of the offered keys to accept.
    #[must_use]
    pub fn follow(&self, offered: Vec<Offered<CopiedKey>>, now: u64) -> Followed {
        let (mut events, mut done) = (Vec::new(), Vec::new());
        let (mut taken, mut waiting, mut unordered) = (Vec::new(), Vec::new(), Vec::new());
        let mut room = MAX_KEYS.saturating_sub(self.keys.len());
        let mut answered = BTreeSet::new();
        for offered in offered {
            let handle = offered.handle;
            let next = match self.order(handle, offered.version, Some(&offered.past)) {
                Order::Known => continue,
                Order::Unordered => self.deleted_again(&offered).or_else(|| self.merged(offered)),
                Order::Newer => self.deleted_again(&offered).or(Some(offered)),
            };
            let Some(Offered { version, past, performed, key, .. }) = next else {
                unordered.push(handle);
                continue;
            };
            let key = match key.map(|copied| self.taken(handle, &copied, &mut room)).transpose() {
                Ok(key) => key,
                Err(refusal) => {
                    waiting.push((handle, refusal));
                    continue;
                }
            };
            // Do not audit a version that differs only in its change count, or the deletion of a key that was
            // never here.
            if self.version(handle).map_or(key.is_some(), |own| own.state != version.state) {
                let class = key.as_ref().map(|key| key.attributes.class).or(self.class_of(handle));
                done.push((
                    if key.is_some() { INSERT } else { DESTROY },
                    Some((handle, KeyField::of(class))),
                ));
            }
            let past = self.pasts.get(handle).map_or_else(|| past.clone(), |own| past.joined(own));
            taken.push(handle);
            events.push(Event::KeyFollowed { handle, key, past });
            let new = performed
                .filter(|performed| self.done.get(performed.id).is_none() && answered.insert(performed.id));
            events.extend(new.map(Event::Performed));
        }
        events.extend(self.recorded(done, now));
        Followed { events, taken, waiting, unordered }
    }

    /// Forgets the deletions that all HSMs of the cluster have seen, unless the key has changed again since.
    #[must_use]
    pub fn forgotten(&self, seen: &[(KeyHandle, Version)]) -> Vec<Event> {
        let same = seen.iter().filter(|(handle, version)| self.version(*handle) == Some(*version));
        let handles: Vec<_> = same.map(|(handle, _)| *handle).collect();
        if handles.is_empty() { Vec::new() } else { vec![Event::DeletionsForgotten(handles)] }
    }

    pub(super) fn follow_key(&mut self, handle: KeyHandle, key: Option<&Key>, past: &History) {
        let is_same = |key: &&Key| {
            let own = self.keys.token(handle);
            own.is_ok_and(|own| own.material.fingerprint == key.material.fingerprint)
        };
        if key.filter(is_same).is_none() {
            self.tokens.end_key(handle);
        }
        match key {
            Some(key) => {
                self.keys.use_up(self.identity.node_id, handle);
                self.keys.insert(handle, key.clone(), None);
            }
            None => self.keys.remove(handle),
        }
        self.pasts.set(handle, past.clone());
    }

    fn taken(&self, handle: KeyHandle, copied: &CopiedKey, room: &mut usize) -> Result<Key, Refusal> {
        let key = self.resolve(copied)?;
        // The creator's commit may never arrive.
        let is_provisional = self.keys.provisional(handle).is_some_and(|own| own.has_value_of(&key));
        if self.keys.token(handle).is_ok() || is_provisional {
            return Ok(key);
        }
        if self.keys.get(handle).is_ok() {
            return Err(Refusal::HandleTaken);
        }
        *room = room.checked_sub(1).ok_or(Refusal::TooManyKeys)?;
        Ok(key)
    }

    /// Returns audit records for commands of the AU, between a login and a logout.
    pub(super) fn recorded(
        &self,
        deeds: Vec<(Opcode, Option<(KeyHandle, KeyField)>)>,
        now: u64,
    ) -> Vec<Event> {
        if deeds.is_empty() {
            return Vec::new();
        }
        let au = self.users.values().find(|user| user.user_type == UserType::Au);
        let au = au.map(|user| (user.user_type, user.name.as_str().to_owned()));
        let deed =
            |opcode, user, key| AuditedCommand { opcode, refusal: None, session: SessionId(0), user, key };
        let (login, logout) = (deed(LOGIN, au.clone(), None), deed(LOGOUT, au, None));
        let deeds = deeds.into_iter().map(|(opcode, key)| deed(opcode, None, key));
        let mut head: AuditHead = self.audit.clone();
        let record = |deed| {
            let record = head.next(deed, now, self.reboots);
            head = record.head();
            record.into()
        };
        [login].into_iter().chain(deeds).chain([logout]).map(record).collect()
    }
}
