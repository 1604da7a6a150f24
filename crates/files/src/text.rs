//! The reader of all text files.
//!
//! Windows editors add a byte order mark or write UTF-16. Both are accepted, so that a password or a command is the
//! same however its file was saved. Other encodings are refused instead of guessed, because a guess could map different
//! passwords to the same one. Only comment lines may be in any encoding.

use std::collections::BTreeSet;
use std::mem;
use std::ops::Deref;
use std::path::Path;

use zeroize::Zeroizing;

use super::{AccessError, is_comment, read, read_or_pipe, read_regular};

/// Decoded text, without NUL characters and without byte order marks at the start of its lines. The text may hold a
/// secret, so it is zeroized on drop.
pub struct Text {
    text: Zeroizing<String>,
    encoding: Encoding,
    has_byte_order_mark: bool,
    /// The comment lines that were not UTF-8. They are read as Latin-1, from which every byte can be restored.
    latin1_comments: BTreeSet<String>,
}

const BYTE_ORDER_MARK: char = '\u{feff}';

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
        let encoding = Encoding::of(content);
        let bytes = encoding.to_utf8(content);
        let mut text = Zeroizing::new(String::with_capacity(bytes.len()));
        let mut latin1_comments = BTreeSet::new();
        for (number, line) in (1..).zip(lines(&bytes)) {
            // Concatenated files have byte order marks on later lines too.
            let line = without_byte_order_marks(line);
            match validate(line) {
                Ok(line) => text.push_str(line),
                Err(reason) => {
                    let comment = latin1_comment(line).ok_or(AccessError::Line(number, Box::new(reason)))?;
                    text.push_str(&comment);
                    latin1_comments.insert(comment.trim_end_matches(LINE_ENDS).to_owned());
                }
            }
        }
        let has_byte_order_mark = without_byte_order_marks(&bytes).len() < bytes.len();
        Ok(Self { text, encoding, has_byte_order_mark, latin1_comments })
    }

    /// Decodes one line in UTF-8.
    ///
    /// # Errors
    ///
    /// Fails if the line is not valid UTF-8 or contains NUL.
    pub fn from_utf8(content: &[u8]) -> Result<Self, AccessError> {
        Self::decode_as(Encoding::Utf8, content)
    }

    /// Encodes `text` as the new content of the file from which `self` was read. The file keeps its encoding and its
    /// byte order mark. A comment line that was read as Latin-1 gets its original bytes back, if it is unchanged.
    #[must_use]
    pub fn encode(&self, text: &str) -> Vec<u8> {
        let byte_order_mark = self.has_byte_order_mark.then_some(BYTE_ORDER_MARK);
        let content: String = byte_order_mark.into_iter().chain(text.chars()).collect();
        let encode_line = |line: &str| -> Vec<u8> {
            if !self.latin1_comments.contains(line.trim_end_matches(LINE_ENDS)) {
                return line.into();
            }
            line.chars().filter_map(|character| u8::try_from(character).ok()).collect()
        };
        match self.encoding {
            Encoding::Utf8 => content.split_inclusive(LINE_ENDS).flat_map(encode_line).collect(),
            Encoding::Utf16Le => content.encode_utf16().flat_map(u16::to_le_bytes).collect(),
            Encoding::Utf16Be => content.encode_utf16().flat_map(u16::to_be_bytes).collect(),
        }
    }

    /// Decodes one line. The line may be a password, so it must be valid text even if it looks like a comment.
    pub(super) fn decode_as(encoding: Encoding, content: &[u8]) -> Result<Self, AccessError> {
        let text = Zeroizing::new(validate(without_byte_order_marks(&encoding.to_utf8(content)))?.to_owned());
        Ok(Self { text, encoding, has_byte_order_mark: false, latin1_comments: BTreeSet::new() })
    }

    /// Removes the carriage return of a CRLF line ending.
    pub(super) fn without_carriage_return(mut self) -> Self {
        if self.text.ends_with('\r') {
            self.text.pop();
        }
        self
    }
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

const LINE_ENDS: [char; 2] = ['\n', '\r'];

/// Splits after each `\n`, `\r\n` and `\r`.
fn lines(bytes: &[u8]) -> impl Iterator<Item = &[u8]> {
    // A line goes on after `byte` unless that is a `\n`, or a `\r` without a `\n` after it.
    bytes.chunk_by(|byte, next| *byte != b'\n' && (*byte != b'\r' || *next == b'\n'))
}

fn without_byte_order_marks(mut bytes: &[u8]) -> &[u8] {
    while let Some(rest) = bytes.strip_prefix("\u{feff}".as_bytes()) {
        bytes = rest;
    }
    bytes
}

fn validate(bytes: &[u8]) -> Result<&str, AccessError> {
    let text = str::from_utf8(bytes).map_err(|_| AccessError::NotText)?;
    if text.contains('\0') { Err(AccessError::Nul) } else { Ok(text) }
}

/// Decodes a line as Latin-1, if it is a `#` or `//` comment without NUL characters.
fn latin1_comment(line: &[u8]) -> Option<Zeroizing<String>> {
    let line = Zeroizing::new(line.iter().copied().map(char::from).collect::<String>());
    let is_comment = is_comment(&line) || line.trim_start().starts_with("//");
    (is_comment && !line.contains('\0')).then_some(line)
}

/// A supported text encoding.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Encoding {
    Utf8,
    Utf16Le,
    Utf16Be,
}

impl Encoding {
    /// Detects the encoding from the byte order mark.
    pub(super) fn of(content: &[u8]) -> Self {
        match content {
            [0xff, 0xfe, ..] => Self::Utf16Le,
            [0xfe, 0xff, ..] => Self::Utf16Be,
            _ => Self::Utf8,
        }
    }

    pub(super) fn line_end(self) -> &'static [u8] {
        match self {
            Self::Utf8 => b"\n",
            Self::Utf16Le => b"\n\0",
            Self::Utf16Be => b"\0\n",
        }
    }

    /// Converts to UTF-8. Invalid input produces invalid output, so that it can be reported with its line number.
    pub(super) fn to_utf8(self, content: &[u8]) -> Zeroizing<Vec<u8>> {
        match self {
            Self::Utf8 => Zeroizing::new(content.to_vec()),
            Self::Utf16Le => from_utf16(content, u16::from_le_bytes),
            Self::Utf16Be => from_utf16(content, u16::from_be_bytes),
        }
    }
}

fn from_utf16(content: &[u8], unit: fn([u8; 2]) -> u16) -> Zeroizing<Vec<u8>> {
    /// A byte that never occurs in UTF-8.
    const INVALID: u8 = 0xff;
    let (units, odd_byte) = content.as_chunks::<2>();
    // Allocate once: a growing vector would leave copies of a secret in freed memory.
    let mut bytes = Zeroizing::new(Vec::with_capacity(content.len().saturating_mul(2)));
    for character in char::decode_utf16(units.iter().map(|bytes| unit(*bytes))) {
        match character {
            Ok(character) => bytes.extend_from_slice(character.encode_utf8(&mut [0; 4]).as_bytes()),
            Err(_) => bytes.push(INVALID),
        }
    }
    bytes.extend(odd_byte.iter().map(|_| INVALID));
    bytes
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
        let text = Text::decode(b"# f\xfcr\r\n\xc3\xa4\r\n // \x93x\x94").unwrap();
        assert_eq!(&*text, "# für\r\nä\r\n // \u{93}x\u{94}");
        assert_eq!(text.encode("ö\n# für\n"), b"\xc3\xb6\n# f\xfcr\n");
        assert!(Text::from_utf8(b"#p\xe4ssword").is_err());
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
