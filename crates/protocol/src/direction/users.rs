//! Decides whether a user may be copied or deleted.

use super::{Account, Evidence, Fate, Life, Objection, Planned, Restoring, Route, UserPast};
use crate::mirror::RepeatUserDeletion;

/// What the members of two clusters remember of one account.
pub(super) struct UserFacts<'a>(Vec<(usize, &'a UserPast)>);

impl Evidence {
    /// Returns what the deletions on the HSM `witness` mean for the user whom the HSM `holder` has.
    #[must_use]
    pub fn user_fate(&self, account: &Account, holder: usize, witness: usize) -> Fate {
        let facts = self.user_facts(account, Route { source: holder, destination: witness });
        facts.fates(holder).find(|(number, _)| *number == witness).map_or(Fate::Alive, |(_, fate)| fate)
    }

    /// Decides whether the source's user may be copied.
    ///
    /// # Errors
    ///
    /// Fails if a member of either cluster has deleted that user, or may have.
    pub fn plan_user(
        &self,
        account: &Account,
        route: Route,
        restoring: Restoring,
    ) -> Result<Planned, Objection> {
        let facts = self.user_facts(account, route);
        let last_deletion = facts.0.iter().filter_map(|(_, past)| past.last_deletion()).max();
        match (self.weightiest(route, route.destination, facts.fates(route.source)), restoring) {
            (Some(objection), Restoring::Nothing) => Err(objection),
            (objection, _) => {
                let predecessor = facts.predecessor(route);
                Ok(Planned {
                    last_deletion,
                    restores: objection.is_some(),
                    predecessor,
                    ..Planned::default()
                })
            }
        }
    }

    /// Returns the request that deletes the destination's user, if the source's cluster has deleted that user.
    ///
    /// # Errors
    ///
    /// Fails if the source's cluster may have deleted that user, or a namesake.
    pub fn user_deletion(
        &self,
        account: &Account,
        route: Route,
    ) -> Result<Option<RepeatUserDeletion>, Objection> {
        let facts = self.user_facts(account, route);
        let fates =
            facts.fates(route.destination).filter(|(witness, _)| self.are_fellows(route.source, *witness));
        let Some(objection) = self.weightiest(route, route.source, fates) else { return Ok(None) };
        let deletion =
            facts.of(objection.witness).zip(facts.life(route.destination)).and_then(|(past, life)| {
                let deletion = *past.deletions.iter().find(|deletion| deletion.covers(life))?;
                Some(RepeatUserDeletion {
                    account: account.clone(),
                    deletion,
                    ended_shares: past.ended_shares.clone(),
                })
            });
        deletion.map(Some).ok_or(objection)
    }

    /// Returns the terms of a copy that gives the destination's equal user the identity and the later stamp of the
    /// source's, or `None` if that would change nothing. A later deletion of either user then covers both.
    #[must_use]
    pub fn plan_life(&self, account: &Account, route: Route) -> Option<Planned> {
        let (original, present) =
            self.life(account, route.source).zip(self.life(account, route.destination))?;
        let terms = self.plan_user(account, route, Restoring::Everything).ok()?;
        (original.identity != present.identity || original.stamp > present.stamp)
            .then_some(Planned { restores: false, ..terms })
    }

    /// Returns whether one of two HSMs has a user who was deleted, and the other HSM a namesake of that user.
    #[must_use]
    pub fn has_namesakes(&self, account: &Account, route: Route) -> bool {
        let facts = self.user_facts(account, route);
        facts.life(route.source).zip(facts.life(route.destination)).is_some_and(|(one, other)| {
            one.identity != other.identity && facts.deletions().any(|it| it.covers(one) || it.covers(other))
        })
    }

    /// Returns whether the destination has a user whom the source's cluster has deleted, or may have, while the source
    /// has another user of that name.
    #[must_use]
    pub fn has_predecessor(&self, account: &Account, route: Route) -> bool {
        let identity = |number| self.life(account, number).map(|life| life.identity);
        identity(route.source) != identity(route.destination)
            && !matches!(self.user_deletion(account, route), Ok(None))
    }

    /// Like [`has_predecessor`](Self::has_predecessor), for an HSM of which only the life of its user is known.
    #[must_use]
    pub fn is_predecessor(&self, account: &Account, source: usize, user: Life) -> bool {
        let facts = self.user_facts(account, Route { source, destination: source });
        self.life(account, source).is_none_or(|successor| successor.identity != user.identity)
            && facts.0.iter().any(|(_, witness)| facts.fate(user, witness) != Fate::Alive)
    }

    /// Returns whether an HSM's user has the name of another user, whom a member of that HSM's cluster has deleted. A user
    /// who was deleted and restored is no successor.
    #[must_use]
    pub fn is_successor(&self, account: &Account, number: usize) -> bool {
        let Some(Life { identity, .. }) = self.life(account, number) else { return false };
        self.members([number]).filter_map(|(_, past)| past.users.get(account)).any(|past| {
            // Only its ended shares remain of a deletion by release 2.0.0, or on a member that has left.
            past.deletions.iter().any(|deletion| deletion.identity != identity)
                || past.ended_shares.open_dots().any(|dot| dot.stamp <= identity.stamp)
        })
    }

    /// Returns whether an HSM's cluster has deleted a user of this account, and no member has a successor yet.
    #[must_use]
    pub fn is_first_reuse(&self, account: &Account, number: usize) -> bool {
        let facts = self.user_facts(account, Route { source: number, destination: number });
        let has_successor = |(holder, past): &(usize, &UserPast)| {
            past.life.is_some() && facts.fates(*holder).all(|(_, fate)| fate == Fate::Alive)
        };
        facts.0.iter().any(|(_, past)| past.last_deletion().is_some()) && !facts.0.iter().any(has_successor)
    }

    /// Returns the life of the user whom an HSM has.
    #[must_use]
    pub fn life(&self, account: &Account, number: usize) -> Option<Life> {
        self.0.get(&number)?.past.users.get(account)?.life
    }

    pub(super) fn user_facts(&self, account: &Account, route: Route) -> UserFacts<'_> {
        let members = self.members([route.source, route.destination]);
        UserFacts(members.filter_map(|(number, past)| Some((number, past.users.get(account)?))).collect())
    }
}

impl UserFacts<'_> {
    pub(super) fn of(&self, number: usize) -> Option<&UserPast> {
        self.0.iter().find(|(other, _)| *other == number).map(|(_, past)| *past)
    }

    /// Returns the life of an HSM's user. If another HSM has the same user with a later restoration, that counts.
    pub(super) fn life(&self, holder: usize) -> Option<Life> {
        let own = self.of(holder)?.life?;
        let copies =
            self.0.iter().filter_map(|(_, past)| past.life).filter(|life| life.identity == own.identity);
        copies.max_by_key(|life| life.stamp)
    }

    /// Returns whether the withdrawal or deletion with this stamp is known to concern an earlier namesake of a user.
    ///
    /// Whatever concerns the user herself has a later stamp than her creation, even if a clock is wrong.
    pub(super) fn is_about_namesake(&self, stamp: u64, user: Life) -> bool {
        // A namesake who came after the user's creation does not count, even if the user was restored later: the dot of
        // that deletion may have taken the place of a withdrawal from the user herself.
        let user = Life { stamp: user.identity.stamp, ..user };
        // One `deleteUser` may have deleted a different identity on each HSM.
        let mut deletions = self.deletions().filter(|deletion| deletion.stamp == stamp).peekable();
        stamp <= user.identity.stamp
            || (deletions.peek().is_some() && deletions.all(|it| self.precedes(it, user)))
    }

    /// Returns the deletion of the destination's user, if that user was deleted before the source's user was created.
    fn predecessor(&self, route: Route) -> Option<Life> {
        let (successor, present) = self.life(route.source).zip(self.life(route.destination))?;
        let is_earlier = |it: &Life| it.identity != successor.identity && it.stamp < successor.stamp;
        self.deletions().filter(is_earlier).find(|deletion| deletion.covers(present))
    }

    /// Returns what each HSM's deletions mean for the user whom the HSM `holder` has.
    fn fates(&self, holder: usize) -> impl Iterator<Item = (usize, Fate)> {
        let life = self.life(holder);
        self.0.iter().filter_map(move |(number, past)| Some((*number, self.fate(life?, past))))
    }

    fn fate(&self, user: Life, witness: &UserPast) -> Fate {
        if witness.deletions.iter().any(|deletion| deletion.covers(user)) {
            return Fate::Deleted;
        }
        // Another identity need not be another person: a `createUser` that is repeated on the HSM that has missed it
        // gives the user a second identity there.
        let is_doubtful = |deletion: &Life| deletion.stamp > user.stamp && !self.precedes(*deletion, user);
        // Ended shares are all that remains of a deletion by release 2.0.0, or on a member that was not asked.
        let ended = witness.ended_shares.latest_stamp();
        let has_unexplained_end = witness.life.is_none()
            && ended > user.stamp
            && !self.deletions().any(|deletion| deletion.stamp == ended);
        if has_unexplained_end || witness.deletions.iter().any(is_doubtful) {
            Fate::Unknown
        } else {
            Fate::Alive
        }
    }

    /// Returns whether a deletion is of a namesake whom some HSM had already deleted when `user` was created or
    /// restored. Such a deletion says nothing about `user`, however late it is repeated elsewhere.
    fn precedes(&self, deletion: Life, user: Life) -> bool {
        deletion.identity != user.identity
            && self.deletions().any(|first| first.identity == deletion.identity && first.stamp < user.stamp)
    }

    fn deletions(&self) -> impl Iterator<Item = Life> {
        self.0.iter().flat_map(|(_, past)| past.deletions.iter().copied())
    }
}
