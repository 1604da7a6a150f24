//! The rules with which this HSM proves its deletions, and repeats those of another HSM; see [`protocol::mirror`].

use std::collections::BTreeMap;

use super::masked::{masked, unmasked};
use super::{Accepted, BatchItem, Context, CopiedObject, Decide, Event, Record, RuleResult};
use protocol::Refusal;
use protocol::masked::{MAX_BATCH, MAX_BATCH_BYTES, Rows};
use protocol::mirror::{DeletionProof, ProveDeletions, RepeatKeyDeletions, RepeatUserDeletion};
use protocol::search::KeyRef;
use protocol::user::DeleteUser;

impl Decide for ProveDeletions {
    fn decide(&self, context: &Context<'_>) -> RuleResult<DeletionProof> {
        if self.keys.len() > MAX_BATCH {
            return Err(Refusal::InvalidInput.into());
        }
        let mut tombstones = Vec::new();
        let mut bytes = 0_usize;
        let mut count = 0_usize;
        for key in &self.keys {
            let tombstone = context.hsm.records.get(*key).and_then(|record| record.proof_of_deletion());
            // The request that has the proof names each key once more.
            let size = postcard::serialized_size(&(key, key, &tombstone)).unwrap_or_default();
            bytes = bytes.saturating_add(size);
            if bytes > MAX_BATCH_BYTES && count > 0 {
                break;
            }
            count = count.saturating_add(1);
            tombstones.extend(tombstone.map(|tombstone| (*key, tombstone)));
        }
        let object = masked(CopiedObject::Deletions(tombstones), context.env)?.reply;
        Ok(Accepted::read(DeletionProof { object, count }))
    }
}

impl Decide for RepeatKeyDeletions {
    fn decide(&self, context: &Context<'_>) -> RuleResult<Rows<()>> {
        if self.keys.len() > MAX_BATCH {
            return Err(Refusal::InvalidInput.into());
        }
        context.check_may_repeat_deletions()?;
        let CopiedObject::Deletions(tombstones) = unmasked(&self.proof, context.env)? else {
            return Err(Refusal::MaskedObjectInvalid.into());
        };
        let tombstones: BTreeMap<_, _> =
            tombstones.iter().map(|(key, tombstone)| (*key, tombstone)).collect();

        let mut events = Vec::new();
        let mut items = Vec::new();
        let mut rows = Rows::new();
        for key in &self.keys {
            let deletion = context.key_deletion(*key, tombstones.get(key).copied());
            items.push(BatchItem { key: Some(key.handle), refusal: deletion.as_ref().err().copied() });
            rows.push(deletion.map(|event| events.extend(event)));
        }
        Ok(Accepted { batch: Some(items), ..Accepted::new(rows, events) })
    }
}

impl Decide for RepeatUserDeletion {
    fn decide(&self, context: &Context<'_>) -> RuleResult<()> {
        context.check_may_repeat_deletions()?;
        context.plausible(self.deletion.stamp.max(self.ended_shares.latest_stamp()))?;
        let (id, _) = context.hsm.find_user(self.account.user_type, &self.account.name)?;
        if !self.deletion.covers(context.hsm.lives.of(id)) {
            return Err(Refusal::DeletionIsOlder.into());
        }
        DeleteUser { user_type: self.account.user_type, name: self.account.name.clone() }.decide(context)
    }
}

impl Context<'_> {
    /// A quorum for user management keeps one CO from taking over an owner's account, and so from deleting keys. The
    /// deletions of a clone, which may have no such quorum, must not get around that.
    pub(super) fn check_may_repeat_deletions(&self) -> Result<(), Refusal> {
        if self.is_co_or_au() && self.hsm.has_user_quorum() {
            Err(Refusal::DeletionNeedsQuorum)
        } else {
            Ok(())
        }
    }

    /// Returns the event that deletes a key on the strength of another HSM's tombstone, or `None` if the key is gone.
    fn key_deletion(&self, reference: KeyRef, tombstone: Option<&Record>) -> Result<Option<Event>, Refusal> {
        let tombstone = tombstone.ok_or(Refusal::DeletionIsOlder)?;
        let Some(own) = self.hsm.records.get(reference).filter(|own| own.exists()) else { return Ok(None) };
        let key = self.hsm.keys.token(reference.handle)?;
        self.check_may_manage(key.owner)?;
        if own.copies().is_restored_after(tombstone.copies()) {
            return Err(Refusal::DeletionIsOlder);
        }
        if !key.attributes.destroyable {
            return Err(Refusal::KeyNotDestroyable);
        }
        let mut record = Record::of_copies(own.copies().closed());
        record.join(tombstone);
        Ok(Some(Event::RecordJoined { key: reference, record: Box::new(record) }))
    }
}
