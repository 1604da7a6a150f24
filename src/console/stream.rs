//! Standard output and standard error, for all programs.
//!
//! A write waits for a slow reader, even if the pipe has `O_NONBLOCK`, which any process that shares it may set. Output that
//! is lost makes the program [exit](super::exit) with an error, even if the writer has ignored the failure.

use std::io::{self, IsTerminal, LineWriter, Write};
use std::process;
use std::sync::OnceLock;

use files::{os_error_text, write_blocking};

/// The message about the first write to standard output that failed, other than on a closed pipe.
static LOSS: OnceLock<String> = OnceLock::new();

/// An unbuffered standard stream.
#[derive(Clone, Copy)]
pub(crate) enum Stream {
    Output,
    Error,
}

/// Returns standard output, buffered by line. A closed pipe is an error, which the caller may ignore.
pub(crate) fn standard_output() -> LineWriter<Stream> {
    LineWriter::new(Stream::Output)
}

/// Writes to standard output. A reader that closes the pipe, such as `head`, has all it wants, so that is not an error.
///
/// # Errors
///
/// Fails if the output cannot be written for any other reason.
pub fn write_stdout(bytes: &[u8]) -> io::Result<()> {
    match Stream::Output.write_all(bytes) {
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(()),
        written => written,
    }
}

/// Prints the help, the version or the usage error that parsing the command line has produced, and exits.
pub(crate) fn exit_with_usage(program: &str, usage: &clap::Error) -> ! {
    // Only clap prints in colour, but it ignores a failure to write.
    if usage.use_stderr() || io::stdout().is_terminal() {
        usage.exit()
    }
    let Err(error) = write_stdout(usage.render().to_string().as_bytes()) else { process::exit(0) };
    super::report(&format!("{program}: {error}"));
    process::exit(1)
}

pub(super) fn lost_output() -> Option<&'static str> {
    LOSS.get().map(String::as_str)
}

impl Write for Stream {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let file = match self {
            Self::Output => rustix::stdio::stdout(),
            Self::Error => rustix::stdio::stderr(),
        };
        let error = match write_blocking(file, bytes) {
            Ok(count) => return Ok(count),
            Err(error) => error,
        };
        // A socket reports a reader that has gone with unread data as a reset.
        match (*self, error.kind()) {
            (_, io::ErrorKind::BrokenPipe | io::ErrorKind::ConnectionReset) => {
                Err(io::ErrorKind::BrokenPipe.into())
            }
            (Self::Error, _) => Err(error),
            (Self::Output, kind) => {
                let describe = || format!("cannot write to standard output: {}", os_error_text(&error));
                Err(io::Error::new(kind, LOSS.get_or_init(describe).as_str()))
            }
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
