//! Builds the line that says how much of a Markdown page `check` has run, as in
//! `guide.md: ran 5 commands; left out 2 shell commands`.

use crate::transcript::markdown::{LeftOut, Page};
use crate::transcript::{Finding, Playback};
use crate::ui::plural::counted;

/// Says how many commands have run, and counts what was left out by kind. If `is_verbose`, a line follows for each
/// thing that was left out.
pub(crate) fn describe(name: &str, page: &Page, played: &Playback, is_verbose: bool) -> String {
    // Each kind has its count, the noun that takes the plural, and the words after that noun.
    let mut counts = [(0, "block", " without a prompt"), (0, "shell command", ""), (0, "skipped part", "")];
    let mut list = String::new();

    for (number, left_out) in &page.left_out {
        let [blocks, shell, skipped] = &mut counts;
        let ((count, ..), what) = match left_out {
            LeftOut::Block(Some(language)) => (blocks, format!("a block without a prompt ({language})")),
            LeftOut::Block(None) => (blocks, "a block without a prompt".to_owned()),
            LeftOut::ShellCommand => (shell, "a shell command".to_owned()),
            LeftOut::Skipped => (skipped, "skipped".to_owned()),
        };
        *count += 1;
        if is_verbose {
            list.push_str(&format!("{name}:{number}: left out: {what}\n"));
        }
    }

    let kinds = counts
        .iter()
        .filter(|(count, ..)| *count > 0)
        .map(|(count, noun, rest)| counted(*count, noun) + rest);
    let kinds = kinds.collect::<Vec<_>>().join(", ");
    let left_out = if !kinds.is_empty() {
        format!("; left out {kinds}")
    } else if played.unplayed.is_empty() && !played.findings.iter().any(Finding::is_warning) {
        "; left out nothing".to_owned()
    } else {
        // The report goes on to name steps that were not played, which "left out nothing" would contradict.
        String::new()
    };
    format!("{name}: ran {}{left_out}\n{list}", counted(played.commands, "command"))
}
