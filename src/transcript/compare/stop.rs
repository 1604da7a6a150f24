//! Ends a run of `check` early after a directive has failed.

use super::evaluation::Evaluation;
use super::reason::activation_explanation;
use crate::tools::redact_for_any_tool;
use crate::transcript::failure::FailureKind;
use crate::transcript::finding::{Finding, FindingKind};
use crate::transcript::journal::Journal;
use crate::transcript::severity::Severity;

impl Evaluation {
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
