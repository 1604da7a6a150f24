//! The line on standard error about a command that failed: which one, where and why.

use super::Session;
use crate::common::without_kind;

/// The line for a command that ended with this text.
pub(super) fn blame(command: &str, session: &Session<'_>, text: &str) -> String {
    if let Some((refusal, nodes)) = &session.refused {
        let nodes: Vec<String> = nodes.iter().map(|node| format!("node {node}")).collect();
        return format!("{command} failed on {}: {}", nodes.join(", "), without_kind(refusal.text()));
    }
    reason(text).map_or_else(|| format!("{command} failed"), |reason| format!("{command} failed: {reason}"))
}

/// The meaning of the returned code, or else the first line.
fn reason(text: &str) -> Option<&str> {
    // A call can succeed on one node and fail on the others.
    let is_bad_node = |line: &&str| line.trim_start().starts_with("Node id") && !line.ends_with("SUCCESS");
    let returned = text.lines().find(|line| line.contains(" returned: "));
    if returned.is_some_and(|line| line.ends_with("SUCCESS")) {
        let later = || {
            text.lines().rev().find(|line| !line.trim().is_empty()).filter(|line| !line.ends_with("SUCCESS"))
        };
        return text.lines().find(is_bad_node).or_else(later).map(str::trim);
    }
    if let Some((_, meaning)) = returned.and_then(|line| line.split_once(" : ")) {
        return Some(without_kind(meaning));
    }
    let line = text.lines().map(str::trim).find(|line| !line.is_empty())?;
    Some(line.strip_prefix("Error: ").unwrap_or(line))
}

#[cfg(test)]
mod tests {
    use super::reason;

    #[test]
    fn a_reason_is_what_a_person_would_read_out() {
        for (text, expected) in [
            (
                "\n\tCfm3FindKey returned: 0x30000085 : HSM CLUSTER ERROR: Server in cluster is unavailable\n",
                "Server in cluster is unavailable",
            ),
            ("\n\tError: x does not contain a modulus in hex\n", "x does not contain a modulus in hex"),
            (
                "\n\tFailed to read from the file \"x\": it is empty\n",
                "Failed to read from the file \"x\": it is empty",
            ),
        ] {
            assert_eq!(reason(text), Some(expected));
        }
        assert_eq!(reason(""), None);
    }
}
