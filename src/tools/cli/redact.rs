//! Keeps passwords out of the echo, the history and error messages.

use std::sync::LazyLock;

use super::{Quoting, grammar};
use crate::tools::Tool;
use crate::tools::passwords::shown_of_name;
use crate::ui::{is_password_flag, redact_complete_line, redact_unknown_words};
use protocol::user::name_in_pin;

/// The words that name a command with a password, in this tool or in the management console, in lowercase.
static PASSWORD_COMMANDS: LazyLock<Vec<String>> =
    LazyLock::new(|| [Tool::Cli, Tool::Cmu].map(Tool::words_with_password).concat());

/// The minimum length of a password that an HSM accepts.
const MIN_PASSWORD_LENGTH: usize = 7;

/// The number of words at the start of a line in which a command's name is sought. Global options and their values may
/// come before the name.
const LEADING_WORDS: usize = 5;

/// The option that takes several names of users.
const SHARED_USERS: &str = "--share-crypto-users";

/// The result of [`visible_length`] for a word that has no password in it.
const WHOLE_WORD: usize = usize::MAX;

/// Replaces passwords with asterisks, as in `login --password ******`. The line may be incomplete.
///
/// A line is complete once it ends with a newline that does not follow a backslash. If a complete line is invalid and
/// resembles a command with a password, the password may be anywhere in it. Then the words that the grammar does not
/// know are replaced too.
pub(crate) fn redact(line: &str) -> String {
    let mut redacted = String::with_capacity(line.len());
    let mut before = None;
    for Word { text, blanks } in words(line) {
        let visible = visible_length(text, before);
        redacted.extend(
            text.chars().enumerate().map(|(at, character)| if at < visible { character } else { '*' }),
        );
        redacted.push_str(blanks);
        before = Some(context_after(before, text));
    }
    let is_complete = line.ends_with('\n') && !line.ends_with("\\\n");
    if is_complete && may_have_password(line) && !grammar::accepts(line) {
        return redact_unknown_words(&redacted, grammar::knows);
    }
    redacted
}

/// An error message about an invalid line may quote words of that line. This function returns the message with
/// asterisks in place of each word that redaction hides in the line, and that is long enough to be a password.
pub(crate) fn without_quoted_secrets(message: &str, line: &str) -> String {
    let redacted = redact_complete_line(redact, line);
    let is_separator = |it: char| it.is_whitespace() || matches!(it, '=' | '"' | '\'');
    let is_secret = |word: &&str| word.len() >= MIN_PASSWORD_LENGTH && !redacted.contains(word);
    // Redaction also hides a misspelt option, such as `--usernme`, as an unknown word. The message is about that
    // option, so it stays, unless it has a digit or stands in the place of a password.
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
        let visible = visible_length(text, before);
        before = Some(context_after(before, text));
        if visible == WHOLE_WORD && !is_password_option(text) {
            kept.push(text);
        } else if shown_of_name(text) == Some(visible) {
            // The closing quotation mark went with the password.
            kept.extend(name_in_pin(text.trim_start_matches(['"', '\''])));
        }
    }
    kept.join(" ")
}

/// Returns whether the line resembles a command with a password, but has no password in it.
pub(crate) fn lacks_password(line: &str) -> bool {
    // Each word is tested together with the word before it, which is empty for the first word.
    let words: Vec<&str> = [""].into_iter().chain(line.split_whitespace().take(LEADING_WORDS)).collect();
    let takes_next_word =
        |option: &str| option.starts_with("--") && option != "--allow-unreachable" && !option.contains('=');
    let ends_in_command_name = |pair: &[&str]| match pair {
        [before, word] => !takes_next_word(before) && resembles_password_command(word),
        _ => false,
    };
    words.windows(2).any(ends_in_command_name) && redact(line) == line
}

/// Returns whether a word resembles the name of a command with a password: it begins with the name, or has one typo
/// after the first letter.
fn resembles_password_command(word: &str) -> bool {
    let word = word.to_ascii_lowercase();
    // Every line is tested, so the costly comparison comes last.
    PASSWORD_COMMANDS.iter().any(|name| {
        let may_be_typo = word.len().abs_diff(name.len()) <= 1 && word.get(..1) == name.get(..1);
        word.starts_with(name) || (may_be_typo && strsim::osa_distance(&word, name) <= 1)
    })
}

/// Returns whether the line has something like the name of a command with a password, or like a password option.
fn may_have_password(line: &str) -> bool {
    line.split_whitespace().take(LEADING_WORDS).any(resembles_password_command)
        || line.split(|it: char| it.is_whitespace() || it == '=').any(is_password_option)
}

/// Returns how many characters at the start of a word stay visible. That is none if the word `before` it is a password
/// option, the 11 characters up to the value in `--password=secret`, those up to the colon in `--username
/// alice:secret`, and otherwise [`WHOLE_WORD`].
///
/// A space outside ASCII, such as a non-breaking space, does not separate words for the parser. Whoever wrote the line
/// meant it to, so a password option is also recognized next to such a space.
fn visible_length(word: &str, before: Option<&str>) -> usize {
    let is_unusual_space = |it: char| it.is_whitespace() && !it.is_ascii_whitespace();
    if before.and_then(|before| before.rsplit(is_unusual_space).next()).is_some_and(is_password_option) {
        return 0;
    }
    let is_separator = |it: char| it == '=' || is_unusual_space(it);
    let mut length = 0;
    for piece in word.split_inclusive(is_separator) {
        length += piece.chars().count();
        if piece.strip_suffix(is_separator).is_some_and(is_password_option) {
            return length;
        }
    }
    let own_option = word.split_once('=').map(|(option, _)| option);
    let is_name =
        [before, own_option].iter().any(|option| matches!(*option, Some("--username" | SHARED_USERS)));
    shown_of_name(word).filter(|_| is_name).unwrap_or(WHOLE_WORD)
}

/// Returns what counts as the word before the next one. That is `word`, unless it is one of a list of users.
fn context_after<'a>(before: Option<&'a str>, word: &'a str) -> &'a str {
    if before == Some(SHARED_USERS) && !word.contains("--") { SHARED_USERS } else { word }
}

/// Returns whether a word is meant as a password option. The parser removes quotation marks and backslashes, so they
/// are ignored here too, as in `'--password'`.
fn is_password_option(word: &str) -> bool {
    is_password_flag(&word.replace(['"', '\'', '\\'], ""))
}

/// A word of a line, with its quotation marks, and the blanks after it.
pub(super) struct Word<'a> {
    pub(super) text: &'a str,
    pub(super) blanks: &'a str,
}

/// Splits a line at the blanks that are neither quoted nor escaped. The line may end inside quotation marks.
pub(super) fn words(line: &str) -> Vec<Word<'_>> {
    let mut words = Vec::new();
    let mut rest = line;
    while !rest.is_empty() {
        let mut quoting = Quoting::default();
        let is_end = |character: char| {
            let is_unquoted = quoting == Quoting::default();
            quoting = quoting.after(character);
            is_unquoted && character.is_ascii_whitespace()
        };
        let (text, after) = rest.split_at(rest.find(is_end).unwrap_or(rest.len()));
        let blanks_end =
            after.find(|character: char| !character.is_ascii_whitespace()).unwrap_or(after.len());
        let (blanks, next) = after.split_at(blanks_end);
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
