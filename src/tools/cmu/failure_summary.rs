//! Summarizes a failed command for standard error, with one line for each distinct reason.

use super::{Stop, Tally};
use crate::tools::advice::without_kind;
use crate::tools::outcome::Outcome;

/// Returns the summary lines for a command that has ended with `stop`. There are no lines if the stop is not a failure.
pub(super) fn summarize_failure(command: &str, stop: &Stop, outcome: Outcome, tally: &Tally) -> Vec<String> {
    match stop {
        Stop::Declined | Stop::Quit => Vec::new(),
        Stop::MissedMembers => tally.missed_members().to_vec(),
        Stop::Interrupted => vec![format!("{command} failed: interrupted")],
        Stop::NotExpected => vec![format!("{command} failed: {NOT_CONFIRMED}")],
        Stop::Failed(error) => vec![format!("{command} failed: {}", without_kind(&error.to_string()))],
        Stop::Servers | Stop::Unchanged | Stop::Different => {
            let mut lines = server_failure_lines(command, outcome, tally);
            lines.extend_from_slice(tally.missed_members());
            lines.extend_from_slice(tally.findings());
            if tally.has_differences() {
                lines.insert(0, format!("{command} found differences"));
            }
            if lines.is_empty() { vec![format!("{command} failed")] } else { lines }
        }
    }
}

const NOT_CONFIRMED: &str = "not confirmed; put y on the next line, or pass --yes";

/// Returns one line for each distinct reason, such as `listUsers failed on server 0, server 2: REASON`.
fn server_failure_lines(command: &str, outcome: Outcome, tally: &Tally) -> Vec<String> {
    // `Outcome::Without` means that only unreachable servers were left out, as `--allow-unreachable` permits.
    let verb = if outcome == Outcome::Without { "went on without" } else { "failed on" };
    let line = |(reason, numbers): (String, Vec<usize>)| {
        let servers: Vec<String> = numbers.iter().map(|number| format!("server {number}")).collect();
        format!("{command} {verb} {}: {}", servers.join(", "), without_kind(&reason))
    };
    tally.failures().into_iter().map(line).collect()
}
