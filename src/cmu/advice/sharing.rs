//! Explains why `shareKey` was rejected, because the HSM reports only that the input is invalid.

use std::collections::BTreeMap;

use super::copying::copy_users;
use super::steps::Steps;
use super::{FailedCommand, Session};
use crate::cmu::arguments::user_ref::UserRef;
use crate::cmu::compare::format_servers;
use client::cluster::ServerError;
use protocol::Refusal;
use protocol::key::{DescribeKey, KeyClass, KeyHandle, ReadAttributes};
use protocol::user::{ListUsers, UserRow, UserType};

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
        explain_unshare(session, handle, &failed.user_refs)?
    } else if let Some(user) = recipients.iter().find(|user| !is_crypto_user(user)) {
        // A user whom this server lacks may exist on another server, and can then be copied from there.
        let is_missing = user.find(&users).is_none();
        let copy_steps =
            if is_missing { copy_users(session, failed, std::slice::from_ref(user), servers) } else { None };
        copy_steps.unwrap_or_else(|| format!("User {user} is not a CU; listUsers shows the IDs"))
    } else {
        format!("Share a key with 8 users at most; getKeyInfo {handle} lists those who have it")
    })
}

/// An HSM refuses to end a share that it does not have. This says which servers do share the key with each user, and
/// gives the commands that end those shares.
fn explain_unshare(session: &mut Session<'_>, handle: KeyHandle, users: &[UserRef]) -> Option<String> {
    let scope = session.scope();
    let lists = session.replies_without_fault_count(&scope, ListUsers);
    let Some(users) = users.iter().map(|user| by_name(user, &lists)).collect::<Option<Vec<_>>>() else {
        return Some("An ID means different users on different servers; give the users by name".to_owned());
    };
    let mut holders = holders_on(session, &scope, handle, &users);
    let with_key: Vec<usize> = holders.keys().copied().collect();
    if with_key.is_empty() {
        return None;
    }
    let checked_servers = if with_key == session.cluster.server_numbers() {
        "any server".to_owned()
    } else {
        format_servers(&with_key)
    };
    holders.retain(|_, users| !users.is_empty());

    let mut lines = Vec::new();
    for user in &users {
        let with_share = holders.iter().filter(|(_, users)| users.contains(user)).map(|(number, _)| *number);
        lines.push(match with_share.collect::<Vec<_>>().as_slice() {
            [] => format!("Key {handle} is not shared with user {user} on {checked_servers}"),
            servers => format!("Key {handle} is shared with user {user} on {}", format_servers(servers)),
        });
    }
    let lacks_key = |number: usize| {
        session.tally.latest_failure(number) == Some(&ServerError::Refused(Refusal::InvalidHandle))
    };
    let unknown: Vec<usize> =
        scope.into_iter().filter(|number| !with_key.contains(number) && !lacks_key(*number)).collect();
    if !unknown.is_empty() {
        lines
            .push(format!("The key may be shared on {}, which could not be asked", format_servers(&unknown)));
    } else if holders.is_empty() {
        lines.push("No share is left to end there".to_owned());
    }
    if !holders.is_empty() {
        let mut steps = Steps::new(session);
        for (number, users) in holders {
            let users: Vec<String> = users.iter().map(ToString::to_string).collect();
            steps = steps.on_server(number, format!("shareKey {handle} {} 0", users.join(",")));
        }
        lines.push(format!("A server refuses to end a share that it lacks, so enter: {}", steps.text()));
    }
    Some(lines.join("\n"))
}

/// Replaces an ID by its user's name, because that user may have another ID on some server. Returns `None` if the ID
/// means different users in the servers' lists.
fn by_name(user: &UserRef, lists: &[(usize, Vec<UserRow>)]) -> Option<UserRef> {
    let UserRef::Id(_) = user else { return Some(user.clone()) };
    let mut matches = lists.iter().filter_map(|(_, rows)| Some((user.find(rows)?, rows)));
    // If no server has a user with this ID, the ID stays.
    let Some((first, its_list)) = matches.next() else { return Some(user.clone()) };
    let is_same_everywhere = matches.all(|(row, _)| row.name.eq_ignore_ascii_case(&first.name));
    is_same_everywhere.then(|| UserRef::naming(first, its_list))
}

/// Returns, for each of `servers` that describes the key, those of `users` with whom that server shares the key.
pub(in crate::cmu) fn holders_on(
    session: &mut Session<'_>,
    servers: &[usize],
    handle: KeyHandle,
    users: &[UserRef],
) -> BTreeMap<usize, Vec<UserRef>> {
    let keys = BTreeMap::from_iter(session.replies_without_fault_count(servers, DescribeKey { handle }));
    let with_key: Vec<usize> = keys.keys().copied().collect();

    let mut holders = BTreeMap::new();
    for (number, rows) in session.replies_without_fault_count(&with_key, ListUsers) {
        let Some(key) = keys.get(&number) else { continue };
        let has_share = |user: &&UserRef| {
            key.shared_with.contains(&(*user).clone().or_of_type(UserType::Cu).id_in(&rows))
        };
        holders.insert(number, users.iter().filter(has_share).cloned().collect());
    }
    holders
}
