//! Collects the current command's results on each server, and its prompts. They determine the exit code, the summary on
//! standard error, and `--output json`.

use std::collections::BTreeMap;

use serde_json::{Map, Value, json};

use super::Stop;
use super::prompt::{AnswerSource, IGNORE};
use crate::tools::outcome::Outcome;
use client::cluster::ServerError;
use protocol::{Operation, Refusal, Reply};

/// The current command's results, with one row for each server that it has contacted or has information about.
#[derive(Default)]
pub struct Tally {
    rows: BTreeMap<usize, Row>,
    /// Additional fields for the command's JSON object.
    extra: Map<String, Value>,
    /// The command's prompts with their answers, as JSON objects.
    prompts: Vec<Value>,
    /// Whether the answer to the last prompt was Ignore.
    was_ignored: bool,
    /// The reasons why responses were unusable, such as a key that lacks the requested attribute.
    unusable: BTreeMap<usize, String>,
    /// If a server's response was lost, its row keeps that error. This map then has the failure of its last retry.
    failed_retries: BTreeMap<usize, ServerError>,
    /// Whether a server has rejected the change because an earlier run of the same command had already made it.
    is_repetition: bool,
    /// Whether the command has compared servers, and found that they differ.
    has_differences: bool,
    /// What still differs, and why, for a log that has only standard error.
    findings: Vec<String>,
    /// The servers that the command addresses, if it chooses them regardless of the console's mode.
    addressed: Option<Vec<usize>>,
    /// One line for each member of the cluster that is not a server, and so has missed the command's change.
    missed_members: Vec<String>,
    /// Whether the servers' replies are kept, for `--output json`. Otherwise only outcomes are kept.
    keeps_replies: bool,
    unreachable: Unreachable,
}

/// The policy for servers that cannot be reached.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Unreachable {
    /// Exit at startup, as AWS's CMU does, so that nobody changes part of a cluster unknowingly. Later, an unreachable
    /// server makes a command fail.
    #[default]
    GiveUp,
    /// Continue without the server, and name it in every command. `--allow-unreachable` selects this.
    GoOn,
}

/// The result on one server.
pub enum Row {
    /// The server succeeded. Its response is included if responses are kept.
    Done(Option<Reply>),
    /// The server counts as successful, and the command supplies the JSON data itself instead of passing on a reply.
    /// For example, `info` supplies what the console knows about the server. The data may be null.
    Known(Value),
    /// The server accepted the dry run, but received no commit. Or the command has left the server out.
    NotAttempted,
    /// The server rejected the request or did not respond.
    Failed(ServerError),
    /// The server rejected a change that it already has, which the operator has chosen to count as success.
    Excused(ServerError),
    /// The server is not connected. The fields are what the console knows about it, and why it is not connected.
    Missing(Value, String),
}

impl Tally {
    /// Keeps replies from now on.
    pub fn keep_replies(&mut self) {
        self.keeps_replies = true;
    }

    /// Makes commands continue without servers that cannot be reached.
    pub fn go_without_unreachable(&mut self) {
        self.unreachable = Unreachable::GoOn;
    }

    /// Returns whether commands continue without a server that has failed in this way.
    pub(super) fn can_skip(&self, failure: &ServerError) -> bool {
        self.unreachable == Unreachable::GoOn && matches!(failure, ServerError::NotReached(_))
    }

    /// Returns whether replies are kept.
    pub(super) fn keeps_replies(&self) -> bool {
        self.keeps_replies
    }

    /// Forgets the previous command.
    pub(super) fn clear(&mut self) {
        *self = Self { keeps_replies: self.keeps_replies, unreachable: self.unreachable, ..Self::default() };
    }

    /// Records that the compared servers differ. That is a failure of its own, whether or not a server has failed too.
    pub(super) fn note_differences(&mut self) {
        self.has_differences = true;
    }

    pub(super) fn note_findings(&mut self, lines: Vec<String>) {
        self.findings = lines;
    }

    pub(super) fn findings(&self) -> &[String] {
        &self.findings
    }

    pub(super) fn has_differences(&self) -> bool {
        self.has_differences
    }

    /// Records that the command addresses these servers regardless of the console's mode, as `info` does.
    pub(super) fn note_addressed(&mut self, numbers: &[usize]) {
        self.addressed = Some(numbers.to_vec());
    }

    pub(super) fn note_missed_member(&mut self, line: String) {
        self.missed_members.push(line);
    }

    pub(super) fn missed_members(&self) -> &[String] {
        &self.missed_members
    }

    /// Records that an identical command has made the change earlier.
    pub(super) fn note_repetition(&mut self) {
        self.is_repetition = true;
    }

    /// Returns whether an identical command has made the change earlier, on some server.
    pub(super) fn is_repetition(&self) -> bool {
        self.is_repetition
    }

    pub(super) fn was_ignored(&self) -> bool {
        self.was_ignored
    }

    /// Returns whether each server in `scope` has given this refusal, has succeeded, or may be skipped.
    pub(super) fn has_failed_only_by(&self, refusal: Refusal, scope: &[usize]) -> bool {
        scope.iter().all(|number| match self.row(*number) {
            Some(Row::Failed(failure)) => *failure == ServerError::Refused(refusal) || self.can_skip(failure),
            row => row.is_some_and(Row::is_done),
        })
    }

    /// Returns the result on a server, or `None` if the command did not reach it.
    #[must_use]
    pub fn row(&self, number: usize) -> Option<&Row> {
        self.rows.get(&number)
    }

    /// Returns whether the command has no result on any server.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.rows.is_empty()
    }

    /// Records that a server completed the command's operation.
    pub(super) fn done<O: Operation>(&mut self, number: usize, reply: &O::Reply) {
        let kept = self.keeps_replies().then(|| O::wrap(reply.clone()));
        self.rows.insert(number, Row::Done(kept));
    }

    /// Records that a server accepted the dry run.
    pub(super) fn accepted(&mut self, number: usize) {
        self.rows.insert(number, Row::NotAttempted);
    }

    /// Records that a server failed, even if only in a request that prepares the command's own operation.
    pub(super) fn failed(&mut self, number: usize, failure: &ServerError) {
        self.rows.insert(number, Row::Failed(failure.clone()));
    }

    /// Records that one attempt at a change has failed on a server. If the response to an earlier attempt was lost, the
    /// server may have the change all the same, so the lost response remains the server's result.
    pub(super) fn attempt_failed(&mut self, number: usize, failure: &ServerError) {
        if matches!(self.row(number), Some(Row::Failed(ServerError::NoAnswer(_)))) {
            self.failed_retries.insert(number, failure.clone());
        } else {
            self.failed(number, failure);
        }
    }

    /// If the command has failed on a server, returns the failure of the last attempt there. It differs from the
    /// row only after a lost response. Advice needs the last failure, which tells the server's present state.
    pub(super) fn latest_failure(&self, number: usize) -> Option<&ServerError> {
        let Row::Failed(failure) = self.row(number)? else { return None };
        Some(self.failed_retries.get(&number).unwrap_or(failure))
    }

    /// Records that a server rejected a change that it already has, and that this counts as success.
    pub(super) fn excused(&mut self, number: usize, failure: &ServerError) {
        self.rows.insert(number, Row::Excused(failure.clone()));
    }

    /// Records that the [excused](Self::excused) servers do not have the change after all.
    pub(super) fn withdraw_excuses(&mut self) {
        for row in self.rows.values_mut().filter(|row| matches!(row, Row::Excused(_))) {
            *row = Row::NotAttempted;
        }
    }

    /// Records why a server's response is unusable.
    pub(super) fn unusable(&mut self, number: usize, reason: &str) {
        self.unusable.insert(number, reason.to_owned());
    }

    /// Records why the command leaves out a server that has not failed.
    pub(super) fn left_out(&mut self, number: usize, reason: &str) {
        self.rows.insert(number, Row::NotAttempted);
        self.unusable(number, reason);
    }

    /// Records a prompt and its answer.
    pub(super) fn record_prompt(&mut self, prompt: &str, answer: &str, source: AnswerSource) {
        self.was_ignored = answer == IGNORE.letter;
        let answered_by = match source {
            AnswerSource::Input => "input",
            AnswerSource::Option => "option",
            AnswerSource::Nobody => "nobody",
        };
        if self.keeps_replies() {
            self.prompts.push(json!({ "question": prompt, "answer": answer, "answered_by": answered_by }));
        }
    }

    /// Records that a server counts as successful, with JSON data that the command supplies. See [`Row::Known`].
    pub(super) fn record_data(&mut self, number: usize, data: Value) {
        self.rows.insert(number, Row::Known(data));
    }

    /// Records what the console knows about a server that is not connected.
    pub(super) fn missing(&mut self, number: usize, data: Value, reason: &str) {
        self.rows.insert(number, Row::Missing(data, reason.to_owned()));
    }

    /// Adds a field to the command's object in `--output json`. Without that option, `value` is not called.
    pub(super) fn add_json_field(&mut self, name: &str, value: impl FnOnce() -> Value) {
        if self.keeps_replies() {
            self.extra.insert(name.to_owned(), value());
        }
    }

    /// Takes the additional fields for the command's JSON object.
    pub(super) fn take_extra(&mut self) -> Map<String, Value> {
        let prompts = std::mem::take(&mut self.prompts);
        if !prompts.is_empty() {
            self.extra.insert("questions".to_owned(), prompts.into());
        }
        std::mem::take(&mut self.extra)
    }

    /// Returns each distinct reason for failure, with the servers that it applies to.
    pub(super) fn failures(&self) -> Vec<(String, Vec<usize>)> {
        let mut failures: Vec<(String, Vec<usize>)> = Vec::new();
        for (number, row) in &self.rows {
            let reason = match row {
                Row::Failed(failure) => failure.to_string(),
                Row::Missing(_, reason) => reason.clone(),
                Row::Done(_) | Row::Known(_) | Row::Excused(_) | Row::NotAttempted => {
                    let Some(reason) = self.unusable.get(number) else { continue };
                    reason.clone()
                }
            };
            match failures.iter_mut().find(|(known, _)| *known == reason) {
                Some((_, numbers)) => numbers.push(*number),
                None => failures.push((reason, vec![*number])),
            }
        }
        failures
    }

    /// Returns the outcome of a command that has ended with `stop`. [`Outcome::Failed`] becomes a more precise outcome,
    /// by the results of the servers in `scope`. Any other outcome is returned as it is.
    ///
    /// The difference matters to a script: it can safely repeat a command that reached no server, but not a command
    /// that succeeded on some.
    #[must_use]
    pub(super) fn refine(&self, stop: &Stop, scope: &[usize]) -> Outcome {
        let outcome = stop.outcome();
        if outcome != Outcome::Failed || self.rows.is_empty() {
            return outcome;
        }
        if self.lacks_only_skipped_servers(stop, self.addressed.as_deref().unwrap_or(scope)) {
            return Outcome::Without;
        }

        let (done, others): (Vec<_>, Vec<_>) =
            scope.iter().map(|number| self.rows.get(number)).partition(|row| row.is_some_and(Row::is_done));
        match (done.len(), others.len()) {
            (0, _) if self.rows.values().all(Row::is_unreached) => Outcome::Unreached,
            // Either no server succeeded, or all did and a later step failed, such as writing a file.
            (0, _) | (_, 0) => Outcome::Failed,
            _ => Outcome::Partial,
        }
    }

    /// Returns whether the command went on without the unreachable ones among `servers`, as the operator allows, and
    /// nothing else has gone wrong.
    fn lacks_only_skipped_servers(&self, stop: &Stop, servers: &[usize]) -> bool {
        let has_own_failure = self.has_differences || !matches!(stop, Stop::Servers | Stop::Unchanged);
        if self.unreachable == Unreachable::GiveUp || has_own_failure {
            return false;
        }

        let (skipped, reached): (Vec<usize>, Vec<usize>) =
            servers.iter().partition(|number| self.row(**number).is_some_and(Row::is_unreached));
        let has_succeeded = |number: &usize| {
            self.row(*number).is_some_and(Row::is_done) && !self.unusable.contains_key(number)
        };
        !skipped.is_empty() && !reached.is_empty() && reached.iter().all(has_succeeded)
    }
}

impl Row {
    fn is_done(&self) -> bool {
        match self {
            Self::Done(_) | Self::Known(_) | Self::Excused(_) => true,
            Self::NotAttempted | Self::Failed(_) | Self::Missing(..) => false,
        }
    }

    fn is_unreached(&self) -> bool {
        match self {
            Self::Failed(failure) => matches!(failure, ServerError::NotReached(_)),
            Self::Missing(..) => true,
            Self::Done(_) | Self::Known(_) | Self::Excused(_) | Self::NotAttempted => false,
        }
    }
}
