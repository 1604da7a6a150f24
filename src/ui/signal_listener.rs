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

/// The signals of Ctrl-C and `Ctrl-\`.
pub(crate) const KEYBOARD_SIGNALS: [i32; 2] = [SIGINT, SIGQUIT];

/// The sender of a signal: the kernel, for Ctrl-C at the keyboard, or another process.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Sender {
    Keyboard,
    Process,
}

impl Sender {
    /// Returns the sender that a signal's `si_code` names, or `None` outside Linux: macOS gives every signal the code
    /// 0.
    pub(crate) fn named_by(si_code: i32) -> Option<Self> {
        // Signals from the kernel have a positive code; those from `kill` do not.
        let sender = if si_code > 0 { Self::Keyboard } else { Self::Process };
        cfg!(target_os = "linux").then_some(sender)
    }

    /// Returns the sender that the console assumes. If the system names none, a signal that a key can raise counts as
    /// the keyboard's, so that Ctrl-C never ends a session by mistake.
    fn assumed(signal: i32, named: Option<Self>) -> Self {
        named.unwrap_or(if KEYBOARD_SIGNALS.contains(&signal) { Self::Keyboard } else { Self::Process })
    }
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
        let sender = Sender::assumed(signal.si_signo, Sender::named_by(signal.si_code));
        match signal.si_signo {
            SIGCONT => no_echo::hide_once_in_foreground(),
            number => (listener.handler)(number, sender),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{SIGINT, SIGQUIT, SIGTERM, Sender};

    #[test]
    fn a_signal_without_a_sender_is_the_keyboards_if_a_key_can_raise_it() {
        assert!(Sender::assumed(SIGINT, None) == Sender::Keyboard);
        assert!(Sender::assumed(SIGQUIT, None) == Sender::Keyboard);
        assert!(Sender::assumed(SIGTERM, None) == Sender::Process);
        assert!(Sender::assumed(SIGINT, Some(Sender::Process)) == Sender::Process);
    }
}
