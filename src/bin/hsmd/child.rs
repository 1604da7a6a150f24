//! The program of `hsmd exec`: it gets the signals that `hsmd` gets, and its end decides the exit code.

use std::os::unix::process::ExitStatusExt;
use std::process::Command;
use std::{io, thread};

use cloudhsm::console::not_ignored;
use rustix::io::retry_on_intr;
use rustix::process::{Pid, Signal, WaitId, WaitIdOptions, getpgid, getpgrp, kill_process, waitid};
use signal_hook::consts::{SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2};
use signal_hook::iterator::SignalsInfo;
use signal_hook::iterator::exfiltrator::WithRawSiginfo;

/// Catches the signals that would end this process before it has deleted its cluster.
pub(crate) struct Supervisor(SignalsInfo<WithRawSiginfo>);

/// Linux's `SI_KERNEL`: the signal comes from a terminal, and not from a process.
const FROM_KERNEL: i32 = 0x80;

impl Supervisor {
    /// Starts to catch signals. Those that are ignored, as under `nohup`, stay so for the program too.
    pub(crate) fn start() -> io::Result<Self> {
        SignalsInfo::new(not_ignored(&[SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2])).map(Self)
    }

    /// Runs a program to its end, unless a signal has arrived already. Returns the exit code as a shell reports it.
    pub(crate) fn run(&mut self, program: &mut Command) -> io::Result<i32> {
        if let Some(info) = self.0.pending().next() {
            return Ok(killed_by(info.si_signo));
        }
        let mut child = program.spawn()?;
        let pid = Pid::from_child(&child);
        let handle = self.0.handle();
        thread::scope(|scope| {
            scope.spawn(|| self.forward(pid));
            // Not reaped yet, so that no other process can have its id while signals are forwarded.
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
            // A terminal sends these to the whole process group, and test runners skip their clean-up at a second one.
            let is_typed = info.si_code == FROM_KERNEL && [SIGINT, SIGQUIT].contains(&info.si_signo);
            let has_arrived = is_typed && getpgid(Some(pid)) == Ok(getpgrp());
            if let Some(signal) = Signal::from_named_raw(info.si_signo).filter(|_| !has_arrived) {
                // It fails only if the program has become another user's, as under sudo.
                let _ = kill_process(pid, signal);
            }
        }
    }
}

fn killed_by(signal: i32) -> i32 {
    signal.saturating_add(128)
}
