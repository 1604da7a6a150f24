//! Names the HSMs that a change of users on one server has left behind.
//!
//! `syncUser` and `syncHSM N` change one server, as do `createUser` and `changePswd` in server mode. HSMs do not
//! replicate users, so the other HSMs of that server's cluster still lack the user, or keep an old password. A login with
//! the new password fails on those HSMs, and five such logins lock the user out there.
//!
//! The requests for these warnings do not count toward an injected fault.

use std::collections::{BTreeMap, BTreeSet};

use crate::tools::advice::{Passwords, has_same_credentials};
use crate::tools::cmu::Session;
use crate::tools::cmu::arguments::user_ref::UserRef;
use crate::tools::cmu::compare::{
    LOOK_UP_TIMEOUT, Name, format_ranges, format_servers, users_of_each, users_of_key,
};
use crate::tools::cmu::transfer::route::CopyRoute;
use crate::tools::sdk3::format_address;
use client::cluster::{Dial, Peers, authenticated_users_uncounted, peers};
use protocol::compare::UserDetails;
use protocol::key::KeyHandle;
use protocol::user::{ListUsers, UserRow, UserType};

/// A warning about more users than this gives their number instead of their names.
const MAX_NAMED_USERS: usize = 10;

/// How a user on another server differs from the user on the source.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Mismatch {
    Missing,
    /// The password, the registered key or the second factor differs.
    OtherCredentials,
    /// Only the hash of the password differs, and it was made with other parameters. The password may be the same.
    IncomparablePassword,
}

/// Maps a mismatch and a list of users to the numbers of the servers on which exactly those users have that mismatch.
/// Each entry becomes one warning.
type ServersByMismatch = BTreeMap<(Mismatch, Vec<Name>), Vec<usize>>;

/// What a command has done to a user on one server.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::tools::cmu) enum UserChange {
    /// The server has got the user, or had the same user already.
    Added,
    NewCredentials,
}

/// In server mode, warns of the other HSMs of the selected server's cluster that lack a new user. The selected server
/// is both the one that has got the user, and the source of the advised copies.
pub(in crate::tools::cmu) fn warn_in_server_mode(session: &mut Session<'_>, user: &UserRef) {
    if let Some(number) = session.pinned {
        let route = CopyRoute { source: number, destination: number };
        warn_after_user_change(session, route, user, UserChange::Added);
    }
}

/// Warns of the other HSMs of the destination's cluster that lack a user of the source, or have other credentials for
/// that user.
pub(in crate::tools::cmu) fn warn_after_user_change(
    session: &mut Session<'_>,
    route: CopyRoute,
    user: &UserRef,
    change: UserChange,
) {
    if !session.wants_diagnostics() {
        return;
    }

    // The other HSMs of the destination's cluster are either `listed` in the configuration, or `unlisted`.
    let config = session.cluster.addresses();
    let Peers { mut listed, unlisted } =
        session.without_fault_count(async |cluster| peers(cluster, &config, route.destination).await);
    listed.retain(|number| *number != route.source);
    if listed.is_empty() && unlisted.is_empty() {
        return;
    }

    let source_users = session.reply_without_fault_count(route.source, ListUsers).unwrap_or_default();
    let Some(user) = user.find(&source_users) else { return };
    let command = format!("syncUser {}", UserRef::naming(user, &source_users));
    let shown_user = UserRef::exactly(user.user_type, &user.name);

    let copied = [Name::new(user.user_type, &user.name)];
    for ((mismatch, _), servers) in find_mismatches(session, route.source, &copied, &listed) {
        let subject = format!("{shown_user} {}", mismatch.predicate(copied.len()));
        warn_of_servers(session, &subject, &servers, &mismatch.condition(route.source), |list| {
            format!("{command} {list}")
        });
    }

    let lists = session.watched(async |_| authenticated_users_uncounted(&unlisted, LOOK_UP_TIMEOUT).await);
    for (dial, users) in unlisted.iter().zip(lists) {
        let Some(state) = state_on_unlisted_hsm(&shown_user, users.as_deref(), change) else { continue };
        session.console.warn(&format!(
            "{shown_user} {state} on {}, in the cluster of server {} but not in the configuration; start the console with \
             --all-members, and log in\n\
             The console then shows the number of that server when it starts, as in `E2E enabled on server 3`.\n\
             Copy in server mode: server {}, then {command} <server-number>",
            format_address(&dial.hostname, dial.port),
            route.destination,
            route.source
        ));
    }
}

/// After `syncHSM N`, warns of the other servers of the destinations' clusters that lack some of `covered_users`, or
/// have other credentials for them. `covered_users` are the source's users who were copied, or needed no copy.
/// `command_for` returns the command that makes the same copy to a list of servers.
pub(in crate::tools::cmu) fn warn_after_sync_hsm(
    session: &mut Session<'_>,
    source: usize,
    destinations: &[usize],
    covered_users: &[Name],
    command_for: impl Fn(&str) -> String,
) {
    if !session.wants_diagnostics() {
        return;
    }

    let mut clusters = session.clusters();
    clusters.retain(|members| members.iter().any(|member| destinations.contains(member)));
    let mut others = clusters.concat();
    others.retain(|number| *number != source && !destinations.contains(number));

    for ((mismatch, users), servers) in find_mismatches(session, source, covered_users, &others) {
        let subject = format!("{} {}", format_users(&users), mismatch.predicate(users.len()));
        warn_of_servers(session, &subject, &servers, &mismatch.condition(source), &command_for);
    }
}

/// Warns if any of these members lacks a user of a key, because neither replication nor a copy can bring the key there.
pub(in crate::tools::cmu) fn warn_of_waiting_key(
    session: &mut Session<'_>,
    source: usize,
    handle: KeyHandle,
    Peers { listed, unlisted }: &Peers,
) {
    if listed.is_empty() && unlisted.is_empty() {
        return;
    }
    let lists = session.watched(async |_| authenticated_users_uncounted(unlisted, LOOK_UP_TIMEOUT).await);
    for user in users_of_key(session, source, handle) {
        let subject = format!("But key {handle} waits for {user}, who is missing");
        let is_user = |row: &UserRow| Name::new(row.user_type, &row.name) == user;
        for (dial, users) in unlisted.iter().zip(&lists) {
            if users.as_ref().is_some_and(|users| !users.iter().any(is_user)) {
                let address = format_address(&dial.hostname, dial.port);
                session.console.warn(&format!(
                    "{subject} on {address}; start the console with --all-members, and let a CO copy that user first"
                ));
            }
        }

        let mismatches = find_mismatches(session, source, std::slice::from_ref(&user), listed);
        if let Some(lacking) = mismatches.get(&(Mismatch::Missing, vec![user.clone()])) {
            let command_for = |list: &str| format!("syncUser {user} {list}");
            warn_of_servers(session, &subject, lacking, "; let a CO copy that user first", command_for);
        }
    }
}

/// Finds out which of `users` differ from the source on each of `servers`. A server that does not list its users in
/// time gets no further request.
fn find_mismatches(
    session: &mut Session<'_>,
    source: usize,
    users: &[Name],
    servers: &[usize],
) -> ServersByMismatch {
    let dial_of = |number: &usize| Some(Dial::clone(&*session.server(*number)?.dial()));
    let dials = Vec::from_iter(servers.iter().filter_map(dial_of));
    let lists = session.watched(async |_| authenticated_users_uncounted(&dials, LOOK_UP_TIMEOUT).await);

    // The users who have each mismatch on each server.
    let mut found: BTreeMap<(usize, Mismatch), Vec<Name>> = BTreeMap::new();

    // Anybody may list the users, which shows who is missing. Credentials are compared by keyed hashes, which an HSM
    // shows only to a CO.
    let mut servers_to_compare = Vec::new();
    for (number, list) in servers.iter().copied().zip(lists) {
        let Some(list) = list else { continue };
        let present: BTreeSet<Name> = list.iter().map(|row| Name::new(row.user_type, &row.name)).collect();
        for name in users.iter().filter(|name| !present.contains(name)) {
            found.entry((number, Mismatch::Missing)).or_default().push(name.clone());
        }
        let has_any_user = users.iter().any(|name| present.contains(name));
        if has_any_user && session.login_type(number) == Some(UserType::Co) {
            servers_to_compare.push(number);
        }
    }

    for (number, mismatch, name) in compare_credentials(session, source, users, &servers_to_compare) {
        found.entry((number, mismatch)).or_default().push(name);
    }

    let mut grouped = ServersByMismatch::new();
    for ((number, mismatch), names) in found {
        grouped.entry((mismatch, names)).or_default().push(number);
    }
    grouped
}

/// Returns a server's number, a mismatch and a user's name for each of `users` whose credentials on that server differ from
/// those on the source.
fn compare_credentials(
    session: &mut Session<'_>,
    source: usize,
    users: &[Name],
    servers: &[usize],
) -> Vec<(usize, Mismatch, Name)> {
    if servers.is_empty() {
        return Vec::new();
    }
    let mut inventories = users_of_each(session, &[&[source], servers].concat());
    let Some(on_source) = inventories.remove(&source) else { return Vec::new() };

    let mut mismatches = Vec::new();
    for (number, on_server) in inventories {
        for name in users {
            if let (Some(original), Some(other)) = (on_source.details(name), on_server.details(name))
                && let Some(mismatch) = Mismatch::of_credentials(original, other)
            {
                mismatches.push((number, mismatch, name.clone()));
            }
        }
    }
    mismatches
}

impl Mismatch {
    fn of_credentials(original: &UserDetails, other: &UserDetails) -> Option<Self> {
        if has_same_credentials(original, other) {
            return None;
        }
        let only_hash_differs =
            original.quorum_key == other.quorum_key && original.second_factor == other.second_factor;
        if only_hash_differs && Passwords::compare(original, other) == Passwords::Incomparable {
            Some(Self::IncomparablePassword)
        } else {
            Some(Self::OtherCredentials)
        }
    }

    /// Returns the words that precede the advised copies in a warning. A copy replaces the other credentials, which may
    /// be the newer ones, so the operator has to decide.
    fn condition(self, source: usize) -> String {
        match self {
            Self::Missing => String::new(),
            Self::OtherCredentials | Self::IncomparablePassword => {
                format!("; if those on server {source} are right")
            }
        }
    }

    /// Returns the words that follow the names of this many users in a warning, such as `are still missing`.
    fn predicate(self, user_count: usize) -> &'static str {
        match (self, user_count) {
            (Self::Missing, 1) => "is still missing",
            (Self::Missing, _) => "are still missing",
            (Self::OtherCredentials, 1) => "still has other credentials",
            (Self::OtherCredentials, _) => "still have other credentials",
            (Self::IncomparablePassword, _) => "may have other credentials",
        }
    }
}

fn format_users(users: &[Name]) -> String {
    if users.len() > MAX_NAMED_USERS {
        return format!("{} users", users.len());
    }
    users.iter().map(Name::to_string).collect::<Vec<_>>().join(", ")
}

/// Prints a warning such as `bob(CU) is still missing on servers 3,4: syncUser bob 3,4`.
fn warn_of_servers(
    session: &mut Session<'_>,
    subject: &str,
    servers: &[usize],
    condition: &str,
    command_for: impl Fn(&str) -> String,
) {
    let command = command_for(&format_ranges(servers.iter().copied()));
    session.console.warn(&format!("{subject} on {}{condition}: {command}", format_servers(servers)));
}

/// Returns what to say of a changed user on an HSM that is not in the configuration, or `None` if no warning is due.
/// `users` is that HSM's list, or `None` if it has not responded.
fn state_on_unlisted_hsm(
    user: &UserRef,
    users: Option<&[UserRow]>,
    change: UserChange,
) -> Option<&'static str> {
    let Some(users) = users else { return Some("may be missing") };
    if user.find(users).is_none() {
        return Some("is still missing");
    }
    // The console has no login on that HSM, so it cannot compare credentials. But if the destination had outdated
    // credentials, the other HSMs of its cluster probably have them, too.
    (change == UserChange::NewCredentials).then_some("may have other credentials")
}
