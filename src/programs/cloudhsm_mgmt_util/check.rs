//! `cloudhsm_mgmt_util check`: plays transcripts and prints where the console differs from them.

use std::path::PathBuf;
use std::time::Instant;

use clap::Args;

use super::PROGRAM;
use super::hsms::{HsmArguments, Hsms};
use super::junit::{self, Case, Problem};
use super::record::{record, reject_passwords};
use super::text_file::{Found, TextFile, reported};
use crate::console;
use crate::plural::counted;
use crate::shell::code;
use crate::testbed::SessionOptions;
use crate::transcript::{self, FailureKind, Kind, Playback};

/// Replay transcripts and show the lines that differ
///
/// A transcript is a session as cloudhsm_mgmt_util, key_mgmt_util or cloudhsm-cli prints it. The text after a prompt is
/// typed, and the rest is expected output. Passwords are written out, or read with -env. Lines that begin with # are
/// comments. In an expected line, [..] matches anything, and [=name] matches the same text everywhere; a line [caution]
/// matches the banner before a change. Blank lines, tabs and the number of spaces do not matter. The startup banner is
/// compared only if the transcript has it. Directives such as `#! cluster 2`, `#! setup COMMAND`, `#! clone 2`,
/// `#! server 1 dies after 2` and `#! file PATH` prepare the cluster, inject faults and compare files; docs/transcripts.md
/// lists them.
#[derive(Args)]
#[expect(rustdoc::broken_intra_doc_links, reason = "it is a help text, in which a backslash would show")]
#[command(after_help = crate::programs::with_manual(EXIT_CODES, "transcripts.md"))]
pub(super) struct CheckArguments {
    /// The transcripts, of at most 10 MB each, or directories to search for *.transcript
    #[arg(value_name = "TRANSCRIPT", required = true)]
    transcripts: Vec<PathBuf>,

    #[command(flatten)]
    hsms: HsmArguments,

    /// Show and rewrite the lines that differ, and turn scripts into transcripts. A file is not changed if a line was not
    /// run, or a command newly fails
    #[arg(long)]
    update: bool,

    /// With --update, also accept commands that newly fail
    #[arg(long, requires = "update")]
    accept_failures: bool,

    /// Also write the results to this file, as JUnit XML
    #[arg(long, value_name = "FILE")]
    junit: Option<PathBuf>,
}

const EXIT_CODES: &str = "\
Exit codes:
  0  every transcript passed, or was updated
  1  the output differs, a line was not run, a fault never fired, or a transcript runs nothing
  2  usage or configuration error, or an invalid transcript or set-up; other files still run";

/// The verdict on a transcript.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Verdict {
    Passed,
    Updated,
    /// The file was not updated, because a line would be lost or a new failure accepted.
    Kept,
    Differs,
    /// The transcript could not be played.
    Invalid,
}

impl CheckArguments {
    /// Plays all transcripts; returns the exit code.
    pub(super) fn run(&self) -> Result<u8, String> {
        let hsms = self.hsms.load();
        let found = self.transcripts.iter().flat_map(|path| TextFile::find(path, "transcript"));
        let (verdicts, cases): (Vec<Verdict>, Vec<Case>) = found.map(|found| self.case(&hsms, found)).unzip();
        // Write the report even after an error: CI must not show that of an earlier run.
        self.junit.iter().try_for_each(|path| junit::write(path, &cases))?;
        hsms?;
        if verdicts.iter().any(|verdict| *verdict != Verdict::Invalid) {
            super::print(&summary(&verdicts));
        }
        Ok(match cases.iter().all(|case| case.problem.is_none()) {
            true => 0,
            false if verdicts.contains(&Verdict::Invalid) => code::WRONG,
            false => code::FAILED,
        })
    }

    fn case(&self, hsms: &Result<Hsms, String>, (path, error): Found) -> (Verdict, Case) {
        let start = Instant::now();
        let checked = hsms.as_ref().map_err(String::clone).and_then(|hsms| {
            let file = error.map_or_else(|| TextFile::read(&path), Err);
            let checked = file.and_then(|file| self.check(hsms, &file));
            checked.inspect_err(|error| console::report(&format!("{PROGRAM}: {error}")))
        });
        let (verdict, problem) = match checked {
            Ok((verdict, report)) => (verdict, report.map(Problem::Failure)),
            Err(error) => (Verdict::Invalid, Some(Problem::Error(error))),
        };
        (verdict, Case { name: path.display().to_string(), time: start.elapsed(), problem })
    }

    /// Returns the verdict, and the explanation of a bad one.
    fn check(&self, hsms: &Hsms, file: &TextFile) -> Result<(Verdict, Option<String>), String> {
        let played = self.play(hsms, file)?;
        let diff = played.diff(&file.name);
        super::print(&diff);
        let mut report = file.report(&played.unplayed);
        if !played.has_run {
            report += &reported(file.error("it runs no command"));
        }
        if report.is_empty() && diff.is_empty() {
            return Ok((Verdict::Passed, None));
        }
        if !self.update {
            return Ok((Verdict::Differs, Some(report + &diff)));
        }
        let failures =
            file.report_failures(played.failures.iter().filter(|it| it.kind != FailureKind::Expected));
        if !self.accept_failures
            && played.failures.iter().any(|failure| failure.kind == FailureKind::Regression)
        {
            report += &(failures + &reported(file.error(NEWLY_FAILS)));
        }
        if !report.is_empty() {
            return Ok((Verdict::Kept, Some(report + &diff)));
        }
        file.write(&played.text).map(|()| (Verdict::Updated, None))
    }

    fn play(&self, hsms: &Hsms, file: &TextFile) -> Result<Playback, String> {
        let text = &file.saved.text;
        match file.saved.kind() {
            Kind::Transcript => match transcript::masked_passwords(text).as_slice() {
                [] => hsms.run(file, |testbed| transcript::replay(text, testbed)),
                masked => Err(file.errors(masked, MASKED)),
            },
            Kind::Script if self.update => {
                reject_passwords(&self.hsms, file)?;
                record(hsms, file, &[], SessionOptions::default())
            }
            Kind::Script => Err(file.error(SCRIPT)),
            Kind::Other => Err(file.error("neither a session with its prompts nor a script of commands")),
        }
    }
}

const NEWLY_FAILS: &str = "not updated, as a command newly fails; --accept-failures accepts that";

const MASKED: &str = "this password is masked; write it out, or use -env NAME in its place";

const SCRIPT: &str =
    "a script without prompts; `check --update` makes a transcript of it, `record` prints one";

/// Returns a line such as `2 transcripts passed, 1 differs`.
fn summary(verdicts: &[Verdict]) -> String {
    let words = [
        (Verdict::Passed, "passed"),
        (Verdict::Updated, "updated"),
        (Verdict::Kept, "not updated"),
        (Verdict::Differs, "differs"),
        (Verdict::Invalid, "invalid"),
    ];
    let mut parts: Vec<String> = Vec::new();
    for (verdict, word) in words {
        let count = verdicts.iter().filter(|other| **other == verdict).count();
        let word = if verdict == Verdict::Differs && count > 1 { "differ" } else { word };
        match (count, parts.is_empty()) {
            (0, _) => {}
            (_, true) => parts.push(format!("{} {word}", counted(count, "transcript"))),
            (_, false) => parts.push(format!("{count} {word}")),
        }
    }
    format!("{}\n", parts.join(", "))
}
