//! The library's log, in the line format of AWS's libraries.
//!
//! This module implements its own `tracing` subscriber, because the subscriber of `tracing-subscriber` panics on a
//! thread that is exiting.

use std::io::{self, Write};
use std::process;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use tracing::level_filters::LevelFilter;
use tracing::span::{Attributes, Id, Record};
use tracing::subscriber::{set_global_default, with_default};
use tracing::{Event, Metadata, Subscriber};
use tracing_subscriber::fmt::format::{DefaultFields, Writer};
use tracing_subscriber::fmt::time::{FormatTime, SystemTime};
use tracing_subscriber::fmt::{FormatFields, MakeWriter};

use files::config::Log;

static IS_STARTED: AtomicBool = AtomicBool::new(false);

static NEXT_THREAD_NUMBER: AtomicU64 = AtomicU64::new(1);

thread_local! {
    /// The thread's number in the log. Unlike `std::thread::current`, this value is still available while the thread
    /// exits.
    static THREAD_NUMBER: u64 = NEXT_THREAD_NUMBER.fetch_add(1, Ordering::Relaxed);
}

/// Starts logging to the configured file, or to standard error. Only the first call in a process sets the log's
/// destination and level.
pub fn start(log: &Log) {
    // `LevelFilter` would read an empty name as `error`.
    let name = log.log_level.as_deref().filter(|name| !name.is_empty());
    let level = name.and_then(|name| name.parse().ok()).unwrap_or(LevelFilter::WARN);
    // A subscriber that is already installed stays.
    let _ = match log.open() {
        Some(output) => set_global_default(AwsLog { level, output }),
        None => set_global_default(AwsLog { level, output: io::stderr }),
    };
    IS_STARTED.store(true, Ordering::Relaxed);
}

/// Runs `log`, a closure that emits events. If [`start`] has not been called yet, the closure's warnings and errors go
/// to standard error.
pub fn or_standard_error(log: impl FnOnce()) {
    if IS_STARTED.load(Ordering::Relaxed) {
        return log();
    }
    with_default(AwsLog { level: LevelFilter::WARN, output: io::stderr }, log);
}

/// Writes events in the line format of AWS's library, which shows no spans.
struct AwsLog<W> {
    level: LevelFilter,
    output: W,
}

impl<W: for<'a> MakeWriter<'a> + 'static> Subscriber for AwsLog<W> {
    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        metadata.is_event() && *metadata.level() <= self.level
    }

    fn max_level_hint(&self) -> Option<LevelFilter> {
        Some(self.level)
    }

    fn event(&self, event: &Event<'_>) {
        let mut time = String::new();
        let mut message = String::new();
        // Writing to a string cannot fail.
        let _ = SystemTime.format_time(&mut Writer::new(&mut time));
        let _ = DefaultFields::new().format_fields(Writer::new(&mut message), event);
        let level = event.metadata().level();
        let module = event.metadata().target();
        let thread = THREAD_NUMBER.with(|thread| *thread);
        let line = format!("{time} {level} [{}] ThreadId({thread}) [{module}] {message}\n", process::id());
        // A log that cannot be written must not fail the call.
        let _ = self.output.make_writer().write_all(line.as_bytes());
    }

    fn new_span(&self, _: &Attributes<'_>) -> Id {
        Id::from_u64(1)
    }

    fn record(&self, _: &Id, _: &Record<'_>) {}

    fn record_follows_from(&self, _: &Id, _: &Id) {}

    fn enter(&self, _: &Id) {}

    fn exit(&self, _: &Id) {}
}
