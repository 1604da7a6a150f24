//! Starts and drives the programs under test.

use std::fs;
use std::io::Write;
use std::os::fd::AsRawFd;
use std::os::unix::process::ExitStatusExt;
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};

use rustix::event::{PollFd, PollFlags, Timespec};
use rustix::process::{Pid, Signal, kill_process};

use crate::capture::Capture;
use crate::environment::clean_command;
use crate::privileges::{Capability, has_capability, may_unshare};
use crate::wait::wait_for;
pub use crate::wait::{poll, poll_for, wait_limit, wait_until};

pub const PROMPT: &str = "aws-cloudhsm>";

/// A running program, driven over pipes. It is killed when dropped.
pub struct Process {
    child: Child,
    input: Option<ChildStdin>,
    stdout: Capture,
    stderr: Capture,
    /// The offset in standard output up to which `wait_for` has read.
    cursor: usize,
}

/// The exit status and output of a program.
pub struct Exited {
    pub code: Option<i32>,
    /// The signal that killed the program.
    pub signal: Option<i32>,
    pub stdout: String,
    pub stderr: String,
}

pub fn hsmd(arguments: &[&str]) -> Command {
    program("hsmd", arguments)
}

/// Returns `hsmd` such that the test may read its files in `/proc`, or skips the test.
///
/// The daemon is not dumpable, so that takes `CAP_SYS_PTRACE`. A user who lacks that capability still has it over the
/// processes in a user namespace of their own.
pub fn inspectable_hsmd(arguments: &[&str]) -> Option<Command> {
    if has_capability(Capability::SysPtrace) {
        return Some(hsmd(arguments));
    }
    if !may_unshare(&[]) {
        return None;
    }
    let mut command = clean_command("unshare");
    command.arg("--map-root-user").arg(program_path("hsmd")).args(arguments);
    Some(command)
}

pub fn console(arguments: &[&str]) -> Command {
    program("cloudhsm_mgmt_util", arguments)
}

pub fn kmu(arguments: &[&str]) -> Command {
    program("key_mgmt_util", arguments)
}

pub fn cli(arguments: &[&str]) -> Command {
    program("cloudhsm-cli", arguments)
}

pub fn client(arguments: &[&str]) -> Command {
    program("cloudhsm_client", arguments)
}

pub fn configure(arguments: &[&str]) -> Command {
    program("configure", arguments)
}

/// Runs a program to its end, with `input` as its standard input.
pub fn run(command: &mut Command, input: &str) -> Exited {
    let mut process = Process::start(command);
    process.send(input);
    process.end()
}

/// Runs a program without input, and fails the test unless its exit code is 0.
#[track_caller]
pub fn succeed(command: &mut Command) {
    run(command, "").with_code(0);
}

/// Fails the test unless the program is in `PATH`.
pub fn assert_installed(program: &str) {
    let found = clean_command("sh").args(["-c", &format!("command -v {program}")]).output().unwrap();
    assert!(found.status.success(), "{program} is not installed; tests/run installs what the tests need");
}

/// Returns the path of a program under test.
pub fn program_path(name: &str) -> PathBuf {
    crate::built::directory().join(name)
}

pub fn utf8(path: &Path) -> &str {
    path.to_str().unwrap()
}

/// Quotes a word for a shell. The path of the checkout may contain spaces.
pub fn quoted(word: impl AsRef<Path>) -> String {
    shlex::try_quote(utf8(word.as_ref())).unwrap().into_owned()
}

/// Sends a signal, such as `TERM` or `-TERM`. A minimal system has no program `kill`.
///
/// After `STOP`, this waits until the process has stopped. A signal is asynchronous, so on a busy machine the process
/// could otherwise still answer the test's next request.
pub fn send_signal(process: u32, name: &str) {
    let signal = match name.trim_start_matches('-') {
        "CONT" => Signal::CONT,
        "HUP" => Signal::HUP,
        "INT" => Signal::INT,
        "KILL" => Signal::KILL,
        "QUIT" => Signal::QUIT,
        "STOP" => Signal::STOP,
        "TERM" => Signal::TERM,
        "USR1" => Signal::USR1,
        other => panic!("unknown signal {other}"),
    };
    kill_process(Pid::from_raw(process.cast_signed()).unwrap(), signal).unwrap();
    if signal == Signal::STOP {
        wait_until_stopped(process);
    }
}

/// Waits until every thread of a process has the state `T` in `/proc`. The state follows the program's name, as in
/// `7 (hsmd) T 1 …`.
fn wait_until_stopped(process: u32) {
    wait_until(|| {
        let threads = fs::read_dir(format!("/proc/{process}/task")).unwrap();
        // A thread that has just exited has no state.
        let mut statuses =
            threads.filter_map(|thread| fs::read_to_string(thread.unwrap().path().join("stat")).ok());
        statuses.all(|status| status.contains(") T "))
    });
}

impl Process {
    pub fn start(command: &mut Command) -> Self {
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut child = command.spawn().unwrap();
        let input = child.stdin.take();
        let stdout = Capture::collect(child.stdout.take().unwrap());
        let stderr = Capture::collect(child.stderr.take().unwrap());
        Self { child, input, stdout, stderr, cursor: 0 }
    }

    /// Writes to standard input. Errors are ignored, because the program may have exited.
    pub fn send(&mut self, text: &str) {
        let _ = self.input.as_mut().unwrap().write_all(text.as_bytes());
    }

    /// Waits until the text appears on standard output, and returns the output between the previous match and this one.
    #[track_caller]
    pub fn wait_for(&mut self, text: &str) -> String {
        let end = wait_for(&format!("{text:?}"), || {
            let written = self.stdout.contents();
            let found = written[self.cursor..].find(text)?;
            Some((written[self.cursor..self.cursor + found].to_owned(), self.cursor + found + text.len()))
        });
        let Some((before, end)) = end else {
            panic!(
                "no {text:?} in {:?}, {:?}",
                &self.stdout.contents()[self.cursor..],
                self.stderr.contents()
            )
        };
        self.cursor = end;
        before
    }

    /// Enters a line at the prompt, and returns its output.
    #[track_caller]
    pub fn command(&mut self, line: &str) -> String {
        self.send(&format!("{line}\n"));
        self.wait_for(PROMPT)
    }

    /// Waits until the text appears on standard error.
    #[track_caller]
    pub fn wait_for_log(&self, text: &str) {
        let found = wait_for(&format!("{text:?} in the log"), || self.log().contains(text).then_some(()));
        assert!(found.is_some(), "no {text:?} in {:?}", self.log());
    }

    /// Waits until `hsmd` has logged that it is ready. Fails at once if it exits instead.
    #[track_caller]
    pub fn wait_until_ready(&self) {
        // The word alone would also match "Address already in use".
        let messages = [": ready\n", r#""message":"ready""#];
        let is_ready = || messages.iter().any(|message| self.log().contains(message));
        wait_for("hsmd to be ready", || (is_ready() || self.stderr.is_closed()).then_some(()));
        assert!(is_ready(), "hsmd is not ready: {}", self.log());
    }

    /// Returns all that the program has written to standard error so far.
    pub fn log(&self) -> String {
        self.stderr.contents()
    }

    pub fn id(&self) -> u32 {
        self.child.id()
    }

    /// Sends a signal, such as `-TERM` or `-INT`.
    pub fn signal(&self, name: &str) {
        send_signal(self.id(), name);
    }

    /// Sends SIGKILL, and waits for the program to exit.
    pub fn kill(mut self) -> Exited {
        self.signal("-KILL");
        self.wait()
    }

    /// Closes standard input, and waits for the program to exit.
    pub fn end(mut self) -> Exited {
        self.input = None;
        self.wait()
    }

    /// Waits for the program to exit, with standard input still open.
    #[track_caller]
    pub fn wait(&mut self) -> Exited {
        let status = wait_for("the program to exit", || self.child.try_wait().unwrap());
        let Some(status) = status else {
            panic!("still running: {:?}, {:?}", self.stdout.contents(), self.stderr.contents())
        };
        let code = status.code();
        let signal = status.signal();
        Exited { code, signal, stdout: self.stdout.finish(), stderr: self.stderr.finish() }
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        // In most tests the program has exited already.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

impl Exited {
    /// Returns standard error without its last line, which must be the summary of a script that went on after a failure.
    #[track_caller]
    pub fn above_summary(&self) -> &str {
        assert!(self.stderr.ends_with("; the script was not stopped\n"), "{}", self.stderr);
        &self.stderr[..=self.stderr.trim_end().rfind('\n').unwrap()]
    }

    /// Asserts the exit code, and shows the output if it differs.
    #[track_caller]
    pub fn with_code(self, code: i32) -> Self {
        assert_eq!(self.code, Some(code), "stdout:\n{}\nstderr:\n{}", self.stdout, self.stderr);
        self
    }
}

fn program(name: &str, arguments: &[&str]) -> Command {
    let mut command = clean_command(program_path(name));
    command.args(arguments);
    command
}

/// Closes the pipe from a program's standard output, and waits until the program's next write would fail.
///
/// Dropping `output` is not enough, because `cargo test` runs the tests as threads of one process. A child that another
/// test is just starting has a copy of every descriptor until its `exec`, and so keeps the pipe open.
pub fn close_output(output: ChildStdout) {
    // Opening the reading end again through `/proc` gives a writing end of the same pipe.
    let writer =
        fs::File::options().write(true).open(format!("/proc/self/fd/{}", output.as_raw_fd())).unwrap();
    drop(output);
    wait_until(|| {
        // A pipe's writing end reports an error once the pipe has no reader.
        let mut polled = [PollFd::new(&writer, PollFlags::empty())];
        rustix::event::poll(&mut polled, Some(&Timespec::default())).unwrap();
        polled[0].revents().contains(PollFlags::ERR)
    });
}
