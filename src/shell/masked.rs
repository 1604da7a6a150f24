//! Password masking for lines that no tool may be able to parse: misspelt, commented out, or after a wrong prompt.

use super::Tool;
use crate::command::is_like_secret;
use protocol::user::UserType;

/// Returns the line with a `*` for each character that stands where some tool has a password. Other text, such as output,
/// stays readable, which a tool's own redaction does not promise.
pub(crate) fn masked(line: &str) -> String {
    let line = Tool::Cli.redact()(line);
    let mut shown = String::with_capacity(line.len());
    let mut rest = line.as_str();
    let mut before = "";
    while let Some(piece) = rest.split_inclusive(char::is_whitespace).next() {
        let word = piece.trim_end();
        if UserType::parse(word) != UserType::Unknown && is_like_secret(before) {
            let arguments = Tool::Console.redact()(&format!("{LOGIN}{rest}"));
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

/// All console commands that take a password begin with the same arguments as this one.
const LOGIN: &str = "loginHSM ";

fn is_password_flag(word: &str) -> bool {
    word == "-p"
        || word.starts_with('-') && word.len() < 16 && strsim::damerau_levenshtein(word, "--password") <= 2
}
