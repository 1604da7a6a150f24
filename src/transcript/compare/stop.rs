//! Ends a run of `check` early: where the runner's guard says so, and on any cluster after a directive has failed.

use super::evaluation::Evaluation;
use super::reason::activation_explanation;
use crate::runner::Hazard;
use crate::tools::redact_for_any_tool;
use crate::transcript::failure::FailureKind;
use crate::transcript::finding::{Finding, FindingKind};
use crate::transcript::journal::{Journal, Log};
use crate::transcript::severity::Severity;

impl Evaluation {
    /// Tells the guard how the run compares with its file so far, and returns whether the run must stop. Call this only
    /// between two commands, when the log has the last command's result.
    pub(crate) fn stops(&mut self, log: &Log) -> bool {
        if self.stopped_at.is_none() && log.guard.policy().is_protective() {
            self.advance(log);
            let warnings = log.findings.iter().chain(&self.findings).filter(|it| it.is_warning());
            if let Some(line) = warnings.filter_map(|it| it.line).min() {
                log.guard.note_line(Hazard::Warning, line);
            }
            self.stopped_at = log.guard.stopping_line();
        }
        self.stopped_at.is_some()
    }

    /// Stops the run before the line with this number, unless it has stopped already.
    pub(crate) fn stop_at(&mut self, number: usize, reason: FindingKind) {
        if self.stopped_at.is_none() {
            self.findings.push(reason.at(number));
            self.stopped_at = Some(number);
        }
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
