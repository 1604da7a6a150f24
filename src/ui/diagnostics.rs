//! Logging and messages on standard error, which are not part of a session's output.
//!
//! An expect script may see standard error too, and sends its secret when it reads the word `password`. Advice and the
//! log on standard error therefore have such *trigger words* split by a backslash, as in `pass\word`.

use std::cell::RefCell;
use std::env;
use std::fmt::Display;
use std::io::{self, IsTerminal, Write};
use std::process::ExitCode;
use std::sync::atomic::{AtomicBool, Ordering};

use tracing_subscriber::filter::{LevelFilter, Targets};
use tracing_subscriber::fmt::writer::BoxMakeWriter;
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::util::SubscriberInitExt;

use super::sanitize::{PASSWORD_PROMPT, printed, split_trigger_words};
use super::stream::{Stream, lost_output};
use files::config::Log;

thread_local! {
    /// The lines that [`report`] collects instead of printing them.
    static CAPTURED: RefCell<Option<String>> = const { RefCell::new(None) };
}

/// Whether the program may prompt for anything. Only then may an expect script be waiting for a trigger word.
static MAY_PROMPT: AtomicBool = AtomicBool::new(true);

/// Like [`start_log`], for a program that never prompts. Its warnings then have paths such as `password-vault` unchanged.
pub(crate) fn start_log_without_prompts() {
    MAY_PROMPT.store(false, Ordering::Relaxed);
    start_log();
}

/// Starts logging to standard error, filtered by `RUST_LOG`.
pub(crate) fn start_log() {
    install_subscriber(BoxMakeWriter::new(|| StderrLog), LevelFilter::ERROR);
}

/// Starts logging to the configured file at the configured level. Without a file, this is [`start_log`].
pub(crate) fn start_log_as(log: &Log) {
    let Some(file) = log.open() else { return start_log() };
    let level = log.log_level.as_deref().and_then(|level| level.parse().ok());
    install_subscriber(BoxMakeWriter::new(file), level.unwrap_or(LevelFilter::INFO));
}

fn install_subscriber(writer: BoxMakeWriter, default: LevelFilter) {
    files::report_warnings_with(|warning| report_advice(&with_secret_for_password(warning)));
    tracing_subscriber::fmt()
        .with_max_level(LevelFilter::TRACE)
        .with_writer(writer)
        // Otherwise a failure to write the log would be reported on standard error, in the middle of the session.
        .log_internal_errors(false)
        .finish()
        .with(log_filter(default))
        .init();
}

/// Some warnings of the crate `files` say "The password" or "the password". That suits the libraries, which only log
/// them. A program prints them where a script may take the word for a prompt, so it says "secret" instead.
pub(crate) fn with_secret_for_password(warning: &str) -> String {
    warning.replace("he password", "he secret")
}

/// The log on standard error, where a script would take `ChangePassword` for a prompt. Each write is a whole event.
struct StderrLog;

impl Write for StderrLog {
    fn write(&mut self, event: &[u8]) -> io::Result<usize> {
        let line = split_trigger_words(&String::from_utf8_lossy(event), &[PASSWORD_PROMPT]);
        Stream::Error.write_all(line.as_bytes())?;
        Ok(event.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Parses `RUST_LOG`, a comma-separated list of levels and `module=level` directives. If it is unset, `default` applies
/// to all modules. If it has only `module=level` directives, the other modules log nothing.
#[must_use]
pub(crate) fn log_filter(default: LevelFilter) -> Targets {
    let value = env::var("RUST_LOG").unwrap_or_default();
    let directives = || value.split(',').map(str::trim).filter(|directive| !directive.is_empty());
    // Invalid directives are ignored, because a typo should not stop the program.
    let targets: Targets =
        directives().filter_map(|directive| directive.parse::<Targets>().ok()).flatten().collect();
    let global_level = directives().rev().find_map(|directive| directive.parse().ok());
    let default = if directives().next().is_none() { default } else { LevelFilter::OFF };
    targets.with_default(global_level.unwrap_or(default))
}

/// Runs `work` without a log on this thread. Tab completion sends requests to the servers, and their log would appear
/// in the line that is being typed.
pub(crate) fn without_log<T>(work: impl FnOnce() -> T) -> T {
    tracing::subscriber::with_default(tracing::subscriber::NoSubscriber::new(), work)
}

/// Prints a line to standard error.
pub(crate) fn report(line: &str) {
    let is_captured = CAPTURED.with_borrow_mut(|captured| {
        let Some(text) = captured else { return false };
        text.extend([line, "\n"]);
        true
    });
    if !is_captured {
        // If standard error is closed, there is nowhere to report that.
        let _ = Stream::Error.write_all(format!("{}\n", printed(line)).as_bytes());
    }
}

/// Runs `work`, and returns the lines that it has passed to [`report`] on this thread, which are not printed.
pub(crate) fn capture_reports<T>(work: impl FnOnce() -> T) -> (T, String) {
    let outer_capture = CAPTURED.replace(Some(String::new()));
    let result = work();
    (result, CAPTURED.replace(outer_capture).unwrap_or_default())
}

/// Runs `work`, whose reports are printed even if a caller [captures](capture_reports) the reports of this thread.
pub(crate) fn without_capture(work: impl FnOnce()) {
    let outer_capture = CAPTURED.take();
    work();
    CAPTURED.set(outer_capture);
}

/// Prints a hint or a warning to standard error, where a script may be watching for a password prompt.
pub(super) fn report_advice(line: &str) {
    report(&split_triggers_for_stderr(line, &[PASSWORD_PROMPT]));
}

/// Splits these trigger words in a line for standard error.
///
/// Advice may quote the command that logs in to a new HSM, whose password is the word `password`. That command stays
/// intact, unless standard error is a terminal, which an expect script may be reading.
pub(super) fn split_triggers_for_stderr(line: &str, words: &[&str]) -> String {
    if !MAY_PROMPT.load(Ordering::Relaxed) {
        return line.to_owned();
    }
    const FIRST_LOGIN: &str = "loginHSM PRECO admin password";
    if io::stderr().is_terminal() {
        return split_trigger_words(line, words);
    }
    line.split(FIRST_LOGIN).map(|part| split_trigger_words(part, words)).collect::<Vec<_>>().join(FIRST_LOGIN)
}

/// Prints each warning to standard error, after the program's name.
pub(crate) fn warn(program: &str, warnings: &[impl Display]) {
    for warning in warnings {
        report_advice(&format!("{program}: {warning}"));
    }
}

/// Converts the result of `main` to an exit code, and prints its error if it has one. An error consists of its exit
/// code and its message. If a write to standard output has failed, that is reported too, and the code is at least 1.
pub(crate) fn exit(program: &str, result: Result<u8, (u8, String)>) -> ExitCode {
    let (code, error) = match result {
        Ok(code) => (code, None),
        Err((code, error)) => (code, Some(error)),
    };
    // The error may be that very write, which must not be reported twice. The error is only text here, so look for the
    // message that `Stream` has given to the write.
    let loss = lost_output().filter(|loss| !error.as_ref().is_some_and(|error| error.contains(loss)));
    for message in [error.as_deref(), loss].into_iter().flatten() {
        report(&format!("{program}: {message}"));
    }
    ExitCode::from(code.max(u8::from(loss.is_some())))
}
