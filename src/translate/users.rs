//! Finds the user whom an ID means. The old tools name users by ID, and `cloudhsm-cli` by name.
//!
//! Each HSM numbers its users itself. So user 4 can be bob on server 0, and carol on server 2 or in the cluster of
//! another configuration file.

use std::collections::{BTreeMap, BTreeSet};

use super::variable::has_variable;
use protocol::user::{UserId, UserType};

/// A user's type and name. The name may contain variables.
pub(super) type User = (UserType, String);

/// The HSMs that a command goes to, or that a listing of users describes.
#[derive(Clone, PartialEq, Eq)]
pub(super) struct Place {
    /// The configuration file, or `None` for the default.
    pub(super) config: Option<String>,
    /// The number of one server, or `None` for all servers of the configuration.
    pub(super) server: Option<usize>,
}

/// The users whose IDs are known so far.
#[derive(Default)]
pub(super) struct KnownUsers {
    /// The users that saved sessions and command logs have shown with each ID. The latest is last.
    listed: BTreeMap<UserId, Vec<(Place, User)>>,
    /// The users on the HSMs of `--config`, or on those of a trial run.
    pub(super) on_hsms: BTreeMap<UserId, User>,
    /// The [`identity`] of each user whom the scripts have deleted so far, in any place.
    deleted: BTreeSet<String>,
}

/// What an ID means in one place.
pub(super) enum Lookup {
    Known(User),
    /// Only the listing of another server or configuration has the ID.
    ListedElsewhere(User),
    /// The command goes to several servers, on which the ID means different users.
    Ambiguous,
    Unknown,
}

impl KnownUsers {
    /// Records a row of a listing, which replaces an earlier row for that ID and place.
    pub(super) fn record(&mut self, id: UserId, place: Place, user: User) {
        let rows = self.listed.entry(id).or_default();
        rows.retain(|(earlier, _)| *earlier != place);
        rows.push((place, user));
    }

    /// Forgets a user who was deleted in `place`.
    pub(super) fn forget(&mut self, place: &Place, deleted: &User) {
        self.deleted.insert(identity(deleted));
        self.on_hsms.retain(|_, user| !is_same_user(user, deleted));
        for rows in self.listed.values_mut() {
            rows.retain(|(listed, user)| !(place.includes(listed) && is_same_user(user, deleted)));
        }
    }

    /// Looks for an ID in the listings of `place`, then in [`Self::on_hsms`], and then in any other listing.
    pub(super) fn find(&self, id: UserId, place: &Place) -> Lookup {
        let latest_first = || self.listed.get(&id).into_iter().flatten().rev();

        let mut listed_here = latest_first().filter(|(listed, _)| place.includes(listed));
        if let Some((listed, user)) = listed_here.next() {
            // If the latest row describes only one of the command's servers, the other servers must agree with it.
            let is_certain = listed == place || listed_here.all(|(_, other)| is_same_user(user, other));
            return if is_certain { Lookup::Known(user.clone()) } else { Lookup::Ambiguous };
        }
        if let Some(user) = self.on_hsms.get(&id) {
            return Lookup::Known(user.clone());
        }

        let of_same_config = latest_first().find(|(listed, _)| listed.config == place.config);
        match of_same_config.or_else(|| latest_first().next()) {
            // Another place's listing is only a guess. It may describe the same HSMs, from which the user is gone.
            Some((_, user)) if self.deleted.contains(&identity(user)) => Lookup::Unknown,
            Some((_, user)) => Lookup::ListedElsewhere(user.clone()),
            None => Lookup::Unknown,
        }
    }
}

impl Place {
    /// Returns whether all HSMs of `other` are in this place.
    fn includes(&self, other: &Self) -> bool {
        self.config == other.config && (self.server.is_none() || self.server == other.server)
    }
}

pub(super) fn is_same_user(one: &User, other: &User) -> bool {
    identity(one) == identity(other)
}

/// Returns a text that is equal for two mentions of the same user. Names are compared without letter case, unless they
/// contain a variable.
pub(super) fn identity((user_type, name): &User) -> String {
    format!("{user_type} {}", if has_variable(name) { name.clone() } else { name.to_ascii_lowercase() })
}
