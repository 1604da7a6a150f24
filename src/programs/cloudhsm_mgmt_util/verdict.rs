//! The verdicts of `check`, their summary and their exit code.

use std::path::Path;
use std::time::Duration;

use crate::plural::counted;
use crate::shell::code;

/// The verdict on a file.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Verdict {
    Passed,
    Updated,
    /// The file was not updated, because a line would be lost or a new failure accepted.
    Kept,
    Differs,
    /// The file could not be played.
    Invalid,
    Interrupted,
    NotRun,
}

/// One file's result.
pub(super) struct Case {
    pub(super) name: String,
    pub(super) verdict: Verdict,
    pub(super) time: Duration,
    /// The reasons for a bad verdict. The first line is the most important one.
    pub(super) report: String,
}

/// Each verdict in the order of the summary, with its word.
const WORDS: [(Verdict, &str); 7] = [
    (Verdict::Passed, "passed"),
    (Verdict::Updated, "updated"),
    (Verdict::Kept, "not updated"),
    (Verdict::Differs, "differs"),
    (Verdict::Invalid, "invalid"),
    (Verdict::Interrupted, "interrupted"),
    (Verdict::NotRun, "not run"),
];

impl Case {
    pub(super) fn new(path: &Path, verdict: Verdict) -> Self {
        Self { name: path.display().to_string(), verdict, time: Duration::ZERO, report: String::new() }
    }

    pub(super) fn fail(&mut self, verdict: Verdict, report: &str) {
        self.verdict = verdict;
        report.clone_into(&mut self.report);
    }

    pub(super) fn is_success(&self) -> bool {
        matches!(self.verdict, Verdict::Passed | Verdict::Updated)
    }

    /// Returns one line that says what is wrong.
    pub(super) fn message(&self) -> &str {
        self.report.lines().next().unwrap_or(self.word())
    }

    /// Returns the first line number that the report names, in the form `file:7:` or `file: line 7:`.
    pub(super) fn line(&self) -> Option<usize> {
        self.report.lines().find_map(|line| {
            let place = line.strip_prefix(&self.name)?.strip_prefix(':')?;
            place.strip_prefix(" line ").unwrap_or(place).split_once(':')?.0.parse().ok()
        })
    }

    fn word(&self) -> &'static str {
        WORDS.into_iter().find(|(verdict, _)| *verdict == self.verdict).map_or("", |(_, word)| word)
    }
}

/// Names the files that have failed, above a last line such as `2 transcripts passed, 1 differs`. If no file could be
/// played, the errors have said it all.
pub(super) fn summary(cases: &[Case]) -> String {
    if cases.iter().all(|case| case.verdict == Verdict::Invalid) {
        return String::new();
    }
    let name = |case: &Case| {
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
    format!("{}{}\n", failed.map(name).collect::<String>(), parts.join(", "))
}

pub(super) fn exit_code(cases: &[Case]) -> u8 {
    match cases.iter().all(Case::is_success) {
        true => 0,
        false if cases.iter().any(|case| case.verdict == Verdict::Invalid) => code::WRONG,
        false => code::FAILED,
    }
}
