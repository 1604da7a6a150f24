//! Reads a plain transcript, as opposed to a Markdown page. The transcript's sessions may be indented, and may have
//! prose above and below them. No markup sets that prose apart, so this module finds where each session begins and
//! ends.

use super::layout::{Layout, Line, Role, dedented, indentation};
use crate::runner::Directive;
use crate::transcript::banner;
use crate::transcript::line::{LineKind, command, lacks_prompt};
use crate::transcript::parsed::ParsedLine;
use crate::ui::LineRules;

/// Returns the layout of a transcript.
///
/// A session begins with the tool's startup banner, or with the first input. It ends with its last `quit`, or at a
/// directive that begins the next session, such as `#! tool`. Text outside the sessions is prose, except for comments
/// and directives.
pub(crate) fn read(text: &str) -> Layout {
    let mut layout = Layout::of_prose(text);
    // The margin is the indentation of the least indented command.
    let prompts = text.lines().filter(|line| command(line.trim_start()).is_some());
    let margin = prompts.map(indentation).min_by_key(|margin| margin.len()).unwrap_or_default();
    let parsed_lines = ParsedLine::of_lines(layout.lines.iter().map(|line| dedented(&line.saved, margin)));
    let ends = session_ends(&parsed_lines);

    let mut is_in_session = false;
    for ((line, parsed), is_end) in layout.lines.iter_mut().zip(parsed_lines).zip(ends) {
        let text = dedented(&line.saved, margin);
        let kind = parsed.kind;
        if kind.is_typed() || banner::tool(text).is_some() || parsed.compares_file() {
            is_in_session = true;
        }

        // If the session is indented, a line at the left edge is prose, even between two commands.
        let is_outdented = !margin.is_empty() && indentation(&line.saved).is_empty() && !text.is_empty();
        let is_outside = !is_in_session || is_outdented;
        let is_prose = match kind {
            LineKind::Blank | LineKind::Shell => is_outside,
            // The tool's last line follows `quit`, but is still compared. A command that lacks its prompt must be
            // reported, and so must not pass for prose either.
            LineKind::Output => is_outside && !banner::is_goodbye(text) && !lacks_prompt(text),
            LineKind::Comment
            | LineKind::Directive
            | LineKind::Command(_)
            | LineKind::Continuation
            | LineKind::Answer
            | LineKind::Unanswered
            | LineKind::Input
            | LineKind::Unrecognized => false,
        };

        if !is_prose {
            line.parsed = parsed;
            line.role = Role::Session { margin: margin.to_owned() };
        }
        if is_end {
            is_in_session = false;
        }
    }

    extend_prose(layout.lines.iter_mut());
    extend_prose(layout.lines.iter_mut().rev());
    layout
}

/// Makes prose of the blank lines that follow prose. With the lines in reverse order, it does so for those above prose.
fn extend_prose<'l>(lines: impl Iterator<Item = &'l mut Line>) {
    let mut is_prose = false;
    for line in lines {
        if is_prose && line.saved.trim().is_empty() {
            line.role = Role::Prose;
        }
        is_prose = line.role == Role::Prose;
    }
}

/// Returns for each line whether it ends a session. That is true of a session's last command if the command quits, and
/// of the directive that begins the next session.
///
/// An earlier `quit` does not count, because it may be output: a key can have the label `aws-cloudhsm>quit`.
fn session_ends(lines: &[ParsedLine]) -> Vec<bool> {
    let mut ends = vec![false; lines.len()];
    let mut session_has_command_below = false;
    for (line, is_end) in lines.iter().zip(&mut ends).rev() {
        if line.kind == LineKind::Directive && Directive::is_session_start(&line.text) {
            *is_end = true;
            session_has_command_below = false;
        } else if let Some((tool, typed)) = line.command()
            && !typed.trim().is_empty()
        {
            *is_end = !session_has_command_below && tool.is_quit(typed);
            session_has_command_below = true;
        }
    }
    ends
}
