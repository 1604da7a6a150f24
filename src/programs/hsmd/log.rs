//! The log of `hsmd`, and its error messages, as text or as JSON.

use std::fmt::Display;
use std::io::Write;
use std::panic;

use clap::ValueEnum;
use tracing::Subscriber;
use tracing_subscriber::filter::LevelFilter;
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::registry::LookupSpan;
use tracing_subscriber::util::SubscriberInitExt;
use tracing_subscriber::{Layer, fmt, registry};

use super::LOG_TARGET;
use super::error::HsmdError;
use super::output::sanitized;
use crate::ui::{self, Stream};

#[derive(Clone, Copy, ValueEnum)]
pub(super) enum LogFormat {
    /// Lines of text
    Text,
    /// One JSON object per line
    Json,
}

impl LogFormat {
    /// Returns the value of `--log-format` that selects this format.
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Text => "text",
            Self::Json => "json",
        }
    }
}

/// Starts the log on standard error. If that is closed, the HSMs keep running without a log. Warnings and errors are
/// also written to `copy`, whatever `RUST_LOG` filters out.
pub(super) fn start(format: LogFormat, level: LevelFilter, copy: Option<Stream>) {
    let log = layer(format, Stream::Error).with_filter(ui::log_filter(level));
    let copy = copy.map(|stream| layer(format, stream).with_filter(LevelFilter::WARN));
    registry().with(log).with(copy).init();
    if matches!(format, LogFormat::Json) {
        panic::set_hook(Box::new(|panic| report_as_json(panic, Stream::Error)));
    }
}

/// Reports why the program failed. If the stream is closed, the message is lost.
pub(super) fn report(error: &HsmdError, format: LogFormat, mut stream: Stream) {
    match (error, format) {
        (HsmdError::Several(errors), _) => errors.iter().for_each(|error| report(error, format, stream)),
        // The message is written in one piece, because other threads may report at the same time.
        (_, LogFormat::Text) => {
            drop(stream.write_all(format!("hsmd: {}\n", sanitized(&error.to_string())).as_bytes()));
        }
        (_, LogFormat::Json) => report_as_json(error, stream),
    }
}

/// Prints a warning to standard error, whatever `RUST_LOG` filters out.
pub(super) fn warn(warning: &str, format: LogFormat) {
    match format {
        LogFormat::Text => {
            ui::report(&ui::make_safe_for_expect(&format!("hsmd: warning: {warning}")));
        }
        LogFormat::Json => {
            with_unfiltered_json(Stream::Error, || tracing::warn!(target: LOG_TARGET, "{warning}"));
        }
    }
}

/// Prints an error as a line of the JSON log, whatever `RUST_LOG` filters out.
fn report_as_json(error: &dyn Display, stream: Stream) {
    with_unfiltered_json(stream, || tracing::error!(target: LOG_TARGET, "{error}"));
}

fn with_unfiltered_json(stream: Stream, log: impl FnOnce()) {
    tracing::subscriber::with_default(registry().with(layer(LogFormat::Json, stream)), log);
}

fn layer<S>(format: LogFormat, stream: Stream) -> Box<dyn Layer<S> + Send + Sync>
where
    S: Subscriber + for<'a> LookupSpan<'a>,
{
    let layer = fmt::layer().with_writer(move || stream).log_internal_errors(false);
    match format {
        LogFormat::Text => layer.boxed(),
        LogFormat::Json => layer.json().flatten_event(true).boxed(),
    }
}
