//! The `#! file PATH` directive. It shows a file in a transcript, which is a recorded session, so that later runs can
//! be compared with the file's contents.

use std::io;
use std::path::Path;

use aws_lc_rs::digest::{SHA256, digest};
use data_encoding::HEXLOWER;

use files::{ReadError, unreadable};

/// The maximum size of the file, in bytes.
const MAX_FILE_SIZE: u64 = 1_000_000;

/// A word with at least this many hexadecimal or Base64 digits is treated as key material or a token, which may differ
/// from run to run.
const MIN_RANDOM_LENGTH: usize = 24;

/// A file's representation in a transcript.
pub(crate) struct ShownFile {
    pub(crate) text: String,
    /// The words of `text` that may differ from run to run.
    pub(crate) random: Vec<String>,
}

impl ShownFile {
    /// Reads a file. Text is shown without its empty lines. Binary data and PEM are shown as a digest, because their
    /// length may vary and they may be secret. The `-----BEGIN` lines of PEM precede the digest.
    pub(crate) fn read(path: &str) -> Result<Self, ReadError> {
        // The path may name the program's own output, as `/dev/stdout` does. If that is a pipe, the read would never
        // end.
        if files::is_standard_stream(path) {
            return Err(unreadable(Path::new(path))(io::Error::other("a standard stream, and not a file")));
        }

        let content = files::read(path, MAX_FILE_SIZE).map_err(unreadable(Path::new(path)))?;
        let is_text = |text: &&str| {
            text.chars().all(|character| !character.is_control() || character.is_ascii_whitespace())
        };
        let text = str::from_utf8(&content).ok().filter(is_text);
        let pem_headers =
            text.into_iter().flat_map(str::lines).filter(|line| line.starts_with("-----BEGIN "));
        let pem_headers: String = pem_headers.flat_map(|line| [line, "\n"]).collect();
        let is_pem = !pem_headers.is_empty();
        let Some(text) = text.filter(|_| !is_pem) else {
            let hash = HEXLOWER.encode(digest(&SHA256, &content).as_ref());
            return Ok(Self { text: format!("{pem_headers}sha256:{hash}\n"), random: vec![hash] });
        };
        let words = text.split(|character| !is_encoded(character));
        let is_random = |word: &&str| word.len() >= MIN_RANDOM_LENGTH;
        let random = words.filter(is_random).map(str::to_owned).collect();
        let lines = files::lines(text).filter(|line| !line.is_empty());
        Ok(Self { text: lines.flat_map(|line| [line, "\n"]).collect(), random })
    }
}

/// Returns whether the character can occur in hexadecimal or Base64 text.
pub(crate) fn is_encoded(character: char) -> bool {
    character.is_ascii_alphanumeric() || matches!(character, '+' | '/' | '=')
}
