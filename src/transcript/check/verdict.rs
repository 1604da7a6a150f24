//! Decides the verdict of `check` on a file. The verdict follows from the findings alone, which are the differences,
//! errors and warnings that reading and playing the file have produced.

use crate::transcript::{FailureKind, Finding, FindingKind, Kind, Playback, Severity};

/// The maximum number of unplayed lines that a report names. An unplayed line should have had an effect, but had none.
/// After the first such line, the others are usually its consequence.
const MAX_UNPLAYED: usize = 10;

/// What `check` does with output that differs from the file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum CheckMode {
    Check,
    Update,
    /// An update that also accepts commands which newly fail, even for lack of an answer.
    AcceptFailures,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Verdict {
    Passed,
    Updated,
    /// The file was not updated, because a line would be lost or a new failure accepted.
    NotUpdated,
    Differs,
    /// The file could not be played.
    Invalid,
    Interrupted,
    NotRun,
    /// The file is a setup, or was found in a directory, but is unreadable or not a test.
    Skipped,
    /// The file was skipped although it may be meant as a test, and `--fail-skipped` makes that a failure.
    FailedAsSkipped,
}

/// Returns all findings of a run.
pub(crate) fn findings(played: &Playback, file: Kind, mode: CheckMode) -> Vec<Finding> {
    let new_failures = played.failures.iter().filter(|failure| failure.kind != FailureKind::Expected);
    let mut findings: Vec<_> =
        new_failures.map(|it| FindingKind::Failed(it.reason.clone()).at(it.number)).collect();
    findings.extend(unplayed(played));
    if let Some((number, command)) = played.first_difference() {
        findings.push(FindingKind::Differs(command).at(number));
    }
    for answer in &played.invented_answers {
        findings.push(if mode == CheckMode::AcceptFailures { answer.note() } else { answer.refusal(file) });
    }
    findings.extend(played.findings.iter().cloned().map(|finding| match finding.kind {
        FindingKind::NowSucceeds if mode == CheckMode::AcceptFailures => {
            Finding { kind: FindingKind::SavedSuccess, ..finding }
        }
        _ => finding,
    }));

    // A file that has checked nothing must not pass.
    if !played.has_run && played.unplayed.is_empty() {
        let kind = match played.commands {
            0 => FindingKind::NoCommand,
            _ if played.has_hidden_command => FindingKind::OnlyHidden,
            _ => FindingKind::OnlyQuit,
        };
        findings.push(kind.into());
    }
    findings
}

/// Returns the first lines that had no effect, and the number of the others.
pub(crate) fn unplayed(played: &Playback) -> Vec<Finding> {
    let mut findings: Vec<Finding> = played.unplayed.iter().take(MAX_UNPLAYED).map(Finding::from).collect();
    if played.unplayed.len() > MAX_UNPLAYED {
        findings.push(FindingKind::MoreUnplayed(played.unplayed.len() - MAX_UNPLAYED).into());
    }
    findings
}

/// If the findings include a warning, adds `failure` at the line of the first warning. Returns
/// whether there is a warning.
pub(crate) fn escalate(findings: &mut Vec<Finding>, failure: FindingKind) -> bool {
    findings.sort_by_key(|finding| finding.line);
    let first = findings.iter().find(|finding| finding.is_warning());
    let Some(line) = first.map(|warning| warning.line) else { return false };
    findings.push(Finding { line, kind: failure });
    true
}

/// Returns the verdict, and the findings that are worth reporting with it, in the order of the file.
pub(crate) fn judge(mut findings: Vec<Finding>, mode: CheckMode) -> (Verdict, Vec<Finding>) {
    let has = |wanted: &dyn Fn(&FindingKind) -> bool| findings.iter().any(|finding| wanted(&finding.kind));
    let has_severity = |severity| has(&|kind| kind.severity() == severity);
    let has_failed_command = has(&|kind| matches!(kind, FindingKind::Failed(_)));
    // A command that newly fails blocks an update until the user passes `--accept-failures`. That option is not
    // suggested if the page has no place to show the failure, because the update is then refused anyway. Nor is it
    // suggested if an answer is missing, because that may be the cause of all the failures.
    let needs_accept_failures = mode == CheckMode::Update
        && has_failed_command
        && !has(&|kind| {
            matches!(kind, FindingKind::NoPlaceForFailure | FindingKind::WouldInventAnswer { .. })
        });

    let verdict = if has_severity(Severity::Error) {
        Verdict::Invalid
    } else if !has_severity(Severity::Failure) && !has_severity(Severity::Difference) {
        Verdict::Passed
    } else if mode == CheckMode::Check {
        Verdict::Differs
    } else if needs_accept_failures || has_severity(Severity::Failure) || has_severity(Severity::Refusal) {
        Verdict::NotUpdated
    } else {
        Verdict::Updated
    };

    findings.retain(|finding| match finding.kind.severity() {
        // An update accepts output that differs, so a difference is never the reason why a file was not updated. A
        // script even differs from its first line on.
        Severity::Difference if matches!(finding.kind, FindingKind::Differs(_)) => {
            verdict != Verdict::NotUpdated
        }
        // This hint is kept even after a successful update, because the update may have rewritten correct lines.
        Severity::Explanation if finding.kind == FindingKind::TooLongToAlign => true,
        Severity::Note if finding.kind == FindingKind::SavedSuccess => verdict == Verdict::Updated,
        Severity::Error | Severity::Failure | Severity::Difference | Severity::Warning | Severity::Note => {
            true
        }
        // This matters only if an update was attempted.
        Severity::Refusal => verdict == Verdict::NotUpdated,
        // An explanation gives the likely cause of a failure, so it needs a failed file or a failed command.
        Severity::Explanation => {
            verdict != Verdict::Passed && (verdict != Verdict::Updated || has_failed_command)
        }
    });

    if needs_accept_failures {
        findings.push(FindingKind::NewlyFails.into());
    }
    findings.sort_by_key(|finding| finding.line.unwrap_or(usize::MAX));
    (verdict, findings)
}

#[cfg(test)]
mod tests {
    use super::{CheckMode, FindingKind, Verdict, judge};

    #[test]
    fn the_verdict_follows_from_the_findings() {
        let differs = || FindingKind::Differs(String::new()).at(2);
        let failed = || FindingKind::Failed(String::new()).at(2);
        let hint = || FindingKind::NotActivated("").at(1);

        for (findings, verdicts, reported) in [
            (vec![], [Verdict::Passed; 3], [0; 3]),
            (vec![hint(), FindingKind::UncomparedOutput.at(9)], [Verdict::Passed; 3], [1; 3]),
            (vec![differs(), hint()], [Verdict::Differs, Verdict::Updated, Verdict::Updated], [2, 1, 1]),
            (vec![differs(), failed()], [Verdict::Differs, Verdict::NotUpdated, Verdict::Updated], [2, 2, 2]),
            (
                vec![differs(), FindingKind::WouldLoseInPage.at(5)],
                [Verdict::Differs, Verdict::NotUpdated, Verdict::NotUpdated],
                [1; 3],
            ),
            (
                vec![failed(), FindingKind::NoPlaceForFailure.at(2)],
                [Verdict::Differs, Verdict::NotUpdated, Verdict::NotUpdated],
                [1, 2, 2],
            ),
            (
                vec![differs(), FindingKind::NowSucceeds.at(2)],
                [Verdict::Differs, Verdict::NotUpdated, Verdict::NotUpdated],
                [1; 3],
            ),
            (
                vec![FindingKind::NoCommand.into()],
                [Verdict::Differs, Verdict::NotUpdated, Verdict::NotUpdated],
                [1; 3],
            ),
            (vec![FindingKind::NoPassword.at(3)], [Verdict::Invalid; 3], [1; 3]),
        ] {
            let judged = [CheckMode::Check, CheckMode::Update, CheckMode::AcceptFailures]
                .map(|mode| judge(findings.clone(), mode));
            assert_eq!(judged.clone().map(|(verdict, _)| verdict), verdicts, "{findings:?}");
            assert_eq!(judged.map(|(_, findings)| findings.len()), reported, "{findings:?}");
        }
    }

    #[test]
    fn findings_are_in_the_order_of_the_file() {
        let findings = vec![
            FindingKind::NoCommand.into(),
            FindingKind::FailedLogin.at(34),
            FindingKind::FailedLogin.at(2),
        ];
        let lines: Vec<_> = judge(findings, CheckMode::Check).1.iter().map(|finding| finding.line).collect();
        assert_eq!(lines, [Some(2), Some(34), None]);
    }
}
