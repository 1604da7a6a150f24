//! Finds out whether the destination of `syncKey` or `syncUser` still differs from the source after the copy.
//! For `syncUser` and `syncHSM`, it also names a copy's other ID, and says how to keep the second factor of a CO who
//! stays locked.

use std::collections::BTreeSet;
use std::fmt::Display;

use super::recent_users::users_of_both;
use super::{DestinationPlan, Inventories, Name};
use crate::tools::advice::{
    SECOND_FACTOR_OPTION, WHO_SIGNS, explain_remaining_differences, remaining_differences, stays_locked,
};
use crate::tools::cmu::{Session, Stop};
use protocol::amendment::InspectKey;
use protocol::key::KeyHandle;
use protocol::masked::InsertOutcome;
use protocol::user::{UserId, UserType};

/// Fails if a key's copy differs from the original in its attributes or its M value, the number of approvals that its
/// use requires.
pub(in crate::tools::cmu) fn check_copied_key(
    session: &mut Session<'_>,
    source: usize,
    destination: usize,
    handle: KeyHandle,
    inserted: &InsertOutcome<KeyHandle>,
) -> Result<(), Stop> {
    let Some(copier) = session.login_type(destination) else { return Ok(()) };
    // The destination may keep some of its own values if a CU makes the copy, or if the copy replaces another version.
    // Any other copy equals the original, so the round trip that inspects both keys is skipped.
    let may_differ = copier == UserType::Cu || matches!(inserted, InsertOutcome::Replaced(_));
    if !may_differ {
        return Ok(());
    }

    let inspect = InspectKey { handle };
    let responses =
        session.without_fault_count(async |cluster| cluster.read(&[source, destination], inspect).await);
    let Ok([Ok(original), Ok(copy)]) = <[_; 2]>::try_from(responses.unwrap_or_default()) else {
        return Ok(());
    };
    let original = original.into_parts();
    let copy = copy.into_parts();
    let Some(differences) = remaining_differences(&original, &copy) else { return Ok(()) };

    let source = format!("server {source}");
    let mut lines =
        vec![format!("Key {handle} on server {destination} still differs from {source}: {differences}")];
    lines.extend(explain_remaining_differences(&original, &copy, copier, &source));
    session.console.warn(&lines.join("\n"));
    Err(still_different(session))
}

/// Fails if a user is locked out on the destination but not on the source, and the copy has left that so. This happens
/// if the credentials are identical, because the destination then changes nothing. `id` is the user's ID on the source.
pub(in crate::tools::cmu) fn check_copied_user(
    session: &mut Session<'_>,
    source: usize,
    destination: usize,
    id: UserId,
    inserted: &InsertOutcome<UserId>,
) -> Result<(), Stop> {
    // A user who was created or replaced is not locked.
    if !matches!(inserted, InsertOutcome::Equal(_)) {
        return Ok(());
    }

    let Some([from, to]) = users_of_both(session, [source, destination]) else { return Ok(()) };
    let Some(name) = from.name(id) else { return Ok(()) };
    if let (Some(original), Some(copy)) = (from.details(name), to.details(name))
        && stays_locked(original, copy)
    {
        session.console.warn(&format!(
            "{name} is still locked on server {destination}, because an identical copy changes nothing; unlock the user \
             with changePswd"
        ));
        if to.is_co_with_second_factor(name) {
            warn_of_second_factor(session, name);
        }
        return Err(still_different(session));
    }
    Ok(())
}

fn still_different(session: &mut Session<'_>) -> Stop {
    session.tally.note_differences();
    Stop::Different
}

/// Names the ID of a user's copy, which is not the original's, because scripts share keys by ID.
pub(in crate::tools::cmu) fn warn_of_other_id(
    session: &mut Session<'_>,
    user: &impl Display,
    original_id: UserId,
    (destination, id): (usize, UserId),
) {
    session.console.warn(&format!(
        "The copy of user {user} has ID {id} on server {destination}, instead of ID {original_id}."
    ));
}

/// Warns if users whom the plans have copied have other IDs on a destination. `inventories` are from after the copies.
/// A single gap in the source's IDs can shift those of a thousand copies, so only the first user is named.
pub(in crate::tools::cmu) fn warn_of_renumbered_users(
    session: &mut Session<'_>,
    inventories: &Inventories,
    plans: &[DestinationPlan],
    has_failed: impl Fn(usize, &Name) -> bool,
) {
    for plan in plans {
        let Some(to) = inventories.of(plan.destination) else { continue };
        let copies = plan.users().filter(|user| !has_failed(plan.destination, &user.name));
        let copies = copies.filter_map(|user| Some((&user.name, user.id, to.users.get(&user.name)?.id)));
        let mut renumbered = copies.filter(|(_, original_id, id)| id != original_id);
        if let Some((name, original_id, id)) = renumbered.next() {
            warn_of_other_id(session, name, original_id, (plan.destination, id));
        }
        if renumbered.next().is_some() {
            session.console.warn("The IDs of other copied users differ, too; listUsers shows them.");
        }
    }
}

/// A plan skips a user who stays locked on the destination, and advises `changePswd`. This function completes that
/// advice for each such CO who has a second factor.
pub(in crate::tools::cmu) fn warn_of_locked_cos(
    session: &mut Session<'_>,
    inventories: &Inventories,
    source: usize,
    plans: &[DestinationPlan],
) {
    let Some(from) = inventories.of(source) else { return };
    let mut locked = BTreeSet::new();
    for plan in plans {
        let Some(to) = inventories.of(plan.destination) else { continue };
        for name in to.users.keys().filter(|name| to.is_co_with_second_factor(name)) {
            if let (Some(original), Some(copy)) = (from.details(name), to.details(name))
                && stays_locked(original, copy)
                && plan.skips_user(name)
            {
                locked.insert(name);
            }
        }
    }

    for name in locked {
        warn_of_second_factor(session, name);
    }
}

fn warn_of_second_factor(session: &mut Session<'_>, name: &Name) {
    session.console.warn(&format!("To unlock {name}, add {SECOND_FACTOR_OPTION} to changePswd. {WHO_SIGNS}"));
}
