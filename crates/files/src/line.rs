//! Reads single lines, such as passwords, from files and pipes.

use std::io::{IsTerminal, Read, Seek, SeekFrom};
use std::os::unix::fs::FileExt;

use zeroize::Zeroizing;

use super::text::Encoding;
use super::{AccessError, Text};

/// The limit on a line's length, in bytes.
const MAX_LINE: usize = 1024;

/// Reads one line, and returns it with the offset of the next line. A regular file is read from the offset `start`. A
/// pipe is read from where it is, and the call blocks until a line arrives. Trailing spaces are kept.
///
/// # Errors
///
/// Fails if the line is missing, empty, too long or not text, or if the path is a terminal.
pub fn read_line(path: &str, start: u64) -> Result<(Text, u64), AccessError> {
    let mut file = super::open(path)?;
    if file.is_terminal() {
        return Err(AccessError::Terminal);
    }

    let is_file = file.metadata()?.is_file();
    let mut encoding = Encoding::Utf8;
    if is_file {
        let mut byte_order_mark = [0; 2];
        file.read_at(&mut byte_order_mark, 0)?;
        encoding = Encoding::of(&byte_order_mark);
        file.seek(SeekFrom::Start(start))?;
    }

    let mut line = Zeroizing::new(Vec::with_capacity(MAX_LINE.saturating_add(1)));
    // Read unbuffered, so that the next reader of the same pipe gets the next line.
    let mut byte = [0];
    while !is_complete(&line, encoding) && file.read(&mut byte)? > 0 {
        if line.len() > MAX_LINE {
            return Err(AccessError::TooLarge(MAX_LINE as u64));
        }
        line.extend_from_slice(&byte);
        // A pipe cannot be inspected in advance, so its encoding is detected from the first bytes of this line.
        if !is_file {
            encoding = Encoding::of(&line);
        }
    }

    let next_start = start.saturating_add(line.len() as u64);
    let content = if is_complete(&line, encoding) { line.strip_suffix(encoding.line_end()) } else { None };
    let text = Text::decode_as(encoding, content.unwrap_or(&line))?.without_carriage_return();
    if text.is_empty() { Err(AccessError::Empty) } else { Ok((text, next_start)) }
}

/// Returns whether `line` ends with a line feed. In UTF-16, the line feed must begin at an even offset, because the
/// second byte of one character and the first byte of the next can also look like a line feed.
fn is_complete(line: &[u8], encoding: Encoding) -> bool {
    let end = encoding.line_end();
    line.len().is_multiple_of(end.len()) && line.ends_with(end)
}

#[cfg(test)]
mod tests {
    use super::read_line;

    /// Returns all lines of a file with this content.
    fn lines(content: &[u8]) -> Vec<String> {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("password").to_str().unwrap().to_owned();
        std::fs::write(&path, content).unwrap();
        let mut start = 0;
        std::iter::from_fn(|| {
            let (line, next) = read_line(&path, start).ok()?;
            start = next;
            Some(line.into())
        })
        .collect()
    }

    #[test]
    fn a_line_is_the_same_however_it_was_saved() {
        let utf16 = |unit: fn(u16) -> [u8; 2]| {
            // U+0A00 contains the byte of a newline.
            "\u{feff}öne\u{a00}\r\ntwo".encode_utf16().flat_map(unit).collect::<Vec<u8>>()
        };
        for content in [
            "öne\u{a00}\ntwo\n".into(),
            "öne\u{a00}\r\ntwo\r\n".into(),
            "\u{feff}öne\u{a00}\ntwo".into(),
            utf16(u16::to_le_bytes),
            utf16(u16::to_be_bytes),
        ] {
            assert_eq!(lines(&content), ["öne\u{a00}", "two"], "{content:x?}");
        }
        assert_eq!(lines(b" blanks count \t\n"), [" blanks count \t"]);
    }

    #[test]
    fn a_line_has_1024_bytes_at_most() {
        assert_eq!(lines(&[&[b'x'; 1024], b"\n".as_slice()].concat()), ["x".repeat(1024)]);
        assert_eq!(lines(&[b'x'; 1024]), ["x".repeat(1024)]);
        assert!(lines(&[&[b'x'; 1025], b"\n".as_slice()].concat()).is_empty());
    }
}
