//! Decides when a script's directives, the lines that begin with `#!`, are due.
//!
//! A directive is due just before the line below it is used, as a command or as the answer to a prompt. Below `quit`,
//! only those directives are due that begin another session.
//!
//! Unless the cluster accepts all directives, no session starts below `quit` at all, because operators keep commands
//! there that must not run. A test cluster would run that session, so the script warns.

use std::collections::VecDeque;
use std::io::{Read, Write};

use super::input::Waiting;
use super::{EchoedBy, MAX_SKIPPED, Origin, Script, UnlessDirective};
use crate::ui::line::{RawLine, is_directive, starts_with_hash};
use crate::ui::{Below, DirectiveLine, DirectiveSupport, Place, make_safe_for_expect, report};

const SESSION_NOT_RUN: &str = "the session that begins here does not run, because on a lasting cluster a script \
    ends at quit or exit; to run the session, move it above that line";

/// The directives that a script has read, but not returned yet, each with its line number.
#[derive(Default)]
pub(super) struct Directives {
    pub(super) support: Option<DirectiveSupport>,
    /// The directives above the next line. They are due only when that line is consumed, because a prompt may just peek
    /// at it.
    pub(super) queued: VecDeque<(usize, String)>,
    /// The directives that were found below `quit`, and begin another session once the current one has ended.
    found: VecDeque<(usize, String)>,
    /// The first step that a `quit` has left out, in any source.
    pub(super) left_out: Option<Place>,
}

impl<R: Read, W: Write> Script<R, W> {
    /// Returns what has been read, unless a directive above it is due. The line is then put back.
    pub(super) fn after_directives(&mut self, read: RawLine) -> UnlessDirective<RawLine> {
        let Some((number, text)) = self.directives.queued.pop_front() else { return Ok(read) };
        let below = if matches!(read, RawLine::End) { Below::End } else { Below::Line };
        self.pushed_back = Some(read);
        Err(DirectiveLine { text, place: self.place_of(number), below })
    }

    /// Returns whether leaving out a line below `quit` may lose something. That is not so for a comment or a directive,
    /// a stray answer such as `y`, or another `quit` or `exit`.
    pub(crate) fn may_be_step(&self, line: &str) -> bool {
        let is_ending = self.is_quit(line) || ["exit", "quit"].contains(&line.trim());
        !(line.trim().is_empty() || starts_with_hash(line) || (self.is_answer)(line) || is_ending)
    }

    /// Returns the next of the directives that begin another session below `quit`.
    pub(super) fn next_session_directive(&mut self) -> Option<DirectiveLine> {
        if self.directives.found.is_empty() && self.echoed_by == EchoedBy::Console {
            self.find_next_session();
        }
        let (number, text) = self.directives.found.pop_front()?;
        Some(DirectiveLine { text, place: self.place_of(number), below: Below::Line })
    }

    /// Skips the lines below `quit`, up to a directive that begins another session. Returns whether that session is to
    /// run. Its directive and those right above it are then in `found`.
    pub(super) fn find_next_session(&mut self) -> bool {
        let Some(DirectiveSupport { accepts_all, is_session_start, .. }) = self.directives.support else {
            return false;
        };
        // The rest of standard input may be meant for the next program, and is left alone if nothing can follow.
        let is_on_stdin = self.origin == Some(Origin::StandardInput)
            || self.name().is_some_and(|it| files::is_standard_input(&it));
        let waiting = if self.has_later_sources() && self.echoed_by == EchoedBy::Console {
            // A later source must not delete what a line that is still in a pipe would have saved.
            Waiting::Allowed
        } else if is_on_stdin && !accepts_all {
            Waiting::OnlyBuffered
        } else {
            Waiting::Never
        };

        for _ in 0..MAX_SKIPPED {
            match self.next(waiting) {
                RawLine::Line(line) if is_directive(&line) => {
                    let is_start = is_session_start(&line);
                    if is_start && !accepts_all {
                        self.warn_of_session();
                        self.leave_out();
                        return false;
                    }
                    self.directives.found.push_back((self.line_number, line));
                    if is_start {
                        return true;
                    }
                }
                RawLine::Line(line) if line.trim().is_empty() || starts_with_hash(&line) => {}
                // A comment may be in any encoding.
                RawLine::Rejected(line, _) if starts_with_hash(&line) && !is_directive(&line) => {}
                RawLine::Line(line) if !self.may_be_step(&line) && self.directives.found.is_empty() => {}
                RawLine::Line(_) | RawLine::Rejected(..) => self.leave_out(),
                RawLine::End => break,
            }
        }
        if !self.directives.found.is_empty() {
            self.leave_out();
        }
        false
    }

    /// Notes that the last line does not run. The directives right above it belong to it, and are left out with it.
    fn leave_out(&mut self) {
        let first = self.directives.found.drain(..).next().map_or(self.line_number, |(number, _)| number);
        if self.directives.left_out.is_none() {
            self.directives.left_out = Some(self.place_of(first));
        }
    }

    fn warn_of_session(&self) {
        let place =
            self.place_of(self.line_number).shown().unwrap_or_else(|| format!("line {}", self.line_number));
        report(&make_safe_for_expect(&format!("{place}: warning: {SESSION_NOT_RUN}")));
    }
}
