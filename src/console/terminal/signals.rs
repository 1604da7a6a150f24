//! Signal and panic handling, which restores the terminal's modes however the program ends.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::{io, panic, thread};

use signal_hook::consts::{SIGHUP, SIGINT, SIGQUIT, SIGTERM};
use signal_hook::flag;
use signal_hook::iterator::SignalsInfo;
use signal_hook::iterator::exfiltrator::WithRawSiginfo;

use crate::console::signals::{before_exit_by_signal, leave_signals_to_terminal};
use crate::console::tty::Tty;
use crate::console::tty_modes::TtyPhase;
use client::interrupt::Interrupt;

/// Starts the signal thread. Once the terminal is closed, signals terminate the program as usual.
pub(super) fn watch(tty: &Arc<Tty>, interrupt: Interrupt) -> io::Result<()> {
    restore_on_panic(Arc::clone(tty));
    // The flag shows that a SIGINT has arrived, until the thread below has handled it. Register the flag first, so that
    // it is set before that thread sees the signal.
    flag::register(SIGINT, Arc::clone(tty.sigint_pending()))?;
    let mut signals = SignalsInfo::<WithRawSiginfo>::new([SIGINT, SIGTERM, SIGHUP, SIGQUIT])?;
    // A script's signal thread may have received a signal just before this terminal was opened. If that thread ends
    // the program, it must restore the terminal's modes, too.
    let closing_tty = Arc::clone(tty);
    before_exit_by_signal(move || closing_tty.close());
    leave_signals_to_terminal();

    let tty = Arc::clone(tty);
    thread::Builder::new().name("signals".to_owned()).spawn(move || {
        for signal in signals.forever() {
            // Signals from the kernel have a positive `si_code`; those from `kill` do not.
            let sender = if signal.si_code > 0 { Sender::Keyboard } else { Sender::Process };
            handle_signal(signal.si_signo, sender, &tty, &interrupt);
            if signal.si_signo == SIGINT {
                tty.sigint_pending().store(false, Ordering::SeqCst);
            }
        }
    })?;
    Ok(())
}

/// Restores the terminal's modes, and terminates the program with the signal's default action.
pub(super) fn exit_by_signal(signal: i32, tty: &Tty) {
    tty.close();
    crate::console::signals::exit_by_signal(signal);
}

/// The sender of a signal: the kernel, for Ctrl-C at the keyboard, or another process.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Sender {
    Keyboard,
    Process,
}

fn handle_signal(signal: i32, sender: Sender, tty: &Tty, interrupt: &Interrupt) {
    match (signal, tty.phase(), sender) {
        // A child process, such as a pager, is using the terminal, and the key is meant for that child.
        (SIGINT | SIGQUIT, TtyPhase::Delegated, Sender::Keyboard) => {}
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
