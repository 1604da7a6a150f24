//! What becomes of a key that a client inserts from a masked object under the same handle.
//!
//! Such an insertion is one of three things:
//!
//! * The *commit* of a new key, which every HSM gets from the HSM that created it.
//! * An exact *copy*, as by `syncKey`. The user wants exactly this key, so the copy sets all of the key's rights, and
//!   restores the key if it was deleted.
//! * A [planned](Planned) copy, as by `syncHSM`. It gives back and takes away only what its plan allows.
//!
//! The module `copy_record` turns the insertion into a change of the key's record.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::sync::Arc;

use super::{Context, CopiedKey, CopiedPast, Event, FingerprintCache, Hsm, Key, Record};
use protocol::Refusal;
use protocol::attribute::Attributes;
use protocol::direction::Planned;
use protocol::key::{KeyHandle, MAX_KEYS};
use protocol::masked::{Difference, InsertOutcome, OnConflict};
use protocol::right::Right;
use protocol::user::{UserId, UserType};

/// The outcome of an insertion, and its events.
pub(super) type Insertion = Result<(InsertOutcome<KeyHandle>, Vec<Event>), Refusal>;

impl Context<'_> {
    /// Decides one insertion. If the request has several, `batch` has the copies that may replace a key.
    pub(super) fn insert_under_same_handle(
        &self,
        copied: &CopiedKey,
        existing: OnConflict,
        planned: Option<&Planned>,
        batch: &[&CopiedKey],
    ) -> Insertion {
        let handle = copied.handle;
        let present = self.hsm.keys.get(handle).ok();
        let mut key = self.restricted(copied, present)?;
        let change = self.copy_change(copied, &key, planned);
        let rights = &change.rights;
        if planned.is_some() {
            self.hsm.show_rights(&mut key, rights);
        }
        self.check_users(copied, &key, rights)?;
        // The commit of a new key may arrive after the key has already been deleted, or changed on other HSMs.
        let is_commit = existing == OnConflict::Commit;
        if is_commit && self.hsm.keys.token(handle).is_err() && self.hsm.is_superseded(copied.reference()) {
            return Err(Refusal::KeySuperseded);
        }

        let outcome = match present {
            Some(present) => self.compare(handle, present, (&key, rights), existing)?,
            None if self.hsm.keys.len() >= MAX_KEYS => return Err(Refusal::TooManyKeys),
            None => InsertOutcome::Created(handle),
        };
        let mut events = match outcome {
            InsertOutcome::Differs(..) => return Ok((outcome, Vec::new())),
            InsertOutcome::Created(_) if is_commit => change.commit_events(&key),
            _ if is_commit => Vec::new(),
            _ => change.copy_events(&key)?,
        };
        if !matches!(outcome, InsertOutcome::Equal(_)) {
            // Trust also stops the related keys from decrypting, but the batch may have their copies too.
            let copies = || batch.iter().chain([&copied]);
            let loses_decrypt =
                |handle| copies().any(|copy| copy.handle == handle && self.turns_decrypt_off(copy));
            if present.is_some() && (key.attributes.trusted || key.marks() != 0) {
                self.hsm.keys.check_trustable(&key, loses_decrypt)?;
            } else if !is_commit {
                self.hsm.keys.check_addable(&key, loses_decrypt)?;
            }
            events.push(Event::KeyCreated { handle, key, session: None });
        }
        Ok((outcome, events))
    }

    /// Returns whether the key under a copy's handle would lack `decrypt` once the copy has replaced it.
    fn turns_decrypt_off(&self, copied: &CopiedKey) -> bool {
        let Ok(present) = self.hsm.keys.get(copied.handle) else { return false };
        let may_replace = self.check_may_manage(present.owner).is_ok();
        let is_without_decrypt = |key: Key| key.has_value_of(present) && !key.attributes.decrypt;
        may_replace && self.restricted(copied, Some(present)).is_ok_and(is_without_decrypt)
    }

    /// Returns the key that the caller would insert in place of the `present` one.
    ///
    /// A CU's copy may be older than a CO's decision, or than a change that cannot be reversed, such as making the key
    /// unextractable. So it keeps the restrictions on the key and on its value; see the module `trust`.
    pub(super) fn restricted(&self, copied: &CopiedKey, present: Option<&Arc<Key>>) -> Result<Key, Refusal> {
        let mut key = self.hsm.resolve(copied)?;
        self.check_may_manage(key.owner)?;
        if self.is_co_or_au() {
            return Ok(key);
        }
        key.attributes.wrap_with_trusted |= self.hsm.keys.must_guard(&key);
        self.hsm.keys.inherit_mark(&mut key);
        // Only a CO decides on trust.
        key.attributes.trusted = present.is_some_and(|present| present.attributes.trusted);
        if let Some(present) = present {
            key.m_value = key.m_value.max(present.m_value);
            key.approved |= present.marks();
            key.attributes.extractable &= present.attributes.extractable;
            if present.properties.unmodifiable {
                key.attributes = present.attributes.clone();
            }
            let properties_of_copy = std::mem::replace(&mut key.properties, present.properties.clone());
            key.properties.restrict(&properties_of_copy);
        }
        Ok(key)
    }

    /// Rejects a copy that would give a share to a missing user, or would undo what the key's quorum has decided.
    fn check_users(&self, copied: &CopiedKey, key: &Key, rights: &BTreeSet<Right>) -> Result<(), Refusal> {
        let none = Record::default();
        let is_present = self.hsm.records.has_key(copied.reference());
        let record = self.hsm.records.of(copied.handle).filter(|_| is_present).unwrap_or(&none);
        let held = record.shares();
        let shares = || rights.iter().filter_map(Right::user);
        // Anyone who later gets the name of a missing user would get the share.
        if shares().any(|name| !held.contains(name) && self.hsm.crypto_user(name).is_none()) {
            return Err(Refusal::MaskedOwnerMissing);
        }

        // No copy removes a quorum, so a copy from before the key had one is judged by it too.
        let mut with_quorum = key.clone();
        record.restrict(&mut with_quorum);
        let needed = with_quorum.needed_shares();
        // Concurrent withdrawals can leave a key with too few users. Only a backup can repair that.
        let is_short = is_present && held.len() < needed;
        if !(is_short && self.is_co_or_au()) {
            self.check_not_older(&Key { approved: key.approved, ..with_quorum })?;
        }
        if is_present && !is_short && shares().count() < needed {
            Err(Refusal::KeyQuorumNeedsUser)
        } else {
            Ok(())
        }
    }

    /// Rejects a copy from before a change that a quorum has approved, because it would undo that change.
    pub(super) fn check_not_older(&self, key: &Key) -> Result<(), Refusal> {
        let is_older =
            key.m_value > 1 && key.approved_changes() < self.hsm.keys.approved(&key.material.fingerprint);
        if is_older { Err(Refusal::CopyIsOlder) } else { Ok(()) }
    }

    /// Compares a copy and its rights with the `present` key under its handle. Fails if their values differ.
    fn compare(
        &self,
        handle: KeyHandle,
        present: &Key,
        (key, rights): (&Key, &BTreeSet<Right>),
        existing: OnConflict,
    ) -> Result<InsertOutcome<KeyHandle>, Refusal> {
        // A CU may own the copy, but not the existing key.
        self.check_may_manage(present.owner)?;
        if !present.has_value_of(key) {
            return Err(Refusal::HandleTaken);
        }
        // Inserting a provisional key commits it, so the key is stored even if the copy equals it.
        if self.hsm.keys.provisional(handle).is_some() {
            return Ok(InsertOutcome::Created(handle));
        }
        let mut differences = present.differences(key);
        let shares: BTreeSet<_> = rights.iter().filter_map(Right::user).collect();
        if differences.is_empty()
            && self.hsm.records.of(handle).is_some_and(|record| record.shares() != shares)
        {
            differences.push(Difference::Sharing);
        }
        Ok(match existing {
            _ if differences.is_empty() => InsertOutcome::Equal(handle),
            OnConflict::Compare | OnConflict::Commit => InsertOutcome::Differs(handle, differences),
            OnConflict::Replace => InsertOutcome::Replaced(handle),
            OnConflict::Refuse => return Err(Refusal::CopyDiffers),
        })
    }
}

impl CopiedKey {
    /// Returns the copy's shares, including those of users whom this HSM lacks, and the rights of `attributes`.
    pub(super) fn rights_with(&self, attributes: &Attributes) -> BTreeSet<Right> {
        let shares = self.shared_with.iter().map(|(_, name)| Right::Share(name.to_ascii_lowercase()));
        attributes.rights().chain(shares).collect()
    }
}

impl Hsm {
    /// Returns a copy of a key. The copy refers to the key's users by type and name, because their IDs differ between
    /// HSMs. It has the shares of users whom this HSM lacks, too.
    pub(super) fn copied(&self, handle: KeyHandle, key: &Key) -> Result<CopiedKey, Refusal> {
        let name = |id: &UserId| {
            let user = self.users.get(id).ok_or(Refusal::NoSuchUser)?;
            Ok((user.user_type, user.name.as_str().to_owned()))
        };
        // A provisional key has no record yet.
        let record = self.records.of(handle);
        let shared_with = match record {
            Some(record) => record.shares().into_iter().map(|name| (UserType::Cu, name.to_owned())).collect(),
            None => key.shared_with.iter().map(name).collect::<Result<_, Refusal>>()?,
        };
        Ok(CopiedKey {
            handle,
            attributes: key.attributes.clone(),
            material: key.material.clone(),
            owner: name(&key.owner)?,
            shared_with,
            m_value: key.m_value,
            approved: key.approved,
            properties: key.properties.clone(),
            past: self.carried_past(key, record),
            has_encrypted: key.has_encrypted,
            predates_records: false,
        })
    }

    /// If a copy is to go [forwards](Planned::forwards), returns it with the rights, the label and the ID that this HSM
    /// keeps. Every later check thus sees the key as it will be.
    pub(super) fn with_kept<'a>(
        &self,
        copied: &'a CopiedKey,
        planned: Option<&Planned>,
    ) -> Cow<'a, CopiedKey> {
        let forwards = planned.and_then(|planned| planned.forwards.as_ref());
        let Some((forwards, own)) = forwards.zip(self.records.get(copied.reference())) else {
            return Cow::Borrowed(copied);
        };
        let offered = copied.rights_with(&copied.attributes);
        let is_kept = |right: &&Right| {
            own.exists() && own.holds(right) && !offered.contains(right) && !forwards.ended.contains(right)
        };
        let kept = BTreeSet::from_iter(own.known_rights().filter(is_kept));

        let mut amended = copied.clone();
        amended.attributes.set_rights(|right| offered.contains(right) || kept.contains(right));
        let sharees = kept.iter().filter_map(|right| right.user());
        amended.shared_with.extend(sharees.map(|name| (UserType::Cu, name.to_owned())));
        // The source's withdrawals of a kept right are not this HSM's to close.
        amended.past.withdrawals.retain(|right, _| !kept.contains(right));
        own.show_texts_after(forwards.stamps, &mut amended.attributes);
        Cow::Owned(amended)
    }

    fn carried_past(&self, key: &Key, record: Option<&Record>) -> CopiedPast {
        let creation =
            |id: &UserId| Some((self.users.get(id)?.name.folded(), self.lives.of(*id).identity.stamp));
        CopiedPast {
            withdrawals: record.into_iter().flat_map(Record::withdrawals).cloned().collect(),
            restorations: record.map(|record| record.copies().open_by_copy()).unwrap_or_default(),
            sharees: key.shared_with.iter().filter_map(creation).filter(|(_, stamp)| *stamp > 0).collect(),
        }
    }

    /// Converts a copy to a key of this HSM, which shows only the shares of the users whom this HSM has.
    pub(super) fn resolve(&self, copied: &CopiedKey) -> Result<Key, Refusal> {
        let find = |(user_type, name): &(UserType, String)| Some(self.find_user(*user_type, name).ok()?.0);
        Ok(Key {
            attributes: copied.attributes.clone(),
            material: copied.material.clone(),
            owner: find(&copied.owner).ok_or(Refusal::MaskedOwnerMissing)?,
            shared_with: copied.shared_with.iter().filter_map(find).collect(),
            m_value: copied.m_value,
            approved: copied.approved,
            properties: copied.properties.clone(),
            has_encrypted: copied.has_encrypted,
            prints: FingerprintCache::default(),
        })
    }
}

impl Key {
    /// Returns the ways in which a client can tell two keys with the same value apart.
    pub(super) fn differences(&self, other: &Self) -> Vec<Difference> {
        let has_other_attributes = self.attributes != other.attributes
            || self.properties != other.properties
            || self.marks() != other.marks();
        list_differences([
            (self.owner != other.owner, Difference::Owner),
            (self.shared_with != other.shared_with, Difference::Sharing),
            (has_other_attributes, Difference::Attributes),
            (
                self.m_value != other.m_value || self.approved_changes() != other.approved_changes(),
                Difference::MValue,
            ),
        ])
    }
}

pub(super) fn list_differences<const COUNT: usize>(compared: [(bool, Difference); COUNT]) -> Vec<Difference> {
    compared.into_iter().filter_map(|(differs, difference)| differs.then_some(difference)).collect()
}
