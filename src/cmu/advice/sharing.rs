//! Explains why `shareKey` was rejected, because the HSM reports only that the input is invalid.

use std::collections::BTreeMap;
use std::slice;

use super::copying::copy_users;
use super::{FailedCommand, Session};
use crate::cmu::arguments::user_ref::UserRef;
use crate::cmu::compare::format_servers;
use client::cluster::ServerError;
use protocol::Refusal;
use protocol::key::{DescribeKey, KeyClass, KeyHandle, ReadAttributes};
use protocol::user::{ListUsers, UserRow, UserType};

const AMBIGUOUS_ID: &str = "An ID means different users on different servers; give the users by name";
const ANSWER_IGNORE: &str = "Answer Ignore for the servers that lack a share\n\
    In a script, run these commands by themselves, with --on-refusal ignore --on-error continue";

/// Returns the reason why the failed command's key cannot be shared with the users that the command names, or
/// unshared from them. The first of `servers` is asked about the key and the users. Returns `None` for other commands,
/// which do not name both a key and users, or if one of those requests fails.
pub(super) fn diagnose(
    session: &mut Session<'_>,
    failed: &FailedCommand<'_>,
    servers: &[usize],
) -> Option<String> {
    if failed.user_refs.is_empty() {
        return None;
    }
    let handle = failed.key?;
    let server = *servers.first()?;
    let attributes = session.reply(server, ReadAttributes { handle })?;
    let owner = session.reply(server, DescribeKey { handle })?.owner;
    let users = session.reply(server, ListUsers)?;
    let recipients: Vec<_> =
        failed.user_refs.iter().map(|user| user.clone().or_of_type(UserType::Cu)).collect();
    let is_crypto_user =
        |user: &UserRef| user.find(&users).is_some_and(|user| user.user_type == UserType::Cu);
    Some(if attributes.class == KeyClass::Public {
        format!("Key {handle} is a public key, which every CU can use already; share its private key")
    } else if !attributes.token {
        format!("Key {handle} is a session key; only token keys can be shared")
    } else if let Some(user) = recipients.iter().find(|user| user.id_in(&users) == owner) {
        format!("User {user} owns key {handle}; name only other CUs")
    } else if failed.is_unshare {
        explain_unshare(session, handle, &recipients)?
    } else if let Some(user) = recipients.iter().find(|user| !is_crypto_user(user)) {
        // A user whom this server lacks may exist on another server, and can then be copied from there.
        let is_missing = user.find(&users).is_none();
        let copy_steps =
            if is_missing { copy_users(session, failed, slice::from_ref(user), servers) } else { None };
        copy_steps.unwrap_or_else(|| {
            let scope = session.scope();
            no_such_crypto_user(user, &scope, &session.replies_without_fault_count(&scope, ListUsers))
        })
    } else {
        format!("Share a key with 8 users at most; getKeyInfo {handle} lists those who have it")
    })
}

/// An HSM refuses a whole unshare if one of the users has no share there. This says which servers do share the key
/// with each user, and gives the commands that end those shares.
fn explain_unshare(session: &mut Session<'_>, handle: KeyHandle, users: &[UserRef]) -> Option<String> {
    let scope = session.scope();
    let lists = session.replies_without_fault_count(&scope, ListUsers);
    let shares = shares_on(session, &scope, handle);
    let with_key: Vec<usize> = shares.keys().copied().collect();
    if with_key.is_empty() {
        return None;
    }
    let lacks_key = |number: usize| {
        session.tally.latest_failure(number) == Some(&ServerError::Refused(Refusal::InvalidHandle))
    };
    let (answered, unknown): (Vec<usize>, Vec<usize>) =
        scope.iter().partition(|number| with_key.contains(number) || lacks_key(**number));
    let is_everywhere = with_key == session.cluster.server_numbers();
    let where_checked = if is_everywhere { "any server".to_owned() } else { format_servers(&with_key) };
    let holders = holders(&shares);
    let describe = |Holder { name, servers }: &Holder| {
        format!("Key {handle} is shared with user {name} on {}", format_servers(servers))
    };

    let mut lines = Vec::new();
    let mut named_holders = Vec::new();
    for user in users {
        let names = crypto_user_names(user, &lists);
        let [name] = names.as_slice() else {
            lines.push(if names.is_empty() {
                no_such_crypto_user(user, &scope, &lists)
            } else {
                AMBIGUOUS_ID.to_owned()
            });
            continue;
        };
        let Some(holder) = holders.get(&name.to_string().to_ascii_lowercase()) else {
            lines.push(format!("Key {handle} is not shared with user {name} on {where_checked}"));
            continue;
        };
        if !named_holders.contains(&holder) {
            named_holders.push(holder);
            lines.push(describe(holder));
        }
    }

    if holders.is_empty() {
        lines.push(format!("On {}, the key is shared with nobody", format_servers(&with_key)));
    } else if named_holders.is_empty() {
        // The operator may have meant another user.
        lines.extend(holders.values().map(describe));
    }
    if !unknown.is_empty() {
        let servers = format_servers(&unknown);
        lines.push(format!("The key may be shared on {servers}, which could not be asked"));
    }
    if !named_holders.is_empty() {
        lines.push(advise_unshare(handle, &named_holders, &answered));
    }
    Some(lines.join("\n"))
}

/// Returns the commands that end the shares of `holders`. `answered` are the servers that have told their shares.
///
/// Users whose shares are on the same servers get one command together. If the key has a quorum, each command needs an
/// approval, and after the first command too few users may be left to give one.
///
/// The commands run in the current mode. The same command in the server mode of two HSMs would be two concurrent
/// changes, after which replication withdraws any other share that only one of those HSMs has.
fn advise_unshare(handle: KeyHandle, holders: &[&Holder], answered: &[usize]) -> String {
    let mut names_by_servers: BTreeMap<&[usize], Vec<String>> = BTreeMap::new();
    for Holder { name, servers } in holders {
        names_by_servers.entry(servers).or_default().push(name.to_string());
    }

    let commands = names_by_servers.values().map(|names| format!("shareKey {handle} {} 0", names.join(",")));
    let steps = Vec::from_iter(commands).join(", then ");
    let advice = format!("A server refuses to end a share that it lacks, so enter: {steps}");
    let needs_ignore = holders.iter().any(|holder| holder.servers != answered);
    if needs_ignore { format!("{advice}\n{ANSWER_IGNORE}") } else { advice }
}

/// A user with whom a key is shared.
#[derive(PartialEq)]
struct Holder {
    name: UserRef,
    /// The servers that have the share.
    servers: Vec<usize>,
}

/// Returns the users in the result of [`shares_on`], by their names in lower case. Two servers may have one user's name
/// in different letter cases.
fn holders(shares: &BTreeMap<usize, Vec<UserRow>>) -> BTreeMap<String, Holder> {
    let mut holders = BTreeMap::new();
    for (number, rows) in shares {
        for name in rows.iter().map(crypto_user_name) {
            let lower_case = name.to_string().to_ascii_lowercase();
            holders.entry(lower_case).or_insert(Holder { name, servers: Vec::new() }).servers.push(*number);
        }
    }
    holders
}

/// Explains that the servers' `lists` of users have no such CU. A server of `scope` that has sent no list may have one.
fn no_such_crypto_user(user: &UserRef, scope: &[usize], lists: &[(usize, Vec<UserRow>)]) -> String {
    let has_list = |number: &usize| lists.iter().any(|(listed, _)| listed == number);
    let unknown: Vec<usize> = scope.iter().copied().filter(|number| !has_list(number)).collect();
    if unknown.is_empty() {
        format!("User {user} is not a CU; listUsers shows the IDs")
    } else {
        format!("User {user} can be a CU only on {}, which could not be asked", format_servers(&unknown))
    }
}

/// Returns the names of the CUs whom `user` means in the servers' lists. An ID can mean a different CU on each server.
fn crypto_user_names(user: &UserRef, lists: &[(usize, Vec<UserRow>)]) -> Vec<UserRef> {
    let found = lists.iter().filter_map(|(_, rows)| user.find(rows));
    let mut found: Vec<&UserRow> = found.filter(|row| row.user_type == UserType::Cu).collect();
    found.dedup_by(|one, other| one.name.eq_ignore_ascii_case(&other.name));
    found.into_iter().map(crypto_user_name).collect()
}

/// Returns how to name a CU in `shareKey`. That command looks for a name only among the CUs, so a CO with the same name
/// need not be told apart.
fn crypto_user_name(row: &UserRow) -> UserRef {
    UserRef::naming(row, slice::from_ref(row))
}

/// Returns, for each of `servers` that describes the key, the users with whom that server shares the key.
pub(in crate::cmu) fn shares_on(
    session: &mut Session<'_>,
    servers: &[usize],
    handle: KeyHandle,
) -> BTreeMap<usize, Vec<UserRow>> {
    let keys = BTreeMap::from_iter(session.replies_without_fault_count(servers, DescribeKey { handle }));
    let with_key: Vec<usize> = keys.keys().copied().collect();

    let mut shares = BTreeMap::from_iter(session.replies_without_fault_count(&with_key, ListUsers));
    for (number, rows) in &mut shares {
        rows.retain(|row| keys.get(number).is_some_and(|key| key.shared_with.contains(&row.id)));
    }
    shares
}
