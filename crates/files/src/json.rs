//! Names the characters that word processors and web pages put into JSON.

/// Returns a parser's message about `text`. If an unusual character has caused the error, the message names it.
#[must_use]
pub fn json_error(text: &str, error: &serde_json::Error, message: &impl ToString) -> String {
    let message = message.to_string();
    let Some(character) = cause(text, error) else { return message };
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

fn cause(text: &str, error: &serde_json::Error) -> Option<char> {
    if !(error.is_syntax() || error.is_eof()) {
        return None;
    }
    // Columns count bytes. Column 0 is the line break before the line.
    let start: usize = text.split_inclusive('\n').take(error.line().saturating_sub(1)).map(str::len).sum();
    let (before, rest) = text.split_at(text.floor_char_boundary((start + error.column()).saturating_sub(1)));
    let found =
        rest.chars().next().filter(|character| !character.is_ascii() || matches!(character, '\'' | '`'));
    found.or_else(|| closing_curly_quote(before.rsplit('\n').next()?))
}

/// Finds a curly quote that was meant to end a string. The parser reads on, and fails later in the line.
fn closing_curly_quote(line: &str) -> Option<char> {
    let is_closing = |(at, quote): &(usize, &str)| {
        let rest = line.get(at + quote.len()..).unwrap_or_default().trim_start();
        rest.is_empty() || rest.starts_with([':', ',', '}', ']'])
    };
    line.match_indices(is_curly_quote).find(is_closing)?.1.chars().next()
}

fn is_curly_quote(character: char) -> bool {
    matches!(character, '\u{2018}'..='\u{201f}')
}
