//! Explains why `shareKey` was rejected, because the HSM reports only that the input is invalid.

use super::copying::copy_users;
use super::{FailedCommand, Session};
use crate::cmu::arguments::user_ref::UserRef;
use protocol::key::{DescribeKey, KeyClass, ReadAttributes};
use protocol::user::{ListUsers, UserType};

/// Returns the reason why the failed command's key cannot be shared with the users that the command names. The first of
/// `servers` is asked about the key and the users. Returns `None` for other commands, which do not name both a key and
/// users, or if one of those requests fails.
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
    } else if let Some(user) = recipients.iter().find(|user| !is_crypto_user(user)) {
        // A user whom this server lacks may exist on another server, and can then be copied from there.
        let is_missing = user.find(&users).is_none();
        let copy_steps =
            if is_missing { copy_users(session, failed, std::slice::from_ref(user), servers) } else { None };
        copy_steps.unwrap_or_else(|| format!("User {user} is not a CU; listUsers shows the IDs"))
    } else {
        format!("Share a key with 8 users at most, and unshare it only from those in getKeyInfo {handle}")
    })
}
