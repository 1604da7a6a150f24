//! Runs one HSM in the background. `hsmd start` calls [`spawn`], which starts a child, `hsmd run` with a hidden option.
//! That child calls [`detach`] and [`report_ready`].
//!
//! The child's standard output is a pipe to `hsmd start`. While the child starts, it writes its warnings there, and then
//! either its error or the line [`READY`]. The child's standard error is the HSM's log.

use std::io::{self, Read, Write};
use std::os::fd::RawFd;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::{env, fs};

use clap::{Arg, ArgAction, ArgMatches};
use files::os_error_text;
use hsmd::storage::log_file::{LOG_FILE, open_log_file};
use rustix::stdio::{dup2_stderr, dup2_stdout};
use signal_hook::consts::SIGXFSZ;

use super::LOG_TARGET;
use crate::ui::Stream;

const OPTION: &str = "child-of-start";
const READY: &str = "ready\n";

/// The result of starting a child.
pub(super) struct Spawned {
    /// The child's warnings and its error, in the format of the log.
    pub(super) messages: String,
    /// The child's process ID, or `None` if the child has failed.
    pub(super) process_id: Option<u32>,
}

/// Starts a child, and waits until its HSM accepts connections, or the child has failed.
///
/// # Errors
///
/// Fails if the child cannot be started, or ends without reporting an error.
pub(super) fn spawn(hsm: &Path, log_format: &str) -> io::Result<Spawned> {
    // The child leaves the working directory, so it needs a path from the root.
    let directory = hsm.canonicalize().map_err(|error| {
        let cause = os_error_text(&error);
        io::Error::other(format!(
            "its absolute path cannot be followed ({cause}); `hsmd run` does not need that path"
        ))
    })?;
    let (mut pipe, child_output) = io::pipe()?;
    let mut child = Command::new(env::current_exe()?)
        // The executable holds several programs, and chooses one by this name.
        .arg0("hsmd")
        .args(["run", &format!("--{OPTION}"), "--log-format", log_format])
        .arg(directory)
        .current_dir("/")
        // If the caller is a systemd service, the child must not report that service as ready or as stopping.
        .env_remove("NOTIFY_SOCKET")
        .stdin(Stdio::null())
        .stdout(child_output)
        .stderr(Stdio::null())
        .spawn()?;

    let mut report = String::new();
    pipe.read_to_string(&mut report)?;
    let (ready, messages): (String, String) = report.split_inclusive('\n').partition(|line| *line == READY);
    if !ready.is_empty() {
        return Ok(Spawned { messages, process_id: Some(child.id()) });
    }

    let status = child.wait()?;
    if status.code() == Some(1) {
        Ok(Spawned { messages, process_id: None })
    } else {
        Err(io::Error::other(format!("its process ended with {status}; {LOG_FILE} may say why")))
    }
}

/// Adds the hidden option to `run`. The option is not declared with the others, because the completion scripts would
/// offer it.
pub(super) fn with_option(hsmd: clap::Command) -> clap::Command {
    let option = Arg::new(OPTION).long(OPTION).action(ArgAction::SetTrue).hide(true);
    hsmd.mut_subcommands(|command| if command.get_name() == "run" { command.arg(&option) } else { command })
}

/// Returns whether the command line has the hidden option.
pub(super) fn is_child(matches: &ArgMatches) -> bool {
    matches.subcommand_matches("run").is_some_and(|run| run.get_flag(OPTION))
}

/// Leaves the caller's terminal, closes the caller's descriptors, and opens the log. Call this before the program opens
/// any other file.
pub(super) fn detach(hsm: &Path) -> io::Result<()> {
    nix::unistd::setsid()?;

    let names = fs::read_dir("/dev/fd").into_iter().flatten().flatten().map(|entry| entry.file_name());
    let descriptors: Vec<RawFd> = names.filter_map(|name| name.to_str()?.parse().ok()).collect();
    for descriptor in descriptors.into_iter().filter(|descriptor| *descriptor > 2) {
        // This fails for the descriptor through which the list was read, which is closed already.
        let _ = nix::unistd::close(descriptor);
    }

    // If the log reaches the limit of `ulimit -f`, its writes are to fail, and not to kill the HSM.
    signal_hook::flag::register(SIGXFSZ, Arc::default())?;
    match open_log_file(hsm) {
        Ok(log) => dup2_stderr(log)?,
        Err(error) => tracing::warn!(
            target: LOG_TARGET,
            "{}: {}; this HSM runs without a log",
            hsm.join(LOG_FILE).display(),
            os_error_text(&error)
        ),
    }
    Ok(())
}

/// Tells `hsmd start` that the HSM accepts connections, and closes the pipe.
pub(super) fn report_ready() {
    // If `hsmd start` was interrupted, nobody reads the pipe. The HSM runs anyway.
    let _ = Stream::Output.write_all(READY.as_bytes());
    // Replace the pipe with standard input, which is /dev/null. Later copies of warnings are then dropped.
    let _ = dup2_stdout(io::stdin());
}
