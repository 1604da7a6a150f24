//! `hsmd audit`: prints, exports, prunes and verifies the audit log.

use std::cell::RefCell;
use std::iter;
use std::path::{Path, PathBuf};

use clap::Subcommand;
use hsm::audit::{AuditHead, AuditRecord, Senders};
use hsmd::auditing::log::{self, Log};
use hsmd::auditing::segment::Segment;
use hsmd::auditing::selection::{Selection, is_future, parse_time};
use hsmd::auditing::timeline::{Detail, Entry, Timeline};
use hsmd::auditing::{brief, line};
use hsmd::storage::directory::is_cluster_directory;
use protocol::key::KeyHandle;

use super::error::HsmdError;
use super::members::for_each_member;
use super::output::report;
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

// No doc comment: clap would make it the description of the command.
#[derive(clap::Args)]
pub(super) struct PrintArguments {
    /// Cluster directory, or the data directory of one HSM
    #[arg(required = true)]
    dir: Option<PathBuf>,
    /// Print one JSON object per line
    #[arg(long)]
    json: bool,
    /// Print one line for each command, for all HSMs together, without successful logins, logouts and replication
    #[arg(long, conflicts_with = "json")]
    brief: bool,
    /// With --brief, also print successful logins, logouts, replication, and each copy of a new key
    #[arg(long, requires = "brief")]
    all: bool,
    /// Print only the commands that this user has sent, or that name this user
    #[arg(long, value_name = "NAME")]
    user: Option<String>,
    /// Print only the commands that name this key
    #[arg(long, value_name = "HANDLE", value_parser = parse_handle)]
    key: Option<KeyHandle>,
    /// Print only the records from this time on, such as 2027-01-05 (in UTC), 2027-01-05T12:00:00+01:00, or an age such
    /// as 7d or 2h
    #[arg(long, value_name = "TIME", value_parser = parse_time)]
    since: Option<u64>,
    /// Print only the records before this time
    #[arg(long, value_name = "TIME", value_parser = parse_time)]
    until: Option<u64>,
}

fn parse_handle(text: &str) -> Result<KeyHandle, &'static str> {
    let advice =
        "expected a key's handle, such as 6; `listKeys LABEL` in cloudhsm_mgmt_util shows the handle";
    text.parse().map(KeyHandle).map_err(|_| advice)
}

pub(super) fn print_log(
    PrintArguments { dir, json, brief, all, user, key, since, until }: PrintArguments,
) -> Result<(), HsmdError> {
    match (since, until) {
        (Some(since), Some(until)) if until <= since => return Err(HsmdError::EmptyPeriod),
        (Some(since), None) if is_future(since) => return Err(HsmdError::FuturePeriod),
        _ => {}
    }

    let dir = dir.unwrap_or_default();
    let selection = Selection { user, key, since, until };
    if brief {
        print_events(&dir, &selection, if all { Detail::All } else { Detail::Commands })?;
    } else {
        print_records(&dir, &selection, if json { Format::Json } else { Format::Aws })?;
    }

    if let Some(key) = key {
        report(&format!(
            "hsmd: the use of a key, as for signing or decrypting, is not logged, so this does not show who has used \
             key {key}"
        ));
    }
    Ok(())
}

/// The form in which a whole record is printed.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Format {
    Aws,
    Json,
}

/// Prints the selected records of each HSM in turn.
fn print_records(dir: &Path, selection: &Selection, format: Format) -> Result<(), HsmdError> {
    if !is_cluster_directory(dir) {
        let write = if format == Format::Json { line::write } else { ToString::to_string };
        return print_selected(dir, selection, |record, _| write(record));
    }

    // In a cluster's log, each record also names its member and, if it is known, the sender.
    for_each_member(dir, |member| {
        let hsm = member.name();
        print_selected(&member.directory, selection, |record, sender| {
            if format == Format::Json {
                return line::write_with_sender(record, &hsm, sender);
            }
            let sender = sender.map(|sender| format!("Sender : {}\n", sender.escape_default()));
            format!("{record}{}HSM : {hsm}\n{}", record.sharing_lines(), sender.unwrap_or_default())
        })
    })
}

/// Verifies the whole log of one HSM, and prints the selected records. `format` also gets each record's sender.
fn print_selected(
    hsm: &Path,
    selection: &Selection,
    format: impl Fn(&AuditRecord, Option<&str>) -> String,
) -> Result<(), HsmdError> {
    let mut senders = Senders::default();
    Log::open(hsm)?.read(|record| {
        let sender = senders.sender_of_next(record);
        if !selection.includes(record, sender.as_ref().map(|(_, name)| name.as_str())) {
            return Ok(());
        }
        print_record(&format(
            record,
            sender.map(|(user_type, name)| format!("{user_type} {name}")).as_deref(),
        ))
    })?;
    Ok(())
}

/// Verifies the logs of all HSMs, and prints one line for each selected event. If a log cannot be read or is broken, the
/// events of the other logs are still printed.
fn print_events(dir: &Path, selection: &Selection, detail: Detail) -> Result<(), HsmdError> {
    let errors = RefCell::new(Vec::new());
    let mut timeline = Timeline::new(detail);
    let mut hsms = Vec::new();
    let mut add_log = |directory: &Path, name: String| {
        let records = Log::open(directory)?.records();
        timeline.add(
            records.map_while(|record| record.map_err(|error| errors.borrow_mut().push(error.into())).ok()),
        );
        hsms.push(name);
        Ok(())
    };
    let opened = if is_cluster_directory(dir) {
        for_each_member(dir, |member| add_log(&member.directory, member.name()))
    } else {
        add_log(dir, dir.display().to_string())
    };
    if let Err(error) = opened {
        // An empty log stands for the unreadable ones, so that no line claims that all HSMs have its event.
        timeline.add(iter::empty());
        errors.borrow_mut().push(error);
    }

    // Whole events are selected. A time between two records of an event would otherwise hide one of its HSMs.
    let is_selected = |entry: &Entry| {
        selection.includes(&entry.record, entry.sender.as_ref().map(|(_, name)| name.as_str()))
    };
    for event in timeline.filter(|event| event.entries().any(is_selected)) {
        print_record(&brief::describe(&event, &hsms))?;
    }
    HsmdError::of_all(errors.take())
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
