//! `cloudhsm_mgmt_util check`: plays transcripts and prints where the tools' output differs from them.
//!
//! A *transcript* is a saved session, and a *page* is a Markdown file that shows sessions. Once parsed, either is
//! called a *runbook*. To *play* a file is to run its commands. Worker threads play the files and collect *findings*,
//! such as differences and warnings, from which each file's verdict follows. The main thread prints the results, and
//! updates the files. With `--prompt`, it then plays the file again for a person.

mod list;
mod play;
mod prompt;

use std::collections::HashSet;
use std::num::NonZero;
use std::path::PathBuf;
use std::sync::{Arc, OnceLock};
use std::time::Instant;
use std::{io, mem, thread};

use clap::Args;
use files::{Protection, StdoutRule};

use super::batch::{self, Ended, Pace, Worker};
use super::hsms::{HsmArguments, Hsms};
use crate::programs::error::ProgramError;
use crate::transcript::check::case::Case;
use crate::transcript::check::first_play::FirstPlay;
use crate::transcript::check::search::Found;
use crate::transcript::check::verdict::{CheckMode, Verdict};
use crate::transcript::check::{case, junit, left_out, search, setups, verdict};
use crate::transcript::text_file::TextFile;
use crate::transcript::{Finding, FindingKind, Playback};
use crate::ui;
use crate::ui::sanitize::{printed, shown_path};
use prompt::PromptRequest;

/// Replay transcripts and show the lines that differ
#[derive(Args)]
#[command(long_about = ABOUT, after_help = crate::programs::with_manual(EXIT_CODES, "transcripts.md"))]
#[command(mut_args = crate::programs::help::described("on_error", ON_ERROR))]
pub(super) struct CheckArguments {
    /// Transcripts and Markdown pages of at most 10 MB each, or directories to search for *.transcript and for pages with
    /// a `#! cluster` line
    #[arg(value_name = "TRANSCRIPT", required = true)]
    transcripts: Vec<PathBuf>,

    #[command(flatten)]
    hsms: HsmArguments,

    /// Show and rewrite the lines that differ, and turn scripts into transcripts. A file is not changed if a line was not
    /// run, a command newly fails, or nothing answers a confirmation or a password prompt
    #[arg(long)]
    update: bool,

    /// With --update, also save commands that fail, even for lack of an answer, and successes in place of saved
    /// failures
    #[arg(long, requires = "update")]
    accept_failures: bool,

    /// Has no effect, because every warning fails its file
    #[arg(long = "strict", hide = true)]
    _strict: bool,

    /// Fail a page or a recording that is skipped in a directory, because it lacks `#! cluster` or the extension
    /// .transcript, or cannot be read
    #[arg(long)]
    fail_skipped: bool,

    /// Start no further file after one has failed; files that are running finish
    #[arg(long)]
    fail_fast: bool,

    /// Also write the results to this file, as JUnit XML; - is standard output, and moves all else to standard error
    #[arg(long, value_name = "FILE")]
    junit: Option<PathBuf>,

    /// After the check, play the file again, and show a prompt before the first command that differs, or before the
    /// command of LINE; needs a terminal, a test cluster and a single file
    #[arg(long, value_name = "LINE", num_args = 0..=1, require_equals = true)]
    #[arg(conflicts_with_all = ["update", "junit", "list"])]
    prompt: Option<Option<NonZero<usize>>>,

    /// Print the files that would be checked, in their order, and run none
    #[arg(long)]
    list: bool,

    /// Give the placeholder <NAME> of a page its value; can be repeated [default: $CLOUDHSM_VAR_NAME]
    #[allow(rustdoc::invalid_html_tags, reason = "this is help text")]
    #[arg(long = "var", value_name = "NAME=VALUE")]
    values: Vec<String>,

    /// Name each block and shell command that a page leaves out
    #[arg(long)]
    verbose: bool,

    /// Check this many files at once, unless they share the HSMs of --config [default: the number of processors]
    #[arg(short = 'j', long, value_name = "N")]
    jobs: Option<NonZero<usize>>,
}

const ABOUT: &str = "\
Replay transcripts and show the lines that differ

A transcript is a saved session of cloudhsm_mgmt_util, key_mgmt_util or cloudhsm-cli, or a Markdown page that shows one. \
check types the text after each prompt, and compares the rest with the output. Each file gets a new test cluster, unless \
--config names a cluster. A file may only read a lasting cluster; with --rehearse it runs on a copy, and with --disposable \
it may change the cluster. What commands write goes to a scratch directory. A warning fails its file.

Examples:
  cloudhsm_mgmt_util check runbooks
  cloudhsm_mgmt_util check --update --dev 2 leaver.transcript
  cloudhsm_mgmt_util check --prompt leaver.transcript
  cloudhsm_mgmt_util check --rehearse --config prod leaver.transcript

docs/transcripts.md and docs/runbooks.md are the guides, and docs/reference/check.md explains wildcards and reports.";

const ON_ERROR: &str = "Stop or continue after a failed command [default: continue]";

const EXIT_CODES: &str = "\
Exit codes:
  0  every transcript passed, or was updated
  1  the output differs, a line was not run, a fault never fired, or a transcript runs nothing
  2  usage or configuration error, an invalid transcript or setup, or a change to a lasting cluster
With --fail-skipped, a skipped page or recording gives 1.
A warning gives 2 if it is known before the file runs, and otherwise 1.";

/// The result of one file, before anything is printed or written.
struct Checked {
    case: Case,
    /// The note that the file's cluster has another size than `--dev N` asks for.
    size_note: Option<String>,
    /// The lines that explain why one of the file's sessions has failed at startup, if one has.
    failed_start: Option<Vec<String>>,
    /// For a page, the line that says how many commands have run, and what was left out.
    coverage: String,
    /// What the sessions have reported on standard error.
    reports: String,
    /// The file, and the text that is to replace it.
    update: Option<(TextFile, String)>,
}

/// Whether a run has given the messages that it gives only for the first file to which they apply.
#[derive(Default)]
struct SaidOnce {
    size_note: bool,
    failed_start: bool,
}

impl CheckArguments {
    /// Plays all transcripts; returns the exit code.
    pub(super) fn run(self) -> Result<u8, ProgramError> {
        // This is not left to clap, because its error would show the argument, which may be a password.
        if !self.values.iter().all(|argument| argument.contains('=')) {
            return Err(ProgramError::MalformedVariable);
        }
        if self.list {
            return Ok(list::print(&self.find_files().0));
        }
        let prompt = self.prompt.map(|line| PromptRequest::new(&self, line)).transpose()?;

        // Each job runs its own cluster in this process, so both ends of every connection count as open files here.
        hsmd::process::allow_all_files();
        let (found, setups) = self.find_files();
        self.check_report_path(&found, &setups)?;
        let mut cases: Vec<Case> = found.iter().map(|it| Case::new(&it.path, Verdict::NotRun)).collect();

        let arguments = Arc::new(self);
        let start = Instant::now();
        let write_junit = |cases: &[Case]| match &arguments.junit {
            Some(path) => junit::write(path, cases, start.elapsed()).map_err(ProgramError::File),
            None => Ok(()),
        };
        // CI must not show the report of an earlier run, even if this one is killed.
        if let Some(path) = &arguments.junit {
            junit::supersede(path, &cases);
        }

        let (hsms, _rehearsal) = match arguments.hsms.load() {
            Ok((hsms, rehearsal)) => (Arc::new(hsms), rehearsal),
            Err(error) => {
                for case in &mut cases {
                    case.end_command(Verdict::Invalid, vec![Finding::unusable(&error)]);
                }
                return write_junit(&cases).and(Err(error));
            }
        };

        let signal = Arc::clone(&arguments).check_all(Arc::clone(&hsms), found, &mut cases);
        let written = write_junit(&cases);
        arguments.printer()(&case::summary(&cases));
        if let Some(signal) = signal? {
            ui::exit_by_signal(signal);
        }

        match (prompt, cases.as_slice()) {
            (Some(prompt), [case]) => prompt.run(&hsms, case, &arguments.values),
            _ => prompt::suggest(&arguments, &cases),
        }
        written.map(|()| case::exit_code(&cases))
    }

    /// Checks the files, prints each result, and stores it in `cases`, which has an entry for each file. Returns the
    /// signal that has cancelled the run, if any.
    fn check_all(
        self: Arc<Self>,
        hsms: Arc<Hsms>,
        found: Vec<Found>,
        cases: &mut [Case],
    ) -> io::Result<Option<i32>> {
        let jobs = self.job_count();
        let print = self.printer();
        let count = found.len();
        let stop = Arc::new(OnceLock::new());
        let fail_fast = self.fail_fast;
        // A file can still fail when its update is written, and the next file must not have started by then.
        let pace = if fail_fast && self.update { Pace::AfterReport } else { Pace::AtOnce };
        let workers_stop = Arc::clone(&stop);
        let work = move |index, worker: &Worker| {
            Some(self.check_file(&hsms, found.get(index)?, worker, &workers_stop))
        };
        let mut said = SaidOnce::default();
        batch::run(count, jobs, pace, work, |index, ended| match (cases.get_mut(index), ended) {
            (Some(case), Ended::Done(Some(checked))) => {
                *case = checked.publish(print, &mut said);
                if fail_fast {
                    stop_after_failure(case, &stop);
                }
            }
            (Some(case), Ended::Interrupted) => case.verdict = Verdict::Interrupted,
            (None, _) | (_, Ended::Done(None) | Ended::NotRun) => {}
        })
    }

    /// Returns the files to check or to skip, and the paths of the setup files.
    fn find_files(&self) -> (Vec<Found>, HashSet<PathBuf>) {
        let mut found = search::find(&self.transcripts);
        let setups = setups::find(&found, self.hsms.setup.as_deref(), &self.values);
        setups::skip(&mut found, &setups, self.mode());
        if self.fail_skipped {
            found.iter_mut().for_each(Found::fail_if_skipped);
        }
        (found, setups)
    }

    /// Fails if the JUnit report would replace a file that must be kept.
    fn check_report_path(&self, found: &[Found], setups: &HashSet<PathBuf>) -> Result<(), ProgramError> {
        if let Some(report) = &self.junit {
            // A path such as `new/../test` leads to its file only once `new` exists. If the directory cannot be
            // created, writing the report gives that error.
            let _ = junit::create_directory(report);
            let inputs = found.iter().map(|file| &file.path).chain(setups).chain(&self.hsms.config);
            // With `--junit *.txt`, the first script would be taken for the report, and would not run.
            let script = (self.hsms.is_configured() && junit::is_script(report)).then_some("a script");
            if let Some(what) = junit::would_destroy(report, inputs).or(script) {
                return Err(ProgramError::ReportWouldReplace { name: shown_path(report), what });
            }
        }
        Ok(())
    }

    /// Returns the function that prints diffs and the summary.
    fn printer(&self) -> fn(&str) {
        if self.prints_junit() { report_lines } else { super::print }
    }

    /// Returns how many files run at once. Files that share the HSMs of `--config` run one by one.
    fn job_count(&self) -> usize {
        let jobs = self.jobs.or_else(|| thread::available_parallelism().ok()).map_or(1, usize::from);
        if self.hsms.is_configured() { 1 } else { jobs }
    }

    /// Returns whether the JUnit report goes to standard output. All else must then go to standard error, or nothing
    /// could parse the report.
    fn prints_junit(&self) -> bool {
        self.junit.as_deref().is_some_and(junit::is_standard_output)
    }

    /// Checks a file on a worker thread. The messages are returned instead of printed, so that they can appear in the
    /// order of the files.
    ///
    /// If no further file may start after this file, `stop` is set to the reason. If `stop` is already set, the file is
    /// not played.
    fn check_file(
        &self,
        hsms: &Hsms,
        found: &Found,
        worker: &Worker,
        stop: &OnceLock<FindingKind>,
    ) -> Checked {
        let start = Instant::now();
        let case = Case::new(&found.path, Verdict::NotRun);
        let mut checked = Checked {
            case,
            size_note: None,
            failed_start: None,
            coverage: String::new(),
            reports: String::new(),
            update: None,
        };

        if let Some((verdict, finding)) = &found.verdict {
            checked.case.end_command(*verdict, vec![finding.clone()]);
        } else if let Some(reason) = stop.get() {
            checked.case.end_command(Verdict::NotRun, vec![reason.clone().into()]);
        } else {
            let stdout_rule = if self.prints_junit() { StdoutRule::SendToStderr } else { StdoutRule::Allow };
            let protection = Protection::default().with_stdout_rule(stdout_rule);
            let (played, reports) = ui::capture_reports(|| {
                let file = TextFile::read_runbook(&found.path).map_err(|error| vec![error])?;
                Ok((protection.apply(|| self.play(hsms, &file, worker))?, file))
            });
            match played {
                Ok((played, file)) => self.judge(hsms, file, played, &mut checked),
                Err(errors) => checked.case.end_command(Verdict::Invalid, errors),
            }
            checked.reports = reports;
            checked.case.time = start.elapsed();
        }

        if self.fail_fast {
            stop_after_failure(&checked.case, stop);
        }
        if checked.case.has_failed_login() {
            stop.get_or_init(|| FindingKind::AfterFailedLogin(checked.case.name.clone()));
        }
        checked
    }

    /// Works out the verdict on a file that was played, and stores it in `checked` with the diff and any update.
    fn judge(&self, hsms: &Hsms, file: TextFile, played: Playback, checked: &mut Checked) {
        let mut findings = verdict::findings(&played, file.saved.kind(), self.mode());
        verdict::escalate(&mut findings, FindingKind::WarnedAtRun);
        checked.size_note = self.hsms.size_note(hsms, &file);
        if let Some(page) = file.page() {
            checked.coverage = left_out::describe(&file.name, page, &played, self.verbose);
        }
        if played.differs() {
            findings.extend(file.obstacle_to_update(&played.text));
            checked.case.is_updatable = !self.update
                && matches!(verdict::judge(findings.clone(), CheckMode::Update), (Verdict::Updated, _));
        }
        let (verdict, findings) = verdict::judge(findings, self.mode());
        if file.is_regular() {
            checked.case.first_play = FirstPlay::of(&played, file.runbook.as_ref());
        }
        // If all of a file's commands have run, then the file expects one of its sessions not to start.
        if played.commands == 0 || !played.unplayed.is_empty() {
            checked.failed_start.clone_from(&played.failed_start);
        }
        checked.case.diff = played.diff(&file.name);
        checked.case.end_command(verdict, findings);
        if verdict == Verdict::Updated {
            if played.has_new_failure {
                checked.case.findings.push(FindingKind::ExpectsFailures(played.failures.len()).into());
            }
            checked.update = Some((file, played.text));
        }
    }

    fn mode(&self) -> CheckMode {
        match (self.update, self.accept_failures) {
            (false, _) => CheckMode::Check,
            (true, false) => CheckMode::Update,
            (true, true) => CheckMode::AcceptFailures,
        }
    }
}

impl Checked {
    /// Updates the file, and prints the result. Only the main thread calls this, because after a signal the program may
    /// exit while a worker is still running.
    fn publish(mut self, print: fn(&str), said: &mut SaidOnce) -> Case {
        // All files of a directory may state their size, so a run gives this note only for the first such file.
        if let Some(note) = &self.size_note
            && !mem::replace(&mut said.size_note, true)
        {
            ui::report(note);
        }
        print(&printed(&self.case.diff));
        print(&printed(&self.coverage));
        if let Some((file, text)) = self.update
            && let Err(error) = file.write(&text)
        {
            let is_refusal = error.kind == FindingKind::ChangedOnDisk;
            self.case
                .end_command(if is_refusal { Verdict::NotUpdated } else { Verdict::Invalid }, vec![error]);
        }
        report_lines(&self.reports);
        report_lines(&self.case.messages());
        // A file may expect its session not to start, and then passes in silence.
        if let Some(explanation) = &self.failed_start
            && !self.case.is_success()
            && !mem::replace(&mut said.failed_start, true)
        {
            ui::warn(super::PROGRAM, explanation);
        }
        self.case
    }
}

/// Implements `--fail-fast`: if the file has failed, sets the reason why no further file starts.
fn stop_after_failure(case: &Case, stop: &OnceLock<FindingKind>) {
    if !case.is_success() {
        stop.get_or_init(|| FindingKind::AfterFailure(case.name.clone()));
    }
}

fn report_lines(text: &str) {
    text.lines().for_each(ui::report);
}
