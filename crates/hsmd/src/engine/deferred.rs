//! The decisions that a temporary HSM has acknowledged, but not written to its store yet.
//!
//! A commit costs several times as much as a login or the import of a session key. Such a request changes no user,
//! token key or setting, and stores only bookkeeping, such as an audit record. The store of a temporary HSM is deleted
//! when the process exits, so the bookkeeping need not survive a crash. The HSM writes it with the next real change, or
//! before someone reads the audit log.

use std::mem;

use hsm::Event;

/// The maximum number of decisions that wait, which bounds their memory and the length of their commit.
const MAX_DEFERRED: usize = 1024;

/// The decisions that wait for a commit, in order.
pub(super) struct Deferred {
    decisions: Vec<Vec<Event>>,
    /// Whether the HSM is temporary. Any other HSM writes every decision before it responds.
    is_allowed: bool,
}

impl Deferred {
    pub(super) fn new(is_allowed: bool) -> Self {
        Self { decisions: Vec::new(), is_allowed }
    }

    /// Adds decisions, and returns those that must be written now.
    pub(super) fn add(&mut self, decisions: Vec<Vec<Event>>) -> Vec<Vec<Event>> {
        let may_wait = self.is_allowed && decisions.iter().flatten().all(Event::is_bookkeeping);
        self.decisions.extend(decisions);
        if may_wait && self.decisions.len() < MAX_DEFERRED { Vec::new() } else { self.take() }
    }

    pub(super) fn take(&mut self) -> Vec<Vec<Event>> {
        mem::take(&mut self.decisions)
    }
}

#[cfg(test)]
mod tests {
    use super::{Deferred, Event, MAX_DEFERRED};
    use hsm::SessionId;
    use protocol::user::UserId;

    fn logout() -> Vec<Event> {
        vec![Event::LoggedOut(SessionId(1))]
    }

    #[test]
    fn session_work_waits_for_the_next_change_or_the_limit() {
        let mut deferred = Deferred::new(true);
        let change = vec![Event::UserDeleted(UserId(3))];
        assert!(deferred.add(vec![logout()]).is_empty());
        assert!(deferred.add(vec![change.clone()]) == [logout(), change]);
        assert!(deferred.add(vec![logout(); MAX_DEFERRED - 1]).is_empty());
        assert_eq!(deferred.add(vec![logout()]).len(), MAX_DEFERRED);
    }

    #[test]
    fn nothing_waits_in_an_hsm_that_persists() {
        assert!(Deferred::new(false).add(vec![logout()]) == [logout()]);
    }
}
