//! Where lines come from and text goes: a terminal, a script, a test.
//!
//! Only this folder and the programs print. Printing never fails for the caller: once output cannot be written, the
//! console returns no more lines, and the session ends as at the end of input.

mod aside;
mod complete;
mod diagnostics;
mod fold;
mod json;
mod line;
mod no_echo;
mod pager;
mod pump;
mod script;
mod signals;
mod terminal;
mod tty;
mod utf8;

use std::io::{self, IsTerminal, Read, Write};
use std::path::Path;
use std::time::Duration;

use aside::Aside;
use clap::ValueEnum;
pub use complete::{Candidate, Complete, Completion};
pub use diagnostics::{exit, logged, report, start_log, start_log_as, warn};
pub use fold::{fold, rows};
pub use json::JsonConsole;
pub use script::{EchoedBy, Origin, Script, read_script, warn_of_spaces};
use signals::SignalWatch;
pub use signals::{end_by, not_ignored};
pub use terminal::{Terminal, TerminalMode, history_file};

use client::interrupt::Interrupt;
use protocol::Secret;

/// A console, which commands read from and print to.
pub trait Console {
    /// Prints `prompt`, once and with nothing after it, and reads one command line without its line end.
    fn line(&mut self, prompt: &str) -> Input<String>;

    /// Prints `question` and reads the answer, which is echoed.
    fn answer(&mut self, question: &str) -> Input<String>;

    /// As [`answer`](Self::answer), for a question with few answers. `None` if a script has a command there, as its author
    /// expected no question: the next [`line`](Self::line) is that command.
    fn choose(&mut self, question: &str, _is_answer: &dyn Fn(&str) -> bool) -> Option<Input<String>> {
        Some(self.answer(question))
    }

    /// Prints `prompt` and reads an answer that is not echoed. Echo is off before the prompt appears: a program may answer
    /// as soon as it sees the prompt.
    fn secret(&mut self, prompt: &str) -> Input<Secret>;

    /// Writes some of the session's text. It need not be whole lines.
    fn print(&mut self, text: &str);

    /// Prints a list, which may be longer than the screen. People then read it in a pager.
    fn list(&mut self, text: &str) {
        self.print(text);
    }

    /// The screen of a person who reads what is printed; `None` for programs and files.
    fn screen(&self) -> Option<Screen> {
        None
    }

    /// Chooses when a terminal has the features for people. Other consoles never have them.
    fn set_mode(&mut self, _mode: TerminalMode) {}

    /// Ends a command in JSON mode: `make` turns the text printed so far into one JSON line. Text consoles do nothing.
    fn record(&mut self, _make: &mut dyn FnMut(&str) -> String) {}

    /// Called while a command waits. `waited` is the time so far; `pending` names the servers that have not answered.
    fn still_waiting(&mut self, _waited: Duration, _pending: &mut dyn FnMut() -> Vec<String>) {}

    /// Reports on standard error, in one line, what became of a command, with its file and line number, if the lines come
    /// from a file.
    fn blame(&mut self, _what: &str) {}

    /// Tells a person what to do next. The original prints no such lines, so programs that read its output never get them:
    /// a script has them on standard error.
    fn advise(&mut self, _what: &str) {}

    /// Advice after a failure. A terminal shows it even before it knows that a person is typing.
    fn hint(&mut self, what: &str) {
        self.advise(what);
    }

    /// Reports on standard error that a successful command has left something undone. Unlike a hint, it cannot be
    /// switched off.
    fn warn(&mut self, what: &str) {
        self.advise(what);
    }

    /// Whether anybody sees warnings. If not, as in a transcript, no request is sent only to find one.
    fn has_diagnostics(&self) -> bool {
        false
    }

    /// Whether the other end may be a program that was written for the original, and waits for each of its questions. People
    /// and scripts are asked less.
    fn expects_the_original(&self) -> bool {
        !self.has_person()
    }

    /// Whether a person types, who can be asked for what a line lacks. A program that drives a terminal expects the original's
    /// answer to such a line.
    fn has_person(&self) -> bool {
        false
    }

    /// Whether another program parses the output, so that prompts and usage errors stay out of it.
    fn prints_only_answers(&self) -> bool {
        false
    }

    /// Hands each `#!` comment to `listener` from now on, just before the line after it takes effect.
    fn on_comment(&mut self, _listener: OnComment) {}

    /// Reads on after the listener has ended a session. A script's lines may be another tool's from now on.
    fn resume(&mut self, _redact: Redact, _is_answer: IsAnswer) {}

    /// Called before a command runs. Until the next line is read, a signal lets the command end and print what it has
    /// done, and ends the program then. The command's questions get no more answers.
    fn commence(&mut self) {}

    /// The signal that ended the session. The program then ends by it, too.
    fn ended_by(&self) -> Option<i32> {
        None
    }

    /// Whether the lines come from standard input, which then nothing else may read.
    fn reads_standard_input(&self) -> bool {
        false
    }

    /// True once output cannot be written or input cannot be read. `line` then returns `Ended`, even if input remains.
    fn is_lost(&self) -> bool;
}

/// Asks for a password until the answer is not empty. No user has an empty one, and sent to the HSMs, an Enter by mistake
/// would count as a wrong password on each of them.
pub fn ask_password(console: &mut dyn Console, prompt: &str) -> Input<Secret> {
    loop {
        match console.secret(prompt) {
            Input::Given(secret) if secret.expose().is_empty() => {}
            input => return input,
        }
    }
}

/// The size of a terminal, in characters.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(missing_docs, reason = "the names say it")]
pub struct Screen {
    pub rows: usize,
    pub columns: usize,
}

/// Where command lines come from.
pub enum Lines {
    /// Standard input: a terminal, or a script.
    Stdin,
    /// Something with a name, for reports of lines that failed.
    #[expect(missing_docs, reason = "the names say it")]
    Named { name: String, lines: Box<dyn Read> },
}

impl Lines {
    /// Reads the lines of a file, by its path.
    ///
    /// # Errors
    ///
    /// If it cannot be opened, or is too large.
    pub fn of_file(path: &Path) -> io::Result<Self> {
        let file = files::open_within(path, files::limit::SCRIPT).map_err(io::Error::other)?;
        Ok(Self::Named { name: path.display().to_string(), lines: Box::new(file) })
    }
}

/// The content of standard output: the session's text, or one line of JSON per command.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
#[expect(missing_docs, reason = "clap would show it in --help")]
pub enum Output {
    Text,
    Json,
}

/// Whether both standard input and standard output are terminals.
#[must_use]
pub fn is_at_terminal() -> bool {
    io::stdin().is_terminal() && io::stdout().is_terminal()
}

/// Writes a program's whole output to standard output. A reader that closes the pipe has seen enough: that is no error.
///
/// # Errors
///
/// If it cannot be written.
pub fn put(bytes: &[u8]) -> io::Result<()> {
    match io::stdout().write_all(bytes).and_then(|()| io::stdout().flush()) {
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(()),
        written => written,
    }
}

/// The console for these lines and this output: [`open`]'s for a text session on standard input, otherwise a script's.
///
/// # Errors
///
/// If the terminal's modes cannot be set, or signals not be caught.
pub fn open_for(
    lines: Lines,
    output: Output,
    language: Language,
    interrupt: &Interrupt,
    history: Option<&Path>,
) -> io::Result<Box<dyn Console>> {
    let (redact, is_answer) = (language.redact, language.is_answer);
    let watch = || SignalWatch::start(interrupt.clone());
    match (lines, output) {
        (Lines::Stdin, Output::Text) => open(language, interrupt, history),
        (Lines::Stdin, Output::Json) => {
            let script = Script::new(io::stdin(), io::sink(), redact, EchoedBy::Console);
            let script = script.named(Origin::StandardInput).skipping(is_answer).watched(watch()?);
            Ok(Box::new(JsonConsole::new(script, io::stdout())))
        }
        (Lines::Named { name, lines }, Output::Text) => {
            let script = Script::new(lines, io::stdout(), redact, EchoedBy::Console);
            Ok(Box::new(script.named(Origin::Named(name)).skipping(is_answer).watched(watch()?)))
        }
        (Lines::Named { name, lines }, Output::Json) => {
            let script = Script::new(lines, io::sink(), redact, EchoedBy::Console);
            let script = script.named(Origin::Named(name)).skipping(is_answer).watched(watch()?);
            Ok(Box::new(JsonConsole::new(script, io::stdout())))
        }
    }
}

/// The console of a program whose text another program reads. It asks at `questions`: standard error if somebody may
/// answer, and nowhere if standard input has the answers.
///
/// # Errors
///
/// If signals cannot be caught.
pub fn open_aside(
    redact: Redact,
    interrupt: &Interrupt,
    questions: impl Write + 'static,
) -> io::Result<Box<dyn Console>> {
    let echo = if io::stdin().is_terminal() { EchoedBy::Terminal } else { EchoedBy::Console };
    let script = Script::new(io::stdin(), questions, redact, echo).named(Origin::StandardInput);
    let script = script.watched(SignalWatch::start(interrupt.clone())?);
    Ok(Box::new(Aside::new(script, io::stdout())))
}

/// The console for standard input and output: a [`Terminal`] if both are terminals, which saves a person's lines in
/// `history`; otherwise a [`Script`].
///
/// # Errors
///
/// If the terminal's modes cannot be set, or signals not be caught.
pub fn open(
    language: Language,
    interrupt: &Interrupt,
    history: Option<&Path>,
) -> io::Result<Box<dyn Console>> {
    let echo = match (io::stdin().is_terminal(), io::stdout().is_terminal()) {
        (true, true) => return Ok(Box::new(Terminal::open(language, interrupt.clone(), history)?)),
        (true, false) => EchoedBy::Terminal,
        (false, _) => EchoedBy::Console,
    };
    let script = Script::new(io::stdin().lock(), io::stdout(), language.redact, echo);
    let script = script.named(Origin::StandardInput).skipping(language.is_answer);
    Ok(Box::new(script.watched(SignalWatch::start(interrupt.clone())?)))
}

/// The result of reading. In each case the cursor is at the start of a line again.
#[derive(Clone, Copy)]
pub enum Input<T> {
    /// A whole line.
    Given(T),
    /// Ctrl-C, or a line that is not text. It is dropped, and the session goes on.
    Interrupted,
    /// End of input. No line will follow.
    Ended,
}

/// Printed for a line that is not UTF-8.
const NOT_TEXT: &str = "Line ignored: not valid UTF-8\n";

/// Replaces each character of a secret in a line by `*`.
///
/// The result has as many characters as the line, and what is shown of its beginning does not change as it is typed, so
/// that a terminal can echo character by character.
pub type Redact = fn(&str) -> String;

/// The word in a line by which its command asks for a password: in a script it is the next line.
pub const PROMPTED: &str = "-hpswd";

/// A console's knowledge of the lines of its tool.
#[derive(Clone)]
#[expect(missing_docs, reason = "the types say it")]
pub struct Language {
    pub redact: Redact,
    pub is_answer: IsAnswer,
    pub recall: Recall,
    pub is_kept: IsKept,
    pub complete: Complete,
    pub hint: Hint,
}

/// Takes a comment of a script, and returns whether the script goes on.
pub type OnComment = Box<dyn FnMut(&str) -> bool>;

/// Whether a line can only be the answer to a question, and no command.
pub type IsAnswer = fn(&str) -> bool;

/// Makes the line that arrow-up brings back: one that can be entered again, without the secrets.
pub type Recall = fn(&str) -> String;

/// Whether a line may go to the history file: it must be a valid command without a secret.
pub type IsKept = fn(&str) -> bool;

/// The arguments that may follow what was typed; `None` if there are none.
pub type Hint = fn(&str) -> Option<String>;
