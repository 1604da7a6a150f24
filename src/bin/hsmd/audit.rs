//! `hsmd audit`: prints, exports, prunes and verifies the audit log.

use std::path::{Path, PathBuf};

use clap::Subcommand;
use hsm::audit::AuditHead;
use hsmd::auditing::line;
use hsmd::auditing::log::{self, Log, LogError};
use hsmd::auditing::piece::Piece;

use super::{ignore_signals, print, text};

#[derive(Subcommand)]
pub(crate) enum Audit {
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
        pieces: Vec<PathBuf>,
    },
}

pub(crate) fn print_log(dir: &Path, json: bool) -> Result<(), String> {
    let write = if json { line::write } else { ToString::to_string };
    let log = Log::open(dir).map_err(text)?;
    log.read(|record| print(&format!("{}\n", write(record))).map_err(NotPrinted::Output)).map_err(text)?;
    Ok(())
}

/// An error from printing the audit log.
#[derive(Debug, thiserror::Error)]
enum NotPrinted {
    #[error(transparent)]
    Log(#[from] LogError),
    #[error("{0}")]
    Output(String),
}

pub(crate) fn carry_out(command: Audit) -> Result<(), String> {
    match command {
        Audit::Export { dir, file } => {
            ignore_signals()?;
            let piece = Piece::export(&dir, &file).map_err(text)?;
            print(&format!("Made {}: {}\n", file.display(), numbers(&piece)))
        }
        Audit::Prune { dir, file } => {
            ignore_signals()?;
            let piece = Piece::read(&file, |_| ()).map_err(text)?;
            log::prune(&dir, &piece.from, &piece.to).map_err(text)?;
            print(&format!("Dropped {}: they are in {}\n", numbers(&piece), file.display()))
        }
        Audit::Verify { pieces } => verify(&pieces),
    }
}

fn verify(pieces: &[PathBuf]) -> Result<(), String> {
    let mut end: Option<AuditHead> = None;
    for path in pieces {
        // A record's hash covers all earlier records, so segments that share a head agree on their overlap.
        let mut goes_on = end.is_none();
        let pass = |head: &AuditHead| goes_on |= end.as_ref() == Some(head);
        let piece = if path.is_dir() { Piece::of(path, pass) } else { Piece::read(path, pass) };
        let piece = piece.map_err(text)?;
        if !goes_on {
            let path = path.display();
            return Err(format!(
                "{path}: does not go on where the one before it ends; name all files, oldest first"
            ));
        }
        print(&format!("{}: {}\n", path.display(), numbers(&piece)))?;
        end = Some(piece.to);
    }
    Ok(())
}

fn numbers(Piece { from, first, to }: &Piece) -> String {
    if from == to {
        return format!("no audit records after {:#x}", to.sequence);
    }
    format!("audit records {first:#x} to {:#x}", to.sequence)
}
