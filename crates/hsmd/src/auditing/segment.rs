//! Exports a segment of an audit log, which is a run of consecutive records, to a file, and verifies such files.
//!
//! A *head* is a position in the log's hash chain: a record's sequence number and hash. The file has a header line with
//! the head before the first record, one line for each record, and a trailer line with the head after the last record.
//! A file that lacks the header or the trailer is incomplete.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::path::{Path, PathBuf};

use data_encoding::HEXLOWER;
use serde::{Deserialize, Serialize};

use super::line::{self, parse_hash, to_ascii_json};
use super::log::{Log, LogError};
use crate::storage::private_files::{NewFile, WriteError};
use files::{AccessError, ReadError, os_error_text, unreadable};
use hsm::audit::{AuditHead, ChainError};

/// The bounds of a segment of the audit log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Segment {
    /// The head before the first record.
    pub from: AuditHead,
    /// The sequence number of the first record. If the segment is empty, this is the number that the log's next record
    /// will get.
    pub first: u64,
    /// The head after the last record.
    pub to: AuditHead,
}

/// An error from exporting or verifying a segment.
#[derive(Debug, thiserror::Error)]
#[expect(missing_docs, reason = "the error messages describe the variants")]
pub enum SegmentError {
    #[error(transparent)]
    Log(#[from] LogError),
    #[error(transparent)]
    Write(#[from] WriteError),
    #[error(transparent)]
    Unreadable(#[from] ReadError),
    #[error("{}: {}", .0.display(), os_error_text(.1))]
    Unwritable(PathBuf, io::Error),
    #[error("{}: the audit log is empty", .0.display())]
    Empty(PathBuf),
    #[error("{path}, line {1}: not a line of an exported audit log", path = .0.display())]
    NotALine(PathBuf, usize),
    #[error("{path}, line {1}: {2}", path = .0.display())]
    Broken(PathBuf, usize, ChainError),
    #[error("{}: its end is missing", .0.display())]
    Cut(PathBuf),
}

/// The header or the trailer of a file, with the fields of a head. `link` is the hash, in hexadecimal.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
enum Boundary {
    /// The first line.
    #[serde(rename = "audit_log_after")]
    From { sequence: u64, link: String },
    /// The last line.
    #[serde(rename = "audit_log_end")]
    To { sequence: u64, link: String },
}

impl Segment {
    /// Writes all records that are not pruned to a new file.
    ///
    /// # Errors
    ///
    /// Fails if the log is empty or broken, or the file exists or cannot be written.
    pub fn export(directory: &Path, path: &Path) -> Result<Self, SegmentError> {
        let log = Log::open(directory)?;
        let unwritable = |error| SegmentError::Unwritable(path.to_owned(), error);
        let mut file = NewFile::create(path)?;
        let from = log.pruned.clone();
        let header = Boundary::From { sequence: from.sequence, link: HEXLOWER.encode(&from.link) };
        writeln!(file, "{}", to_ascii_json(&header)).map_err(unwritable)?;
        let mut first = None;
        let to = log.read(|record| {
            first.get_or_insert(record.sequence);
            writeln!(file, "{}", line::write(record)).map_err(unwritable)
        })?;
        if to == from {
            return Err(SegmentError::Empty(directory.to_owned()));
        }
        let trailer = Boundary::To { sequence: to.sequence, link: HEXLOWER.encode(&to.link) };
        writeln!(file, "{}", to_ascii_json(&trailer)).map_err(unwritable)?;
        file.persist()?;
        Ok(Self::new(from, first, to))
    }

    /// Reads and verifies an HSM's log. Calls `on_head` with the initial head, and with the head after each
    /// record.
    ///
    /// # Errors
    ///
    /// Fails if the hash chain is broken.
    pub fn of(directory: &Path, mut on_head: impl FnMut(&AuditHead)) -> Result<Self, SegmentError> {
        let log = Log::open(directory)?;
        let mut first = None;
        let from = log.pruned.clone();
        on_head(&from);
        let to = log.read(|record| {
            first.get_or_insert(record.sequence);
            on_head(&record.head());
            Ok::<(), SegmentError>(())
        })?;
        Ok(Self::new(from, first, to))
    }

    /// Reads and verifies an exported segment, as [`of`](Self::of) does for a log.
    ///
    /// # Errors
    ///
    /// Fails if the file is not a segment, or has been altered.
    pub fn read(path: &Path, mut on_head: impl FnMut(&AuditHead)) -> Result<Self, SegmentError> {
        let mut file = BufReader::new(File::open(path).map_err(unreadable(path))?);
        let mut number = 0_usize;

        // Returns the next line and its number, or the error `Cut` at the end of the file.
        let mut next_line = || {
            number = number.saturating_add(1);
            let in_line = |reason| unreadable(path)(AccessError::Line(number, Box::new(reason)));
            let line = read_line(&mut file).map_err(in_line)?;
            line.map(|line| (line, number)).ok_or_else(|| SegmentError::Cut(path.to_owned()))
        };
        let not_a_line = |number| SegmentError::NotALine(path.to_owned(), number);

        let (header, _) = next_line()?;
        let from = match serde_json::from_str(&header) {
            Ok(Boundary::From { sequence, link: hash }) => {
                parse_head(sequence, &hash).ok_or_else(|| not_a_line(1))?
            }
            Ok(Boundary::To { .. }) | Err(_) => return Err(not_a_line(1)),
        };

        let mut first = None;
        let mut to = from.clone();
        on_head(&to);

        loop {
            let (line, number) = next_line()?;
            if let Some(record) = line::read(&line) {
                first.get_or_insert(record.sequence);
                to.follow(&record).map_err(|broken| SegmentError::Broken(path.to_owned(), number, broken))?;
                on_head(&to);
                continue;
            }

            // A line that is not a record must be the trailer, and must match the records that were read.
            return match serde_json::from_str(&line) {
                Ok(Boundary::To { sequence, link }) if parse_head(sequence, &link).as_ref() == Some(&to) => {
                    // Nothing may follow the trailer, so here the end of the file means success.
                    match next_line() {
                        Ok((_, number)) => Err(not_a_line(number)),
                        Err(SegmentError::Cut(_)) => Ok(Self::new(from, first, to)),
                        Err(error) => Err(error),
                    }
                }
                Ok(_) | Err(_) => Err(not_a_line(number)),
            };
        }
    }

    fn new(from: AuditHead, first: Option<u64>, to: AuditHead) -> Self {
        Self { first: first.unwrap_or(from.next_sequence()), from, to }
    }
}

/// Reads a line without its terminator. A log may have any number of lines, so the size limit applies to each
/// line.
fn read_line(file: &mut impl BufRead) -> Result<Option<String>, AccessError> {
    const MAX_LINE: u64 = 1024 * 1024;
    let mut line = Vec::new();
    match file.by_ref().take(MAX_LINE).read_until(b'\n', &mut line)? as u64 {
        0 => Ok(None),
        MAX_LINE => Err(AccessError::TooLarge(MAX_LINE)),
        _ => Ok(Some(files::decode_line(&line)?.trim_end_matches(['\r', '\n']).to_owned())),
    }
}

fn parse_head(sequence: u64, hash: &str) -> Option<AuditHead> {
    Some(AuditHead { sequence, link: parse_hash(hash)? })
}
