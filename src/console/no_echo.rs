//! Turns off the echo of a terminal on standard input, for sessions whose output is redirected.

use std::io;
use std::sync::Mutex;

use rustix::termios::{LocalModes, OptionalActions, Termios, tcgetattr, tcsetattr};

/// A guard that keeps echo off until it is dropped or [`restore`] is called.
pub(super) struct NoEcho;

/// The terminal modes to restore. They are static because the signal thread restores them before it ends the program.
static SAVED: Mutex<Option<Termios>> = Mutex::new(None);

impl NoEcho {
    pub(super) fn on_stdin() -> Self {
        if let Ok(modes) = tcgetattr(io::stdin())
            && let Ok(mut saved) = SAVED.lock()
        {
            let mut hidden = modes.clone();
            hidden.local_modes -= LocalModes::ECHO;
            *saved = Some(modes);
            // `Now` rather than `Flush`, which would drop an answer that was typed ahead.
            let _ = tcsetattr(io::stdin(), OptionalActions::Now, &hidden);
        }
        Self
    }
}

impl Drop for NoEcho {
    fn drop(&mut self) {
        restore();
    }
}

/// Turns echo back on if [`NoEcho`] has turned it off.
pub(super) fn restore() {
    if let Some(modes) = SAVED.lock().ok().and_then(|mut saved| saved.take()) {
        // This fails only if the terminal is gone, and then there is nothing to restore.
        let _ = tcsetattr(io::stdin(), OptionalActions::Now, &modes);
    }
}
