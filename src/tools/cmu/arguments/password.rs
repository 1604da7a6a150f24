//! Password arguments. A password is given on the command line, at a prompt, or from a source that appears in no
//! transcript or process list.
//!
//! A file's byte order mark and line ending are not part of the password. Spaces at either end do belong to the
//! password, and so does a line break at the end of an environment variable.

use std::env;

use zeroize::Zeroizing;

use super::rules::check_password;
use crate::tools::cmu::advice::forgotten_login::hint_at_missing_login;
use crate::tools::cmu::{COMMANDS, Session, Stop, SyntaxCheck};
use crate::tools::grammar::{Argument, Kind, PROMPT, ParsedArgs, UsageError, split};
use crate::tools::passwords::{PasswordOrigin, check_new_password, shown_variable};
use crate::ui::{
    Console, ConsoleOutput, DASHES, Input, StandardInput, ask_password, is_like_prompted,
    with_secret_for_password,
};
use files::{AccessError, is_standard_input, read_descriptor_line, read_line, read_only_line};
use protocol::Secret;

pub(in crate::tools::cmu) const PASSWORD: Argument =
    Argument::word("password", Kind::Password).or(&[PROMPT, ENV, FILE, FD]);

const ENV: Argument = Argument::flag("-env", "NAME", Kind::Text, "name of the environment variable");
const FILE: Argument = Argument::flag("-file", "PATH", Kind::File, "path of the password file");
const FD: Argument = Argument::flag("-fd", "N", Kind::Number, "number of the open file");

const MISSPELT_FLAG: &str =
    "the third argument looks like a misspelt flag; if it is none, enter it at the prompt";

const SOURCES: &str = "write -env NAME for the value of a variable";

const STANDARD_INPUT_FD: u32 = 0;

/// The source of a password.
pub(in crate::tools::cmu) enum Password {
    /// Typed in the command line.
    Typed(Secret),
    /// Entered at a prompt, without echo.
    Prompted,
    /// Read from the environment variable of this name.
    Env(String),
    /// Read from the first line of this file.
    File(String),
    /// Read from the next line of this file descriptor, so that one descriptor can supply several passwords.
    Fd(u32),
}

/// An error in reading a password.
#[derive(Debug, thiserror::Error)]
pub(in crate::tools::cmu) enum PasswordError {
    #[error("environment variable {0} is unset, empty or not UTF-8")]
    Env(String),
    #[error("{path}: {reason}")]
    File { path: String, reason: AccessError },
    #[error("standard input carries the commands; use -hpswd to read its next line")]
    StandardInput,
    #[error("standard input carries the commands; use -env NAME instead")]
    StandardInputOfOtherSource,
    #[error("the input has ended")]
    Ended,
    #[error("interrupted")]
    Interrupted,
}

impl PasswordError {
    /// Returns the error for reading a password from standard input, if that carries commands. The console buffers
    /// standard input, so reading a password there would take an unpredictable line of the script. `-hpswd` reads the
    /// line below its own command, so it is no remedy for a command from `-c` or a file beside `-f -`.
    fn of_standard_input(console: &dyn Console) -> Option<Self> {
        match console.status().standard_input {
            StandardInput::Free => None,
            StandardInput::ThisSource => Some(Self::StandardInput),
            StandardInput::OtherSource => Some(Self::StandardInputOfOtherSource),
        }
    }
}

impl Password {
    /// Parses [`PASSWORD`] or one of its alternatives.
    pub(in crate::tools::cmu) fn parse(args: &ParsedArgs<'_>) -> Result<Self, UsageError> {
        Ok(if args.has(&PROMPT) {
            Self::Prompted
        } else if args.has(&ENV) {
            Self::Env(args.text(&ENV)?)
        } else if args.has(&FILE) {
            Self::File(args.text(&FILE)?)
        } else if args.has(&FD) {
            Self::Fd(args.number(&FD)?)
        } else if is_misspelt_flag(args.word(&PASSWORD)?) {
            return Err(UsageError::Wrong(MISSPELT_FLAG));
        } else {
            Self::Typed(Secret::new(args.text(&PASSWORD)?))
        })
    }

    /// Obtains a password, prompting once if necessary.
    pub(in crate::tools::cmu) fn read(self, session: &mut Session<'_>, prompt: &str) -> Result<Secret, Stop> {
        match self {
            Self::Typed(secret) => Ok(secret),
            Self::Prompted => prompt_for(session, prompt),
            Self::Env(name) => variable(&name),
            Self::File(path) => Ok(read_file(session, path, read_line)?),
            Self::Fd(number) => Ok(read_descriptor(session, number)?),
        }
    }

    /// Obtains a new password, prompting twice if necessary.
    pub(in crate::tools::cmu) fn read_new(
        self,
        session: &mut Session<'_>,
        prompt: &str,
        repeat_prompt: &str,
    ) -> Result<Secret, Stop> {
        let (secret, origin) = match self {
            Self::Prompted => {
                let secret = prompt_for(session, prompt)?;
                if prompt_for(session, repeat_prompt)?.expose() != secret.expose() {
                    return Err(Stop::unequal_passwords());
                }
                (secret, PasswordOrigin::of_prompt(session.console))
            }
            Self::Typed(secret) => (secret, PasswordOrigin::Command),
            Self::Env(name) => (variable(&name)?, PasswordOrigin::Elsewhere),
            Self::File(path) => (read_file(session, path, read_only_line)?, PasswordOrigin::Line),
            Self::Fd(number) => (read_descriptor(session, number)?, PasswordOrigin::Line),
        };
        check_new_password(secret.expose(), origin, SOURCES).map_err(Stop::failed)?;
        files::warn_of_line_break(secret.expose());
        Ok(secret)
    }

    /// For `--syntax-check`, consumes the script's line that answers the prompt of [`read`](Self::read).
    pub(in crate::tools::cmu) fn check_existing(&self, check: &mut SyntaxCheck) -> Result<(), Stop> {
        match self {
            Self::Prompted => scripted_password(check).map(drop),
            Self::Env(name) if check.reads_variables => variable(name).map(drop),
            Self::Typed(_) | Self::Env(_) | Self::File(_) | Self::Fd(_) => Ok(()),
        }
    }

    /// For `--syntax-check`, checks a new password that is written in the script, either in the command line or as the
    /// answers to the two prompts. Files and descriptors are not read.
    pub(in crate::tools::cmu) fn check_new(&self, check: &mut SyntaxCheck) -> Result<(), Stop> {
        match self {
            Self::Typed(secret) => check_written_password(check, secret, PasswordOrigin::Command),
            Self::Prompted => match (scripted_password(check)?, scripted_password(check)?) {
                (Some(secret), Some(repeated)) if secret.expose() != repeated.expose() => {
                    Err(Stop::unequal_passwords())
                }
                (Some(secret), _) => check_written_password(check, &secret, PasswordOrigin::Line),
                (None, _) => Ok(()),
            },
            Self::Env(name) if check.reads_variables => {
                check_written_password(check, &variable(name)?, PasswordOrigin::Elsewhere)
            }
            Self::Env(_) | Self::File(_) | Self::Fd(_) => Ok(()),
        }
    }
}

impl Session<'_> {
    /// Call this after a command has failed without reading from a descriptor. If the command is in a script and has
    /// `-fd`, the next command would get this command's password. So this function consumes that password's line.
    ///
    /// Nothing is consumed for a person, who corrects the command and then still needs the line.
    pub(crate) fn skip_unread_password(&mut self, line: &str) {
        if self.console.audience().is_person() {
            return;
        }
        let Some(number) = descriptor_in(line) else { return };
        if read_descriptor(self, number).is_ok() {
            self.console.warn(&format!(
                "One line of -fd {number} was skipped, because it was meant for this command."
            ));
        }
    }
}

/// Returns the descriptor from which a line is meant to take a password. The line may be invalid, and its command
/// misspelt.
pub(crate) fn descriptor_in(line: &str) -> Option<u32> {
    let (word, arguments) = split(line).filter(|(word, _)| !word.starts_with('#'))?;
    let is_flag = |word: &str| FD.flag == Some(&word.replace(DASHES, "-"));
    let number = arguments.split_whitespace().skip_while(|word| !is_flag(word)).nth(1)?.parse().ok()?;
    COMMANDS.get(word).is_none_or(|command| command.secret().is_some()).then_some(number)
}

/// Returns whether a word in the place of the password was probably meant as one of the flags of [`PASSWORD`].
///
/// The word may resemble `-hpswd`, as `--hpswd` does. Or it may be a flag and its value, such as `-env PW`, with a
/// non-breaking space between them. Command lines are split only at ASCII whitespace, so that is a single word.
fn is_misspelt_flag(word: &str) -> bool {
    let first_part = word.split_whitespace().next().unwrap_or_default();
    let has_space = first_part != word;
    let begins_with_flag =
        |alternative: &Argument| alternative.flag == Some(&first_part.replace(DASHES, "-"));
    is_like_prompted(first_part) || (has_space && PASSWORD.instead.iter().any(begins_with_flag))
}

fn variable(name: &str) -> Result<Secret, Stop> {
    match env::var(name) {
        Ok(password) if !password.is_empty() => Ok(Secret::new(password)),
        Ok(_) | Err(_) => Err(PasswordError::Env(shown_variable(name)).into()),
    }
}

fn read_file(
    session: &mut Session<'_>,
    path: String,
    read: fn(&str) -> Result<Zeroizing<String>, AccessError>,
) -> Result<Secret, PasswordError> {
    if is_standard_input(&path)
        && let Some(error) = PasswordError::of_standard_input(session.console)
    {
        return Err(error);
    }
    read_password_line(session, path.clone(), move || read(&path))
}

fn read_descriptor(session: &mut Session<'_>, number: u32) -> Result<Secret, PasswordError> {
    if number == STANDARD_INPUT_FD
        && let Some(error) = PasswordError::of_standard_input(session.console)
    {
        return Err(error);
    }
    session.has_read_descriptor = true;
    read_password_line(session, format!("/dev/fd/{number}"), move || read_descriptor_line(number))
}

/// Calls `read` on a separate thread, because reading a pipe can block and must remain interruptible.
fn read_password_line(
    session: &mut Session<'_>,
    path: String,
    read: impl FnOnce() -> Result<Zeroizing<String>, AccessError> + Send + 'static,
) -> Result<Secret, PasswordError> {
    match session.on_a_thread(&path, read) {
        Some(Ok(line)) => Ok(Secret::new(line.to_string())),
        Some(Err(reason)) => Err(PasswordError::File { path, reason }),
        None => Err(PasswordError::Interrupted),
    }
}

fn prompt_for(session: &mut Session<'_>, prompt: &str) -> Result<Secret, Stop> {
    hint_at_missing_login(session);
    match ask_password(session.console, prompt) {
        Input::Given(secret) => Ok(secret),
        Input::Interrupted => Err(Stop::Interrupted),
        Input::Ended if session.interrupt.is_raised() => Err(PasswordError::Interrupted.into()),
        Input::Ended => Err(PasswordError::Ended.into()),
    }
}

/// Checks a new password, and gives the notes that a real run would give, such as that about quotation marks.
fn check_written_password(
    check: &mut SyntaxCheck,
    password: &Secret,
    origin: PasswordOrigin,
) -> Result<(), Stop> {
    check_new_password(password.expose(), origin, SOURCES).map_err(Stop::failed)?;
    for note in files::password_notes(password.expose()) {
        check.script.report_failure(&format!("note: {}", with_secret_for_password(note)));
    }
    check_password(&check.script, password)
}

/// Consumes a script's answer to a password prompt. Returns `None` if the script has no answer, and a real run would
/// prompt a person at the terminal instead.
fn scripted_password(check: &mut SyntaxCheck) -> Result<Option<Secret>, Stop> {
    match ask_password(&mut check.script, "") {
        Input::Given(secret) => Ok(Some(secret)),
        _ if check.script.has_assumed_password() => Ok(None),
        Input::Interrupted => Err(Stop::Interrupted),
        Input::Ended => Err(PasswordError::Ended.into()),
    }
}
