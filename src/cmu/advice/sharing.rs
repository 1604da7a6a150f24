//! Explains why `shareKey` was rejected, because the HSM reports only that the input is invalid.

use std::collections::{BTreeMap, BTreeSet};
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
const ANSWER_IGNORE: &str = "Answer Ignore for the servers that lack the share, or pass --on-refusal ignore";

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
        copy_steps.unwrap_or_else(|| not_a_crypto_user(user))
    } else {
        format!("Share a key with 8 users at most; getKeyInfo {handle} lists those who have it")
    })
}

/// An HSM refuses a whole unshare if one of the users has no share there. This says which servers do share the key
/// with each user, and gives a command for each user who has a share.
///
/// The commands run in the current mode. The same command in the server mode of two HSMs would be two concurrent
/// changes, after which replication withdraws any other share that only one of those HSMs has.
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
        scope.into_iter().partition(|number| with_key.contains(number) || lacks_key(*number));
    let is_everywhere = with_key == session.cluster.server_numbers();
    let where_checked = if is_everywhere { "any server".to_owned() } else { format_servers(&with_key) };

    let mut lines = Vec::new();
    let mut commands = Vec::new();
    let mut needs_ignore = false;
    for user in users {
        let names = crypto_user_names(user, &lists);
        let [name] = names.as_slice() else {
            lines.push(if names.is_empty() { not_a_crypto_user(user) } else { AMBIGUOUS_ID.to_owned() });
            continue;
        };
        let with_share = shares.iter().filter(|(_, rows)| name.find(rows).is_some());
        let with_share: Vec<usize> = with_share.map(|(number, _)| *number).collect();
        let command = format!("shareKey {handle} {name} 0");
        if with_share.is_empty() {
            lines.push(format!("Key {handle} is not shared with user {name} on {where_checked}"));
        } else if !commands.contains(&command) {
            lines.push(format!("Key {handle} is shared with user {name} on {}", format_servers(&with_share)));
            commands.push(command);
            needs_ignore = needs_ignore || with_share != answered;
        }
    }

    if !unknown.is_empty() {
        let servers = format_servers(&unknown);
        lines.push(format!("The key may be shared on {servers}, which could not be asked"));
    }
    if commands.is_empty() {
        let holders = BTreeSet::from_iter(shares.values().flatten().map(|row| row.name.as_str()));
        let holders =
            if holders.is_empty() { "nobody".to_owned() } else { Vec::from_iter(holders).join(", ") };
        lines.push(format!("On {}, the key is shared with {holders}", format_servers(&with_key)));
    } else {
        let steps = commands.join(", then ");
        lines.push(format!("A server refuses to end a share that it lacks, so enter: {steps}"));
    }
    if needs_ignore {
        lines.push(ANSWER_IGNORE.to_owned());
    }
    Some(lines.join("\n"))
}

fn not_a_crypto_user(user: &UserRef) -> String {
    format!("User {user} is not a CU; listUsers shows the IDs")
}

/// Returns the names of the CUs whom `user` means in the servers' lists. An ID can mean a different CU on each server.
fn crypto_user_names(user: &UserRef, lists: &[(usize, Vec<UserRow>)]) -> Vec<UserRef> {
    let found = lists.iter().filter_map(|(_, rows)| user.find(rows));
    let mut found: Vec<&UserRow> = found.filter(|row| row.user_type == UserType::Cu).collect();
    found.dedup_by(|one, other| one.name.eq_ignore_ascii_case(&other.name));
    // `shareKey` looks for a name only among the CUs, so a CO with the same name need not be told apart.
    found.into_iter().map(|row| UserRef::naming(row, slice::from_ref(row))).collect()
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
