//! Summarizes a failed command in one line for standard error.

use super::{Session, Stop};
use crate::tools::advice::without_kind;

/// Returns the summary, which names the command, the nodes that rejected it, and the reason.
pub(super) fn summarize_failure(command: &str, session: &Session<'_>, stop: &Stop) -> String {
    if let Some((refusal, nodes)) = &session.refused {
        let nodes: Vec<String> = nodes.iter().map(|node| format!("node {node}")).collect();
        return format!("{command} failed on {}: {}", nodes.join(", "), without_kind(refusal.text()));
    }
    stop.reason().map_or_else(|| format!("{command} failed"), |reason| format!("{command} failed: {reason}"))
}
