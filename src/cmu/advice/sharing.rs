//! Why `shareKey` was rejected. The HSM says only that its input is invalid.

use super::{Asked, Session, replies};
use protocol::key::{DescribeKey, KeyClass, ReadAttributes};
use protocol::user::{ListUsers, UserType};

pub(super) fn obstacle(session: &mut Session<'_>, asked: &Asked<'_>, servers: &[usize]) -> Option<String> {
    let (handle, server) = (asked.key.filter(|_| !asked.sharers.is_empty())?, servers.get(..1)?);
    let attributes = replies(session, server, ReadAttributes { handle }).pop()?;
    let owner = replies(session, server, DescribeKey { handle }).pop()?.owner;
    let users = replies(session, server, ListUsers).pop()?;
    let is_crypto_user = |id| users.iter().any(|user| user.id == id && user.user_type == UserType::Cu);
    Some(if attributes.class == KeyClass::Public {
        format!("Key {handle} is a public key, which every CU can use already; share its private key")
    } else if !attributes.token {
        format!("Key {handle} is a session key; only token keys can be shared")
    } else if asked.sharers.contains(&owner) {
        format!("User {owner} owns key {handle}; name only other CUs")
    } else if let Some(id) = asked.sharers.iter().find(|id| !is_crypto_user(**id)) {
        format!("User {id} is not a CU; listUsers shows the ids")
    } else {
        format!("Share a key with 8 users at most, and unshare it only from those in getKeyInfo {handle}")
    })
}
