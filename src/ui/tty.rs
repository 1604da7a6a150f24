//! The terminal device: raw input and output, and terminal modes, which are restored on exit.
//!
//! This uses termios directly, because the libraries that manage a terminal also edit and repaint lines (see
//! `terminal`).
//!
//! "Brackets" and "marks" are the escape sequences that a terminal can put around pasted text (see `brackets`).

use std::collections::VecDeque;
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::Duration;
use std::{io, mem, thread};

use rustix::event::{PollFd, PollFlags, poll};
use rustix::io::{Errno, retry_on_intr};
use rustix::process::{Signal, getpgrp, kill_current_process_group};
use rustix::termios::{OptionalActions, Termios, tcgetattr, tcgetpgrp, tcgetwinsize, tcsetattr};
use signal_hook::consts::SIGCONT;
use zeroize::Zeroizing;

use super::brackets::{self, PasteFilter};
use super::signal_listener::handle_pending_signals;
use super::signals::has_input;
use super::tty_modes::TtyPhase;
use super::{Screen, no_echo};
use files::{Decoder, write_blocking};

/// The terminal, held from the first call of [`enter`](Self::enter) to the end of the program.
///
/// While the console uses it, the kernel neither echoes nor edits, so that type-ahead stays invisible until its prompt
/// appears. Output modes are never changed: a newline still returns the cursor to the first column.
pub(super) struct Tty {
    input: OwnedFd,
    output: OwnedFd,
    /// The shell's modes, once this program has changed them.
    saved: OnceLock<Termios>,
    filter: Mutex<PasteFilter>,
    /// Set if the terminal is to mark pastes while this program reads it.
    wants_brackets: AtomicBool,
    /// Set while the terminal has been told to mark pastes.
    has_brackets: AtomicBool,
    decoder: Mutex<Decoder>,
    phase: Mutex<TtyPhase>,
    /// Set by the handler of SIGCONT.
    continued: Arc<AtomicBool>,
    /// Set by a SIGINT that interrupts a command or a prompt, and does not end the program.
    interrupted: AtomicBool,
    /// Set once a write or a mode change has failed.
    lost: AtomicBool,
}

impl Tty {
    /// Opens standard input and output, and leaves their modes as they are.
    pub(super) fn open() -> io::Result<Self> {
        // Duplicate the descriptors, because the line editor temporarily replaces descriptor 0.
        let input = io::stdin().as_fd().try_clone_to_owned()?;
        let output = io::stdout().as_fd().try_clone_to_owned()?;
        // Fail now if this is not a terminal.
        tcgetattr(&input)?;
        let continued = Arc::default();
        signal_hook::flag::register(SIGCONT, Arc::clone(&continued))?;
        Ok(Self {
            input,
            output,
            saved: OnceLock::new(),
            filter: Mutex::default(),
            wants_brackets: AtomicBool::new(false),
            has_brackets: AtomicBool::new(false),
            decoder: Mutex::new(Decoder::for_terminal()),
            phase: Mutex::new(TtyPhase::Starting),
            continued,
            interrupted: AtomicBool::new(false),
            lost: AtomicBool::new(false),
        })
    }

    /// Switches to the terminal modes of `phase`. This has no effect once the terminal is closed.
    pub(super) fn enter(&self, phase: TtyPhase) {
        if !self.is_held() && self.is_in_background() {
            // While this job is in the background, the modes are those of the shell's own line editor, and must not be
            // saved as the ones to restore. Stop until the job is in the foreground.
            self.stop_job(Signal::TTOU);
        }
        let mut current = self.lock_phase();
        if *current == TtyPhase::Closed {
            return;
        }
        *current = phase;
        if self.shell_modes().and_then(|shell| self.set_modes(&phase.modes(shell))).is_err() {
            self.lost.store(true, Ordering::SeqCst);
        }
        self.set_brackets(phase != TtyPhase::Delegated && self.wants_brackets.load(Ordering::SeqCst));
    }

    /// Returns whether this program has changed the modes. Until then, the terminal's input is meant for other
    /// programs, such as the shell.
    pub(super) fn is_held(&self) -> bool {
        self.saved.get().is_some()
    }

    /// Returns the modes that the shell has left. The first call saves them.
    fn shell_modes(&self) -> rustix::io::Result<Termios> {
        if let Some(saved) = self.saved.get() {
            return Ok(saved.clone());
        }
        let modes = no_echo::hand_over().map_or_else(|| tcgetattr(&self.input), Ok)?;
        Ok(self.saved.get_or_init(|| modes).clone())
    }

    /// Makes the terminal mark pastes whenever this program holds it.
    pub(super) fn enable_brackets(&self) {
        let phase = self.lock_phase();
        self.wants_brackets.store(true, Ordering::SeqCst);
        self.set_brackets(self.is_held() && *phase != TtyPhase::Closed);
    }

    fn set_brackets(&self, are_on: bool) {
        if self.has_brackets.swap(are_on, Ordering::SeqCst) != are_on {
            self.write(if are_on { brackets::ENABLE } else { brackets::DISABLE });
        }
    }

    /// Returns whether the end of a marked paste is still to be read.
    pub(super) fn is_in_paste(&self) -> bool {
        self.filter().is_open()
    }

    /// Returns whether the terminal has marked any paste.
    pub(super) fn has_marked_a_paste(&self) -> bool {
        self.filter().has_opened()
    }

    /// Returns how many bytes have been read since the last marked paste.
    pub(super) fn unmarked_bytes(&self) -> usize {
        self.filter().unmarked()
    }

    /// Counts no more than the last `count` bytes as read since the last marked paste.
    pub(super) fn limit_unmarked_bytes(&self, count: usize) {
        self.filter().limit_unmarked(count);
    }

    pub(super) fn phase(&self) -> TtyPhase {
        *self.lock_phase()
    }

    /// Restores the shell's modes permanently.
    pub(super) fn close(&self) {
        let mut current = self.lock_phase();
        *current = TtyPhase::Closed;
        self.restore();
    }

    /// Restores the shell's modes until the next call of [`enter`](Self::enter).
    pub(super) fn restore(&self) {
        if let Some(saved) = self.saved.get().filter(|_| !self.is_in_background()) {
            // This fails only if the terminal is gone, and then there is nothing to restore.
            let _ = self.set_modes(saved);
            self.set_brackets(false);
        }
    }

    /// Returns whether another process group is in the foreground. The shell has then set its own modes, and changing
    /// them from the background would stop this process with SIGTTOU just as it is about to exit.
    pub(super) fn is_in_background(&self) -> bool {
        tcgetpgrp(&self.input).is_ok_and(|foreground| foreground != getpgrp())
    }

    /// Runs a child process on the terminal with the shell's modes, in the middle of a command.
    pub(super) fn delegate<T>(&self, run: impl FnOnce() -> T) -> T {
        self.enter(TtyPhase::Delegated);
        let result = run();
        // The signal thread ignores Ctrl-C only in the phase `Delegated`. Under load that thread may be late, and a
        // Ctrl-C meant for the child could then interrupt the next command.
        handle_pending_signals();
        self.enter(TtyPhase::Running);
        result
    }

    /// Handles Ctrl-Z: stops the whole job, as the kernel would, and returns when the shell continues it.
    pub(super) fn suspend(&self) {
        // The shell's prompt needs the shell's modes, so restore them first.
        self.restore();
        self.stop_job(Signal::TSTP);
        self.enter(TtyPhase::Prompting);
    }

    /// Stops the whole job with this signal, and returns when it runs in the foreground.
    fn stop_job(&self, signal: Signal) {
        self.continued.store(false, Ordering::SeqCst);
        if kill_current_process_group(signal).is_ok() {
            // The signal may go to another thread, while this one briefly keeps running. Modes set in that interval
            // would end up applying to the shell, so wait for SIGCONT. The wait is bounded because an orphaned process
            // group is never stopped.
            wait_until(|| self.continued.load(Ordering::SeqCst));
            self.await_foreground();
        }
    }

    /// Waits until this job is in the foreground. `kill %1` also continues a job, but in the background, where setting
    /// a mode would stop it again before the signal could terminate it.
    fn await_foreground(&self) {
        while self.is_in_background() {
            thread::sleep(Duration::from_millis(20));
        }
    }

    /// Records a Ctrl-C that arrived as a signal.
    pub(super) fn interrupt(&self) {
        self.interrupted.store(true, Ordering::SeqCst);
    }

    /// Stops expecting the end of a marked paste.
    pub(super) fn end_paste(&self) {
        self.filter().close();
    }

    /// Returns whether [`interrupt`](Self::interrupt) has been called, and resets the flag.
    pub(super) fn take_interrupt(&self) -> bool {
        self.interrupted.swap(false, Ordering::SeqCst)
    }

    /// Waits for input and appends the bytes of complete characters, without the marks of pastes. There may be no such
    /// bytes. Returns `false` if the terminal has hung up.
    pub(super) fn read(&self, into: &mut VecDeque<u8>) -> bool {
        let mut is_open = self.read_chunk(into);
        // The input may end with the beginning of a mark. Within a paste, the rest of the mark is sure to follow.
        // Elsewhere, the bytes may come from the Escape key, so wait only briefly for more.
        while is_open && self.filter().is_undecided() && (self.is_in_paste() || self.has_input(MARK_GAP)) {
            is_open = self.read_chunk(into);
        }
        self.filter().flush(into);
        is_open
    }

    fn read_chunk(&self, into: &mut VecDeque<u8>) -> bool {
        let mut bytes = Zeroizing::new([0; CHUNK]);
        loop {
            match rustix::io::read(&self.input, bytes.as_mut_slice()) {
                Ok(0) => return false,
                Ok(count) => {
                    let mut decoder = self.decoder.lock().unwrap_or_else(PoisonError::into_inner);
                    self.filter().push(decoder.push(bytes.get(..count).unwrap_or_default()).as_bytes(), into);
                    return true;
                }
                Err(Errno::INTR) => {}
                Err(Errno::AGAIN) => {
                    // Any error recurs in the next read.
                    let _ = poll(&mut [PollFd::new(&self.input, PollFlags::IN)], None);
                }
                Err(_) => return false,
            }
        }
    }

    /// Returns whether input arrives within `timeout`.
    pub(super) fn has_input(&self, timeout: Duration) -> bool {
        has_input(&self.input, timeout)
    }

    /// Returns how many bytes can be read at once.
    pub(super) fn unread_bytes(&self) -> usize {
        super::type_ahead::unread_bytes(&self.input)
    }

    /// Writes the whole text. After a failed write, the terminal counts as lost.
    pub(super) fn write(&self, text: &str) {
        let mut rest = text.as_bytes();
        while !rest.is_empty() && !self.is_lost() {
            // O_NONBLOCK belongs to the open file description, so any process that shares the terminal may have set it.
            match write_blocking(self.output.as_fd(), rest) {
                Ok(count) => rest = rest.get(count..).unwrap_or_default(),
                Err(_) => self.lost.store(true, Ordering::SeqCst),
            }
        }
    }

    /// Returns whether a write or a mode change has failed, which means that the terminal was closed.
    pub(super) fn is_lost(&self) -> bool {
        self.lost.load(Ordering::SeqCst)
    }

    /// Returns the terminal's current size, or 80 by 24 if it reports none.
    pub(super) fn screen(&self) -> Screen {
        let size = tcgetwinsize(&self.output).ok();
        let or_default = |reported: Option<u16>, default| {
            reported.filter(|reported| *reported > 0).map_or(default, usize::from)
        };
        Screen {
            rows: or_default(size.map(|size| size.ws_row), 24),
            columns: or_default(size.map(|size| size.ws_col), 80),
        }
    }

    /// Returns the terminal's input descriptor, which stays valid while descriptor 0 is redirected.
    pub(super) fn input(&self) -> BorrowedFd<'_> {
        self.input.as_fd()
    }

    /// Sets the modes with `Now` rather than `Flush`, which would discard type-ahead.
    fn set_modes(&self, mode: &Termios) -> rustix::io::Result<()> {
        retry_on_intr(|| tcsetattr(&self.input, OptionalActions::Now, mode))
    }

    fn filter(&self) -> MutexGuard<'_, PasteFilter> {
        self.filter.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn lock_phase(&self) -> MutexGuard<'_, TtyPhase> {
        self.phase.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Pops the first byte and zeroes its slot in the queue, because it may be part of a password.
pub(super) fn pop_and_zeroize(bytes: &mut VecDeque<u8>) -> Option<u8> {
    let first = mem::take(bytes.front_mut()?);
    bytes.pop_front();
    Some(first)
}

/// The size of one read, in bytes.
pub(super) const CHUNK: usize = 4096;

/// The longest time between two bytes of the mark that starts a paste.
const MARK_GAP: Duration = Duration::from_millis(50);

/// Waits up to two seconds for a signal to take effect.
fn wait_until(is_done: impl Fn() -> bool) {
    for _ in 0..2_000 {
        if is_done() {
            return;
        }
        thread::sleep(Duration::from_millis(1));
    }
}
