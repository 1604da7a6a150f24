//! The result of a run: what differs, what was not played, and which commands failed.

use std::mem;

use protocol::Secret;

use super::diff::{first_difference, unified};
use super::mask::Mask;
use super::stabilize::Wildcards;
use crate::outcome::{CommandResult, Unstable};
use crate::testbed::{Testbed, Unused};
use crate::transcript::compare::doubt::is_promptless;
use crate::transcript::compare::evaluation::Evaluation;
use crate::transcript::compare::reason::activation_hint;
use crate::transcript::compare::tolerance::addresses::first_foreign_address;
use crate::transcript::compare::whole::{Change, differ, new_text, removed_lines};
use crate::transcript::failure::{Failure, FailureKind, UnplayedLine, UnplayedReason};
use crate::transcript::finding::{Finding, FindingKind};
use crate::transcript::form::Form;
use crate::transcript::journal::{Entry, Journal, Log, Output};
use crate::transcript::line::LineKind;
use crate::transcript::step::Source;

/// The result of playing a transcript or recording a script.
#[derive(Default)]
pub struct Playback {
    /// The transcript as it should read: what matched is unchanged, and what is new has wildcards for unstable values.
    pub text: String,
    /// The lines that should have had an effect, and had none.
    pub unplayed: Vec<UnplayedLine>,
    /// The commands that failed.
    pub failures: Vec<Failure>,
    /// Whether the run checked anything: a command other than `quit`, a file, a setup, or a tool's startup.
    pub has_run: bool,
    /// The number of commands that have run.
    pub(crate) commands: usize,
    /// Whether a hidden line of a page is among them.
    pub(crate) has_hidden_command: bool,
    /// Whether a command has used a pipe or a device, so that the run cannot be repeated.
    pub(crate) has_used_stream: bool,
    /// What else the run has found.
    pub(crate) findings: Vec<Finding>,
    pub(crate) changes: Vec<Change>,
    /// Hides the file's passwords.
    pub(crate) mask: Mask,
}

impl Playback {
    /// Concludes a run.
    pub(crate) fn of_run(journal: &Journal, evaluation: &mut Evaluation, testbed: &Testbed) -> Self {
        let mut log = mem::take(&mut *journal.log());
        log.unfired.get_or_insert_with(|| testbed.unused());
        evaluation.advance(&log);
        let compared = mem::take(&mut evaluation.compared);
        let form = evaluation.form;

        let mut unplayed = mem::take(&mut log.unplayed);
        unplayed.extend(never_fired(&log));
        let mut findings = mem::take(&mut log.findings);
        findings.append(&mut evaluation.findings);
        findings.extend(evaluation.stopped_at.map(|line| FindingKind::Stopped.at(line)));
        findings.extend(activation_hint(&log, form));
        if !form.shows_excerpts() {
            findings.extend(address_hint(&log, &compared, &evaluation.hsms));
        }

        // Choose wildcards after all comparisons, so that a new line can reuse a name that a later line binds.
        let bindings = &evaluation.comparison.bindings;
        let mut wildcards = Wildcards::new(bindings, &log.origins.stable());
        let mut changes = Vec::new();
        for (entry, compared) in log.entries.iter().zip(compared) {
            if let Entry::Output(output) = entry {
                for (number, text) in removed_lines(output.number, &compared) {
                    unplayed.extend(without_prompt(number, text, output, form));
                }
                if let Some(command) = output.command.and_then(|index| log.commands.get(index)) {
                    wildcards.begin(&unstable(&command.result, testbed));
                }
            }
            changes.extend(stabilized(compared, &mut wildcards));
        }
        unplayed.sort_by_key(|line| line.number);

        let has_other_check = if form.counts_setup() { log.has_set_up } else { evaluation.has_whole_banner };
        let text = new_text(&changes);
        // The search for passwords takes longer than the run, and a clean run quotes no line.
        let is_clean = !differ(&changes) && unplayed.is_empty() && evaluation.failures.is_empty();
        let mut played = Self {
            mask: if is_clean { Mask::default() } else { Mask::of(&text) },
            text,
            unplayed,
            failures: mem::take(&mut evaluation.failures),
            has_run: evaluation.has_command || log.checks_startup || has_other_check,
            commands: log.commands.len(),
            has_hidden_command: log.commands.iter().any(|command| command.source == Source::Hidden),
            has_used_stream: log.origins.has_used_stream(),
            findings,
            changes,
        };
        played.mask_messages(&log.answers);
        played
    }

    /// Removes the file's passwords from the messages, and the answers that prompts have taken.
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

    /// Replaces each line of a recording by what `restate` returns for it.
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

    /// Returns the unified diff from the transcript to [`text`](Self::text), without passwords.
    #[must_use]
    pub fn diff(&self, name: &str) -> String {
        if !self.differs() {
            return String::new();
        }
        let mask = self.file_mask();
        unified(&self.changes, name, |line| mask.line(line))
    }

    /// Returns the line number and the text of the first command whose output differs, without its password. If that
    /// output is above all commands, returns its own line.
    pub(crate) fn first_difference(&self) -> Option<(usize, String)> {
        let (number, line) = first_difference(&self.changes)?;
        Some((number, self.mask.line(line).trim().to_owned()))
    }

    /// Returns a mask that also knows the lines which were not played: the file's prose, and its stale output.
    fn file_mask(&self) -> Mask {
        let mut saved = String::new();
        for change in &self.changes {
            if let Change::Same(text) | Change::Removed(text) = change {
                saved.push_str(text);
            }
        }
        self.mask.with_file(&saved)
    }

    /// Counts the file's lines that the run has not borne out, including the commands that have newly failed.
    pub(crate) fn unconfirmed_lines(&self) -> usize {
        let is_lost = |change: &&Change| matches!(change, Change::Removed(text) if !text.trim().is_empty());
        let regressions = self.failures.iter().filter(|failure| failure.kind == FailureKind::Regression);
        self.changes.iter().filter(is_lost).count() + self.unplayed.len() + regressions.count()
    }
}

/// Advises a page for a session that was saved on another cluster, whose addresses an update would overwrite.
fn address_hint(log: &Log, compared: &[Vec<Change>], hsms: &[String]) -> Option<Finding> {
    log.entries.iter().zip(compared).find_map(|(entry, changes)| {
        let Entry::Output(output) = entry else { return None };
        Some(FindingKind::OtherAddress.at(first_foreign_address(output.number, changes, hsms)?))
    })
}

fn unstable(result: &CommandResult, testbed: &Testbed) -> Vec<Unstable> {
    let mut unstable = result.unstable.clone();
    // Only on a new cluster do the keys of the next run get the same handles.
    if testbed.is_configured() {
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
            comments.push(Change::Moved(line.clone()));
            Change::Removed(line)
        }
        other => other,
    };
    let mut changes: Vec<Change> = changes.into_iter().map(stabilize).collect();
    changes.append(&mut comments);
    changes
}

fn never_fired(log: &Log) -> Vec<UnplayedLine> {
    let mut faults: Vec<&(usize, Unused)> = log.faults.iter().collect();
    let locate = |fault: &Unused| {
        let at = faults.iter().rposition(|(_, injected)| injected == fault);
        // A fault of the set-up file has no line here.
        let number = at.map_or(1, |at| faults.remove(at).0);
        let reason = match fault {
            Unused::Fault(_) => UnplayedReason::NeverFired,
            Unused::Number(_) => UnplayedReason::NeverTaken,
        };
        UnplayedLine { number, reason, line: format!("#! {fault}") }
    };
    log.unfired.iter().flatten().map(locate).collect()
}

/// Reports a removed line if it is a command: an update would drop it.
fn without_prompt(number: usize, text: &str, output: &Output, form: Form) -> Option<UnplayedLine> {
    is_promptless(text, output, form.guess()).then(|| UnplayedLine {
        number,
        reason: UnplayedReason::NoPrompt,
        line: text.trim().to_owned(),
    })
}
