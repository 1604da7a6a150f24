//! The verdict on a run: what differs, what was not played, and which commands failed.

use std::collections::HashMap;
use std::fmt;

use super::compare::{Change, Comparison, new_text};
use super::diff::{first_difference, unified};
use super::journal::{Command, Entry, Log};
use super::mask::Mask;
use super::part::Strictness;
use super::wildcards::Wildcards;
use super::{line, saved_outcome};
use crate::outcome::{CommandResult, Outcome, Unstable};
use crate::testbed::Unused;

/// The result of playing a transcript or recording a script.
#[derive(Default)]
pub struct Playback {
    /// The transcript as it should read: what matched is unchanged, and what is new has wildcards for unstable values.
    pub text: String,
    /// The lines that should have had an effect, and had none.
    pub unplayed: Vec<UnplayedLine>,
    /// The commands that failed.
    pub failures: Vec<Failure>,
    /// Whether the run checked anything: a command other than `quit`, a file, or a tool's startup.
    pub has_run: bool,
    /// The number of commands that have run.
    pub(crate) commands: usize,
    pub(super) changes: Vec<Change>,
    /// The placeholders of a page.
    pub(super) placeholders: Vec<String>,
}

/// A line that had no effect.
pub struct UnplayedLine {
    /// The line number, counted from 1.
    pub number: usize,
    /// The reason why the line had no effect.
    pub reason: UnplayedReason,
    /// The line without its password.
    pub line: String,
}

/// The reason why a line had no effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum UnplayedReason {
    /// The line's prompt did not appear, or no command followed its directive.
    NotPlayed,
    /// The line is a command without its prompt, and so was treated as output.
    NoPrompt,
    /// No request or connection triggered the line's fault.
    NeverFired,
    /// No new key or user took a number of the line's `#! next`.
    NeverTaken,
}

/// A command that failed.
pub struct Failure {
    /// The line number, counted from 1.
    pub number: usize,
    /// The tool's reason, without passwords.
    pub reason: String,
    /// Whether the transcript expected the failure.
    pub kind: FailureKind,
}

/// How a failure relates to the transcript.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FailureKind {
    /// The transcript shows the failure, perhaps in other words.
    Expected,
    /// The file has no output yet, and so expects nothing.
    FirstRun,
    /// The transcript expected the command to succeed, or to fail on fewer servers.
    Regression,
}

/// Whether the handles of new keys are the same in the next run.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Handles {
    /// The handles repeat, because each run has a new cluster.
    Repeatable,
    Unstable,
}

impl fmt::Display for UnplayedReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::NotPlayed => "not played",
            Self::NoPrompt => "not played, as it lacks its prompt",
            Self::NeverFired => "never fired",
            Self::NeverTaken => "never taken",
        })
    }
}

impl Playback {
    /// Compares the output of a run with the transcript, which is empty for a script.
    pub(super) fn evaluate(mut log: Log, transcript: &str, strictness: Strictness, handles: Handles) -> Self {
        let mut comparison = Comparison::new(transcript, strictness);
        let compare = |entry: &Entry| match entry {
            Entry::Kept(line) => vec![Change::Same(line.clone())],
            Entry::Output { expected, printed, .. } => {
                let unstable = result_of(entry, &log).map(|result| result.unstable.as_slice());
                comparison.changes(expected, printed, unstable.unwrap_or_default())
            }
        };
        let compared: Vec<Vec<Change>> = log.entries.iter().map(compare).collect();
        let mut unplayed = std::mem::take(&mut log.unplayed);
        unplayed.extend(never_fired(&log));
        unplayed.extend(log.entries.iter().zip(&compared).flat_map(without_prompts));
        unplayed.sort_by_key(|line| line.number);
        let failures = failures(&log, &compared);
        // Choose wildcards after all comparisons, so that a new line can reuse a name that a later line binds.
        let mut wildcards = Wildcards::new(&comparison.bindings, &log.origins.stable());
        let mut changes = Vec::new();
        for (entry, compared) in log.entries.iter().zip(compared) {
            if let Some(result) = result_of(entry, &log) {
                wildcards.begin(&unstable(result, handles));
            }
            changes.extend(stabilized(compared, &mut wildcards));
        }
        let has_run = log.checks_startup || log.commands.iter().any(|it| it.result.outcome != Outcome::Quit);
        let commands = log.commands.len();
        let mut played = Self {
            text: new_text(&changes),
            unplayed,
            failures,
            has_run,
            commands,
            changes,
            ..Self::default()
        };
        let mask = Mask::of(&played.text);
        played.unplayed.iter_mut().for_each(|it| it.line = mask.line(&it.line));
        played.failures.iter_mut().for_each(|it| it.reason = mask.line(&it.reason));
        played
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
        !self.changes.iter().all(|change| matches!(change, Change::Same(_)))
    }

    /// Returns the unified diff from the transcript to [`text`](Self::text), without passwords.
    #[must_use]
    pub fn diff(&self, name: &str) -> String {
        if !self.differs() {
            return String::new();
        }
        unified(&self.changes, name, self.mask())
    }

    /// Returns the line number and the text of the first command whose output differs, without its password. If that
    /// output is above all commands, returns its own line.
    pub(crate) fn first_difference(&self) -> Option<(usize, String)> {
        let (number, line) = first_difference(&self.changes)?;
        Some((number, self.mask()(line).trim().to_owned()))
    }

    /// Returns the function that masks a line's passwords. A placeholder counts as one word, so that its line is valid.
    fn mask(&self) -> impl Fn(&str) -> String {
        let words: Vec<(&String, String)> = self
            .placeholders
            .iter()
            .enumerate()
            .map(|(index, it)| (it, format!("placeholder{index}_")))
            .collect();
        let mask =
            Mask::of(&words.iter().fold(self.text.clone(), |text, (it, word)| text.replace(*it, word)));
        move |line| {
            let masked =
                mask.line(&words.iter().fold(line.to_owned(), |line, (it, word)| line.replace(*it, word)));
            words.iter().fold(masked, |line, (it, word)| line.replace(word, it))
        }
    }
}

/// Returns the result of the command that printed an entry.
fn result_of<'l>(entry: &Entry, log: &'l Log) -> Option<&'l CommandResult> {
    let Entry::Output { command, .. } = entry else { return None };
    Some(&log.commands.get((*command)?)?.result)
}

fn unstable(result: &CommandResult, handles: Handles) -> Vec<Unstable> {
    let mut unstable = result.unstable.clone();
    for handle in result.new_keys().filter(|_| handles == Handles::Unstable) {
        unstable.push(Unstable::Random { name: "reference", text: format!("{:016x}", handle.0) });
        unstable.extend(["Key Handle", "key handle"].map(Unstable::Measured));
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
        Change::Removed(line) if line.starts_with("# ") => {
            comments.push(Change::Added(line.clone()));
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

/// Returns the commands among the expected lines that were not printed: an update would drop them.
fn without_prompts((entry, changes): (&Entry, &Vec<Change>)) -> Vec<UnplayedLine> {
    let Entry::Output { expected, number, .. } = entry else { return Vec::new() };
    let mut found = Vec::new();
    let mut number = *number;
    for change in changes {
        let (Change::Same(text) | Change::Removed(text)) = change else { continue };
        if matches!(change, Change::Removed(_))
            && line::lacks_prompt(text)
            && !super::advice::lists(expected, text)
        {
            found.push(UnplayedLine {
                number,
                reason: UnplayedReason::NoPrompt,
                line: text.trim().to_owned(),
            });
        }
        number += text.lines().count();
    }
    found
}

fn failures(log: &Log, compared: &[Vec<Change>]) -> Vec<Failure> {
    // The expected and the printed text of each command, and whether they differ.
    let mut texts: HashMap<usize, (String, String, bool)> = HashMap::new();
    for (entry, changes) in log.entries.iter().zip(compared) {
        let Entry::Output { expected, printed, command: Some(command), .. } = entry else { continue };
        let (all_expected, all_printed, differs) = texts.entry(*command).or_default();
        all_expected.push_str(expected);
        all_printed.push_str(printed);
        *differs |= !changes.iter().all(|change| matches!(change, Change::Same(_)));
    }
    // Prompts without any output are a script in another form, which expects nothing.
    let expects_output = texts.values().any(|(expected, ..)| !expected.trim().is_empty());
    let failure = |(index, Command { number, result }): (usize, &Command)| {
        let is_worse = |(expected, printed, differs): &(String, String, bool)| {
            *differs && saved_outcome::is_worse(expected, printed)
        };
        let reason =
            result.error.as_ref().map_or_else(|| "the command failed".to_owned(), ToString::to_string);
        let kind = match texts.get(&index).is_some_and(is_worse) {
            _ if !expects_output => FailureKind::FirstRun,
            true => FailureKind::Regression,
            false => FailureKind::Expected,
        };
        Failure { number: *number, reason, kind }
    };
    log.commands.iter().enumerate().filter(|(_, it)| !it.result.outcome.is_success()).map(failure).collect()
}
