//! What `syncHSM` reports about each destination: the plan, the copies that were made, and the final comparison.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::{CertificateResults, Deletions, ObjectCounts, TransferResult};
use crate::tools::cmu::Session;
use crate::tools::cmu::compare::{
    Deleting, DestinationPlan, Items, Name, Selection, SkipReason, Skipped, format_servers,
};
use crate::ui::plural::counted;
use protocol::key::KeyHandle;

/// Prints what will and will not be copied to each server, and deleted there.
pub(in crate::tools::cmu) fn print_plans(session: &mut Session<'_>, plans: &[DestinationPlan]) {
    let mut text = String::new();
    for plan in plans {
        let server_name = session.server(plan.destination).map(ToString::to_string).unwrap_or_default();
        let counts = ObjectCounts { users: plan.users().count(), keys: plan.keys().count() };
        let bytes: u64 = plan.keys().map(|key| u64::from(key.size)).sum();
        let certificates = plan.certificates().filter(|change| !change.is_removal()).count();
        let items = match (!plan.has_copies(), counts.keys == 0) {
            (true, _) if certificates > 0 => "no user or key to copy".to_owned(),
            (true, _) => "nothing to copy".to_owned(),
            (false, true) => format!("{} to copy", format_counts(counts)),
            (false, false) => {
                format!("{} to copy, at most {} kB of keys", format_counts(counts), bytes.div_ceil(1000))
            }
        };
        text.push_str(&format!("{server_name}: {items}\n"));
        if certificates > 0 {
            text.push_str(&format!("{server_name}: {} to copy\n", counted(certificates, "certificate")));
        }
        for items in plan.deletions() {
            text.push_str(&format!("{server_name}: to delete: {}\n", items.text()));
        }
    }

    for line in findings(session, plans, |_| true, Items::text) {
        text.push_str(&format!("{line}\n"));
    }
    let text = session.console.audience().folded(text);
    session.console.print(&text);
}

/// Returns a line for each selected reason why the plans leave objects alone. What holds for several servers is said once.
pub(in crate::tools::cmu) fn findings(
    session: &Session<'_>,
    plans: &[DestinationPlan],
    is_selected: fn(&SkipReason) -> bool,
    format_items: fn(&Items) -> String,
) -> Vec<String> {
    let mut lines = Vec::new();
    let mut said: Vec<&Skipped> = Vec::new();
    for skipped @ Skipped { items, reason } in plans.iter().flat_map(|plan| plan.skipped) {
        if said.contains(&skipped) || !is_selected(reason) {
            continue;
        }
        said.push(skipped);
        let concerned = plans.iter().filter(|plan| plan.skipped.contains(skipped));
        let servers = match Vec::from_iter(concerned.map(|plan| plan.destination)).as_slice() {
            [number] => session.server(*number).map(ToString::to_string).unwrap_or_default(),
            numbers => format_servers(numbers),
        };
        let verb = match reason {
            SkipReason::NotDeleted(_) => "deleted",
            SkipReason::Kept(_) => "changed",
            SkipReason::BesideRival(_) | SkipReason::UsedByNamesake(_) => "repaired",
            SkipReason::OnlyOnDestination
            | SkipReason::DeletedOnSource
            | SkipReason::HeldBack(_)
            | SkipReason::Conflict(_) => "copied",
        };
        lines.push(format!("{servers}: not {verb}: {}: {reason}", format_items(items)));
    }
    lines
}

fn format_counts(ObjectCounts { users, keys }: ObjectCounts) -> String {
    format!("{} and {}", counted(users, "user"), counted(keys, "key"))
}

/// Formats the successful and failed copies to one destination.
pub(in crate::tools::cmu) fn describe_result(session: &Session<'_>, result: &TransferResult) -> String {
    let server_name = session.server(result.destination).map(ToString::to_string).unwrap_or_default();
    let mut text = format!("{server_name}: {} copied\n", format_counts(result.copied));
    text += &failed_copies(&server_name, result);
    if let Some(deletions) = &result.deletions {
        text += &format!("{server_name}: {} deleted\n", format_counts(deletions.deleted));
        text += &failed_deletions(&server_name, deletions);
    }

    let CertificateResults { copied, removed, .. } = &result.certificates;
    for (count, verb) in
        [(*copied, "copied"), (*removed, "deleted")].into_iter().filter(|(count, _)| *count > 0)
    {
        text += &format!("{server_name}: {} {verb}\n", counted(count, "certificate"));
    }
    text += &failed_certificate(&server_name, &result.certificates);

    if let Some(failure) = &result.lost {
        text.push_str(&format!("{server_name}: {failure}\n"));
    }
    if result.unfinished() > 0 {
        text.push_str(&format!("{server_name}: {} not copied or in doubt\n", result.unfinished()));
    }
    text
}

/// Returns a line for each reason why a copy or a deletion has failed on one destination.
pub(in crate::tools::cmu) fn failures(session: &Session<'_>, result: &TransferResult) -> Vec<String> {
    let server_name = session.server(result.destination).map(ToString::to_string).unwrap_or_default();
    let deletions = result.deletions.as_ref();
    let text = failed_copies(&server_name, result)
        + &deletions.map_or_default(|deletions| failed_deletions(&server_name, deletions))
        + &failed_certificate(&server_name, &result.certificates);
    text.lines().map(str::to_owned).collect()
}

fn failed_copies(server_name: &str, result: &TransferResult) -> String {
    failure_lines(&format!("{server_name}: failed"), &result.failed_users, &result.failed_keys)
}

fn failed_deletions(server_name: &str, deletions: &Deletions) -> String {
    failure_lines(&format!("{server_name}: not deleted"), &deletions.failed_users, &deletions.failed_keys)
}

fn failed_certificate(server_name: &str, CertificateResults { failed, .. }: &CertificateResults) -> String {
    failed.as_ref().map_or_default(|(label, reason)| {
        format!("{server_name}: failed: Certificate \"{label}\": {reason}\n")
    })
}

/// Formats a line for the users, and one for the keys, that have failed for each reason.
fn failure_lines(prefix: &str, users: &[(Name, String)], keys: &[(KeyHandle, String)]) -> String {
    let mut by_reason: BTreeMap<&str, (Vec<Name>, Vec<_>)> = BTreeMap::new();
    for (name, reason) in users {
        by_reason.entry(reason).or_default().0.push(name.clone());
    }
    for (handle, reason) in keys {
        by_reason.entry(reason).or_default().1.push(*handle);
    }
    let mut text = String::new();
    for (reason, (users, keys)) in by_reason {
        for items in [Items::Users(users), Items::Keys(keys)].into_iter().filter(|items| items.len() > 0) {
            text.push_str(&format!("{prefix}: {}: {reason}\n", items.text()));
        }
    }
    text
}

/// Formats the line that says whether a destination now matches the source. `remaining` is the plan from the comparison
/// after the copies, or `None` if the destination could not be compared.
pub(in crate::tools::cmu) fn format_verdict(
    server_name: &str,
    source: usize,
    selection: &Selection,
    remaining: Option<&DestinationPlan>,
) -> String {
    let has_certificates = remaining.is_some_and(|plan| plan.differing_certificates() > 0);
    let items = match selection {
        Selection::Everything if has_certificates => "users, keys and certificates".to_owned(),
        Selection::Keys if has_certificates => "keys and certificates".to_owned(),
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
            let count = remaining.difference_count();
            format!("Compared: {server_name} differs from server {source} in {count} of the {items}\n")
        }
    }
}

/// Returns a destination's `data` for `--output json`. `remaining` is as for [`format_verdict`].
pub(in crate::tools::cmu) fn json_data(
    result: &TransferResult,
    remaining: Option<&DestinationPlan>,
    deleting: Deleting,
) -> Value {
    let deletions = || result.deletions.iter();
    let users = result.failed_users.iter().chain(deletions().flat_map(|it| &it.failed_users));
    let users = users.map(|(name, reason)| name.row(reason));
    let keys = result.failed_keys.iter().chain(deletions().flat_map(|it| &it.failed_keys));
    let keys = keys.map(|(handle, reason)| json!({ "key_handle": handle.0, "text": reason }));
    let certificate = result.certificates.failed.iter();
    let certificate =
        certificate.map(|(label, reason)| json!({ "certificate": label, "text": reason.to_string() }));
    let skipped = remaining.map(|remaining| remaining.skipped).unwrap_or_default();
    let mut data = json!({
        "copied_users": result.copied.users,
        "copied_keys": result.copied.keys,
        "equal": result.equal,
        "bytes": result.bytes,
        "failed": users.chain(keys).chain(certificate).collect::<Vec<_>>(),
        "left": skipped.iter().flat_map(Skipped::rows).collect::<Vec<_>>(),
        "alike": remaining.is_some_and(DestinationPlan::is_fulfilled),
    });
    let CertificateResults { copied, removed, .. } = result.certificates;
    if let Some(fields) = data.as_object_mut().filter(|_| (copied, removed) != (0, 0)) {
        fields.insert("copied_certificates".to_owned(), copied.into());
        fields.insert("deleted_certificates".to_owned(), removed.into());
    }
    if let (Deleting::AsSource, Some(fields)) = (deleting, data.as_object_mut()) {
        let deleted = result.deletions.as_ref().map(|it| it.deleted).unwrap_or_default();
        fields.extend([
            ("deleted_users".to_owned(), deleted.users.into()),
            ("deleted_keys".to_owned(), deleted.keys.into()),
        ]);
    }
    data
}
