//! The real console on a real pseudo-terminal, driven as expect and pexpect drive it.

use std::fs::{self, File};
use std::io::Write;
use std::num::NonZero;
use std::path::Path;
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::Duration;

use portable_pty::{Child, CommandBuilder, ExitStatus, MasterPty, PtyPair, PtySize, native_pty_system};
use rustix::fs::{Mode, OFlags};
use rustix::process::{Pid, Signal, kill_process_group};
use rustix::termios::LocalModes;
use tempfile::TempDir;

use crate::environment::clean_variables;
use crate::process::{PROMPT, poll_for, program_path, quoted, send_signal, utf8};
use crate::terminal_output::{END_MARKER, TerminalOutput};
use crate::wait::wait_for;

const ROWS: NonZero<u16> = NonZero::new(24).unwrap();
const COLUMNS: NonZero<u16> = NonZero::new(80).unwrap();

/// How long a row must stay the same to count as lasting. The line editor adds to a row after a pause of 60 ms.
const SETTLING_TIME: Duration = Duration::from_millis(100);

/// A running console. Each wait consumes its output up to the match.
pub struct Session {
    pty: PtyPair,
    child: Box<dyn Child + Send + Sync>,
    keyboard: Box<dyn Write + Send>,
    output: Arc<Mutex<TerminalOutput>>,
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
        let output = TerminalOutput::collect(pty.master.try_clone_reader().unwrap());
        Self { pty, child, keyboard, output, cursor: 0, modes_before, state }
    }

    /// From now on, keeps the status line or hint with which a slow command names what it is waiting for. By default
    /// those notices are removed from the output, because any command can be slow on a busy machine.
    pub fn show_wait_notices(&mut self) {
        self.output.lock().unwrap().shows_wait_notices = true;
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
        self.press_by_hand(line);
        self.send("\r");
    }

    /// Works like [`type_by_hand`](Self::type_by_hand), but does not press Enter.
    pub fn press_by_hand(&mut self, keys: &str) {
        thread::sleep(Duration::from_millis(600));
        for (key, gap) in keys.chars().zip([90, 240, 120, 180].into_iter().cycle()) {
            self.send(&key.to_string());
            thread::sleep(Duration::from_millis(gap));
        }
    }

    /// Waits for the text and returns what came before it.
    #[track_caller]
    pub fn wait_for(&mut self, text: &str) -> String {
        let before = wait_for(&format!("{text:?}"), || self.consume(text));
        let Some(before) = before else { panic!("no {text:?} in {:?}", self.rest()) };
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
        self.cursor = self.output.lock().unwrap().bytes.len();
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
        let is_shown = || self.row_and_state() == (text.to_owned(), state.to_owned());
        assert!(
            wait_until_lasting(&format!("the row {text:?} with the state {state:?}"), is_shown),
            "{:?}, not {text:?} and {state:?}, in {:?}",
            self.row_and_state(),
            self.screen()
        );
    }

    /// Waits until the cursor's row on the emulated screen equals the text, apart from the state. The row must last,
    /// so include the arguments that the line editor suggests after a pause.
    #[track_caller]
    pub fn wait_for_row(&self, text: &str) {
        if !wait_until_lasting(&format!("the row {text:?}"), || self.row() == text) {
            panic!("the row is {:?}, not {text:?}, in {:?}", self.row(), self.screen());
        }
    }

    /// Returns whether the cursor's row equals the text within the time limit.
    pub fn has_row_within(&self, limit: Duration, text: &str) -> bool {
        poll_for(limit, || (self.row() == text).then_some(())).is_some()
    }

    /// Returns whether the text appears within the time limit, and consumes it if so.
    pub fn has_within(&mut self, limit: Duration, text: &str) -> bool {
        poll_for(limit, || self.consume(text)).is_some()
    }

    /// Returns all output since the start.
    pub fn everything(&self) -> String {
        String::from_utf8_lossy(&self.output.lock().unwrap().bytes).into_owned()
    }

    /// Returns the contents of the program's history file, or an empty string if there is none.
    pub fn kept(&self, program: &str) -> String {
        let file = self.state.path().join(format!("cloudhsm/{program}_history"));
        fs::read_to_string(file).unwrap_or_default()
    }

    pub fn signal(&self, name: &str) {
        send_signal(self.child.process_id().unwrap(), name);
    }

    /// Waits until the program has exited, and all of its output has been collected.
    #[track_caller]
    pub fn wait_for_end(&mut self) -> ExitStatus {
        let status = wait_for("the program to exit", || self.child.try_wait().unwrap());
        let Some(status) = status else { panic!("still running: {:?}", self.rest()) };

        // The test keeps the terminal open, so the collector never sees an end of file.
        let flags = OFlags::WRONLY | OFlags::NOCTTY | OFlags::CLOEXEC;
        let terminal = rustix::fs::open(self.pty.master.tty_name().unwrap(), flags, Mode::empty()).unwrap();
        File::from(terminal).write_all(END_MARKER).unwrap();
        self.wait_until(|_| self.output.lock().unwrap().has_end_marker);
        status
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

    /// Returns the screen down to the cursor's row. Its only escape sequences are those that begin and end dim text,
    /// which is the only style that the programs use.
    pub fn styled_screen(&self) -> String {
        let emulator = self.emulate();
        let screen = emulator.screen();
        let styled_row = |row| {
            let cells: Vec<_> = (0..COLUMNS.get()).filter_map(|column| screen.cell(row, column)).collect();
            let mut styled = String::new();
            for run in cells.chunk_by(|left, right| left.dim() == right.dim()) {
                let text: String =
                    run.iter().map(|cell| if cell.has_contents() { cell.contents() } else { " " }).collect();
                styled += &if run[0].dim() { format!("\x1b[2m{text}\x1b[0m") } else { text };
            }
            styled.trim_end().to_owned()
        };
        let (last_row, _) = screen.cursor_position();
        (0..=last_row).map(styled_row).collect::<Vec<_>>().join("\n")
    }

    /// Returns what a person gets who selects the whole session, also the rows that have scrolled away.
    pub fn selection(&self) -> String {
        let mut emulator = vt100::Parser::new(ROWS.saturating_mul(ROWS), COLUMNS, 0);
        emulator.process(&self.output.lock().unwrap().bytes);
        emulator.screen().contents()
    }

    /// If the text has appeared, moves the cursor past it, and returns what came before it.
    fn consume(&mut self, text: &str) -> Option<String> {
        let output = self.output.lock().unwrap();
        let rest = output.bytes.get(self.cursor..)?;
        let at = find(rest, text.as_bytes())?;
        self.cursor += at + text.len();
        Some(String::from_utf8_lossy(&rest[..at]).into_owned())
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
        emulator.process(&self.output.lock().unwrap().bytes);
        emulator
    }

    fn rest(&self) -> String {
        String::from_utf8_lossy(self.output.lock().unwrap().bytes.get(self.cursor..).unwrap_or_default())
            .into_owned()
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

/// Waits until a condition holds, and still holds after [`SETTLING_TIME`]. Returns whether that happened.
#[track_caller]
fn wait_until_lasting(awaited: &str, holds: impl Fn() -> bool) -> bool {
    let lasts = || {
        thread::sleep(SETTLING_TIME);
        holds()
    };
    wait_for(awaited, || (holds() && lasts()).then_some(())).is_some()
}

fn modes(master: &dyn MasterPty) -> String {
    format!("{:?}", master.get_termios().unwrap())
}

fn find(bytes: &[u8], text: &[u8]) -> Option<usize> {
    bytes.windows(text.len()).position(|window| window == text)
}
