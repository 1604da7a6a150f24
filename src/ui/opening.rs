//! Chooses and opens the console for a program's input and output.

use std::io::{self, IsTerminal, LineWriter, Read, Write};
use std::path::Path;

use clap::ValueEnum;
use client::interrupt::Interrupt;

use super::script::{EchoedBy, Format, Origin, Script, Source, open_file, stdin_echo};
use super::signals::SignalWatch;
use super::terminal::{Terminal, TerminalMode};
use super::{Console, Language, Redact, Stream, Verbosity};

/// The source of command lines.
pub(crate) enum Lines {
    /// Standard input, which may be a terminal or a script.
    Stdin,
    /// A named source, such as a file. The name appears in reports of failed lines.
    Named { name: String, lines: Box<dyn Read> },
}

impl Lines {
    /// Opens a script file.
    ///
    /// # Errors
    ///
    /// Fails if the file cannot be opened, or is too large.
    pub(crate) fn of_file(path: &Path) -> io::Result<Self> {
        Ok(Self::Named { name: path.display().to_string(), lines: open_file(path)? })
    }

    /// Returns a script that reads these lines, and discards its output until it is given a writer.
    pub(crate) fn into_script(self, language: &Language) -> Script {
        let (input, origin): (Box<dyn Read>, Origin) = match self {
            Self::Stdin => (Box::new(io::stdin()), Origin::StandardInput),
            Self::Named { name, lines } => (lines, Origin::Named(name)),
        };
        silent_script(input, language.redact, EchoedBy::Console)
            .named(origin)
            .skipping_answers(language.is_answer)
    }
}

/// Returns a script that reads these sources in turn, and discards its output until it is given a writer.
pub(crate) fn script_of(sources: Vec<Source>, language: &Language) -> Script {
    let no_input: Box<dyn Read> = Box::new(io::empty());
    silent_script(no_input, language.redact, EchoedBy::Console)
        .reading(sources)
        .skipping_answers(language.is_answer)
}

/// The format of standard output: the session's text, or one JSON line for each command.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Output {
    Text,
    Json,
}

/// Returns whether both standard input and standard output are terminals.
#[must_use]
pub(crate) fn is_at_terminal() -> bool {
    io::stdin().is_terminal() && io::stdout().is_terminal()
}

/// Opens the console for a script. If it is quiet, it prints only its commands' text, without prompts and without the
/// echo of its lines.
pub(crate) fn open_script(
    script: Script,
    output: Output,
    verbosity: Verbosity,
    interrupt: &Interrupt,
) -> io::Result<Box<dyn Console>> {
    let format = match (output, verbosity) {
        (Output::Text, Verbosity::Normal) => Format::Text,
        (Output::Text, Verbosity::Quiet) => Format::Quiet,
        (Output::Json, _) => Format::Json(String::new()),
    };
    on_standard_output(script, format, interrupt)
}

/// Opens a console whose output another program parses. Its prompts go to `prompts`, which should be standard error if
/// a person may answer, and a sink if the answers are piped in. If only standard output is not a terminal, password
/// prompts go to standard error in either case.
///
/// # Errors
///
/// Fails if signal handlers cannot be installed.
pub(crate) fn open_split(
    redact: Redact,
    interrupt: &Interrupt,
    prompts: impl Write + 'static,
) -> io::Result<Box<dyn Console>> {
    let script = silent_script(io::stdin(), redact, stdin_echo()).named(Origin::StandardInput);
    on_standard_output(script.with_visible_password_prompts(), Format::Separate(Box::new(prompts)), interrupt)
}

/// Opens the console on standard input and output. If both are terminals, it is a [`Terminal`] that saves a person's
/// lines in `history`; otherwise it is a [`Script`].
///
/// # Errors
///
/// Fails if the terminal's modes cannot be set, or signal handlers cannot be installed.
pub(crate) fn open(
    language: Language,
    interrupt: &Interrupt,
    history: Option<&Path>,
    mode: Option<TerminalMode>,
) -> io::Result<Box<dyn Console>> {
    if is_at_terminal() {
        return Ok(Box::new(Terminal::open(language, interrupt.clone(), history, mode)?));
    }
    on_standard_output(stdin_script(&language), Format::Text, interrupt)
}

/// Works like [`open`], for one command from the program's arguments. A terminal's modes and input are left alone
/// unless that command prompts, so the program can run in the background, or beside other programs.
pub(crate) fn open_for_command(
    language: Language,
    interrupt: &Interrupt,
    mode: Option<TerminalMode>,
) -> io::Result<Box<dyn Console>> {
    if is_at_terminal() {
        return Ok(Box::new(Terminal::open_lazily(language, interrupt.clone(), None, mode)?));
    }
    on_standard_output(stdin_script(&language).with_visible_password_prompts(), Format::Text, interrupt)
}

fn stdin_script(language: &Language) -> Script<io::StdinLock<'static>> {
    let script = silent_script(io::stdin().lock(), language.redact, stdin_echo());
    script.named(Origin::StandardInput).skipping_answers(language.is_answer)
}

/// Returns a script that discards its output until it is given a writer.
fn silent_script<R: Read>(input: R, redact: Redact, echoed_by: EchoedBy) -> Script<R> {
    Script::new(input, Box::new(io::sink()), redact, echoed_by)
}

/// Makes the script write to standard output in this format, and starts its signal handling.
fn on_standard_output(
    script: Script<impl Read + 'static>,
    format: Format,
    interrupt: &Interrupt,
) -> io::Result<Box<dyn Console>> {
    let script = script.with_output(Box::new(LineWriter::new(Stream::Output)), format);
    Ok(Box::new(script.with_signals(SignalWatch::start(interrupt.clone())?)))
}
