//! Turns the users in the option `-u` of `key_mgmt_util` into IDs.
//!
//! Each HSM assigns its own user IDs, so ID 5 may be bob on one HSM and carol on another. Any of the HSMs may create a
//! key, and that HSM decides whom the IDs mean.

use std::collections::BTreeSet;

use super::lookup::ask;
use crate::tools::grammar::is_label;
use crate::ui::sanitize::shown;
use client::cluster::Cluster;
use protocol::user::{ListUsers, UserId, UserRow, UserType};

const SHARE_BY_NAME: &str = "leave out -u, and use shareKey in cloudhsm_mgmt_util";

/// What a command does with its list of users.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum UserList {
    /// The command shares a new key with the users.
    Recipients,
    /// The command only searches for the users' keys.
    Filter,
}

/// Returns a list such as `4,app` with IDs only. Fails if a name has no single ID, or if a key might be shared with a
/// user who was not meant.
pub(super) async fn ids_of(
    cluster: &mut Cluster,
    servers: &[usize],
    list: &str,
    purpose: UserList,
) -> Result<String, String> {
    let users = match ask(cluster, servers, ListUsers).await {
        Ok(lists) => lists.concat(),
        Err(cause) if list.split(',').any(is_label) => {
            return Err(format!("the users cannot be listed: {cause}"));
        }
        // No HSM responds, which the command itself reports in AWS's words.
        Err(_) => Vec::new(),
    };

    let mut ids = Vec::new();
    for word in list.split(',') {
        let id = match word.parse() {
            Ok(id) if !is_label(word) => UserId(id),
            Ok(_) | Err(_) => id_of_name(&users, word)?,
        };
        if purpose == UserList::Recipients {
            check_same_user(&users, id)?;
        }
        ids.push(id.to_string());
    }
    Ok(ids.join(","))
}

/// Returns the ID of a CU. `users` has the users of all HSMs.
fn id_of_name(users: &[UserRow], word: &str) -> Result<UserId, String> {
    let name = word.trim_suffix("(CU)");
    let named =
        users.iter().filter(|user| user.user_type == UserType::Cu && user.name.eq_ignore_ascii_case(name));
    match Vec::from_iter(BTreeSet::from_iter(named.map(|user| user.id)))[..] {
        [id] => Ok(id),
        [] => Err(format!("there is no CU {}; listUsers shows the names", shown(name))),
        _ => Err(format!("{} has different IDs on the HSMs; {SHARE_BY_NAME}", shown(name))),
    }
}

/// Checks that an ID means the same user on all HSMs that have a user with this ID.
fn check_same_user(users: &[UserRow], id: UserId) -> Result<(), String> {
    match two_users_with_id(users.iter(), id) {
        Some([one, other]) => Err(format!(
            "user {id} is {} on one HSM and {} on another; {SHARE_BY_NAME} with the name, or create the key with \
             --share-crypto-users in cloudhsm-cli",
            shown(&one.name),
            shown(&other.name)
        )),
        None => Ok(()),
    }
}

/// Returns two different users who have the same ID. `users` are those of several HSMs.
pub(crate) fn two_users_with_id<'a>(
    users: impl Iterator<Item = &'a UserRow>,
    id: UserId,
) -> Option<[&'a UserRow; 2]> {
    let mut with_id = users.filter(|user| user.id == id);
    let one = with_id.next()?;
    let other = with_id
        .find(|other| other.user_type != one.user_type || !other.name.eq_ignore_ascii_case(&one.name))?;
    Some([one, other])
}
