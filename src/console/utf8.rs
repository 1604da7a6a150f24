//! Incremental UTF-8 decoding. The standard library's `utf8_chunks` does the work, but keeps no state between reads.

use std::{mem, str};

use zeroize::Zeroizing;

/// An incremental decoder. Invalid bytes become U+FFFD, which lets the terminal reject the line later.
#[derive(Default)]
pub(super) struct Utf8Decoder {
    /// The first bytes of an incomplete character.
    partial: Zeroizing<Vec<u8>>,
}

impl Utf8Decoder {
    /// Returns the characters that these bytes complete. They may be part of a password, so they are zeroized on drop.
    pub(super) fn decode(&mut self, bytes: &[u8]) -> Zeroizing<String> {
        let mut all = mem::take(&mut self.partial);
        all.extend_from_slice(bytes);
        // Reserve enough for one U+FFFD per byte, because a growing string would leave a copy in memory.
        let capacity = all.len().saturating_mul(char::REPLACEMENT_CHARACTER.len_utf8());
        let mut text = Zeroizing::new(String::with_capacity(capacity));
        let mut chunks = all.utf8_chunks().peekable();
        while let Some(chunk) = chunks.next() {
            text.push_str(chunk.valid());
            if chunks.peek().is_none() && is_incomplete(chunk.invalid()) {
                self.partial = Zeroizing::new(chunk.invalid().to_vec());
            } else if !chunk.invalid().is_empty() {
                text.push(char::REPLACEMENT_CHARACTER);
            }
        }
        text
    }
}

/// Returns whether these trailing bytes are the start of a valid character.
fn is_incomplete(bytes: &[u8]) -> bool {
    str::from_utf8(bytes).is_err_and(|error| error.error_len().is_none())
}

#[cfg(test)]
mod tests {
    use super::Utf8Decoder;

    fn decoded(pieces: &[&[u8]]) -> String {
        let mut utf8 = Utf8Decoder::default();
        pieces.iter().map(|piece| utf8.decode(piece).to_string()).collect()
    }

    #[test]
    fn characters_may_be_split_across_reads() {
        assert_eq!(decoded(&["gehäim宽".as_bytes()]), "gehäim宽");
        assert_eq!(decoded(&[b"geh\xc3", b"\xa4im\xe5", b"\xae", b"\xbd"]), "gehäim宽");
    }

    #[test]
    fn invalid_bytes_are_not_lost_silently() {
        assert_eq!(decoded(&[b"geh\xe4im\r"]), "geh\u{fffd}im\r");
        assert_eq!(decoded(&[b"geh\xe4", b"im\xff"]), "geh\u{fffd}im\u{fffd}");
        assert_eq!(decoded(&[b"\xc3", b"\r"]), "\u{fffd}\r");
        assert_eq!(decoded(&[b"\xe4"]), "");
    }
}
