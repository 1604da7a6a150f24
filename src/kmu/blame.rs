//! The line on standard error about a command that failed: which one, where and why.

use super::{Session, Stop};
use crate::common::without_kind;

/// The line for a command that stopped like this.
pub(super) fn blame(command: &str, session: &Session<'_>, stop: &Stop) -> String {
    if let Some((refusal, nodes)) = &session.refused {
        let nodes: Vec<String> = nodes.iter().map(|node| format!("node {node}")).collect();
        return format!("{command} failed on {}: {}", nodes.join(", "), without_kind(refusal.text()));
    }
    stop.reason().map_or_else(|| format!("{command} failed"), |reason| format!("{command} failed: {reason}"))
}
