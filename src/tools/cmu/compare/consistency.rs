//! Warns when a key is copied to a server on which its users have other credentials.
//!
//! A key's users are its owner and those it is shared with. AWS's guide requires them to have the same credentials on
//! both servers before `syncKey`. If a CO makes the copy, it succeeds even if they do not. The key can then be used on
//! the destination with a password that is no longer valid on the source.

use std::collections::BTreeSet;

use super::inventory::{Inventory, Name};
use super::plan::DestinationPlan;
use super::recent_users::users_of_both;
use crate::tools::advice::Passwords;
use crate::tools::cmu::Session;
use protocol::compare::{KeyFingerprint, PrintKeys};
use protocol::key::KeyHandle;
use protocol::user::UserType;

/// Warns about each user of the plan's keys whose credentials differ, unless the plan copies that user too.
pub(in crate::tools::cmu) fn warn_before_plan(
    session: &mut Session<'_>,
    from: &Inventory,
    to: &Inventory,
    plan: &DestinationPlan,
) {
    let mut users: BTreeSet<_> =
        plan.keys().filter_map(|key| from.keys.get(key.handle)).flat_map(|key| users_of(from, key)).collect();
    // A namesake gets none of these keys.
    for name in plan.users().map(|user| &user.name).chain(&plan.remainder.namesakes) {
        users.remove(name);
    }
    warn_of_other_credentials(session, from, to, users, "a key to copy");
}

/// Warns about each user of a copied key whose credentials differ. This needs a CO's login on both servers, because
/// only a CO can compare credentials.
pub(in crate::tools::cmu) fn warn_after_key_copy(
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

    // The key's users are found by fetching a whole page of up to 4,096 keys. That request is unnecessary in the usual
    // case, in which no CU's credentials differ.
    let is_differing_cu =
        |name: &Name| name.user_type == UserType::Cu && mismatch_verb(&from, &to, name).is_some();
    if !from.users.keys().any(is_differing_cu) {
        return;
    }

    let previous_handle = handle.0.checked_sub(1).map(KeyHandle);
    let page = session.reply_without_fault_count(source, PrintKeys { after: previous_handle });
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
    key_description: &str,
) {
    let source = from.number;
    let destination = to.number;
    for name in users {
        let Some(verb) = mismatch_verb(from, to, name) else { continue };
        session.console.warn(&format!(
            "{name}, who can use {key_description}, {verb} different credentials on server {destination}; if those on server {source} \
             are right: syncUser {name} {destination}"
        ));
    }
}

/// Returns the verb of the warning about a user: "has" if the passwords differ, and "may have" if their hashes cannot
/// be compared. Returns `None` if no warning is due.
fn mismatch_verb(from: &Inventory, to: &Inventory, name: &Name) -> Option<&'static str> {
    Passwords::compare(from.details(name)?, to.details(name)?).mismatch_verb()
}
