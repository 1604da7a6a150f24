//! Turns off the echo of a terminal on standard input, for sessions whose output is redirected.

use std::sync::Mutex;
use std::time::Duration;
use std::{io, thread};

use rustix::process::getpgrp;
use rustix::termios::{LocalModes, OptionalActions, Termios, tcgetattr, tcgetpgrp, tcsetattr};

/// A guard that keeps echo off until it is dropped or [`restore`] is called.
pub(super) struct NoEcho;

/// The terminal modes to restore. They are static because the signal thread restores them before it ends the program.
static SAVED: Mutex<Option<Termios>> = Mutex::new(None);

/// How often a job in the background looks whether it has the terminal again.
const POLL_INTERVAL: Duration = Duration::from_millis(10);

impl NoEcho {
    pub(super) fn on_stdin() -> Self {
        if let Ok(modes) = tcgetattr(io::stdin())
            && let Ok(mut saved) = SAVED.lock()
        {
            turn_echo_off(saved.insert(modes));
        }
        Self
    }
}

impl Drop for NoEcho {
    fn drop(&mut self) {
        restore();
    }
}

/// Turns echo off again if a password prompt is open. Call this on SIGCONT, because a shell turns echo on when Ctrl-Z
/// stops the program.
pub(super) fn hide_after_continuing() {
    // After `bg`, the job continues in the background, where it must not set the modes. No signal announces a later
    // `fg`, so a thread polls until the job is in the foreground.
    let _ = thread::Builder::new().spawn(|| {
        while let Ok(saved) = SAVED.lock()
            && let Some(modes) = &*saved
        {
            if !is_in_background() {
                return turn_echo_off(modes);
            }
            drop(saved);
            thread::sleep(POLL_INTERVAL);
        }
    });
}

/// Turns echo back on if [`NoEcho`] has turned it off.
pub(super) fn restore() {
    // In the background, the modes belong to the shell. Setting them there would also stop this process with SIGTTOU,
    // just when `kill` is meant to end it.
    if let Some(modes) = SAVED.lock().ok().and_then(|mut saved| saved.take())
        && !is_in_background()
    {
        // This fails only if the terminal is gone, and then there is nothing to restore.
        let _ = tcsetattr(io::stdin(), OptionalActions::Now, &modes);
    }
}

fn turn_echo_off(modes: &Termios) {
    let mut hidden = modes.clone();
    hidden.local_modes -= LocalModes::ECHO;
    // `Now` rather than `Flush`, which would drop an answer that was typed ahead.
    let _ = tcsetattr(io::stdin(), OptionalActions::Now, &hidden);
}

fn is_in_background() -> bool {
    tcgetpgrp(io::stdin()).is_ok_and(|foreground| foreground != getpgrp())
}
