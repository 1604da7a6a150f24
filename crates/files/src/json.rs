//! Improves the error messages about JSON that was copied from a word processor or a web page, by naming the character
//! at fault, such as a curly quote.

/// Returns `message`, which describes the parser's `error` in `text`. If an unusual character has caused the error, the
/// character's name and a remedy are appended.
#[must_use]
pub fn json_error(text: &str, error: &serde_json::Error, message: &impl ToString) -> String {
    let message = message.to_string();
    let Some(character) = unusual_character(text, error) else { return message };
    let (name, advice) = match character {
        '\u{a0}' | '\u{2007}' | '\u{202f}' => ("a non-breaking space", "use a plain space"),
        _ if character.is_whitespace() => ("an unusual space", "use a plain space"),
        _ if is_curly_quote(character) => ("a curly quote", "use a straight one: \""),
        '\u{ad}' | '\u{200b}'..='\u{200f}' | '\u{2060}' | '\u{feff}' => {
            ("an invisible character", "delete it")
        }
        '\'' => ("a single quote", "use a double one"),
        '`' => ("a backtick", "remove the Markdown around the JSON"),
        _ => ("a character outside ASCII", "JSON allows it only in strings"),
    };
    format!("{message}: found {name} (U+{:04X}); {advice}", u32::from(character))
}

/// Returns the unusual character that has caused a syntax error, if there is one.
fn unusual_character(text: &str, error: &serde_json::Error) -> Option<char> {
    if !(error.is_syntax() || error.is_eof()) {
        return None;
    }
    // serde_json counts lines and columns from 1, and columns in bytes. Column 0 is the line break before the line.
    let line_start: usize =
        text.split_inclusive('\n').take(error.line().saturating_sub(1)).map(str::len).sum();
    let error_offset = text.floor_char_boundary((line_start + error.column()).saturating_sub(1));
    let (before, rest) = text.split_at(error_offset);
    if let Some(character) = rest.chars().next()
        && (!character.is_ascii() || matches!(character, '\'' | '`'))
    {
        return Some(character);
    }
    let line_before_error = before.rsplit('\n').next()?;
    closing_curly_quote(line_before_error)
}

/// Finds a curly quote that was meant to end a string, as in `"name”: 1`. The parser takes such a quote for a part of
/// the string, so it reports the error only later in the line.
fn closing_curly_quote(line: &str) -> Option<char> {
    let is_closing = |(at, quote): &(usize, &str)| {
        let rest = line.get(at + quote.len()..).unwrap_or_default().trim_start();
        rest.is_empty() || rest.starts_with([':', ',', '}', ']'])
    };
    let (_, quote) = line.match_indices(is_curly_quote).find(is_closing)?;
    quote.chars().next()
}

fn is_curly_quote(character: char) -> bool {
    matches!(character, '\u{2018}'..='\u{201f}')
}
