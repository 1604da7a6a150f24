//! Decides when a script's directives, the lines that begin with `#!`, go to the listener that runs them.
//!
//! A directive normally runs just before the line below it is used, as a command or as the answer to a prompt. On a
//! lasting cluster, two more rules keep a deletion from following a step that has not succeeded:
//!
//! * At a prompt that gets no answer, a directive that deletes a key or a user waits until the command has ended.
//! * Below `quit`, no session starts if a command above that session is left out.
//!
//! Unless the cluster accepts all directives, no session starts below `quit` at all, because operators keep commands
//! there that must not run. A test cluster would run that session, so the script warns.

use std::collections::VecDeque;
use std::io::{Read, Write};

use super::input::Waiting;
use super::{EchoedBy, MAX_SKIPPED, Script};
use crate::ui::line::{RawLine, is_directive, starts_with_hash};
use crate::ui::{Console, DirectiveSupport, Safeguards, make_safe_for_expect, report};

const SESSION_NOT_RUN: &str = "the session that begins here does not run, because on a lasting cluster a script \
    ends at quit or exit; to run the session, move it above that line";

/// The directives that a script has read, but not run yet.
#[derive(Default)]
pub(super) struct Directives {
    /// `None` if the script knows nothing about its cluster, as in a syntax check.
    pub(super) support: Option<DirectiveSupport>,
    /// The directives above the next line. They take effect only when that line is consumed, because a prompt may just
    /// peek at it.
    pub(super) queued: VecDeque<DirectiveLine>,
    /// The directives that wait until the current command has ended.
    postponed: VecDeque<DirectiveLine>,
    /// The directives that were found below `quit`, and begin another session once the current one has ended.
    found: VecDeque<DirectiveLine>,
}

/// A directive, with its line number in the current source.
pub(super) struct DirectiveLine {
    pub(super) number: usize,
    pub(super) line: String,
}

impl Directives {
    fn safeguards(&self) -> Option<&Safeguards> {
        self.support.as_ref()?.safeguards.as_ref()
    }

    fn will_end_session(&self) -> bool {
        self.support
            .as_ref()
            .is_some_and(|it| self.queued.iter().any(|queued| (it.is_session_start)(&queued.line)))
    }
}

impl<R: Read, W: Write> Script<R, W> {
    /// Runs the directives that are due between two commands, until one of them ends the session.
    pub(super) fn run_directives(&mut self) {
        while !self.is_halted
            && let Some(directive) =
                self.directives.postponed.pop_front().or_else(|| self.directives.queued.pop_front())
        {
            self.run_directive(&directive);
        }
    }

    /// Runs the directives above the line that a running command has read.
    ///
    /// If that line is no answer, the command is likely to fail, and its failure may end the script. So on a lasting
    /// cluster, a deletion is postponed. The set-up below a postponed deletion is postponed too, because it may rely on
    /// the deletion, for example by creating the user again.
    pub(super) fn run_directives_at_prompt(&mut self, read: &RawLine) {
        // Below a directive that ends the session, the line is meant for the next session.
        let is_answered = matches!(read, RawLine::Line(line) if self.looks_like_answer(line))
            && !self.directives.will_end_session();

        while !self.is_halted
            && let Some(directive) = self.directives.queued.pop_front()
        {
            let line = &directive.line;
            let must_wait = match self.directives.safeguards() {
                None => false,
                Some(rules) if self.directives.postponed.is_empty() => {
                    !is_answered && (rules.is_deletion)(line)
                }
                Some(rules) => (rules.is_deletion)(line) || (rules.is_setup)(line),
            };
            if must_wait {
                self.directives.postponed.push_back(directive);
            } else {
                self.run_directive(&directive);
            }
        }
    }

    fn run_directive(&mut self, directive: &DirectiveLine) {
        self.progress.note_directive(self.place(directive.number));
        self.is_halted = !(self.on_comment)(&directive.line);
        if self.is_halted {
            self.progress.note_session_end();
        }
    }

    /// Returns whether a line that a prompt has taken was written for that prompt. Some prompts also take a command, or
    /// a blank line, which may be there only to separate two steps.
    pub(crate) fn looks_like_answer(&self, line: &str) -> bool {
        let is_command = self.passwords.rules.as_ref().is_some_and(|rules| rules.is_whole_command(line));
        !line.trim().is_empty() && !is_command
    }

    /// Returns whether leaving out a line below `quit` may lose something. That is not so for a comment or a directive, a
    /// stray answer such as `y`, or another `quit` or `exit`.
    pub(crate) fn may_be_step(&self, line: &str) -> bool {
        let is_ending = self.is_quit(line) || ["exit", "quit"].contains(&line.trim());
        !(line.trim().is_empty() || starts_with_hash(line) || (self.is_answer)(line) || is_ending)
    }

    /// Searches the lines below `quit` for a directive that begins another session, and returns whether that session is to
    /// run.
    pub(super) fn find_next_session(&mut self) -> bool {
        let is_start = self.directives.support.as_ref().map(|support| support.is_session_start);
        is_start.is_some_and(|is_start| self.find_directive(is_start))
    }

    /// Runs the directive that an earlier search has found, or else the next one that `is_wanted` accepts. The
    /// directives right above it run first.
    pub(super) fn run_next_directive(&mut self, is_wanted: fn(&str) -> bool) {
        let was_found_earlier = !self.directives.found.is_empty();
        if was_found_earlier || (self.echoed_by == EchoedBy::Console && self.find_directive(is_wanted)) {
            self.directives.queued.append(&mut self.directives.found);
            self.run_directives();
        }
    }

    /// Skips the lines that have already arrived, up to a directive that `is_wanted` accepts. Returns whether there is
    /// one that is to run. That directive and those right above it are then in `found`, and the safeguards know of a
    /// skipped command. If the cluster runs no session below `quit`, this only warns of the directive.
    fn find_directive(&mut self, is_wanted: fn(&str) -> bool) -> bool {
        if self.directives.support.as_ref().is_some_and(|support| !support.accepts_all) {
            self.warn_of_session_below(is_wanted);
            return false;
        }

        let mut first_skipped = None;
        let mut first_directive = None;
        for _ in 0..MAX_SKIPPED {
            match self.next(Waiting::Never) {
                RawLine::Line(line) if is_directive(&line) => {
                    let is_found = is_wanted(&line);
                    first_directive.get_or_insert(self.line_number);
                    self.directives.found.push_back(DirectiveLine { number: self.line_number, line });
                    if is_found {
                        self.note_left_out(first_skipped);
                        return true;
                    }
                }
                RawLine::Line(line) if line.trim().is_empty() || starts_with_hash(&line) => {}
                // A comment may be in any encoding.
                RawLine::Rejected(line, _) if starts_with_hash(&line) && !is_directive(&line) => {}
                RawLine::Line(line) if !self.may_be_step(&line) && self.directives.found.is_empty() => {}
                // The directives so far belong to this skipped line, and are skipped with it.
                RawLine::Line(_) | RawLine::Rejected(..) => {
                    first_skipped.get_or_insert(first_directive.unwrap_or(self.line_number));
                    self.directives.found.clear();
                }
                RawLine::End => break,
            }
        }
        self.directives.found.clear();
        false
    }

    /// Warns of the first line below `quit` that `is_start` accepts.
    fn warn_of_session_below(&mut self, is_start: fn(&str) -> bool) {
        let Some(name) = self.name().map(String::from) else { return };
        // The rest of standard input may be meant for the next program, so a mere warning must not consume it.
        let is_on_stdin = !self.is_in_named_source() || files::is_standard_input(&name);
        let waiting = if is_on_stdin { Waiting::OnlyBuffered } else { Waiting::Never };

        for _ in 0..MAX_SKIPPED {
            match self.next(waiting) {
                RawLine::Line(line) if is_start(&line) => {
                    let warning = format!("{name}:{}: warning: {SESSION_NOT_RUN}", self.line_number);
                    return report(&make_safe_for_expect(&warning));
                }
                RawLine::Line(_) | RawLine::Rejected(..) => {}
                RawLine::End => return,
            }
        }
    }

    fn note_left_out(&self, line_number: Option<usize>) {
        if let (Some(safeguards), Some(number)) = (self.directives.safeguards(), line_number) {
            safeguards.left_out.get_or_init(|| format!("{}:{number}", self.name().unwrap_or("stdin".into())));
        }
    }
}
