//! Console input and output, for terminals, scripts and tests.
//!
//! Only this module and the programs write to the standard streams. Printing never fails for the caller: once output
//! cannot be written, the console returns no more lines, and the session ends as it does at the end of input.
//!
//! These words recur in this module:
//!
//! * A *person* is a human who types at the terminal, as opposed to a program that drives it, such as expect.
//! * An *answer* is the line that is given at a prompt within a command, such as the `y` of a confirmation.
//! * A *directive* is a line that begins with `#!`, and controls the sessions or a test cluster. An example is
//!   `#! server 1 dies after 2`.
//! * To *redact* a line is to replace each character that may belong to a password with `*`.

mod brackets;
mod complete;
mod diagnostics;
mod fold;
pub(crate) mod hex;
mod line;
mod line_rules;
mod no_echo;
mod opening;
mod pager;
pub(crate) mod plural;
mod pump;
mod redaction;
pub(crate) mod sanitize;
mod script;
mod signal_listener;
mod signals;
mod stream;
mod terminal;
mod tty;
mod tty_modes;
mod verbosity;
pub(crate) mod waiting;

use std::rc::Rc;
use std::time::Duration;

pub use complete::Completion;
pub(crate) use complete::{Candidate, Complete};
pub(crate) use diagnostics::{
    capture_reports, exit, log_filter, report, start_log, start_log_as, warn, with_secret_for_password,
    without_capture, without_log,
};
pub(crate) use fold::{fold, rows};
pub(crate) use line_rules::{LineRules, expects_password_line, is_like_prompted, is_remark};
pub(crate) use no_echo::NoEcho;
pub(crate) use opening::{
    Lines, Output, is_at_terminal, open, open_for, open_for_command, open_script, open_split, script_of,
};
pub(crate) use redaction::{
    DASHES, PASSWORD_WORDS, is_password_flag, redact_complete_line, redact_every_word, redact_unknown_words,
};
pub(crate) use script::{
    CarryOver, MissingPassword, NOT_A_PASSWORD, Progress, ScriptDirectory, Source,
    has_reported_unusable_file, read_script, warn_of_spaces,
};
pub use script::{EchoedBy, Script};
pub(crate) use signal_listener::{ENDING_SIGNALS, set_signal_handler};
pub(crate) use signal_listener::{KEYBOARD_SIGNALS, Sender};
pub(crate) use signals::{before_exit_by_signal, exit_by_signal, not_ignored};
pub(crate) use stream::{Stream, exit_with_usage, write_stdout};
pub(crate) use terminal::{
    DirectiveSupport, ModesGuard, Safeguards, Terminal, TerminalMode, are_hints_off, history_file,
    is_job_of_a_shell, make_safe_for_expect,
};
pub(crate) use verbosity::Verbosity;

use protocol::Secret;

/// The input and output of a session's commands.
///
/// The table shows what the methods do for four kinds of user. The first two use a `Terminal`, which assumes an
/// expect script until it has detected a person. Commands from a pipe, or from the options `-c` and `-f`, are read by
/// a [`Script`]. A transcript is a file with a saved session, which the subcommand `check` plays again to compare the
/// output.
///
/// | Method | Person | Expect script | Pipe | Transcript |
/// | --- | --- | --- | --- | --- |
/// | `print` | fitted to the screen | unchanged | standard output | compared |
/// | `list` | as `print`, or in a pager | as `print` | as `print` | as `print` |
/// | `record` | nothing | nothing | a line of `--output json` | nothing |
/// | `still_waiting` | a status line | one `hint` | nothing | nothing |
/// | `report_failure` | nothing | nothing | standard error, with the line number | nothing |
/// | `advise` | on the screen | nothing | standard error | accepted if the file has it |
/// | `hint` | as `advise`, unless hints are off | `hint:` on standard error, unless hints are off | as `advise` | as `advise` |
/// | `warn` | standard error | standard error | as `advise` | as `advise` |
/// | `screen` | its size, with line editing | `None` | `None` | `None`¹ |
/// | `has_person` | yes | no | no | no¹ |
/// | `has_diagnostics` | yes | yes | yes | no¹ |
/// | `is_aws_compatible` | no | yes | no | if the file has all of AWS's prompts¹ |
/// | `may_name_password` | yes | unless standard error is a terminal | unless standard error is a terminal | yes |
/// | `repeats_logins` | yes | no | no | if the file shows a repeated login |
/// | `prints_only_answers` | no | no | in `cloudhsm-cli` | no |
///
/// ¹ A file that may have been copied from a screen is played a second time. These methods then return what they
/// would for a person.
pub trait Console {
    // Input

    /// Prints `prompt` exactly once, and reads one command line without its line ending.
    fn line(&mut self, prompt: &str) -> Input<String>;

    /// Returns which of two command prompts to pass to [`line`](Self::line): the one for programs, or the one for a
    /// person with line editing. A transcript may have either.
    fn select_prompt<'p>(&self, for_programs: &'p str, with_line_editing: &'p str) -> &'p str {
        if self.screen().is_some() { with_line_editing } else { for_programs }
    }

    /// Like [`line`](Self::line), for the next line of a command. `begun` has the command's earlier lines, from which a
    /// terminal can tell that this line begins with a password.
    fn continuation_line(&mut self, prompt: &str, _begun: &str) -> Input<String> {
        self.line(prompt)
    }

    /// Prints `prompt` and reads the answer, with echo.
    fn answer(&mut self, prompt: &str) -> Input<String>;

    /// Like [`answer`](Self::answer), for a prompt with a fixed set of answers.
    ///
    /// Returns `None` if a script continues with a command instead, because its author expected no prompt. The next
    /// call of [`line`](Self::line) then returns that command.
    fn choose(&mut self, prompt: &str, _is_answer: &dyn Fn(&str) -> bool) -> Option<Input<String>> {
        Some(self.answer(prompt))
    }

    /// Like [`choose`](Self::choose), but a script first skips the lines that `is_leftover` accepts: answers to prompts
    /// that have not appeared. A line that is typed at this prompt is always meant for it.
    fn choose_skipping(
        &mut self,
        prompt: &str,
        is_answer: &dyn Fn(&str) -> bool,
        _is_leftover: &dyn Fn(&str) -> bool,
    ) -> Option<Input<String>> {
        self.choose(prompt, is_answer)
    }

    /// Prints `prompt` and reads an answer without echo. Echo is turned off first, because a program may answer as soon
    /// as it sees the prompt.
    fn secret(&mut self, prompt: &str) -> Input<Secret>;

    /// Sets the state of the session, which a terminal with line editing shows beside the next command prompt.
    fn show_state(&mut self, _state: String) {}

    /// Prepares a terminal for an interactive session, in which lines may be pasted. Call this after
    /// [`set_mode`](Self::set_mode), and before any output.
    ///
    /// A pasted command may prompt for a password or a confirmation. If `is_command` accepts the next pasted line, the
    /// rest of the paste waits until the person has answered.
    fn expect_pastes(&mut self, _is_command: fn(&str) -> bool) {}

    /// Discards the rest of a paste after one of its lines has failed. Only a terminal with line editing does this.
    fn drop_paste(&mut self) {}

    /// Gives a script the `rules` by which it recognizes a command, so that a password prompt does not take the next
    /// command for the password. `missing` says what happens at that prompt instead.
    #[doc(hidden)]
    #[expect(private_interfaces, reason = "only this crate's tools have such rules")]
    fn expect_commands(&mut self, _rules: Rc<dyn LineRules>, _missing: MissingPassword) {}

    /// If a script's last command line was ignored because it is too long or not valid text, returns a lossy copy of
    /// that line. The copy may contain a password, and must be neither run nor shown.
    fn rejected_line(&self) -> Option<Secret> {
        None
    }

    /// Returns the position of a script's last command line, counting from 1. Other consoles return `None`.
    fn last_command_line_number(&self) -> Option<usize> {
        None
    }

    /// Returns the record of how far a script has come. Other consoles have none.
    #[doc(hidden)]
    #[expect(private_interfaces, reason = "only this crate's programs report the progress")]
    fn progress(&self) -> Option<&Progress> {
        None
    }

    /// Returns whether the last command line may be a password, so that no message may quote it.
    fn masks_line(&self) -> bool {
        false
    }

    /// Returns whether the lines come from standard input. If so, nothing else may read standard input.
    fn reads_standard_input(&self) -> bool {
        false
    }

    /// Returns whether the last command line has come from a script file or a `-c` option. Another part of the same
    /// script may still [come from standard input](Self::reads_standard_input).
    #[doc(hidden)]
    fn is_in_named_source(&self) -> bool {
        false
    }

    // Output and reports

    /// Writes text to the session's output. The text need not end with a newline.
    fn print(&mut self, text: &str);

    /// Prints a list. If a person is reading and the list is longer than the screen, it is shown in a pager.
    fn list(&mut self, text: &str) {
        self.print(text);
    }

    /// Finishes a command in JSON mode, where `make` turns the text printed so far into one JSON line. Text consoles
    /// ignore the call.
    fn record(&mut self, _make: &mut dyn FnMut(&str) -> String) {}

    /// Reports progress while a command waits. `waited` is the elapsed time, and `pending` lists the servers that have
    /// not responded.
    fn still_waiting(&mut self, _waited: Duration, _pending: &mut dyn FnMut() -> Vec<String>) {}

    /// Reports a command's failure in one line on standard error, with the script's name and line number. Only scripts
    /// do this.
    fn report_failure(&mut self, _message: &str) {}

    /// Tells the user what to do next. AWS's tools print no such lines, so they stay out of output that programs read:
    /// a script prints them to standard error.
    fn advise(&mut self, _message: &str) {}

    /// Gives advice after a failure. A terminal shows it even before it has detected a person.
    fn hint(&mut self, message: &str) {
        self.advise(message);
    }

    /// Reports on standard error that a successful command has left something undone. Unlike a hint, a warning cannot
    /// be turned off.
    fn warn(&mut self, message: &str) {
        self.advise(message);
    }

    // Questions about the reader

    /// Returns the screen size if a person reads the output, and `None` for programs and files.
    fn screen(&self) -> Option<Screen> {
        None
    }

    /// Returns whether a person is typing, and so can be prompted for missing arguments. A program that drives a
    /// terminal expects AWS's usage error instead.
    fn has_person(&self) -> bool {
        false
    }

    /// Returns whether warnings are shown. If not, as in a transcript, commands skip the requests that only serve a
    /// warning.
    fn has_diagnostics(&self) -> bool {
        false
    }

    /// Returns whether the input may come from a program that was written for AWS's tool and waits for each of its
    /// prompts. People and scripts get fewer prompts.
    fn is_aws_compatible(&self) -> bool {
        !self.has_person()
    }

    /// Returns whether advice may spell out the password of a new HSM, which is "password". An expect script that
    /// sees this word on the terminal may take it for a prompt.
    fn may_name_password(&self) -> bool {
        true
    }

    /// Returns whether a command first logs in again on a server that has lost the login. A program that drives the
    /// tool expects AWS's error instead.
    fn repeats_logins(&self) -> bool {
        self.has_person()
    }

    /// Returns whether another program parses the output, which must then contain only the commands' results, and no
    /// prompts or usage errors.
    fn prints_only_answers(&self) -> bool {
        false
    }

    // The course of a session, and its directives

    /// Selects when a terminal enables its interactive features. Other consoles have none.
    fn set_mode(&mut self, _mode: TerminalMode) {}

    /// Marks the start of a command. If a script gets a signal before it reads the next command, it lets this command
    /// finish and print its results before the program exits. The command's remaining prompts get no answers.
    fn begin_command(&mut self) {}

    /// Marks the end of a command's output. If standard output is a pipe that is closed from now on, its reader has
    /// missed none of this command's results.
    fn end_command(&mut self) {}

    /// Returns the signal that ended the session, which the program should then exit with.
    fn ended_by(&self) -> Option<i32> {
        None
    }

    /// Returns whether input or output has failed. If so, `line` returns `Ended` even if input remains.
    fn is_lost(&self) -> bool;

    /// Passes each later `#!` directive to `listener`, just before the line that follows it takes effect.
    fn on_comment(&mut self, _listener: OnComment) {}

    /// Tells the console which directives the cluster accepts. On a test cluster, a terminal then completes them.
    fn support_directives(&mut self, _support: DirectiveSupport) {}

    /// Names the directives of a test cluster after the output of `help`. Only a terminal does this.
    fn mention_directives(&mut self) {}

    /// Looks through the input that has already arrived for a directive that `is_wanted` accepts. If there is one, it
    /// goes to the listener, after the directives right above it. Only scripts do this, and they never wait. If the
    /// cluster is known not to accept all directives, a script only warns that the directive does not run.
    fn skip_to_directive(&mut self, _is_wanted: fn(&str) -> bool) {}

    /// Continues reading after the listener of [`on_comment`](Self::on_comment) has ended a session. The remaining
    /// lines may be meant for another tool, so the caller passes the callbacks of the tool that runs next.
    fn resume(&mut self, _redact: Redact, _is_answer: IsAnswer) {}
}

/// Prompts for a password until the answer is not empty. No user has an empty password, and a stray Enter would
/// otherwise count as a failed login on every HSM.
pub(crate) fn ask_password(console: &mut dyn Console, prompt: &str) -> Input<Secret> {
    loop {
        match console.secret(prompt) {
            Input::Given(secret) if secret.expose().is_empty() => {}
            input => return input,
        }
    }
}

/// The size of a terminal, in characters.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Screen {
    pub rows: usize,
    pub columns: usize,
}

/// The result of reading input. In every case, the cursor is at the start of a line afterwards.
#[derive(Clone, Copy)]
pub enum Input<T> {
    /// A complete line.
    Given(T),
    /// Ctrl-C, a cancelled prompt, or a line that is not valid text. The line is discarded and the session continues.
    Interrupted,
    /// End of input. No line will follow.
    Ended,
}

/// The message for a line that is not valid UTF-8.
const NOT_TEXT: &str = "Line ignored: not valid UTF-8\n";

/// Replaces each character of a secret in a line by `*`.
///
/// The result has as many characters as the line, and its beginning does not change when more is typed. This lets a
/// terminal echo one character at a time. The exception is a final newline: the line is then complete, and if it is
/// invalid, more of it may be hidden.
pub(crate) type Redact = fn(&str) -> String;

/// The option that makes a command prompt for its password. In a script, the password is the next line.
pub(crate) const PROMPTED: &str = "-hpswd";

/// The callbacks that describe a tool's command syntax to a console.
#[derive(Clone)]
pub(crate) struct Language {
    pub redact: Redact,
    pub is_answer: IsAnswer,
    pub recall: Recall,
    pub is_kept: IsKept,
    pub complete: Complete,
    pub hint: Hint,
}

/// Handles a `#!` directive, and returns whether the script continues.
pub(crate) type OnComment = Box<dyn FnMut(&str) -> bool>;

/// Returns whether a line can only be the answer to a prompt, and not a command.
pub(crate) type IsAnswer = fn(&str) -> bool;

/// Converts a line to its history entry, which has no secrets and can be entered again.
pub(crate) type Recall = fn(&str) -> String;

/// Returns whether a line may be saved in the history file, which takes only valid commands without secrets.
pub(crate) type IsKept = fn(&str) -> bool;

/// Returns the arguments that may follow the typed text, if any.
pub(crate) type Hint = fn(&str) -> Option<String>;
