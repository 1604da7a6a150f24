//! Finds the passwords in the console's command-line arguments, which the process list must not show.

use crate::tools::cmu::is_answer;
use crate::tools::{Tool, redact_for_any_tool};
use crate::ui::{is_remark, redact_complete_line};

/// Returns the part of the argument `word` that must be masked, which is everything from its first password on.
/// `before` has the earlier arguments.
pub(super) fn secret(before: &[String], word: &str) -> Option<String> {
    let previous = before.last().map_or("", String::as_str);
    variable_value(previous, word)
        .or_else(|| secret_in_command(before, command_value(previous, word)?))
        .map(str::to_owned)
}

/// Returns the value in an argument of `check --var NAME=VALUE`, which may be a password.
fn variable_value<'w>(previous: &str, word: &'w str) -> Option<&'w str> {
    let assignment = word.strip_prefix("--var=").or((previous == "--var").then_some(word))?;
    Some(assignment.split_once('=')?.1)
}

/// Returns the value of `-c` that `word` contains, if any. The option may be written as `-c X`, `-cX`, `-c=X`, `-yc X`,
/// `--command X` or `--command=X`. `previous` is the argument before `word`.
pub(super) fn command_value<'w>(previous: &str, word: &'w str) -> Option<&'w str> {
    // `-y` is the only flag that can stand before `c` in the same argument.
    fn after_short_option(word: &str) -> Option<&str> {
        word.strip_prefix('-')?.trim_start_matches('y').strip_prefix('c')
    }
    if previous == "--command" || after_short_option(previous) == Some("") {
        return Some(word);
    }
    let attached = after_short_option(word).map(|value| value.trim_prefix('='));
    attached.or(word.strip_prefix("--command=")).filter(|value| !value.is_empty())
}

/// Returns the value of a `-c`, which may have several lines, from its first password on.
fn secret_in_command<'w>(before: &[String], value: &'w str) -> Option<&'w str> {
    // Whether a line is a password depends on the two input lines before it, which may be in earlier `-c` options.
    let commands = before
        .iter()
        .zip(before.get(1..)?)
        .rev()
        .filter_map(|(previous, word)| command_value(previous, word));
    let is_input = |line: &str| !line.is_empty() && !is_remark(line);
    let mut earlier = commands.flat_map(|value| value.lines().rev()).filter(|line| is_input(line));
    let mut last = earlier.next();
    let mut last_but_one = earlier.next();

    let mut rest = value;
    for piece in value.split_inclusive('\n') {
        let line = piece.trim_end_matches(['\r', '\n']);
        // A line that answers a password prompt is secret as a whole, even if it looks like a command. A new password
        // is given twice, so the repetition of that line is secret, too.
        let may_prompt = Tool::may_precede_password;
        let is_prompted =
            last.is_some_and(may_prompt) || (last == Some(line) && last_but_one.is_some_and(may_prompt));
        if !line.is_empty()
            && let Some(start) = if is_prompted { Some(0) } else { start_of_secret(line) }
        {
            return rest.get(start..);
        }

        if is_input(line) {
            last_but_one = last.replace(line);
        }
        rest = rest.strip_prefix(piece)?;
    }
    None
}

/// Returns the position of the first word that may be a password. The line may be a command of any tool, because the
/// directive `#! tool` switches a session to another tool.
fn start_of_secret(line: &str) -> Option<usize> {
    let redacted = match Tool::intended(line) {
        _ if is_answer(line) => return None,
        Some(tool) => redact_complete_line(tool.redact(), line),
        None if line.starts_with("#! ") => redact_for_any_tool(line),
        // A line that is not a command may be the answer to a password prompt.
        None => return Some(0),
    };
    let ((first_masked, _), _) =
        line.char_indices().zip(redacted.chars()).find(|((_, typed), shown)| typed != shown)?;
    // Go back to the start of the word.
    Some(line.get(..first_masked)?.trim_end_matches(|it: char| !it.is_whitespace()).len())
}
