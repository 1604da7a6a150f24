//! Reads the command line that starts an old tool in a saved session, to learn which cluster the session reaches.
//!
//! In `$ cloudhsm_mgmt_util --timeout 5 staging.cfg < users.txt`, the configuration file is `staging.cfg`.

use super::Session;
use crate::shell::Tool;

/// The options of the two old tools that take the next word as their value.
const OPTIONS_WITH_VALUE: &str = "-c --clone --command --dev --dev-dir -f --fault --file --generate --hsm-type \
    --kmu-build --minimum-nodes --mode --on-error --on-refusal --output --setup --terminal --timeout";

/// Returns the session that a shell line starts, if any.
pub(super) fn session_started_by(line: &str) -> Option<Session> {
    if line.starts_with("# ") {
        return None;
    }
    let mut words = line.split_ascii_whitespace();
    let tool = words.find_map(Tool::named)?;
    let after_program = words.collect::<Vec<_>>().join(" ");
    Some(session_with(tool, &arguments(&after_program)))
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

    // Under `hsmd exec`, this variable names the cluster that stands for the default one.
    let config = config.filter(|word| word.trim_matches('"') != "$CLOUDHSM_CONSOLE_CONFIG");
    let is_confirmed = arguments.iter().any(|word| ["-y", "--yes"].contains(word));
    Session { is_confirmed, ..Session::new(tool, config) }
}

fn takes_value(word: &str) -> bool {
    // `-y` can be joined with another short option, as in `-yf FILE`.
    let option = word.strip_prefix("-y").map_or_else(|| word.to_owned(), |rest| format!("-{rest}"));
    OPTIONS_WITH_VALUE.split_ascii_whitespace().any(|listed| listed == option)
}

/// Returns the words that the shell passes to the program: those up to the end of the command, without redirections.
fn arguments(text: &str) -> Vec<&str> {
    let mut words = split_outside_quotes(text);
    let mut arguments = Vec::new();
    while let Some(word) = words.next() {
        if word.starts_with(['|', '&', ';', '#']) {
            break;
        }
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

/// Splits a text at the spaces outside quotation marks. The words stay as they were typed, because a session that was
/// saved on Windows has backslashes in its paths.
fn split_outside_quotes(text: &str) -> impl Iterator<Item = &str> {
    let mut open_quote = None;
    let is_separator = move |character: char| {
        if open_quote == Some(character) {
            open_quote = None;
        } else if open_quote.is_none() && matches!(character, '"' | '\'') {
            open_quote = Some(character);
        }
        open_quote.is_none() && character == ' '
    };
    text.split(is_separator).filter(|word| !word.is_empty())
}
