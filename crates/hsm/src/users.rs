//! The users of an HSM, by ID and by name.

use std::ops::Deref;

use imbl::{OrdMap, OrdSet};
use serde::{Deserialize, Serialize};

use super::User;
use protocol::user::{UserId, UserType};

/// The users by ID, with an index of their names. The copy of a key has the names of its users, so without the index, each
/// copied key would take several searches through all users.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "OrdMap<UserId, User>", into = "OrdMap<UserId, User>")]
pub(crate) struct Users {
    by_id: OrdMap<UserId, User>,
    /// Each user's folded name, which never changes, with her ID. Users of different types can have the same name.
    names: OrdSet<(String, UserId)>,
}

impl Users {
    pub(crate) fn find(&self, user_type: UserType, name: &str) -> Option<(UserId, &User)> {
        let name = name.to_ascii_lowercase();
        let namesakes = self.names.range((name.clone(), UserId(0))..=(name, UserId(u32::MAX)));
        let mut users = namesakes.filter_map(|(_, id)| Some((*id, self.by_id.get(id)?)));
        users.find(|(_, user)| user.user_type == user_type)
    }

    pub(crate) fn insert(&mut self, id: UserId, user: User) {
        self.remove(id);
        self.names.insert((user.name.folded(), id));
        self.by_id.insert(id, user);
    }

    pub(crate) fn remove(&mut self, id: UserId) {
        if let Some(user) = self.by_id.remove(&id) {
            self.names.remove(&(user.name.folded(), id));
        }
    }

    /// The caller must not change the name, because the index of names would not follow.
    pub(crate) fn get_mut(&mut self, id: UserId) -> Option<&mut User> {
        self.by_id.get_mut(&id)
    }
}

impl Deref for Users {
    type Target = OrdMap<UserId, User>;

    fn deref(&self) -> &Self::Target {
        &self.by_id
    }
}

impl From<OrdMap<UserId, User>> for Users {
    fn from(by_id: OrdMap<UserId, User>) -> Self {
        Self { names: by_id.iter().map(|(id, user)| (user.name.folded(), *id)).collect(), by_id }
    }
}

impl From<Users> for OrdMap<UserId, User> {
    fn from(users: Users) -> Self {
        users.by_id
    }
}
