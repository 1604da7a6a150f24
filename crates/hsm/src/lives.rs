//! The [lives](Life) of users, and the deletions that an HSM remembers.
//!
//! Users do not replicate, so these facts are all that tells an HSM which has missed a creation from one which has
//! missed a deletion. [`protocol::direction`] draws the conclusions. The facts do not replicate either, but clones,
//! backups and new members keep them.

use std::cmp::Reverse;

use imbl::OrdMap;
use serde::{Deserialize, Serialize};

use super::{Context, Event, User};
use protocol::direction::{Account, Life, Planned};
use protocol::dots::{ChangeContext, Dots};
use protocol::user::{UserId, UserType};
use protocol::{Refusal, Request};

/// The number of namesakes whose deletions an HSM remembers.
const MAX_NAMESAKES: usize = 32;

#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Lives {
    /// A user from before release 2.1.0 has no entry.
    present: OrdMap<UserId, Life>,
    /// The latest deletion of each identity, latest first. An entry stays if the user is restored or has a successor.
    deletions: OrdMap<Account, Vec<Life>>,
}

impl Lives {
    pub(crate) fn of(&self, id: UserId) -> Life {
        self.present.get(&id).copied().unwrap_or_default()
    }

    pub(crate) fn deletions(&self, account: &Account) -> &[Life] {
        self.deletions.get(account).map_or(&[], Vec::as_slice)
    }

    /// Returns the stamp of the latest deletion of any user of an account.
    pub(crate) fn last_deletion(&self, account: &Account) -> Option<u64> {
        self.deletions(account).first().map(|deletion| deletion.stamp)
    }

    pub(crate) fn deleted_accounts(&self) -> impl Iterator<Item = &Account> {
        self.deletions.keys()
    }

    pub(crate) fn set(&mut self, id: UserId, life: Life) {
        self.present.insert(id, life);
    }

    pub(crate) fn remove(&mut self, id: UserId) {
        self.present.remove(&id);
    }

    /// Forgets a deletion that the user's restoration has undone. Once the user is lost, nothing else would show that
    /// restoration, and the deletion would cover the user's copies again.
    pub(crate) fn forget_undone_deletion(&mut self, account: &Account, id: UserId) {
        let life = self.of(id);
        if let Some(deletions) = self.deletions.get_mut(account) {
            deletions.retain(|deletion| deletion.identity != life.identity || deletion.covers(life));
        }
    }

    pub(crate) fn note_deletion(&mut self, account: &Account, deletion: Life) {
        let deletions = self.deletions.entry(account.clone()).or_default();
        deletions.retain(|earlier| earlier.identity != deletion.identity);
        deletions.push(deletion);
        deletions.sort_by_key(|deletion| Reverse(deletion.stamp));
        deletions.truncate(MAX_NAMESAKES);
    }
}

impl Context<'_> {
    /// Returns the events that follow from `createUser`.
    ///
    /// If this HSM has lost a user, the shares wait for the user's return. But if every member accepts the creation,
    /// no member has that user any more, so the new user is another person, and the shares end.
    pub(crate) fn creation_events(&self, request: &Request, id: UserId, user: &User) -> Vec<Event> {
        let ChangeContext { seen, fresh, accepting, .. } = self.context_of(request);
        let mut events = vec![Event::LifeSet { id, life: Life { identity: fresh, stamp: fresh.stamp } }];
        let name = user.name.folded();
        if user.user_type == UserType::Cu
            && self.env.members.iter().all(|member| accepting.contains(member))
            && self.hsm.records.has_share_after(&name, &Dots::default())
        {
            events.push(Event::SharesEnded { name, dots: seen.succeeded_by(fresh) });
        }
        events
    }

    /// Returns the events that follow from the deletion of a user: the HSM remembers it, and ends a CU's shares, on the
    /// other members too.
    pub(crate) fn deletion_events(&self, request: &Request, id: UserId, user: &User) -> Vec<Event> {
        let withdrawal = |context: ChangeContext| context.seen.succeeded_by(context.fresh);
        let (deletion, mut dots) = if let Request::RepeatUserDeletion(repeated) = request {
            (repeated.deletion, repeated.ended_shares.clone())
        } else {
            let life = self.hsm.lives.of(id);
            let context = self.context_of(request);
            // The user may have been restored since the dry run.
            (
                Life { stamp: context.fresh.stamp.max(life.stamp.saturating_add(1)), ..life },
                withdrawal(context),
            )
        };
        let account = user.account();
        let name = account.name.clone();
        let mut events = vec![Event::DeletionNoted { account, deletion }];
        if user.user_type == UserType::Cu {
            // If this deletion is late or repeated, a later grant may have closed its dot. A new user of this name
            // would inherit that share, so this HSM adds a withdrawal of its own.
            if self.hsm.records.has_share_after(&name, &dots) {
                dots.join(&withdrawal(self.own_context_of(request)));
            }
            events.push(Event::SharesEnded { name, dots });
        }
        events
    }

    /// Returns the events that give the user `id` the life of a copy. If the copy replaces a deleted namesake, this HSM
    /// also notes that deletion.
    pub(crate) fn life_events(
        &self,
        account: Account,
        id: UserId,
        life: Life,
        planned: Option<&Planned>,
    ) -> Result<Vec<Event>, Refusal> {
        let mut events = vec![Event::LifeSet { id, life }];
        if let Some(deletion) = planned.and_then(|planned| planned.predecessor)
            && deletion.covers(self.hsm.lives.of(id))
        {
            self.plausible(deletion.stamp)?;
            events.push(Event::DeletionNoted { account, deletion });
        }
        Ok(events)
    }

    /// Returns the life of a user after a copy, which has the life `copied`. `present` is the same user on this HSM.
    ///
    /// The copy passes on its identity, and the later stamp. If this HSM has a later deletion, the copy is a
    /// restoration, which raises the stamp above that deletion.
    pub(crate) fn life_after_copy(
        &self,
        account: &Account,
        copied: Life,
        present: Option<UserId>,
        planned: Option<&Planned>,
    ) -> Result<Life, Refusal> {
        let stamp = copied.stamp.max(present.map_or(0, |id| self.hsm.lives.of(id).stamp));
        let deleted = self.hsm.lives.last_deletion(account);
        let restoration = |after: u64| self.env.stamper.fresh(self.env.now, after.max(stamp)).stamp;
        let stamp = match (planned, deleted.filter(|deleted| *deleted > stamp)) {
            (Some(planned), _) if deleted > planned.last_deletion => return Err(Refusal::DeletedSincePlan),
            (Some(planned), _) if planned.restores => {
                restoration(self.plausible(planned.last_deletion.unwrap_or_default())?)
            }
            (_, None) => stamp,
            // The plan has found the user to be newer than the deletion, by facts that this HSM lacks.
            (Some(_), Some(deleted)) => deleted.saturating_add(1),
            (None, Some(deleted)) => restoration(deleted),
        };
        Ok(Life { identity: copied.identity, stamp })
    }
}
