//! Decides when a run of `check` ends early. On a cluster that keeps its changes, a [`StopRule`] ends the run before
//! later commands can do harm. On any cluster, a directive that has failed ends the run.

use super::evaluation::{Evaluation, OnWarning};
use super::reason::activation_explanation;
use crate::runner::{OnError, Runner, SessionOptions};
use crate::tools::redact_for_any_tool;
use crate::transcript::failure::{FailureKind, UnplayedLine};
use crate::transcript::finding::{Finding, FindingKind};
use crate::transcript::journal::{Journal, Log};
use crate::transcript::severity::Severity;

/// What ends a run early, so that later commands cannot do harm.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum StopRule {
    Never,
    /// Stop before a deletion, if a line above it was not run, or shows another handle than a new key has. In a
    /// script, only a line that `quit` has left out counts.
    AtDoubtfulDeletion,
    /// Stop as `AtDoubtfulDeletion` does, and also after a command that fails although the file does not show that.
    /// A script, or a transcript without output, cannot show a failure yet, so it goes on until the next deletion.
    AtNewFailure,
    /// Stop as `AtNewFailure` does, and also after any other difference in the output, or a line that was not played.
    AtDifference,
    /// The rule of `record`, which runs a script as a pipe does: `AtNewFailure` for a session with `--on-error stop`,
    /// and `AtDoubtfulDeletion` for any other.
    OnRequest,
}

impl StopRule {
    /// Returns the rule that applies to the next session on this runner, given its kind of cluster and `--on-error`.
    pub(crate) fn for_session(self, runner: &Runner) -> Self {
        // The `--on-error` of the file's `#! options`, or else of the command line, or else `stop`.
        let stated = runner.options(SessionOptions { on_error: OnError::Stop, ..SessionOptions::default() });
        let on_command_line = runner.environment.arguments.on_error;
        let is_requested = [on_command_line, runner.arguments().on_error].contains(&Some(OnError::Stop));
        match (on_command_line, stated.on_error) {
            _ if !runner.clusters.is_lasting() => Self::Never,
            (Some(OnError::Continue), _) => Self::Never,
            _ if self == Self::OnRequest && is_requested => Self::AtNewFailure,
            _ if self == Self::OnRequest => Self::AtDoubtfulDeletion,
            (None, OnError::Continue) => self.despite_failures(),
            (Some(OnError::Stop), _) | (None, OnError::Stop) => self,
        }
    }

    /// Returns whether a command that newly fails can end the run.
    pub(crate) fn heeds_failures(self) -> bool {
        matches!(self, Self::AtNewFailure | Self::AtDifference)
    }

    /// Returns the rule that applies instead if the file itself asks for `--on-error continue`.
    fn despite_failures(self) -> Self {
        match self {
            Self::Never | Self::AtDifference | Self::OnRequest => Self::Never,
            Self::AtDoubtfulDeletion | Self::AtNewFailure => Self::AtDoubtfulDeletion,
        }
    }
}

impl Evaluation {
    /// Returns whether the run must stop. Call this only between two commands, when the log has the last command's
    /// result.
    pub(crate) fn stops(&mut self, log: &Log, rule: StopRule) -> bool {
        // A deleting directive may stand at a prompt of the next command, and the log cannot be evaluated while a
        // command runs. So evaluate it now, even if the rule ignores failures.
        if self.stopped_at.is_none() && rule != StopRule::Never {
            self.advance(log);
        }
        if self.stopped_at.is_none() && rule.heeds_failures() {
            let unplayed = log.unplayed.first().map(|line| line.number);
            let difference =
                [self.first_regression, self.first_difference, unplayed].into_iter().flatten().min();
            self.stopped_at = if rule == StopRule::AtDifference { difference } else { self.first_regression };
        }
        if self.stopped_at.is_none() && self.on_warning == OnWarning::Stop {
            self.advance(log);
            let warnings = log.findings.iter().chain(&self.findings).filter(|it| it.is_warning());
            self.stopped_at = warnings.filter_map(|it| it.line).min();
        }
        self.stopped_at.is_some()
    }

    /// Returns whether the run must stop before the deletion in the line with this number.
    pub(crate) fn stops_in_doubt(&mut self, log: &Log, number: usize, rule: StopRule) -> bool {
        if log.running.is_none() {
            self.advance(log);
        }
        let doubt = self.first_doubt.or(log.unplayed.first().map(|line| line.number));
        let difference = self.first_difference.or(self.first_regression);
        let reason = match (doubt, difference, self.first_unsafe_failure) {
            (Some(line), ..) => FindingKind::DeletionBelowDoubt(line),
            (None, Some(line), _) if self.on_warning == OnWarning::Stop => {
                FindingKind::DeletionBelowDifference(line)
            }
            (None, _, Some(line)) if rule.heeds_failures() => FindingKind::DeletionBelowFailure(line),
            (None, ..) => return self.stopped_at.is_some(),
        };
        self.stop_at(number, reason);
        true
    }

    /// Stops the run before the line with this number, unless it has stopped already.
    pub(crate) fn stop_at(&mut self, number: usize, reason: FindingKind) {
        if self.stopped_at.is_none() {
            self.findings.push(reason.at(number));
            self.stopped_at = Some(number);
        }
    }

    /// Returns the value of [`Playback::unsafe_step`](crate::transcript::Playback::unsafe_step). Call this when the run
    /// is over, so that the runner has the file's last `#! options`.
    pub(crate) fn unsafe_step(&self, unplayed: &[UnplayedLine], runner: &Runner) -> Option<usize> {
        if !StopRule::AtNewFailure.for_session(runner).heeds_failures() {
            return None;
        }
        self.first_unsafe_failure.or(unplayed.first().map(|line| line.number))
    }

    /// Fails if the log has an error, such as a failed directive. The run then ends without a diff, which would have
    /// shown the commands that failed earlier. One of those may be the cause. So a directive's error also names the
    /// first unexpected failure, with the explanations up to that line.
    pub(crate) fn check_directives(&mut self, journal: &Journal) -> Result<(), Finding> {
        let mut log = journal.log();
        let Some(mut error) = log.error.take() else { return Ok(()) };
        self.advance(&log);
        if let FindingKind::Directive { reason, .. } = &mut error.kind
            && let Some(cause) = self.failures.iter().find(|it| it.kind != FailureKind::Expected)
        {
            reason.push_str(&format!(
                "\nBefore that, line {}: {}",
                cause.number,
                redact_for_any_tool(&cause.reason)
            ));
            for finding in self.findings.iter().cloned().chain(activation_explanation(&log, self.form)) {
                if finding.kind.severity() == Severity::Explanation && finding.line <= Some(cause.number) {
                    reason.push_str(&format!("\n{}", finding.message()));
                }
            }
        }
        Err(error)
    }
}
