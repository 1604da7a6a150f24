//! Turns off the echo of a terminal on standard input while no [`Terminal`](super::Terminal) holds it: at a script's
//! password prompt, and while `--prompt` has not yet shown its prompt.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use std::{io, thread};

use nix::sys::signal::{SIGTSTP, SIGTTOU, SigSet, SigmaskHow, raise};
use rustix::process::getpgrp;
use rustix::termios::{LocalModes, OptionalActions, Termios, tcgetattr, tcgetpgrp, tcsetattr};

/// A guard that keeps echo off. Echo returns when the last guard is dropped, or [`restore`] is called. After
/// [`hand_over`], the existing guards have no effect.
pub(crate) struct NoEcho(());

struct Echo {
    guards: usize,
    /// The terminal modes to restore, if this module has changed them.
    saved: Option<Termios>,
}

/// The state is static because the signal thread restores the modes before it ends the program.
static ECHO: Mutex<Echo> = Mutex::new(Echo { guards: 0, saved: None });

/// How often a job in the background looks whether it has the terminal again.
const POLL_INTERVAL: Duration = Duration::from_millis(10);

impl NoEcho {
    /// Turns echo off for a prompt. That stops a background job until it is in the foreground.
    pub(super) fn on_stdin() -> Self {
        let mut echo = lock();
        echo.guards += 1;
        echo.hide();
        Self(())
    }

    /// Turns echo off whenever this job runs in the foreground, and never stops a background job. Call this before the
    /// program starts a thread, because only later threads inherit the blocking of SIGTSTP. This also sets a signal
    /// handler that restores echo and ends the program; a script, `check` or a terminal later replaces that handler.
    pub(crate) fn in_foreground() -> io::Result<Self> {
        // If Ctrl-Z stops a job whose echo is off, some shells, such as dash, leave echo off. So all threads block
        // SIGTSTP, and one thread waits for that signal and restores echo before the program stops. A signal handler
        // would not do, because it would replace the default action for good.
        let ctrl_z = SigSet::from(SIGTSTP);
        ctrl_z.thread_block()?;
        thread::Builder::new().spawn(move || while ctrl_z.wait().and_then(|_| suspend()).is_ok() {})?;
        super::set_signal_handler(&super::not_ignored(&super::ENDING_SIGNALS), |signal, _| {
            super::exit_by_signal(signal);
        })?;

        lock().guards += 1;
        if !try_to_hide() {
            hide_once_in_foreground();
        }
        Ok(Self(()))
    }
}

impl Drop for NoEcho {
    fn drop(&mut self) {
        let mut echo = lock();
        echo.guards = echo.guards.saturating_sub(1);
        if echo.guards == 0 {
            echo.show();
        }
    }
}

/// Stops the program as Ctrl-Z does, with echo on until the program continues.
fn suspend() -> nix::Result<()> {
    // SIGTSTP is blocked, so it stays pending until it is unblocked below. Raise it before restoring the modes: if `fg`
    // comes meanwhile, its SIGCONT discards the pending signal, and the program does not stop after that `fg`.
    raise(SIGTSTP)?;
    let mut echo = lock();
    // If a shell script runs this program, that script has stopped already, and the job may be in the background.
    echo.show_even_in_background();
    // The program stops in this call, which returns when the job is continued.
    SigSet::from(SIGTSTP).thread_unblock()?;

    SigSet::from(SIGTSTP).thread_block()?;
    // Without job control, the kernel has ignored the signal, and sends no SIGCONT.
    hide_once_in_foreground();
    Ok(())
}

/// Turns echo off if a guard still exists once this job is in the foreground. Call this on SIGCONT, because echo was on
/// while the job was stopped.
pub(super) fn hide_once_in_foreground() {
    // No signal announces the `fg` of a running job, so a thread polls.
    let _ = thread::Builder::new().spawn(|| {
        while !try_to_hide() {
            thread::sleep(POLL_INTERVAL);
        }
    });
}

/// Turns echo off if a guard exists. Returns `false` if that must wait, because another program is using the terminal.
fn try_to_hide() -> bool {
    let mut echo = lock();
    echo.guards == 0 || (!is_in_background() && echo.hide())
}

/// Ends the effect of all guards, and turns echo back on. Call this before a signal ends the program.
pub(super) fn restore() {
    let mut echo = lock();
    echo.guards = 0;
    // If a shell script runs this program, the signal may have ended that script first. The user's shell has then taken
    // the terminal back, with echo still off.
    echo.show_even_in_background();
}

/// Call this when a `Terminal` takes over. Ends the effect of all guards, and unblocks SIGTSTP in this thread, but
/// leaves echo off. If this module has changed the modes, returns the original modes, which the caller must restore.
pub(super) fn hand_over() -> Option<Termios> {
    // A child process, such as a pager, would inherit the blocked signal.
    let _ = SigSet::from(SIGTSTP).thread_unblock();
    let mut echo = lock();
    echo.guards = 0;
    echo.saved.take()
}

impl Echo {
    /// Turns echo off. Returns `false` if the modes are unreadable, or another program has turned echo off.
    fn hide(&mut self) -> bool {
        let Ok(current) = tcgetattr(io::stdin()) else { return false };
        // If echo is already off while this job is in the foreground, another program may be asking for a passphrase,
        // as with `-f <(gpg …)`. Do not save that program's modes, because restoring them would leave echo off.
        if self.saved.is_none() && !current.local_modes.contains(LocalModes::ECHO) && !is_in_background() {
            return false;
        }
        let mut hidden = self.saved.get_or_insert(current).clone();
        hidden.local_modes -= LocalModes::ECHO;
        set_modes(&hidden);
        true
    }

    fn show(&mut self) {
        // In the background, the modes belong to the shell, and setting them would stop this process with SIGTTOU.
        if let Some(modes) = self.saved.take_if(|_| !is_in_background()) {
            set_modes(&modes);
        }
    }

    /// Turns echo back on, unless the shell has set its own modes since it took the terminal back.
    fn show_even_in_background(&mut self) {
        let Some(saved) = self.saved.take() else { return };
        let hidden = saved.local_modes - LocalModes::ECHO;
        let is_unchanged = tcgetattr(io::stdin()).is_ok_and(|current| current.local_modes == hidden);
        // The kernel lets a background job set the modes if SIGTTOU is blocked.
        if (is_unchanged || !is_in_background())
            && let Ok(earlier_mask) = SigSet::from(SIGTTOU).thread_swap_mask(SigmaskHow::SIG_BLOCK)
        {
            set_modes(&saved);
            let _ = earlier_mask.thread_set_mask();
        }
    }
}

fn set_modes(modes: &Termios) {
    // `Now` rather than `Flush`, which would drop an answer that was typed ahead. This fails only if the terminal is gone.
    let _ = tcsetattr(io::stdin(), OptionalActions::Now, modes);
}

fn lock() -> MutexGuard<'static, Echo> {
    ECHO.lock().unwrap_or_else(PoisonError::into_inner)
}

fn is_in_background() -> bool {
    tcgetpgrp(io::stdin()).is_ok_and(|foreground| foreground != getpgrp())
}
