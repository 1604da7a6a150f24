//! Turns bytes into text, for every file, pipe and terminal that a user supplies.
//!
//! The text is UTF-8, unless a byte order mark says that it is UTF-16. No other encoding is guessed, because a guess
//! could map different passwords to the same one.

use std::char::REPLACEMENT_CHARACTER;

use encoding_rs::{DecoderResult, Encoding, UTF_8};
use zeroize::Zeroizing;

use super::AccessError;

/// Stands for malformed bytes in decoded text. Unicode reserves this code point for such internal use, whereas valid
/// text may contain a replacement character.
pub(super) const MALFORMED: char = '\u{ffff}';

const BYTE_ORDER_MARK: char = '\u{feff}';

/// The most text that one call of the library yields, in bytes.
const MAX_PIECE: usize = 4096;

/// Decodes a text that may arrive in pieces.
pub struct Decoder {
    inner: encoding_rs::Decoder,
    /// The character that is put in place of malformed bytes.
    substitute: char,
}

impl Decoder {
    /// Returns a decoder for the beginning of a file or a pipe. Pass each of its lines to [`valid_line`].
    pub(super) fn new() -> Self {
        Self { inner: UTF_8.new_decoder(), substitute: MALFORMED }
    }

    /// Returns a decoder for a later part of the file that begins with `head`.
    pub(super) fn continuing(head: &[u8]) -> Self {
        Self { inner: encoding_of(head).0.new_decoder(), substitute: MALFORMED }
    }

    /// Returns a decoder for what a person types, which is UTF-8. Malformed bytes become a visible replacement
    /// character.
    #[must_use]
    pub fn for_terminal() -> Self {
        Self { inner: UTF_8.new_decoder_without_bom_handling(), substitute: REPLACEMENT_CHARACTER }
    }

    /// Returns the characters that these bytes complete.
    pub fn push(&mut self, bytes: &[u8]) -> Zeroizing<String> {
        self.decode(bytes, false)
    }

    /// Returns the characters of the last piece.
    pub(super) fn finish(mut self, bytes: &[u8]) -> Zeroizing<String> {
        self.decode(bytes, true)
    }

    fn decode(&mut self, mut bytes: &[u8], is_last: bool) -> Zeroizing<String> {
        // The text may be a secret, and a growing string would leave copies of it in freed memory.
        let capacity = self.inner.max_utf8_buffer_length(bytes.len()).unwrap_or_default();
        let mut text = Zeroizing::new(String::with_capacity(capacity));
        // Each call touches all the room that it is given, and returns at the next malformed byte. So the room is
        // small, or a binary file would take quadratic time.
        let mut piece = Zeroizing::new(String::with_capacity(capacity.clamp(char::MAX_LEN_UTF8, MAX_PIECE)));
        loop {
            let (result, read) = self.inner.decode_to_string_without_replacement(bytes, &mut piece, is_last);
            text.push_str(&piece);
            piece.clear();
            bytes = bytes.get(read..).unwrap_or_default();
            match result {
                DecoderResult::InputEmpty => return text,
                DecoderResult::Malformed(..) => text.push(self.substitute),
                DecoderResult::OutputFull => {}
            }
        }
    }
}

/// Decodes any bytes, with a replacement character for malformed ones. The result serves to recognize a kind of file,
/// and must be neither run nor saved.
#[must_use]
pub fn decode_lossily(content: &[u8]) -> Zeroizing<String> {
    Decoder { substitute: REPLACEMENT_CHARACTER, ..Decoder::new() }.finish(content)
}

/// Decodes one line of a file that is read in lines of bytes.
///
/// # Errors
///
/// Fails like [`valid_line`].
pub fn decode_line(bytes: &[u8]) -> Result<String, AccessError> {
    valid_line(&Decoder::new().finish(bytes)).map(str::to_owned)
}

/// Checks a decoded line, and removes the byte order mark that it begins with if files were concatenated there.
///
/// # Errors
///
/// Fails if the line had malformed bytes, or contains NUL.
pub fn valid_line(line: &str) -> Result<&str, AccessError> {
    if line.contains(MALFORMED) {
        Err(AccessError::NotText)
    } else if line.contains('\0') {
        Err(AccessError::Nul)
    } else {
        Ok(without_byte_order_marks(line))
    }
}

pub(super) fn without_byte_order_marks(line: &str) -> &str {
    line.trim_start_matches(BYTE_ORDER_MARK)
}

/// Returns the encoding of the file that begins with `head`, and the length of its byte order mark.
pub(super) fn encoding_of(head: &[u8]) -> (&'static Encoding, usize) {
    Encoding::for_bom(head).unwrap_or((UTF_8, 0))
}

#[cfg(test)]
mod tests {
    use super::Decoder;

    fn typed(pieces: &[&[u8]]) -> String {
        let mut decoder = Decoder::for_terminal();
        pieces.iter().map(|piece| decoder.push(piece).to_string()).collect()
    }

    #[test]
    fn characters_may_be_split_across_reads() {
        assert_eq!(typed(&[b"geh\xc3", b"\xa4im\xe5", b"\xae", b"\xbd"]), "gehäim宽");
    }

    #[test]
    fn invalid_bytes_are_not_lost_silently() {
        assert_eq!(typed(&[b"geh\xe4", b"im\xff"]), "geh\u{fffd}im\u{fffd}");
        assert_eq!(typed(&[b"\xc3", b"\r"]), "\u{fffd}\r");
        assert_eq!(typed(&[b"\xff\xfeab"]), "\u{fffd}\u{fffd}ab");
    }
}
