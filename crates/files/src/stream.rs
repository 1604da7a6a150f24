//! Decodes a stream of command lines, from a file, a pipe or a terminal.

use std::io::{Read, Result};
use std::mem;

use zeroize::Zeroizing;

use super::decoder::Decoder;

/// The most bytes that are read at once.
const CHUNK: usize = 8 * 1024;

/// A buffered reader of text, which waits for no more than one character. Pass each line to
/// [`valid_line`](super::valid_line).
pub struct TextReader<R> {
    source: R,
    decoder: Decoder,
    bytes: Zeroizing<Vec<u8>>,
    text: Zeroizing<String>,
    /// The length of the part of `text` that has been consumed.
    consumed: usize,
}

impl<R: Read> TextReader<R> {
    /// Wraps a source. Nothing is read until the first call of [`fill`](Self::fill).
    pub fn new(source: R) -> Self {
        let bytes = Zeroizing::new(vec![0; CHUNK]);
        Self { source, decoder: Decoder::new(), bytes, text: Zeroizing::default(), consumed: 0 }
    }

    /// Returns the text that has been read but not consumed.
    pub fn buffer(&self) -> &str {
        self.text.get(self.consumed..).unwrap_or_default()
    }

    /// Removes this many bytes from the beginning of the buffer.
    pub fn consume(&mut self, length: usize) {
        self.consumed = self.consumed.saturating_add(length);
    }

    /// Reads until the buffer has text, or the input ends.
    ///
    /// # Errors
    ///
    /// Fails if the source cannot be read.
    pub fn fill(&mut self) -> Result<()> {
        while self.buffer().is_empty() {
            let length = self.source.read(&mut self.bytes)?;
            self.consumed = 0;
            if length == 0 {
                // A terminal can supply more after the end of input, and a finished decoder cannot be used again.
                self.text = mem::replace(&mut self.decoder, Decoder::new()).finish(&[]);
                break;
            }
            self.text = self.decoder.push(self.bytes.get(..length).unwrap_or_default());
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::io::{Read, Result};

    use super::TextReader;

    /// A reader that returns one piece for each call.
    struct Pieces(Vec<Vec<u8>>);

    impl Read for Pieces {
        fn read(&mut self, buffer: &mut [u8]) -> Result<usize> {
            let Some(piece) = self.0.first_mut() else { return Ok(0) };
            let length = piece.len().min(buffer.len());
            buffer[..length].copy_from_slice(&piece[..length]);
            piece.drain(..length);
            self.0.retain(|piece| !piece.is_empty());
            Ok(length)
        }
    }

    /// Returns the text of each call of `fill`.
    fn fills(pieces: Vec<Vec<u8>>) -> Vec<String> {
        let mut reader = TextReader::new(Pieces(pieces));
        let next = || {
            reader.fill().unwrap();
            let text = reader.buffer().to_owned();
            reader.consume(text.len());
            Some(text).filter(|text| !text.is_empty())
        };
        std::iter::from_fn(next).collect()
    }

    #[test]
    fn utf16_is_decoded_however_it_arrives() {
        for unit in [u16::to_le_bytes, u16::to_be_bytes] {
            let bytes: Vec<u8> = "\u{feff}listUsers # für 宽\nquit\n".encode_utf16().flat_map(unit).collect();
            for size in [1, 2, 3, bytes.len()] {
                let pieces = bytes.chunks(size).map(<[u8]>::to_vec).collect();
                assert_eq!(fills(pieces).concat(), "listUsers # für 宽\nquit\n");
            }
        }
    }

    #[test]
    fn a_short_line_does_not_wait_for_more_input() {
        for first in ["q", "\n", "y\n"] {
            assert_eq!(fills(vec![first.into(), b"next".to_vec()]), [first, "next"]);
        }
    }

    #[test]
    fn an_incomplete_last_character_is_malformed() {
        assert!(crate::valid_line(&fills(vec![b"geh\xc3".to_vec()]).concat()).is_err());
    }
}
