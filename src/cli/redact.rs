//! Keeps passwords out of the echo, the history and error messages.

use super::{Quoting, grammar};
use crate::console::{is_password_flag, redact_complete_line, redact_unknown_words};

/// The words that name a command with a password, here or in the older tools.
const WITH_PASSWORD: [&str; 6] =
    ["login", "activate", "create", "change-password", "change-mfa", "changepswd"];

/// The minimum length of a password that an HSM accepts.
const SHORTEST: usize = 7;

/// Replaces passwords with asterisks. Of a complete line that is invalid and resembles a command with a password, only the
/// known words stay.
pub(crate) fn redact(line: &str) -> String {
    let mut redacted = String::with_capacity(line.len());
    let mut before = None;
    for Word { text, blanks } in words(line) {
        let shown = shown(text, before);
        redacted
            .extend(text.chars().enumerate().map(|(at, character)| if at < shown { character } else { '*' }));
        redacted.push_str(blanks);
        before = Some(text);
    }
    let is_complete = line.ends_with('\n') && !line.ends_with("\\\n");
    if is_complete && resembles_secret(line) && !grammar::accepts(line) {
        return redact_unknown_words(&redacted, grammar::knows);
    }
    redacted
}

/// Returns the message about an invalid line, without the quoted words that may be its password.
pub(crate) fn without_quoted_secrets(message: &str, line: &str) -> String {
    let redacted = redact_complete_line(redact, line);
    let is_separator = |it: char| it.is_whitespace() || matches!(it, '=' | '"' | '\'');
    let is_secret = |word: &&str| word.len() >= SHORTEST && !redacted.contains(word);
    // A misspelt option is what the message is about.
    let is_option = |word: &str| {
        word.starts_with("--")
            && !word.contains(|it: char| it.is_ascii_digit())
            && redact(line).contains(word)
    };
    let secrets = line.split(is_separator).filter(is_secret).filter(|word| !is_option(word));
    let secrets: Vec<&str> = secrets.collect();
    let mask = |piece: &str| match piece.trim_end_matches(is_separator) {
        word if secrets.contains(&word) => piece.replacen(word, "********", 1),
        _ => piece.to_owned(),
    };
    message.split_inclusive(is_separator).map(mask).collect()
}

/// Removes the passwords from a line for the history. A recalled command then prompts for them.
pub(super) fn without_secrets(line: &str) -> String {
    let (mut kept, mut before): (Vec<&str>, _) = (Vec::new(), None);
    for Word { text, .. } in words(line) {
        let is_secret = shown(text, before) != usize::MAX;
        before = Some(text);
        if !is_secret && !is_password_flag(text) {
            kept.push(text);
        }
    }
    kept.join(" ")
}

/// Returns whether the line resembles a command with a password, and has none.
pub(crate) fn lacks_password(line: &str) -> bool {
    let words: Vec<&str> = [""].into_iter().chain(line.split_whitespace().take(5)).collect();
    let has_value =
        |option: &str| option.starts_with("--") && option != "--allow-unreachable" && !option.contains('=');
    let is_name = |pair: &[&str]| matches!(pair, [before, word] if !has_value(before) && names_secret(word));
    words.windows(2).any(is_name) && redact(line) == line
}

/// Returns whether a word resembles the name of a command with a password.
fn names_secret(word: &str) -> bool {
    let word = word.to_ascii_lowercase();
    // Every line is tested, so the costly comparison comes last.
    WITH_PASSWORD.iter().any(|name| {
        let is_near = word.len().abs_diff(name.len()) <= 1 && word.get(..1) == name.get(..1);
        word.starts_with(name) || is_near && strsim::osa_distance(&word, name) <= 1
    })
}

fn resembles_secret(line: &str) -> bool {
    // Global options and their values may come first.
    line.split_whitespace().take(5).any(names_secret)
        || line.split(|it: char| it.is_whitespace() || it == '=').any(is_password_flag)
}

/// Returns how many characters of a word are shown, which depends on the word before it. A non-breaking space does not
/// separate words for a command, but its author thought that it did.
fn shown(word: &str, before: Option<&str>) -> usize {
    let is_unusual_space = |it: char| it.is_whitespace() && !it.is_ascii_whitespace();
    if before.and_then(|before| before.rsplit(is_unusual_space).next()).is_some_and(is_password_flag) {
        return 0;
    }
    let is_separator = |it: char| it == '=' || is_unusual_space(it);
    let mut shown = 0;
    for piece in word.split_inclusive(is_separator) {
        shown += piece.chars().count();
        if piece.strip_suffix(is_separator).is_some_and(is_password_flag) {
            return shown;
        }
    }
    usize::MAX
}

/// A word of a line, with its quotation marks, and the blanks after it.
pub(super) struct Word<'a> {
    pub(super) text: &'a str,
    pub(super) blanks: &'a str,
}

pub(super) fn words(line: &str) -> Vec<Word<'_>> {
    let mut words = Vec::new();
    let mut rest = line;
    while !rest.is_empty() {
        let mut quoting = Quoting::default();
        let is_end = |character: char| {
            let is_bare = quoting == Quoting::default();
            quoting = quoting.after(character);
            is_bare && character.is_ascii_whitespace()
        };
        let (text, after) = rest.split_at(rest.find(is_end).unwrap_or(rest.len()));
        let next = after.find(|character: char| !character.is_ascii_whitespace()).unwrap_or(after.len());
        let (blanks, next) = after.split_at(next);
        words.push(Word { text, blanks });
        rest = next;
    }
    words
}

#[cfg(test)]
mod tests {
    use super::{redact, without_secrets};

    #[test]
    fn passwords_are_redacted_while_typed_and_left_out_of_the_history() {
        for (line, hidden, back) in [
            (
                "login --password secret --role admin",
                "login --password ****** --role admin",
                "login --role admin",
            ),
            ("login --password=a\"b c\" --x", "login --password=****** --x", "login --x"),
            ("user list  --verbose", "user list  --verbose", "user list --verbose"),
            ("a --change-password 'x y' b", "a --change-password ***** b", "a b"),
        ] {
            assert_eq!(redact(line), hidden);
            assert_eq!(without_secrets(line), back);
            for (end, _) in line.char_indices() {
                assert!(hidden.starts_with(&redact(&line[..end])), "{}", &line[..end]);
            }
        }
    }
}
