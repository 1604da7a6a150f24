//! Names everything that prevents the deletion of a user, for the console and `cloudhsm-cli`.
//!
//! An HSM refuses a deletion with its first cause only. An officer who followed those refusals would destroy the user's
//! keys, and only then learn that a colleague's key needs the user. So the advice names all obstacles, in the order in
//! which to remove them, and the step that cannot be undone comes last.

use std::collections::BTreeSet;

use crate::ui::sanitize::shown;
use protocol::Refusal;
use protocol::key::KeyHandle;
use protocol::obstacles::{KeysByUser, Obstacles};
use protocol::user::UserRow;

/// The number of handles that one list shows.
const MAX_LISTED: usize = 10;

/// Whether a deletion may leave a key with too few users for its quorum.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum KeyQuorums {
    Kept,
    Abandoned,
}

/// The parts of the advice that differ between the tools.
pub(crate) struct ObstacleWording<'a> {
    /// The name of the user to delete.
    pub(crate) name: &'a str,
    pub(crate) format_handle: fn(KeyHandle) -> String,
    /// Returns the words that say which HSMs have an obstacle, such as ` on servers 2,3`. They may be empty.
    pub(crate) format_location: &'a dyn Fn(&[usize]) -> String,
    /// The sentence that says how to end the user's logins.
    pub(crate) log_out: Option<String>,
    /// The sentence that says how another officer becomes an approver.
    pub(crate) add_approver: &'a str,
    /// The steps that give the user a new password, and remove any key for approvals.
    pub(crate) take_over: String,
    /// The sentence that says how to keep a key's quorum, or to give it up.
    pub(crate) keep_quorum: String,
    /// The sentence that says how to list and delete the user's keys.
    pub(crate) delete_keys: String,
}

/// Returns whether a deletion that an HSM has refused for this reason may have further obstacles.
pub(crate) fn may_hide_obstacles(refusal: Refusal) -> bool {
    matches!(
        refusal,
        Refusal::MxnAuthFailed
            | Refusal::UserIsLoggedIn
            | Refusal::UserOwnsKeys
            | Refusal::OfficerNeeded
            | Refusal::KeyQuorumNeedsUser
    )
}

/// Returns the command of `cloudhsm-cli` that sets the password of a CU, and removes the user's key for approvals.
/// `entries` are the user's entries on the HSMs.
pub(crate) fn reset_credentials<'u>(name: &str, mut entries: impl Iterator<Item = &'u UserRow>) -> String {
    let mfa = if entries.any(|user| user.second_factor) { " --deregister-mfa true" } else { "" };
    format!(
        "user change-password --username {} --role crypto-user --deregister-quorum true{mfa}",
        shown(name)
    )
}

impl ObstacleWording<'_> {
    /// Returns the lines of advice for the replies of the HSMs, each of which comes with its HSM's number.
    pub(crate) fn lines(self, replies: &[(usize, Obstacles)], quorums: KeyQuorums) -> Vec<String> {
        let name = shown(self.name);
        let location = |has_obstacle: fn(&Obstacles) -> bool| {
            let hsms = Vec::from_iter(replies.iter().filter(|(_, it)| has_obstacle(it)).map(|(hsm, _)| *hsm));
            (!hsms.is_empty()).then(|| (self.format_location)(&hsms))
        };
        let needed_on = location(|it| !it.needing.is_empty()).filter(|_| quorums == KeyQuorums::Kept);
        let owner_on = location(|it| !it.owned.is_empty());

        let mut lines = Vec::new();
        if let Some(location) = location(|it| it.is_logged_in) {
            lines.push(format!("{name} is logged in{location}"));
            lines.extend(self.log_out.clone());
        }
        if let Some(location) = location(|it| it.is_needed_officer) {
            lines.push(format!("Without {name}, too few officers could approve{location}"));
            lines.push(self.add_approver.to_owned());
        }
        if needed_on.is_some() || owner_on.is_some() {
            lines.push(format!(
                "If {name} has left, take over the account on each cluster: {}",
                self.take_over
            ));
        }
        if let Some(location) = needed_on {
            let of_owner =
                |(owner, keys): (&String, _)| format!("{} of {}", self.format_keys(keys), shown(owner));
            let keys = Vec::from_iter(merged(replies, |it| &it.needing).iter().map(of_owner)).join("; ");
            lines.push(format!("Without {name}, too few users could approve for {keys}{location}"));
            lines.push(self.keep_quorum.clone());
        }
        if let Some(location) = owner_on {
            let owned = replies.iter().flat_map(|(_, it)| &it.owned).copied().collect();
            lines.push(format!(
                "{name} owns {}{location}; {}",
                self.format_keys(&owned),
                self.other_users(replies)
            ));
            lines.push(self.delete_keys);
        }
        lines
    }

    /// Says who else has the user's keys, as in `bob also uses keys 6, 9; carol also uses key 6`.
    fn other_users(&self, replies: &[(usize, Obstacles)]) -> String {
        let shared = merged(replies, |it| &it.shared);
        if shared.is_empty() {
            return "no other user has a share".to_owned();
        }
        let uses =
            |(user, keys): (&String, _)| format!("{} also uses {}", shown(user), self.format_keys(keys));
        Vec::from_iter(shared.iter().map(uses)).join("; ")
    }

    /// Formats handles as `key 7` or `keys 7, 9`. A long list ends as in `15, 16 and 30 more`.
    fn format_keys(&self, handles: &BTreeSet<KeyHandle>) -> String {
        let listed =
            Vec::from_iter(handles.iter().take(MAX_LISTED).copied().map(self.format_handle)).join(", ");
        match handles.len() {
            1 => format!("key {listed}"),
            ..=MAX_LISTED => format!("keys {listed}"),
            count => format!("keys {listed} and {} more", count.saturating_sub(MAX_LISTED)),
        }
    }
}

/// Returns the union of one field of all replies.
fn merged(replies: &[(usize, Obstacles)], field: fn(&Obstacles) -> &KeysByUser) -> KeysByUser {
    let mut merged = KeysByUser::new();
    for (user, keys) in replies.iter().flat_map(|(_, obstacles)| field(obstacles)) {
        merged.entry(user.clone()).or_default().extend(keys);
    }
    merged
}
