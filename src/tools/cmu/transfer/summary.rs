//! What `syncHSM` reports about each destination: the plan, the copies that were made, and the final comparison.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::{ObjectCounts, TransferResult};
use crate::tools::cmu::Session;
use crate::tools::cmu::compare::{CopyPlan, Items, Name, Selection, SkipReason, Skipped};
use crate::ui::plural::counted;

/// Prints what will and will not be copied to each server.
pub(in crate::tools::cmu) fn print_plans(session: &mut Session<'_>, plans: &[CopyPlan]) {
    let mut text = String::new();
    for plan in plans {
        let server_name = session.server(plan.destination).map(ToString::to_string).unwrap_or_default();
        let counts = ObjectCounts { users: plan.users.len(), keys: plan.keys.len() };
        let bytes: u64 = plan.keys.iter().map(|(.., size)| u64::from(*size)).sum();
        let items = match (plan.is_empty(), plan.keys.is_empty()) {
            (true, _) => "nothing to copy".to_owned(),
            (false, true) => format!("{} to copy", format_counts(counts)),
            (false, false) => {
                format!("{} to copy, at most {} kB of keys", format_counts(counts), bytes.div_ceil(1000))
            }
        };
        text.push_str(&format!("{server_name}: {items}\n"));
        for Skipped { items, reason } in &plan.skipped {
            text.push_str(&format!("{server_name}: not copied: {}: {reason}\n", items.text()));
        }
    }
    session.console.print(&text);
}

fn format_counts(ObjectCounts { users, keys }: ObjectCounts) -> String {
    format!("{} and {}", counted(users, "user"), counted(keys, "key"))
}

/// Formats the successful and failed copies to one destination.
pub(in crate::tools::cmu) fn describe_result(session: &Session<'_>, result: &TransferResult) -> String {
    let server_name = session.server(result.destination).map(ToString::to_string).unwrap_or_default();
    let mut text = format!("{server_name}: {} copied\n", format_counts(result.copied));

    let mut failed_by_reason: BTreeMap<&str, (Vec<Name>, Vec<_>)> = BTreeMap::new();
    for (name, reason) in &result.failed_users {
        let (users, _) = failed_by_reason.entry(reason).or_default();
        users.push(name.clone());
    }
    for (handle, reason) in &result.failed_keys {
        let (_, keys) = failed_by_reason.entry(reason).or_default();
        keys.push(*handle);
    }
    for (reason, (users, keys)) in failed_by_reason {
        for items in [Items::Users(users), Items::Keys(keys)].into_iter().filter(|items| items.len() > 0) {
            text.push_str(&format!("{server_name}: failed: {}: {reason}\n", items.text()));
        }
    }

    if let Some(failure) = &result.lost {
        text.push_str(&format!("{server_name}: {failure}\n"));
    }
    if result.unfinished() > 0 {
        text.push_str(&format!("{server_name}: {} not copied or in doubt\n", result.unfinished()));
    }
    text
}

/// Formats the line that says whether a destination now matches the source. `remaining` is the plan from the comparison
/// after the copies, or `None` if the destination could not be compared.
pub(in crate::tools::cmu) fn format_verdict(
    server_name: &str,
    source: usize,
    selection: &Selection,
    remaining: Option<&CopyPlan>,
) -> String {
    let items = match selection {
        Selection::Everything => "users and keys".to_owned(),
        Selection::Users => "users".to_owned(),
        Selection::Keys => "keys".to_owned(),
        Selection::KeysOf(name) => format!("keys of {name}"),
    };
    match remaining {
        None => format!("Not compared afterwards: {server_name}\n"),
        Some(remaining) if remaining.is_fulfilled() => {
            format!("Compared: {server_name} has the {items} of server {source}\n")
        }
        Some(remaining) => {
            // What only the destination has is no difference here, because `syncHSM` deletes nothing.
            let conflicts =
                remaining.skipped.iter().filter(|skipped| skipped.reason != SkipReason::OnlyOnDestination);
            let conflicts: usize = conflicts.map(|skipped| skipped.items.len()).sum();
            let count = remaining.users.len().saturating_add(remaining.keys.len()).saturating_add(conflicts);
            format!("Compared: {server_name} differs from server {source} in {count} of the {items}\n")
        }
    }
}

/// Returns a destination's `data` for `--output json`. `remaining` is as for [`format_verdict`].
pub(in crate::tools::cmu) fn json_data(result: &TransferResult, remaining: Option<&CopyPlan>) -> Value {
    let users = result.failed_users.iter().map(|(name, reason)| name.row(reason));
    let keys =
        result.failed_keys.iter().map(|(handle, reason)| json!({ "key_handle": handle.0, "text": reason }));
    let skipped = remaining.map(|remaining| remaining.skipped.as_slice()).unwrap_or_default();
    json!({
        "copied_users": result.copied.users,
        "copied_keys": result.copied.keys,
        "equal": result.equal,
        "bytes": result.bytes,
        "failed": users.chain(keys).collect::<Vec<_>>(),
        "left": skipped.iter().flat_map(Skipped::rows).collect::<Vec<_>>(),
        "alike": remaining.is_some_and(CopyPlan::is_fulfilled),
    })
}
