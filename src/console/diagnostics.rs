//! Standard error: what is not part of the session.

use std::env;
use std::fmt::Display;
use std::io::{Write, stderr};
use std::process::ExitCode;

use tracing_subscriber::filter::{LevelFilter, Targets};
use tracing_subscriber::fmt::writer::BoxMakeWriter;
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::util::SubscriberInitExt;

use crate::foreign::printed;
use files::config::Log;

/// Starts the log; `RUST_LOG` says what goes to it.
pub fn start_log() {
    start(BoxMakeWriter::new(stderr), LevelFilter::ERROR);
}

/// Starts the log in the file of a configuration, at its level; without a file, as [`start_log`] does.
pub fn start_log_as(log: &Log) {
    let Some(file) = log.open() else { return start_log() };
    let level = log.log_level.as_deref().and_then(|level| level.parse().ok());
    start(BoxMakeWriter::new(file), level.unwrap_or(LevelFilter::INFO));
}

fn start(writer: BoxMakeWriter, default: LevelFilter) {
    tracing_subscriber::fmt()
        .with_max_level(LevelFilter::TRACE)
        .with_writer(writer)
        // It would be reported where the log cannot be written.
        .log_internal_errors(false)
        .finish()
        .with(logged(default))
        .init();
}

/// Reads `RUST_LOG`: a level for all modules, or `module=level` for some, separated by commas. Without it, `default`
/// holds for all.
#[must_use]
pub fn logged(default: LevelFilter) -> Targets {
    let given = env::var("RUST_LOG").unwrap_or_default();
    let directives = || given.split(',').map(str::trim).filter(|directive| !directive.is_empty());
    // What is no directive is left out, as a typing error should not end the program.
    let targets: Targets =
        directives().filter_map(|directive| directive.parse::<Targets>().ok()).flatten().collect();
    let for_all = directives().rev().find_map(|directive| directive.parse().ok());
    let default = if directives().next().is_none() { default } else { LevelFilter::OFF };
    targets.with_default(for_all.unwrap_or(default))
}

/// Prints a line.
pub fn report(line: &str) {
    // Standard error is closed: there is no other place to report that.
    let _ = writeln!(stderr(), "{}", printed(line));
}

/// Prints a line for each warning.
pub fn warn(program: &str, warnings: &[impl Display]) {
    for warning in warnings {
        report(&format!("{program}: {warning}"));
    }
}

/// Ends `main`, which returns the exit code, or with it the error to report.
#[must_use]
pub fn exit(program: &str, result: Result<u8, (u8, String)>) -> ExitCode {
    let code = result.unwrap_or_else(|(code, error)| {
        report(&format!("{program}: {error}"));
        code
    });
    ExitCode::from(code)
}
