//! Reads single lines, such as passwords, from files and pipes.

use std::io::{IsTerminal, Read, Seek, SeekFrom};
use std::os::unix::fs::FileExt;

use zeroize::Zeroizing;

use super::AccessError;
use super::decoder::{Decoder, valid_line};

/// The limit on a line's length, in bytes.
const MAX_LINE: usize = 1024;

/// Reads one line, and returns it with the offset of the next line. A regular file is read from the offset `start`. A
/// pipe is read from where it is, and the call blocks until a line arrives. Trailing spaces are kept.
///
/// # Errors
///
/// Fails if the line is missing, empty, too long or not text, or if the path is a terminal.
pub fn read_line(path: &str, start: u64) -> Result<(Zeroizing<String>, u64), AccessError> {
    let mut file = super::open(path)?;
    if file.is_terminal() {
        return Err(AccessError::Terminal);
    }

    let mut head = [0; 2];
    if file.metadata()?.is_file() {
        file.read_at(&mut head, 0)?;
        file.seek(SeekFrom::Start(start))?;
    }
    let mut decoder = Decoder::continuing(&head);

    // A byte yields at most three bytes of text. A growing string would leave copies of the line in freed memory.
    let mut line = Zeroizing::new(String::with_capacity(4 * MAX_LINE));
    let mut length = 0;
    // Read unbuffered, so that the next reader of the same pipe gets the next line.
    let mut byte = Zeroizing::new([0]);
    while !line.ends_with('\n') && file.read(&mut *byte)? > 0 {
        if length > MAX_LINE {
            return Err(AccessError::TooLarge(MAX_LINE as u64));
        }
        length += 1;
        line.push_str(&decoder.push(&*byte));
    }
    line.push_str(&decoder.finish(&[]));

    let line = valid_line(line.strip_suffix('\n').unwrap_or(&line))?;
    let line = line.strip_suffix('\r').unwrap_or(line);
    if line.is_empty() {
        return Err(AccessError::Empty);
    }
    Ok((Zeroizing::new(line.to_owned()), start.saturating_add(length as u64)))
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
            Some(line.to_string())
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
