//! The place of a session in a file that has other text, too.
//!
//! The player sees a transcript with as many lines as the file, so that line numbers agree. Its lines lack their margins,
//! and the author's text is blank. The changes to that transcript are then applied to the file's own lines.

use std::mem;

use super::banner;
use super::compare::Change;
use super::line::{command, is_comment, is_quit, is_typed, lacks_prompt};
use super::part::SHORTHAND;
use super::playback::Playback;
use crate::testbed::Directive;

/// The lines of a file.
#[derive(Clone)]
pub(super) struct Layout {
    pub(super) lines: Vec<Line>,
}

#[derive(Clone)]
pub(super) struct Line {
    /// The line as the file has it, without its ending.
    pub(super) saved: String,
    ending: &'static str,
    /// The line as the player sees it.
    pub(super) played: String,
    pub(super) role: Role,
}

#[derive(Clone, PartialEq, Eq)]
pub(super) enum Role {
    /// The author's text, which is neither compared nor changed.
    Prose,
    /// A directive in a place where no output can stand.
    Hidden,
    /// A line of a session. New lines below it get this margin.
    Session(String),
}

impl Layout {
    /// Returns the layout of a file that is all prose.
    pub(super) fn of_prose(text: &str) -> Self {
        let separator = if text.contains('\n') { '\n' } else { '\r' };
        let line = |line: &str| {
            let ending = ["\r\n", "\n", "\r"].into_iter().find(|end| line.ends_with(end)).unwrap_or_default();
            let saved = line.strip_suffix(ending).unwrap_or(line).to_owned();
            Line { saved, ending, played: String::new(), role: Role::Prose }
        };
        Self { lines: text.split_inclusive(separator).map(line).collect() }
    }

    /// Returns the layout of a transcript, whose sessions may be indented, and have text above and below them.
    pub(super) fn of_transcript(text: &str) -> Self {
        let mut layout = Self::of_prose(text);
        let prompts = text.lines().filter(|line| command(line.trim_start()).is_some());
        let margin = prompts.map(indentation).min_by_key(|margin| margin.len()).unwrap_or_default();
        let ends = session_ends(&layout.lines, margin);
        let mut is_inside = false;
        for (line, is_end) in layout.lines.iter_mut().zip(ends) {
            let text = dedented(&line.saved, margin);
            is_inside |= is_typed(text)
                || banner::is_part(text)
                || matches!(Directive::in_line(text), Some(Directive::File(_)));
            // A command without its prompt must not pass for prose.
            let is_meant = || !text.starts_with("$ ") && lacks_prompt(text);
            // Beside an indented session, text at the left edge is the author's, also between two commands.
            let is_outdented = !margin.is_empty() && indentation(&line.saved).is_empty() && !is_typed(text);
            let is_output = is_inside && (!is_outdented || text.is_empty());
            if is_output || is_comment(text.trim_start()) || banner::is_goodbye(text) || is_meant() {
                line.played = text.to_owned();
                line.role = Role::Session(margin.to_owned());
            }
            is_inside &= !is_end;
        }
        extend_prose(layout.lines.iter_mut());
        extend_prose(layout.lines.iter_mut().rev());
        layout
    }

    /// Returns the transcript that the player sees.
    pub(super) fn transcript(&self) -> String {
        self.lines.iter().flat_map(|line| [&line.played, "\n"]).collect()
    }

    /// Turns the result for [`transcript`](Self::transcript) into that for the file. `new_line` edits each added line.
    pub(super) fn restore(&self, played: &mut Playback, new_line: impl Fn(&str) -> String) {
        let ending = self.lines.first().map(|line| line.ending).filter(|ending| !ending.is_empty());
        let mut file = Restored { ending: ending.unwrap_or("\n"), ..Restored::default() };
        let mut lines = self.lines.iter();
        for change in mem::take(&mut played.changes) {
            match &change {
                Change::Added(text) => file.added.extend(text.lines().map(&new_line)),
                Change::AddedShorthand => file.added.push(SHORTHAND.trim_end().to_owned()),
                Change::Same(text) | Change::Removed(text) => {
                    let is_removed = matches!(change, Change::Removed(_));
                    lines.by_ref().take(text.lines().count()).for_each(|line| file.push(line, is_removed));
                }
            }
        }
        lines.for_each(|line| file.push(line, false));
        file.flush(None);
        played.changes = file.changes;
        played.text = file.text;
    }
}

/// Makes the blank lines that follow prose part of it.
fn extend_prose<'l>(lines: impl Iterator<Item = &'l mut Line>) {
    let mut is_prose = false;
    for line in lines {
        if is_prose && line.saved.trim().is_empty() {
            line.role = Role::Prose;
        }
        is_prose = line.role == Role::Prose;
    }
}

/// Returns for each line whether no output follows it until the next session: a session's last command if that quits, or
/// the directive that begins the next one.
fn session_ends(lines: &[Line], margin: &str) -> Vec<bool> {
    // A key's label may look like `quit` after a prompt, but more commands follow that.
    let mut is_last = true;
    let is_end = |line: &Line| match command(dedented(&line.saved, margin)) {
        Some((prompt, typed)) if !typed.trim().is_empty() => {
            mem::take(&mut is_last) && is_quit(prompt, typed)
        }
        Some(_) => false,
        None => {
            let is_start = Directive::is_session_start(&line.saved);
            is_last |= is_start;
            is_start
        }
    };
    let mut ends: Vec<bool> = lines.iter().rev().map(is_end).collect();
    ends.reverse();
    ends
}

pub(super) fn indentation(line: &str) -> &str {
    line.strip_suffix(line.trim_start_matches([' ', '\t'])).unwrap_or_default()
}

/// Removes up to as much indentation as the margin has.
pub(super) fn dedented<'l>(line: &'l str, margin: &str) -> &'l str {
    line.get(indentation(line).len().min(margin.len())..).unwrap_or(line)
}

/// The new file so far. Added lines go right below the last line of a session, and so never into prose.
#[derive(Default)]
struct Restored<'l> {
    changes: Vec<Change>,
    text: String,
    ending: &'static str,
    /// The margin of the last line, unless that was a hidden directive or there is none.
    margin: Option<&'l str>,
    /// The added lines and the prose since the last line of a session.
    added: Vec<String>,
    prose: Vec<&'l Line>,
}

impl<'l> Restored<'l> {
    fn push(&mut self, line: &'l Line, is_removed: bool) {
        let margin = match &line.role {
            Role::Prose => return self.prose.push(line),
            Role::Hidden => None,
            Role::Session(margin) => Some(margin.as_str()),
        };
        self.flush(margin);
        self.margin = margin;
        if is_removed && margin.is_some() {
            self.changes.push(Change::Removed(format!("{}\n", line.saved)));
        } else {
            self.keep(line);
        }
    }

    /// Writes the added lines and the prose. If there is no session above them, the lines join the one below.
    fn flush(&mut self, below: Option<&str>) {
        if let Some(margin) = self.margin {
            // A blank line at the end of an indented block would be outside it.
            let is_at_end = !self.prose.is_empty() && !margin.is_empty();
            while self.added.pop_if(|line| is_at_end && line.trim().is_empty()).is_some() {}
            self.add(margin);
        }
        mem::take(&mut self.prose).into_iter().for_each(|line| self.keep(line));
        below.into_iter().for_each(|margin| self.add(margin));
    }

    fn add(&mut self, margin: &str) {
        for line in mem::take(&mut self.added) {
            let line = if line.is_empty() { margin.trim_end().to_owned() } else { format!("{margin}{line}") };
            if !self.text.is_empty() && !self.text.ends_with(['\n', '\r']) {
                self.text.push_str(self.ending);
            }
            self.text.extend([&line, self.ending]);
            self.changes.push(Change::Added(line + "\n"));
        }
    }

    fn keep(&mut self, line: &Line) {
        self.text.extend([&line.saved, line.ending]);
        self.changes.push(Change::Same(format!("{}\n", line.saved)));
    }
}
