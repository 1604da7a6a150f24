//! Recognizes the lines of the management console that are meant to select a server, or to leave server mode, even if
//! they are no valid commands. If such a line fails, `cmu::selection` holds back the changes that follow it.

use super::{COMMANDS, SelectionCommand};
use crate::tools::grammar::{LookupError, split};

const SERVER: &str = SelectionCommand::Server.name();
const EXIT: &str = SelectionCommand::Exit.name();

/// A line that was pasted, and copied again, has several prompts. The limit keeps a long line from being slow.
const MAX_PROMPTS: usize = 3;

/// Returns the command that the line is, or that its author has probably meant. `prompt` is the current prompt.
pub(crate) fn intended_selection(line: &str, prompt: &str) -> Option<SelectionCommand> {
    // In `server$i`, the `$` begins a shell's variable, and does not end a prompt.
    if line.trim_start().strip_prefix(SERVER).is_some_and(|rest| rest.starts_with('$')) {
        return Some(SelectionCommand::Server);
    }
    // A line that is only `server0>` may be an attempt to select server 0, but not if that server is selected already.
    let readings = readings(line.trim_start().strip_prefix(prompt).unwrap_or(line));
    // Once a command's name appears, the rest is its arguments, even if a password among them has a `>`.
    let begins_with_command = |text: &str| split(text).is_some_and(|(word, _)| COMMANDS.get(word).is_some());
    match readings.iter().find(|text| begins_with_command(text)) {
        Some(text) => selection_in(text, prompt),
        // The whole line comes last: `server0> exti` means `exit`, but `server> 1` means `server`.
        None => readings.into_iter().rev().find_map(|text| selection_in(text, prompt)),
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

/// Like [`intended_selection`], for a line that has no prompt in it.
fn selection_in(line: &str, prompt: &str) -> Option<SelectionCommand> {
    if is_similar_output(line) {
        return None;
    }

    // A line such as `echo "Now on server 1"` may be meant to select server 1. If the prompt shows that server 1 is
    // selected already, the next commands reach the right server, so the line does not count.
    let stray_server = final_server(line).filter(|(_, number)| prompt != format!("{SERVER}{number}>"));
    let (word, arguments) = split(line)?;
    let (is_server, is_exit) = match COMMANDS.find(word) {
        Ok(command) => {
            // `server -h` only asks for help, and a valid line such as `info server 1` has a meaning of its own.
            let (command, arguments) = COMMANDS.or_help(command, arguments);
            // A name that only ends in `server` is more likely an argument, as in `shareKey webserver 1`.
            let has_stray_server = stray_server.is_some_and(|(word, _)| !is_part_of_name(word))
                && COMMANDS.read(command, arguments).is_err();
            (command.name == SERVER || has_stray_server, command.name == EXIT)
        }
        Err(unknown) => {
            // The error suggests `server` for a typo such as `server1`.
            let is_typo = matches!(unknown, LookupError::Nothing { nearest: Some(SERVER), .. });
            (is_typo || stray_server.is_some(), begins_like_exit(line))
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

/// If a line ends in `server N`, as ``2. Run `server 1` `` does, returns the word that ends in `server`, and N. Returns
/// `None` for other lines, including output such as `Users on server 1(hsm):`.
fn final_server(line: &str) -> Option<(&str, &str)> {
    let mut words = line.trim_end_matches(['`', '\'', '"', ';']).split_whitespace().rev();
    let number = words.next().filter(|word| word.bytes().all(|byte| byte.is_ascii_digit()))?;
    let word = words.next().filter(|word| word.to_ascii_lowercase().ends_with(SERVER))?;
    Some((word, number))
}

/// Returns whether a word that ends in `server` is a longer name, such as `web_server`.
fn is_part_of_name(word: &str) -> bool {
    word.len() > SERVER.len() && protocol::user::is_name(word)
}

/// Recognizes lines such as `exti`, `3. EXIT` and `exit;listUsers`. Only one typo is allowed, because with two, ordinary
/// words such as `next` and `wait` would count.
fn begins_like_exit(line: &str) -> bool {
    let first_word = line.split(|it: char| !it.is_alphabetic()).find(|word| !word.is_empty());
    first_word.is_some_and(|word| strsim::damerau_levenshtein(&word.to_lowercase(), EXIT) <= 1)
}
