//! Supervises the child process of `hsmd exec`: forwards signals to it, and reports its exit code.

use std::fs::File;
use std::os::unix::process::ExitStatusExt;
use std::process::Command;
use std::{io, thread};

use nix::unistd::{self, getpgid, getpgrp, tcgetpgrp};
use rustix::io::retry_on_intr;
use rustix::process::{Pid, Signal, WaitId, WaitIdOptions, kill_process, waitid};
use signal_hook::consts::{SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2};
use signal_hook::iterator::SignalsInfo;
use signal_hook::iterator::exfiltrator::WithRawSiginfo;

use crate::ui::{KEYBOARD_SIGNALS, Sender, not_ignored};

/// Catches the signals that would kill this process before it has deleted its cluster.
pub(super) struct Supervisor(SignalsInfo<WithRawSiginfo>);

impl Supervisor {
    /// Starts catching signals. Ignored signals, as under `nohup`, stay ignored for the child too.
    pub(super) fn start() -> io::Result<Self> {
        SignalsInfo::new(not_ignored(&[SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2])).map(Self)
    }

    /// Runs a program to completion, unless a signal has already arrived. Returns the exit code as a shell
    /// reports it.
    pub(super) fn run(&mut self, program: &mut Command) -> io::Result<i32> {
        if let Some(info) = self.0.pending().next() {
            return Ok(killed_by(info.si_signo));
        }
        let mut child = program.spawn()?;
        let pid = Pid::from_child(&child);
        let handle = self.0.handle();
        thread::scope(|scope| {
            scope.spawn(|| self.forward(pid));
            // Do not reap the child yet, so that its PID cannot be reused while signals are forwarded.
            let ended =
                retry_on_intr(|| waitid(WaitId::Pid(pid), WaitIdOptions::EXITED | WaitIdOptions::NOWAIT));
            handle.close();
            ended
        })?;
        let status = child.wait()?;
        Ok(status.code().unwrap_or_else(|| killed_by(status.signal().unwrap_or_default())))
    }

    fn forward(&mut self, pid: Pid) {
        for info in self.0.forever() {
            // A terminal sends Ctrl-C and `Ctrl-\` to the whole process group, so a child in this group already has the
            // signal. It must not get a second one, because test runners then skip their cleanup.
            let is_from_key =
                is_from_terminal(info.si_signo, Sender::named_by(info.si_code), is_in_foreground);
            // This uses nix, not rustix. Inside a container, a process group from outside has the ID 0, which rustix
            // cannot represent.
            let child_group = getpgid(Some(unistd::Pid::from_raw(pid.as_raw_pid())));
            let is_already_delivered = is_from_key && child_group == Ok(getpgrp());
            if let Some(signal) = Signal::from_named_raw(info.si_signo)
                && !is_already_delivered
            {
                // This fails only if the child now runs as another user, as under sudo.
                let _ = kill_process(pid, signal);
            }
        }
    }
}

/// Returns whether a key at the terminal has raised a signal. A terminal signals only its foreground
/// process group. So if the system names no sender, the answer is whether this process is in that group.
fn is_from_terminal(signal: i32, sender: Option<Sender>, is_in_foreground: impl FnOnce() -> bool) -> bool {
    KEYBOARD_SIGNALS.contains(&signal)
        && sender.map_or_else(is_in_foreground, |sender| sender == Sender::Keyboard)
}

/// Returns whether this process has a terminal, and belongs to its foreground process group.
fn is_in_foreground() -> bool {
    File::open("/dev/tty").is_ok_and(|terminal| tcgetpgrp(terminal) == Ok(getpgrp()))
}

/// Returns the exit code that a shell reports for a process which this signal has killed.
fn killed_by(signal: i32) -> i32 {
    signal.saturating_add(128)
}

#[cfg(test)]
mod tests {
    use super::{SIGINT, SIGQUIT, SIGTERM, Sender, is_from_terminal};

    #[test]
    fn a_signal_without_a_sender_is_the_terminals_only_in_the_foreground() {
        for signal in [SIGINT, SIGQUIT] {
            assert!(is_from_terminal(signal, None, || true));
            assert!(!is_from_terminal(signal, None, || false));
            assert!(!is_from_terminal(signal, Some(Sender::Process), || true));
        }
        assert!(!is_from_terminal(SIGTERM, None, || true));
    }
}
