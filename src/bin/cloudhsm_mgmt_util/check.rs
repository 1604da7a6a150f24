//! `cloudhsm_mgmt_util check`: plays transcripts and prints where the console differs from them.

use std::path::PathBuf;

use clap::Args;
use cloudhsm::cmu::Caution;
use cloudhsm::plural::counted;
use cloudhsm::shell::code;
use cloudhsm::transcript::{self, Kind, Saved};

use crate::hsms::Hsms;
use crate::record::record;
use crate::text_file::TextFile;

/// Play transcripts and show the lines in which the console differs from them
///
/// A transcript is a session as the console prints it: the text after a prompt or a question is typed, all the rest is
/// expected. Passwords are written out, or read by -env. Lines that begin with # are comments. In an expected line, [..]
/// matches anything, and [=name] the same text everywhere; a line [caution] stands for the banner before a change. Tabs
/// and the number of blanks do not matter. The start-up banner is expected only if the transcript has it. A line such as
/// `#! server 1 dies after 2` makes a server of --dev fail on purpose; docs/transcripts.md lists what else can go wrong.
#[derive(Args)]
#[expect(rustdoc::broken_intra_doc_links, reason = "it is a help text, in which a backslash would show")]
#[command(after_help = EXIT_CODES)]
pub(crate) struct CheckArguments {
    /// The transcripts, of at most 10 MB each
    #[arg(value_name = "TRANSCRIPT", required = true)]
    transcripts: Vec<PathBuf>,

    #[command(flatten)]
    hsms: Hsms,

    /// Rewrite the transcripts with what the console did, and make transcripts of scripts; lines that still match stay. A
    /// file with a line that was not played is not changed
    #[arg(long)]
    update: bool,
}

const EXIT_CODES: &str = "\
Exit codes:
  0  the console did what the transcripts say, or they were updated
  1  it did not, or did not get to a line that should be typed
  2  wrong usage, configuration or transcript";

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
        let files: Vec<TextFile> =
            self.transcripts.iter().map(|path| TextFile::read(path)).collect::<Result<_, _>>()?;
        // Before any is played: HSMs that are kept do not forget the first half.
        files.iter().try_for_each(|file| self.accept(file))?;
        let verdicts: Vec<Verdict> = files.iter().map(|file| self.check(file)).collect::<Result<_, _>>()?;
        crate::print(&summary(&verdicts));
        let is_good = |verdict: &Verdict| matches!(verdict, Verdict::Passed | Verdict::Updated);
        Ok(if verdicts.iter().all(is_good) { 0 } else { code::FAILED })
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

    fn check(&self, file: &TextFile) -> Result<Verdict, String> {
        let expected = &file.saved.text;
        let (unplayed, printed) = match file.saved.kind() {
            Kind::Script => {
                let played = record(&self.hsms, file, Caution::Asked)?;
                (played.unplayed, Saved::read(&played.text).text)
            }
            Kind::Transcript | Kind::Other => {
                let played = self.hsms.play(expected).map_err(|error| file.error(&error))?;
                (played.unplayed, transcript::as_saved(expected, &Saved::read(&played.text).text))
            }
        };
        file.report(&unplayed);
        match (printed == *expected, unplayed.is_empty(), self.update) {
            (true, true, _) => return Ok(Verdict::Passed),
            (false, true, true) => {
                file.write(&printed)?;
                return Ok(Verdict::Updated);
            }
            // What follows from a line that was not played cannot be known.
            (_, false, true) => return Ok(Verdict::Kept),
            (_, _, false) => {}
        }
        crate::print(&transcript::diff(expected, &printed, &file.name));
        Ok(Verdict::Differs)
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
