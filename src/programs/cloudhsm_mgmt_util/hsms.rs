//! The HSMs on which transcripts are played.

use std::path::PathBuf;

use clap::Args;
use files::{AccessLog, Protection};

use super::PROGRAM;
use super::batch::Worker;
use super::config::ConfigFiles;
use super::text_file::TextFile;
use crate::console;
use crate::dev::{DEFAULT_NODES, TypeArguments};
use crate::kmu::Build;
use crate::programs::error::ProgramError;
use crate::programs::options::{Size, with_env};
use crate::shell::OnError;
use crate::testbed::{ClusterPlan, Preparation, Printed, SessionArguments, Setup, Testbed};
use crate::transcript::{ClusterKind, Finding, FindingKind, Playback};

#[derive(Args)]
#[command(mut_args = crate::programs::help::rare(&["hsm_type", "cluster_mode", "allow_unreachable", "on_error"]))]
pub(super) struct HsmArguments {
    /// Run on the HSMs of this configuration; can be repeated
    #[arg(long, value_name = "CONFIG", conflicts_with_all = ["dev", "setup", "hsm_type"])]
    config: Vec<PathBuf>,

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
}

enum Source {
    Configured(ConfigFiles),
    Development(ClusterPlan, Option<Setup>),
}

/// Even a random byte is the same in four plays only once in 16 million times.
const MAX_PLAYS: usize = 4;

impl HsmArguments {
    /// Reads the files that the arguments name.
    pub(super) fn load(&self) -> Result<Hsms, ProgramError> {
        let source = match ConfigFiles::load(&self.config, None)? {
            Some(files) => Source::Configured(files),
            None => {
                let setup = self.setup.as_deref().map(Setup::read).transpose()?;
                let nodes = self.dev.map(|Size(nodes)| nodes.unwrap_or(DEFAULT_NODES));
                let plan = ClusterPlan::development(nodes, self.kind, None);
                Source::Development(plan.as_stated_in(setup.as_ref().map_or("", Setup::text)), setup)
            }
        };
        Ok(Hsms { source, arguments: with_env(PROGRAM, self.session) })
    }

    /// Returns whether the HSMs stay when the program ends, with their users and keys.
    pub(super) fn is_configured(&self) -> bool {
        !self.config.is_empty()
    }
}

impl Hsms {
    pub(super) fn kind(&self) -> ClusterKind {
        match &self.source {
            Source::Configured(config) if !config.testbed().supports_directives() => ClusterKind::Other,
            Source::Configured(_) | Source::Development(..) => ClusterKind::Test,
        }
    }

    /// Returns whether changes last, and the operator has not said to go on whatever happens.
    pub(super) fn needs_care(&self) -> bool {
        self.kind() == ClusterKind::Other && self.arguments.on_error != Some(OnError::Continue)
    }

    /// Returns the line that states the test cluster of a file with this text.
    pub(super) fn directive(&self, text: &str) -> Option<String> {
        let Source::Development(plan, _) = &self.source else { return None };
        plan.clone().as_stated_in(text).directive()
    }

    /// Plays a file whose result will be saved, and so must have wildcards for exactly the values that are random.
    ///
    /// If there are candidates, it is played again on new clusters. Only the first play reports anything, and the last one
    /// gives the result, because it knows what the others have printed.
    pub(super) fn run_to_save(
        &self,
        file: &TextFile,
        worker: &Worker,
        play: impl Fn(&Testbed) -> Result<Playback, Finding>,
    ) -> Result<Playback, Finding> {
        let run = |earlier: Option<Printed>| {
            self.run(file, worker, |testbed| {
                if let Some(earlier) = earlier {
                    testbed.origins.compare_with(earlier);
                }
                Ok((play(testbed)?, testbed.origins.unconfirmed()))
            })
        };

        // The directives of `--setup` run before any session.
        let set_up_files = AccessLog::start();
        let (mut played, mut unconfirmed) = run(None)?;
        if !played.differs() || set_up_files.take().has_stream {
            return Ok(played);
        }

        for _ in 1..MAX_PLAYS {
            let Some(earlier) = unconfirmed else { break };
            if worker.cancellation.is_raised() {
                break;
            }
            // If this play fails, keep the last result. At worst, it has wildcards that it does not need.
            let (Ok(again), _) = console::capture_reports(|| run(Some(earlier))) else { break };
            (played, unconfirmed) = again;
        }
        Ok(played)
    }

    /// Runs `work` on the HSMs for a file. On a throw-away cluster, the files that commands write are thrown away, too.
    pub(super) fn run<T>(
        &self,
        file: &TextFile,
        worker: &Worker,
        work: impl FnOnce(&Testbed) -> Result<T, Finding>,
    ) -> Result<T, Finding> {
        let directory = file.directory();
        let overlay =
            || worker.new_scratch().map(|scratch| Protection::overlay(&scratch)).map_err(Finding::unusable);
        let work = |testbed| work(&self.prepared(testbed, file, worker));
        match &self.source {
            Source::Configured(config) => {
                let testbed = config.testbed();
                let files = if testbed.is_temporary() { overlay() } else { Ok(Protection::default()) };
                files.and_then(|files| files.also_reading_from(directory).apply(|| work(testbed)))
            }
            Source::Development(plan, setup) => overlay().and_then(|files| {
                let plan = plan.clone().as_stated_in(&file.saved.text);
                plan.nodes.ok_or(FindingKind::NoCluster)?;
                let start = || {
                    Testbed::start_with(plan, setup.as_ref(), &Preparation::default())
                        .map_err(Finding::unusable)
                };
                files.also_reading_from(directory).apply(|| work(start()?))
            }),
        }
    }

    fn prepared(&self, mut testbed: Testbed, file: &TextFile, worker: &Worker) -> Testbed {
        let environment = &mut testbed.environment;
        environment.arguments = self.arguments;
        // Transcripts that state no build were recorded in wording A, whatever the environment said.
        if Build::shows_a(&file.saved.text) {
            environment.arguments.kmu_build = None;
        }
        environment.interrupt = worker.interrupt.clone();
        environment.cancellation = worker.cancellation.clone();
        environment.directory = file.directory().to_owned();
        testbed
    }
}
