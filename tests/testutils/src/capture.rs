//! Collects what a program writes to a pipe.

use std::fs::File;
use std::io::Read;
use std::os::fd::OwnedFd;
use std::sync::{Arc, Mutex};
use std::thread::{self, JoinHandle};

use rustix::event::{PollFd, PollFlags, poll};
use rustix::io::{ioctl_fionread, retry_on_intr};

use crate::wait::lag;

/// An output stream of a program. A background thread empties the pipe, so that the program never blocks on it.
pub(crate) struct Capture {
    stream: Arc<Stream>,
    collector: Option<JoinHandle<()>>,
}

struct Stream {
    pipe: File,
    bytes: Mutex<Vec<u8>>,
}

impl Capture {
    pub(crate) fn collect(pipe: impl Into<OwnedFd>) -> Self {
        let stream = Arc::new(Stream { pipe: File::from(pipe.into()), bytes: Mutex::default() });
        let shared = Arc::clone(&stream);
        let collector = thread::spawn(move || {
            while !shared.next_event().contains(PollFlags::HUP) {
                shared.drain();
                thread::sleep(lag());
            }
        });
        Self { stream, collector: Some(collector) }
    }

    /// Returns all that the program has written so far, even if the background thread has fallen behind.
    pub(crate) fn contents(&self) -> String {
        self.stream.drain();
        String::from_utf8_lossy(&self.stream.bytes.lock().unwrap()).into_owned()
    }

    /// Returns whether the program and its children have closed the pipe.
    pub(crate) fn is_closed(&self) -> bool {
        self.collector.as_ref().is_none_or(JoinHandle::is_finished)
    }

    /// Waits until the pipe is closed, and returns all that was written to it.
    pub(crate) fn finish(&mut self) -> String {
        if let Some(collector) = self.collector.take() {
            collector.join().unwrap();
        }
        self.contents()
    }
}

impl Stream {
    /// Waits until the pipe has data, or has lost its last writer.
    fn next_event(&self) -> PollFlags {
        let mut polled = [PollFd::new(&self.pipe, PollFlags::IN)];
        retry_on_intr(|| poll(&mut polled, None)).unwrap();
        polled[0].revents()
    }

    /// Moves the contents of the pipe to `bytes`. The lock is held meanwhile, so another thread finds each byte in one
    /// of those two places.
    fn drain(&self) {
        let mut bytes = self.bytes.lock().unwrap();
        let available = ioctl_fionread(&self.pipe).unwrap();
        (&self.pipe).take(available).read_to_end(&mut bytes).unwrap();
    }
}
