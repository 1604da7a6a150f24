//! The line that says how much of a page has run.

use crate::plural::counted;
use crate::transcript::markdown::{LeftOut, Page};
use crate::transcript::{FindingKind, Playback};

/// Says how many commands have run, and counts what was left out by kind. If `is_verbose`, a line for each follows.
pub(super) fn account(name: &str, page: &Page, played: &Playback, is_verbose: bool) -> String {
    let mut counts = [
        (0, "block", " without a prompt"),
        (0, "shell command", ""),
        (0, "command", " without its prompt"),
        (0, "skipped part", ""),
    ];
    let mut list = String::new();

    // A command without its prompt may stand in the output of `help`. Only the run tells it from the help's text.
    let lost = played
        .findings
        .iter()
        .filter(|it| matches!(it.kind, FindingKind::LostStep(_)))
        .filter_map(|it| it.line);
    for (number, left_out) in page.left_out.iter().cloned().chain(lost.map(|number| (number, LeftOut::Step)))
    {
        let [blocks, shell, steps, skipped] = &mut counts;
        let ((count, ..), what) = match left_out {
            LeftOut::Block(Some(language)) => (blocks, format!("a block without a prompt ({language})")),
            LeftOut::Block(None) => (blocks, "a block without a prompt".to_owned()),
            LeftOut::ShellCommand => (shell, "a shell command".to_owned()),
            LeftOut::Step => (steps, "a command without its prompt".to_owned()),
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
    let kinds = if kinds.is_empty() { "nothing" } else { &kinds };
    format!("{name}: ran {}; left out {kinds}\n{list}", counted(played.commands, "command"))
}
