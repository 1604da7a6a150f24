//! Recognizes the lines of the management console that are meant to select a server, or to leave server mode, even if
//! they are no valid commands. If such a line fails, `cmu::selection` holds back the changes that follow it.

use crate::cmu::{COMMANDS, SelectionCommand};
use crate::command::{LookupError, split};

const SERVER: &str = SelectionCommand::Server.name();
const EXIT: &str = SelectionCommand::Exit.name();

/// A line that was pasted, and copied again, has several prompts. The limit keeps a long line from being slow.
const MAX_PROMPTS: usize = 3;

/// Returns the command that the line is, or that its author has probably meant. `prompt` is the current prompt.
pub(super) fn intended_selection(line: &str, prompt: &str) -> Option<SelectionCommand> {
    // A line that is only `server0>` may be an attempt to select server 0, but not if that server is selected already.
    let readings = readings(line.trim_start().strip_prefix(prompt).unwrap_or(line));
    // Once a command's name appears, the rest is its arguments, even if a password among them has a `>`.
    let begins_with_command = |text: &str| split(text).is_some_and(|(word, _)| COMMANDS.get(word).is_some());
    match readings.iter().find(|text| begins_with_command(text)) {
        Some(text) => selection_in(text),
        // The whole line comes last: `server0> exti` means `exit`, but `server> 1` means `server`.
        None => readings.into_iter().rev().find_map(selection_in),
    }
}

/// Returns the whole line, and then the text behind each possible prompt, such as `server0>`, `$` or `host:~#`.
fn readings(line: &str) -> Vec<&str> {
    let mut readings = vec![line.trim()];
    // After a space, `#` begins a comment.
    let (mut rest, _) = line.split_once(" #").unwrap_or((line, ""));
    while readings.len() <= MAX_PROMPTS
        && let Some((_, behind)) = rest.split_once(['>', '$', '%', '#'])
    {
        readings.push(behind.trim());
        rest = behind;
    }
    readings
}

/// Like [`intended_selection`], for a line without a prompt.
fn selection_in(line: &str) -> Option<SelectionCommand> {
    if is_similar_output(line) {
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

/// Recognizes the output of `server` and `syncHSM` that resembles a `server` command in a pasted session:
///
/// ```text
/// Server is in 'E2' mode...
/// server 1(hsm): nothing to copy
/// Compared: server 1(hsm) has the users and keys of server 0
/// ```
fn is_similar_output(line: &str) -> bool {
    let server = line.strip_prefix("server ").and_then(split);
    server.is_some_and(|(number_and_name, _)| number_and_name.ends_with("):"))
        || line.starts_with("Server is in ")
        || line.starts_with("Compared: server ")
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
