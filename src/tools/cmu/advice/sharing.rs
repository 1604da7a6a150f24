//! Explains why `shareKey` was rejected, because the HSM reports only that the input is invalid.

use std::collections::BTreeMap;
use std::slice;

use super::copying::copy_users;
use super::steps::on_each;
use super::{FailedCommand, Session};
use crate::tools::cmu::arguments::user_ref::{UserLists, UserRef};
use crate::tools::cmu::compare::format_servers;
use crate::ui::sanitize::shown;
use client::cluster::ServerError;
use protocol::Refusal;
use protocol::key::{DescribeKey, KeyClass, KeyDescription, KeyHandle, ReadAttributes};
use protocol::user::{ListUsers, UserRow, UserType};

const AMBIGUOUS_ID: &str = "An ID means different users on different servers; give the users by name";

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
    let KeyDescription { owner, .. } = session.reply(server, DescribeKey { handle })?;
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
            let lists = UserLists(session.replies_without_fault_count(&session.scope(), ListUsers));
            no_such_crypto_user(session, user, &lists)
        })
    } else {
        format!("Share a key with 8 users at most; getKeyInfo {handle} lists those who have it")
    })
}

/// Names the key whose quorum needs the users of a failed `shareKey`.
pub(super) fn for_needed_user(
    session: &Session<'_>,
    failed: &FailedCommand<'_>,
    servers: &[usize],
) -> Option<String> {
    let handle = failed.key?;
    let owner = &session.server(*servers.first()?)?.login()?.name;
    Some(format!(
        "Key {handle} of {} would have fewer users than its M value; first share it with another CU: shareKey \
         {handle} <user> 1",
        shown(owner)
    ))
}

/// Returns the ways forward after these servers have refused a copy because a key's quorum needs a user whom the source
/// has deleted.
pub(in crate::tools::cmu) fn for_ended_quorum(session: &Session<'_>, destinations: &[usize]) -> String {
    format!(
        "On the destination, the copy would leave too few users for a key's quorum.\n\
         If the key still works on the source, share it there with another CU, and copy it again.\n\
         If the source has abandoned the key, give it up for good on the destination too: {}",
        on_each(session, destinations, &["deleteUser CU <user> -abandonKeys".to_owned()])
    )
}

/// An HSM refuses a whole unshare if one of the users has no share there. This says which servers do share the key
/// with each user, and gives the command that ends those shares.
fn explain_unshare(session: &mut Session<'_>, handle: KeyHandle, users: &[UserRef]) -> Option<String> {
    let scope = session.scope();
    let lists = UserLists(session.replies_without_fault_count(&scope, ListUsers));
    let shares = shares_on(session, &scope, handle);
    let with_key: Vec<usize> = shares.keys().copied().collect();
    if with_key.is_empty() {
        return None;
    }
    let lacks_key = |number: usize| {
        session.tally.latest_failure(number) == Some(&ServerError::Refused(Refusal::InvalidHandle))
    };
    let unknown: Vec<usize> =
        scope.iter().copied().filter(|number| !with_key.contains(number) && !lacks_key(*number)).collect();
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
                no_such_crypto_user(session, user, &lists)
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
        let names = Vec::from_iter(named_holders.iter().map(|holder| holder.name.to_string())).join(",");
        lines.push(format!("To end each share wherever it exists: shareKey {handle} {names} 0 -ifShared"));
    }
    Some(lines.join("\n"))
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

/// Explains that the `lists` have no such CU. A server that has sent no list may still have one.
fn no_such_crypto_user(session: &Session<'_>, user: &UserRef, lists: &UserLists) -> String {
    match lists.format_unanswered(session) {
        Some(servers) => {
            format!("No server that responded lists user {user} as a CU; {servers} could not be asked")
        }
        None => format!("User {user} is not a CU; listUsers shows the IDs"),
    }
}

/// Returns the names of the CUs whom `user` means in the servers' lists. An ID can mean a different CU on each server.
fn crypto_user_names(user: &UserRef, lists: &UserLists) -> Vec<UserRef> {
    let found = lists.0.iter().filter_map(|(_, rows)| user.find(rows));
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
pub(in crate::tools::cmu) fn shares_on(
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
