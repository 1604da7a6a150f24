//! Explains why `shareKey` was rejected, because the HSM reports only that the input is invalid.

use std::collections::BTreeMap;
use std::slice;

use super::copying::copy_users;
use super::{FailedCommand, Session};
use crate::tools::advice::format_needing_keys;
use crate::tools::cmu::arguments::user_ref::{UserLists, UserRef};
use crate::tools::cmu::compare::format_servers;
use crate::ui::sanitize::shown;
use client::cluster::ServerError;
use protocol::Refusal;
use protocol::key::{DescribeKey, KeyClass, KeyDescription, KeyHandle, ReadAttributes};
use protocol::user::{ListKeysNeeding, ListUsers, UserRow, UserType};

const AMBIGUOUS_ID: &str = "An ID means different users on different servers; give the users by name";
const ANSWER_IGNORE: &str = "Answer Ignore for the servers that lack a share\n\
    To script this, put these commands in a file by themselves, and pass --on-refusal ignore --on-error continue";

/// Only a user who has a key on a server can approve there, so an approval in global mode fails if the shares differ.
const APPROVE_SEPARATELY: &str =
    "Before each command, get its approval in server mode, on the servers that have its shares";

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
    let KeyDescription { owner, m_value, .. } = session.reply(server, DescribeKey { handle })?;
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
        explain_unshare(session, handle, m_value, &recipients)?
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

/// Names the keys whose quorum needs the user of a failed `deleteUser`, or the users of a failed `shareKey`.
pub(super) fn for_needed_user(
    session: &mut Session<'_>,
    failed: &FailedCommand<'_>,
    servers: &[usize],
) -> Option<String> {
    let Some((user_type, name)) = failed.type_and_name else {
        let handle = failed.key?;
        let owner = &session.server(*servers.first()?)?.login()?.name;
        return Some(format!(
            "Key {handle} of {} would have fewer users than its M value; first share it with another CU: shareKey \
             {handle} <user> 1",
            shown(owner)
        ));
    };

    let replies = session.replies_without_fault_count(servers, ListKeysNeeding { name: name.to_owned() });
    let keys = format_needing_keys(replies, |handle| handle.to_string());
    Some(format!(
        "Without {}, too few users could approve for {keys}\n\
         Each owner first shares the key with another CU. To give up those approvals for good instead: {} -abandonKeys",
        shown(name),
        failed.line_for_user(user_type, name)
    ))
}

/// An HSM refuses a whole unshare if one of the users has no share there. This says which servers do share the key
/// with each user, and gives the commands that end those shares.
fn explain_unshare(
    session: &mut Session<'_>,
    handle: KeyHandle,
    m_value: u8,
    users: &[UserRef],
) -> Option<String> {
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
        lines.push(advise_unshare(handle, m_value, &named_holders, &answered));
    }
    Some(lines.join("\n"))
}

/// Returns the commands that end the shares of `holders`. `answered` are the servers that have told their shares.
///
/// The commands run in the current mode. The same command in the server mode of two HSMs would be two concurrent
/// changes, after which replication withdraws any other share that only one of those HSMs has.
fn advise_unshare(handle: KeyHandle, m_value: u8, holders: &[&Holder], answered: &[usize]) -> String {
    let has_quorum = m_value > 1;
    let groups = names_with_same_servers(holders);
    let commands = groups.iter().map(|names| format!("shareKey {handle} {} 0", names.join(",")));
    let steps = Vec::from_iter(commands).join(", then ");

    let mut lines = vec![format!("A server refuses to end a share that it lacks, so enter: {steps}")];
    let needs_ignore = holders.iter().any(|holder| holder.servers != answered);
    if needs_ignore {
        if has_quorum {
            lines.push(APPROVE_SEPARATELY.to_owned());
        }
        lines.push(ANSWER_IGNORE.to_owned());
    }
    lines.join("\n")
}

/// Returns one group of names for all users whose shares are on the same servers. If bob's share is on servers 0 and 1,
/// and carol's on server 0, the groups are `carol` and `bob`. So one command ends a user's share on all servers.
fn names_with_same_servers(holders: &[&Holder]) -> Vec<Vec<String>> {
    let mut groups: BTreeMap<&[usize], Vec<String>> = BTreeMap::new();
    for Holder { name, servers } in holders {
        groups.entry(servers).or_default().push(name.to_string());
    }
    groups.into_values().collect()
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
