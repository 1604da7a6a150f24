//! Evaluates the words of a shell script without running it.
//!
//! Quotes and escapes are removed. A plain variable (`$NAME`, `${NAME}` or `$1`) becomes a marker, which holds its name
//! in place of the unknown value. Any other expansion, such as `$(date)` or `*.pem`, gives `None`.

use std::iter::{Peekable, from_fn};
use std::str::Chars;

use crate::translate::line::{IN_DOUBLE_QUOTES, IN_HERE_DOCUMENT};
use crate::translate::variable::{is_identifier, is_name_character, marker};

/// Evaluates one word of a command.
pub(super) fn word(text: &str) -> Option<String> {
    let mut chars = text.chars().peekable();
    let mut value = String::new();
    while let Some(character) = chars.next() {
        match character {
            '\'' => value.extend(chars.by_ref().take_while(|character| *character != '\'')),
            '"' => value.push_str(&expanded(&mut chars, IN_DOUBLE_QUOTES)?),
            '\\' => value.extend(chars.next().filter(|next| *next != '\n')),
            // Bash's `$'…'` and `$"…"` have rules of their own, which are not supported.
            '$' if matches!(chars.peek(), Some('\'' | '"')) => return None,
            '$' => value.push_str(&variable(&mut chars)?),
            '`' | '*' | '?' | '[' | '{' | '(' | '<' | '>' | '~' => return None,
            other => value.push(other),
        }
    }
    Some(value)
}

/// Evaluates a line of a here-document whose delimiter is unquoted.
pub(super) fn in_here_document(line: &str) -> Option<String> {
    expanded(&mut line.chars().peekable(), IN_HERE_DOCUMENT)
}

/// Evaluates text between double quotes, or in a here-document. `special` has the characters that a backslash escapes
/// there. If `"` is one of them, the text ends at the closing quote.
fn expanded(chars: &mut Peekable<Chars<'_>>, special: &str) -> Option<String> {
    let mut value = String::new();
    while let Some(character) = chars.next() {
        match character {
            '"' if special.contains('"') => break,
            '\\' => match chars.next()? {
                '\n' => {}
                next if special.contains(next) => value.push(next),
                next => value.extend(['\\', next]),
            },
            '$' => value.push_str(&variable(chars)?),
            '`' => return None,
            other => value.push(other),
        }
    }
    Some(value)
}

/// Parses the expansion after a `$`.
fn variable(chars: &mut Peekable<Chars<'_>>) -> Option<String> {
    let name: String = match chars.peek() {
        Some('{') => chars.by_ref().skip(1).take_while(|character| *character != '}').collect(),
        Some('0'..='9') => chars.next()?.into(),
        Some(next) if is_name_character(*next) => {
            from_fn(|| chars.next_if(|next| is_name_character(*next))).collect()
        }
        Some('(' | '[' | '@' | '*' | '#' | '?' | '$' | '!' | '-') => return None,
        _ => return Some("$".to_owned()),
    };
    // `$0` is the script's name and not an argument.
    let is_argument = name.parse::<u8>().is_ok_and(|number| number > 0 && number.to_string() == name);
    (is_identifier(&name) || is_argument).then(|| marker(&name))
}
