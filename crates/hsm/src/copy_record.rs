//! The change that a copy makes in the [record](Record) of its key.
//!
//! A copy carries the dots of its source. So the withdrawals that it passes on stay the source's, and a later grant at
//! the source closes them here too. Any other withdrawal that the source has not seen is this HSM's own. An exact copy
//! undoes such a withdrawal, and a planned copy leaves the right out.

use std::borrow::Cow;
use std::collections::BTreeSet;

use super::{Context, CopiedKey, Event, Key, Record};
use protocol::Refusal;
use protocol::attribute::Attribute;
use protocol::direction::Planned;
use protocol::dots::{Dot, Dots};
use protocol::right::Right;
use protocol::search::KeyRef;

/// A copy that is being inserted under the same handle.
pub(super) struct CopyChange<'a> {
    context: &'a Context<'a>,
    copied: &'a CopiedKey,
    planned: Option<&'a Planned>,
    reference: KeyRef,
    /// This HSM's record of the key, which may be a tombstone.
    own: Option<Cow<'a, Record>>,
    /// The rights that the key gets.
    pub(super) rights: BTreeSet<Right>,
    /// Whether this HSM guards the key, although the copy is unguarded.
    adds_guard: bool,
}

impl<'a> Context<'a> {
    /// Works out the rights of a copy. `key` is the copy with the restrictions that its caller cannot lift.
    pub(super) fn copy_change(
        &'a self,
        copied: &'a CopiedKey,
        key: &Key,
        planned: Option<&'a Planned>,
    ) -> CopyChange<'a> {
        let reference = copied.reference();
        let mut change = CopyChange {
            context: self,
            copied,
            planned,
            reference,
            own: self.hsm.records.get(reference),
            rights: BTreeSet::new(),
            adds_guard: key.attributes.wrap_with_trusted && !copied.attributes.wrap_with_trusted,
        };
        let rights = copied.rights_with(&key.attributes).into_iter();
        change.rights =
            rights.filter(|right| planned.is_none_or(|planned| change.allows(planned, right))).collect();
        change
    }
}

impl CopyChange<'_> {
    /// Returns the events of the commit of a new key, which gives the same record on every HSM.
    pub(super) fn commit_events(&self, key: &Key) -> Vec<Event> {
        self.events(key, Dots::open(Dot::default()), Dot::default())
    }

    /// Returns the events of a copy. Its dots are this HSM's own, since a copy goes to each HSM separately.
    pub(super) fn copy_events(&self, key: &Key) -> Result<Vec<Event>, Refusal> {
        self.check_quorum_agrees(key)?;
        let context = self.context;
        let planned = self.planned.into_iter().flat_map(|planned| {
            let of_texts = planned.forwards.iter().flat_map(|forwards| forwards.stamps);
            planned.overridden.values().map(Dots::latest_stamp).chain(planned.last_deletion).chain(of_texts)
        });
        let latest_planned = context.plausible(planned.max().unwrap_or_default())?;
        let latest = self.own.as_ref().map_or(0, |own| own.latest_stamp()).max(latest_planned);
        let fresh = context.env.stamper.fresh(context.env.now, latest);
        Ok(self.events(key, self.new_insertion(fresh)?.joined(&self.copied.past.restorations), fresh))
    }

    /// Returns whether a planned copy may give a right. A withdrawal that has arrived since the plan holds it back, too.
    fn allows(&self, planned: &Planned, right: &Right) -> bool {
        let is_held = self.own.as_ref().is_some_and(|own| own.exists() && own.holds(right));
        let standing = planned.overridden.get(right).into_iter().fold(self.withdrawals(right), Dots::joined);
        is_held || !(planned.left_out.contains(right) || standing.is_open())
    }

    /// Returns the dots of a right that this HSM or the copy has.
    fn withdrawals(&self, right: &Right) -> Dots {
        let none = Record::default();
        self.copied
            .past
            .joined(right, self.context.hsm.records.dots(self.own.as_deref().unwrap_or(&none), right))
    }

    /// Rejects an owner's copy that would bring back a right of a key with a quorum, which only that quorum may grant.
    /// The numbers of approved changes do not show this, because the source may have had other approved changes.
    fn check_quorum_agrees(&self, key: &Key) -> Result<(), Refusal> {
        let mut known = key.clone();
        self.own.iter().for_each(|own| own.restrict(&mut known));
        if self.context.is_co_or_au() || known.m_value < 2 {
            return Ok(());
        }
        let approved_here = self.context.hsm.keys.approved(&key.material.fingerprint);
        let was_withdrawn = |right: &Right| {
            let is_denied = self.own.as_ref().is_some_and(|own| own.denies_by_migration(right));
            (is_denied && key.approved_changes() <= approved_here)
                || self
                    .withdrawals(right)
                    .open_by_command()
                    .any(|dot| !self.copied.past.is_about_namesake(right, dot))
        };
        if self.rights.iter().any(was_withdrawn) { Err(Refusal::CopyIsOlder) } else { Ok(()) }
    }

    /// Returns the dot that the key needs to exist here, if it needs one besides the restorations that the copy carries.
    fn new_insertion(&self, fresh: Dot) -> Result<Dots, Refusal> {
        let carried = &self.copied.past.restorations;
        let own = self.own.as_ref().map(|own| own.copies().clone()).unwrap_or_default();
        let deletion =
            self.own.as_ref().filter(|own| !own.exists()).map(|own| own.copies().latest_deletion());
        let exists = own.joined(carried).is_open();
        Ok(match self.planned {
            None if deletion.is_some_and(|deletion| !exists || deletion > carried.latest_stamp()) => {
                Dots::of_copy(fresh)
            }
            // Even an equal copy gets a dot, because this HSM may have missed the key's deletion on the other members.
            // It also gets the dot of the key's creation, so that a deletion here reaches the original, too.
            None => Dots::open(fresh).joined(&Dots::open(Dot::default())),
            Some(planned) if deletion > planned.last_deletion => return Err(Refusal::DeletedSincePlan),
            Some(planned) if planned.restores => Dots::of_copy(fresh),
            Some(_) if exists => Dots::default(),
            // The plan has found the key to be newer than its deletion, by facts that this HSM lacks.
            Some(planned) if planned.last_deletion.is_some() => Dots::open(fresh),
            // With the dot of the key's creation, the copy yields to a deletion on a member that was not asked.
            Some(_) => Dots::open(Dot::default()),
        })
    }

    fn events(&self, key: &Key, copies: Dots, fresh: Dot) -> Vec<Event> {
        let records = &self.context.hsm.records;
        let join = |key, record| Event::RecordJoined { key, record: Box::new(record) };
        // A key with another owner is another key, which the copy replaces.
        let handle = self.reference.handle;
        let replaced =
            records.key_under(handle).filter(|present| *present != self.reference).zip(records.of(handle));
        let deletion =
            replaced.map(|(key, record)| join(key, Record::of_copies(record.copies().deleted_at(fresh))));

        let mut brought = self.carried_rights();
        brought.join(&Record::of_copies(copies));
        // If this HSM has guarded the copy, the others must follow, although they may have granted the right.
        if self.adds_guard {
            brought.join(&Record::of_rights([(
                Right::Unguarded,
                self.withdrawals(&Right::Unguarded).succeeded_by(fresh),
            )]));
        }
        let mut insertion = records.insertion((self.reference, key), &self.rights, &brought, fresh);
        // With a fresh stamp, the copy's label would pass for newer than the source's next one, if the clocks differ.
        if let Some(forwards) = self.planned.and_then(|planned| planned.forwards.as_ref()) {
            insertion =
                insertion.with_texts(key, forwards.stamps, self.own.as_deref().unwrap_or(&Record::default()));
        }
        deletion.into_iter().chain([join(self.reference, insertion)]).collect()
    }

    /// Returns the dots that come with the copy, for the rights in which the key follows its source.
    fn carried_rights(&self) -> Record {
        let is_officer = self.context.is_co_or_au();
        let offered = self.copied.rights_with(&self.copied.attributes);
        // Only a CO decides on trust, so a CU's copy does not withdraw it either.
        let follows = |(right, _): &(&Right, &Dots)| {
            offered.contains(right) == self.rights.contains(right)
                && (is_officer || **right != Right::Permission(Attribute::Trusted))
        };
        let owned = |(right, dots): (&Right, &Dots)| (right.clone(), dots.clone());
        let mut carried = Record::of_rights(self.copied.past.withdrawals.iter().filter(follows).map(owned));
        // A plan is the client's word. With another member's dot in it, an owner could undo what a CO or a quorum has
        // decided there.
        if let Some(planned) = self.planned.filter(|_| is_officer) {
            let overridden = planned.overridden.iter().filter(|(right, _)| self.rights.contains(right));
            carried.join(&Record::of_rights(overridden.map(owned)));
        }
        carried
    }
}
