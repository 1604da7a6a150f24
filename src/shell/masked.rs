//! Password masking for lines that no tool may be able to parse: misspelt, commented out, or after a wrong prompt.

use super::Tool;
use crate::command::is_like_secret;
use crate::console::{PASSWORD_WORDS, is_password_flag, redact_complete_line};
use protocol::user::UserType;

/// Returns the line with a `*` for each character that stands where some tool has a password. Other text, such as output,
/// stays readable, which a tool's own redaction does not promise.
pub(crate) fn redact_for_any_tool(line: &str) -> String {
    let shown = without_arguments(&without_variables(&Tool::Cli.redact()(line)));
    let mut shown = shown.chars();
    let restore = |piece: &str| {
        let shown: String = shown.by_ref().take(piece.chars().count()).collect();
        if is_placeholder(piece.trim_end()) { piece.to_owned() } else { shown }
    };
    line.split_inclusive(char::is_whitespace).map(restore).collect()
}

fn without_arguments(line: &str) -> String {
    let mut shown = String::with_capacity(line.len());
    let mut rest = line;
    let mut before = "";
    while let Some(piece) = rest.split_inclusive(char::is_whitespace).next() {
        let word = piece.trim_end();
        if UserType::parse(word) != UserType::Unknown && is_like_secret(before) {
            let redact = Tool::Console.redact();
            let line = format!("{LOGIN}{rest}");
            let is_named = WITH_PASSWORD.iter().any(|name| before.ends_with(name));
            let arguments = if is_named { redact_complete_line(redact, &line) } else { redact(&line) };
            return shown + arguments.strip_prefix(LOGIN).unwrap_or_default();
        }
        let visible = match word.split_once('=') {
            _ if is_password_flag(before) => "",
            Some((flag, value)) if is_password_flag(flag) => word.strip_suffix(value).unwrap_or_default(),
            Some(_) | None => word,
        };
        let stars = "*".repeat(word.chars().count().saturating_sub(visible.chars().count()));
        shown.extend([visible, &stars, piece.strip_prefix(word).unwrap_or_default()]);
        before = if word.is_empty() { before } else { word };
        rest = rest.strip_prefix(piece).unwrap_or_default();
    }
    shown
}

/// The console's commands that take a password. They all begin with the same arguments as [`LOGIN`].
const WITH_PASSWORD: [&str; 3] = ["loginHSM", "createUser", "changePswd"];

const LOGIN: &str = "loginHSM ";

/// Masks the values of assignments such as `CLOUDHSM_PIN=alice:secret`.
fn without_variables(line: &str) -> String {
    let mut shown = String::with_capacity(line.len());
    let mut rest = line;
    while let Some((before, after)) = rest.split_once('=') {
        shown.extend([before, "="]);
        rest = after;
        if names_secret(before) {
            let value = after.trim_start();
            let end = match value.chars().next() {
                Some(quote @ ('"' | '\'')) => value.match_indices(quote).nth(1).map(|(at, _)| at + 1),
                Some(_) | None => value.find(|it: char| it.is_ascii_whitespace()),
            };
            let (secret, following) = value.split_at(end.unwrap_or(value.len()));
            shown
                .extend([after.strip_suffix(value).unwrap_or_default(), &"*".repeat(secret.chars().count())]);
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

/// Returns whether help has this word in place of a password: `<password>`, `[--password=<PASSWORD>]`, `password,`.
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
