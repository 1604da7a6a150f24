//! Splits text into lines, each of which may end in LF, CR LF or CR.

use std::iter;

/// Returns the lines without their endings. A line ending at the end of the text begins no further line.
pub fn lines(text: &str) -> impl Iterator<Item = &str> {
    lines_with_endings(text).map(|(line, _)| line)
}

/// Returns each line and its ending. The ending of the last line may be empty.
pub fn lines_with_endings(mut text: &str) -> impl Iterator<Item = (&str, &'static str)> {
    iter::from_fn(move || {
        if text.is_empty() {
            return None;
        }
        let length = text.bytes().position(|byte| matches!(byte, b'\n' | b'\r')).unwrap_or(text.len());
        let (line, rest) = text.split_at(length);
        let ending = ["\n", "\r\n", "\r"].into_iter().find(|ending| rest.starts_with(ending)).unwrap_or("");
        text = rest.strip_prefix(ending)?;
        Some((line, ending))
    })
}

/// Returns the text with LF in place of each line ending.
#[must_use]
pub fn with_line_feeds(text: &str) -> String {
    lines_with_endings(text)
        .flat_map(|(line, ending)| [line, if ending.is_empty() { "" } else { "\n" }])
        .collect()
}

#[cfg(test)]
mod tests {
    use super::{lines_with_endings, with_line_feeds};

    #[test]
    fn each_ending_ends_one_line() {
        let text = "a\nb\r\nc\r\rd";
        let expected = [("a", "\n"), ("b", "\r\n"), ("c", "\r"), ("", "\r"), ("d", "")];
        assert_eq!(lines_with_endings(text).collect::<Vec<_>>(), expected);
        assert_eq!(with_line_feeds(text), "a\nb\nc\n\nd");
        assert_eq!(lines_with_endings("a\n").count(), 1);
    }
}
