//! Warns when a key is copied to a server on which its users have other credentials.
//!
//! AWS's guide requires consistent credentials for `syncKey`. A CO's copy succeeds regardless, and the key can then be used
//! with a password that the source has retired.

use std::collections::BTreeSet;

use super::inventory::{Inventory, Name};
use super::plan::CopyPlan;
use super::recent_users::users_of_both;
use crate::cmu::Session;
use crate::common::Passwords;
use protocol::compare::{KeyFingerprint, PrintKeys};
use protocol::key::KeyHandle;
use protocol::user::UserType;

/// Warns about the users of the keys that a plan copies, unless it copies those users too.
pub(in crate::cmu) fn warn_before_plan(
    session: &mut Session<'_>,
    from: &Inventory,
    to: &Inventory,
    plan: &CopyPlan,
) {
    let mut users: BTreeSet<_> = plan
        .keys
        .iter()
        .filter_map(|(handle, ..)| from.keys.get(*handle))
        .flat_map(|key| users_of(from, key))
        .collect();
    for (_, name, _) in &plan.users {
        users.remove(name);
    }
    warn_of_other_credentials(session, from, to, users, "a key to copy");
}

/// Warns about the users of a key that has been copied. Only a CO can compare credentials.
pub(in crate::cmu) fn warn_after_key_copy(
    session: &mut Session<'_>,
    source: usize,
    destination: usize,
    handle: KeyHandle,
) {
    let is_officer = |number| session.login_type(number) == Some(UserType::Co);
    if !(session.wants_diagnostics() && is_officer(source) && is_officer(destination)) {
        return;
    }
    let Some([from, to]) = users_of_both(session, [source, destination]) else { return };
    // A CO can find a key's users only in a whole page of keys, which most copies can do without.
    if from
        .users
        .keys()
        .all(|name| name.user_type != UserType::Cu || mismatch_verb(&from, &to, name).is_none())
    {
        return;
    }
    let page = session.uncounted_reply(source, PrintKeys { after: handle.0.checked_sub(1).map(KeyHandle) });
    if let Some(key) = page.iter().flat_map(|page| &page.keys).find(|key| key.handle == handle) {
        warn_of_other_credentials(session, &from, &to, users_of(&from, key), &format!("key {handle}"));
    }
}

fn users_of<'a>(inventory: &'a Inventory, key: &KeyFingerprint) -> Vec<&'a Name> {
    inventory.owner(key).into_iter().chain(inventory.shared_with(key)).collect()
}

fn warn_of_other_credentials<'a>(
    session: &mut Session<'_>,
    from: &Inventory,
    to: &Inventory,
    users: impl IntoIterator<Item = &'a Name>,
    key: &str,
) {
    let source = from.number;
    let destination = to.number;
    for name in users {
        let Some(verb) = mismatch_verb(from, to, name) else { continue };
        session.console.warn(&format!(
            "{name}, who can use {key}, {verb} different credentials on server {destination}; if those on server {source} \
             are right: syncUser {name} {destination}"
        ));
    }
}

/// Returns "has" or "may have" for a user whose passwords differ, and `None` for any other user.
fn mismatch_verb(from: &Inventory, to: &Inventory, name: &Name) -> Option<&'static str> {
    Passwords::compare(from.details(name)?, to.details(name)?).mismatch_verb()
}
