//! What becomes of a key that a client inserts from a masked object under a new handle, as by `insertMaskedObject`.
//!
//! The object may have lain in a file for years. So the new key gets no right that was withdrawn since, whether from
//! its *original*, which is the key that was extracted, or from an earlier insertion of the same file.

use std::borrow::Cow;

use super::key_copy::Insertion;
use super::{Context, CopiedKey, Event, Key, Record};
use protocol::Refusal;
use protocol::dots::Dots;
use protocol::key::MAX_KEYS;
use protocol::masked::{InsertOutcome, LeftOut};
use protocol::right::Right;
use protocol::user::UserId;

/// What this HSM knows of a masked object's key.
struct Kin<'a> {
    context: &'a Context<'a>,
    copied: &'a CopiedKey,
    /// The record of the original. It is empty if this HSM never had that key.
    original: Cow<'a, Record>,
    /// The records of the keys with the same value and owner under other handles. A deleted key counts only if it
    /// has lost a right.
    others: Vec<Cow<'a, Record>>,
}

impl Context<'_> {
    /// Returns the rights that a copy has, but does not get under a new handle.
    pub(super) fn left_out(&self, copied: &CopiedKey) -> Result<LeftOut, Refusal> {
        Ok(Kin::of(self, copied).left_out(&self.restricted(copied, None)?))
    }

    /// Decides the insertion. The key also lacks the rights that the client has found to be `withdrawn` elsewhere.
    pub(super) fn insert_under_new_handle(&self, copied: &CopiedKey, withdrawn: &[Right]) -> Insertion {
        let mut key = self.restricted(copied, None)?;
        self.check_not_older(&key)?;
        let kin = Kin::of(self, copied);
        key.has_encrypted |= kin.original.has_encrypted();
        let left_out = kin.left_out(&key);
        let mut rights = self.hsm.rights_of(&key);
        rights.retain(|right| !left_out.withdrawn.contains(right) && !withdrawn.contains(right));
        self.hsm.show_rights(&mut key, &rights);
        if key.shared_with.len() < key.needed_shares() {
            return Err(Refusal::KeyQuorumNeedsUser);
        }
        self.hsm.keys.check_addable(&key, |_| false)?;
        if self.hsm.keys.len() >= MAX_KEYS {
            return Err(Refusal::TooManyKeys);
        }
        let handle = self.new_handles(1)?.pop().ok_or(Refusal::TooManyKeys)?;

        // The new key takes over the withdrawals. A grant on it then closes them, and a file of it shows that.
        let ended = left_out.withdrawn.iter().map(|right| (right.clone(), kin.withdrawals(right)));
        let ended = ended.filter(|(_, dots)| dots.is_open());
        let undone =
            copied.past.withdrawals.iter().filter(|(right, dots)| rights.contains(right) && !dots.is_open());
        let inherited =
            Record::of_rights(ended.chain(undone.map(|(right, dots)| (right.clone(), dots.clone()))));
        let reference = self.hsm.reference(handle, &key);
        let mut events = vec![Event::KeyCreated { handle, key, session: None }];
        if inherited != Record::default() {
            events.push(Event::RecordJoined { key: reference, record: Box::new(inherited) });
        }
        Ok((InsertOutcome::Created(handle), events))
    }
}

impl<'a> Kin<'a> {
    fn of(context: &'a Context<'a>, copied: &'a CopiedKey) -> Self {
        let hsm = context.hsm;
        let same_value =
            hsm.token_keys().filter(|(_, key)| key.material.fingerprint == copied.material.fingerprint);
        let existing = same_value.filter_map(|(handle, _)| hsm.records.key_under(handle));
        // A tombstone has no value, but its identity is a hash of the value, the owner and the handle.
        let others = existing
            .chain(hsm.records.deleted_with_lost_rights())
            .filter(|key| key.handle != copied.handle && *key == copied.reference_under(key.handle));
        let original = hsm.records.get(copied.reference()).unwrap_or_default();
        Self { context, copied, original, others: others.filter_map(|key| hsm.records.get(key)).collect() }
    }

    fn left_out(&self, key: &Key) -> LeftOut {
        let mut left_out = LeftOut::default();
        for right in self.copied.rights_with(&key.attributes) {
            let sharee = right.user().map(|name| self.context.hsm.crypto_user(name));
            if self.is_withdrawn(&right) || sharee.flatten().is_some_and(|id| self.may_be_successor(id, key))
            {
                left_out.withdrawn.push(right);
            } else if sharee == Some(None) {
                left_out.missing.push(right);
            }
        }
        left_out
    }

    fn is_withdrawn(&self, right: &Right) -> bool {
        // A right that the original still has gives nobody anything new.
        if self.original.exists() && self.original.holds(right) {
            return false;
        }
        // A key of an earlier release does not tell a withdrawn right from one that it never had. Another import of the
        // same value often has other permissions, so only its shares count.
        let is_denied_by_other = right.user().is_some()
            && self.original.dots(right).is_none()
            && self.others.iter().any(|other| other.denies_by_migration(right));
        let withdrawals = self.withdrawals(right);
        self.original.denies_by_migration(right)
            || (is_denied_by_other && withdrawals.is_empty())
            || withdrawals.open_dots().any(|dot| !self.copied.past.is_about_namesake(right, dot))
    }

    fn withdrawals(&self, right: &Right) -> Dots {
        let records = &self.context.hsm.records;
        let known = self.others.iter().filter_map(|other| other.dots(right));
        self.copied.past.joined(right, known.fold(records.dots(&self.original, right), Dots::joined))
    }

    /// Returns whether a user may only have the name of the user with whom the object is shared.
    ///
    /// If a release before 2.0.0 has deleted both the key and that user, no record tells. But IDs are never reused, so
    /// a successor has a higher ID than some deleted user. A user who is from such a release too is given the benefit
    /// of the doubt if the key has a quorum, because the key could otherwise not be inserted at all.
    fn may_be_successor(&self, id: UserId, key: &Key) -> bool {
        let hsm = self.context.hsm;
        let has_no_record = self.copied.predates_records && self.original.known_rights().next().is_none();
        let follows_deleted_user = || hsm.users.range(..=id).count() < id.0 as usize;
        has_no_record
            && follows_deleted_user()
            && (key.needed_shares() == 0 || hsm.lives.of(id).identity.stamp > 0)
    }
}
