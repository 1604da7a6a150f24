//! Warns if `shareKey` or `setAttribute` changes a key whose sharing differs within a cluster.
//!
//! Suppose that only server 2 has shared a key with bob. Server 3 would get that share by replication, because its own
//! version of the key is older. But once a command has changed the key on both servers, neither version is older.
//! Replication then keeps only the shares that both versions have, and bob loses the key.

use std::collections::{BTreeMap, BTreeSet};

use super::{Name, format_servers, users_of_each};
use crate::cmu::advice::steps::{current_user, on_each};
use crate::cmu::arguments::user_ref::{UserLists, UserRef};
use crate::cmu::{Session, Stop};
use protocol::amendment::InspectKey;
use protocol::key::KeyHandle;
use protocol::user::UserId;

/// Compares one key's sharing between servers, for one command.
pub(in crate::cmu) struct SharingCheck {
    handle: KeyHandle,
    /// The users whose share the command itself grants or withdraws on all servers. They are not compared.
    changed_users: Vec<UserRef>,
    /// The user lists that the command has just read. They also show which servers are responding.
    lists: UserLists,
    /// The users with whom the key is shared, for each server that has responded so far.
    shared_with: BTreeMap<usize, BTreeSet<Name>>,
    shown_warnings: BTreeSet<String>,
}

impl SharingCheck {
    pub(in crate::cmu) fn new(handle: KeyHandle, lists: UserLists) -> Self {
        Self {
            handle,
            changed_users: Vec::new(),
            lists,
            shared_with: BTreeMap::new(),
            shown_warnings: BTreeSet::new(),
        }
    }

    pub(in crate::cmu) fn except(self, changed_users: Vec<UserRef>) -> Self {
        Self { changed_users, ..self }
    }

    /// Returns whether a command goes to several HSMs of one cluster, and a warning would be shown.
    pub(in crate::cmu) fn applies_to(session: &Session<'_>) -> bool {
        session.pinned.is_none()
            && session.wants_diagnostics()
            && session.clusters().iter().any(|servers| servers.len() > 1)
    }

    /// Checks the servers that have just listed their users. Any other server may hang. A request to it would then end
    /// its connection and its login, and so make the change fail.
    pub(in crate::cmu) fn warn_before_change(&mut self, session: &mut Session<'_>) {
        self.warn(session, self.lists.0.iter().map(|(number, _)| *number).collect());
    }

    /// Checks the remaining servers, if the command's `result` shows that a server may have made the change.
    pub(in crate::cmu) fn warn_after_change(mut self, session: &mut Session<'_>, result: &Result<(), Stop>) {
        if matches!(result, Ok(()) | Err(Stop::Servers)) {
            self.warn(session, session.scope());
        }
    }

    /// Adds these servers to the comparison, and warns of each user who has the key on only some servers of a cluster.
    fn warn(&mut self, session: &mut Session<'_>, servers: Vec<usize>) {
        if !Self::applies_to(session) {
            return;
        }
        self.read_sharing(session, servers);

        let users: BTreeSet<&Name> = self.shared_with.values().flatten().collect();
        for cluster in &session.clusters() {
            for user in &users {
                if let Some(warning) = self.warning(session, cluster, user)
                    && self.shown_warnings.insert(warning.clone())
                {
                    session.console.warn(&warning);
                }
            }
        }
    }

    /// Reads the key's sharing from those of the servers that have a login, and have not responded yet. Failures are
    /// ignored, because the command reports its own.
    fn read_sharing(&mut self, session: &mut Session<'_>, mut servers: Vec<usize>) {
        servers.retain(|number| {
            !self.shared_with.contains_key(number) && current_user(session, *number).is_some()
        });
        let keys = session.replies_without_fault_count(&servers, InspectKey { handle: self.handle });
        let shares: Vec<(usize, Vec<UserId>)> =
            keys.into_iter().map(|(number, key)| (number, key.into_parts().0.shared_with)).collect();

        // An HSM describes a key by user IDs, and the same ID can be another user on the next server.
        let needing_names =
            shares.iter().filter(|(number, ids)| !ids.is_empty() && self.lists.of(*number).is_empty());
        let fetched = users_of_each(session, &needing_names.map(|(number, _)| *number).collect::<Vec<_>>());
        for (number, ids) in shares {
            let name_of = |id: UserId| match UserRef::Id(id).find(self.lists.of(number)) {
                Some(user) => Some(Name::new(user.user_type, &user.name)),
                None => fetched.get(&number)?.name(id).cloned(),
            };
            if let Some(names) = ids.into_iter().map(name_of).collect() {
                self.shared_with.insert(number, names);
            }
        }
    }

    /// Returns the warning if only some servers of the cluster will share the key with this user.
    fn warning(&self, session: &Session<'_>, cluster: &[usize], user: &Name) -> Option<String> {
        let has_share =
            |number: &usize| self.shared_with.get(number).is_some_and(|users| users.contains(user));
        let responding = cluster.iter().copied().filter(|number| self.shared_with.contains_key(number));
        let (with_share, without_share): (Vec<usize>, Vec<usize>) = responding.partition(has_share);
        if with_share.is_empty() || without_share.is_empty() || self.is_changed(user) {
            return None;
        }

        // The advice goes to the whole cluster, because replication may withdraw the share before the operator acts. It
        // uses global mode only if that grants nothing in another cluster, which may have revoked the share.
        let scope = session.scope();
        let grants_nothing_elsewhere = scope.iter().filter(|number| !cluster.contains(number)).all(has_share);
        let servers = if grants_nothing_elsewhere { &scope } else { cluster };
        let handle = self.handle;
        Some(format!(
            "Key {handle} is shared with {user} on {}, but not on {} of the same cluster. If that cluster replicates \
             keys, replication can withdraw the share after this change.\n\
             The difference may instead be a revocation that has not spread; then do not share the key again.\n\
             If {user} is meant to have the key, its owner should repeat the share: {}",
            format_servers(&with_share),
            format_servers(&without_share),
            on_each(session, servers, &[format!("shareKey {handle} {} 1", user.argument())])
        ))
    }

    fn is_changed(&self, user: &Name) -> bool {
        self.lists.0.iter().any(|(_, users)| {
            let mut changed = self.changed_users.iter().filter_map(|changed| changed.find(users));
            changed.any(|row| Name::new(row.user_type, &row.name) == *user)
        })
    }
}
