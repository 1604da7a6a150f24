//! The `singlecmd` mode, which runs one command from the program's arguments, optionally after a login:
//!
//! ```text
//! key_mgmt_util singlecmd loginHSM -u CU -s alice -p secret12 findKey
//! ```
//!
//! Nothing separates the login from the command, so the login ends after a fixed number of words.

use super::{COMMANDS, Logins, Session, run_line};
use crate::tools::grammar::PROMPTED;
use crate::tools::outcome::Outcome;
use crate::tools::{Intent, Restrictions};
use crate::ui::redact_complete_line;
use protocol::Access;

/// One command, and the login to run first, if one is given.
#[derive(Clone)]
pub(crate) struct SingleCommand {
    login: Option<Vec<String>>,
    command: Vec<String>,
}

/// An error in the arguments of `singlecmd`.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum SingleError {
    /// There is no command after `singlecmd`, or after the login.
    #[error("singlecmd: a command is missing")]
    Nothing,
    /// A word is empty or contains whitespace, so it would not survive being joined into a line and split again. A
    /// password in it is masked.
    #[error("singlecmd: {0:?} is empty or contains whitespace, which separates words")]
    Blank(String),
    /// The password ends in a line break. The field is a sentence that says so, without showing the password.
    #[error("singlecmd: {0} A script can pass it with loginHSM -env NAME.")]
    LineBreak(&'static str),
    /// The command has moved into the password's place, as in `-p $PASSWORD findKey` if that variable is not set.
    #[error("singlecmd: the password is missing: -p is followed by the name of a command")]
    NoPassword,
}

/// The number of words in a login: the command, and three options with their values.
const LOGIN_WORDS: usize = 7;

/// The number of words in a login with `-hpswd`, which prompts for the password and so has no value.
const PROMPTED_LOGIN_WORDS: usize = 6;

impl SingleCommand {
    /// Parses the words after `singlecmd`.
    ///
    /// # Errors
    ///
    /// Fails if there is no command or no password, or if a word is empty or contains whitespace.
    pub(crate) fn parse(words: &[String]) -> Result<Self, SingleError> {
        let password = words.iter().skip_while(|word| *word != "-p").nth(1);
        if let Some(note) = password.and_then(|password| files::line_break_note(password)) {
            return Err(SingleError::LineBreak(note));
        }
        let (login, command) = words.split_at(login_words(words));
        if let Some(word) = blank_word(login).or_else(|| blank_word(command)) {
            return Err(SingleError::Blank(word));
        }
        // A password may happen to be a command's name. So it counts as missing only if no command follows the login.
        let is_command = |word: &String| COMMANDS.get(word).is_some();
        let has_command_after_login = !login.is_empty() && command.first().is_some_and(is_command);
        if words.first().is_some_and(|word| is_login(word))
            && password.is_some_and(is_command)
            && !has_command_after_login
        {
            return Err(SingleError::NoPassword);
        }
        // If the password is given twice, the second one is in the command's place. The error about an unknown command
        // would print it, so report a missing command instead.
        let repeats_password = !login.is_empty() && !has_command_after_login && command.first() == password;
        if command.is_empty() || repeats_password {
            return Err(SingleError::Nothing);
        }
        let login = Some(login.to_vec()).filter(|login| !login.is_empty());
        Ok(Self { login, command: command.to_vec() })
    }

    /// Returns the login line, if there is one, and then the command line.
    pub(crate) fn lines(&self) -> impl Iterator<Item = String> {
        self.login.iter().chain([&self.command]).map(|words| words.join(" "))
    }

    /// Logs in and runs the command. Returns `None` if the login failed.
    pub(crate) fn run(self, session: &mut Session<'_>) -> Option<Outcome> {
        session.logins = self.logins();
        if let Some(login) = self.login {
            if run_line(session, &login.join(" "), &Restrictions::default()) != Outcome::Done {
                return None;
            }
            let words: String = self.command.iter().map(|word| format!(" {word} ")).collect();
            session.print(&format!("Command:{words}\n"));
        }
        Some(run_line(session, &self.command.join(" "), &Restrictions::default()))
    }

    /// Returns the users who may log in. AWS's `key_mgmt_util` allows only CUs. This tool also allows COs and the AU if
    /// the HSMs let them run the command, because they could not use that command otherwise.
    fn logins(&self) -> Logins {
        let command = self.command.first().and_then(|word| COMMANDS.find(word).ok());
        match command.and_then(|command| command.permission).map(|permission| permission.access) {
            Some(Access::User) => Logins::Everybody,
            Some(_) | None => Logins::CryptoUsers,
        }
    }
}

/// Returns how many of these words form the login. That is zero if no command follows, because the login is then the
/// command.
fn login_words(words: &[String]) -> usize {
    let is_prompted = words.iter().take(PROMPTED_LOGIN_WORDS).any(|word| word == PROMPTED);
    let count = if is_prompted { PROMPTED_LOGIN_WORDS } else { LOGIN_WORDS };
    if words.first().is_some_and(|word| is_login(word)) && words.len() > count { count } else { 0 }
}

fn is_login(word: &str) -> bool {
    COMMANDS.get(word).is_some_and(|command| command.intent == Intent::LogIn)
}

/// Returns the first word of a command that is empty or contains whitespace, with any password in it masked.
fn blank_word(words: &[String]) -> Option<String> {
    let is_split = |word: &String| word.is_empty() || word.contains(|at: char| at.is_ascii_whitespace());
    let (before, rest) = words.split_at(words.iter().position(is_split)?);
    // Only the whole line shows which words are passwords. Masking keeps the number of characters, so the word is at
    // the same position in the masked line. Each earlier word is followed by one space.
    let start = before.iter().map(|word| word.chars().count() + 1).sum();
    let redacted = redact_complete_line(|line| COMMANDS.redact(line), &words.join(" "));
    Some(redacted.chars().skip(start).take(rest.first()?.chars().count()).collect())
}
