//! The `#! file PATH` directive, which shows a file in a transcript.

use std::io;
use std::path::Path;

use aws_lc_rs::digest::{SHA256, digest};
use data_encoding::HEXLOWER;

use files::{ReadError, unreadable};

/// The maximum size of the file, in bytes.
const LIMIT: u64 = 1_000_000;

/// A word with this many hexadecimal or Base64 digits is treated as key material or a token.
const SHORTEST_RANDOM: usize = 24;

/// A file's representation in a transcript.
pub(crate) struct ShownFile {
    pub(crate) text: String,
    /// The words of `text` that may differ from run to run.
    pub(crate) random: Vec<String>,
}

impl ShownFile {
    /// Reads a file. Text is shown as it is. Binary data and PEM are shown as a digest, because their length may vary
    /// and they may be secret.
    pub(crate) fn read(path: &str) -> Result<Self, ReadError> {
        // If the program's own output is a pipe, reading it would wait forever.
        if files::is_standard_stream(path) {
            return Err(unreadable(Path::new(path))(io::Error::other("a standard stream, and not a file")));
        }

        let content = files::read(path, LIMIT).map_err(unreadable(Path::new(path)))?;
        let is_text = |text: &&str| {
            text.chars().all(|character| !character.is_control() || character.is_ascii_whitespace())
        };
        let text = str::from_utf8(&content).ok().filter(is_text);
        let labels = text.into_iter().flat_map(str::lines).filter(|line| line.starts_with("-----BEGIN "));
        let labels: String = labels.flat_map(|line| [line, "\n"]).collect();
        let Some(text) = text.filter(|_| labels.is_empty()) else {
            let hash = HEXLOWER.encode(digest(&SHA256, &content).as_ref());
            return Ok(Self { text: format!("{labels}sha256:{hash}\n"), random: vec![hash] });
        };
        let words = text.split(|character| !is_encoded(character));
        let is_random = |word: &&str| word.len() >= SHORTEST_RANDOM;
        let random = words.filter(is_random).map(str::to_owned).collect();
        let lines = text.split(['\n', '\r']).filter(|line| !line.is_empty());
        Ok(Self { text: lines.flat_map(|line| [line, "\n"]).collect(), random })
    }
}

/// Returns whether hexadecimal or Base64 has this letter.
pub(crate) fn is_encoded(character: char) -> bool {
    character.is_ascii_alphanumeric() || matches!(character, '+' | '/' | '=')
}
