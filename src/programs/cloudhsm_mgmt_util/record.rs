//! `cloudhsm_mgmt_util record`: runs a script, and prints a transcript of the session, which `check` can replay.
//!
//! The transcript begins with directives. These are lines that start with `#!`, and state what the replay needs, such
//! as `#! cluster 3`.

use std::fs;
use std::io::{self, IsTerminal};
use std::path::{Component, Path, PathBuf};
use std::rc::Rc;

use clap::Args;
use files::{Protection, StdoutRule};
use hsmd::faults::FaultSpec;

use super::batch::{self, Ended, Pace, Worker};
use super::hsms::{HsmArguments, Hsms};
use crate::hsms::ClusterKind;
use crate::programs::error::ProgramError;
use crate::runner::{Action, Directive, Runner, code};
use crate::tools::Tool;
use crate::transcript::check::{case, verdict};
use crate::transcript::text_file::TextFile;
use crate::transcript::{self, Finding, FindingKind, Kind, Playback, SavedText};
use crate::ui;
use crate::ui::sanitize::shown_path;

/// Run a script of commands and print its session as a transcript, which check can replay
///
/// A script has one command per line; the next line answers a command's prompt. It runs as it would from a pipe, and its
/// comments are kept. The transcript states the cluster, the setup file and the options that shape its output. Values that
/// differ from run to run become wildcards, and failed commands are named on standard error. If one fails, nothing is
/// printed without --accept-failures. To keep a password out of the transcript, write -env NAME in its place, or set
/// CLOUDHSM_PIN for cloudhsm-cli; --config requires that. On a lasting cluster, the script may only read.
#[derive(Args)]
#[command(after_help = crate::programs::with_manual(EXIT_CODES, "transcripts.md"))]
pub(super) struct RecordArguments {
    /// The script, of at most 10 MB; - is standard input [default: standard input, unless that is a terminal]
    #[arg(value_name = "SCRIPT")]
    script: Option<PathBuf>,

    #[command(flatten)]
    hsms: HsmArguments,

    /// Print the transcript even if commands fail
    #[arg(long)]
    accept_failures: bool,

    /// After the setup, start a clone of the test cluster with N HSMs
    #[arg(long, value_name = "N", conflicts_with = "config")]
    clone: Option<u32>,

    /// Inject a fault before the session starts, such as 'server 1 refuses'; can be repeated
    #[arg(long = "fault", value_name = "FAULT", conflicts_with = "config")]
    faults: Vec<FaultSpec>,
}

/// A script, and what its transcript must say beyond the script's own lines.
pub(super) struct Recording<'a> {
    pub(super) script: &'a TextFile,
    /// The file of `--setup`.
    pub(super) setup: Option<&'a Path>,
    /// The directives to run first, without their `#!`.
    pub(super) directives: &'a [String],
    /// The directory in which the transcript will be.
    pub(super) destination: &'a Path,
}

const EXIT_CODES: &str = "\
Exit codes:
  0  the whole script is in the transcript
  1  a command failed without --accept-failures, some lines were not run, or a fault never fired
  2  wrong usage, configuration or script, or the script would change a lasting cluster";

impl RecordArguments {
    /// Prints the transcript; returns the exit code.
    pub(super) fn run(self) -> Result<u8, ProgramError> {
        let path = match self.script.as_deref() {
            Some(path) if path != Path::new("-") => path,
            None if io::stdin().is_terminal() => return Err(ProgramError::NoScriptToRecord),
            Some(_) | None => Path::new("/dev/stdin"),
        };
        if path.is_dir() {
            return Err(ProgramError::DirectoryToRecord(shown_path(path)));
        }
        let file = TextFile::read(path)?;
        let name = file.name.clone();
        let invalid = |findings| ProgramError::Recording { name: name.clone(), findings };

        match file.saved.kind() {
            Kind::Script => {}
            Kind::Transcript => return Err(invalid(vec![FindingKind::Transcript.into()])),
            Kind::Other => return Err(invalid(vec![file.saved.why_no_script()])),
        }
        transcript::refuse_conflicts(&file.saved.text).map_err(invalid)?;
        reject_passwords(&self.hsms, &file).map_err(invalid)?;

        let (hsms, _rehearsal) = self.hsms.load()?;
        if let Some(note) = self.hsms.size_note(&hsms, &file) {
            ui::report(&note);
        }

        let accepts_failures = self.accept_failures;
        let mut recorded = None;
        let store_result = |_, ended| {
            if let Ended::Done(done) = ended {
                recorded = Some(done);
            }
        };
        // A batch of one file on one thread provides the handling of signals, and the scratch directory.
        let signal =
            batch::run(1, 1, Pace::AtOnce, move |_, worker| self.record(&hsms, &file, worker), store_result);
        if let Some(signal) = signal? {
            ui::exit_by_signal(signal);
        }

        let played =
            recorded.ok_or(ProgramError::RecordingInterrupted)?.map_err(|finding| invalid(vec![finding]))?;
        Ok(Self::publish(&name, &played, accepts_failures))
    }

    /// Prints the transcript if it may be saved, and the findings. Returns the exit code.
    fn publish(name: &str, played: &Playback, accepts_failures: bool) -> u8 {
        let failures = played.failures.iter().map(|it| FindingKind::Failed(it.reason.clone()).at(it.number));
        let mut findings: Vec<Finding> =
            failures.chain(verdict::unplayed(played)).chain(played.findings.iter().cloned()).collect();
        // `--accept-failures` would not record a failed login on a lasting cluster, and would only cost another one.
        let has_failed_login = findings.iter().any(|it| it.kind == FindingKind::FailedLogin);
        if !played.failures.is_empty() && !accepts_failures && !has_failed_login {
            findings.push(FindingKind::NotRecorded.into());
        }

        // Behind `| tee`, nobody would see the exit code, so such a transcript is not printed at all.
        let is_unfit = |it: &Finding| {
            matches!(
                it.kind,
                FindingKind::NotRecorded | FindingKind::FailedLogin | FindingKind::UnacceptableFailure(_)
            )
        };
        let is_printed = !findings.iter().any(is_unfit);
        if is_printed {
            super::print(&SavedText::read(&transcript::with_masked_comments(&played.text)).text);
        }
        for line in case::lines(name, &findings).lines() {
            ui::report(line);
        }
        if let Some(explanation) = &played.failed_start {
            ui::warn(super::PROGRAM, explanation);
        }
        if is_printed && played.unplayed.is_empty() { 0 } else { code::FAILED }
    }

    fn record(&self, hsms: &Hsms, file: &TextFile, worker: &Worker) -> Result<Playback, Finding> {
        let clone = self.clone.map(|nodes| format!("clone {nodes}"));
        let directives: Vec<String> =
            clone.into_iter().chain(self.faults.iter().map(ToString::to_string)).collect();
        // The transcript names its setup file relative to its own directory. If standard output is not redirected to a
        // file, that directory is unknown, and the script's directory is the best guess.
        let output = stdout_path().filter(|output| output.is_file());
        let destination = output.as_deref().and_then(Path::parent).unwrap_or(file.directory());
        let setup = self.hsms.setup.as_deref();
        Recording { script: file, setup, directives: &directives, destination }.run(hsms, worker)
    }
}

/// Returns the path of what standard output is connected to.
#[cfg(not(target_vendor = "apple"))]
fn stdout_path() -> Option<PathBuf> {
    fs::canonicalize("/dev/stdout").ok()
}

/// Returns the path of what standard output is connected to. On macOS, `/dev/stdout` is no link to that path.
#[cfg(target_vendor = "apple")]
fn stdout_path() -> Option<PathBuf> {
    use std::os::unix::ffi::OsStringExt;

    let path = rustix::fs::getpath(io::stdout()).ok()?;
    Some(std::ffi::OsString::from_vec(path.into_bytes()).into())
}

/// Looks for passwords in the script, which the transcript would contain too. Fails for a configured cluster, and only
/// warns for a new test cluster, where the factory login needs no warning.
pub(super) fn reject_passwords(hsms: &HsmArguments, script: &TextFile) -> Result<(), Vec<Finding>> {
    let passwords = transcript::typed_passwords(&script.saved.text);
    if passwords.is_empty() {
        return Ok(());
    }
    let instead = if Tool::of(&script.saved.text) == Tool::Cli { "CLOUDHSM_PIN" } else { "-env NAME" };
    if hsms.is_configured() {
        return Err(passwords
            .into_iter()
            .map(|line| FindingKind::WouldRecordPassword(instead).at(line))
            .collect());
    }
    if transcript::has_secrets(&script.saved.text) {
        ui::report(&format!(
            "{}: the transcript contains its secrets; {instead} keeps them out",
            script.name
        ));
    }
    Ok(())
}

impl Recording<'_> {
    /// Runs the script, and returns its transcript, with directives for the cluster, setup and options that have shaped
    /// the output.
    pub(super) fn run(&self, hsms: &Hsms, worker: &Worker) -> Result<Playback, Finding> {
        let script = &self.script.saved.text;
        transcript::refuse_script(script, hsms.kind)?;

        let record = |runner: &Rc<Runner>| {
            for directive in self.directives {
                runner.run_directive(directive).map_err(|error| FindingKind::Directive {
                    directive: directive.clone(),
                    reason: error.to_string(),
                })?;
            }
            transcript::record_sessions(script, runner)
        };
        // What a command writes to `/dev/stdout` would be printed above the transcript, in clear even if it is a key.
        let protection = Protection::default().with_stdout_rule(StdoutRule::Refuse);
        let mut played = protection.apply(|| hsms.run_to_save(self.script, worker, record))?;

        // First update the directives that the script already has. A line for which the closure returns `None` is
        // removed.
        let mut cluster = hsms.cluster_directive(script);
        played.restate(|line| match Action::in_line(line) {
            // The script's first `#! cluster` line is replaced, because the options may have added an HSM type.
            Some(Action::Cluster(..)) => cluster.take().or_else(|| Some(line.to_owned())),
            // `--setup` overrides the script's setup file, and gets its own directive below.
            Some(Action::SetupFile(_)) if self.setup.is_some() => None,
            Some(Action::SetupFile(path)) => {
                self.setup_directive(&self.script.directory().join(path)).or_else(|| Some(line.to_owned()))
            }
            Some(_) | None => Some(line.to_owned()),
        });

        // Then put the remaining directives at the top.
        let setup = self.setup.and_then(|path| self.setup_directive(path));
        if self.setup.is_some() && setup.is_none() {
            ui::report(&format!(
                "{}: the set-up is not a file, so `check` needs --setup, too",
                self.script.name
            ));
        }
        let is_rehearsal = files::rehearsal::is_active() && hsms.kind == ClusterKind::DISPOSABLE;
        // The transcript says that it shows a rehearsal, so that nobody takes it for a script to run or to translate.
        let demand = (is_rehearsal && !script.lines().any(Directive::is_demand))
            .then(|| "#! options --rehearse".to_owned());
        let head = [demand, cluster, setup, hsms.arguments.directive(script)].into_iter().flatten();
        let head = head.chain(self.directives.iter().map(|directive| format!("#! {directive}")));
        played.prepend(&head.map(|line| line + "\n").collect::<String>());
        Ok(played)
    }

    /// Returns the `#! setup-file` line for a setup file, with a path relative to the transcript. Returns `None` if the
    /// setup cannot be read again, as with a pipe.
    fn setup_directive(&self, path: &Path) -> Option<String> {
        // Only the directory is resolved, so that a link to the file keeps its name.
        let resolved = |directory: &Path| fs::canonicalize(Path::new(".").join(directory)).ok();
        let file = resolved(path.parent()?)?.join(path.file_name()?);
        // On Linux, `/dev/fd` has been resolved to a directory in `/proc`.
        let is_descriptor = file.starts_with("/proc") || file.starts_with("/dev/fd");
        let can_be_read_again = file.is_file() && !is_descriptor && !files::is_standard_input(path.to_str()?);
        let relative = relative(&file, &resolved(self.destination)?);
        can_be_read_again.then(|| format!("#! setup-file {}", relative.display()))
    }
}

/// Returns the path from a directory to a file. For example, from `/a/b` to `/a/c/setup` it is `../c/setup`. Both
/// arguments must be absolute, and have no links in their directories.
fn relative(file: &Path, directory: &Path) -> PathBuf {
    let shared =
        file.components().zip(directory.components()).take_while(|(one, other)| one == other).count();
    directory
        .components()
        .skip(shared)
        .map(|_| Component::ParentDir)
        .chain(file.components().skip(shared))
        .collect()
}
