//! The read-eval-print loop of all three tools: `cloudhsm_mgmt_util`, `key_mgmt_util` and `cloudhsm-cli`.
//!
//! Each tool's session is a [`Shell`]: it has a prompt, runs a line, and disconnects.

mod cli;
mod cmu;
mod intended_selection;
mod kmu;
mod lines;
mod masked;
mod misplaced;
mod options;
mod startup;
mod state;
mod status;
mod tool;

use clap::ValueEnum;

pub use crate::cmu::Unreachable;
use crate::common::tilde_hint;
use crate::console::{Console, Input};
use crate::outcome::{CommandResult, Outcome};

pub(crate) use intended_selection::intended_selection;
pub(crate) use masked::redact_for_any_tool;
pub use misplaced::{Prompt, for_command_line};
pub(crate) use misplaced::{program_named, way_to_prompt};
pub(crate) use options::takes_value;
pub use startup::start_up;
pub use status::{Operator, SessionStatus, code};
pub use tool::Tool;

/// A session that reads lines at a prompt.
pub trait Shell {
    /// Returns the prompt. Only its last line is redrawn during line editing.
    fn prompt(&self) -> String;

    /// Describes who is logged in and which servers are down, without sending a request. A terminal shows the text
    /// beside the prompt. The text may be empty.
    fn state(&mut self) -> String {
        String::new()
    }

    /// Returns the session's input and output.
    fn console(&mut self) -> &mut dyn Console;

    /// Called before each prompt. Clears an earlier interrupt, such as Ctrl-C, so that the next command waits for its
    /// servers again.
    fn begin(&mut self);

    /// Prints the prompt and reads a command line.
    fn read_line(&mut self, prompt: &str) -> Input<String> {
        self.console().line(prompt)
    }

    /// Runs one line.
    fn run_line(&mut self, line: &str) -> Outcome;

    /// Returns the full result of the line that has just run and ended with `outcome`.
    fn take_result(&mut self, outcome: Outcome) -> CommandResult {
        CommandResult { outcome, ..CommandResult::default() }
    }

    /// Called when a line was abandoned with Ctrl-C, or is not valid text. A tool that prints one JSON record for each
    /// line prints a failure here.
    fn skip_line(&mut self) {}

    /// Ends the session.
    fn say_goodbye(&mut self);
}

/// Whether a failed command ends the session.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
#[expect(missing_docs, reason = "clap would show it in --help")]
pub enum OnError {
    Stop,
    Continue,
}

impl OnError {
    /// Returns whether a command with this outcome ends its session, and keeps later sessions from running.
    pub(crate) fn stops_after(self, outcome: Outcome) -> bool {
        self == Self::Stop && is_failure(outcome)
    }
}

/// An event that [`run_observed`] reports.
pub enum Event {
    /// A line has run.
    Ran(CommandResult),
    /// No command follows, and the tool is about to disconnect.
    Ending,
}

/// Runs commands until one ends the session or the input ends, then disconnects.
pub fn run(shell: &mut (impl Shell + ?Sized), on_error: OnError) -> SessionStatus {
    run_observed(shell, on_error, drop)
}

/// Runs commands as [`run`] does, and passes the result of each to `observe`.
pub fn run_observed(
    shell: &mut (impl Shell + ?Sized),
    on_error: OnError,
    mut observe: impl FnMut(Event),
) -> SessionStatus {
    let status = run_commands(shell, on_error, |result| observe(Event::Ran(result)));
    observe(Event::Ending);
    shell.say_goodbye();
    status.with_state_of(shell.console())
}

/// Runs commands as [`run_observed`] does, but leaves the session open. Returns the status of the worst command.
pub(crate) fn run_commands(
    shell: &mut (impl Shell + ?Sized),
    on_error: OnError,
    mut on_result: impl FnMut(CommandResult),
) -> SessionStatus {
    if shell.console().reads_standard_input() {
        // If standard input is a pipe, a command that read `/dev/stdin` as a file would consume the next commands.
        files::reserve_for_script("/dev/stdin");
    }

    let mut status = SessionStatus::AllDone;
    while let Some(result) = next_result(shell) {
        let outcome = result.outcome;
        on_result(result);
        // A command that ends the session, such as `quit`, has no status. The session keeps its worst status.
        let Some(command_status) = SessionStatus::after(outcome) else { break };
        status = status.max(command_status);
        if on_error.stops_after(outcome) {
            if let Some(progress) = shell.console().progress() {
                progress.stop_at_command();
            }
            break;
        }
    }
    status
}

/// Shows the prompt, reads a line and runs it. Returns `None` at the end of input.
pub fn step(shell: &mut (impl Shell + ?Sized)) -> Option<Outcome> {
    next_result(shell).map(|result| result.outcome)
}

/// Runs one line as [`step`] does, and returns the command's full result.
pub fn next_result(shell: &mut (impl Shell + ?Sized)) -> Option<CommandResult> {
    let outcome = read_and_run(shell)?;
    if is_failure(outcome) {
        // If the line was one of several pasted lines, the rest may rely on it, and must not run.
        shell.console().drop_paste();
        // A comparison that finds differences can stop a script, but has done what it was asked to do.
        if let Some(progress) = shell.console().progress().filter(|_| outcome != Outcome::Different) {
            progress.fail_command();
        }
    }
    Some(shell.take_result(outcome))
}

/// Returns whether the line is `help`, a prefix of `help`, or `?`. If such a line succeeds, it has listed the commands.
fn is_help(line: &str) -> bool {
    let word = line.trim();
    word == "?" || (!word.is_empty() && "help".starts_with(word))
}

/// Returns whether a command with this outcome has failed, so that later lines cannot rely on it.
fn is_failure(outcome: Outcome) -> bool {
    match outcome {
        // `Without` means that the command has left out unreachable servers, but the operator has allowed that.
        Outcome::Done | Outcome::Without | Outcome::Quit => false,
        Outcome::Unreached | Outcome::Failed | Outcome::Partial | Outcome::Different => true,
    }
}

fn read_and_run(shell: &mut (impl Shell + ?Sized)) -> Option<Outcome> {
    shell.begin();
    // A line editor redraws only the prompt's last line, so any lines above it are printed as ordinary output.
    let prompt = shell.prompt();
    let last_line_start = prompt.rfind('\n').map_or(0, |newline| newline.saturating_add(1));
    let (lines_above, prompt) = prompt.split_at(last_line_start);
    shell.console().print(lines_above);
    let state = shell.state();
    shell.console().show_state(state);

    match shell.read_line(prompt) {
        Input::Given(line) if line.trim_start().starts_with('#') => Some(Outcome::Done),
        Input::Given(line) => {
            // `commence` and `conclude` tell the console where a command begins and ends.
            shell.console().commence();
            // If a signal arrived while the line was being read, the program is about to exit, so the line is not run.
            if shell.console().ended_by().is_some() {
                return None;
            }

            count_command(shell.console());
            let outcome = shell.run_line(&line);
            // Unlike a Unix shell, the tools do not expand `~/`. If a failed command has an argument that begins with
            // `~/`, a hint says so. Passwords are masked first, or else the hint could reveal how a password begins.
            if outcome == Outcome::Failed
                && line.contains('~')
                && let Some(hint) = tilde_hint(redact_for_any_tool(&line).split_whitespace().skip(1))
            {
                shell.console().hint(hint);
            }
            shell.console().conclude();
            // On a test cluster, a terminal adds the directives, which begin with `#!`, to the list of commands.
            if outcome == Outcome::Done && is_help(&line) {
                shell.console().mention_directives();
            }
            Some(outcome)
        }
        Input::Interrupted => {
            count_command(shell.console());
            shell.skip_line();
            Some(Outcome::Failed)
        }
        Input::Ended => None,
    }
}

fn count_command(console: &dyn Console) {
    if let Some(progress) = console.progress() {
        progress.begin_command();
    }
}
