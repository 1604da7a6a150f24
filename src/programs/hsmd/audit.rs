//! `hsmd audit`: prints, exports, prunes and verifies the audit log.

use std::path::{Path, PathBuf};

use clap::Subcommand;
use hsm::audit::AuditHead;
use hsmd::auditing::line;
use hsmd::auditing::log::{self, Log, LogError};
use hsmd::auditing::segment::Segment;

use super::{ignore_signals, print, text};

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

pub(super) fn print_log(dir: &Path, json: bool) -> Result<(), String> {
    let write = if json { line::write } else { ToString::to_string };
    let log = Log::open(dir).map_err(text)?;
    log.read(|record| print(&format!("{}\n", write(record))).map_err(PrintError::Output)).map_err(text)?;
    Ok(())
}

/// An error from printing the audit log.
#[derive(Debug, thiserror::Error)]
enum PrintError {
    #[error(transparent)]
    Log(#[from] LogError),
    #[error("{0}")]
    Output(String),
}

pub(super) fn run(command: Command) -> Result<(), String> {
    match command {
        Command::Export { dir, file } => {
            ignore_signals()?;
            let segment = Segment::export(&dir, &file).map_err(text)?;
            print(&format!("Created {}: {}\n", file.display(), describe_range(&segment)))
        }
        Command::Prune { dir, file } => {
            ignore_signals()?;
            let segment = Segment::read(&file, |_| ()).map_err(text)?;
            log::prune(&dir, &segment.from, &segment.to).map_err(text)?;
            print(&format!("Pruned {}: they are in {}\n", describe_range(&segment), file.display()))
        }
        Command::Verify { paths } => verify(&paths),
    }
}

fn verify(paths: &[PathBuf]) -> Result<(), String> {
    let mut end: Option<AuditHead> = None;
    for path in paths {
        // A record's hash covers all earlier records, so segments that share a head agree on their overlap.
        let mut is_contiguous = end.is_none();
        let on_head = |head: &AuditHead| is_contiguous |= end.as_ref() == Some(head);
        let segment = if path.is_dir() { Segment::of(path, on_head) } else { Segment::read(path, on_head) };
        let segment = segment.map_err(text)?;
        if !is_contiguous {
            let path = path.display();
            return Err(format!(
                "{path}: does not start where the previous file ends; name all files, oldest first"
            ));
        }
        print(&format!("{}: {}\n", path.display(), describe_range(&segment)))?;
        end = Some(segment.to);
    }
    Ok(())
}

fn describe_range(Segment { from, first, to }: &Segment) -> String {
    if from == to {
        return format!("no audit records after {:#x}", to.sequence);
    }
    format!("audit records {first:#x} to {:#x}", to.sequence)
}
