//! Tells the lines of a file's sessions from the prose around them, which is the author's own text.
//!
//! The player sees a transcript with as many lines as the file, so that line numbers agree. In that transcript, prose
//! is blank, and the other lines lack their *margin*: the indentation that the whole session has in the file.

use std::mem;

use crate::testbed::Directive;
use crate::transcript::banner;
use crate::transcript::line::{LineKind, command, is_quit, lacks_prompt};
use crate::transcript::parsed::ParsedLine;

/// The lines of a file.
#[derive(Clone)]
pub(crate) struct Layout {
    pub(crate) lines: Vec<Line>,
}

#[derive(Clone)]
pub(crate) struct Line {
    /// The line as the file has it, without its ending.
    pub(crate) saved: String,
    pub(crate) ending: &'static str,

    /// The line as the player sees it.
    pub(crate) parsed: ParsedLine,
    pub(crate) role: Role,
    /// Whether the line is played, but may really be prose, as in a Markdown block whose fence is not closed. An update
    /// must not remove such a line.
    pub(crate) may_be_prose: bool,
}

/// What a line is to an update, which writes new output into the file.
#[derive(Clone, PartialEq, Eq)]
pub(crate) enum Role {
    /// The author's text, which is neither compared nor changed.
    Prose,
    /// A directive or a command below which no output can be written, such as a directive in a Markdown comment.
    Hidden,
    /// A line of a session. New lines below it get this margin.
    Session { margin: String },
    /// The first line of a Markdown block that continues the output of a command in an earlier block. New lines above
    /// it get this margin.
    Sequel { margin: String },
}

impl Layout {
    /// Returns a layout in which every line is prose. The caller then assigns the roles of the other lines.
    pub(crate) fn of_prose(text: &str) -> Self {
        let separator = if text.contains('\n') { '\n' } else { '\r' };
        let line = |line: &str| {
            let ending = ["\r\n", "\n", "\r"].into_iter().find(|end| line.ends_with(end)).unwrap_or_default();
            Line {
                saved: line.strip_suffix(ending).unwrap_or(line).to_owned(),
                ending,
                parsed: ParsedLine::new(LineKind::Blank, ""),
                role: Role::Prose,
                may_be_prose: false,
            }
        };
        Self { lines: text.split_inclusive(separator).map(line).collect() }
    }

    /// Returns the layout of a transcript, whose sessions may be indented, and have text above and below them.
    ///
    /// A session begins with its banner or its first input. It ends with its last `quit`, or at a directive that begins
    /// the next session, such as `#! tool`. All lines in between are played. Comments and directives are played even
    /// outside a session.
    pub(crate) fn of_transcript(text: &str) -> Self {
        let mut layout = Self::of_prose(text);
        // The margin is the indentation of the least indented command.
        let prompts = text.lines().filter(|line| command(line.trim_start()).is_some());
        let margin = prompts.map(indentation).min_by_key(|margin| margin.len()).unwrap_or_default();
        let parsed_lines =
            ParsedLine::of_lines(layout.lines.iter().map(|line| dedented(&line.saved, margin)));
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
            let is_played = match kind {
                LineKind::Blank | LineKind::Shell => is_in_session && !is_outdented,
                // Outside a session, two kinds of lines are still played: the tool's last line, which follows `quit`,
                // and a command that lacks its prompt, which must be reported instead of passing for prose.
                LineKind::Output => {
                    (is_in_session && !is_outdented) || banner::is_goodbye(text) || lacks_prompt(text)
                }
                LineKind::Comment
                | LineKind::Directive
                | LineKind::Command(_)
                | LineKind::Continuation
                | LineKind::Answer
                | LineKind::Unanswered
                | LineKind::Input
                | LineKind::Unrecognized => true,
            };

            if is_played {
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

    pub(crate) fn parsed_lines(&self) -> impl Iterator<Item = &ParsedLine> {
        self.lines.iter().map(|line| &line.parsed)
    }

    /// Returns the transcript that the player sees.
    pub(crate) fn transcript(&self) -> String {
        self.lines.iter().flat_map(|line| [&line.parsed.text, "\n"]).collect()
    }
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
fn session_ends(parsed_lines: &[ParsedLine]) -> Vec<bool> {
    // A key's label may look like a prompt with `quit`. More commands follow such a label, so only the last command of
    // a session counts. The search runs backward, and so meets that command first.
    let mut is_last_command = true;
    let is_end = |parsed: &ParsedLine| match parsed.command() {
        Some((tool, typed)) if !typed.trim().is_empty() => {
            mem::take(&mut is_last_command) && is_quit(tool, typed)
        }
        Some(_) => false,
        None => {
            let is_start = parsed.kind == LineKind::Directive && Directive::is_session_start(&parsed.text);
            if is_start {
                is_last_command = true;
            }
            is_start
        }
    };
    let mut ends: Vec<bool> = parsed_lines.iter().rev().map(is_end).collect();
    ends.reverse();
    ends
}

pub(crate) fn indentation(line: &str) -> &str {
    line.strip_suffix(line.trim_start_matches([' ', '\t'])).unwrap_or_default()
}

/// Removes up to as much indentation as the margin has.
pub(crate) fn dedented<'l>(line: &'l str, margin: &str) -> &'l str {
    line.get(indentation(line).len().min(margin.len())..).unwrap_or(line)
}
