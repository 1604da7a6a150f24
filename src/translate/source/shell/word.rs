//! The value of a word of the shell, with a marker for each plain variable. `None` for any other expansion.

use std::iter::{Peekable, from_fn};
use std::str::Chars;

use crate::translate::line::{IN_DOUBLE_QUOTES, IN_HERE_DOCUMENT};
use crate::translate::variable::{is_identifier, is_name_character, marker};

pub(super) fn word(text: &str) -> Option<String> {
    let (mut letters, mut value) = (text.chars().peekable(), String::new());
    while let Some(letter) = letters.next() {
        match letter {
            '\'' => value.extend(letters.by_ref().take_while(|letter| *letter != '\'')),
            '"' => value.push_str(&expanded(&mut letters, IN_DOUBLE_QUOTES)?),
            '\\' => value.extend(letters.next().filter(|next| *next != '\n')),
            '$' if matches!(letters.peek(), Some('\'' | '"')) => return None,
            '$' => value.push_str(&variable(&mut letters)?),
            '`' | '*' | '?' | '[' | '{' | '(' | '<' | '>' | '~' => return None,
            other => value.push(other),
        }
    }
    Some(value)
}

/// The value of a line in a here-document whose delimiter has no quotes.
pub(super) fn in_here_document(line: &str) -> Option<String> {
    expanded(&mut line.chars().peekable(), IN_HERE_DOCUMENT)
}

/// Up to the closing double quote, if that is among the `special` characters.
fn expanded(letters: &mut Peekable<Chars<'_>>, special: &str) -> Option<String> {
    let mut value = String::new();
    while let Some(letter) = letters.next() {
        match letter {
            '"' if special.contains('"') => break,
            '\\' => match letters.next()? {
                '\n' => {}
                next if special.contains(next) => value.push(next),
                next => value.extend(['\\', next]),
            },
            '$' => value.push_str(&variable(letters)?),
            '`' => return None,
            other => value.push(other),
        }
    }
    Some(value)
}

/// What follows a `$`.
fn variable(letters: &mut Peekable<Chars<'_>>) -> Option<String> {
    let name: String = match letters.peek() {
        Some('{') => letters.by_ref().skip(1).take_while(|letter| *letter != '}').collect(),
        Some('0'..='9') => letters.next()?.into(),
        Some(next) if is_name_character(*next) => {
            from_fn(|| letters.next_if(|next| is_name_character(*next))).collect()
        }
        Some('(' | '[' | '@' | '*' | '#' | '?' | '$' | '!' | '-') => return None,
        _ => return Some("$".to_owned()),
    };
    let is_argument = name.parse::<u8>().is_ok_and(|number| number > 0 && number.to_string() == name);
    (is_identifier(&name) || is_argument).then(|| marker(&name))
}
