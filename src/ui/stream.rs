//! Standard output and standard error, for all programs.
//!
//! A write waits for a slow reader, even if the pipe has `O_NONBLOCK`, which any process that shares it may set.
//!
//! If a write to standard output fails, other than on a closed pipe, the failure is recorded here. The program then
//! [exits](super::exit) with an error, even if the code that wrote has ignored the failure.

use std::io::{self, IsTerminal, Write};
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

/// Writes to standard output. A reader that closes the pipe, such as `head`, has all it wants, so that is not an error.
///
/// # Errors
///
/// Fails if the output cannot be written for any other reason.
pub(crate) fn write_stdout(bytes: &[u8]) -> io::Result<()> {
    match Stream::Output.write_all(bytes) {
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(()),
        written => written,
    }
}

/// Prints the help, the version or the usage error that parsing the command line has produced, and exits.
pub(crate) fn exit_with_usage(program: &str, usage: &clap::Error) -> ! {
    // clap prints in colour, but ignores a failure to write. So it prints errors, and whatever goes to a terminal. Help
    // or a version that goes to a file or a pipe is written below, where a failure is reported.
    if usage.use_stderr() || io::stdout().is_terminal() {
        usage.exit()
    }
    let Err(error) = write_stdout(usage.render().to_string().as_bytes()) else { process::exit(0) };
    super::report(&format!("{program}: {error}"));
    process::exit(1)
}

/// Returns the message about a failed write to standard output, if there has been one. A closed pipe does not count.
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
        // The stream may be a socket. If its reader has gone and left data unread, the error is a connection reset,
        // which means the same as a closed pipe.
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
