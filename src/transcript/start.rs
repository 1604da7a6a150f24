//! The text above the first prompt.

use std::collections::HashMap;

use super::part::words;

/// Leaves of a tool's startup text, from `start` on, what a transcript with this head should have. If the tool gave up, the
/// reason stays.
pub(super) fn trim(text: &mut String, start: usize, head: &[String], has_started: bool) {
    let shown = text.split_off(start);
    let expected = expected(head, &shown);
    text.push_str(if expected.is_empty() && !has_started { &shown } else { &expected });
}

/// The text that a transcript with this head should have above its first prompt.
///
/// People save a session with all, some or none of the lines at its start, and with lines above them that are not the
/// console's: the shell's prompt, and notices on standard error. Those are theirs. From the first line on that the
/// console prints, its lines are expected.
fn expected(head: &[impl AsRef<str>], shown: &str) -> String {
    let lines: Vec<&str> = shown.split_inclusive('\n').collect();
    // From the last on: of equal lines the first one stays.
    let places: HashMap<String, usize> =
        lines.iter().enumerate().rev().map(|(place, line)| (words(line), place)).collect();
    let found = head.iter().enumerate().find_map(|(at, line)| {
        let words = words(line.as_ref());
        let place = if words.is_empty() { None } else { places.get(&words) }?;
        Some((head.get(..at)?, lines.get(*place..)?))
    });
    let commands = head.iter().take_while(|line| line.as_ref().starts_with("$ ")).count();
    let (own, consoles) = found.unwrap_or((head.get(..commands).unwrap_or_default(), &[]));
    own.iter().map(|line| format!("{}\n", line.as_ref())).chain([consoles.concat()]).collect()
}

#[cfg(test)]
mod tests {
    use super::expected;

    #[test]
    fn a_start_may_be_saved_whole_in_part_or_not_at_all() {
        let shown = "Connecting\n\nConnected\nE2E enabled\n";
        assert_eq!(expected(&[""; 0], shown), "");
        assert_eq!(expected(&["", "else"], shown), "");
        assert_eq!(
            expected(&["$ console", "", "Connecting", "wrong"], shown),
            format!("$ console\n\n{shown}")
        );
        assert_eq!(expected(&["E2E  enabled "], shown), "E2E enabled\n");
    }
}
