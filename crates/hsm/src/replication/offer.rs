//! What an HSM offers to the other HSMs of its cluster, and what it accepts from them.
//!
//! An HSM offers a key together with its version and history, from which the receiver tells whether the offer is newer
//! than its own key. The parent module lists the steps of that decision.
//!
//! Users are never replicated. If the receiver lacks the key's owner, or a user that the key is shared with, it does
//! not accept the key until that user is created.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::history::History;
use super::order::VersionOrder;
use super::version::Version;
use crate::audit::{AuditHead, KeyField, LOGIN, LOGOUT, Opcode};
use crate::idempotency::CommittedOperation;
use crate::{AuditedCommand, CopiedKey, Event, Hsm, Key, SessionId};
use protocol::Refusal;
use protocol::key::KeyHandle;
use protocol::key::MAX_KEYS;
use protocol::user::UserType;

/// A version of a key that another HSM offers. `K` is the form of the key itself, such as a [`CopiedKey`].
#[derive(Clone, Serialize, Deserialize)]
pub struct OfferedKey<K> {
    /// The key's handle, which is the same on all HSMs of a cluster.
    pub handle: KeyHandle,
    /// The current version.
    pub version: Version,
    /// The history that led to this version.
    pub past: History,
    /// The operation that made the last change, if it is still cached. With it, the receiver can answer a client that
    /// retries the operation there.
    pub performed: Option<CommittedOperation>,
    /// The key, or `None` if it is deleted.
    pub key: Option<K>,
}

/// The HSM's decision about offered keys.
pub struct ReplicationOutcome {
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

// The opcodes of replication's audit records.
const DESTROY: Opcode = Opcode(0x11);
const EXTRACT: Opcode = Opcode(0xf0);
const INSERT: Opcode = Opcode(0xf1);

impl<K> OfferedKey<K> {
    /// Converts the key to another form.
    ///
    /// # Errors
    ///
    /// Returns the error of `change`.
    pub fn map<T, E>(self, change: impl FnOnce(K) -> Result<T, E>) -> Result<OfferedKey<T>, E> {
        let Self { handle, version, past, performed, key } = self;
        Ok(OfferedKey { handle, version, past, performed, key: key.map(change).transpose()? })
    }

    /// Returns the earlier versions and the current version.
    pub(super) fn all_versions(&self) -> impl Iterator<Item = Version> {
        self.past.earlier_versions().chain([self.version])
    }
}

impl Hsm {
    /// Returns the offers for these handles. A handle is left out if this HSM has neither a token key nor the version
    /// of a deletion under it.
    #[must_use]
    pub fn offer(&self, handles: &[KeyHandle]) -> Vec<OfferedKey<CopiedKey>> {
        let offer = |handle: &KeyHandle| {
            let key = match self.keys.token(*handle) {
                Ok(key) => Some(self.copied_with_lost_shares(*handle, key)?),
                Err(_) => None,
            };
            let past = self.histories.get(*handle).cloned().unwrap_or_default();
            let performed = past.operation.and_then(|id| self.committed.get(id)).cloned();
            Some(OfferedKey { handle: *handle, version: self.version(*handle)?, past, performed, key })
        };
        handles.iter().filter_map(offer).collect()
    }

    /// Returns the audit records for offering these keys. The records name the appliance user (AU), because that is the
    /// user who copies keys between HSMs at AWS.
    #[must_use]
    pub fn offered(&self, handles: &[KeyHandle], now: u64) -> Vec<Event> {
        let extraction =
            |handle: &KeyHandle| (EXTRACT, Some((*handle, KeyField::of(self.class_of(*handle)))));
        self.replication_records(handles.iter().map(extraction).collect(), now)
    }

    /// Decides which of the offered keys to accept.
    #[must_use]
    pub fn replicate_keys(&self, offered: Vec<OfferedKey<CopiedKey>>, now: u64) -> ReplicationOutcome {
        let mut events = Vec::new();
        let mut audited = Vec::new();
        let mut taken = Vec::new();
        let mut waiting = Vec::new();
        let mut unordered = Vec::new();
        let mut capacity = MAX_KEYS.saturating_sub(self.keys.len());
        let mut seen_operations = BTreeSet::new();

        for offered in offered {
            let handle = offered.handle;
            // `resolve_deletion` takes precedence. It returns a version only if one HSM has the key, the other has
            // deleted it, and the histories alone would give the wrong result.
            let to_accept = match self.order(handle, offered.version, Some(&offered.past)) {
                VersionOrder::Known => continue,
                VersionOrder::Unordered => self.resolve_deletion(&offered).or_else(|| self.merged(offered)),
                VersionOrder::Newer => {
                    self.resolve_deletion(&offered).or_else(|| self.successor_of_own(offered))
                }
            };
            let Some(OfferedKey { version, past, performed, key, .. }) = to_accept else {
                unordered.push(handle);
                continue;
            };

            let key = match key.map(|copied| self.accept_key(handle, &copied, &mut capacity)).transpose() {
                Ok(key) => key,
                Err(refusal) => {
                    waiting.push((handle, refusal));
                    continue;
                }
            };

            // Do not audit a version that differs only in its change count, or the deletion of a key that was
            // never here.
            let changes_key = match self.version(handle) {
                Some(own) => own.state != version.state,
                None => key.is_some(),
            };
            if changes_key {
                let class = key.as_ref().map(|key| key.attributes.class).or(self.class_of(handle));
                audited.push((
                    if key.is_some() { INSERT } else { DESTROY },
                    Some((handle, KeyField::of(class))),
                ));
            }

            let past = self.histories.get(handle).map_or_else(|| past.clone(), |own| past.joined(own));
            taken.push(handle);
            events.push(Event::KeyReplicated { handle, key, past });
            let unknown_operation = performed.filter(|performed| {
                self.committed.get(performed.id).is_none() && seen_operations.insert(performed.id)
            });
            events.extend(unknown_operation.map(Event::Performed));
        }

        events.extend(self.replication_records(audited, now));
        ReplicationOutcome { events, taken, waiting, unordered }
    }

    /// Returns the events that drop the histories of deleted keys. `seen` has the deletions that all HSMs of the
    /// cluster have seen. A handle whose version has changed since then keeps its history.
    #[must_use]
    pub fn forgotten(&self, seen: &[(KeyHandle, Version)]) -> Vec<Event> {
        let unchanged = seen.iter().filter(|(handle, version)| self.version(*handle) == Some(*version));
        let handles: Vec<_> = unchanged.map(|(handle, _)| *handle).collect();
        if handles.is_empty() { Vec::new() } else { vec![Event::DeletionsForgotten(handles)] }
    }

    pub(super) fn apply_replicated_key(&mut self, handle: KeyHandle, key: Option<&Key>, past: &History) {
        let keeps_value =
            key.is_some_and(|key| self.keys.token(handle).is_ok_and(|own| own.has_value_of(key)));
        if !keeps_value {
            // Quorum tokens name a key only by its handle, and must not approve anything for another key.
            self.tokens.remove_for_key(handle);
        }
        match key {
            Some(key) => {
                self.keys.mark_assigned(self.identity.node_id, handle);
                self.keys.insert(handle, key.clone(), None);
            }
            None => self.keys.remove(handle),
        }
        self.lost_shares.forget(handle);
        self.histories.set(handle, past.clone());
    }

    /// Returns a copy of a key that is also shared with the users whom this HSM has lost through an injected fault.
    /// Without those users, the offer would unshare the key on the other HSMs.
    fn copied_with_lost_shares(&self, handle: KeyHandle, key: &Key) -> Option<CopiedKey> {
        let mut copied = self.copied(handle, key).ok()?;
        let lost = self.lost_shares.of(handle).iter().map(|name| (UserType::Cu, name.as_str().to_owned()));
        copied.shared_with.extend(lost);
        Some(copied)
    }

    /// Converts an offered key to a key of this HSM, or returns why the key has to wait. `capacity` is the number of
    /// keys that still fit, and is reduced if the key replaces none.
    fn accept_key(
        &self,
        handle: KeyHandle,
        copied: &CopiedKey,
        capacity: &mut usize,
    ) -> Result<Key, Refusal> {
        let key = self.resolve(copied)?;
        // This HSM may have just generated the key, and be waiting for the client to commit it. That commit may never
        // arrive, so the offered key replaces the provisional key.
        let is_provisional = self.keys.provisional(handle).is_some_and(|own| own.has_value_of(&key));
        if self.keys.token(handle).is_ok() || is_provisional {
            return Ok(key);
        }
        if self.keys.get(handle).is_ok() {
            return Err(Refusal::HandleTaken);
        }
        *capacity = capacity.checked_sub(1).ok_or(Refusal::TooManyKeys)?;
        Ok(key)
    }

    /// Returns audit records for commands of the AU, between a login and a logout.
    pub(crate) fn replication_records(
        &self,
        commands: Vec<(Opcode, Option<(KeyHandle, KeyField)>)>,
        now: u64,
    ) -> Vec<Event> {
        if commands.is_empty() {
            return Vec::new();
        }
        let au = self.users.values().find(|user| user.user_type == UserType::Au);
        let au = au.map(|user| (user.user_type, user.name.as_str().to_owned()));
        let command =
            |opcode, user, key| AuditedCommand { opcode, refusal: None, session: SessionId(0), user, key };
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
