//! Checks the users of a `shareKey` command, so that the key is not shared with the wrong user on some server.
//!
//! Each HSM assigns its own user IDs. A user whom `syncUser` has copied may therefore have another ID on the
//! destination, and ID 4 may be alice on one server and bob on another.
//!
//! After a partial change, this module also knows what each server still needs.

use std::collections::BTreeMap;

use crate::tools::cmu::advice::sharing::shares_on;
use crate::tools::cmu::arguments::user_ref::{UserLists, UserRef};
use crate::tools::cmu::{Session, Stop};
use crate::tools::sdk3::two_users_with_id;
use crate::ui::sanitize::shown;
use client::cluster::{ChangeOutcome, ServerError};
use protocol::Refusal;
use protocol::key::{DescribeKey, KeyHandle, ShareKey, Sharing};
use protocol::user::{ListUsers, UserId, UserRow, UserType};

/// The arguments of `shareKey`, as typed.
#[derive(Clone)]
pub(in crate::tools::cmu) struct Share {
    pub(in crate::tools::cmu) handle: KeyHandle,
    pub(in crate::tools::cmu) users: Vec<UserRef>,
    pub(in crate::tools::cmu) sharing: Sharing,
}

/// A [`Share`] in which each user ID means the same user on all servers whose users have been read so far.
pub(in crate::tools::cmu) struct CheckedShare {
    share: Share,
    lists: UserLists,
    /// For each server that has refused an unshare, those of the command's users who still have the key there.
    still_shared: BTreeMap<usize, Vec<UserRef>>,
}

impl Share {
    /// Reads the users of each server that the command goes to, and skips a server that does not respond. Fails if an
    /// ID means different users on two servers, or if no server has a user who is given by name.
    pub(in crate::tools::cmu) fn check_users(&self, session: &mut Session<'_>) -> Result<CheckedShare, Stop> {
        let lists = UserLists::read(session, &session.scope());
        for user in self.crypto_users() {
            match user {
                UserRef::Id(id) => check_same_user(session, &lists, id)?,
                UserRef::Name(..) => lists.check(session, &user)?,
            }
        }
        Ok(CheckedShare { share: self.clone(), lists, still_shared: BTreeMap::new() })
    }

    /// Returns the operation for one server. Names are resolved to IDs in `users`, that server's user list.
    pub(in crate::tools::cmu) fn operation(&self, users: &[UserRow]) -> ShareKey {
        let users = self.crypto_users().map(|user| user.id_in(users)).collect();
        ShareKey::new(self.handle, users, self.sharing)
    }

    /// Like [`operation`](Self::operation), but gives the users whom that server lacks by their `names`.
    pub(in crate::tools::cmu) fn operation_with_absent(
        &self,
        users: &[UserRow],
        names: &[String],
    ) -> ShareKey {
        let ids = self.ids_among(users);
        let is_given = |name: &String| {
            users.iter().any(|row| ids.contains(&row.id) && row.name.eq_ignore_ascii_case(name))
        };
        let absent = names.iter().filter(|name| !is_given(name)).cloned().collect();
        ShareKey { handle: self.handle, users: ids, sharing: self.sharing, absent }
    }

    /// Returns the IDs of those of the command's users who are in one server's list.
    fn ids_among(&self, users: &[UserRow]) -> Vec<UserId> {
        self.crypto_users().filter_map(|user| Some(user.find(users)?.id)).collect()
    }

    /// Returns whether the servers in scope are known to share the key with none of the users, as is so if a server lacks
    /// the key or the users. Call this after an unshare has failed.
    pub(in crate::tools::cmu) fn is_shared_nowhere(&self, session: &mut Session<'_>) -> bool {
        let scope = session.scope();
        // If the other servers have only found no share to end, the operator may have allowed skipping a server.
        let may_skip = session.tally.has_failed_only_by(Refusal::InvalidInput, &scope);
        let lists = BTreeMap::from_iter(session.replies_without_fault_count(&scope, ListUsers));
        let describe = DescribeKey { handle: self.handle };
        let Ok(keys) = session.without_fault_count(async |cluster| cluster.read(&scope, describe).await)
        else {
            return false;
        };
        scope.iter().zip(keys).all(|(number, key)| {
            let Some(list) = lists.get(number) else { return may_skip };
            let users = self.ids_among(list);
            match key {
                Ok(key) => !users.iter().any(|user| key.shared_with.contains(user)),
                Err(error) => users.is_empty() || error == ServerError::Refused(Refusal::InvalidHandle),
            }
        })
    }

    pub(in crate::tools::cmu) fn command_line(&self) -> String {
        let users: Vec<_> = self.users.iter().map(ToString::to_string).collect();
        let sharing = match self.sharing {
            Sharing::Share => "1",
            Sharing::Unshare => "0",
            Sharing::UnshareIfShared => "0 -ifShared",
        };
        format!("shareKey {} {} {sharing}", self.handle, users.join(","))
    }

    /// Returns the users, with the type CU added to each name that has no type. Keys are shared only with CUs, so a CO
    /// with the same name causes no ambiguity.
    fn crypto_users(&self) -> impl Iterator<Item = UserRef> {
        self.users.iter().map(|user| user.clone().or_of_type(UserType::Cu))
    }

    /// Returns the users who are given by ID, and not by name.
    fn ids(&self) -> impl Iterator<Item = UserId> {
        self.users.iter().filter_map(|user| if let UserRef::Id(id) = user { Some(*id) } else { None })
    }
}

impl CheckedShare {
    /// Returns the names of the command's users, in lower case. Fails if no server has one of the users.
    pub(in crate::tools::cmu) fn names(&self) -> Result<Vec<String>, Stop> {
        let lists = &self.lists.0;
        let mut names = Vec::new();
        for user in self.share.crypto_users() {
            match lists.iter().find_map(|(_, users)| user.find(users)) {
                Some(row) => names.push(row.name.to_ascii_lowercase()),
                None if lists.is_empty() => {}
                None => {
                    return Err(Stop::failed(format!(
                        "no server that responded has user {user}; listUsers shows the IDs"
                    )));
                }
            }
        }
        Ok(names)
    }

    /// Returns whether it is unknown whom one of the IDs means on server `number`. That is so if the server's users
    /// have not been read, or if the server had no user with that ID, because it may give the ID to anybody later.
    pub(super) fn is_unchecked_on(&self, number: usize) -> bool {
        let latest = self.lists.0.iter().rfind(|(server, _)| *server == number);
        let users = latest.map(|(_, users)| users.as_slice()).unwrap_or_default();
        self.share.ids().any(|id| UserRef::Id(id).find(users).is_none())
    }

    /// Reads the users of a server that [is unchecked](Self::is_unchecked_on), and checks the IDs again.
    ///
    /// The request does not count toward an injected fault such as `server 1 dies after 2`, because the numbers in
    /// existing transcripts do not include it.
    pub(super) fn check_on(&mut self, session: &mut Session<'_>, number: usize) -> Result<(), Stop> {
        let Some(users) = session.reply_without_fault_count(number, ListUsers) else {
            return Err(Stop::failed(format!(
                "server {number} has not listed its users; repeat the command"
            )));
        };
        self.lists.0.push((number, users));
        self.share.ids().try_for_each(|id| check_same_user(session, &self.lists, id))
    }

    /// An HSM refuses a whole unshare if one of the users has no share there. If other servers have made the change,
    /// this finds out which shares remain on each server that has refused it.
    pub(super) fn read_remaining_shares(&mut self, session: &mut Session<'_>, outcome: &ChangeOutcome) {
        let Share { handle, sharing, .. } = &self.share;
        if *sharing == Sharing::Share || (outcome.done.is_empty() && outcome.unknown.is_empty()) {
            return;
        }
        for (number, error) in &outcome.missing {
            if *error == ServerError::Refused(Refusal::InvalidInput)
                && let Some(holders) = shares_on(session, &[*number], *handle).remove(number)
            {
                let mut remaining = self.users_for(*number);
                remaining.retain(|user| user.find(&holders).is_some());
                self.still_shared.insert(*number, remaining);
            } else if *error == ServerError::Refused(Refusal::InvalidHandle) {
                // A server without the key has no share of it.
                self.still_shared.insert(*number, Vec::new());
            }
        }
    }

    /// Returns whether a server has refused an unshare although nothing is left to end there.
    pub(super) fn is_done_on(&self, number: usize) -> bool {
        self.still_shared.get(&number).is_some_and(Vec::is_empty)
    }

    /// Returns the command line that repairs a server.
    pub(super) fn repair_line(&self, number: usize) -> String {
        let users = self.still_shared.get(&number).cloned().unwrap_or_else(|| self.users_for(number));
        Share { users, ..self.share }.command_line()
    }

    /// Returns the command's users for one server. If it is unknown whom the IDs mean there, each ID is replaced by the
    /// user's name, provided that a server has listed that user. Unlike an ID, a name means the same user on every
    /// server.
    fn users_for(&self, number: usize) -> Vec<UserRef> {
        if !self.is_unchecked_on(number) {
            return self.share.users.clone();
        }
        let named = |user: &UserRef| {
            let mut lists = self.lists.0.iter();
            let name = lists.find_map(|(_, users)| Some(UserRef::naming(user.find(users)?, users)));
            match (user, name) {
                (UserRef::Id(_), Some(name)) => name,
                (UserRef::Id(_) | UserRef::Name(..), _) => user.clone(),
            }
        };
        self.share.users.iter().map(named).collect()
    }
}

/// Checks that an ID refers to the same user on all servers that have a user with this ID.
fn check_same_user(session: &mut Session<'_>, lists: &UserLists, id: UserId) -> Result<(), Stop> {
    let users = lists.0.iter().flat_map(|(_, users)| users);
    let Some([one, other]) = two_users_with_id(users, id) else { return Ok(()) };
    session.remark = Some("A name in place of the ID is resolved on each server".to_owned());
    Err(Stop::failed(format!(
        "user {id} is {} on one server and {} on another; share the key in server mode, or share it on one server \
         and copy it with syncKey",
        shown(&one.name),
        shown(&other.name)
    )))
}
