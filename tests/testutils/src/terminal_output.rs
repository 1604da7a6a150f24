//! Collects what a program writes to its terminal.
//!
//! A slow command prints a *wait notice*: a status line after one second for a person, or a hint after two seconds for
//! a program. Any command can be slow on a busy machine, so the notices are removed unless a test asks for them.

use std::io::Read;
use std::sync::{Arc, Mutex};
use std::thread;

use crate::wait::lag;

/// The bytes that a test writes to the terminal after the program has exited. Once they have been collected, so has
/// all of the program's output.
pub(crate) const END_MARKER: &[u8] = b"\0end of output\0";

const ERASE_ROW: &str = "\r\x1b[K";

#[derive(Default)]
pub(crate) struct TerminalOutput {
    /// The output as tests see it.
    pub(crate) bytes: Vec<u8>,
    pub(crate) shows_wait_notices: bool,
    pub(crate) has_end_marker: bool,
    /// The unfinished last line, as it was written. A notice may arrive in pieces, so this line is filtered again
    /// whenever it grows.
    last_line: Vec<u8>,
    /// The offset of the last line in `bytes`.
    last_line_start: usize,
}

impl TerminalOutput {
    /// Starts a thread that collects the output until the terminal is closed.
    pub(crate) fn collect(mut reader: Box<dyn Read + Send>) -> Arc<Mutex<Self>> {
        let output = Arc::<Mutex<Self>>::default();
        let shared = Arc::clone(&output);
        thread::spawn(move || {
            let mut bytes = [0; 4096];
            while let Ok(count @ 1..) = reader.read(&mut bytes) {
                thread::sleep(lag());
                shared.lock().unwrap().append(&bytes[..count]);
            }
        });
        output
    }

    fn append(&mut self, written: &[u8]) {
        // A piece ends where a line or the marker may end.
        for piece in written.split_inclusive(|byte| matches!(byte, b'\n' | b'\0')) {
            self.last_line.extend_from_slice(piece);
            if self.last_line.ends_with(END_MARKER) {
                self.last_line.truncate(self.last_line.len() - END_MARKER.len());
                self.has_end_marker = true;
            }

            let line = String::from_utf8_lossy(&self.last_line);
            let line = if self.shows_wait_notices { line.into_owned() } else { without_wait_notices(&line) };
            self.bytes.truncate(self.last_line_start);
            self.bytes.extend_from_slice(line.as_bytes());

            if piece.ends_with(b"\n") {
                self.last_line.clear();
                self.last_line_start = self.bytes.len();
            }
        }
    }
}

/// Removes the notices from one line. A hint reaches to the end of the line. A status line stands between two
/// [`ERASE_ROW`] sequences, which are removed with it. The line editor writes that sequence too, and there it stays.
fn without_wait_notices(line: &str) -> String {
    // A person without line editing gets the hint without its prefix.
    let hint = line.split_once("hint: Waiting for ").or_else(|| line.split_once("Waiting for server "));
    let line = hint.map_or(line, |(before, _)| before);
    let mut parts = line.split(ERASE_ROW);
    let mut kept = parts.next().unwrap_or_default().to_owned();
    let mut follows_status = false;
    for part in parts {
        let is_status = part.starts_with("Waiting ");
        if !is_status {
            kept.push_str(if follows_status { "" } else { ERASE_ROW });
            kept.push_str(part);
        } else if let Some((_, echoed)) = part.rsplit_once(')')
            && echoed.starts_with(char::is_alphanumeric)
        {
            // A status ends like `server 1(127.0.1.2)`. A word behind it may be a password that was wrongly echoed.
            kept.push_str(echoed);
        }
        follows_status = is_status;
    }
    kept
}
