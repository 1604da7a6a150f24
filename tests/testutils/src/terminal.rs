//! The real console on a real pseudo-terminal, driven as expect and pexpect drive it.

use std::fs;
use std::io::{Read, Write};
use std::num::NonZero;
use std::path::Path;
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::Duration;

use portable_pty::{Child, CommandBuilder, ExitStatus, MasterPty, PtyPair, PtySize, native_pty_system};
use rustix::process::{Pid, Signal, kill_process_group};
use rustix::termios::LocalModes;
use tempfile::TempDir;

use crate::environment::clean_variables;
use crate::process::{PROMPT, poll_for, program_path, quoted, send_signal, utf8};
use crate::wait::wait_for;

const ROWS: NonZero<u16> = NonZero::new(24).unwrap();
const COLUMNS: NonZero<u16> = NonZero::new(80).unwrap();

/// A running console. Each wait consumes its output up to the match.
pub struct Session {
    pty: PtyPair,
    child: Box<dyn Child + Send + Sync>,
    keyboard: Box<dyn Write + Send>,
    output: Arc<Mutex<Vec<u8>>>,
    cursor: usize,
    modes_before: String,
    /// The session's `XDG_STATE_HOME`, which holds the history files.
    state: TempDir,
}

impl Session {
    /// Starts a console on an xterm, and waits for its first prompt.
    #[track_caller]
    pub fn at_prompt() -> Self {
        let mut session = Self::start(&console(), "xterm-256color");
        session.wait_for(PROMPT);
        session
    }

    pub fn start(arguments: &[String], term: &str) -> Self {
        Self::start_with(arguments, &[("TERM", term)])
    }

    /// Starts a program with these environment variables.
    pub fn start_with(arguments: &[String], variables: &[(&str, &str)]) -> Self {
        let size = PtySize { rows: ROWS.get(), cols: COLUMNS.get(), pixel_width: 0, pixel_height: 0 };
        let pty = native_pty_system().openpty(size).unwrap();
        let modes_before = modes(pty.master.as_ref());
        let mut command = CommandBuilder::from_argv(arguments.iter().map(Into::into).collect());
        let state = tempfile::tempdir().unwrap();
        command.env_clear();
        clean_variables().for_each(|(name, value)| command.env(name, value));
        command.env("XDG_STATE_HOME", state.path());
        command.env("PS1", "shell$ ");
        variables.iter().for_each(|(name, value)| command.env(name, value));
        let child = pty.slave.spawn_command(command).unwrap();
        let keyboard = pty.master.take_writer().unwrap();
        let output = Arc::default();
        collect(pty.master.try_clone_reader().unwrap(), Arc::clone(&output));
        Self { pty, child, keyboard, output, cursor: 0, modes_before, state }
    }

    pub fn send(&mut self, keys: &str) {
        self.send_bytes(keys.as_bytes());
    }

    pub fn send_bytes(&mut self, keys: &[u8]) {
        self.keyboard.write_all(keys).unwrap();
        self.keyboard.flush().unwrap();
    }

    pub fn send_slowly(&mut self, keys: &str, gap: Duration) {
        for byte in keys.as_bytes() {
            self.keyboard.write_all(&[*byte]).unwrap();
            self.keyboard.flush().unwrap();
            thread::sleep(gap);
        }
    }

    /// Types a line as a person does: after a pause, and at an uneven rate.
    pub fn type_by_hand(&mut self, line: &str) {
        thread::sleep(Duration::from_millis(600));
        for (key, gap) in line.chars().zip([90, 240, 120, 180].into_iter().cycle()) {
            self.send(&key.to_string());
            thread::sleep(Duration::from_millis(gap));
        }
        self.send("\r");
    }

    /// Waits for the text and returns what came before it.
    #[track_caller]
    pub fn wait_for(&mut self, text: &str) -> String {
        let found = wait_for(&format!("{text:?}"), || {
            find(&self.output.lock().unwrap()[self.cursor..], text.as_bytes())
        });
        let Some(at) = found else { panic!("no {text:?} in {:?}", self.rest()) };
        let end = self.cursor + at;
        let before = String::from_utf8_lossy(&self.output.lock().unwrap()[self.cursor..end]).into_owned();
        self.cursor = end + text.len();
        before
    }

    /// Waits for the first of several texts, and returns what came before it, and the text.
    #[track_caller]
    pub fn wait_for_any<'t>(&mut self, texts: &[&'t str]) -> (String, &'t str) {
        let first = wait_for(&format!("one of {texts:?}"), || {
            let rest = self.rest();
            texts.iter().filter_map(|text| Some((rest.find(text)?, *text))).min()
        });
        let Some((_, text)) = first else { panic!("none of {texts:?} in {:?}", self.everything()) };
        (self.wait_for(text), text)
    }

    /// Waits until the whole output satisfies the condition.
    #[track_caller]
    pub fn wait_until(&self, condition: impl Fn(&str) -> bool) {
        let found = wait_for("a condition", || condition(&self.everything()).then_some(()));
        assert!(found.is_some(), "in {:?}", self.everything());
    }

    /// Skips the output so far. The line editor redraws its prompt, so earlier output would match again.
    pub fn skip(&mut self) {
        self.cursor = self.output.lock().unwrap().len();
    }

    /// Sends text as a terminal with bracketed paste does.
    pub fn paste(&mut self, text: &str) {
        self.send(&format!("\x1b[200~{text}\x1b[201~"));
    }

    /// Returns whether the program has asked the terminal to mark pastes.
    pub fn has_bracketed_paste(&self) -> bool {
        self.emulate().screen().bracketed_paste()
    }

    /// Waits until the cursor's row has this text, and this state at its right end.
    #[track_caller]
    pub fn wait_for_state(&self, text: &str, state: &str) {
        let found = wait_for(&format!("the row {text:?} with the state {state:?}"), || {
            (self.row_and_state() == (text.to_owned(), state.to_owned())).then_some(())
        });
        assert!(
            found.is_some(),
            "{:?}, not {text:?} and {state:?}, in {:?}",
            self.row_and_state(),
            self.screen()
        );
    }

    /// Waits until the cursor's row on the emulated screen equals the text, apart from the state.
    #[track_caller]
    pub fn wait_for_row(&self, text: &str) {
        if wait_for(&format!("the row {text:?}"), || (self.row() == text).then_some(())).is_none() {
            panic!("the row is {:?}, not {text:?}, in {:?}", self.row(), self.screen());
        }
    }

    /// Returns whether the cursor's row equals the text within the time limit.
    pub fn has_row_within(&self, limit: Duration, text: &str) -> bool {
        poll_for(limit, || (self.row() == text).then_some(())).is_some()
    }

    /// Returns whether the text appears within the time limit, and consumes it if so.
    pub fn has_within(&mut self, limit: Duration, text: &str) -> bool {
        let found = poll_for(limit, || find(&self.output.lock().unwrap()[self.cursor..], text.as_bytes()));
        self.cursor += found.map_or(0, |at| at + text.len());
        found.is_some()
    }

    /// Returns all output since the start.
    pub fn everything(&self) -> String {
        String::from_utf8_lossy(&self.output.lock().unwrap()).into_owned()
    }

    /// Returns the contents of the program's history file, or an empty string if there is none.
    pub fn kept(&self, program: &str) -> String {
        let file = self.state.path().join(format!("cloudhsm/{program}_history"));
        fs::read_to_string(file).unwrap_or_default()
    }

    pub fn signal(&self, name: &str) {
        send_signal(self.child.process_id().unwrap(), name);
    }

    #[track_caller]
    pub fn wait_for_end(&mut self) -> ExitStatus {
        let ended = wait_for("the program to exit", || self.child.try_wait().unwrap());
        ended.unwrap_or_else(|| panic!("still running: {:?}", self.rest()))
    }

    /// Asserts that the terminal's modes are the same as before the program started.
    pub fn assert_modes_restored(&self) {
        assert_eq!(modes(self.pty.master.as_ref()), self.modes_before);
    }

    /// Returns whether the terminal would show what is typed now.
    pub fn echoes(&self) -> bool {
        self.pty.master.get_termios().unwrap().local_flags.bits() & LocalModes::ECHO.bits() != 0
    }

    /// Waits until Ctrl-C is a key. While a command runs it is a signal, for which the kernel discards unread input. A
    /// prompt implies this state, but a command's last line does not.
    #[track_caller]
    pub fn wait_until_ctrl_c_is_a_key(&self) {
        self.wait_until(|_| {
            self.pty.master.get_termios().unwrap().local_flags.bits() & LocalModes::ISIG.bits() == 0
        });
    }

    pub fn screen(&self) -> String {
        self.emulate().screen().contents()
    }

    /// Returns what a person gets who selects the whole session, also the rows that have scrolled away.
    pub fn selection(&self) -> String {
        let mut emulator = vt100::Parser::new(ROWS.saturating_mul(ROWS), COLUMNS, 0);
        emulator.process(&self.output.lock().unwrap());
        emulator.screen().contents()
    }

    fn row(&self) -> String {
        self.row_and_state().0
    }

    fn row_and_state(&self) -> (String, String) {
        let emulator = self.emulate();
        let (row, _) = emulator.screen().cursor_position();
        let row = emulator.screen().rows(0, COLUMNS.get()).nth(row.into()).unwrap();
        let row = row.trim_end();
        let ends_at_margin = row.chars().count() + 1 == usize::from(COLUMNS.get());
        let parts = row.strip_suffix(']').filter(|_| ends_at_margin).and_then(|row| row.rsplit_once("  ["));
        let (text, state) = parts.unwrap_or((row, ""));
        (text.trim_end().to_owned(), state.to_owned())
    }

    fn emulate(&self) -> vt100::Parser {
        let mut emulator = vt100::Parser::new(ROWS, COLUMNS, 0);
        emulator.process(&self.output.lock().unwrap());
        emulator
    }

    fn rest(&self) -> String {
        String::from_utf8_lossy(&self.output.lock().unwrap()[self.cursor..]).into_owned()
    }
}

impl Drop for Session {
    fn drop(&mut self) {
        // A shell's job has a process group of its own, and would outlive the shell.
        if let Some(group) = self.pty.master.process_group_leader().and_then(Pid::from_raw) {
            let _ = kill_process_group(group, Signal::KILL);
        }
        // In most tests the program has exited already.
        let _ = self.child.kill();
    }
}

/// Returns the command line of a console with an embedded cluster of one HSM.
pub fn console() -> Vec<String> {
    [utf8(&program_path("cloudhsm_mgmt_util")), "--dev", "1"].map(str::to_owned).to_vec()
}

/// Returns [`console`] as a line for a shell.
pub fn console_line() -> String {
    console().iter().map(quoted).collect::<Vec<_>>().join(" ")
}

/// Waits until a file contains the text.
#[track_caller]
pub fn wait_for_text(file: &Path, text: &str) {
    let found = wait_for(&format!("{text:?} in a file"), || {
        fs::read_to_string(file).ok().filter(|read| read.contains(text))
    });
    assert!(found.is_some(), "no {text:?} in {}", file.display());
}

/// Removes the status line that a person sees when a command takes longer than a second.
pub fn without_status(text: &str) -> String {
    let mut parts = text.split("\r\x1b[K");
    let first = parts.next().unwrap_or_default();
    let rest = parts.map(|part| if part.starts_with("Waiting ") { "" } else { part });
    [first].into_iter().chain(rest).collect()
}

/// Removes the hint that a program gets when a busy machine takes seconds for a command.
pub fn without_wait_hint(text: &str) -> String {
    text.split_inclusive('\n').filter(|line| !line.starts_with("hint: Waiting for ")).collect()
}

fn collect(mut reader: Box<dyn Read + Send>, output: Arc<Mutex<Vec<u8>>>) {
    thread::spawn(move || {
        let mut bytes = [0; 4096];
        while let Ok(count @ 1..) = reader.read(&mut bytes) {
            output.lock().unwrap().extend_from_slice(&bytes[..count]);
        }
    });
}

fn modes(master: &dyn MasterPty) -> String {
    format!("{:?}", master.get_termios().unwrap())
}

fn find(bytes: &[u8], text: &[u8]) -> Option<usize> {
    bytes.windows(text.len()).position(|window| window == text)
}
