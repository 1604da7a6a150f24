//! The program's one listener for signals, which passes each signal except SIGCONT to the current handler.
//!
//! A script, a run of `check` and a terminal react differently to a signal, and with `--prompt` one of them follows
//! another. Only the handler changes then, so every signal is handled exactly once, whenever it arrives.

use std::os::unix::net::UnixStream;
use std::sync::{Mutex, PoisonError};
use std::{io, thread};

use rustix::event::{PollFd, PollFlags, poll};
use rustix::io::retry_on_intr;
use signal_hook::consts::{SIGCONT, SIGHUP, SIGINT, SIGQUIT, SIGTERM};
use signal_hook::iterator::backend::SignalDelivery;
use signal_hook::iterator::exfiltrator::WithRawSiginfo;

use super::no_echo;

/// The signals with which a user or another program asks this program to end.
pub(crate) const ENDING_SIGNALS: [i32; 4] = [SIGHUP, SIGINT, SIGQUIT, SIGTERM];

/// The sender of a signal: the kernel, for Ctrl-C at the keyboard, or another process.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Sender {
    Keyboard,
    Process,
}

struct Listener {
    delivery: SignalDelivery<UnixStream, WithRawSiginfo>,
    handler: Box<dyn FnMut(i32, Sender) + Send>,
}

/// The lock is held while the handler runs, so a handler that is ending the program cannot be replaced.
static LISTENER: Mutex<Option<Listener>> = Mutex::new(None);

/// Listens for `signals`, besides those of earlier calls, and passes all of them to `handler` from now on.
pub(crate) fn set_signal_handler(
    signals: &[i32],
    handler: impl FnMut(i32, Sender) + Send + 'static,
) -> io::Result<()> {
    let mut current = LISTENER.lock().unwrap_or_else(PoisonError::into_inner);
    let delivery = current.take().map_or_else(start_thread, |listener| Ok(listener.delivery))?;
    let listener = current.insert(Listener { delivery, handler: Box::new(handler) });
    signals.iter().try_for_each(|signal| listener.delivery.handle().add_signal(*signal))
}

fn start_thread() -> io::Result<SignalDelivery<UnixStream, WithRawSiginfo>> {
    let (reader, writer) = UnixStream::pair()?;
    let delivery = SignalDelivery::with_pipe(reader.try_clone()?, writer, WithRawSiginfo, [SIGCONT])?;
    thread::Builder::new().name("signals".to_owned()).spawn(move || {
        while retry_on_intr(|| poll(&mut [PollFd::new(&reader, PollFlags::IN)], None)).is_ok() {
            handle_pending_signals();
        }
    })?;
    Ok(delivery)
}

/// Returns once all signals that have arrived are handled. The signal thread may be late on a busy machine, so call
/// this before a change of state that gives a signal another meaning.
pub(super) fn handle_pending_signals() {
    let mut current = LISTENER.lock().unwrap_or_else(PoisonError::into_inner);
    let Some(listener) = current.as_mut() else { return };
    for signal in listener.delivery.pending() {
        // Signals from the kernel have a positive `si_code`; those from `kill` do not.
        let sender = if signal.si_code > 0 { Sender::Keyboard } else { Sender::Process };
        match signal.si_signo {
            SIGCONT => no_echo::hide_once_in_foreground(),
            number => (listener.handler)(number, sender),
        }
    }
}
