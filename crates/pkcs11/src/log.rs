//! The log: it tells a person what went wrong, as a return value says little.

use std::sync::atomic::{AtomicBool, Ordering};
use std::{fmt, io, process, thread};

use tracing::{Event, Level, Subscriber};
use tracing_subscriber::fmt::format::Writer;
use tracing_subscriber::fmt::time::{FormatTime, SystemTime};
use tracing_subscriber::fmt::{FmtContext, FormatEvent, FormatFields};
use tracing_subscriber::registry::LookupSpan;

use files::config::Log;

use crate::error::Error;

static IS_STARTED: AtomicBool = AtomicBool::new(false);

/// Writes to the file of the configuration from now on, or to standard error. The first call in a process decides.
pub(crate) fn start(log: &Log) {
    let level = log.log_level.as_deref().and_then(|level| level.parse().ok()).unwrap_or(Level::WARN);
    let builder = tracing_subscriber::fmt().with_max_level(level).with_ansi(false).event_format(AwsLine);
    // Whoever started before, or a program that has a log of its own, goes on.
    let _ = match log.open() {
        Some(file) => builder.with_writer(file).try_init(),
        None => builder.with_writer(io::stderr).try_init(),
    };
    IS_STARTED.store(true, Ordering::Relaxed);
}

/// Logs a failed call. Before a configuration is read, it goes to standard error.
pub(crate) fn failure(function: &str, error: &Error) {
    let (code, name) = error.named_code();
    let log = || tracing::warn!("{function} failed, returning {code:#010x} ({name}): {error}");
    if IS_STARTED.load(Ordering::Relaxed) {
        return log();
    }
    let early = tracing_subscriber::fmt().with_ansi(false).event_format(AwsLine).with_writer(io::stderr);
    tracing::subscriber::with_default(early.finish(), log);
}

/// The line format of AWS's library.
struct AwsLine;

impl<S: Subscriber + for<'a> LookupSpan<'a>, N: for<'a> FormatFields<'a> + 'static> FormatEvent<S, N>
    for AwsLine
{
    fn format_event(
        &self,
        context: &FmtContext<'_, S, N>,
        mut writer: Writer<'_>,
        event: &Event<'_>,
    ) -> fmt::Result {
        let (level, module) = (event.metadata().level(), event.metadata().target());
        SystemTime.format_time(&mut writer)?;
        write!(writer, " {level} [{}] {:?} [{module}] ", process::id(), thread::current().id())?;
        context.format_fields(writer.by_ref(), event)?;
        writeln!(writer)
    }
}
