//! The result of a run: what differs, what was not played, and which commands failed.

use std::mem;

use protocol::Secret;

use super::diff::{OutputStarts, first_changed_command, first_difference, unified};
use super::mask::Mask;
use super::stabilize::Wildcards;
use super::unmatched::UnmatchedOutput;
use crate::hsms::Unused;
use crate::runner::Runner;
use crate::tools::outcome::{CommandResult, Unstable};
use crate::transcript::compare::evaluation::Evaluation;
use crate::transcript::compare::part::words;
use crate::transcript::compare::pattern::{ANY, Bindings};
use crate::transcript::compare::reason::activation_explanation;
use crate::transcript::compare::stale_lines::is_promptless;
use crate::transcript::compare::tolerance::addresses::first_foreign_address;
use crate::transcript::compare::whole::{Change, differ, new_text, removed_lines};
use crate::transcript::failure::{Failure, FailureKind, UnplayedLine, UnplayedReason};
use crate::transcript::finding::{Finding, FindingKind};
use crate::transcript::form::Form;
use crate::transcript::journal::{Entry, Journal, Log};
use crate::transcript::line::{LineKind, is_ellipsis};
use crate::transcript::missing_answer::InventedAnswer;
use crate::transcript::parsed::Source;
use crate::transcript::play::player::PlayedAs;

/// The result of playing a transcript or recording a script.
#[derive(Default)]
pub struct Playback {
    /// The updated transcript. Lines that matched are unchanged. New lines have wildcards for the values that may
    /// differ in the next run.
    pub text: String,
    /// The lines that should have had an effect, and had none.
    pub unplayed: Vec<UnplayedLine>,
    /// The commands that failed.
    pub failures: Vec<Failure>,
    /// Whether the run checked anything: a command other than `quit`, a file, a setup, or a tool's startup.
    pub has_run: bool,
    /// The number of commands that have run.
    pub(crate) commands: usize,
    /// Whether one of those commands came from a Markdown page's `#! run COMMAND`, which readers do not see.
    pub(crate) has_hidden_command: bool,
    /// Whether a command has used a pipe or a device, so that the run cannot be repeated.
    pub(crate) has_used_stream: bool,
    /// The line of the last command that a second run can reach without using a pipe or a device again.
    pub(crate) last_command_before_stream: usize,
    pub(crate) played_as: PlayedAs,
    /// One entry for each command whose confirmation or password prompt has an answer in `text` that nobody has given.
    /// These concern only `--update`, because `record` is meant to show what a pipe would do.
    pub(crate) invented_answers: Vec<InventedAnswer>,
    /// Whether a command has failed where the file shows no failure, or a failure with another cause.
    pub(crate) has_new_failure: bool,
    /// The lines that explain why a session has failed at startup, if one has.
    pub(crate) failed_start: Option<Vec<String>>,
    /// The run's other errors, warnings and explanations.
    pub(crate) findings: Vec<Finding>,
    /// The edits that turn the old text into `text`. Each old line lies in exactly one `Same` or `Removed`.
    pub(crate) changes: Vec<Change>,
    /// The lines at which each command's output begins, for the headers of the diff. `None` for a recording, which has
    /// no saved transcript.
    pub(crate) output_starts: Option<OutputStarts>,
    /// The outputs that a report shows below the diff, because the diff has no replacement for a line of the page.
    pub(crate) unmatched_outputs: Vec<UnmatchedOutput>,
    /// Hides the file's passwords.
    pub(crate) mask: Mask,
}

impl Playback {
    /// Compares the output that has not been compared yet, and builds the result of the run. This empties the journal.
    ///
    /// The result's text and changes describe the [bare transcript](crate::transcript#an-example). Pass the result to
    /// `Layout::apply_to_file` before you save its text, or quote a line of the file from it.
    pub(crate) fn of_run(journal: &Journal, evaluation: &mut Evaluation, runner: &Runner) -> Self {
        let mut log = mem::take(&mut *journal.log());
        log.unfired.get_or_insert_with(|| runner.clusters.unused());
        evaluation.advance(&log);
        let compared = mem::take(&mut evaluation.compared);
        let output_starts = Some(OutputStarts::of(&log.entries, &compared));
        let form = evaluation.form;

        let findings = take_findings(&mut log, evaluation, &compared);
        let unplayed = take_unplayed_lines(&mut log, &compared, form);
        // A wildcard such as `[=kcv-1]` names a value. The wildcards are chosen only after all comparisons, so that a
        // new line can reuse the name that a later line has given to the same value.
        let mut wildcards = Wildcards::new(&evaluation.comparison.bindings, &log.origins.stable());
        let changes = changes_with_wildcards(&log, compared, &mut wildcards, runner);
        let unmatched_outputs =
            UnmatchedOutput::all(&log, &findings, &evaluation.last_matches, &mut wildcards);

        // Even without a command, a run may have checked something: a transcript may have run `#! setup`, and a
        // Markdown page may show the whole startup banner of a tool.
        let has_other_check = if form.counts_setup() { log.has_set_up } else { evaluation.has_whole_banner };
        let text = new_text(&changes);
        // Building the mask takes longer than the run. The report of a clean run quotes no line, and so needs no mask.
        let is_clean = !differ(&changes) && unplayed.is_empty() && evaluation.failures.is_empty();
        let mut playback = Self {
            mask: if is_clean { Mask::default() } else { Mask::of(&text) },
            text,
            unplayed,
            failures: mem::take(&mut evaluation.failures),
            has_run: evaluation.has_command || log.checks_startup || has_other_check,
            commands: log.commands.len(),
            has_hidden_command: log.commands.iter().any(|command| command.source == Source::Hidden),
            has_used_stream: log.origins.has_used_stream(),
            last_command_before_stream: log.last_command_before_stream,
            played_as: PlayedAs::Program,
            invented_answers: mem::take(&mut evaluation.invented_answers),
            has_new_failure: evaluation.has_new_failure,
            failed_start: runner.environment.failed_start.get().cloned(),
            findings,
            changes,
            output_starts,
            unmatched_outputs,
        };
        playback.mask_messages(&log.answers);
        playback
    }

    /// Removes the file's passwords from the unplayed lines and the reasons of failures. `answers` are the lines that
    /// prompts have taken from a page's `#! run` lines, which count as passwords, too.
    fn mask_messages(&mut self, answers: &[Secret]) {
        for answer in answers {
            self.mask.add_answer(answer.expose());
        }
        for unplayed in &mut self.unplayed {
            unplayed.line = self.mask.line(&unplayed.line);
        }
        for failure in &mut self.failures {
            failure.reason = self.mask.message(&failure.reason);
        }
    }

    /// Replaces each line of a recording by what `restate` returns for it. `None` removes the line.
    pub(crate) fn restate(&mut self, restate: impl FnMut(&str) -> Option<String>) {
        self.text = self.text.lines().filter_map(restate).map(|line| line + "\n").collect();
        self.changes = vec![Change::Added(self.text.clone())];
    }

    /// Adds lines above the transcript.
    pub fn prepend(&mut self, lines: &str) {
        self.text.insert_str(0, lines);
        self.changes.insert(0, Change::Added(lines.to_owned()));
    }

    /// Returns whether the output differs from what the transcript expected.
    #[must_use]
    pub fn differs(&self) -> bool {
        differ(&self.changes)
    }

    /// Returns the unified diff from the transcript to [`text`](Self::text), without passwords. If the diff has no
    /// replacement for a line of a Markdown page, the command's output follows the diff.
    #[must_use]
    pub fn diff(&self, name: &str) -> String {
        if !self.differs() {
            return String::new();
        }
        let mask = self.file_mask();
        let mut diff = unified(&self.changes, self.output_starts.as_ref(), name, |line| mask.line(line));
        diff.extend(self.unmatched_outputs.iter().map(|output| output.render(name, &mask)));
        diff
    }

    /// Returns the line number and the text of the first command whose output differs, without its password. If that
    /// output belongs to no command, returns its own line.
    pub(crate) fn first_difference(&self) -> Option<(usize, String)> {
        let (number, line) = first_difference(&self.changes, self.output_starts.as_ref())?;
        Some((number, self.mask.line(line).trim().to_owned()))
    }

    /// Returns the line number of the first command that newly fails, or whose output differs. A `#! file` counts as a
    /// command, but a tool's banner belongs to none.
    pub(crate) fn first_differing_command(&self) -> Option<usize> {
        let regressions = self.failures.iter().filter(|failure| failure.kind == FailureKind::Regression);
        let changed = first_changed_command(&self.changes, self.output_starts.as_ref());
        regressions.map(|failure| failure.number).chain(changed).min()
    }

    /// Returns a mask that also knows the passwords in the lines that the session lacks: the file's prose, and its
    /// outdated output.
    fn file_mask(&self) -> Mask {
        let mut saved = String::new();
        for change in &self.changes {
            if let Change::Same(text) | Change::Removed(text) = change {
                saved.push_str(text);
            }
        }
        self.mask.with_file(&saved)
    }

    /// Counts how much of the file disagrees with the run: expected text that was not printed, lines that were not
    /// played, and commands that have newly failed.
    pub(crate) fn mismatch_count(&self) -> usize {
        let is_lost = |change: &&Change| matches!(change, Change::Removed(text) if !text.trim().is_empty());
        let regressions = self.failures.iter().filter(|failure| failure.kind == FailureKind::Regression);
        self.changes.iter().filter(is_lost).count() + self.unplayed.len() + regressions.count()
    }
}

/// Takes the findings out of the log and the evaluation, and adds those that concern the run as a whole. Here and
/// below, `compared[i]` has the changes for `log.entries[i]`.
fn take_findings(log: &mut Log, evaluation: &mut Evaluation, compared: &[Vec<Change>]) -> Vec<Finding> {
    let mut findings = mem::take(&mut log.findings);
    findings.append(&mut evaluation.findings);
    findings.extend(activation_explanation(log, evaluation.form));
    if !evaluation.form.shows_excerpts() {
        findings.extend(address_explanation(log, compared, &evaluation.hsms));
        findings.extend(ellipsis_explanation(log, compared));
    }
    findings
}

/// Takes the unplayed lines out of the log, and adds those that are known only after the run: directives that had no
/// effect, and commands that were read as output. The result is in the order of the file.
fn take_unplayed_lines(log: &mut Log, compared: &[Vec<Change>], form: Form) -> Vec<UnplayedLine> {
    let mut unplayed = mem::take(&mut log.unplayed);
    unplayed.extend(never_fired(log));
    for (entry, changes) in log.entries.iter().zip(compared) {
        let Entry::Output(output) = entry else { continue };
        for (number, text) in removed_lines(output.number, changes) {
            // An expected line that was not printed may really be a command that lacks its prompt. An update would drop
            // that command as outdated output.
            if is_promptless(text, output, form.guess()) {
                unplayed.push(UnplayedLine::without_prompt(number, text));
            }
        }
    }
    unplayed.sort_by_key(|line| line.number);
    unplayed
}

/// Joins the changes of all entries. In the new lines, wildcards replace the values that may differ in the next run.
fn changes_with_wildcards(
    log: &Log,
    compared: Vec<Vec<Change>>,
    wildcards: &mut Wildcards,
    runner: &Runner,
) -> Vec<Change> {
    // A configured cluster keeps its keys from run to run, so the next run's new keys get different handles.
    let hides_handles = runner.clusters.dev.is_none();
    let mut all_changes = Vec::new();
    for (entry, changes) in log.entries.iter().zip(compared) {
        if let Entry::Output(output) = entry
            && let Some(command) = output.command.and_then(|index| log.commands.get(index))
        {
            wildcards.begin(&unstable(&command.result, hides_handles));
        }
        all_changes.extend(stabilized(changes, wildcards));
    }
    all_changes
}

/// A transcript that was saved on another cluster has that cluster's addresses, which an update would overwrite.
/// Returns the finding that suggests moving such a session into a Markdown page, which may show other addresses.
fn address_explanation(log: &Log, compared: &[Vec<Change>], hsms: &[String]) -> Option<Finding> {
    log.entries.iter().zip(compared).find_map(|(entry, changes)| {
        let Entry::Output(output) = entry else { return None };
        Some(FindingKind::OtherAddress.at(first_foreign_address(output.number, changes, hsms)?))
    })
}

/// Returns an explanation for the first outdated line of a transcript in which `...` seems to be meant as a wildcard.
fn ellipsis_explanation(log: &Log, compared: &[Vec<Change>]) -> Option<Finding> {
    log.entries.iter().zip(compared).find_map(|(entry, changes)| {
        let Entry::Output(output) = entry else { return None };
        let (number, line) = removed_lines(output.number, changes)
            .into_iter()
            .find(|(_, line)| line.contains("...") || line.contains('…'))?;

        // The tools print dots, too, as in `please wait...`. So dots within a line count only if a wildcard in their
        // place would match a printed line.
        let pattern = words(line).replace('…', "...").replace("[...]", "...").replace("...", ANY);
        let would_match =
            output.printed.lines().any(|printed| Bindings::default().matches(&pattern, &words(printed)));
        (is_ellipsis(line) || would_match).then(|| FindingKind::EllipsisInTranscript.at(number))
    })
}

/// Returns the values in a command's output that may differ in the next run, and so need wildcards.
fn unstable(result: &CommandResult, hides_handles: bool) -> Vec<Unstable> {
    let mut unstable = result.unstable.clone();
    // `cloudhsm-cli` prints a handle as a reference of 16 hex digits, and the older tools print it after a label.
    if hides_handles {
        for handle in result.new_keys() {
            unstable.push(Unstable::Random { name: "reference", text: format!("{:016x}", handle.0) });
            unstable.extend(["Key Handle", "key handle"].map(Unstable::Measured));
        }
    }
    unstable
}

/// Adds wildcards to the new lines. A comment inside a command's output moves to the end of that output.
fn stabilized(changes: Vec<Change>, wildcards: &mut Wildcards) -> Vec<Change> {
    let mut comments = Vec::new();
    let stabilize = |change| match change {
        Change::Added(text) => {
            Change::Added(text.split_inclusive('\n').map(|line| wildcards.expected(line)).collect())
        }
        Change::Removed(line) if LineKind::of(&line) == LineKind::Comment => {
            comments.push(Change::AddedNonOutput(line.clone()));
            Change::Removed(line)
        }
        other => other,
    };
    let mut changes: Vec<Change> = changes.into_iter().map(stabilize).collect();
    changes.append(&mut comments);
    changes
}

/// Reports each directive that had no effect: an injected fault that never fired, or a chosen number that no new key or
/// user took.
fn never_fired(log: &Log) -> Vec<UnplayedLine> {
    let mut faults: Vec<&(usize, Unused)> = log.faults.iter().collect();
    let locate = |fault: &Unused| {
        let at = faults.iter().rposition(|(_, injected)| injected == fault);
        // A directive from the setup file has no line in this file, and is reported at line 1.
        let number = at.map_or(1, |at| faults.remove(at).0);
        let reason = match fault {
            Unused::Fault(_) => UnplayedReason::NeverFired,
            Unused::Number(_) => UnplayedReason::NeverTaken,
        };
        UnplayedLine { number, reason, line: format!("#! {fault}") }
    };
    log.unfired.iter().flatten().map(locate).collect()
}
