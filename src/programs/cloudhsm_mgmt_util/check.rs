//! `cloudhsm_mgmt_util check`: plays transcripts and prints where the console differs from them.

use std::num::NonZero;
use std::path::PathBuf;
use std::sync::Arc;
use std::thread;
use std::time::Instant;

use clap::Args;

use super::batch::{self, Ended, Worker};
use super::hsms::{HsmArguments, Hsms};
use super::record::{Recording, reject_passwords};
use super::text_file::{Found, TextFile};
use super::verdict::{self, Case, Verdict};
use super::{PROGRAM, junit, text};
use crate::console;
use crate::testbed::Testbed;
use crate::transcript::markdown::{Page, Values};
use crate::transcript::{self, FailureKind, Kind, Playback};

/// Replay transcripts and show the lines that differ
///
/// A transcript is a session as cloudhsm_mgmt_util, key_mgmt_util or cloudhsm-cli prints it. The text after a prompt is
/// typed, and the rest is expected output. Passwords are written out, or read with -env. Lines that begin with # are
/// comments. In an expected line, [..] matches anything, and [=name] matches the same text everywhere; a line [caution]
/// matches the banner before a change. Blank lines, tabs and the number of spaces do not matter. The startup banner is
/// compared only if the transcript has it. Directives such as `#! cluster 2`, `#! setup COMMAND`, `#! clone 2`,
/// `#! server 1 dies after 2` and `#! file PATH` prepare the cluster, inject faults and compare files;
/// docs/test-clusters.md lists them. --yes and --on-refusal answer only the prompts that a file does not show.
///
/// In a Markdown page, the code blocks that show a prompt run in order, on one cluster; no shell is run. A page may omit
/// output, whole or with a line `...`, but a command must succeed unless its failure is shown. Any HSM address matches.
/// Directives can stand in HTML comments, and `<!-- #! skip -->` leaves out the next block. On a test cluster,
/// confirmations that the page does not show are answered.
#[derive(Args)]
#[expect(
    rustdoc::broken_intra_doc_links,
    rustdoc::invalid_html_tags,
    reason = "it is a help text, in which a backslash would show"
)]
#[command(after_help = crate::programs::with_manual(EXIT_CODES, "transcripts.md"))]
pub(super) struct CheckArguments {
    /// Transcripts and Markdown pages of at most 10 MB each, or directories to search for *.transcript and for pages with
    /// a `#! cluster` line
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

    /// Give the placeholder <NAME> of a page its value; can be repeated [default: $CLOUDHSM_VAR_NAME]
    #[arg(long = "var", value_name = "NAME=VALUE")]
    values: Vec<String>,

    /// Check this many files at once, unless they share the HSMs of --config [default: the number of processors]
    #[arg(short = 'j', long, value_name = "N")]
    jobs: Option<NonZero<usize>>,
}

const EXIT_CODES: &str = "\
Exit codes:
  0  every transcript passed, or was updated
  1  the output differs, a line was not run, a fault never fired, or a transcript runs nothing
  2  usage or configuration error, or an invalid transcript or set-up; other files still run";

const NEWLY_FAILS: &str = "not updated, as a command newly fails; --accept-failures accepts that";

const NO_BLOCKS: &str = "not updated, as prose could be lost; put the session into code blocks";

const MASKED: &str = "this password is masked; write it out, or use -env NAME in its place";

const SCRIPT: &str =
    "a script without prompts; `check --update` makes a transcript of it, `record` prints one";

/// The result of one file, before anything is printed or written.
struct Checked {
    case: Case,
    stdout: String,
    stderr: String,
    /// The file, and the text that is to replace it.
    update: Option<(TextFile, String)>,
}

impl CheckArguments {
    /// Plays all transcripts; returns the exit code.
    pub(super) fn run(self) -> Result<u8, String> {
        // Not left to clap, whose error would show the argument.
        if !self.values.iter().all(|argument| argument.contains('=')) {
            return Err("--var: the form is NAME=VALUE".to_owned());
        }
        let found: Arc<[Found]> = self.transcripts.iter().flat_map(|path| TextFile::find(path)).collect();
        let mut cases: Vec<Case> = found.iter().map(|(path, _)| Case::new(path, Verdict::NotRun)).collect();
        let junit = self.junit.clone();
        let write_junit = |cases: &[Case]| junit.iter().try_for_each(|path| junit::write(path, cases));
        // CI must not show the report of an earlier run, even if this one is killed.
        junit.iter().for_each(|path| junit::supersede(path, &cases));
        let hsms = match self.hsms.load() {
            Ok(hsms) => hsms,
            Err(error) => {
                cases.iter_mut().for_each(|case| case.fail(Verdict::Invalid, &error));
                return write_junit(&cases).and(Err(error));
            }
        };
        let processors = || thread::available_parallelism().ok();
        let jobs =
            self.jobs.or_else(processors).filter(|_| !self.hsms.is_configured()).map_or(1, usize::from);
        let count = found.len();
        let work = move |index, worker: &Worker| found.get(index).map(|it| self.checked(&hsms, it, worker));
        let signal = batch::run(count, jobs, work, |index, ended| match (cases.get_mut(index), ended) {
            (Some(case), Ended::Done(Some(checked))) => *case = checked.publish(),
            (Some(case), Ended::Interrupted) => case.verdict = Verdict::Interrupted,
            (None, _) | (_, Ended::Done(None) | Ended::NotRun) => {}
        });
        let written = write_junit(&cases);
        super::print(&verdict::summary(&cases));
        signal.map_err(text)?.into_iter().for_each(console::exit_by_signal);
        written.map(|()| verdict::exit_code(&cases))
    }

    /// Checks a file, and keeps what it has to say until those before it have had their turn.
    fn checked(&self, hsms: &Hsms, (path, error): &Found, worker: &Worker) -> Checked {
        let start = Instant::now();
        let case = Case::new(path, Verdict::Passed);
        let mut checked = Checked { case, stdout: String::new(), stderr: String::new(), update: None };
        let ((), stderr) = console::capture_reports(|| {
            let file = error.clone().map_or_else(|| TextFile::read_runbook(path), Err);
            match file.and_then(|file| Ok((self.play(hsms, &file, worker)?, file))) {
                Ok((played, file)) => self.judge(file, played, &mut checked),
                Err(error) => checked.invalidate(&error),
            }
        });
        checked.case.time = start.elapsed();
        Checked { stderr, ..checked }
    }

    fn judge(&self, file: TextFile, played: Playback, checked: &mut Checked) {
        let diff = played.diff(&file.name);
        checked.stdout.push_str(&diff);
        checked.stdout.extend(file.describe_page(played.commands));
        let regressions = || played.failures.iter().filter(|failure| failure.kind == FailureKind::Regression);
        // A page may show no output, so the diff alone does not say that a command has failed.
        let mut report =
            file.describe_failures(regressions().filter(|_| file.page.is_some() && !self.update));
        report += &file.describe(&played.unplayed);
        if !played.has_run && report.is_empty() {
            report += &(file.error("it runs no command") + "\n");
        }
        report.lines().for_each(console::report);
        if report.is_empty() && diff.is_empty() && regressions().next().is_none() {
            return;
        }
        if self.update {
            let new = played.failures.iter().filter(|failure| failure.kind != FailureKind::Expected);
            let mut failures = file.describe_failures(new);
            // Without a difference, the file has no place for the failure's output.
            if (!self.accept_failures || diff.is_empty()) && regressions().next().is_some() {
                failures += &(file.error(NEWLY_FAILS) + "\n");
                report += &failures;
            }
            failures.lines().for_each(console::report);
            if file.lacks_blocks() {
                console::report(&file.error(NO_BLOCKS));
                report += &(file.error(NO_BLOCKS) + "\n");
            }
        }
        if self.update && report.is_empty() {
            checked.update = Some((file, played.text));
            return;
        }
        let difference = played.first_difference();
        report.extend(difference.map(|(number, line)| file.errors(&[number], &format!("differs: {line}\n"))));
        checked.case.fail(if self.update { Verdict::Kept } else { Verdict::Differs }, &(report + &diff));
    }

    fn play(&self, hsms: &Hsms, file: &TextFile, worker: &Worker) -> Result<Playback, String> {
        let text = &file.saved.text;
        if let Some(page) = &file.page {
            return self.play_page(hsms, file, page, worker);
        }
        match file.saved.kind() {
            Kind::Transcript => {
                match transcript::masked_passwords(&transcript::without_prose(text)).as_slice() {
                    [] => self.replay(hsms, file, worker, |testbed| transcript::replay(text, testbed)),
                    masked => Err(file.errors(masked, MASKED)),
                }
            }
            Kind::Script if self.update => {
                reject_passwords(&self.hsms, file)?;
                let setup = self.hsms.setup.as_deref();
                Recording { script: file, setup, directives: &[], destination: file.directory() }
                    .run(hsms, worker)
            }
            Kind::Script => Err(file.error(SCRIPT)),
            Kind::Other => Err(file.error("neither a session with its prompts nor a script of commands")),
        }
    }

    fn play_page(
        &self,
        hsms: &Hsms,
        file: &TextFile,
        page: &Page,
        worker: &Worker,
    ) -> Result<Playback, String> {
        if !page.crowded.is_empty() {
            return Err(file.errors(&page.crowded, "each directive needs a line of its own"));
        }
        let masked = transcript::masked_passwords(&file.saved.text);
        if !masked.is_empty() {
            return Err(
                file.errors(&masked, "this password is masked; write a placeholder such as <password>")
            );
        }
        let values = Values::of(page, &self.values).map_err(|errors| {
            errors.iter().map(|(number, error)| file.errors(&[*number], error)).collect::<Vec<_>>().join("\n")
        })?;
        if !page.has_commands() {
            return Ok(Playback::default());
        }
        self.replay(hsms, file, worker, |testbed| page.replay(&values, testbed))
    }

    fn replay(
        &self,
        hsms: &Hsms,
        file: &TextFile,
        worker: &Worker,
        play: impl Fn(&Testbed) -> Result<Playback, String>,
    ) -> Result<Playback, String> {
        if self.update { hsms.run_to_save(file, worker, play) } else { hsms.run(file, worker, play) }
    }
}

impl Checked {
    /// Prints the result, and updates the file. Only the main thread does so, which a signal does not cut off.
    fn publish(mut self) -> Case {
        super::print(&self.stdout);
        self.stderr.lines().for_each(console::report);
        match self.update.take().map(|(file, text)| file.write(&text)) {
            Some(Ok(())) => self.case.verdict = Verdict::Updated,
            Some(Err(error)) => self.invalidate(&error),
            None => {}
        }
        self.case
    }

    fn invalidate(&mut self, error: &str) {
        console::report(&format!("{PROGRAM}: {error}"));
        self.case.fail(Verdict::Invalid, error);
    }
}
