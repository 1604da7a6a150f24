//! `hsmd audit`: prints, exports, prunes and verifies the audit log.

use std::path::{Path, PathBuf};

use clap::Subcommand;
use hsm::audit::{AuditHead, Senders};
use hsmd::auditing::line;
use hsmd::auditing::log::{self, Log};
use hsmd::auditing::segment::Segment;
use hsmd::provisioning::member_list::ListedMember;
use hsmd::storage::directory::is_cluster_directory;

use super::error::HsmdError;
use super::members::for_each_member;
use super::{ignore_signals, print};
use crate::ui::write_stdout;

#[derive(Subcommand)]
pub(super) enum Command {
    /// Export the log to a new file of JSON lines, which can be verified without the HSM
    Export {
        /// Data directory of the HSM
        dir: PathBuf,
        /// File to create
        file: PathBuf,
    },
    /// Remove the records in an exported file from the HSM's log
    Prune {
        /// Data directory of the HSM
        dir: PathBuf,
        /// File written by `hsmd audit export`
        file: PathBuf,
    },
    /// Verify exported files, and that no record is missing between them
    Verify {
        /// Exported files, oldest first, optionally followed by the HSM's data directory
        #[arg(required = true, value_name = "FILE")]
        paths: Vec<PathBuf>,
    },
}

pub(super) fn print_log(dir: &Path, json: bool) -> Result<(), HsmdError> {
    if is_cluster_directory(dir) {
        return for_each_member(dir, |member| print_member_log(member, json));
    }

    let write = if json { line::write } else { ToString::to_string };
    let log = Log::open(dir)?;
    log.read(|record| print_record(&write(record)))?;
    Ok(())
}

/// Prints the log of one member of a cluster. Each record also names that member and, if it is known, the sender.
fn print_member_log(member: &ListedMember, json: bool) -> Result<(), HsmdError> {
    let hsm = member.name();
    let mut senders = Senders::default();
    Log::open(&member.directory)?.read(|record| {
        let sender = senders.sender_of_next(record).map(|(user_type, name)| format!("{user_type} {name}"));
        let text = match sender {
            _ if json => line::write_with_sender(record, &hsm, sender.as_deref()),
            Some(sender) => format!("{record}HSM : {hsm}\nSender : {}\n", sender.escape_default()),
            None => format!("{record}HSM : {hsm}\n"),
        };
        print_record(&text)
    })?;
    Ok(())
}

/// Prints a record as it is. Sanitizing it could change a value that its hash covers.
fn print_record(text: &str) -> Result<(), HsmdError> {
    Ok(write_stdout(format!("{text}\n").as_bytes())?)
}

pub(super) fn run(command: Command) -> Result<(), HsmdError> {
    match command {
        Command::Export { dir, file } => {
            ignore_signals()?;
            let segment = Segment::export(&dir, &file)?;
            print(&format!("Created {}: {}\n", file.display(), describe_range(&segment)))
        }
        Command::Prune { dir, file } => {
            ignore_signals()?;
            let segment = Segment::read(&file, |_| ())?;
            log::prune(&dir, &segment.from, &segment.to)?;
            print(&format!("Pruned {}: they are in {}\n", describe_range(&segment), file.display()))
        }
        Command::Verify { paths } => verify(&paths),
    }
}

/// Verifies each exported file or HSM directory, and that no record is missing between one and the next.
fn verify(paths: &[PathBuf]) -> Result<(), HsmdError> {
    let mut previous_end: Option<AuditHead> = None;
    for path in paths {
        // A head is a position in the log's hash chain. This segment of the log continues the previous segment if any
        // of its heads is the one at which that segment ended. The segments may overlap: a record's hash covers all
        // earlier records, so segments that share a head agree on their overlap.
        let mut is_contiguous = previous_end.is_none();
        let on_head = |head: &AuditHead| is_contiguous |= previous_end.as_ref() == Some(head);
        let segment = if path.is_dir() { Segment::of(path, on_head) } else { Segment::read(path, on_head) }?;
        if !is_contiguous {
            return Err(HsmdError::AuditGap(path.clone()));
        }
        print(&format!("{}: {}\n", path.display(), describe_range(&segment)))?;
        previous_end = Some(segment.to);
    }
    Ok(())
}

fn describe_range(Segment { from, first, to }: &Segment) -> String {
    if from == to {
        return format!("no audit records after {:#x}", to.sequence);
    }
    format!("audit records {first:#x} to {:#x}", to.sequence)
}
