//! Plans the copies that make one server match another, and lists what needs manual repair.
//!
//! `syncHSM` carries out such a plan, and `compareHSM` prints it as command lines. A plan never deletes anything.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use serde_json::{Value, json};

use super::inventory::{Inventory, Name};
use crate::tools::advice::{has_newer_credentials, has_same_credentials, stays_locked};
use protocol::compare::{KeyFingerprint, UserDetails, UserFingerprint};
use protocol::key::{KeyHandle, MAX_KEYS};
use protocol::masked::OnConflict;
use protocol::user::{MAX_USERS, UserId, UserType};

/// The part of a server's contents to copy.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(in crate::tools::cmu) enum Selection {
    Everything,
    Users,
    Keys,
    /// The keys of one user.
    KeysOf(Name),
}

/// The copies that make one server match the source.
#[derive(Default)]
pub(in crate::tools::cmu) struct CopyPlan {
    pub(in crate::tools::cmu) destination: usize,
    /// The users to copy, each with the ID on the source. For users and keys alike, [`OnConflict::Replace`] means that
    /// the destination has another version, and [`OnConflict::Compare`] that the destination lacks the object.
    pub(in crate::tools::cmu) users: Vec<(UserId, Name, OnConflict)>,
    /// The keys to copy in handle order, each with an upper bound on its size in bytes.
    pub(in crate::tools::cmu) keys: Vec<(KeyHandle, OnConflict, u32)>,
    pub(in crate::tools::cmu) skipped: Vec<Skipped>,
}

/// Objects that the plan does not touch, and the reason.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(in crate::tools::cmu) struct Skipped {
    pub(in crate::tools::cmu) items: Items,
    pub(in crate::tools::cmu) reason: SkipReason,
}

/// The reason why a plan skips an object.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::tools::cmu) enum SkipReason {
    /// Only the destination has the object, and a plan never deletes anything.
    OnlyOnDestination,
    /// The object cannot be copied safely, so the servers remain different.
    Conflict(String),
}

impl fmt::Display for SkipReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::OnlyOnDestination => f.write_str("only on the destination, and not deleted"),
            Self::Conflict(reason) => f.write_str(reason),
        }
    }
}

/// A list of users or a list of keys.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(in crate::tools::cmu) enum Items {
    Users(Vec<Name>),
    Keys(Vec<KeyHandle>),
}

/// Plans the copies from `source` to `destination`. `login` is this console's user on the destination.
pub(in crate::tools::cmu) fn plan_copies(
    source: &Inventory,
    destination: &Inventory,
    selection: &Selection,
    login: Option<&Name>,
) -> CopyPlan {
    let mut planner = Planner {
        source,
        destination,
        login,
        plan: CopyPlan { destination: destination.number, ..CopyPlan::default() },
        skipped_users: BTreeMap::new(),
        skipped_keys: BTreeMap::new(),
    };
    let can_compare_users = source.shows_users() && destination.shows_users();
    if can_compare_users && matches!(selection, Selection::Everything | Selection::Users) {
        planner.plan_users();
    }
    match selection {
        Selection::Everything | Selection::Keys => planner.plan_keys(|_| true),
        Selection::KeysOf(owner) => planner.plan_keys(|name| name == owner),
        Selection::Users => {}
    }
    planner.finish()
}

/// A plan in the making. Skipped objects are grouped by their reason.
struct Planner<'a> {
    source: &'a Inventory,
    destination: &'a Inventory,
    login: Option<&'a Name>,
    plan: CopyPlan,
    skipped_users: BTreeMap<SkipReason, Vec<Name>>,
    skipped_keys: BTreeMap<SkipReason, Vec<KeyHandle>>,
}

impl Planner<'_> {
    fn plan_users(&mut self) {
        let source = self.source;
        let destination = self.destination;
        let mut user_count = destination.user_count();

        for (name, user) in &source.users {
            let on_destination = destination.users.get(name);
            match self.user_action(name, user, on_destination) {
                Ok(None) => {}
                Ok(Some(OnConflict::Compare)) if user_count >= MAX_USERS => {
                    self.skip_user(
                        name,
                        SkipReason::Conflict("the server has no capacity for more users".to_owned()),
                    );
                }
                Ok(Some(on_conflict)) => {
                    user_count = user_count.saturating_add(usize::from(on_destination.is_none()));
                    self.plan.users.push((user.id, name.clone(), on_conflict));
                }
                Err(reason) => self.skip_user(name, SkipReason::Conflict(reason)),
            }
        }

        let extra = destination.users.keys().filter(|name| !source.users.contains_key(name));
        for name in extra {
            self.skip_user(name, SkipReason::OnlyOnDestination);
        }
    }

    /// Decides how to copy the source's `user`, given the destination's user of the same name and type. Returns `None`
    /// if no copy is needed, and the reason as an error if the user must not be copied.
    fn user_action(
        &self,
        name: &Name,
        user: &UserFingerprint,
        on_destination: Option<&UserFingerprint>,
    ) -> Result<Option<OnConflict>, String> {
        let Some(source_details) = &user.details else { return Ok(None) };

        if let Some(destination_details) = on_destination.and_then(|user| user.details.as_ref()) {
            if stays_locked(source_details, destination_details) {
                return Err("locked on the destination: unlock with changePswd".to_owned());
            }
            if has_same_credentials(source_details, destination_details) {
                return Ok(None);
            }
            // The source has missed a change, perhaps of a password that has leaked.
            if has_newer_credentials(destination_details, source_details) {
                return Err("the destination has newer credentials, which only syncUser replaces".to_owned());
            }
        }
        if self.is_registered_key_taken(name, source_details) {
            return Err("another user on the destination has the same registered key".to_owned());
        }

        match on_destination {
            // An HSM refuses to replace a user who is logged in.
            Some(_) if self.login == Some(name) => {
                Err("this console is logged in to the destination as this user: log in as another CO"
                    .to_owned())
            }
            Some(_) => Ok(Some(OnConflict::Replace)),
            None => Ok(Some(OnConflict::Compare)),
        }
    }

    /// Returns whether the destination would refuse a user because another user there has registered the same public
    /// key, for approvals or as a second factor. One person may have a CO's account and a CU's account with the same
    /// key, so CUs are compared only with CUs, and all other users with each other.
    fn is_registered_key_taken(&self, name: &Name, details: &UserDetails) -> bool {
        if details.quorum_key.is_none() {
            return false;
        }
        let is_cu = |name: &Name| name.user_type == UserType::Cu;
        self.destination.users.iter().any(|(other_name, other)| {
            let has_same_key =
                other.details.as_ref().is_some_and(|other| other.quorum_key == details.quorum_key);
            has_same_key && other_name != name && is_cu(other_name) == is_cu(name)
        })
    }

    /// Plans the copies of the keys whose owner `is_selected` accepts.
    fn plan_keys(&mut self, is_selected: impl Fn(&Name) -> bool) {
        let source = self.source;
        let destination = self.destination;
        let destination_keys: BTreeMap<KeyHandle, &KeyFingerprint> =
            destination.keys.iter().map(|key| (key.handle, key)).collect();
        let source_handles: BTreeSet<KeyHandle> = source.keys.iter().map(|key| key.handle).collect();
        let mut available_users: BTreeSet<&Name> = destination.users.keys().collect();
        let planned = self.plan.users.iter().map(|(_, name, _)| name.clone()).collect::<Vec<_>>();
        available_users.extend(planned.iter());
        let mut key_count = destination.keys.len();

        for key in source.keys.iter().filter(|key| source.owner(key).is_some_and(&is_selected)) {
            match self.key_action(key, destination_keys.get(&key.handle).copied(), &available_users) {
                Ok(None) => {}
                Ok(Some(OnConflict::Compare)) if key_count >= MAX_KEYS => {
                    self.skip_key(
                        key.handle,
                        SkipReason::Conflict("the server has no capacity for more keys".to_owned()),
                    );
                }
                Ok(Some(on_conflict)) => {
                    key_count = key_count.saturating_add(usize::from(on_conflict == OnConflict::Compare));
                    self.plan.keys.push((key.handle, on_conflict, key.size));
                }
                Err(reason) => self.skip_key(key.handle, SkipReason::Conflict(reason)),
            }
        }

        for key in destination.keys.iter().filter(|key| destination.owner(key).is_some_and(&is_selected)) {
            if !source_handles.contains(&key.handle) {
                self.skip_key(key.handle, SkipReason::OnlyOnDestination);
            }
        }
    }

    /// Like [`user_action`](Self::user_action), for a key. `available_users` are the users that the destination will
    /// have after the plan's users have been copied.
    fn key_action(
        &self,
        key: &KeyFingerprint,
        on_destination: Option<&KeyFingerprint>,
        available_users: &BTreeSet<&Name>,
    ) -> Result<Option<OnConflict>, String> {
        let source = self.source;
        let destination = self.destination;
        let owner = source.owner(key);

        if let Some(on_destination) = on_destination {
            if on_destination.value != key.value {
                return Err("another key has this handle on the destination: repair it manually".to_owned());
            }
            let is_equal = (on_destination.attributes, on_destination.m_value, on_destination.approved)
                == (key.attributes, key.m_value, key.approved)
                && destination.owner(on_destination) == owner
                && destination.shared_with(on_destination) == source.shared_with(key);
            if is_equal {
                return Ok(None);
            }
            // A key with an M value above 1 is changed only with a quorum's approval, and the HSM counts those changes.
            // It refuses a copy with a lower count, because that copy would undo an approved change.
            if on_destination.m_value > 1 && key.approved_changes() < on_destination.approved_changes() {
                return Err("the destination's copy has an approved change that the source lacks".to_owned());
            }
        }

        let users = owner.into_iter().chain(source.shared_with(key));
        let absent: BTreeSet<String> =
            users.filter(|name| !available_users.contains(name)).map(ToString::to_string).collect();
        if !absent.is_empty() {
            let absent = absent.into_iter().collect::<Vec<_>>().join(", ");
            return Err(format!("its users are missing on the destination: {absent}"));
        }
        Ok(Some(if on_destination.is_some() { OnConflict::Replace } else { OnConflict::Compare }))
    }

    fn skip_user(&mut self, name: &Name, reason: SkipReason) {
        self.skipped_users.entry(reason).or_default().push(name.clone());
    }

    fn skip_key(&mut self, handle: KeyHandle, reason: SkipReason) {
        self.skipped_keys.entry(reason).or_default().push(handle);
    }

    fn finish(self) -> CopyPlan {
        let users = self
            .skipped_users
            .into_iter()
            .map(|(reason, names)| Skipped { items: Items::Users(names), reason });
        let keys = self
            .skipped_keys
            .into_iter()
            .map(|(reason, handles)| Skipped { items: Items::Keys(handles), reason });
        CopyPlan { skipped: users.chain(keys).collect(), ..self.plan }
    }
}

impl CopyPlan {
    pub(in crate::tools::cmu) fn is_empty(&self) -> bool {
        self.users.is_empty() && self.keys.is_empty()
    }

    pub(in crate::tools::cmu) fn skips_user(&self, name: &Name) -> bool {
        self.skipped
            .iter()
            .any(|skipped| matches!(&skipped.items, Items::Users(names) if names.contains(name)))
    }

    /// Returns whether the destination already has everything that the source has.
    pub(in crate::tools::cmu) fn is_fulfilled(&self) -> bool {
        self.is_empty() && self.skipped.iter().all(|skipped| skipped.reason == SkipReason::OnlyOnDestination)
    }

    /// Returns the command lines, with users before the keys that depend on them.
    pub(in crate::tools::cmu) fn lines(&self) -> Vec<String> {
        let destination = self.destination;
        let users = self.users.iter().map(|(id, ..)| format!("syncUser {id} {destination}"));
        let keys = self.keys.iter().map(|(handle, ..)| format!("syncKey {handle} {destination}"));
        users.chain(keys).collect()
    }

    /// Returns the plan as a JSON row.
    pub(in crate::tools::cmu) fn row(&self) -> Value {
        let skipped: Vec<Value> = self.skipped.iter().flat_map(Skipped::rows).collect();
        json!({ "server": self.destination, "lines": self.lines(), "left": skipped })
    }
}

impl Skipped {
    /// Returns one JSON row for each object.
    pub(in crate::tools::cmu) fn rows(&self) -> Vec<Value> {
        let reason = self.reason.to_string();
        match &self.items {
            Items::Users(names) => names.iter().map(|name| name.row(&reason)).collect(),
            Items::Keys(handles) => {
                handles.iter().map(|handle| json!({ "key_handle": handle.0, "text": reason })).collect()
            }
        }
    }
}

impl Items {
    /// Formats the objects as, for example, `Keys 6-9,12`.
    pub(in crate::tools::cmu) fn text(&self) -> String {
        match self {
            Self::Users(names) => {
                let word = if names.len() == 1 { "User" } else { "Users" };
                format!("{word} {}", names.iter().map(ToString::to_string).collect::<Vec<_>>().join(", "))
            }
            Self::Keys(handles) => {
                let word = if handles.len() == 1 { "Key" } else { "Keys" };
                let numbers = handles.iter().filter_map(|handle| usize::try_from(handle.0).ok());
                format!("{word} {}", super::format_ranges(numbers))
            }
        }
    }

    pub(in crate::tools::cmu) fn len(&self) -> usize {
        match self {
            Self::Users(names) => names.len(),
            Self::Keys(handles) => handles.len(),
        }
    }
}

#[cfg(test)]
mod tests;
