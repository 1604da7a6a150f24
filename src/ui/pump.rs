//! Forwards terminal input to the line editor, one byte per packet.
//!
//! rustyline reads all available input into its own buffer, where anything after the end of the line is out of our
//! reach. From a packet socket it gets one byte per read, so the unread bytes can be recovered in order and no
//! type-ahead is lost.

use std::collections::VecDeque;
use std::io::{self, PipeReader, PipeWriter};
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::{self, JoinHandle};

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::io::Errno;
use rustix::net::{RecvFlags, SendFlags, recv, send};

use super::tty::{Tty, pop_and_zeroize};

/// A handle to the forwarding thread, which runs until it is stopped or the terminal hangs up.
pub(super) struct Pump {
    receiver: OwnedFd,
    /// Closing this end of a pipe stops the thread.
    stop: PipeWriter,
    /// Set once Ctrl-C or `Ctrl-\` has been forwarded.
    interrupted: Arc<AtomicBool>,
    forwarder: JoinHandle<VecDeque<u8>>,
}

impl Pump {
    /// Starts forwarding the bytes in `typed_ahead`, followed by the terminal's input.
    pub(super) fn start(tty: &Arc<Tty>, typed_ahead: VecDeque<u8>) -> io::Result<Self> {
        let (receiver, sender) = packet_sockets()?;
        let (stopped, stop) = io::pipe()?;
        let interrupted = Arc::new(AtomicBool::new(false));
        let forwarder = Forwarder {
            tty: Arc::clone(tty),
            sender,
            stopped,
            queue: typed_ahead,
            interrupted: Arc::clone(&interrupted),
        };
        let forwarder = thread::Builder::new().name("pump".to_owned()).spawn(move || forwarder.run())?;
        Ok(Self { receiver, stop, interrupted, forwarder })
    }

    /// Returns the socket that the editor reads from.
    pub(super) fn receiver(&self) -> BorrowedFd<'_> {
        self.receiver.as_fd()
    }

    /// Stops forwarding. Returns whether Ctrl-C or `Ctrl-\` was forwarded, and the bytes that the editor has not read.
    pub(super) fn stop(self) -> (bool, VecDeque<u8>) {
        // The thread polls the other end of this pipe.
        drop(self.stop);
        let unsent = self.forwarder.join().unwrap_or_default();
        let mut unread = drain(&self.receiver);
        unread.extend(unsent);
        (self.interrupted.load(Ordering::SeqCst), unread)
    }
}

#[cfg(target_os = "linux")]
fn packet_sockets() -> io::Result<(OwnedFd, OwnedFd)> {
    use rustix::net::{AddressFamily, SocketFlags, SocketType, socketpair};
    Ok(socketpair(AddressFamily::UNIX, SocketType::SEQPACKET, SocketFlags::CLOEXEC, None)?)
}

/// Creates a pair of datagram sockets, because macOS has no `SEQPACKET`. Unlike Linux, macOS wakes the reader of a
/// datagram socket when its peer closes.
#[cfg(not(target_os = "linux"))]
fn packet_sockets() -> io::Result<(OwnedFd, OwnedFd)> {
    std::os::unix::net::UnixDatagram::pair().map(|(receiver, sender)| (receiver.into(), sender.into()))
}

/// Drains the packets that the editor has not read, without blocking.
fn drain(receiver: &OwnedFd) -> VecDeque<u8> {
    let mut unread = VecDeque::new();
    let mut byte = [0];
    while let Ok((1.., _)) = recv(receiver, &mut byte, RecvFlags::DONTWAIT) {
        unread.extend(byte);
    }
    unread
}

/// The state of the forwarding thread.
struct Forwarder {
    tty: Arc<Tty>,
    sender: OwnedFd,
    /// Becomes readable when the [`Pump`] closes the other end.
    stopped: PipeReader,
    /// The bytes that are still to be sent.
    queue: VecDeque<u8>,
    interrupted: Arc<AtomicBool>,
}

/// The next step of a [`Forwarder`].
enum NextStep {
    Stop,
    Forward,
    Read,
}

/// How long to wait for room in the socket before trying to send anyway. On macOS 14, reading from a datagram socket
/// does not wake its sender, so the wait would never end.
const RETRY_DELAY: Timespec = Timespec { tv_sec: 0, tv_nsec: 5_000_000 };

impl NextStep {
    /// Waits until this step can be tried, and returns it. Returns `Stop` instead if `stopped` is readable.
    fn wait(self, terminal: BorrowedFd<'_>, sender: BorrowedFd<'_>, stopped: &PipeReader) -> Self {
        let (fd, flags, timeout) = match self {
            Self::Stop => return self,
            Self::Read => (terminal, PollFlags::IN, None),
            Self::Forward => (sender, PollFlags::OUT, Some(&RETRY_DELAY)),
        };
        let mut fds = [PollFd::new(stopped, PollFlags::IN), PollFd::from_borrowed_fd(fd, flags)];
        while let Err(Errno::INTR) = poll(&mut fds, timeout) {}
        let [stopped, _] = &fds;
        if stopped.revents().is_empty() { self } else { Self::Stop }
    }
}

impl Forwarder {
    /// Forwards input until stopped, and returns the bytes not yet sent. Returning closes the socket, which the editor
    /// sees as the end of input.
    fn run(mut self) -> VecDeque<u8> {
        loop {
            let continues = match self.wait() {
                NextStep::Stop => false,
                NextStep::Forward => self.forward(),
                NextStep::Read => self.read(),
            };
            if !continues {
                return self.queue;
            }
        }
    }

    /// Waits for the next step. More input is read only once the queue is empty; until then the kernel buffers it.
    fn wait(&self) -> NextStep {
        let next = if self.queue.is_empty() { NextStep::Read } else { NextStep::Forward };
        next.wait(self.tty.input(), self.sender.as_fd(), &self.stopped)
    }

    /// Tries to send the first byte of the queue. Returns `false` if the socket has failed.
    fn forward(&mut self) -> bool {
        let Some(&byte) = self.queue.front() else { return true };
        // Set the flag before sending, because the editor may react at once.
        if matches!(byte, CTRL_C | CTRL_BACKSLASH) {
            self.interrupted.store(true, Ordering::SeqCst);
        }
        match send(&self.sender, &[byte], SendFlags::DONTWAIT) {
            Ok(_) => {
                pop_and_zeroize(&mut self.queue);
                true
            }
            Err(Errno::INTR | Errno::AGAIN | Errno::NOBUFS) => true,
            Err(_) => false,
        }
    }

    /// Reads the terminal's input into the queue. Returns `false` if the terminal has hung up.
    fn read(&mut self) -> bool {
        let is_open = self.tty.read(&mut self.queue);
        if self.queue.contains(&CTRL_Z) {
            // The byte is still forwarded, because it makes the editor repaint.
            self.tty.suspend();
        }
        is_open
    }
}

const CTRL_C: u8 = 3;
const CTRL_Z: u8 = 26;
const CTRL_BACKSLASH: u8 = 28;

#[cfg(test)]
mod tests {
    use std::os::fd::AsFd;
    use std::time::Duration;
    use std::{io, thread};

    use super::{NextStep, SendFlags, packet_sockets, send};

    #[test]
    fn queued_bytes_are_tried_again_although_the_socket_never_reports_room() {
        let (receiver, sender) = packet_sockets().unwrap();
        while send(&sender, b"x", SendFlags::DONTWAIT).is_ok() {}
        let (stopped, stop) = io::pipe().unwrap();
        // This ends a wait that has no timeout, and so fails the test.
        thread::spawn(move || {
            thread::sleep(Duration::from_secs(60));
            drop(stop);
        });

        let step = NextStep::Forward.wait(receiver.as_fd(), sender.as_fd(), &stopped);

        assert!(matches!(step, NextStep::Forward));
    }
}
