//! Reads whole text files, and writes their new content in the same encoding.
//!
//! A password or a command is the same however its file was saved. A line with malformed text is refused, unless it is
//! a comment, which an editor may have saved in any encoding.

use std::mem;
use std::ops::Deref;
use std::path::Path;

use encoding_rs::{UTF_8, UTF_16BE, UTF_16LE};
use zeroize::Zeroizing;

use super::decoder::{Decoder, MALFORMED, encoding_of, valid_line, without_byte_order_marks};
use super::{AccessError, is_comment, lines_with_endings, read, read_or_pipe, read_regular};

/// Decoded text, without NUL characters and without byte order marks at the start of its lines. The text may hold a
/// secret, so it is zeroized on drop.
pub struct Text {
    text: Zeroizing<String>,
    byte_order_mark: Vec<u8>,
    /// Each comment line that is not UTF-8: as the text has it, with replacement characters, and as the file has it.
    foreign_comments: Vec<(String, Vec<u8>)>,
}

/// Reads and decodes a file or a pipe that a command names, of at most `limit` bytes.
///
/// # Errors
///
/// Fails like [`read`], or if the file is not text.
pub fn read_text(path: impl AsRef<Path>, limit: u64) -> Result<Text, AccessError> {
    Text::decode(&Zeroizing::new(read(path, limit)?))
}

/// Reads and decodes a regular file of at most `limit` bytes.
///
/// # Errors
///
/// Fails like [`read_regular`], or if the file is not text.
pub fn read_regular_text(path: impl AsRef<Path>, limit: u64) -> Result<Text, AccessError> {
    Text::decode(&Zeroizing::new(read_regular(path, limit)?))
}

/// Reads and decodes a file, a pipe or a device of at most `limit` bytes.
///
/// # Errors
///
/// Fails like [`read_or_pipe`], or if the content is not text.
pub fn read_text_or_pipe(path: impl AsRef<Path>, limit: u64) -> Result<Text, AccessError> {
    Text::decode(&Zeroizing::new(read_or_pipe(path, limit)?))
}

impl Text {
    /// Decodes the content of a file: UTF-8, or UTF-16 that begins with a byte order mark.
    ///
    /// # Errors
    ///
    /// Fails at the first line that is not valid text, unless it is a `#` or `//` comment.
    pub fn decode(content: &[u8]) -> Result<Self, AccessError> {
        let (encoding, mark_length) = encoding_of(content);
        let (byte_order_mark, body) = content.split_at(mark_length);
        let decoded = Decoder::new().finish(content);
        let mut text = Zeroizing::new(String::with_capacity(decoded.len()));
        let mut foreign_comments = Vec::new();
        // In UTF-8, the file has its line endings where the text has them, even beside malformed bytes.
        let mut saved_lines = body.split(|byte| matches!(byte, b'\n' | b'\r'));
        let mut is_after_crlf = false;

        for (number, (line, ending)) in (1..).zip(lines_with_endings(&decoded)) {
            // The split yields an empty piece between CR and LF.
            let saved = saved_lines.nth(usize::from(mem::replace(&mut is_after_crlf, ending == "\r\n")));
            match valid_line(line) {
                Ok(line) => text.push_str(line),
                Err(_) if encoding == UTF_8 && may_be_foreign(line) => {
                    let comment = without_byte_order_marks(line).replace(MALFORMED, "\u{fffd}");
                    text.push_str(&comment);
                    foreign_comments.push((comment, saved.unwrap_or_default().to_vec()));
                }
                Err(reason) => return Err(AccessError::Line(number, Box::new(reason))),
            }
            text.push_str(ending);
        }
        Ok(Self { text, byte_order_mark: byte_order_mark.to_vec(), foreign_comments })
    }

    /// Encodes `text` as the new content of the file from which `self` was read. The file keeps its encoding and its
    /// byte order mark, and a comment that is not UTF-8 keeps its bytes.
    #[must_use]
    pub fn encode(&self, text: &str) -> Vec<u8> {
        let mut content = self.byte_order_mark.clone();
        let (encoding, _) = encoding_of(&content);
        // encoding_rs has no encoder for UTF-16.
        if encoding == UTF_16LE {
            content.extend(text.encode_utf16().flat_map(u16::to_le_bytes));
        } else if encoding == UTF_16BE {
            content.extend(text.encode_utf16().flat_map(u16::to_be_bytes));
        } else {
            // Two comments can be alike in the text and differ in the file, so they are restored in order. A comment
            // that the new text has more often, as in a copied entry, starts again with the first.
            let mut comments: Vec<_> = self.foreign_comments.iter().collect();
            for (line, ending) in lines_with_endings(text) {
                let is_same = |(comment, _): &&(String, _)| comment == line;
                let index = line.contains('\u{fffd}').then(|| comments.iter().position(is_same)).flatten();
                let saved = index.map(|index| comments.remove(index));
                comments.extend(saved);
                content.extend(saved.map_or(line.as_bytes(), |(_, bytes)| bytes));
                content.extend(ending.as_bytes());
            }
        }
        content
    }
}

/// Returns whether a line may be in another encoding, because it is a `#` or `//` comment.
fn may_be_foreign(line: &str) -> bool {
    let line = without_byte_order_marks(line);
    (is_comment(line) || line.trim_start().starts_with("//")) && !line.contains('\0')
}

impl Deref for Text {
    type Target = str;

    fn deref(&self) -> &str {
        &self.text
    }
}

impl From<Text> for String {
    /// Takes the text. The caller becomes responsible for zeroizing it.
    fn from(mut text: Text) -> Self {
        mem::take(&mut *text.text)
    }
}

#[cfg(test)]
mod tests {
    use super::Text;

    #[test]
    fn a_text_is_the_same_however_it_was_saved() {
        let utf16 = |unit: fn(u16) -> [u8; 2]| "\u{feff}gehäim🔑\n".encode_utf16().flat_map(unit).collect();
        let saved: [Vec<u8>; 4] = [
            "gehäim🔑\n".into(),
            "\u{feff}gehäim🔑\n".into(),
            utf16(u16::to_le_bytes),
            utf16(u16::to_be_bytes),
        ];
        for content in saved {
            let text = Text::decode(&content).unwrap();
            assert_eq!(&*text, "gehäim🔑\n", "{content:x?}");
            assert_eq!(text.encode(&text), content);
        }
    }

    #[test]
    fn a_comment_in_another_encoding_keeps_its_bytes() {
        let text = Text::decode(b"\xef\xbb\xbf# f\xfcr\r\n\xc3\xa4\r\n\r\n# f\xf6r\r // \x93x").unwrap();
        assert_eq!(&*text, "# f\u{fffd}r\r\nä\r\n\r\n# f\u{fffd}r\r // \u{fffd}x");
        let updated = text.encode("ö\n# f\u{fffd}r\n# f\u{fffd}r\n // \u{fffd}x\n");
        assert_eq!(updated, b"\xef\xbb\xbf\xc3\xb6\n# f\xfcr\n# f\xf6r\n // \x93x\n");
        assert_eq!(text.encode(" // \u{fffd}x\n // \u{fffd}x"), b"\xef\xbb\xbf // \x93x\n // \x93x");
    }

    #[test]
    fn a_replacement_character_is_text() {
        assert_eq!(&*Text::decode("a\u{fffd}".as_bytes()).unwrap(), "a\u{fffd}");
    }

    #[test]
    fn no_encoding_is_guessed() {
        let error = |content: &[u8]| Text::decode(content).err().unwrap().to_string();
        assert_eq!(error(b"a\nb\r\nc\rgeh\xe4im"), "line 4: not valid UTF-8");
        assert_eq!(error(b"#! setup geh\xe4im"), "line 1: not valid UTF-8");
        assert_eq!(error(b"\xff\xfeg\0e"), "line 1: not valid UTF-8");
        assert_eq!(error(b"\xff\xfe\n\0\0\xd8g\0"), "line 2: not valid UTF-8");
        assert_eq!(error(b"#\0e\0h\0"), "line 1: has NUL characters; if it is UTF-16, save it as UTF-8");
    }
}
