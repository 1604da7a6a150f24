//! Keeps a script's commands and its passwords apart.
//!
//! In a script, the password for a prompt is the line after its command. Two things can go wrong. If the command does
//! not prompt, its password is read as the next command, and must not be echoed. If the password is missing, the
//! prompt reads the next command, and must not use that as a password.

use std::io::{self, IsTerminal, Read, Write};
use std::mem;
use std::rc::Rc;

use protocol::Secret;
use rustix::process::getpgrp;
use rustix::termios::tcgetpgrp;
use zeroize::Zeroizing;

use super::{EchoedBy, Origin, Script, UnlessDirective};
use crate::ui::diagnostics::report_advice;
use crate::ui::line::{RawLine, starts_with_hash};
use crate::ui::line_rules::{LineRules, expects_password_line, is_remark};
use crate::ui::redaction::redact_continued;
use crate::ui::{
    ConsoleInput, ConsoleOutput, Input, InputKind, Stream, redact_complete_line, redact_every_word, report,
};

/// The reason why a password prompt has not taken the next line.
pub(crate) const NOT_A_PASSWORD: &str = "the password is missing: the next line is a command or an answer";

/// What happens if a script that is not on standard input has no line for a password prompt.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum MissingPassword {
    /// The prompt is cancelled, and the missing password is reported.
    #[default]
    Fails,
    /// A person at the terminal is prompted, if there is one.
    IsAsked,
    /// Nobody is prompted, but the script is read as if a person had answered. This is for `--syntax-check`.
    IsAssumed,
}

/// The state from which a script judges whether its next line is a password.
#[derive(Default)]
pub(super) struct Passwords {
    /// `None` if no command can follow a password prompt, which then takes any line.
    pub(super) rules: Option<Rc<dyn LineRules>>,
    pub(super) missing: MissingPassword,
    /// The stream for password prompts, if they do not go where the other prompts go.
    pub(super) prompt_stream: Option<Stream>,
    /// Set if the next line is a password that the last command has not prompted for yet.
    is_password_next: bool,
    /// Set if a command has prompted for a password or has lacked one, and no line has named a command since.
    is_password_likely: bool,
    /// Set if the last command has found an empty line in place of a password, as an unset shell variable leaves.
    /// No person is then asked for that command's password.
    had_empty_password: bool,
    /// Set if the last password prompt has ended by [`MissingPassword::IsAssumed`].
    was_assumed: bool,
    /// Set if the last line names no command and may be a password, so that all its words are echoed as `*`.
    pub(super) is_masked: bool,
    /// The value of [`InputStatus::rejected`](crate::ui::InputStatus).
    pub(super) rejected_line: Option<Secret>,
    /// The last command, redacted, if it is going to prompt for a password. A person who is asked for that password is
    /// shown the command once, to know what the prompt is for.
    command_to_show: Option<String>,
    /// The earlier lines of a command that a backslash continues in the next line.
    pub(super) begun: Option<Zeroizing<String>>,
}

impl<R: Read, W: Write> Script<R, W> {
    /// Sends password prompts to standard error if a person types at a terminal, but has redirected standard output, as
    /// in `| grep Total`. The person would otherwise see no prompt, and the program would seem to hang.
    pub(in crate::ui) fn with_visible_password_prompts(mut self) -> Self {
        if io::stdin().is_terminal() && io::stderr().is_terminal() && !io::stdout().is_terminal() {
            self.passwords.prompt_stream = Some(Stream::Error);
        }
        self
    }

    /// Reads and echoes the next command line.
    pub(super) fn read_command(&mut self, prompt: &str) -> UnlessDirective<Input<String>> {
        // If a person's prompt follows the script, the script must not end with an empty prompt of its own. So it
        // prints a prompt only when it has found a line for it.
        let (prompt_before, prompt_after) = if self.precedes_prompt { ("", prompt) } else { (prompt, "") };
        let mut read = self.next_command_line(prompt_before)?;
        let begun = self.passwords.begun.take();
        // A backslash does not continue a command in another source.
        while begun.is_none() && self.moves_on_after(&read) {
            read = self.next_command_line("")?;
        }

        self.passwords.is_masked = false;
        self.passwords.had_empty_password = false;
        self.passwords.rejected_line = match &read {
            RawLine::Rejected(line, _) => Some(Secret::new(line.as_str().to_owned())),
            RawLine::Line(_) | RawLine::End => None,
        };

        if let RawLine::Line(line) = &read {
            self.passwords.is_password_next = expects_password_line(line, self.redact);
            self.passwords.command_to_show =
                self.passwords.is_password_next.then(|| redact_complete_line(self.redact, line));
            self.note_command(begun.as_deref().map(String::as_str), line);
        }
        if self.precedes_prompt && matches!(read, RawLine::End) {
            return Ok(Input::Ended);
        }
        self.write_prompt(prompt_after);
        let redact = if self.passwords.is_masked { redact_every_word } else { self.redact };
        let begun = begun.unwrap_or_default();
        Ok(self.echo_line(read, |line| redact_continued(redact, &begun, line)))
    }

    /// Prints a prompt, and reads the next line that is meant as a command.
    fn next_command_line(&mut self, prompt: &str) -> UnlessDirective<RawLine> {
        // A command that fails before it prompts, for example on an invalid argument, leaves its password line unread.
        // Skip that line: treated as a command, it would be echoed.
        let mut is_password =
            mem::take(&mut self.passwords.is_password_next) && self.echoed_by == EchoedBy::Console;
        let mut skipped = None;
        let is_answer = self.is_answer;
        let rules = self.passwords.rules.clone();

        let is_wanted = |line: &str| {
            if mem::take(&mut is_password) && !rules.as_ref().is_some_and(|it| it.is_whole_command(line)) {
                // A new password is given twice, so remember it to skip the repetition too.
                skipped = Some(Zeroizing::new(line.to_owned()));
                return false;
            }
            let is_repeated = skipped.take().is_some_and(|skipped: Zeroizing<String>| *skipped == line);
            !is_repeated && !starts_with_hash(line) && !is_answer(line)
        };

        let read = self.next_line_after_prompt(prompt, is_wanted);
        let read = self.after_directives(read)?;
        Ok(self.leaving_server_mode(read))
    }

    /// Decides whether to mask a line that was read as a command, and notes what the line says about the next one.
    /// `begun` has the earlier lines of the same command.
    fn note_command(&mut self, begun: Option<&str>, line: &str) {
        let passwords = &mut self.passwords;
        let Some(rules) = &passwords.rules else { return };
        let whole = Zeroizing::new([begun.unwrap_or_default(), line].concat());
        if whole.trim().is_empty() {
            return;
        }
        let is_named = rules.names_command(&whole);
        // Masking is pointless if a terminal has echoed the line already. A script without an origin, such as a
        // recording, is not masked either, because its lines must be fit to be played again.
        let may_mask = self.origin.is_some() && self.echoed_by == EchoedBy::Console && begun.is_none();
        passwords.is_masked =
            may_mask && !is_named && (passwords.is_password_likely || rules.resembles_password(line));
        passwords.is_password_likely =
            rules.lacks_password(&whole) || (passwords.is_password_likely && !is_named);
        if !passwords.is_masked {
            passwords.begun = rules.continued(&whole).map(|begun| Zeroizing::new(begun.to_owned()));
        }
    }

    /// Returns whether the last password prompt has ended by [`MissingPassword::IsAssumed`].
    pub(crate) fn has_assumed_password(&self) -> bool {
        self.passwords.was_assumed
    }

    /// Prompts for a password. If the next line is not a password, that line stays unread. The prompt then goes to a
    /// person if that is allowed and possible, and is cancelled otherwise.
    pub(super) fn read_password(&mut self, prompt: &str) -> UnlessDirective<Input<String>> {
        self.passwords.is_password_next = false;
        self.passwords.is_password_likely = true;
        self.passwords.was_assumed = false;
        let rules = self.passwords.rules.clone();

        let allows_asking =
            self.passwords.missing != MissingPassword::Fails && matches!(self.origin, Some(Origin::Named(_)));
        let is_assumed = self.passwords.missing == MissingPassword::IsAssumed;
        let may_ask =
            allows_asking && !self.passwords.had_empty_password && (is_assumed || is_in_foreground());
        // If a person is asked, `ask_person` prints the prompt. To avoid printing it twice, read the line first, and
        // print the prompt only if that line is the password. But if the line has not arrived, its sender may be
        // waiting for the prompt, which must then come first.
        let (prompt_before, prompt_after) =
            if may_ask && !self.would_wait() { ("", prompt) } else { (prompt, "") };
        let read = self.next_line_after_prompt(prompt_before, |line| rules.is_none() || !is_remark(line));

        let is_no_password = |line: &str| {
            // A script that leaves the password to a person may go on with the answer to the command's confirmation.
            let confirms = ["y", "yes"].iter().any(|yes| line.trim().eq_ignore_ascii_case(yes));
            (allows_asking && confirms) || rules.as_ref().is_some_and(|rules| rules.is_whole_command(line))
        };
        match read {
            RawLine::Line(line) if is_no_password(&line) => self.pushed_back = Some(RawLine::Line(line)),
            RawLine::End if may_ask && !self.lost => {}
            read => {
                if matches!(&read, RawLine::Line(line) if line.is_empty()) {
                    self.passwords.had_empty_password = true;
                }
                self.write_prompt(prompt_after);
                let input = self.echo_answer(read, |_| String::new())?;
                if matches!(input, Input::Ended) {
                    self.hint_at_unread_pipe();
                }
                return Ok(input);
            }
        }

        if may_ask && is_assumed {
            self.passwords.was_assumed = true;
            return Ok(Input::Interrupted);
        }

        if may_ask {
            return Ok(self.ask_person(prompt));
        }

        self.echo("\n");
        match self.echoed_by {
            EchoedBy::Console => self.report_failure(NOT_A_PASSWORD),
            EchoedBy::Terminal => report(NOT_A_PASSWORD),
        }
        self.hint_at_unread_pipe();
        Ok(Input::Interrupted)
    }

    /// Call this if a password is missing. If the script is not on standard input, the user may have piped the password
    /// into the program. That pipe is not read, because it may as well be meant for a loop around the program.
    fn hint_at_unread_pipe(&mut self) {
        let is_named = matches!(self.origin, Some(Origin::Named(_)));
        let was_stopped = self.lost || self.signals.caught().is_some();
        if is_named && !was_stopped && !self.passwords.had_empty_password && !io::stdin().is_terminal() {
            self.hint("With -c, -f or scriptfile, -hpswd takes no piped input; use -env NAME instead");
        }
    }

    /// Prompts a person at the terminal. The command is printed first, unless the terminal has shown it already.
    fn ask_person(&mut self, prompt: &str) -> Input<String> {
        let is_shown = self.output.echoes_commands() && io::stdout().is_terminal();
        if let Some(command) = self.passwords.command_to_show.take()
            && !is_shown
        {
            report_advice(&command);
        }

        let terminal = Script::new(io::stdin(), Stream::Error, self.redact, EchoedBy::Terminal);
        terminal
            .named(Origin::StandardInput)
            .with_signals(self.signals.clone())
            .ask(prompt, InputKind::Password)
    }
}

/// Returns whether a person can see a prompt on standard error, and answer it on standard input.
fn is_in_foreground() -> bool {
    io::stderr().is_terminal() && tcgetpgrp(io::stdin()).is_ok_and(|foreground| foreground == getpgrp())
}
