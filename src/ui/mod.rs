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
mod input;
mod line;
mod line_rules;
mod no_echo;
mod opening;
mod output;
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
mod type_ahead;
mod verbosity;
pub(crate) mod waiting;

pub use complete::Completion;
pub(crate) use complete::{Candidate, Complete};
pub(crate) use diagnostics::{
    capture_reports, exit, log_filter, report, start_log, start_log_as, start_log_without_prompts, warn,
    with_secret_for_password, without_capture, without_log,
};
pub(crate) use fold::{fold, rows};
pub(crate) use input::{Below, DirectiveLine, DirectiveSupport, SessionRules, StandardInput};
pub use input::{ConsoleInput, Event, Input, InputKind, InputStatus, Place, Reply};
pub(crate) use line_rules::{
    LineRules, expects_password_line, is_like_prompted, is_remark, is_spaced_comment,
};
pub(crate) use no_echo::NoEcho;
pub(crate) use opening::{
    Lines, Output, is_at_terminal, open, open_for_command, open_script, open_split, script_of,
};
pub use output::{Audience, ConsoleOutput, Message};
pub(crate) use output::{Reader, Screen};
pub(crate) use redaction::{
    DASHES, PASSWORD_WORDS, is_password_flag, redact_complete_line, redact_every_word, redact_unknown_words,
};
pub(crate) use script::{
    CarryOver, MissingPassword, NOT_A_PASSWORD, Preview, ScriptDirectory, Source, has_reported_unusable_file,
    read_script, warn_of_spaces,
};
pub use script::{EchoedBy, Progress, Script};
pub(crate) use signal_listener::{ENDING_SIGNALS, set_signal_handler};
pub(crate) use signal_listener::{KEYBOARD_SIGNALS, Sender};
pub(crate) use signals::{before_exit_by_signal, exit_by_signal, exit_on_signals, not_ignored};
pub(crate) use stream::{Stream, exit_with_usage, write_stdout};
pub(crate) use terminal::{
    ModesGuard, Terminal, TerminalMode, are_hints_off, history_file, is_job_of_a_shell, make_safe_for_expect,
};
pub(crate) use verbosity::Verbosity;

use protocol::Secret;

/// The word that begins the notice of a rehearsal, and stands beside or above its prompt.
pub(crate) const REHEARSAL: &str = "REHEARSAL";

/// The sentence that begins the report of a rehearsal.
pub(crate) const REHEARSAL_END: &str = "End of the rehearsal.";

/// The input and output of a session.
///
/// A `Terminal` serves a person or an expect script, and assumes the latter until it has detected a person. A
/// [`Script`] reads a pipe, or the options `-c` and `-f`. The player and the recorder of transcripts are consoles, too.
pub trait Console: ConsoleInput + ConsoleOutput {}

impl<C: ConsoleInput + ConsoleOutput> Console for C {}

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
    /// Tells a pasted command from a pasted line that may be a password.
    pub is_pasted_command: fn(&str) -> bool,
    pub complete: Complete,
    pub hint: Hint,
}

/// Returns whether a line can only be the answer to a prompt, and not a command.
pub(crate) type IsAnswer = fn(&str) -> bool;

/// Converts a line to its history entry, which has no secrets and can be entered again.
pub(crate) type Recall = fn(&str) -> String;

/// Returns whether a line may be saved in the history file, which takes only valid commands without secrets.
pub(crate) type IsKept = fn(&str) -> bool;

/// Returns the arguments that may follow the typed text, if any.
pub(crate) type Hint = fn(&str) -> Option<String>;
