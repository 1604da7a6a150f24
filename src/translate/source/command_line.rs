//! Reads the command line that starts an old tool in a saved session, to learn which cluster the session reaches.
//!
//! In `$ cloudhsm_mgmt_util --timeout 5 staging.cfg < users.txt`, the configuration file is `staging.cfg`.

use super::Session;
use crate::tools::{Tool, takes_value};

/// The spellings of the variable in which `hsmd exec` names its test cluster's configuration. A translation takes that
/// cluster for the user's default cluster.
const TEST_CONFIG: [&str; 2] = ["$CLOUDHSM_CONSOLE_CONFIG", "${CLOUDHSM_CONSOLE_CONFIG}"];

/// The limit on the lines that continue one command. Without it, a text whose lines all end in a backslash could be
/// read to its end once for each line.
const MAX_CONTINUATIONS: usize = 20;

/// Returns the session that a shell line starts, if any. After a backslash, the command goes on in `later_lines`.
pub(super) fn session_started_by(line: &str, later_lines: &[&str]) -> Option<Session> {
    if line.starts_with("# ") {
        return None;
    }
    let mut words = line.split_ascii_whitespace();
    let tool = words.find_map(Tool::named)?;
    let mut after_program = words.collect::<Vec<_>>().join(" ");
    for next in later_lines.iter().take(MAX_CONTINUATIONS) {
        let Some(start) = after_program.strip_suffix('\\') else { break };
        // The shell prompts for a further line with `> `.
        after_program = format!("{start} {}", next.trim_prefix("> ").trim());
    }
    Some(session_with(tool, &without_redirections(&words_of_command(&after_program))))
}

/// Returns the session that a tool starts if it gets these arguments.
pub(super) fn session_with(tool: Tool, arguments: &[&str]) -> Session {
    let mut config = None;
    let mut words = arguments.iter().copied().peekable();
    while let Some(word) = words.next() {
        if takes_value(word) {
            // The value of `--dev` is optional, so the next word can be another option.
            words.next_if(|value| !value.starts_with('-'));
        } else if !word.starts_with('-') {
            config = Some(word);
            break;
        }
    }

    // `key_mgmt_util scriptfile FILE` has no configuration file.
    let config = config.filter(|word| *word != "scriptfile" && !TEST_CONFIG.contains(word));
    let is_confirmed = arguments.iter().any(|word| ["-y", "--yes"].contains(word));
    Session { is_confirmed, ..Session::new(tool, config) }
}

/// Returns the words that the shell passes to the program, which are all but the redirections.
fn without_redirections(words: &[String]) -> Vec<&str> {
    let mut words = words.iter().map(String::as_str);
    let mut arguments = Vec::new();
    while let Some(word) = words.next() {
        let is_redirection =
            word.trim_start_matches(|character: char| character.is_ascii_digit()).starts_with(['<', '>']);
        if !is_redirection {
            arguments.push(word);
        } else if word.ends_with(['<', '>']) {
            // The file is a word of its own in `2> log`, but not in `2>log`.
            words.next();
        }
    }
    arguments
}

/// Returns the words up to the end of the first command, without their quotation marks. Backslashes stay, because a
/// session that was saved on Windows has them in its paths.
fn words_of_command(text: &str) -> Vec<String> {
    let mut words = Vec::new();
    let mut word = String::new();
    let mut open_quote = None;
    for character in text.chars() {
        match (open_quote, character) {
            (None, '"' | '\'') => open_quote = Some(character),
            (Some(quote), _) if quote == character => open_quote = None,
            (None, ' ') => words.push(std::mem::take(&mut word)),
            (None, '|' | ';') => break,
            // Inside a word, as in `2>&1`, these characters do not end the command.
            (None, '&' | '#') if word.is_empty() => break,
            _ => word.push(character),
        }
    }
    words.push(word);
    words.retain(|word| !word.is_empty());
    words
}
