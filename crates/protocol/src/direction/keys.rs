//! Decides whether a key may be copied or deleted, and which rights its copy may give and take.

use std::collections::BTreeSet;

use super::{Account, Evidence, Fate, Forwards, KeyPast, Objection, Past, Planned, Restoring, Route};
use crate::attribute::Attribute;
use crate::dots::{Dot, Dots};
use crate::migrated::Migrated;
use crate::right::Right;
use crate::search::KeyRef;
use crate::user::UserType;

/// The copy of a key that the [`Evidence`] allows.
#[derive(Clone, Debug, Default)]
pub struct KeyPlan {
    /// The terms to send with the copy.
    pub planned: Planned,
    /// The source's rights that the destination lacks, and that the copy does not give.
    pub held_back: Vec<HeldRight>,
    /// What the destination's key keeps although the source's differs.
    pub kept: Vec<Kept>,
}

/// A part of the destination's key that is newer than the source's.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[expect(missing_docs, reason = "the names say it")]
pub enum Kept {
    Right(Right),
    Label,
    Id,
}

/// A right that a copy does not give, with the reason.
pub type HeldRight = (Right, Objection);

impl Evidence {
    /// Returns what a tombstone on the HSM `witness` means for the key that the HSM `holder` has.
    #[must_use]
    pub fn key_fate(&self, key: KeyRef, holder: usize, witness: usize) -> Fate {
        if self.key(key, witness).is_none_or(|past| past.copies.is_open()) {
            return Fate::Alive;
        }
        // The members of a cluster replicate, so their joined record is what they will all have.
        let tombstone = self.insertions(key, witness);
        if tombstone.is_open() {
            return Fate::Alive;
        }
        let own = self.insertions(key, holder);
        let joined = own.clone().joined(&tombstone);
        // Earlier releases have not marked their restorations, and their tombstones do not tell one deletion from
        // another. So a key that exists although its own record has the whole of such a tombstone may be restored.
        let may_be_restored = own.is_open() && own == joined && tombstone.latest_deletion() == 0;
        if own.is_restored_after(&tombstone) {
            Fate::Alive
        } else if may_be_restored {
            Fate::Unknown
        } else {
            Fate::Deleted
        }
    }

    /// Decides whether the source's key may be copied, and with which rights.
    ///
    /// # Errors
    ///
    /// Fails if a member of either cluster has deleted that key, or may have.
    pub fn plan_key(&self, key: KeyRef, route: Route, restoring: Restoring) -> Result<KeyPlan, Objection> {
        let members = self.members([route.source, route.destination]);
        let fates = members.map(|(witness, _)| (witness, self.key_fate(key, route.source, witness)));
        let objection = self.weightiest(route, route.destination, fates);
        if let (Some(objection), Restoring::Nothing) = (objection, restoring) {
            return Err(objection);
        }
        let tombstones = self.members([route.destination]).filter_map(|(_, past)| past.key(key));
        let last_deletion =
            tombstones.filter(|past| !past.copies.is_open()).map(|past| past.copies.latest_deletion()).max();
        let mut planned = Planned { last_deletion, restores: objection.is_some(), ..Planned::default() };

        let mut held_back = Vec::new();
        let original = self.key(key, route.source);
        let present = self.key(key, route.destination).filter(|past| past.copies.is_open());
        for right in original.iter().flat_map(|past| &past.held) {
            let withdrawals = withdrawals(self.members([route.source, route.destination]), key, right);
            match (self.objection_to_right(key, right, &withdrawals, route), restoring) {
                (Some(objection), Restoring::Nothing) => {
                    planned.left_out.push(right.clone());
                    if !present.is_some_and(|present| present.held.contains(right)) {
                        held_back.push((right.clone(), objection));
                    }
                }
                // One member may have undone a withdrawal that is still open on the destination.
                _ if !withdrawals.is_empty() => {
                    planned.overridden.insert(right.clone(), withdrawals.closed());
                }
                _ => {}
            }
        }
        planned.forwards = (restoring == Restoring::Nothing)
            .then(|| original.map_or_default(|original| self.forwards(key, original, route)));

        let forwards = planned.forwards.as_ref();
        let kept = original.zip(present).zip(forwards);
        let kept =
            kept.map_or_default(|((original, present), forwards)| present.kept_from(original, forwards));
        Ok(KeyPlan { planned, held_back, kept })
    }

    /// Returns whether two keys differ in nothing but the rights that a copy leaves out, and what the destination keeps.
    /// Such a copy would change nothing.
    #[must_use]
    pub fn is_needless(&self, key: KeyRef, route: Route, planned: &Planned, kept: &[Kept]) -> bool {
        let present = self.key(key, route.destination).filter(|past| past.copies.is_open());
        self.key(key, route.source).zip(present).is_some_and(|(original, present)| {
            let is_lacking =
                |right: &Right| planned.left_out.contains(right) && !present.held.contains(right);
            let lacking = Vec::from_iter(original.held.iter().filter(|right| is_lacking(right)));
            !(lacking.is_empty() && kept.is_empty()) && original.is_same_but(present, &lacking, kept)
        })
    }

    /// Returns whether the destination's key has a right that the source's cluster has ended. Equal fingerprints do not
    /// rule that out, because they omit a share that waits for its user.
    #[must_use]
    pub fn has_ended_right(&self, key: KeyRef, route: Route) -> bool {
        self.key(key, route.source).zip(self.key(key, route.destination)).is_some_and(
            |(original, present)| {
                let mut surplus = present.held.iter().filter(|right| !original.held.contains(right));
                surplus.any(|right| self.has_ended(key, right, route))
            },
        )
    }

    /// Returns the terms of a copy that only tells the destination's equal key of withdrawals that it has missed, or `None`
    /// if there are none. A clone of the destination may still have such a right.
    #[must_use]
    pub fn plan_history(&self, key: KeyRef, route: Route) -> Option<Planned> {
        let (original, present) = self.key(key, route.source).zip(self.key(key, route.destination))?;
        let is_news = |(right, dots): (&Right, &Dots)| {
            let known = present.rights.get(right).cloned().unwrap_or_default();
            known.clone().joined(dots) != known
        };
        let planned = self.plan_key(key, route, Restoring::Nothing).ok()?.planned;
        // If another member of the destination's cluster has the right, ending it is a change that must be confirmed.
        let ends_nothing = planned.forwards.as_ref().is_some_and(|forwards| forwards.ended.is_empty());
        (ends_nothing && original.rights.iter().any(is_news)).then_some(planned)
    }

    /// Returns the member of the source's cluster that can prove the deletion of the destination's key, if that cluster
    /// has deleted the key.
    ///
    /// # Errors
    ///
    /// Fails if the destination's key may have been restored after the deletion.
    pub fn key_deletion(&self, key: KeyRef, route: Route) -> Result<Option<usize>, Objection> {
        let members = self.members([route.source]);
        let fates =
            members.clone().map(|(witness, _)| (witness, self.key_fate(key, route.destination, witness)));
        let Some(objection) = self.weightiest(route, route.source, fates) else { return Ok(None) };

        // The destination checks the proof of one member, and that member may have missed a restoration.
        let insertions = self.insertions(key, route.destination);
        let proves = |past: &KeyPast| !past.copies.is_open() && !insertions.is_restored_after(&past.copies);
        let provers = members.filter(|(_, past)| past.key(key).is_some_and(proves));
        let prover = provers.map(|(number, _)| number).max_by_key(|number| *number == route.source);
        prover
            .filter(|_| objection.fate == Fate::Deleted)
            .map(Some)
            .ok_or(Objection { fate: Fate::Unknown, ..objection })
    }

    /// Returns whether an HSM's key may be deleted by its attributes.
    #[must_use]
    pub fn is_destroyable(&self, key: KeyRef, number: usize) -> bool {
        self.key(key, number)
            .is_some_and(|past| past.held.contains(&Right::Permission(Attribute::Destroyable)))
    }

    /// Returns the first member of a cluster whose key has every change that another member has. `member` is any member
    /// of that cluster.
    #[must_use]
    pub fn newest_key(&self, key: KeyRef, member: usize) -> Option<usize> {
        let members = self.members([member]);
        let versions = members.clone().filter_map(|(number, past)| Some((number, past.key(key)?)));
        let is_held = |right: &Right| {
            !withdrawals(members.clone(), key, right).is_open()
                && !is_denied_by_migration(members.clone(), key, right)
        };
        let is_newest = |own: &KeyPast| {
            versions.clone().all(|(_, other)| {
                let has_rights =
                    own.held.iter().chain(&other.held).all(|it| own.held.contains(it) == is_held(it));
                let has_texts =
                    own.texts.iter().zip(&other.texts).all(|(own, other)| own.1 == other.1 || own > other);
                has_rights && has_texts && own.approved >= other.approved
            })
        };
        versions.clone().find(|(_, past)| is_newest(past)).map(|(number, _)| number)
    }

    /// Returns what a copy of the source's key, `original`, may take from the destination.
    fn forwards(&self, key: KeyRef, original: &KeyPast, route: Route) -> Forwards {
        // The destination may get a right from its fellows before the copy arrives.
        let versions = self.members([route.destination]).filter_map(|(_, past)| past.key(key));
        let surplus = versions.flat_map(|past| &past.held).filter(|right| !original.held.contains(right));
        let ended =
            BTreeSet::from_iter(surplus).into_iter().filter(|right| self.has_ended(key, right, route));
        Forwards {
            ended: ended.cloned().collect(),
            stamps: original.texts.each_ref().map(|(stamp, _)| *stamp),
        }
    }

    /// Returns whether the source's cluster has ended a right, and the destination's cluster has not granted it since.
    /// A copy's dot counts as a withdrawal here, because it often stands for one further up a chain of clones.
    fn has_ended(&self, key: KeyRef, right: &Right, route: Route) -> bool {
        let members = self.members([route.source, route.destination]);
        // A grant closes the withdrawals that it has seen.
        let standing = withdrawals(members.clone(), key, right);
        let at_source = withdrawals(self.members([route.source]), key, right);
        let mut ends = at_source.open_dots().filter(|dot| standing.open_dots().any(|open| open == *dot));
        is_denied_by_migration(members, key, right)
            || ends.any(|dot| !self.precedes_sharee(dot, right, route))
    }

    /// Returns whether the source's withdrawal of a share concerns a deleted user, whereas the destination has granted
    /// the share to her successor. Within one cluster, replication would end the share all the same.
    fn precedes_sharee(&self, withdrawal: Dot, right: &Right, route: Route) -> bool {
        let Some(name) = right.user().filter(|_| !self.are_fellows(route.source, route.destination)) else {
            return false;
        };
        let facts = self.user_facts(&Account::new(UserType::Cu, name), route);
        // A deletion ends all shares of its name. Without one, the share may be the deleted user's, left by a fault.
        facts.of(route.destination).is_some_and(|past| !past.ended_shares.is_empty())
            && facts
                .life(route.destination)
                .is_some_and(|life| facts.is_about_namesake(withdrawal.stamp, life))
    }

    /// Returns why a copy must not give a right that its source has. `withdrawals` are those of all members.
    fn objection_to_right(
        &self,
        key: KeyRef,
        right: &Right,
        withdrawals: &Dots,
        route: Route,
    ) -> Option<Objection> {
        let members = self.members([route.source, route.destination]);
        if is_denied_by_migration(members.clone(), key, right) {
            let lacks = |past: &KeyPast| !past.migrated.is_empty() && !past.held.contains(right);
            let lacking = members.filter(|(_, past)| past.key(key).is_some_and(lacks));
            return self.weightiest(
                route,
                route.destination,
                lacking.map(|(witness, _)| (witness, Fate::Unknown)),
            );
        }
        if !withdrawals.is_open() {
            return None;
        }

        let sharee = right.user().map(|name| self.user_facts(&Account::new(UserType::Cu, name), route));
        let is_about_namesake = |dot: &Dot| {
            sharee.as_ref().is_some_and(|facts| {
                facts.life(route.source).is_some_and(|life| facts.is_about_namesake(dot.stamp, life))
            })
        };
        let decisions: Vec<Dot> =
            withdrawals.open_by_command().filter(|dot| !is_about_namesake(dot)).collect();
        // A cluster that has restored a user has not ended her share of a key that it never had.
        let is_outlived = |witness: usize, dot: Dot| {
            let mut fellows = self.members([witness]);
            let restored = |number| sharee.as_ref()?.of(number)?.life.filter(|life| life.stamp > dot.stamp);
            let original =
                sharee.as_ref().and_then(|facts| facts.life(route.source)).map(|life| life.identity);
            fellows.clone().all(|(_, past)| !past.keys.contains_key(&key))
                && fellows.any(|(number, _)| restored(number).is_some_and(|it| Some(it.identity) == original))
        };
        let at_source = self::withdrawals(self.members([route.source]), key, right);
        let objects = |(witness, past): &(usize, &Past)| {
            let own = past.withdrawals(key, right);
            // Whatever is open in the source's cluster will end the right at the source too, even a copy's dot.
            if self.are_fellows(route.source, *witness) {
                own.is_open() && at_source.is_open()
            } else {
                own.open_by_command().any(|dot| decisions.contains(&dot) && !is_outlived(*witness, dot))
            }
        };
        self.weightiest(
            route,
            route.destination,
            members.filter(objects).map(|(witness, _)| (witness, Fate::Deleted)),
        )
    }

    fn key(&self, key: KeyRef, number: usize) -> Option<&KeyPast> {
        self.0.get(&number)?.past.key(key)
    }

    /// Returns the insertions of a key that the cluster of `member` knows of.
    fn insertions(&self, key: KeyRef, member: usize) -> Dots {
        let pasts = self.members([member]).filter_map(|(_, past)| past.key(key));
        pasts.fold(Dots::default(), |all, past| all.joined(&past.copies))
    }
}

/// Returns the withdrawals of a right that any of these HSMs knows of.
fn withdrawals<'a>(members: impl Iterator<Item = (usize, &'a Past)>, key: KeyRef, right: &Right) -> Dots {
    members.fold(Dots::default(), |all, (_, past)| all.joined(&past.withdrawals(key, right)))
}

/// Returns whether a right may have been withdrawn before release 2.0.0, and was not granted since.
fn is_denied_by_migration<'a>(
    members: impl Iterator<Item = (usize, &'a Past)>,
    key: KeyRef,
    right: &Right,
) -> bool {
    let mut migrated = Migrated::default();
    for past in members.filter_map(|(_, past)| past.key(key)) {
        // A copy writes an entry without dots for every right. That is no grant if the HSM had the right anyway.
        if past.dots(right).is_some_and(|dots| !dots.is_empty() || past.migrated.holds(right) != Some(true)) {
            return false;
        }
        migrated.join(&past.migrated);
    }
    migrated.holds(right) == Some(false)
}

impl Past {
    fn key(&self, key: KeyRef) -> Option<&KeyPast> {
        self.keys.get(&key).map(AsRef::as_ref)
    }

    /// Returns the dots of one right. The deletion of a user withdraws her shares even of keys that this HSM lacks.
    fn withdrawals(&self, key: KeyRef, right: &Right) -> Dots {
        let in_record = self.keys.get(&key).and_then(|past| past.dots(right));
        let of_user = || Some(&self.users.get(&Account::new(UserType::Cu, right.user()?))?.ended_shares);
        in_record.or_else(|| of_user().cloned()).unwrap_or_default()
    }
}

impl KeyPast {
    /// Returns the withdrawals of a right, or `None` if it was neither granted nor withdrawn since release 2.0.0.
    fn dots(&self, right: &Right) -> Option<Dots> {
        let is_plain_grant = || self.migrated.is_empty() && self.held.contains(right);
        self.rights.get(right).cloned().or_else(|| is_plain_grant().then(Dots::default))
    }

    /// Returns what this key keeps if a copy of `original` only goes forwards.
    fn kept_from(&self, original: &Self, forwards: &Forwards) -> Vec<Kept> {
        let rights =
            self.held.iter().filter(|it| !original.held.contains(it) && !forwards.ended.contains(it));
        let newer = self.differing_texts(original).filter(|(_, own, other)| own > other);
        rights.cloned().map(Kept::Right).chain(newer.map(|(text, ..)| text)).collect()
    }

    /// Returns the label and the ID if they differ, each with its stamp in this key and in `other`.
    fn differing_texts(&self, other: &Self) -> impl Iterator<Item = (Kept, u64, u64)> {
        let texts = [Kept::Label, Kept::Id].into_iter().zip(self.texts.iter().zip(&other.texts));
        texts.filter(|(_, (own, other))| own.1 != other.1).map(|(text, (own, other))| (text, own.0, other.0))
    }

    /// Returns whether `present` shows the same key, apart from the rights that it is `lacking`, and what is `kept`.
    fn is_same_but(&self, present: &Self, lacking: &[&Right], kept: &[Kept]) -> bool {
        let is_given = |right: &&Right| !lacking.contains(right);
        let is_compared = |right: &&Right| !kept.contains(&Kept::Right(Right::clone(right)));
        self.held.iter().filter(is_given).eq(present.held.iter().filter(is_compared))
            && self.differing_texts(present).all(|(text, ..)| kept.contains(&text))
            && (&self.properties, self.m_value, self.approved)
                == (&present.properties, present.m_value, present.approved)
    }
}
