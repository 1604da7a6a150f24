//! Starts and prepares a test cluster, for all programs.
//!
//! A [`ClusterPlan`] describes the HSMs to start. A [`Preparation`] adds users and keys, a clone, and faults. The
//! result is a [`Runner`], which runs *directives*: lines of a script that begin with `#!`, such as `#! cluster 2`.

use std::path::{Path, PathBuf};

use clap::Args;

use super::origins::{NextRun, Origins};
use super::setup::FileState;
use super::{Action, Runner, RunnerError, Setup};
use crate::hsms::{ClusterPlan, Clusters, Lifetime, Storage};
use crate::ui;
use client::cluster::Dial;
use hsmd::faults::FaultSpec;

// No doc comment: clap would make it the description of the program.
#[expect(missing_docs, reason = "see above")]
#[derive(Args, Clone, Debug, Default)]
#[group(skip)]
pub struct Preparation {
    /// Prepare the test cluster with the commands in this file, which create users and keys
    #[arg(long, value_name = "FILE", value_hint = clap::ValueHint::FilePath)]
    pub setup: Option<PathBuf>,

    /// After the setup, start a clone of the test cluster with N HSMs
    #[arg(long, value_name = "N", hide_short_help = true)]
    pub clone: Option<u32>,

    /// Inject a fault, such as 'server 1 dies after 2'; can be repeated
    #[arg(long = "fault", value_name = "FAULT")]
    pub faults: Vec<FaultSpec>,
}

impl ClusterPlan {
    /// Applies the first `#! cluster` directive in `text` to the plan. For example, `#! cluster 2 hsm1.medium` sets the
    /// number of HSMs and their type. A directive without a type leaves the plan's type as it is.
    #[must_use]
    pub fn as_stated_in(self, text: &str) -> Self {
        let stated = files::lines(text).find_map(|line| {
            let Action::Cluster(nodes, kind) = Action::in_line(line)? else { return None };
            Some((nodes, kind))
        });
        let Some((nodes, kind)) = stated else { return self };
        Self { nodes: Some(nodes), kind: kind.or(self.kind), ..self }
    }

    /// Returns the `#! cluster` directive that describes this plan, or `None` if the plan has no number of HSMs.
    #[must_use]
    pub fn directive(&self) -> Option<String> {
        Some(format!("#! cluster {} {}", self.nodes?, self.kind).trim_end().to_owned())
    }
}

impl Preparation {
    /// Reads the file of `--setup`.
    ///
    /// # Errors
    ///
    /// If it cannot be read.
    pub fn read_setup(&self) -> Result<Option<Setup>, RunnerError> {
        self.setup.as_deref().map(Setup::read).transpose()
    }

    /// Rejects the options that only a test cluster supports. `--rehearse` takes faults, too.
    ///
    /// # Errors
    ///
    /// If one of them is given.
    pub fn must_be_empty(&self) -> Result<(), RunnerError> {
        let options = [
            ("--setup", self.setup.is_some()),
            ("--clone", self.clone.is_some()),
            ("--fault", !self.faults.is_empty() && !files::rehearsal::is_active()),
        ];
        let given = options.into_iter().find(|(_, is_given)| *is_given);
        given.map_or(Ok(()), |(option, _)| Err(RunnerError::NeedsDevelopment(option)))
    }
}

impl Runner {
    /// Starts a cluster, runs its setup, clones it, and injects the faults, in this order.
    ///
    /// # Errors
    ///
    /// If one of these steps fails.
    pub fn start(plan: ClusterPlan, preparation: &Preparation) -> Result<Self, RunnerError> {
        Self::start_with(plan, preparation.read_setup()?.as_ref(), preparation)
    }

    /// Starts a cluster as [`start`](Self::start) does, with a setup that has already been read.
    ///
    /// # Errors
    ///
    /// If a step fails.
    pub fn start_with(
        plan: ClusterPlan,
        setup: Option<&Setup>,
        preparation: &Preparation,
    ) -> Result<Self, RunnerError> {
        let plan = match setup {
            Some(setup) if plan.nodes.is_none() => plan.as_stated_in(setup.text()),
            Some(_) | None => plan,
        };
        let is_kept = matches!(plan.storage, Storage::Kept(_));
        let runner = Self::run(plan)?;
        // The set-up changes the cluster, so it does not run if a fault is going to be refused.
        for fault in &preparation.faults {
            runner.refuse_lasting_loss(fault).map_err(|error| error.at(format!("--fault {fault}")))?;
        }
        if let Some(setup) = setup {
            // A set-up may fail because an earlier run has already set up the kept cluster. The error then says so.
            let was_used_before = is_kept && runner.is_activated();
            setup.run(&runner).map_err(|error| {
                if was_used_before { RunnerError::SetupOfUsedCluster(error.into()) } else { error }
            })?;
            // This set-up takes the place of any file that a later `#! setup-file` directive names.
            runner.setup_file.set(FileState::Replaced);
        }
        runner.clone_and_inject(preparation)?;
        Ok(runner)
    }

    /// Returns a runner for HSMs that are already running, and are not a test cluster.
    #[must_use]
    pub fn existing(dials: Vec<Dial>) -> Self {
        Self::new(Clusters::existing(dials), Origins::default())
    }

    /// Returns a runner for the HSMs of a configuration file.
    pub(crate) fn configured(config: &Path, dials: Vec<Dial>) -> Self {
        let clusters = Clusters::configured(config, dials);
        // Outside `hsmd exec`, the next run finds the same HSMs, with the keys that they have now.
        let next_run = if clusters.kind.is_lasting() { NextRun::SameCluster } else { NextRun::Unknown };
        Self::new(clusters, Origins::new(next_run))
    }

    /// Starts or joins the HSMs of a plan, without preparing them.
    fn run(plan: ClusterPlan) -> Result<Self, RunnerError> {
        let origins = match plan.storage {
            Storage::None => Origins::new(NextRun::NewCluster),
            Storage::Kept(_) | Storage::ForPrograms { .. } => Origins::default(),
        };
        let mut runner = Self::new(Clusters::start(plan)?, origins);
        runner.environment.sets_e2e = runner.clusters.dev.as_ref().is_some_and(|dev| dev.config.sets_e2e());
        // Only a cluster for child processes replicates. `--dev-dir` may have joined such a cluster.
        runner.environment.is_replication_off = runner.clusters.kind.lifetime != Lifetime::Exec;
        Ok(runner)
    }

    fn clone_and_inject(&self, preparation: &Preparation) -> Result<(), RunnerError> {
        if let Some(nodes) = preparation.clone {
            self.create_clone(nodes).map_err(|error| error.at("--clone"))?;
        }
        for fault in &preparation.faults {
            self.inject(fault).map_err(|error| error.at(format!("--fault {fault}")))?;
            ui::report(&format!("FAULT ON PURPOSE: {fault}"));
        }
        Ok(())
    }
}
