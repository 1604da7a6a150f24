//! How a session reads its commands, and how a command prompts for more.

use std::rc::Rc;

use super::{Complete, IsAnswer, LineRules, MissingPassword, Progress, Redact};
use protocol::Secret;

/// The source of a session's lines.
pub trait ConsoleInput {
    /// Prints `prompt` exactly once, and reads one line without its line ending.
    ///
    /// A source does not run a directive, but returns it. The caller then repeats the call.
    fn read(&mut self, prompt: &str, kind: InputKind<'_>) -> Reply;

    /// Tells the source how the session proceeds.
    fn notify(&mut self, event: Event<'_>);

    /// Describes the source, and its last command line.
    fn status(&self) -> InputStatus;

    /// Returns the place of the last command line, unless it was typed.
    fn place(&self) -> Option<Place>;

    /// Returns the record of how far a script has come. Other sources have none.
    fn progress(&self) -> Option<&Progress>;

    /// Returns whether the input may come from a program that was written for AWS's tool, and waits for each of its
    /// prompts. People and scripts get fewer prompts. Ask only where a prompt is at stake, because a recording notes
    /// that it lacks one.
    fn expects_every_prompt(&self) -> bool;

    /// Like [`read`](Self::read), but passes over directives. Returns `None` in place of [`Reply::NoAnswer`].
    fn choose(&mut self, prompt: &str, kind: InputKind<'_>) -> Option<Input<String>> {
        loop {
            match self.read(prompt, kind) {
                Reply::Input(input) => return Some(input),
                Reply::NoAnswer => return None,
                Reply::Directive(_) => {}
            }
        }
    }

    /// Like [`choose`](Self::choose), for a prompt that takes any line.
    fn ask(&mut self, prompt: &str, kind: InputKind<'_>) -> Input<String> {
        self.choose(prompt, kind).unwrap_or(Input::Interrupted)
    }

    /// Asks for a password.
    fn secret(&mut self, prompt: &str) -> Input<Secret> {
        match self.ask(prompt, InputKind::Password) {
            Input::Given(secret) => Input::Given(Secret::new(secret)),
            Input::Interrupted => Input::Interrupted,
            Input::Ended => Input::Ended,
        }
    }
}

/// What a prompt asks for.
#[derive(Clone, Copy)]
pub enum InputKind<'q> {
    /// A command line.
    Command {
        /// Who is logged in, and which servers are down. A terminal with line editing shows this beside the prompt.
        state: &'q str,
        /// The prompt that such a terminal shows in place of the one for programs. A transcript may have either.
        editing_prompt: &'q str,
    },
    /// The next line of a command. From these earlier lines, a terminal can tell that it begins with a password.
    Continuation(&'q str),
    /// Any text, with echo.
    Text,
    /// One of a fixed set of answers.
    Choice {
        /// Recognizes those answers.
        is_answer: &'q dyn Fn(&str) -> bool,
        /// Recognizes the answers to prompts that have not appeared, which a script skips.
        is_leftover: &'q dyn Fn(&str) -> bool,
    },
    /// A password. Echo is turned off before the prompt is shown, because a program may answer at once.
    Password,
    /// The directives below `quit` that begin another session. Only a script has any, and it does not wait for them.
    NextSession,
    /// The next line of `-c` or of a file that has not run, although it stands above any `quit`. It is not echoed.
    Unrun,
}

impl InputKind<'_> {
    /// Asks for a command where no terminal can show the prompt.
    pub const BARE_COMMAND: Self = Self::Command { state: "", editing_prompt: "" };
}

/// What a source has found at a prompt.
pub enum Reply {
    /// The line that the prompt takes, or the reason why there is none.
    Input(Input<String>),
    /// At a [`InputKind::Choice`], a script goes on with a command, because its author expected no prompt. That command
    /// is read again.
    NoAnswer,
    /// A directive that is due before the prompt takes its line.
    Directive(DirectiveLine),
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

/// A line that begins with `#!`.
pub struct DirectiveLine {
    pub(crate) text: String,
    pub(crate) place: Place,
    pub(crate) below: Below,
}

/// What follows a directive, apart from comments and other directives.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Below {
    Line,
    End,
    /// Nothing so far, because the directive was typed.
    Unknown,
}

/// The place of a line in a file or a pipe.
#[derive(Clone, Default)]
pub struct Place {
    /// The name of the source, if it knows one.
    pub(crate) source: Option<String>,
    pub(crate) line: usize,
}

impl Place {
    /// Returns the place as reports show it, such as `users.txt:3`, if its source has a name.
    pub(crate) fn shown(&self) -> Option<String> {
        Some(format!("{}:{}", self.source.as_ref()?, self.line))
    }
}

/// A step in the course of a session.
#[derive(Clone, Copy)]
pub enum Event<'e> {
    /// A session begins to read commands. An earlier session may have been that of another tool.
    SessionBegins(&'e SessionRules),
    /// If a script gets a signal from now on, it lets this command finish and print its results before the program
    /// exits. The command's remaining prompts get no answers.
    CommandBegins,
    /// If standard output is a pipe that is closed from now on, its reader has missed none of this command's results.
    CommandEnds,
    /// `help` has listed the commands. On a test cluster, a terminal adds the directives.
    CommandsListed,
    /// A command or a directive has failed. A terminal with line editing drops the rest of a paste.
    Failed,
    /// A directive has ended the session. The line below it is left for the next session.
    Halted,
}

/// What a source needs to know about a session's tool and cluster.
pub struct SessionRules {
    /// With these rules, a password prompt does not take the next command for the password.
    pub(crate) lines: Rc<dyn LineRules>,
    pub(crate) missing_password: MissingPassword,
    pub(crate) redact: Redact,
    pub(crate) is_answer: IsAnswer,
    /// `None` if nothing is known about the cluster, as in a syntax check.
    pub(crate) directives: Option<DirectiveSupport>,
}

/// What a source needs to know about the directives that a cluster accepts.
#[derive(Clone)]
pub(crate) struct DirectiveSupport {
    /// The text that follows the output of `help`.
    pub(crate) summary: String,
    /// Completes the text after `#!`.
    pub(crate) complete: Complete,
    /// Whether the cluster accepts all directives, as a test cluster does. If not, a terminal offers none, and a script
    /// begins no session below `quit`.
    pub(crate) accepts_all: bool,
    /// Tells whether a line is a directive that begins another session.
    pub(crate) is_session_start: fn(&str) -> bool,
}

/// The state of a source, and facts about its last command line.
#[derive(Default)]
pub struct InputStatus {
    /// The signal that has ended the session, which the program should then exit with.
    pub(crate) signal: Option<i32>,
    /// Whether input or output has failed. If so, the input has ended, even if lines remain.
    pub(crate) is_lost: bool,
    pub(crate) standard_input: StandardInput,
    /// Whether the line was entered at a terminal after all earlier failures had appeared there.
    pub(crate) is_attended: bool,
    /// Whether the line may be a password, so that no message may quote it.
    pub(crate) is_masked: bool,
    /// A lossy copy of the line, if it was ignored because it is too long or not valid text. The copy may contain a
    /// password, and must be neither run nor shown.
    pub(crate) rejected: Option<Secret>,
    /// The first command that a `quit` has left out, so that no later deletion may rely on it.
    pub(crate) left_out: Option<Place>,
}

/// Whether standard input has commands. If so, nothing else may read it.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum StandardInput {
    #[default]
    Free,
    /// The last command has come from standard input.
    ThisSource,
    /// The last command has come from `-c` or a file, beside `-f -`.
    OtherSource,
}
