//! The terminal device: raw input and output, and terminal modes, which are restored on exit.
//!
//! This uses termios directly, because the libraries that manage a terminal also edit and repaint lines (see
//! `terminal`).

use std::collections::VecDeque;
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use std::{io, mem, thread};

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::io::Errno;
use rustix::process::{Signal, getpgrp, kill_current_process_group};
use rustix::termios::{
    InputModes, LocalModes, OptionalActions, SpecialCodeIndex, Termios, tcgetattr, tcgetpgrp, tcgetwinsize,
    tcsetattr,
};
use signal_hook::consts::SIGCONT;
use zeroize::Zeroizing;

use super::Screen;
use super::utf8::Utf8Decoder;

/// The terminal, held from the start of the program to its end.
///
/// While the console uses it, the kernel neither echoes nor edits, so that type-ahead stays invisible until its prompt
/// appears. Output modes are never changed: a newline still returns the cursor to the first column.
pub(super) struct Tty {
    input: OwnedFd,
    output: OwnedFd,
    saved: Termios,
    utf8: Mutex<Utf8Decoder>,
    phase: Mutex<TtyPhase>,
    continued: Arc<AtomicBool>,
    /// Set from the arrival of a SIGINT until the signal thread has handled it.
    sigint_pending: Arc<AtomicBool>,
    interrupted: AtomicBool,
    lost: AtomicBool,
}

/// The program's current phase, which decides what Ctrl-C does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum TtyPhase {
    /// No prompt has been shown yet. Ctrl-C ends the program.
    Starting,
    /// A prompt is waiting for input. Ctrl-C is read as a byte, and discards the line.
    Prompting,
    /// A command is running. Ctrl-C interrupts it.
    Running,
    /// A child process, such as a pager, is using the terminal. Ctrl-C is meant for the child.
    Delegated,
    /// The terminal has been returned to the shell permanently.
    Closed,
}

impl Tty {
    /// Takes over standard input and output. From now on the kernel echoes nothing.
    pub(super) fn open() -> io::Result<Self> {
        // Duplicate the descriptors, because the line editor temporarily replaces descriptor 0.
        let input = io::stdin().as_fd().try_clone_to_owned()?;
        let output = io::stdout().as_fd().try_clone_to_owned()?;
        let saved = tcgetattr(&input)?;
        let continued = Arc::default();
        signal_hook::flag::register(SIGCONT, Arc::clone(&continued))?;
        let tty = Self {
            input,
            output,
            saved,
            utf8: Mutex::default(),
            phase: Mutex::new(TtyPhase::Starting),
            continued,
            sigint_pending: Arc::default(),
            interrupted: AtomicBool::new(false),
            lost: AtomicBool::new(false),
        };
        tty.set(&tty.mode(TtyPhase::Starting))?;
        Ok(tty)
    }

    /// Switches to the terminal modes of `phase`. This has no effect once the terminal is closed.
    pub(super) fn enter(&self, phase: TtyPhase) {
        let mut current = self.lock();
        if *current == TtyPhase::Closed {
            return;
        }
        *current = phase;
        if self.set(&self.mode(phase)).is_err() {
            self.lost.store(true, Ordering::SeqCst);
        }
    }

    pub(super) fn phase(&self) -> TtyPhase {
        *self.lock()
    }

    /// Restores the shell's modes permanently.
    pub(super) fn close(&self) {
        let mut current = self.lock();
        *current = TtyPhase::Closed;
        self.restore();
    }

    /// Restores the shell's modes until the next call of [`enter`](Self::enter).
    pub(super) fn restore(&self) {
        if !self.is_in_background() {
            // This fails only if the terminal is gone, and then there is nothing to restore.
            let _ = self.set(&self.saved);
        }
    }

    /// Returns whether another process group is in the foreground. The shell has then set its own modes, and changing
    /// them from the background would stop this process with SIGTTOU just as it is about to exit.
    fn is_in_background(&self) -> bool {
        tcgetpgrp(&self.input).is_ok_and(|foreground| foreground != getpgrp())
    }

    /// Runs a child process on the terminal with the shell's modes, in the middle of a command.
    pub(super) fn delegate<T>(&self, run: impl FnOnce() -> T) -> T {
        self.enter(TtyPhase::Delegated);
        let result = run();
        // Let the signal thread catch up. Under load, a Ctrl-C meant for the child could otherwise interrupt the next
        // command.
        wait_until(|| !self.sigint_pending.load(Ordering::SeqCst));
        self.enter(TtyPhase::Running);
        result
    }

    /// Returns the flag that the SIGINT handler sets, and that the signal thread clears.
    pub(super) fn sigint_pending(&self) -> &Arc<AtomicBool> {
        &self.sigint_pending
    }

    /// Handles Ctrl-Z: stops the whole job, as the kernel would, and returns when the shell continues it.
    pub(super) fn suspend(&self) {
        // The shell's prompt needs the shell's modes, so restore them first.
        self.restore();
        self.continued.store(false, Ordering::SeqCst);
        if kill_current_process_group(Signal::TSTP).is_ok() {
            // The signal may go to another thread, while this one briefly keeps running. Modes set in that interval
            // would end up applying to the shell, so wait for SIGCONT. The wait is bounded because an orphaned process
            // group is never stopped.
            wait_until(|| self.continued.load(Ordering::SeqCst));
            self.await_foreground();
        }
        self.enter(TtyPhase::Prompting);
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

    /// Returns whether [`interrupt`](Self::interrupt) has been called, and resets the flag.
    pub(super) fn take_interrupt(&self) -> bool {
        self.interrupted.swap(false, Ordering::SeqCst)
    }

    /// Waits for input and appends the bytes of complete characters. Returns `false` if the terminal has hung up.
    pub(super) fn read(&self, into: &mut VecDeque<u8>) -> bool {
        let mut bytes = Zeroizing::new([0; CHUNK]);
        loop {
            match rustix::io::read(&self.input, bytes.as_mut_slice()) {
                Ok(0) => return false,
                Ok(count) => {
                    let mut utf8 = self.utf8.lock().unwrap_or_else(PoisonError::into_inner);
                    into.extend(utf8.decode(bytes.get(..count).unwrap_or_default()).as_bytes());
                    return true;
                }
                Err(Errno::INTR) => {}
                Err(Errno::AGAIN) => self.wait_for(&self.input, PollFlags::IN),
                Err(_) => return false,
            }
        }
    }

    /// Returns whether input arrives within `timeout`.
    pub(super) fn has_input(&self, timeout: Duration) -> bool {
        let timeout = Timespec::try_from(timeout).ok();
        let mut input = [PollFd::new(&self.input, PollFlags::IN)];
        // EINTR counts as no input.
        poll(&mut input, timeout.as_ref()).is_ok_and(|ready| ready > 0)
    }

    /// Writes the whole text. After a failed write, the terminal counts as lost.
    pub(super) fn write(&self, text: &str) {
        let mut rest = text.as_bytes();
        while !rest.is_empty() && !self.is_lost() {
            match rustix::io::write(&self.output, rest) {
                Ok(count) => rest = rest.get(count..).unwrap_or_default(),
                Err(Errno::INTR) => {}
                // O_NONBLOCK belongs to the open file description, so any process that shares the terminal may have set
                // it.
                Err(Errno::AGAIN) => self.wait_for(&self.output, PollFlags::OUT),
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

    fn wait_for(&self, end: &OwnedFd, flags: PollFlags) {
        // Any error recurs in the next read or write.
        let _ = poll(&mut [PollFd::new(end, flags)], None);
    }

    /// Sets the modes with `Now` rather than `Flush`, which would discard type-ahead.
    fn set(&self, mode: &Termios) -> rustix::io::Result<()> {
        loop {
            match tcsetattr(&self.input, OptionalActions::Now, mode) {
                Err(Errno::INTR) => {}
                result => return result,
            }
        }
    }

    fn mode(&self, phase: TtyPhase) -> Termios {
        match phase {
            TtyPhase::Starting | TtyPhase::Running => interruptible(self.raw()),
            TtyPhase::Prompting => uninterruptible(self.raw()),
            TtyPhase::Delegated => without_suspend(self.saved.clone()),
            TtyPhase::Closed => self.saved.clone(),
        }
    }

    /// Returns the modes for raw input: no echo, no line buffering, and no translation of CR and LF.
    fn raw(&self) -> Termios {
        let mut mode = self.saved.clone();
        // IEXTEN and IXON are cleared too, because the line editor binds Ctrl-V, Ctrl-S and Ctrl-Q.
        mode.local_modes -= LocalModes::ICANON | LocalModes::ECHO | LocalModes::ECHONL | LocalModes::IEXTEN;
        mode.input_modes -= InputModes::ICRNL | InputModes::INLCR | InputModes::IGNCR | InputModes::IXON;
        mode.input_modes -= InputModes::BRKINT | InputModes::INPCK | InputModes::ISTRIP;
        mode.special_codes[SpecialCodeIndex::VMIN] = 1;
        mode.special_codes[SpecialCodeIndex::VTIME] = 0;
        mode
    }

    fn lock(&self) -> MutexGuard<'_, TtyPhase> {
        self.phase.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Makes Ctrl-C the only key that raises a signal. Ctrl-Z stays queued until the next prompt, where [`Tty::suspend`]
/// handles it.
fn interruptible(mut mode: Termios) -> Termios {
    mode.local_modes |= LocalModes::ISIG;
    mode.special_codes[SpecialCodeIndex::VSUSP] = DISABLED;
    mode.special_codes[SpecialCodeIndex::VQUIT] = DISABLED;
    mode
}

/// Disables Ctrl-Z, which might stop only one of this process and its pager.
fn without_suspend(mut mode: Termios) -> Termios {
    mode.special_codes[SpecialCodeIndex::VSUSP] = DISABLED;
    mode
}

/// Disables all signal keys. rustyline binds these codes as keys even when they are disabled (NUL), so they are set to
/// their usual values.
fn uninterruptible(mut mode: Termios) -> Termios {
    mode.local_modes -= LocalModes::ISIG;
    mode.special_codes[SpecialCodeIndex::VINTR] = 3;
    mode.special_codes[SpecialCodeIndex::VEOF] = 4;
    mode.special_codes[SpecialCodeIndex::VSUSP] = 26;
    mode.special_codes[SpecialCodeIndex::VQUIT] = 28;
    mode
}

/// Pops the first byte and zeroes its slot in the queue, because it may be part of a password.
pub(super) fn pop_and_zeroize(bytes: &mut VecDeque<u8>) -> Option<u8> {
    let first = mem::take(bytes.front_mut()?);
    bytes.pop_front();
    Some(first)
}

/// The size of one read, in bytes.
pub(super) const CHUNK: usize = 4096;

/// `_POSIX_VDISABLE` on Linux.
const DISABLED: u8 = 0;

/// Waits up to two seconds for a signal to take effect.
fn wait_until(is_done: impl Fn() -> bool) {
    for _ in 0..2_000 {
        if is_done() {
            return;
        }
        thread::sleep(Duration::from_millis(1));
    }
}
