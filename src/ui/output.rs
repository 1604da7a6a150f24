//! What a session prints, and who reads it.

use std::io::{self, IsTerminal};
use std::time::Duration;

/// The destination of a session's output.
pub trait ConsoleOutput {
    /// Shows a message as suits the audience.
    fn show(&mut self, message: Message<'_>);

    /// Returns who reads the output.
    fn audience(&self) -> Audience;

    /// Shows a [`Message::Text`].
    fn print(&mut self, text: &str) {
        self.show(Message::Text(text));
    }

    /// Shows a [`Message::List`].
    fn list(&mut self, text: &str) {
        self.show(Message::List(text));
    }

    /// Shows a [`Message::Failure`].
    fn report_failure(&mut self, text: &str) {
        self.show(Message::Failure(text));
    }

    /// Shows a [`Message::Advice`].
    fn advise(&mut self, text: &str) {
        self.show(Message::Advice(text));
    }

    /// Shows a [`Message::Hint`].
    fn hint(&mut self, text: &str) {
        self.show(Message::Hint(text));
    }

    /// Shows a [`Message::Warning`].
    fn warn(&mut self, text: &str) {
        self.show(Message::Warning(text));
    }
}

/// A piece of output. AWS's tools print only text, so all else stays out of the output that programs read.
///
/// | Message | Person | Expect script | Pipe | Transcript |
/// | --- | --- | --- | --- | --- |
/// | `Text` | fitted to the screen | unchanged | standard output | compared |
/// | `List` | as `Text`, or in a pager | as `Text` | as `Text` | as `Text` |
/// | `Record` | nothing | nothing | a line of `--output json` | nothing |
/// | `Waiting` | a status line | one `Hint` | nothing | nothing |
/// | `Failure` | nothing | nothing | standard error, with the line number | nothing |
/// | `Advice` | on the screen | nothing | standard error | accepted if the file has it |
/// | `Hint` | as `Advice`, unless hints are off | `hint:` on standard error, unless hints are off | as `Advice` | as `Advice` |
/// | `Warning` | standard error | standard error | as `Advice` | as `Advice` |
pub enum Message<'m> {
    /// A command's output, which need not end with a newline.
    Text(&'m str),
    /// Output that may be longer than the screen.
    List(&'m str),
    /// The end of a command in JSON mode. The function turns the text that was printed so far into one JSON line.
    Record(&'m mut dyn FnMut(&str) -> String),
    /// A command has waited this long. The function lists the servers that have not responded.
    Waiting(Duration, &'m mut dyn FnMut() -> Vec<String>),
    /// A command's failure, in one line.
    Failure(&'m str),
    /// What the user can do next.
    Advice(&'m str),
    /// Advice after a failure.
    Hint(&'m str),
    /// What a successful command has left undone.
    Warning(&'m str),
}

/// Who reads a session's output, and on what.
#[derive(Clone, Copy, Default)]
pub struct Audience {
    pub(crate) reader: Reader,
    /// The size of the screen, if a person has line editing.
    pub(crate) screen: Option<Screen>,
    /// Whether a command first logs in again on a server that has lost the login. A program that drives the tool
    /// expects AWS's error instead.
    pub(crate) repeats_logins: bool,
}

/// The kind of reader.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Reader {
    /// A person, who can also be prompted for missing arguments.
    Person,
    /// Possibly a program that drives the terminal, which any unexpected byte could break.
    Expect,
    /// The log of a script.
    Log,
    /// A program that parses standard output, which must then contain only the commands' results.
    Parser,
    /// This program itself, which runs a transcript or a set-up, and shows no warnings.
    #[default]
    Itself,
}

/// The size of a terminal, in characters.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Screen {
    pub(crate) rows: usize,
    pub(crate) columns: usize,
}

impl Audience {
    /// Returns whether the output goes to a terminal, which shows no [`Message::Failure`].
    pub(crate) fn is_terminal(self) -> bool {
        matches!(self.reader, Reader::Person | Reader::Expect)
    }

    /// Wraps sentences at words for a screen, which would break them anywhere. No line is indented, because an
    /// indent marks a command to type. Other readers get the lines as they are.
    pub(crate) fn folded(self, text: String) -> String {
        match self.screen {
            Some(screen) => super::fold::fold(&text, screen.columns, 0),
            None => text,
        }
    }

    pub(crate) fn is_person(self) -> bool {
        self.reader == Reader::Person
    }

    /// Returns whether advice may spell out the password of a new HSM, which is "password". An expect script that sees
    /// this word on the terminal may take it for a prompt.
    pub(crate) fn may_name_password(self) -> bool {
        matches!(self.reader, Reader::Person | Reader::Itself) || !io::stderr().is_terminal()
    }
}
