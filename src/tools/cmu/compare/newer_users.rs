//! Plans the copies of credentials that the source of a comparison has missed.
//!
//! The operator declares the source to be right, but cannot see whether it has missed a new password. If another member
//! of its own cluster has a newer one, the repair copies from there. A clone's newer password is no reason to change
//! the source, because the clone may have got it in a drill.

use super::difference::newest_credentials;
use super::gather::Inventories;
use super::inventory::{Inventory, Name};
use super::plan::DestinationPlan;
use crate::tools::advice::{has_same_credentials, supersedes};
use protocol::direction::{Restoring, Route};

/// A `syncUser` that brings newer credentials to one server.
pub(in crate::tools::cmu) struct NewerCopy {
    pub(in crate::tools::cmu) name: Name,
    /// The server on which the command is to run.
    pub(in crate::tools::cmu) from: usize,
    pub(in crate::tools::cmu) line: String,
}

/// Returns the copies that give all servers the newer credentials, in the order of the servers on which they run.
/// `own_cluster` has the source's members.
pub(in crate::tools::cmu) fn copies_of_newer_credentials(
    Inventories { compared: all, evidence, .. }: &Inventories,
    source: &Inventory,
    own_cluster: &[usize],
    plans: &[DestinationPlan],
) -> Vec<NewerCopy> {
    let members: Vec<_> = all.iter().filter(|inventory| own_cluster.contains(&inventory.number)).collect();
    let mut copies = Vec::new();
    for name in source.users.keys() {
        let Some((from, newest)) = newest_credentials(&members, name) else { continue };
        let (Some(own), Some(user)) = (source.details(name), from.users.get(name)) else { continue };
        // The newest credentials may be those of a deleted user, on a member that has missed the deletion.
        let route = Route { source: from.number, destination: source.number };
        if has_same_credentials(newest, own)
            || evidence.plan_user(&name.account(), route, Restoring::Nothing).is_err()
        {
            continue;
        }
        // A server that lacks the user gets the source's credentials from the plan, which runs first, unless the user
        // was deleted.
        let is_held_back = |to: &Inventory| {
            plans.iter().any(|plan| plan.destination == to.number && plan.holds_back_user(name))
        };
        for to in
            all.iter().filter(|to| supersedes(newest, to.details(name).unwrap_or(own)) && !is_held_back(to))
        {
            let line = format!("syncUser {} {}", user.id, to.number);
            copies.push(NewerCopy { name: name.clone(), from: from.number, line });
        }
    }
    copies.sort_by_key(|copy| copy.from);
    copies
}
