//! `check --prompt`: after a file's check, plays the file again up to a command, and lets a person take over there.
//!
//! The second play runs on a new test cluster, with a scratch directory of its own. It runs on the main thread, because
//! the kernel delivers Ctrl-C to that thread, and only a signal ends a command's wait for a named pipe.

use std::cell::Cell;
use std::num::NonZero;
use std::sync::Arc;

use super::CheckArguments;
use crate::programs::cloudhsm_mgmt_util::batch::Worker;
use crate::programs::cloudhsm_mgmt_util::hsms::Hsms;
use crate::programs::error::{ProgramError, PromptError};
use crate::runner::handover::Handover;
use crate::runner::{TerminalArguments, ToolSession};
use crate::transcript::check::case::Case;
use crate::transcript::check::verdict::Verdict;
use crate::transcript::text_file::{TextFile, is_regular};
use crate::transcript::{Finding, Pause, Runbook, Severity};
use crate::ui;
use crate::ui::sanitize::shell_argument;

const TEMPORARY: &str =
    "note: this is a new test cluster; it is discarded when you quit, with any file that a command writes";

/// A valid use of `--prompt`.
pub(super) struct PromptRequest {
    handover: Handover,
    /// `None` if the file is unreadable, which its check reports.
    file: Option<TextFile>,
    /// The line of the command that `--prompt=LINE` has chosen.
    chosen_line: Option<usize>,
}

/// The reason why no prompt is shown after the check.
#[derive(Debug, thiserror::Error)]
enum NoPrompt {
    #[error("the file cannot be played")]
    Invalid,
    #[error("no command differs; --prompt=LINE chooses one")]
    NoDifference,
    #[error("the difference is not in the output of a command that has run")]
    OtherDifference,
    #[error("the check has not finished")]
    Unfinished,
    #[error("the check has not finished; --prompt={0} stops before the last command at or above the error")]
    UnfinishedBelow(usize),
    #[error("a pipe or a device is used before line {0}, and cannot be used again")]
    Unrepeatable(usize),
    #[error("no session reaches the command in line {0}")]
    Unreached(usize),
    #[error("playing the file again has failed: {}", .0.kind)]
    EndedEarly(Finding),
}

impl PromptRequest {
    /// Checks the use of the option, whose value is `line`. Call this before anything runs.
    pub(super) fn new(
        arguments: &CheckArguments,
        line: Option<NonZero<usize>>,
    ) -> Result<Self, ProgramError> {
        if arguments.hsms.is_configured() {
            let mut words: Vec<_> = arguments.hsms.config.iter().map(shell_argument).collect();
            words.extend(arguments.hsms.rehearsal.rehearse.then(|| "--rehearse".to_owned()));
            return Err(PromptError::ConfiguredCluster(words.join(" ")).into());
        }
        let path = match arguments.transcripts.as_slice() {
            // A missing file is left to the check, which names it.
            [path] if is_regular(path) || !path.exists() => path,
            _ => return Err(PromptError::NotOneFile.into()),
        };

        let file = TextFile::peek(path);
        let chosen_line = match (&file, line) {
            (Some(file), Some(line)) => command_of_line(file, line.get())?,
            _ => None,
        };
        Ok(Self { handover: Handover::new(TerminalArguments::default())?, file, chosen_line })
    }

    /// Shows the prompt, or says why there is none. `case` is the result of the check, and `values` has the arguments
    /// of `--var`.
    pub(super) fn run(&self, hsms: &Hsms, case: &Case, values: &[String]) {
        let worker = Arc::new(Worker::default());
        // Commands may have written keys into the scratch directory.
        let exiting_worker = Arc::clone(&worker);
        ui::before_exit_by_signal(move || exiting_worker.delete_scratch());

        // The check has already reported whatever the file's sessions report.
        let (result, _) = ui::capture_reports(|| self.play_again(hsms, case, values, &worker));
        worker.delete_scratch();
        if let Err(reason) = result {
            ui::report(&format!("{}: no prompt, because {reason}", case.name));
        }
    }

    fn play_again(
        &self,
        hsms: &Hsms,
        case: &Case,
        values: &[String],
        worker: &Worker,
    ) -> Result<(), NoPrompt> {
        let file = self.file.as_ref().ok_or(NoPrompt::Invalid)?;
        let runbook = file.runbook.as_ref().ok_or(NoPrompt::Invalid)?;
        let prepared = runbook.prepare(values, hsms.kind).map_err(|_| NoPrompt::Invalid)?;
        let line = self.chosen_line.or(case.first_play.differing_line).ok_or(match case.verdict {
            Verdict::Passed => NoPrompt::NoDifference,
            Verdict::Invalid => {
                command_above_error(runbook, case).map_or(NoPrompt::Unfinished, NoPrompt::UnfinishedBelow)
            }
            _ => NoPrompt::OtherDifference,
        })?;
        if !case.first_play.is_repeatable_until(line) {
            return Err(NoPrompt::Unrepeatable(line));
        }

        let outcome = Cell::new(None);
        let played = hsms.run(file, worker, |runner| {
            let take_over = |mut session: ToolSession<'_>, target| {
                // A check that has ended with an error does not tell whether the file uses a pipe. If the file has
                // done so now, that pipe was already drained, and the session is not as the file means it.
                if runner.origins.has_used_stream() {
                    return outcome.set(Some(Err(NoPrompt::Unrepeatable(line))));
                }
                outcome.set(Some(Ok(())));
                ui::without_capture(|| {
                    ui::report(&format!("{}:{line}: stopped before this command\n{TEMPORARY}", file.name));
                    adapt_hints(&mut session);
                    self.handover.run(session, target, runner, None, adapt_hints);
                });
            };
            let pause = Some(Pause { line, take_over: &take_over });
            prepared.replay(runner, case.first_play.played_as, pause)
        });
        match (outcome.take(), played) {
            (Some(outcome), _) => outcome,
            (None, Ok(_)) => Err(NoPrompt::Unreached(line)),
            (None, Err(finding)) => Err(NoPrompt::EndedEarly(finding)),
        }
    }
}

/// Keeps a session's hints from advising options that `check` does not have.
fn adapt_hints(session: &mut ToolSession<'_>) {
    match session {
        ToolSession::Cmu(session) => session.is_in_check = true,
        ToolSession::Kmu(session) => session.is_in_check = true,
        ToolSession::Cli(_) => {}
    }
}

/// Returns the line of the last command at or above the error that has ended a check.
fn command_above_error(runbook: &Runbook, case: &Case) -> Option<usize> {
    let error = case.findings.iter().find(|finding| finding.kind.severity() == Severity::Error)?;
    runbook.command_at_or_above(error.line?)
}

/// Returns the line of the last command that begins at or above `line`. Returns `None` if the file is neither a
/// transcript nor a page, which its check reports.
fn command_of_line(file: &TextFile, line: usize) -> Result<Option<usize>, PromptError> {
    let Some(runbook) = &file.runbook else { return Ok(None) };
    let name = file.name.clone();
    if line > runbook.line_count() {
        return Err(PromptError::BeyondFile { name, line, last: runbook.line_count() });
    }
    runbook.command_at_or_above(line).map(Some).ok_or(PromptError::AboveFirstCommand { name, line })
}

/// On a terminal, suggests `--prompt` for the first file that differs. The hint does not repeat the command line, in
/// which `--var` may have a password.
pub(super) fn suggest(arguments: &CheckArguments, cases: &[Case]) {
    if arguments.hsms.is_configured() || !ui::is_at_terminal() || ui::are_hints_off() {
        return;
    }
    let has_prompt = |case: &&Case| {
        matches!(case.verdict, Verdict::Differs | Verdict::NotUpdated) && case.first_play.can_prompt
    };
    let Some(case) = cases.iter().find(has_prompt) else { return };

    let mut hint = "hint: to get a prompt before the command that differs, add --prompt".to_owned();
    if !matches!(arguments.transcripts.as_slice(), [path] if is_regular(path)) {
        hint.push_str(", and name only this file");
    }
    if arguments.update || arguments.junit.is_some() {
        hint.push_str("; leave out --update and --junit");
    }
    ui::report(&format!("{}: {hint}", case.name));
}
