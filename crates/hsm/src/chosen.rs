//! Lets a test choose the handles of new keys and the IDs of new users. A script that names the handles and IDs of a
//! production cluster can then run on a test cluster.
//!
//! No request can choose a number, and no store holds the choices: they are an input of [`Hsm::decide_with`].
//!
//! A chosen number is *waiting* until a new key or user *takes* it. A key, even a session key, takes its handle when an
//! HSM creates it. If an injected fault loses that response, and the client creates the key again on another HSM, the
//! second key takes the next number. Later keys and users may be numbered upwards from a chosen number, but never get
//! that number again.

use std::collections::BTreeSet;
use std::fmt;

use serde::{Deserialize, Serialize};

use super::{Context, Decision, Env, Event, FIRST_INDEX, Hsm, SessionId};
use protocol::key::KeyHandle;
use protocol::message::Round;
use protocol::user::{UserId, UserType};
use protocol::{Refusal, Request};

/// A number for a key or a user that does not exist yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Choice {
    /// The handle of a new key.
    Key(KeyHandle),
    /// The ID of a new user.
    User(UserId),
}

/// The choices for a cluster and its clone, which all their HSMs share.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChosenNumbers {
    /// The numbers that nothing has taken, in the order of their use.
    waiting: Vec<Choice>,
    /// The handles that keys have taken. Each HSM assigns handles from a range of its own. A chosen handle may lie in
    /// the range of an HSM that never sees the key, and that HSM must still skip the handle.
    handles: BTreeSet<KeyHandle>,
    /// The IDs that users have taken, in ascending order, each with the user's type and name. Every HSM creates a user
    /// separately, and looks here for the ID that the user got on the first HSM.
    users: Vec<(UserId, UserType, String)>,
}

/// The reason why a number cannot be chosen.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[expect(missing_docs, reason = "the messages say it")]
pub enum ChoiceError {
    #[error("{0} is not a key handle; handles run from {FIRST_INDEX} to {max}", max = u32::MAX)]
    ReservedHandle(KeyHandle),
    #[error("a key already has the handle {0}")]
    HandleInUse(KeyHandle),
    #[error("{0} is the handle of a deleted key")]
    HandleDeleted(KeyHandle),
    #[error("the handle {0} has been chosen before")]
    HandleRepeated(KeyHandle),
    #[error("user IDs only ascend, so the next one must be at least {0}")]
    IdTooLow(u32),
    #[error("the highest user ID is {max}", max = u32::MAX - 1)]
    IdTooHigh,
}

impl ChosenNumbers {
    /// Appends a choice, which each HSM must have [accepted](Hsm::check_choice).
    ///
    /// # Errors
    ///
    /// Fails if the handle has been chosen before, or if the user ID is not above all IDs chosen so far.
    pub fn add(&mut self, choice: Choice) -> Result<(), ChoiceError> {
        match choice {
            Choice::Key(handle) if self.has_handle(handle) => {
                return Err(ChoiceError::HandleRepeated(handle));
            }
            Choice::Key(_) => {}
            Choice::User(id) => {
                let taken = self.users.iter().map(|(id, ..)| *id);
                if let Some(last) = taken.chain(self.waiting_ids()).max()
                    && id <= last
                {
                    return Err(ChoiceError::IdTooLow(last.0.saturating_add(1)));
                }
            }
        }
        self.waiting.push(choice);
        Ok(())
    }

    /// Returns whether a key or a user has taken a chosen number.
    #[must_use]
    pub fn is_taken(&self, choice: Choice) -> bool {
        match choice {
            Choice::Key(handle) => self.handles.contains(&handle),
            Choice::User(id) => self.users.iter().any(|(taken, ..)| *taken == id),
        }
    }

    /// Withdraws the numbers that nothing has taken.
    pub fn clear_waiting(&mut self) {
        self.waiting.clear();
    }

    /// Returns whether no number is chosen, so that an HSM decides as usual.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.waiting.is_empty() && self.handles.is_empty() && self.users.is_empty()
    }

    /// Records the numbers that a decision has taken.
    fn record_taken(&mut self, decision: &Decision) {
        for event in &decision.events {
            if let Event::KeyCreated { handle, .. } = event
                && self.remove_waiting(Choice::Key(*handle))
            {
                self.handles.insert(*handle);
            }
            if let Event::UserCreated { id, user } = event
                && self.remove_waiting(Choice::User(*id))
            {
                self.users.push((*id, user.user_type, user.name.as_str().to_owned()));
            }
        }
    }

    /// Removes a choice from the waiting numbers, and returns whether it was among them.
    fn remove_waiting(&mut self, choice: Choice) -> bool {
        let was_waiting = self.waiting.contains(&choice);
        self.waiting.retain(|other| *other != choice);
        was_waiting
    }

    fn has_handle(&self, handle: KeyHandle) -> bool {
        self.handles.contains(&handle) || self.waiting.contains(&Choice::Key(handle))
    }

    fn waiting_handles(&self) -> impl Iterator<Item = KeyHandle> {
        self.waiting.iter().filter_map(|choice| match choice {
            Choice::Key(handle) => Some(*handle),
            Choice::User(_) => None,
        })
    }

    fn waiting_ids(&self) -> impl Iterator<Item = UserId> {
        self.waiting.iter().filter_map(|choice| match choice {
            Choice::User(id) => Some(*id),
            Choice::Key(_) => None,
        })
    }
}

/// Formats the choice as a test script makes it, such as `next key 262177` or `next user 5`.
impl fmt::Display for Choice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Key(handle) => write!(f, "next key {handle}"),
            Self::User(id) => write!(f, "next user {}", id.0),
        }
    }
}

impl Decision {
    /// Returns whether chosen numbers could change the decision.
    #[must_use]
    pub fn may_assign_numbers(&self) -> bool {
        self.events.iter().any(|event| matches!(event, Event::KeyCreated { .. } | Event::UserCreated { .. }))
    }
}

impl Hsm {
    /// Like [`decide`](Self::decide), but new keys and users take the chosen numbers.
    #[must_use]
    pub fn decide_with(
        &self,
        chosen: &mut ChosenNumbers,
        request: &Request,
        round: Round,
        caller: SessionId,
        env: &Env<'_>,
    ) -> Decision {
        let decision = Context { hsm: self, caller, env, chosen: Some(chosen) }.decide_round(request, round);
        chosen.record_taken(&decision);
        decision
    }

    /// Checks that this HSM could give a number to a new key or user.
    ///
    /// # Errors
    ///
    /// Fails if the number is out of range, or this HSM knows that it is or was in use.
    pub fn check_choice(&self, choice: Choice) -> Result<(), ChoiceError> {
        match choice {
            Choice::Key(handle) if handle.0 < FIRST_INDEX => Err(ChoiceError::ReservedHandle(handle)),
            Choice::Key(handle) if self.keys.get(handle).is_ok() => Err(ChoiceError::HandleInUse(handle)),
            Choice::Key(handle) if self.remembers_deletion(handle) => Err(ChoiceError::HandleDeleted(handle)),
            Choice::User(id) if id.0 < self.next_user => Err(ChoiceError::IdTooLow(self.next_user)),
            Choice::User(UserId(u32::MAX)) => Err(ChoiceError::IdTooHigh),
            Choice::Key(_) | Choice::User(_) => Ok(()),
        }
    }

    fn remembers_deletion(&self, handle: KeyHandle) -> bool {
        self.records.deleted_under(handle).next().is_some()
    }
}

impl Context<'_> {
    /// Returns the handles for new keys: first the chosen handles, and then handles from this HSM's own range.
    pub(super) fn new_handles(&self, count: usize) -> Result<Vec<KeyHandle>, Refusal> {
        let Some(chosen) = self.chosen else { return self.own_handles(count) };
        let is_free = |handle: &KeyHandle| self.hsm.keys.get(*handle).is_err();
        let mut handles: Vec<_> = chosen.waiting_handles().filter(is_free).take(count).collect();
        handles.extend(self.own_handles(count.saturating_sub(handles.len()))?);
        Ok(handles)
    }

    /// Returns the next handles of this HSM's range that no test has chosen.
    pub(super) fn own_handles(&self, count: usize) -> Result<Vec<KeyHandle>, Refusal> {
        let Hsm { keys, identity, .. } = self.hsm;
        let Some(chosen) = self.chosen else { return keys.handles(identity.node_id, count) };
        // After a chosen handle at the end of the range, the HSM wraps around to the start long before it has used all
        // its handles. It must then skip the handles of deleted keys, which would otherwise be reused early.
        let is_unused = |handle| !chosen.has_handle(handle) && !self.hsm.remembers_deletion(handle);
        keys.handles_where(identity.node_id, count, is_unused)
    }

    /// Returns the ID for a new user. That is the chosen ID that this user has taken on another HSM, or else the next
    /// waiting ID, or else this HSM's lowest free ID that no other user has taken.
    pub(super) fn new_user_id(&self, user_type: UserType, name: &str) -> Result<UserId, Refusal> {
        let lowest = self.hsm.free_user_id()?;
        let Some(chosen) = self.chosen else { return Ok(lowest) };
        let taken = || chosen.users.iter().filter(|(id, ..)| *id >= lowest);
        if let Some((id, ..)) = taken().rfind(|(_, taken_type, taken_name)| {
            *taken_type == user_type && taken_name.eq_ignore_ascii_case(name)
        }) {
            return Ok(*id);
        }
        if let Some(id) = chosen.waiting_ids().find(|id| *id >= lowest) {
            return Ok(id);
        }
        let mut ids = (lowest.0..u32::MAX).map(UserId);
        ids.find(|id| taken().all(|(other, ..)| other != id)).ok_or(Refusal::TooManyUsers)
    }
}
