//! Recognizes the lines of the management console that are meant to select a server, or to leave server mode, even if
//! they are no valid commands. If such a line fails, `cmu::selection` holds back the changes that follow it.

use crate::cmu::{COMMANDS, SERVER_MODE_NOTICE, SelectionCommand};
use crate::command::{LookupError, split};

const SERVER: &str = SelectionCommand::Server.name();
const EXIT: &str = SelectionCommand::Exit.name();

/// Returns the command that the line is, or that its author has probably meant.
pub(super) fn intended_selection(line: &str) -> Option<SelectionCommand> {
    let line = without_prompt(line).trim();
    // A pasted session has this output below each `server` command. Its first word resembles a typo.
    if line.starts_with(SERVER_MODE_NOTICE) {
        return None;
    }

    let (word, arguments) = split(line)?;
    let (is_server, is_exit) = match COMMANDS.find(word) {
        Ok(command) => {
            // `server -h` only asks for help, and a valid line such as `info server 1` has a meaning of its own.
            let (command, arguments) = COMMANDS.or_help(command, arguments);
            let has_stray_server = ends_in_server_number(line) && COMMANDS.read(command, arguments).is_err();
            (command.name == SERVER || has_stray_server, command.name == EXIT)
        }
        Err(unknown) => {
            // The error suggests `server` for a typo such as `server1`.
            let is_typo = matches!(unknown, LookupError::Nothing { nearest: Some(SERVER), .. });
            (is_typo || ends_in_server_number(line), begins_like_exit(line))
        }
    };
    if is_server { Some(SelectionCommand::Server) } else { is_exit.then_some(SelectionCommand::Exit) }
}

/// Returns the text behind a pasted prompt, such as `server0>` or a shell's `$ `. A prompt alone, such as `server1>`, is
/// kept, because it may be an attempt to select that server.
fn without_prompt(line: &str) -> &str {
    // In a line that begins with a command, these characters belong to an argument, such as a password.
    if split(line).is_some_and(|(word, _)| COMMANDS.get(word).is_some()) {
        return line;
    }
    let one_word_prompt = line.split_once('>').filter(|(prompt, _)| !prompt.trim().contains(' '));
    match one_word_prompt.or_else(|| line.split_once("$ ")) {
        Some((_, typed)) if !typed.trim().is_empty() => typed,
        Some(_) | None => line,
    }
}

/// Recognizes a line such as ``2. Run `server 1` ``, but no output such as `Users on server 1(hsm):`.
fn ends_in_server_number(line: &str) -> bool {
    let mut words = line.trim_end_matches(['`', '\'', '"', ';']).split_whitespace().rev();
    words.next().is_some_and(|word| word.bytes().all(|byte| byte.is_ascii_digit()))
        && words.next().is_some_and(|word| word.to_ascii_lowercase().ends_with(SERVER))
}

/// Recognizes lines such as `exti`, `3. EXIT` and `exit;listUsers`. Only one typo is allowed, because with two, ordinary
/// words such as `next` and `wait` would count.
fn begins_like_exit(line: &str) -> bool {
    let first_word = line.split(|it: char| !it.is_alphabetic()).find(|word| !word.is_empty());
    first_word.is_some_and(|word| strsim::damerau_levenshtein(&word.to_lowercase(), EXIT) <= 1)
}
