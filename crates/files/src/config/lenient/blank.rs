//! Replaces comments and trailing commas with spaces, so that error positions still match the original text.

use crate::config::warning::WarningKind;

/// Returns the text with spaces in place of its comments and trailing commas. Byte offsets are preserved.
#[must_use]
pub fn blanked(text: &str) -> String {
    blank(text).0
}

/// Returns the cleaned text, and the offset and kind of everything that was replaced.
pub(super) fn blank(text: &str) -> (String, Vec<(usize, WarningKind)>) {
    let mut blanked = String::with_capacity(text.len());
    let mut found = Vec::new();
    let mut previous = Previous::Other;

    // Every token adds as many bytes to `blanked` as it has in `text`, so the length of `blanked` is also the position
    // in `text`.
    while let Some(rest) = text.get(blanked.len()..).filter(|rest| !rest.is_empty()) {
        let at = blanked.len();
        let (token, length) = token(rest);
        let token_text = rest.get(..length).unwrap_or(rest);

        match (token, previous) {
            (Token::Comment, _) => {
                found.push((at, WarningKind::Comment));
                blanked.extend(token_text.bytes().map(|byte| if byte == b'\n' { '\n' } else { ' ' }));
                continue;
            }
            (Token::Closing, Previous::Comma(comma)) => {
                found.push((comma, WarningKind::Comma));
                blanked.replace_range(comma..=comma, " ");
                previous = Previous::Value;
            }
            (Token::Whitespace, _) => {}
            (Token::Comma, Previous::Value) => previous = Previous::Comma(at),
            (Token::Value | Token::Closing, _) => previous = Previous::Value,
            (Token::Comma | Token::Opening, _) => previous = Previous::Other,
        }
        blanked.push_str(token_text);
    }

    (blanked, found)
}

/// The previous token, ignoring white space and comments.
#[derive(Clone, Copy)]
enum Previous {
    /// A token that a comma cannot follow, or the start of the text.
    Other,
    /// A value, or part of one.
    Value,
    /// A comma after a value, at this offset.
    Comma(usize),
}

enum Token {
    Comment,
    Whitespace,
    Comma,
    /// An opening bracket or a colon.
    Opening,
    Closing,
    /// A string, or one character of another value.
    Value,
}

/// Returns the first token of a text, and its length in bytes.
fn token(text: &str) -> (Token, usize) {
    let first = text.chars().next().unwrap_or_default();
    match first {
        '#' => (Token::Comment, line_len(text)),
        '/' if text.starts_with("//") => (Token::Comment, line_len(text)),
        '/' if text.starts_with("/*") => match text.get(2..).and_then(|rest| rest.find("*/")) {
            Some(length) => (Token::Comment, length.saturating_add("/**/".len())),
            // An unterminated comment stays in the text, so that the JSON parser reports it.
            None => (Token::Value, text.len()),
        },
        ' ' | '\t' | '\r' | '\n' => (Token::Whitespace, 1),
        ',' => (Token::Comma, 1),
        '[' | '{' | ':' => (Token::Opening, 1),
        ']' | '}' => (Token::Closing, 1),
        '"' => (Token::Value, string_len(text)),
        other => (Token::Value, other.len_utf8()),
    }
}

/// Returns the length of the first line, without its terminator.
fn line_len(text: &str) -> usize {
    text.find(['\r', '\n']).unwrap_or(text.len())
}

/// Returns the length of the string literal at the start of a text, including its quotes.
fn string_len(text: &str) -> usize {
    let mut is_escaped = false;
    let end = text.char_indices().skip(1).find(|(_, character)| {
        let is_closing_quote = *character == '"' && !is_escaped;
        is_escaped = *character == '\\' && !is_escaped;
        is_closing_quote
    });
    end.map_or(text.len(), |(at, _)| at.saturating_add(1))
}

#[cfg(test)]
mod tests {
    use super::blanked;

    #[test]
    fn comments_end_where_they_should() {
        for (text, expected) in [
            ("1//x\r\n2", "1   \r\n2"),
            ("1#\"\n2", "1  \n2"),
            ("1/*\n/*é*/2", "1  \n      2"),
            ("/**/ /***//*/*/1", "               1"),
            ("\"//\\\"#\\\\\"#", "\"//\\\"#\\\\\" "),
        ] {
            assert_eq!(blanked(text), expected);
        }
        for kept in ["/*/", "/* 1", "/ 1", "\"#", "\"\\\"//"] {
            assert_eq!(blanked(kept), kept);
        }
    }

    #[test]
    fn only_a_trailing_comma_after_a_value_is_removed() {
        for (text, expected) in [
            ("[1,]", "[1 ]"),
            ("{\"a\":[{},[],\"x\" , //\n],}", "{\"a\":[{},[],\"x\"     \n] }"),
            ("[1,,]", "[1,,]"),
            ("[,]", "[,]"),
            ("{\"a\":,}", "{\"a\":,}"),
            ("[1],", "[1],"),
        ] {
            assert_eq!(blanked(text), expected);
        }
    }
}
