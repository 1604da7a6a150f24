//! The logins on the original of a rehearsal's copy.
//!
//! An HSM neither deletes a user who is logged in, nor replaces that user's password. A copy has none of its original's
//! sessions, and so does both. It notes here which of those changes the original would have refused.

use imbl::OrdSet;

use super::{Event, Hsm, User};
use protocol::user::UserId;

#[derive(Clone, Default, PartialEq, Eq)]
pub(super) struct OriginalLogins {
    /// The users who are logged in on the original, and whose sessions the rehearsal has not closed.
    open: OrdSet<UserId>,
    /// The users who were deleted, or got a new password, while they were in `open`.
    in_the_way: OrdSet<UserId>,
}

impl OriginalLogins {
    /// Takes note of an event that is applied.
    pub(super) fn note(&mut self, event: &Event) {
        if let Event::SessionsClosed { user, .. } = event {
            self.open.remove(user);
        }
        if let Event::UserDeleted(id) | Event::PasswordChanged { id, .. } = event
            && self.open.contains(id)
        {
            self.in_the_way.insert(*id);
        }
    }
}

impl Hsm {
    /// Returns the users who are logged in on any session.
    #[must_use]
    pub fn logged_in_users(&self) -> Vec<UserId> {
        self.users.keys().copied().filter(|id| self.has_session(*id, None)).collect()
    }

    /// Tells a rehearsal's copy who is logged in on its original. With `None`, anybody may be.
    pub fn set_original_logins(&mut self, users: Option<&[UserId]>) {
        self.original_logins.open = users
            .map_or_else(|| self.users.keys().copied().collect(), |users| users.iter().copied().collect());
    }

    /// Returns the users whose logins on the original would have prevented a change since the state `before`.
    pub fn users_in_the_way<'a>(&'a self, before: &'a Self) -> impl Iterator<Item = &'a User> {
        self.original_logins.in_the_way.iter().filter_map(|id| before.users.get(id))
    }
}
