//! Applies the changes of the [bare transcript](crate::transcript#an-example) to the file's own lines, and verifies
//! that only output has changed.
//!
//! The bare transcript lacks the file's prose and its margins, which are the indentation of its sessions. The
//! [`Layout`] has both, so the updated file gets them back.

use std::mem;

use super::playback::Playback;
use crate::transcript::compare::whole::Change;
use crate::transcript::line::{LineKind, is_fence, resembles_input};
use crate::transcript::read::layout::{Layout, Line, Role};

impl Layout {
    /// Takes the playback of the [bare transcript](Self::transcript), and returns the playback of the file, whose text
    /// and changes include the prose and the margins. `new_line` edits each added line, given the index of the file's
    /// line that it precedes.
    pub(crate) fn apply_to_file(
        &self,
        mut bare: Playback,
        new_line: impl Fn(usize, &str) -> String,
    ) -> Playback {
        // A report shows these lines as it shows added lines, so `new_line` must hide the same values in them.
        for output in &mut bare.unmatched_outputs {
            for line in &mut output.lines {
                *line = new_line(output.number, line);
            }
        }

        let ending = self.lines.first().map(|line| line.ending).filter(|ending| !ending.is_empty());
        let mut file = UpdatedFile { ending: ending.unwrap_or("\n"), ..UpdatedFile::default() };
        let mut lines = self.lines.iter();

        for change in bare.changes {
            match &change {
                Change::Added(text) => {
                    let index = self.lines.len() - lines.len();
                    file.added.extend(text.lines().map(|line| new_line(index, line)));
                }
                Change::AddedNonOutput(line) => file.added.push(line.trim_end_matches('\n').to_owned()),
                Change::Same(text) | Change::Removed(text) => {
                    for line in lines.by_ref().take(text.lines().count()) {
                        file.push(line, matches!(change, Change::Removed(_)));
                    }
                }
            }
        }

        for line in lines {
            file.push(line, false);
        }
        file.flush(None);
        Playback { text: file.text, changes: file.changes, ..bare }
    }

    /// Verifies that `updated` still has all the lines that the author wrote, and reads them in the same way. Returns
    /// the number of the first line for which that fails, or of the last line if `updated` has a new command or
    /// directive at its end.
    ///
    /// `updated` may have additional answers to prompts. Comments are compared separately from the other lines, because
    /// a comment may have moved below the output around it.
    pub(crate) fn first_loss(&self, updated: &Self) -> Option<usize> {
        let first_loss_among = |comments: bool| {
            let is_compared = |(_, line): &(usize, &Line)| {
                line.is_authored() && (line.parsed.kind == LineKind::Comment) == comments
            };
            let mut new = (1..).zip(&updated.lines).filter(is_compared).map(|(_, line)| line);
            for (number, old) in (1..).zip(&self.lines).filter(is_compared) {
                let is_same = |line: &Line| line.parsed.kind == old.parsed.kind && line.text() == old.text();
                // Skip the lines that an update may have added. The next line after those must be the old line.
                let counterpart = new.find(|line| is_same(line) || !line.may_be_new());
                if !counterpart.is_some_and(is_same) {
                    return Some(number);
                }
            }
            new.any(|line| !line.may_be_new()).then_some(self.lines.len())
        };
        let lost_non_comment = first_loss_among(false);
        let lost_comment = first_loss_among(true);
        lost_non_comment.into_iter().chain(lost_comment).min()
    }
}

impl Line {
    /// Returns whether the line is the author's, and not the output of a tool.
    fn is_authored(&self) -> bool {
        let text = self.saved.trim();
        let is_markup = is_fence(&self.parsed.text)
            || ["<!--", "{/*"].iter().any(|mark| self.parsed.text.trim_start().starts_with(mark));
        !text.is_empty()
            && (self.parsed.kind != LineKind::Output
                || self.may_be_prose
                || is_markup
                || resembles_input(&self.parsed.text))
    }

    /// Returns whether an update may add a line of this kind. It must add no directive, and no input except an answer.
    fn may_be_new(&self) -> bool {
        !self.parsed.kind.is_step() || self.parsed.kind == LineKind::Answer
    }

    /// Returns the text by which lines are compared. For a comment, that excludes the margin, which may change when the
    /// comment moves.
    fn text(&self) -> &str {
        if self.parsed.kind == LineKind::Comment { self.parsed.text.trim() } else { self.saved.trim_end() }
    }
}

/// The new file so far. Added lines go right below the last line of a session, and so never into prose.
#[derive(Default)]
struct UpdatedFile<'l> {
    changes: Vec<Change>,
    text: String,
    ending: &'static str,
    /// The margin for new lines below the last line that was pushed, other than prose. `None` if no output can go
    /// there.
    margin: Option<&'l str>,
    /// Whether the last line that is not blank is input, which has no output yet.
    is_after_input: bool,
    /// The new lines that have not been written yet.
    added: Vec<String>,
    /// The prose since the last line of a session. It is held back, so that new lines can go above it.
    prose: Vec<&'l Line>,
}

impl<'l> UpdatedFile<'l> {
    /// Takes the next line of the old file. Only a line of a session can be removed.
    fn push(&mut self, line: &'l Line, is_removed: bool) {
        let margin = match &line.role {
            Role::Prose => return self.prose.push(line),
            Role::Hidden => None,
            Role::Session { margin } => Some(margin.as_str()),
            Role::Sequel { margin } => {
                // This line begins a separate block for the command's output. If the command has no output in its own
                // block, new lines go into the separate block, too.
                if self.is_after_input {
                    self.margin = None;
                }
                Some(margin.as_str())
            }
        };
        self.flush(margin);
        self.margin = margin;
        if line.parsed.kind != LineKind::Blank {
            self.is_after_input = line.parsed.kind.is_typed() || line.parsed.kind == LineKind::Unanswered;
        }
        if is_removed && margin.is_some() {
            self.changes.push(Change::Removed(format!("{}\n", line.saved)));
        } else {
            self.keep(line);
        }
    }

    /// Writes the pending new lines, and then the pending prose. If no output can go above the prose, the new lines go
    /// below it instead, with `margin_below`. If that is `None` too, they stay pending.
    fn flush(&mut self, margin_below: Option<&str>) {
        if let Some(margin) = self.margin {
            // A blank line at the end of an indented block would be outside it.
            let ends_indented_block = !self.prose.is_empty() && !margin.is_empty();
            while ends_indented_block && self.added.last().is_some_and(|line| line.trim().is_empty()) {
                self.added.pop();
            }
            self.write_added(margin);
        }
        for line in mem::take(&mut self.prose) {
            self.keep(line);
        }
        if let Some(margin) = margin_below {
            self.write_added(margin);
        }
    }

    fn write_added(&mut self, margin: &str) {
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
