//! Provides the HSMs on which `check` and `record` play a file, that is, run its commands. These are either the HSMs of
//! `--config`, or a new test cluster for each file.
//!
//! The files may only read a lasting cluster, unless `--disposable` declares that it has nothing to lose, or `--rehearse`
//! puts copies in its place.

use std::path::PathBuf;
use std::rc::Rc;

use clap::Args;
use files::{AccessLog, Protection};

use super::PROGRAM;
use super::batch::Worker;
use super::config::ConfigFiles;
use crate::hsms::dev::{DEFAULT_NODES, TypeArguments};
use crate::hsms::rehearsal::Rehearsal;
use crate::hsms::{ClusterKind, ClusterPlan};
use crate::programs::config_argument;
use crate::programs::error::ProgramError;
use crate::programs::options::{RehearsalArguments, Size, with_env};
use crate::runner::{Guard, Policy, Preparation, Printed, Runner, SessionArguments, Setup};
use crate::tools::kmu::Build;
use crate::transcript::text_file::TextFile;
use crate::transcript::{Finding, FindingKind, Playback};
use crate::ui;
use crate::ui::plural::counted;

#[derive(Args)]
#[command(mut_args = crate::programs::help::rare(&["hsm_type", "cluster_mode", "allow_unreachable", "on_error"]))]
pub(super) struct HsmArguments {
    /// Run on the HSMs of this configuration file or cluster directory, which the files may only read; can be repeated
    #[arg(long, value_name = "CONFIG", conflicts_with_all = ["dev", "setup", "hsm_type"])]
    #[arg(value_parser = config_argument::console_parser())]
    pub(super) config: Vec<PathBuf>,

    /// Declare that the cluster of --config has nothing to lose, so that the files may change it
    #[arg(long, requires = "config")]
    disposable: bool,

    #[command(flatten)]
    pub(super) rehearsal: RehearsalArguments,

    /// Run on a test cluster of N HSMs (3 by default), a new one for each file, unless the file has a `#! cluster`
    /// line
    #[arg(long, value_name = "N", num_args = 0..=1, default_missing_value = "")]
    dev: Option<Size>,

    #[command(flatten)]
    kind: TypeArguments,

    /// Prepare each test cluster with the commands in this file, in place of the file that `#! setup-file` names
    #[arg(long, value_name = "FILE")]
    pub(super) setup: Option<PathBuf>,

    #[command(flatten)]
    session: SessionArguments,
}

/// The cluster, or the plan for one, and the options that all files of a run share.
pub(super) struct Hsms {
    source: Source,
    pub(super) arguments: SessionArguments,
    /// The kind of cluster on which a file is played.
    pub(super) kind: ClusterKind,
}

/// Prints the report of `--rehearse` when it is dropped. [`Hsms`] cannot do that, because a worker may outlive its
/// command.
pub(super) struct RehearsalEnd(Option<Rehearsal>);

impl Drop for RehearsalEnd {
    fn drop(&mut self) {
        if let Some(rehearsal) = &self.0 {
            ui::report(&rehearsal.report().text_of_files());
        }
    }
}

enum Source {
    /// The HSMs of `--config`, which all files share.
    Configured(ConfigFiles),
    /// How to start and prepare a new test cluster for each file.
    Development(ClusterPlan, Option<Setup>),
}

/// The most times that a file is played to find out which of its values are random. Even a single random byte is the
/// same in four plays only once in 16 million times.
const MAX_PLAYS: usize = 4;

impl HsmArguments {
    /// Reads the files that the arguments name.
    pub(super) fn load(&self) -> Result<(Hsms, RehearsalEnd), ProgramError> {
        // The run sets its own handler only later, and a signal must not leave the copies behind until then.
        if self.rehearsal.rehearse {
            ui::exit_on_signals()?;
        }
        let mut configs = self.config.clone();
        let mut rehearsal = self.rehearsal.start(&mut configs, config_argument::for_console)?;
        let source = match ConfigFiles::load(&configs, None)? {
            Some(files) => {
                if let Some(rehearsal) = &mut rehearsal {
                    rehearsal.begin_with(&files.runner().clusters.dials, &[])?;
                }
                Source::Configured(files)
            }
            None => {
                let setup = self.setup.as_deref().map(Setup::read).transpose()?;
                let nodes = self.dev.map(|Size(nodes)| nodes.unwrap_or(DEFAULT_NODES));
                let plan = ClusterPlan::development(nodes, self.kind, None);
                Source::Development(plan.as_stated_in(setup.as_ref().map_or("", Setup::text)), setup)
            }
        };
        let kind = match &source {
            Source::Development(..) => ClusterKind::THROW_AWAY,
            Source::Configured(files) => {
                let kind = files.runner().clusters.kind;
                let is_copy = kind.is_lasting() && rehearsal.is_some();
                if self.disposable || is_copy { ClusterKind::DISPOSABLE } else { kind }
            }
        };
        let hsms = Hsms { source, arguments: with_env(PROGRAM, self.session), kind };
        Ok((hsms, RehearsalEnd(rehearsal)))
    }

    /// Returns a note if the file's test cluster has another size than `--dev N` asks for. Without the note, a user
    /// who tries several sizes would not notice that every run has tested the same size.
    pub(super) fn size_note(&self, hsms: &Hsms, file: &TextFile) -> Option<String> {
        let (Some(Size(Some(given))), Source::Development(plan, _)) = (self.dev, &hsms.source) else {
            return None;
        };
        let stated = plan.clone().as_stated_in(&file.saved.text).nodes?;
        (stated != given).then(|| {
            format!(
                "{}: note: the cluster has {}, because `#! cluster` always overrides --dev {given}",
                file.name,
                counted(stated as usize, "HSM")
            )
        })
    }

    /// Returns whether the HSMs are those of `--config`, and so keep their users and keys from one file to the next.
    pub(super) fn is_configured(&self) -> bool {
        !self.config.is_empty()
    }
}

impl Hsms {
    /// Returns the `#! cluster` line that describes the test cluster of a file with this text, or `None` for configured
    /// HSMs.
    pub(super) fn cluster_directive(&self, text: &str) -> Option<String> {
        let Source::Development(plan, _) = &self.source else { return None };
        plan.clone().as_stated_in(text).directive()
    }

    /// Plays a file whose result will be saved, and so must have wildcards for exactly the values that are random.
    ///
    /// One play cannot prove that a printed value is the same in every run. If such values are unconfirmed, the file is
    /// played again on new clusters. Only the first play reports anything on standard error. The last play gives the
    /// result, because it knows what the earlier plays have printed.
    pub(super) fn run_to_save(
        &self,
        file: &TextFile,
        worker: &Worker,
        play: impl Fn(&Rc<Runner>) -> Result<Playback, Finding>,
    ) -> Result<Playback, Finding> {
        let run = |earlier: Option<Printed>| {
            self.run(file, worker, |runner| {
                if let Some(earlier) = earlier {
                    runner.origins.compare_with(earlier);
                }
                Ok((play(runner)?, runner.origins.unconfirmed()))
            })
        };

        // The directives of `--setup` run before any session, so their file accesses are logged here. If they have used
        // a pipe or a device, they cannot be run a second time.
        let setup_accesses = AccessLog::start();
        let (mut played, mut unconfirmed) = run(None)?;
        if !played.differs() || setup_accesses.take().has_stream {
            return Ok(played);
        }

        for _ in 1..MAX_PLAYS {
            let Some(earlier) = unconfirmed else { break };
            if worker.cancellation.is_raised() {
                break;
            }
            // If this play fails, keep the last result. At worst, it has wildcards that it does not need.
            let (Ok(again), _) = ui::capture_reports(|| run(Some(earlier))) else { break };
            (played, unconfirmed) = again;
        }
        Ok(played)
    }

    /// Runs `work` on the HSMs for a file. The files that commands write go into the worker's scratch directory, so that
    /// the user's own files are not overwritten.
    pub(super) fn run<T>(
        &self,
        file: &TextFile,
        worker: &Worker,
        work: impl FnOnce(&Rc<Runner>) -> Result<T, Finding>,
    ) -> Result<T, Finding> {
        let protection = match &self.source {
            // This is the cluster of `hsmd exec`, named by a copy of its configuration. Commands write their files where
            // they name them, as any tool does there.
            Source::Configured(config) if !self.kind.is_for_tests() && !self.kind.is_lasting() => {
                config.runner().clusters.protection.clone()
            }
            Source::Configured(_) | Source::Development(..) => {
                Protection::overlay(&worker.new_scratch().map_err(Finding::unusable)?)
            }
        };
        protection.also_reading_from(file.directory()).apply(|| {
            let runner = match &self.source {
                Source::Configured(config) => config.runner(),
                Source::Development(plan, setup) => {
                    let plan = plan.clone().as_stated_in(&file.saved.text);
                    plan.nodes.ok_or(FindingKind::NoCluster)?;
                    Runner::start_with(plan, setup.as_ref(), &Preparation::default())
                        .map_err(Finding::unusable)?
                }
            };
            work(&Rc::new(self.prepared(runner, file, worker)))
        })
    }

    /// Returns the runner with the options of this run, the worker's interrupts, and the file's directory.
    fn prepared(&self, mut runner: Runner, file: &TextFile, worker: &Worker) -> Runner {
        let environment = &mut runner.environment;
        environment.arguments = self.arguments;
        // `key_mgmt_util` can print the wording of two builds of AWS's tool, A and B. A transcript in the wording of A
        // is played with the default build, A, whatever `--kmu-build` or the environment says.
        if Build::shows_a(&file.saved.text) {
            environment.arguments.kmu_build = None;
        }
        environment.interrupt = worker.interrupt.clone();
        environment.cancellation = worker.cancellation.clone();
        environment.directory = ui::ScriptDirectory::new(file.directory());
        // The policy of a rehearsal would replace the worker's scratch directory by another.
        runner.clusters.protection = Protection::default();
        runner.clusters.kind = self.kind;
        runner.guard = Guard::new(Policy { only_reads: self.kind.is_lasting(), ..runner.policy() });
        runner
    }
}
