//! Advice about users and keys that some servers have and others lack.

use super::failed_command::FailedCommand;
use super::steps::{Steps, as_officer};
use crate::tools::cmu::arguments::user_ref::{UserLists, UserRef};
use crate::tools::cmu::compare::{format_ranges, format_servers};
use crate::tools::cmu::{Row, Session};

/// The caveat before a suggested copy, if the operator has not chosen a source. The console cannot tell whether a
/// server lacks a user or key because it has missed the creation, or because the user or key was deleted on purpose.
const MAY_UNDO: &str = "Make sure that no deletion was intended, because a copy would undo it\n";

/// Returns the steps that copy `users` to those of the servers `candidates` that lack them. If the failed command has a
/// source, the users are copied from that server and never to it.
///
/// Returns `None` if no candidate lacks a user, or if there is no server to copy from that has all of the users.
pub(super) fn copy_users(
    session: &mut Session<'_>,
    failed: &FailedCommand<'_>,
    users: &[UserRef],
    candidates: &[usize],
) -> Option<String> {
    let all_servers = session.cluster.server_numbers();
    let lists = UserLists::read(session, &all_servers);
    let has_all = |rows: &[_]| users.iter().all(|user| user.find(rows).is_some());
    let lacking = lists.0.iter().filter(|(number, rows)| candidates.contains(number) && !has_all(rows));
    let lacking: Vec<usize> =
        lacking.map(|(number, _)| *number).filter(|number| Some(*number) != failed.source).collect();

    let donors = match failed.source {
        Some(source) => vec![source],
        // In server mode, the selected server is the first choice.
        None => session.pinned.into_iter().chain(all_servers).collect(),
    };
    let source = donors.into_iter().find(|number| has_all(lists.of(*number)))?;
    let rows = lists.of(source);

    let source_and_destinations = [&[source], lacking.as_slice()].concat();
    let mut steps = as_officer(session, &source_and_destinations);
    let mut names = Vec::new();
    for row in users.iter().filter_map(|user| user.find(rows)) {
        let user = UserRef::exactly(row.user_type, &row.name);
        let list =
            format_ranges(lacking.iter().copied().filter(|number| user.find(lists.of(*number)).is_none()));
        if !list.is_empty() {
            steps = steps.on_server(source, format!("syncUser {} {list}", UserRef::naming(row, rows)));
            names.push(user.to_string());
        }
    }

    let verb = if names.len() == 1 { "is" } else { "are" };
    let caveat = if failed.source.is_some() { "" } else { MAY_UNDO };
    (!names.is_empty()).then(|| {
        format!(
            "{caveat}{} {verb} missing on {}: {}",
            names.join(", "),
            format_servers(&lacking),
            steps.text()
        )
    })
}

/// Returns advice for a key that these servers do not have.
pub(super) fn missing_key(session: &Session<'_>, failed: &FailedCommand<'_>, lacking: &[usize]) -> String {
    // A server has the key if the command has succeeded there, or would have: `NotAttempted` means that the server has
    // passed the dry run, after which the change was not sent.
    let has_key =
        |number: &usize| matches!(session.tally.row(*number), Some(Row::Done(_) | Row::NotAttempted));
    let Some((source, handle)) = session.scope().into_iter().find(has_key).zip(failed.key) else {
        return "To see the keys and their handles: listKeys".to_owned();
    };
    let line = format!("syncKey {handle} {}", format_ranges(lacking.iter().copied()));
    let steps = Steps::new(session).on_server(source, line);
    format!("{MAY_UNDO}Key {handle} is missing on {}: {}", format_servers(lacking), steps.text())
}

/// Returns advice for a key copy whose handle belongs to another key on the destination.
pub(super) fn handle_taken(session: &Session<'_>) -> String {
    format!("To see both keys: {}", Steps::new(session).in_global_mode("listKeys").text())
}
