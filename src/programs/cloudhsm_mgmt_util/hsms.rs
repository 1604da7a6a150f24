//! Provides the HSMs on which `check` and `record` play a file, that is, run its commands. These are either the HSMs of
//! `--config`, or a new test cluster for each file.

use std::path::PathBuf;
use std::rc::Rc;
use std::sync::{Mutex, MutexGuard, PoisonError};

use clap::Args;
use files::{AccessLog, Protection};

use super::PROGRAM;
use super::batch::Worker;
use super::config::ConfigFiles;
use crate::hsms::dev::{DEFAULT_NODES, TypeArguments};
use crate::hsms::rehearsal::Rehearsal;
use crate::hsms::{ClusterKind, ClusterPlan, Lifetime, StandingFaults};
use crate::programs::config_argument;
use crate::programs::error::ProgramError;
use crate::programs::options::{RehearsalArguments, Size, with_env};
use crate::runner::{CheckMode, Guard, Policy, Preparation, Printed, Runner, SessionArguments, Setup};
use crate::tools::kmu::Build;
use crate::transcript::text_file::TextFile;
use crate::transcript::{Finding, FindingKind, Playback};
use crate::ui;
use crate::ui::plural::counted;

#[derive(Args)]
#[command(mut_args = crate::programs::help::rare(&["hsm_type", "cluster_mode", "allow_unreachable", "on_error"]))]
pub(super) struct HsmArguments {
    /// Run on the HSMs of this configuration file or cluster directory; can be repeated
    #[arg(long, value_name = "CONFIG", conflicts_with_all = ["dev", "setup", "hsm_type"])]
    #[arg(value_parser = config_argument::console_parser())]
    pub(super) config: Vec<PathBuf>,

    #[command(flatten)]
    rehearsal: RehearsalArguments,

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
    /// What the run does with output that differs.
    mode: CheckMode,
    /// What has gone wrong in all files so far, if they share their HSMs.
    pub(super) guard: Guard,
    /// What all files so far have left in effect on a lasting cluster.
    standing_faults: Mutex<StandingFaults>,
}

/// Prints the report of `--rehearse` when it is dropped. [`Hsms`] cannot do that, because a worker may outlive its
/// command.
pub(super) struct RehearsalEnd(Option<Rehearsal>);

impl Drop for RehearsalEnd {
    fn drop(&mut self) {
        if let Some(rehearsal) = &self.0 {
            ui::report(&rehearsal.report(files::rehearsal::redirected_files()).text());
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
    pub(super) fn load(&self, mode: CheckMode) -> Result<(Hsms, RehearsalEnd), ProgramError> {
        // The run sets its own handler only later, and a signal must not leave the copies behind until then.
        if self.rehearsal.rehearse {
            ui::exit_on_signals()?;
        }
        let mut configs = self.config.clone();
        let mut rehearsal = self.rehearsal.start(&mut configs)?;
        let source = match ConfigFiles::load(&configs, None)? {
            Some(files) => {
                rehearsal
                    .as_mut()
                    .map(|it| it.begin_with(&files.runner().clusters.dials, &[]))
                    .transpose()?;
                Source::Configured(files)
            }
            None => {
                let setup = self.setup.as_deref().map(Setup::read).transpose()?;
                let nodes = self.dev.map(|Size(nodes)| nodes.unwrap_or(DEFAULT_NODES));
                let plan = ClusterPlan::development(nodes, self.kind, None);
                Source::Development(plan.as_stated_in(setup.as_ref().map_or("", Setup::text)), setup)
            }
        };
        let hsms = Hsms {
            source,
            arguments: with_env(PROGRAM, self.session),
            mode,
            guard: Guard::default(),
            standing_faults: Mutex::default(),
        };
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

    /// Returns whether the HSMs are those of `--config`, and so keep their users and keys when the program ends.
    pub(super) fn is_configured(&self) -> bool {
        !self.config.is_empty()
    }
}

impl Hsms {
    /// Returns the kind of cluster on which a file is played.
    pub(super) fn kind(&self) -> ClusterKind {
        match &self.source {
            Source::Configured(config) => config.runner().clusters.kind,
            Source::Development(..) => ClusterKind::THROW_AWAY,
        }
    }

    /// Says so if a lasting cluster accepts directives. The user may have set the variable only for `hsmd fault`.
    pub(super) fn note_accepted_directives(&self) {
        if self.kind() == (ClusterKind { lifetime: Lifetime::Lasting, accepts_directives: true }) {
            ui::warn(
                PROGRAM,
                &[
                    "note: CLOUDHSM_CLUSTER_DIR makes this lasting cluster accept sample values and directives",
                ],
            );
        }
    }

    /// Returns a note for each injected fault that is still in effect, and forgets those faults.
    pub(super) fn take_standing_faults(&self) -> Vec<Finding> {
        let remedies = self.standing_faults().take_remedies();
        remedies.into_iter().map(|remedy| FindingKind::StandingFault(remedy).into()).collect()
    }

    fn standing_faults(&self) -> MutexGuard<'_, StandingFaults> {
        self.standing_faults.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns whether a run must stop where going on could do harm. That is so on a cluster that keeps its changes,
    /// unless the operator has passed `--on-error continue`.
    pub(super) fn has_safety_stops(&self) -> bool {
        Policy { lifetime: self.kind().lifetime, given: self.arguments.on_error, ..Policy::default() }
            .is_protective()
    }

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

    /// Runs `work` on the HSMs for a file. If the cluster is temporary, the files that commands write go into the
    /// worker's scratch directory, so that the user's own files are not overwritten.
    pub(super) fn run<T>(
        &self,
        file: &TextFile,
        worker: &Worker,
        work: impl FnOnce(&Rc<Runner>) -> Result<T, Finding>,
    ) -> Result<T, Finding> {
        let directory = file.directory();
        let overlay =
            || worker.new_scratch().map(|scratch| Protection::overlay(&scratch)).map_err(Finding::unusable);
        let work = |runner| {
            let runner = Rc::new(self.prepared(runner, file, worker));
            let result = work(&runner);
            self.standing_faults().update_from(&runner.clusters);
            result
        };
        match &self.source {
            Source::Configured(config) => {
                let runner = config.runner();
                let protection = if runner.clusters.kind
                    == (ClusterKind { lifetime: Lifetime::Exec, accepts_directives: true })
                {
                    overlay()
                } else {
                    Ok(runner.clusters.protection.clone())
                };
                protection
                    .and_then(|protection| protection.also_reading_from(directory).apply(|| work(runner)))
            }
            Source::Development(plan, setup) => overlay().and_then(|protection| {
                let plan = plan.clone().as_stated_in(&file.saved.text);
                plan.nodes.ok_or(FindingKind::NoCluster)?;
                let start = || {
                    Runner::start_with(plan, setup.as_ref(), &Preparation::default())
                        .map_err(Finding::unusable)
                };
                protection.also_reading_from(directory).apply(|| work(start()?))
            }),
        }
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
        if matches!(self.source, Source::Configured(_)) {
            runner.guard = self.guard.clone();
        }
        runner.guard.begin_file(&file.name, runner.policy(Some(self.mode)));
        runner
    }
}
