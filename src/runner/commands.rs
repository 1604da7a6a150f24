//! The read-eval-print loop of all three tools: `cloudhsm_mgmt_util`, `key_mgmt_util` and `cloudhsm-cli`.

use clap::ValueEnum;

use super::SessionStatus;
use crate::tools::advice::tilde_hint;
use crate::tools::outcome::{CommandResult, Outcome};
use crate::tools::{Session, redact_for_any_tool};
use crate::ui::{Console, Input};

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
        self == Self::Stop && outcome.is_failure()
    }
}

/// An event that [`run_observed`] reports.
pub(crate) enum Event {
    /// A line has run.
    Ran(CommandResult),
    /// No command follows, and the tool is about to disconnect.
    Ending,
}

/// Runs commands until one ends the session or the input ends, then disconnects.
pub fn run(shell: &mut (impl Session + ?Sized), on_error: OnError) -> SessionStatus {
    run_observed(shell, on_error, drop)
}

/// Runs commands as [`run`] does, and passes the result of each to `observe`.
pub(crate) fn run_observed(
    shell: &mut (impl Session + ?Sized),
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
    shell: &mut (impl Session + ?Sized),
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

/// Shows the prompt, reads a line and runs it. Returns the command's result, or `None` at the end of input.
pub(crate) fn next_result(shell: &mut (impl Session + ?Sized)) -> Option<CommandResult> {
    let outcome = read_and_run(shell)?;
    if outcome.is_failure() {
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

fn read_and_run(shell: &mut (impl Session + ?Sized)) -> Option<Outcome> {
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
            // `begin_command` and `end_command` tell the console where a command begins and ends.
            shell.console().begin_command();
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
            shell.console().end_command();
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
