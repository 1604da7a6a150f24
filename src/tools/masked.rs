//! Masks the passwords in a line whose tool is not known. The line need not be a valid command: it may be misspelt, be
//! commented out, or follow a wrong prompt.

use super::Tool;
use super::grammar::is_like_secret;
use crate::ui::{PASSWORD_WORDS, is_password_flag, redact_complete_line};
use protocol::user::UserType;

/// Returns the line with a `*` for each character that stands where any of the tools has a password.
///
/// A tool's own redaction takes every line for a command, and may hide harmless words. Here, other text, such as a line
/// of output, stays readable.
pub(crate) fn redact_for_any_tool(line: &str) -> String {
    let masked = mask_arguments(&mask_variables(&Tool::Cli.redact()(line)));

    // Masking keeps the number of characters, so the two lines can be read side by side to restore placeholders such as
    // `<password>`. A piece is a word with the whitespace character after it.
    let mut masked = masked.chars();
    let restore_placeholder = |piece: &str| {
        let masked_piece: String = masked.by_ref().take(piece.chars().count()).collect();
        if is_placeholder(piece.trim_end()) { piece.to_owned() } else { masked_piece }
    };
    line.split_inclusive(char::is_whitespace).map(restore_placeholder).collect()
}

/// Masks passwords that follow a flag, as in `-p secret` or `--password=secret`, and the positional passwords of the
/// management console, as in `createUser CU alice secret`.
fn mask_arguments(line: &str) -> String {
    let mut shown = String::with_capacity(line.len());
    let mut rest = line;
    let mut previous = "";
    while let Some(piece) = rest.split_inclusive(char::is_whitespace).next() {
        let word = piece.trim_end();
        if UserType::parse(word) != UserType::Unknown && is_like_secret(previous) {
            // A user type follows a word that resembles a command with a password. Whatever that command is, redact the
            // rest of the line as if it were the arguments of `loginHSM`.
            let redact = Tool::Cmu.redact();
            let line = format!("{LOGIN}{rest}");
            // If the name is spelt correctly, the line is taken for a command. It then gets the stricter redaction,
            // which hides all unknown words if the arguments are invalid.
            let has_exact_name =
                Tool::Cmu.words_with_password().iter().any(|name| previous.to_lowercase().ends_with(name));
            let arguments = if has_exact_name { redact_complete_line(redact, &line) } else { redact(&line) };
            return shown + arguments.strip_prefix(LOGIN).unwrap_or_default();
        }
        let visible = match word.split_once('=') {
            _ if is_password_flag(previous) => "",
            Some((flag, value)) if is_password_flag(flag) => word.strip_suffix(value).unwrap_or_default(),
            Some(_) | None => word,
        };
        let stars = "*".repeat(word.chars().count().saturating_sub(visible.chars().count()));
        shown.extend([visible, &stars, piece.strip_prefix(word).unwrap_or_default()]);
        if !word.is_empty() {
            previous = word;
        }
        rest = rest.strip_prefix(piece).unwrap_or_default();
    }
    shown
}

/// All of the console's commands with a password begin with the arguments of this one.
const LOGIN: &str = "loginHSM ";

/// Masks the values of assignments such as `CLOUDHSM_PIN=alice:secret`.
fn mask_variables(line: &str) -> String {
    let mut shown = String::with_capacity(line.len());
    let mut rest = line;
    while let Some((before, after)) = rest.split_once('=') {
        shown.extend([before, "="]);
        rest = after;
        if names_secret(before) {
            let value = after.trim_start();
            // A quoted value ends after its closing quote, and any other value at the next whitespace.
            let end = match value.chars().next() {
                Some(quote @ ('"' | '\'')) => value.match_indices(quote).nth(1).map(|(at, _)| at + 1),
                Some(_) | None => value.find(|it: char| it.is_ascii_whitespace()),
            };
            let (secret, following) = value.split_at(end.unwrap_or(value.len()));
            let leading_space = after.strip_suffix(value).unwrap_or_default();
            shown.extend([leading_space, &"*".repeat(secret.chars().count())]);
            rest = following;
        }
    }
    shown + rest
}

/// Returns whether the text ends with the name of a variable for a password.
fn names_secret(text: &str) -> bool {
    let mut words = text.trim_end().rsplit(|it: char| !it.is_ascii_alphanumeric());
    let last = words.next().unwrap_or_default();
    PASSWORD_WORDS.iter().any(|name| last.eq_ignore_ascii_case(name))
}

/// Returns whether the word is one that help texts show in place of a password, such as `<password>`,
/// `[--password=<PASSWORD>]` or `password,` with its comma.
fn is_placeholder(word: &str) -> bool {
    let value = word.split_once('=').map_or(word, |(_, value)| value);
    let name = value
        .strip_prefix('<')
        .and_then(|it| it.trim_end_matches([']', '\'', '`', ',', '.']).strip_suffix('>'));
    let is_name = |name: &str| {
        name.to_lowercase().ends_with("password")
            && name.chars().all(|it| it.is_ascii_alphabetic() || "_-<>:".contains(it))
    };
    word == "password," || name.is_some_and(is_name)
}
