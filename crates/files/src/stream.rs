//! Lines that come one after another, from a file or from whoever types them.

use std::io::{Cursor, Error, Read, Result};

use zeroize::Zeroizing;

use super::text::Encoding;
use super::{Unreadable, limit};

/// Reads a source in UTF-16 with a byte order mark as UTF-8, and every other one as it is and when it comes.
pub struct InUtf8<R> {
    source: R,
    /// Its beginning, once it was looked at. The rest follows from the source.
    beginning: Option<Cursor<Zeroizing<Vec<u8>>>>,
}

impl<R: Read> InUtf8<R> {
    /// Reads this source.
    pub fn new(source: R) -> Self {
        Self { source, beginning: None }
    }

    /// Waits no longer than for the first bytes, unless they are of UTF-16: nobody types that.
    fn begin(&mut self, room: usize) -> Result<Zeroizing<Vec<u8>>> {
        let mut content = Zeroizing::new(vec![0; room]);
        let length = self.source.read(&mut content)?;
        content.truncate(length);
        if matches!(content.as_slice(), [0xfe | 0xff]) {
            self.source.by_ref().take(1).read_to_end(&mut content)?;
        }
        if Encoding::of(&content) == Encoding::Utf8 {
            return Ok(content);
        }
        self.source.by_ref().take(limit::SCRIPT).read_to_end(&mut content)?;
        if content.len() as u64 > limit::SCRIPT {
            return Err(Error::other(Unreadable::TooLarge(limit::SCRIPT)));
        }
        // If a line is not text, the reader of the lines says so.
        Ok(Encoding::of(&content).to_utf8(&content))
    }
}

impl<R: Read> Read for InUtf8<R> {
    fn read(&mut self, buffer: &mut [u8]) -> Result<usize> {
        let Some(beginning) = &mut self.beginning else {
            let content = self.begin(buffer.len())?;
            // Even if it is empty: a terminal reports the end of input only once.
            return self.beginning.insert(Cursor::new(content)).read(buffer);
        };
        match beginning.read(buffer)? {
            0 => self.source.read(buffer),
            length => Ok(length),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::io::{Read, Result};

    use super::InUtf8;

    /// Pieces as they arrive, each by one call.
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
                InUtf8::new(Pieces(pieces)).read_to_string(&mut text).unwrap();
                assert_eq!(text, "\u{feff}listUsers # für 宽\nquit\n");
            }
        }
    }

    #[test]
    fn everything_else_comes_as_it_is_and_at_once() {
        for first in [b"q".as_slice(), b"\n", b"\xef\xbb", b"\xe4 in Latin-1", b"\xff\xffno mark"] {
            let mut pieces = InUtf8::new(Pieces(vec![first.to_vec(), b"next".to_vec()]));
            let mut buffer = [0; 64];
            let length = pieces.read(&mut buffer).unwrap();
            assert_eq!(&buffer[..length], first);
            let length = pieces.read(&mut buffer).unwrap();
            assert_eq!(&buffer[..length], b"next");
        }
    }
}
