//! Decodes a stream of command lines, from a file, a pipe or a terminal.

use std::io::{Cursor, Error, Read, Result};

use zeroize::Zeroizing;

use super::text::Encoding;
use super::{AccessError, limit};

/// A reader that converts UTF-16 with a byte order mark to UTF-8, and passes other input through without delay.
pub struct Utf8Reader<R> {
    source: R,
    /// The bytes that were read to detect the encoding. The rest comes directly from the source.
    head: Option<Cursor<Zeroizing<Vec<u8>>>>,
}

impl<R: Read> Utf8Reader<R> {
    /// Wraps a source. Nothing is read until the first call of `read`.
    pub fn new(source: R) -> Self {
        Self { source, head: None }
    }

    /// Reads enough to detect the encoding, and returns those bytes in UTF-8. A stream in UTF-16 is read to its end and
    /// converted at once. That keeps nobody waiting, because UTF-16 never comes from someone typing at a terminal.
    fn read_head(&mut self, capacity: usize) -> Result<Zeroizing<Vec<u8>>> {
        let mut content = Zeroizing::new(vec![0; capacity]);
        let length = self.source.read(&mut content)?;
        content.truncate(length);
        // A single byte of 0xfe or 0xff may be the first half of a UTF-16 byte order mark, so read the second half.
        if matches!(content.as_slice(), [0xfe | 0xff]) {
            self.source.by_ref().take(1).read_to_end(&mut content)?;
        }
        if Encoding::of(&content) == Encoding::Utf8 {
            return Ok(content);
        }
        self.source.by_ref().take(limit::SCRIPT).read_to_end(&mut content)?;
        if content.len() as u64 > limit::SCRIPT {
            return Err(Error::other(AccessError::TooLarge(limit::SCRIPT)));
        }
        // Invalid text stays invalid, so that the caller reports it with its line number.
        Ok(Encoding::of(&content).to_utf8(&content))
    }
}

impl<R: Read> Read for Utf8Reader<R> {
    fn read(&mut self, buffer: &mut [u8]) -> Result<usize> {
        let Some(head) = &mut self.head else {
            let content = self.read_head(buffer.len())?;
            // Return even an empty result, without reading the source again. A terminal reports the end of input only
            // once, so a second read would wait for more.
            return self.head.insert(Cursor::new(content)).read(buffer);
        };
        match head.read(buffer)? {
            0 => self.source.read(buffer),
            length => Ok(length),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::io::{Read, Result};

    use super::Utf8Reader;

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

    #[test]
    fn utf16_is_decoded_however_it_arrives() {
        for unit in [u16::to_le_bytes, u16::to_be_bytes] {
            let bytes: Vec<u8> = "\u{feff}listUsers # für 宽\nquit\n".encode_utf16().flat_map(unit).collect();
            for size in [1, 2, 3, bytes.len()] {
                let pieces = bytes.chunks(size).map(<[u8]>::to_vec).collect();
                let mut text = String::new();
                Utf8Reader::new(Pieces(pieces)).read_to_string(&mut text).unwrap();
                assert_eq!(text, "\u{feff}listUsers # für 宽\nquit\n");
            }
        }
    }

    #[test]
    fn other_input_passes_through_without_delay() {
        for first in [b"q".as_slice(), b"\n", b"\xef\xbb", b"\xe4 in Latin-1", b"\xff\xffno mark"] {
            let mut pieces = Utf8Reader::new(Pieces(vec![first.to_vec(), b"next".to_vec()]));
            let mut buffer = [0; 64];
            let length = pieces.read(&mut buffer).unwrap();
            assert_eq!(&buffer[..length], first);
            let length = pieces.read(&mut buffer).unwrap();
            assert_eq!(&buffer[..length], b"next");
        }
    }
}
