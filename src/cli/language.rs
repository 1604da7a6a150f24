//! The terminal's support for this tool's lines: password redaction, history and completion.

use std::rc::Rc;

use clap::{CommandFactory, ValueHint};

use super::line::{Line, read};
use crate::console::{Completion, Language};

/// The options whose value is a password.
const SECRET: [&str; 2] = ["--password", "--change-password"];

/// Returns the terminal's hooks for this tool.
#[must_use]
pub fn language() -> Language {
    Language {
        redact,
        is_answer: |_| false,
        recall: without_secrets,
        is_kept: |line| read(line).is_ok() && redact(line) == line && !line.contains(char::is_control),
        complete: Rc::new(complete),
        hint: |_| None,
    }
}

/// A word of a line, with its quotation marks, and the blanks after it.
struct Word<'a> {
    text: &'a str,
    blanks: &'a str,
}

fn words(line: &str) -> Vec<Word<'_>> {
    let mut words = Vec::new();
    let mut rest = line;
    while !rest.is_empty() {
        let mut quote = None;
        let mut is_escaped = false;
        let is_end = |character: char| {
            if std::mem::take(&mut is_escaped) {
                return false;
            }
            match (quote, character) {
                (Some(open), _) if open == character => quote = None,
                (None, '"' | '\'') => quote = Some(character),
                (None | Some('"'), '\\') => is_escaped = true,
                _ => {}
            }
            quote.is_none() && character.is_ascii_whitespace()
        };
        let (text, after) = rest.split_at(rest.find(is_end).unwrap_or(rest.len()));
        let next = after.find(|character: char| !character.is_ascii_whitespace()).unwrap_or(after.len());
        let (blanks, next) = after.split_at(next);
        words.push(Word { text, blanks });
        rest = next;
    }
    words
}

/// Returns how many characters of a word are shown, which depends on the word before it.
fn shown(word: &str, before: Option<&str>) -> usize {
    if before.is_some_and(|before| SECRET.contains(&before)) {
        return 0;
    }
    let option = SECRET
        .into_iter()
        .find(|option| word.strip_prefix(option).is_some_and(|value| value.starts_with('=')));
    option.map_or(usize::MAX, |option| option.len().saturating_add(1))
}

/// Replaces passwords with asterisks.
fn redact(line: &str) -> String {
    let mut redacted = String::with_capacity(line.len());
    let mut before = None;
    for Word { text, blanks } in words(line) {
        let shown = shown(text, before);
        redacted
            .extend(text.chars().enumerate().map(|(at, character)| if at < shown { character } else { '*' }));
        redacted.push_str(blanks);
        before = Some(text);
    }
    redacted
}

/// Removes the passwords from a line for the history. A recalled command then prompts for them.
fn without_secrets(line: &str) -> String {
    let (mut kept, mut before): (Vec<&str>, _) = (Vec::new(), None);
    for Word { text, .. } in words(line) {
        let is_secret = shown(text, before) != usize::MAX;
        before = Some(text);
        if !is_secret && !SECRET.contains(&text) {
            kept.push(text);
        }
    }
    kept.join(" ")
}

/// Returns the words that may follow, from clap's definition of the commands.
fn complete(line: &str) -> Completion {
    let typed = words(line);
    let is_partial_word = typed.last().is_some_and(|word| word.blanks.is_empty());
    let whole = typed.get(..typed.len().saturating_sub(usize::from(is_partial_word))).unwrap_or_default();
    let mut command = Line::command();
    command.build();
    let mut before = None;
    for Word { text, .. } in whole {
        match command.find_subcommand(text).cloned() {
            Some(next) => (command, before) = (next, None),
            None => before = Some(*text),
        }
    }
    let option = before.and_then(|word| word.strip_prefix("--"));
    let option =
        option.and_then(|name| command.get_arguments().find(|argument| argument.get_long() == Some(name)));
    if let Some(option) = option.filter(|option| option.get_action().takes_values()) {
        if option.get_value_hint() == ValueHint::FilePath {
            return Completion::Path;
        }
        let values = option.get_possible_values();
        if !values.is_empty() || option.get_num_args().is_none_or(|count| count.min_values() > 0) {
            return values.iter().map(|value| value.get_name().to_owned()).collect();
        }
    }
    let commands = command.get_subcommands().filter(|command| !command.is_hide_set());
    let options = command.get_arguments().filter_map(|argument| Some(format!("--{}", argument.get_long()?)));
    commands.map(|command| command.get_name().to_owned()).chain(options).collect()
}

#[cfg(test)]
mod tests {
    use super::{complete, redact, without_secrets};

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

    #[test]
    fn tab_offers_what_may_follow() {
        let words = |line| complete(line).words().unwrap_or_else(|| vec!["a path".to_owned()]);
        assert!(["user", "key", "quit"].iter().all(|word| words("").contains(&(*word).to_owned())));
        assert!(words("user cr").contains(&"create".to_owned()));
        assert!(words("user create --username x ").contains(&"--role".to_owned()));
        assert_eq!(words("user create --role "), ["crypto-user", "admin"]);
        assert_eq!(words("key wrap aes-no-pad --path "), ["a path"]);
        assert!(words("user create --password ").is_empty());
    }
}
