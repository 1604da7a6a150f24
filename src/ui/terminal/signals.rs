//! Signal and panic handling, which restores the terminal's modes however the program ends.

use std::sync::Arc;
use std::{io, panic};

use signal_hook::consts::{SIGINT, SIGQUIT};

use crate::ui::signal_listener::{ENDING_SIGNALS, Sender, set_signal_handler};
use crate::ui::signals::before_exit_by_signal;
use crate::ui::tty::Tty;
use crate::ui::tty_modes::TtyPhase;
use client::interrupt::Interrupt;

/// Sets the signal handler. Once the terminal is closed, signals terminate the program as usual.
pub(super) fn watch(tty: &Arc<Tty>, interrupt: Interrupt) -> io::Result<()> {
    restore_on_panic(Arc::clone(tty));
    // If something other than this handler ends the program, the terminal's modes must be restored, too.
    let closing_tty = Arc::clone(tty);
    before_exit_by_signal(move || closing_tty.close());

    let tty = Arc::clone(tty);
    set_signal_handler(&ENDING_SIGNALS, move |signal, sender| handle_signal(signal, sender, &tty, &interrupt))
}

/// Restores the terminal's modes, and terminates the program with the signal's default action.
pub(super) fn exit_by_signal(signal: i32, tty: &Tty) {
    tty.close();
    crate::ui::signals::exit_by_signal(signal);
}

fn handle_signal(signal: i32, sender: Sender, tty: &Tty, interrupt: &Interrupt) {
    match (signal, tty.phase(), sender) {
        // A child process, such as a pager, is using the terminal, and the key is meant for that child. As in
        // `system(3)`, the sender does not matter, because not every system names it.
        (SIGINT | SIGQUIT, TtyPhase::Delegated, _) => {}
        // A Ctrl-C pressed just as a command ends arrives at the next prompt, and must not end the program.
        (SIGINT, TtyPhase::Running, _) | (SIGINT, TtyPhase::Prompting, Sender::Keyboard) => {
            tty.interrupt();
            // When Ctrl-C is pressed, the kernel discards the queued input, including the sequence that ends a
            // bracketed paste. So stop waiting for that sequence. A signal from another process discards nothing.
            if sender == Sender::Keyboard {
                tty.end_paste();
            }
            interrupt.raise();
        }
        _ => exit_by_signal(signal, tty),
    }
}

/// Restores the modes on a panic, so that its message is readable. The terminal stays open, because a panic in another
/// thread need not end the program, and the next prompt sets its modes again.
fn restore_on_panic(tty: Arc<Tty>) {
    let previous_hook = panic::take_hook();
    panic::set_hook(Box::new(move |info| {
        if tty.phase() != TtyPhase::Closed {
            tty.restore();
        }
        previous_hook(info);
    }));
}
