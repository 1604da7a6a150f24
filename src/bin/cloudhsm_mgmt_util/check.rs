//! `cloudhsm_mgmt_util check`: plays transcripts and prints where the console differs from them.

use std::path::PathBuf;
use std::time::Instant;

use clap::Args;
use cloudhsm::plural::counted;
use cloudhsm::shell::code;
use cloudhsm::testbed::SessionOptions;
use cloudhsm::transcript::{self, Kind, Saved};

use crate::hsms::Hsms;
use crate::junit::{self, Case};
use crate::record::record;
use crate::text_file::TextFile;

/// Replay transcripts and show the lines that differ
///
/// A transcript is a session as cloudhsm_mgmt_util, key_mgmt_util or cloudhsm-cli prints it. The text after a prompt is
/// typed, and the rest is expected output. Passwords are written out, or read with -env. Lines that begin with # are
/// comments. In an expected line, [..] matches anything, and [=name] matches the same text everywhere; a line [caution]
/// matches the banner before a change. Tabs and the number of spaces do not matter. The startup banner is compared only if
/// the transcript has it. Directives such as `#! setup COMMAND`, `#! tool key_mgmt_util`, `#! clone 2` and
/// `#! server 1 dies after 2` prepare the cluster and inject faults; docs/transcripts.md lists them.
#[derive(Args)]
#[expect(rustdoc::broken_intra_doc_links, reason = "it is a help text, in which a backslash would show")]
#[command(after_help = EXIT_CODES)]
pub(crate) struct CheckArguments {
    /// The transcripts, of at most 10 MB each, or directories to search for *.transcript
    #[arg(value_name = "TRANSCRIPT", required = true)]
    transcripts: Vec<PathBuf>,

    #[command(flatten)]
    hsms: Hsms,

    /// Rewrite the lines that differ, and turn scripts into transcripts. A file with a line that was not run is not changed
    #[arg(long)]
    update: bool,

    /// Also write the results to this file, as JUnit XML
    #[arg(long, value_name = "FILE")]
    junit: Option<PathBuf>,
}

const EXIT_CODES: &str = "\
Exit codes:
  0  every transcript passed, or was updated
  1  the output differs, or a line was not run
  2  wrong usage, configuration, transcript or set-up";

/// The verdict on a transcript.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Verdict {
    Passed,
    Updated,
    /// Not updated, as a line would be lost.
    Kept,
    Differs,
}

impl CheckArguments {
    /// Plays all transcripts; returns the exit code.
    pub(crate) fn run(&self) -> Result<u8, String> {
        let mut cases = Vec::new();
        let checked = self.check_all(&mut cases);
        // Also after an error: CI must not show the report of an earlier run.
        self.junit.iter().try_for_each(|path| junit::write(path, &cases, checked.as_ref().err()))?;
        crate::print(&summary(&checked?));
        Ok(if cases.iter().all(|case| case.failure.is_none()) { 0 } else { code::FAILED })
    }

    fn check_all(&self, cases: &mut Vec<Case>) -> Result<Vec<Verdict>, String> {
        let mut files = Vec::new();
        for path in &self.transcripts {
            files.extend(TextFile::read_all(path, "transcript")?);
        }
        // Before any is played: HSMs that are kept do not forget the first half.
        files.iter().try_for_each(|file| self.accept(file))?;
        let check = |file: &TextFile| {
            let start = Instant::now();
            let (verdict, failure) = self.check(file)?;
            cases.push(Case { name: file.name.clone(), time: start.elapsed(), failure });
            Ok(verdict)
        };
        files.iter().map(check).collect()
    }

    /// Refuses what cannot be played.
    fn accept(&self, file: &TextFile) -> Result<(), String> {
        match file.saved.kind() {
            Kind::Transcript => {
                let masked = transcript::masked_passwords(&file.saved.text);
                if masked.is_empty() { Ok(()) } else { Err(file.errors(&masked, MASKED)) }
            }
            Kind::Script if self.update => Ok(()),
            Kind::Script => Err(file.error(SCRIPT)),
            Kind::Other => Err(file.error("neither a session with its prompts nor a script of commands")),
        }
    }

    /// The verdict, and the explanation of a bad one.
    fn check(&self, file: &TextFile) -> Result<(Verdict, Option<String>), String> {
        let expected = &file.saved.text;
        let (unplayed, printed) = match file.saved.kind() {
            Kind::Script => {
                let played = record(&self.hsms, file, &[], SessionOptions::default())?;
                (played.unplayed, Saved::read(&played.text).text)
            }
            Kind::Transcript | Kind::Other => {
                let played = transcript::replay(expected, &self.hsms.prepare(expected)?);
                let played = played.map_err(|error| file.error(&error))?;
                (played.unplayed, transcript::as_saved(expected, &Saved::read(&played.text).text))
            }
        };
        let report = file.report(&unplayed);
        match (printed == *expected, unplayed.is_empty(), self.update) {
            (true, true, _) => return Ok((Verdict::Passed, None)),
            (false, true, true) => return file.write(&printed).map(|()| (Verdict::Updated, None)),
            // What follows from a line that was not played cannot be known.
            (_, false, true) => return Ok((Verdict::Kept, Some(report))),
            (_, _, false) => {}
        }
        let diff = transcript::diff(expected, &printed, &file.name);
        crate::print(&diff);
        Ok((Verdict::Differs, Some(report + &diff)))
    }
}

const MASKED: &str = "this password is masked; write it out, or use -env NAME in its place";

const SCRIPT: &str =
    "a script without prompts; `check --update` makes a transcript of it, `record` prints one";

/// `2 transcripts passed, 1 differs`
fn summary(verdicts: &[Verdict]) -> String {
    let words = [
        (Verdict::Passed, "passed"),
        (Verdict::Updated, "updated"),
        (Verdict::Kept, "not updated"),
        (Verdict::Differs, "differs"),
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
