//! Signal handling for scripts. The running command finishes and prints its results, and then the program terminates
//! with the signal's default action.
//!
//! This module also has the one way in which any signal handler ends the program, [`exit_by_signal`].

use std::io::PipeReader;
use std::os::fd::AsFd;
use std::sync::atomic::{AtomicBool, AtomicI32, Ordering};
use std::sync::{Arc, Mutex, PoisonError, mpsc};
use std::time::{Duration, Instant};
use std::{io, process, thread};

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::io::{Errno, retry_on_intr};
use signal_hook::consts::SIGQUIT;
use signal_hook::low_level::{self, emulate_default_handler};

use super::no_echo;
use super::signal_listener::{ENDING_SIGNALS, set_signal_handler};
use client::interrupt::Interrupt;

/// A handle to the state that a script shares with the signal thread.
#[derive(Clone, Default)]
pub(super) struct SignalWatch(Arc<SignalState>);

#[derive(Default)]
struct SignalState {
    /// Set from the start of a command until the next line is read. After the last command it stays set, so that the
    /// session can end in order. Whatever follows a script must therefore look for a [caught](SignalWatch::caught) signal.
    running: AtomicBool,
    /// The signal that ends the session, or 0.
    caught: AtomicI32,
    /// A pipe that becomes readable when a signal interrupts a command. A prompt polls it together with standard
    /// input, so that the signal ends the wait. `None` if the script handles no signals.
    stopped: Option<PipeReader>,
}

/// Signals within this interval count as one, because some senders signal both the process and its process group.
const DEBOUNCE: Duration = Duration::from_millis(500);

/// The time that the running command has to finish. It may be blocked, for example if nobody reads its output.
const GRACE_PERIOD: Duration = Duration::from_secs(10);

/// The time that the [`LAST_STEPS`] have together. A step may be blocked, for example if nobody reads its message.
const LAST_STEPS_TIMEOUT: Duration = Duration::from_secs(2);

/// What must be done before a signal ends the program, which then runs no destructors.
static LAST_STEPS: Mutex<Vec<Box<dyn FnOnce() + Send>>> = Mutex::new(Vec::new());

impl SignalWatch {
    /// Sets the signal handler. Ignored signals stay ignored: a shell starts background jobs with SIGINT ignored, so
    /// that Ctrl-C affects only the foreground job.
    pub(super) fn start(interrupt: Interrupt) -> io::Result<Self> {
        let (stopped, stop) = io::pipe()?;
        let watch = Self(Arc::new(SignalState { stopped: Some(stopped), ..SignalState::default() }));
        let this = watch.clone();

        let mut stop = Some(stop);
        let mut first_signal_at = None;
        set_signal_handler(&not_ignored(&ENDING_SIGNALS), move |signal, _| {
            let since_first = first_signal_at.get_or_insert_with(Instant::now).elapsed();
            let is_exit_deferred = stop.is_none();
            if this.defer(signal) {
                interrupt.raise();
                // Closing the write end makes the read end readable.
                drop(stop.take());
                thread::spawn(move || {
                    thread::sleep(GRACE_PERIOD);
                    exit_by_signal(signal);
                });
            } else if !is_exit_deferred || since_first > DEBOUNCE {
                exit_by_signal(signal);
            }
        })?;
        Ok(watch)
    }

    /// Records the signal, and returns whether the running command may finish first. Only the first signal allows
    /// that, and SIGQUIT never does.
    fn defer(&self, signal: i32) -> bool {
        let is_first = self.0.caught.swap(signal, Ordering::SeqCst) == 0;
        is_first && signal != SIGQUIT && self.0.running.load(Ordering::SeqCst)
    }

    pub(super) fn set_running(&self, running: bool) {
        self.0.running.store(running, Ordering::SeqCst);
    }

    /// Returns the signal that ends the session, if one has been caught.
    pub(super) fn caught(&self) -> Option<i32> {
        Some(self.0.caught.load(Ordering::SeqCst)).filter(|signal| *signal != 0)
    }

    /// Waits until standard input is readable or closed. Returns `false` if a signal arrives first.
    pub(super) fn await_input(&self) -> bool {
        let Some(stopped) = &self.0.stopped else { return true };
        let input = io::stdin();
        let mut fds = [PollFd::new(&input, PollFlags::IN), PollFd::new(stopped, PollFlags::IN)];
        while let Err(Errno::INTR) = poll(&mut fds, None) {}
        let [_, stopped] = &fds;
        stopped.revents().is_empty()
    }
}

/// Returns whether `input` becomes readable or closed within `timeout`.
pub(super) fn has_input(input: impl AsFd, timeout: Duration) -> bool {
    let timeout = Timespec::try_from(timeout).ok();
    retry_on_intr(|| poll(&mut [PollFd::new(&input, PollFlags::IN)], timeout.as_ref()))
        .is_ok_and(|ready| ready > 0)
}

/// Makes [`exit_by_signal`] call `step` before it ends the program. Steps run in the order in which they were added.
pub(crate) fn before_exit_by_signal(step: impl FnOnce() + Send + 'static) {
    LAST_STEPS.lock().unwrap_or_else(PoisonError::into_inner).push(Box::new(step));
}

/// Makes a signal end the program through [`exit_by_signal`], until another handler is set.
pub(crate) fn exit_on_signals() -> io::Result<()> {
    set_signal_handler(&not_ignored(&ENDING_SIGNALS), |signal, _| exit_by_signal(signal))
}

/// Terminates the program with the signal's default action. The kernel exempts the first process of a container (PID 1)
/// from that action, so that process exits with 128 plus the signal's number instead.
pub(crate) fn exit_by_signal(signal: i32) {
    no_echo::restore();
    run_last_steps();
    if process::id() == 1 {
        low_level::exit(signal.saturating_add(128));
    }
    // This fails only for an invalid signal number.
    let _ = emulate_default_handler(signal);
}

/// Runs the [`LAST_STEPS`] on another thread, so that a blocked step cannot keep the program from ending.
fn run_last_steps() {
    let (done, finished) = mpsc::channel();
    let run = move || {
        // The lock is held while the steps run. If two threads exit at once, the second thus waits for the steps, too.
        let mut steps = LAST_STEPS.lock().unwrap_or_else(PoisonError::into_inner);
        for step in steps.drain(..) {
            step();
        }
        done.send(())
    };
    if thread::Builder::new().spawn(run).is_ok() {
        let _ = finished.recv_timeout(LAST_STEPS_TIMEOUT);
    }
}

/// Returns the subset of `signals` that this process does not ignore.
#[must_use]
pub(crate) fn not_ignored(signals: &[i32]) -> Vec<i32> {
    let ignored = ignored_signal_mask();
    signals.iter().copied().filter(|signal| ignored >> signal & 1 == 0).collect()
}

/// Returns the mask of ignored signals, with signal N at bit N. It is read from `/proc`, because there is no safe call
/// to query a handler. Without `/proc` it is 0.
fn ignored_signal_mask() -> u64 {
    let status = files::read_regular("/proc/self/status", files::limit::CONFIG).unwrap_or_default();
    let status = String::from_utf8_lossy(&status);
    let mask = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
    // The kernel has signal N at bit N - 1.
    mask.and_then(|mask| u64::from_str_radix(mask.trim(), 16).ok()).map_or(0, |mask| mask << 1)
}
