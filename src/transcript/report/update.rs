//! Applies the changes of a played transcript to the file's own lines, and verifies that they change only output.

use std::mem;

use super::playback::Playback;
use crate::transcript::compare::part::SHORTHAND;
use crate::transcript::compare::whole::Change;
use crate::transcript::line::{LineKind, is_fence, resembles_input};
use crate::transcript::read::layout::{Layout, Line, Role};

impl Layout {
    /// Turns the result for [`transcript`](Self::transcript) into that for the file. `new_line` edits each added line,
    /// given the index of the line that it precedes.
    pub(crate) fn restore(&self, played: &mut Playback, new_line: impl Fn(usize, &str) -> String) {
        let ending = self.lines.first().map(|line| line.ending).filter(|ending| !ending.is_empty());
        let mut file = Restored { ending: ending.unwrap_or("\n"), ..Restored::default() };
        let mut lines = self.lines.iter();

        for change in mem::take(&mut played.changes) {
            match &change {
                Change::Added(text) => {
                    let index = self.lines.len() - lines.len();
                    file.added.extend(text.lines().map(|line| new_line(index, line)));
                }
                Change::Moved(comment) => file.added.push(comment.trim_end_matches('\n').to_owned()),
                Change::AddedShorthand => file.added.push(SHORTHAND.trim_end().to_owned()),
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
        played.changes = file.changes;
        played.text = file.text;
    }

    /// Returns the number of the first line, other than output, that an updated file has lost or reads in another way.
    /// That file may have more answers, and a comment may have moved below the output around it.
    pub(crate) fn first_loss(&self, updated: &Self) -> Option<usize> {
        let lost_in = |is_comment: bool| {
            let is_compared = |(_, line): &(usize, &Line)| {
                line.is_authored() && (line.step.kind == LineKind::Comment) == is_comment
            };
            let mut new = (1..).zip(&updated.lines).filter(is_compared).map(|(_, line)| line);
            for (number, old) in (1..).zip(&self.lines).filter(is_compared) {
                let is_same = |line: &Line| line.step.kind == old.step.kind && line.text() == old.text();
                if !new.find(|line| is_same(line) || !line.may_be_new()).is_some_and(is_same) {
                    return Some(number);
                }
            }
            new.any(|line| !line.may_be_new()).then_some(self.lines.len())
        };
        lost_in(false).into_iter().chain(lost_in(true)).min()
    }
}

impl Line {
    /// Returns whether the line is the author's, and not the output of a tool.
    fn is_authored(&self) -> bool {
        let text = self.saved.trim();
        let is_markup = is_fence(&self.step.text)
            || ["<!--", "{/*"].iter().any(|mark| self.step.text.trim_start().starts_with(mark));
        !text.is_empty()
            && (self.step.kind != LineKind::Output
                || self.is_doubtful
                || is_markup
                || resembles_input(&self.step.text))
    }

    fn may_be_new(&self) -> bool {
        !self.step.kind.is_step() || self.step.kind == LineKind::Answer
    }

    /// Returns the line without its margin, which a comment loses when it moves.
    fn text(&self) -> &str {
        if self.step.kind == LineKind::Comment { self.step.text.trim() } else { self.saved.trim_end() }
    }
}

/// The new file so far. Added lines go right below the last line of a session, and so never into prose.
#[derive(Default)]
struct Restored<'l> {
    changes: Vec<Change>,
    text: String,
    ending: &'static str,
    /// The margin of the last line, unless no output can stand below that.
    margin: Option<&'l str>,
    /// Whether the last line that is not blank is input, which has no output yet.
    is_after_input: bool,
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
            Role::Sequel(margin) => {
                if self.is_after_input {
                    self.margin = None;
                }
                Some(margin.as_str())
            }
        };
        self.flush(margin);
        self.margin = margin;
        if line.step.kind != LineKind::Blank {
            self.is_after_input = line.step.kind.is_typed() || line.step.kind == LineKind::Unanswered;
        }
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
        for line in mem::take(&mut self.prose) {
            self.keep(line);
        }
        if let Some(margin) = below {
            self.add(margin);
        }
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
