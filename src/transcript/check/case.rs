//! The results of `check` as text: each file's messages, the summary, and the exit code.

use std::path::Path;
use std::time::Duration;

use super::first_play::FirstPlay;
use super::verdict::Verdict;
use crate::runner::code;
use crate::tools::Tool;
use crate::transcript::{Finding, FindingKind, Severity};
use crate::ui::plural::counted;
use crate::ui::sanitize::shown_path;

/// One file's result.
pub(crate) struct Case {
    pub(crate) name: String,
    pub(crate) verdict: Verdict,
    pub(crate) time: Duration,
    /// The findings in the order of the file.
    pub(crate) findings: Vec<Finding>,
    pub(crate) diff: String,
    /// Whether the file differs, and `--update` would rewrite it.
    pub(crate) is_updatable: bool,
    pub(crate) first_play: FirstPlay,
}

/// Each verdict in the order of the summary, with its word. `Skipped` is missing, because the summary counts
/// transcripts, and a skipped file is not a transcript.
const WORDS: [(Verdict, &str); 8] = [
    (Verdict::Passed, "passed"),
    (Verdict::Updated, "updated"),
    (Verdict::NotUpdated, "not updated"),
    (Verdict::Differs, "differs"),
    (Verdict::Invalid, "invalid"),
    (Verdict::FailedAsSkipped, "failed as skipped"),
    (Verdict::Interrupted, "interrupted"),
    (Verdict::NotRun, "not run"),
];

impl Case {
    pub(crate) fn new(path: &Path, verdict: Verdict) -> Self {
        Self {
            name: shown_path(path),
            verdict,
            time: Duration::ZERO,
            findings: Vec::new(),
            diff: String::new(),
            is_updatable: false,
            first_play: FirstPlay::default(),
        }
    }

    pub(crate) fn end_command(&mut self, verdict: Verdict, findings: Vec<Finding>) {
        self.verdict = verdict;
        self.findings = findings;
    }

    pub(crate) fn is_success(&self) -> bool {
        matches!(self.verdict, Verdict::Passed | Verdict::Updated | Verdict::Skipped)
    }

    /// Returns whether a login has failed on a lasting cluster, in which case no later file may run.
    pub(crate) fn has_failed_login(&self) -> bool {
        self.findings.iter().any(|finding| finding.kind == FindingKind::FailedLogin)
    }

    /// Returns the lines for standard error. They omit the finding that the output differs, because the diff already
    /// shows that.
    pub(crate) fn messages(&self) -> String {
        let findings =
            self.findings.iter().filter(|finding| !matches!(finding.kind, FindingKind::Differs(_)));
        let lines = lines(&self.name, findings);
        if self.verdict == Verdict::Invalid { format!("{}: {lines}", Tool::Cmu.name()) } else { lines }
    }

    /// Returns all findings and the diff.
    pub(crate) fn report(&self) -> String {
        lines(&self.name, &self.findings) + &self.diff
    }

    /// Returns one line that says what is wrong.
    pub(crate) fn message(&self) -> String {
        let Some(finding) = self.first_problem().or(self.findings.first()) else {
            return self.word().to_owned();
        };
        finding.in_file(&self.name).lines().next().unwrap_or_default().to_owned()
    }

    /// Returns the line number of the first problem.
    pub(crate) fn line(&self) -> Option<usize> {
        self.first_problem()?.line
    }

    /// Returns the first finding of a failed file that is more than a warning, a note or other advice.
    fn first_problem(&self) -> Option<&Finding> {
        let is_advice = |it: &&Finding| {
            matches!(it.kind.severity(), Severity::Explanation | Severity::Warning | Severity::Note)
        };
        if self.is_success() { None } else { self.findings.iter().find(|finding| !is_advice(finding)) }
    }

    fn word(&self) -> &'static str {
        WORDS.into_iter().find(|(verdict, _)| *verdict == self.verdict).map_or("", |(_, word)| word)
    }
}

/// Returns each finding on a line of its own.
pub(crate) fn lines<'f>(name: &str, findings: impl IntoIterator<Item = &'f Finding>) -> String {
    findings.into_iter().map(|finding| finding.in_file(name) + "\n").collect()
}

/// Returns the summary, which names the files that have failed, above a last line such as
/// `2 transcripts passed, 1 differs`. If every file is invalid or skipped, the summary is empty, because the errors
/// have said it all.
pub(crate) fn summary(cases: &[Case]) -> String {
    if cases.iter().all(|case| matches!(case.verdict, Verdict::Invalid | Verdict::Skipped)) {
        return String::new();
    }
    let failure_line = |case: &Case| {
        let line = case.line().map(|line| format!(":{line}")).unwrap_or_default();
        format!("{}: {}{line}\n", case.word(), case.name)
    };
    let failed = cases.iter().filter(|case| !case.is_success() && case.verdict != Verdict::NotRun);
    let mut parts: Vec<String> = Vec::new();
    for (verdict, word) in WORDS {
        let count = cases.iter().filter(|case| case.verdict == verdict).count();
        let word = if verdict == Verdict::Differs && count > 1 { "differ" } else { word };
        match (count, parts.is_empty()) {
            (0, _) => {}
            (_, true) => parts.push(format!("{} {word}", counted(count, "transcript"))),
            (_, false) => parts.push(format!("{count} {word}")),
        }
    }
    let hint = match cases.iter().filter(|case| case.is_updatable).count() {
        0 => String::new(),
        count => format!("If the new output is right, --update rewrites {}.\n", counted(count, "file")),
    };
    format!("{hint}{}{}\n", failed.map(failure_line).collect::<String>(), parts.join(", "))
}

pub(crate) fn exit_code(cases: &[Case]) -> u8 {
    match cases.iter().all(Case::is_success) {
        true => 0,
        false if cases.iter().any(|case| case.verdict == Verdict::Invalid) => code::WRONG,
        false => code::FAILED,
    }
}
