//! All that a plan depends on.

use std::collections::{BTreeMap, BTreeSet};

use super::{Deleting, Draft, Inventory, Name, Wanted, successors};
use protocol::direction::{Evidence, Lives};

/// What the servers have said.
pub struct Facts<'a> {
    /// The contents of the source.
    pub source: &'a Inventory,
    /// The contents of all servers that were compared.
    pub compared: &'a [Inventory],
    /// The compared servers that are to match the source.
    pub destinations: BTreeSet<usize>,
    /// What the members of the servers' clusters remember of the users and keys that differ.
    pub evidence: &'a Evidence,
    /// The console's own user on each server.
    pub logins: BTreeMap<usize, Name>,
    /// The cluster of each destination for which there is a [question](Self::questions).
    pub memberships: BTreeMap<usize, Membership>,
}

/// The members of a destination's cluster, including the destination.
#[derive(Default)]
pub struct Membership {
    /// The members that the configuration lists, in server order.
    pub listed: Vec<ListedMember>,
    /// The other members.
    pub unlisted: Vec<UnlistedMember>,
}

/// A member that is one of the console's servers.
pub struct ListedMember {
    /// The server's number.
    pub number: usize,
    /// Whether the console is connected to the server.
    pub is_connected: bool,
    /// The server's users, if it has a deleted namesake of a successor, and has responded.
    pub users: Option<Inventory>,
}

/// A member that the configuration lacks.
#[expect(missing_docs, reason = "the names say it")]
pub struct UnlistedMember {
    pub hostname: String,
    pub port: u16,
    /// The lives of the member's users, if a successor is to get a key, and the member has responded.
    pub lives: Option<Lives>,
}

impl<'a> Facts<'a> {
    /// Returns the destinations whose [`Membership`] a plan needs, each with the successors whose keys it is to get. Most
    /// plans need none, and so cost no further request.
    #[must_use]
    pub fn questions(&self, wanted: &Wanted) -> BTreeMap<usize, Vec<Name>> {
        let reused = successors::reused_names(self);
        let has_surplus_user =
            |it: &Inventory| it.users.keys().any(|name| !self.source.users.contains_key(name));
        let may_delete_user =
            wanted.deleting == Deleting::AsSource && self.compared.iter().any(has_surplus_user);
        if reused.is_empty() && !may_delete_user {
            return BTreeMap::new();
        }

        let mut questions = BTreeMap::new();
        for draft in self.drafts(wanted) {
            let successors = successors::among_recipients(&reused, &draft);
            if !successors.is_empty() || self.deletes_users_elsewhere(&draft) {
                questions.insert(draft.destination(), successors);
            }
        }
        questions
    }

    pub(super) fn drafts(&self, wanted: &Wanted) -> Vec<Draft> {
        let destinations = self.compared.iter().filter(|it| self.destinations.contains(&it.number));
        let draft = |to: &Inventory| {
            Draft::new([self.source, to], self.evidence, wanted, self.logins.get(&to.number))
        };
        destinations.map(draft).collect()
    }

    /// Returns the contents of a server, or `None` if it was not compared.
    pub(super) fn contents_of(&self, number: usize) -> Option<&'a Inventory> {
        self.compared.iter().find(|inventory| inventory.number == number)
    }

    /// Returns whether a draft deletes users in another cluster than the source's.
    pub(super) fn deletes_users_elsewhere(&self, draft: &Draft) -> bool {
        !draft.deleted_users.is_empty() && !self.evidence.are_fellows(self.source.number, draft.destination())
    }
}
