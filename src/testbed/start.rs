//! Startup and preparation of a test cluster, shared by all programs.

use std::env;
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use clap::Args;

use super::origins::{NextRun, Origins};
use super::setup::FileState;
use super::{Directive, Setup, Testbed, TestbedError};
use crate::console;
use crate::dev::{DevCluster, TypeArguments, temporary_directory, temporary_parent};
use client::cluster::Dial;
use files::Protection;
use hsmd::engine::Violations;
use hsmd::faults::{CLUSTER_VARIABLE, FaultSpec, Injector};

/// The cluster to start.
#[derive(Clone, Default)]
pub struct ClusterPlan {
    /// The number of HSMs. A new cluster has three by default.
    pub nodes: Option<u32>,
    /// The HSM type and mode.
    pub kind: TypeArguments,
    /// The location of the cluster's files.
    pub storage: Storage,
}

/// The location of a cluster's files.
#[derive(Clone, Default)]
pub enum Storage {
    /// The files are unlinked once the cluster runs, so that nothing is left behind if the program is killed.
    #[default]
    None,
    /// A directory that outlives the program. Several programs can use the cluster at once.
    Kept(PathBuf),
    /// In a temporary directory, for child processes. The HSMs replicate keys, and count the requests that AWS would reject.
    ForPrograms(Arc<Violations>),
}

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
    /// Returns the plan for `--dev N` and `--dev-dir DIR`.
    #[must_use]
    pub fn development(nodes: Option<u32>, kind: TypeArguments, directory: Option<&Path>) -> Self {
        let storage = directory.map_or(Storage::None, |directory| Storage::Kept(directory.to_owned()));
        Self { nodes, kind, storage }
    }

    /// Returns the plan with what the first `#! cluster` directive in the text states.
    #[must_use]
    pub fn as_stated_in(self, text: &str) -> Self {
        let stated = text.split(['\n', '\r']).find_map(|line| {
            let Directive::Cluster(nodes, kind) = Directive::in_line(line)? else { return None };
            Some((nodes, kind))
        });
        let Some((nodes, kind)) = stated else { return self };
        Self { nodes: Some(nodes), kind: kind.or(self.kind), ..self }
    }

    /// Returns the directive that states this cluster.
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
    pub fn read_setup(&self) -> Result<Option<Setup>, TestbedError> {
        self.setup.as_deref().map(Setup::read).transpose()
    }

    /// Rejects the options that only a test cluster supports.
    ///
    /// # Errors
    ///
    /// If one of them is given.
    pub fn must_be_empty(&self) -> Result<(), TestbedError> {
        let options = [
            ("--setup", self.setup.is_some()),
            ("--clone", self.clone.is_some()),
            ("--fault", !self.faults.is_empty()),
        ];
        let given = options.into_iter().find(|(_, is_given)| *is_given);
        given.map_or(Ok(()), |(option, _)| Err(TestbedError::NeedsDevelopment(option)))
    }
}

impl Testbed {
    /// Starts a cluster, runs its setup, clones it, and injects the faults, in this order.
    ///
    /// # Errors
    ///
    /// If one of these steps fails.
    pub fn start(plan: ClusterPlan, preparation: &Preparation) -> Result<Self, TestbedError> {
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
    ) -> Result<Self, TestbedError> {
        Self::start_at(None, plan, setup, preparation)
    }

    /// Works like [`start_with`](Self::start_with). With a `net`, the HSMs of a throw-away cluster and then those of its
    /// clone listen on the addresses that follow it.
    pub(crate) fn start_at(
        net: Option<Ipv4Addr>,
        plan: ClusterPlan,
        setup: Option<&Setup>,
        preparation: &Preparation,
    ) -> Result<Self, TestbedError> {
        let plan = match setup {
            Some(setup) if plan.nodes.is_none() => plan.as_stated_in(setup.text()),
            Some(_) | None => plan,
        };
        let is_kept = matches!(plan.storage, Storage::Kept(_));
        let testbed = Self::run(plan, net)?;
        if let Some(setup) = setup {
            let is_used = is_kept && testbed.is_activated();
            setup.run(&testbed).map_err(|error| {
                if is_used { TestbedError::SetupOfUsedCluster(error.into()) } else { error }
            })?;
            testbed.setup_file.set(FileState::Replaced);
        }
        testbed.clone_and_inject(preparation)?;
        Ok(testbed)
    }

    /// Starts a cluster for child processes, as [`Storage::ForPrograms`] describes it.
    ///
    /// # Errors
    ///
    /// If it does not start.
    pub fn for_programs(
        kind: TypeArguments,
        nodes: u32,
        violations: Arc<Violations>,
    ) -> Result<Self, TestbedError> {
        Self::run(ClusterPlan { nodes: Some(nodes), kind, storage: Storage::ForPrograms(violations) }, None)
    }

    /// Returns the testbed for the HSMs of a configuration file. They support directives only if the file is in the
    /// directory of the cluster under test, which `hsmd exec` names: a runbook's faults must never reach a production
    /// cluster.
    #[must_use]
    pub fn configured(config: &Path, dials: Vec<Dial>) -> Self {
        let directory =
            env::var_os(CLUSTER_VARIABLE).and_then(|directory| Path::new(&directory).canonicalize().ok());
        let config = config.canonicalize().unwrap_or_default();
        let directory = directory.filter(|directory| config.parent() == Some(directory));
        let injectors = directory.as_deref().and_then(|directory| Injector::all_in(directory).ok());
        let mut testbed = Self::existing(dials);
        if env::var_os(CLUSTER_VARIABLE).is_none() {
            testbed.origins = Origins::new(NextRun::SameCluster);
        }
        let home = directory.as_deref().and_then(temporary_parent);
        testbed.protection = home.map(Protection::keeping_keys_as_old_as).unwrap_or_default();
        if let Some(injectors) = injectors.filter(|injectors| injectors.len() >= testbed.dials.len()) {
            testbed.injectors = injectors.into();
            testbed.directory = directory;
        }
        testbed
    }

    fn clone_and_inject(&self, preparation: &Preparation) -> Result<(), TestbedError> {
        if let Some(nodes) = preparation.clone {
            self.create_clone(nodes).map_err(|error| error.at("--clone"))?;
        }
        for fault in &preparation.faults {
            self.inject(fault).map_err(|error| error.at(format!("--fault {fault}")))?;
            console::report(&format!("FAULT ON PURPOSE: {fault}"));
        }
        Ok(())
    }

    fn run(
        ClusterPlan { nodes, kind, storage }: ClusterPlan,
        net: Option<Ipv4Addr>,
    ) -> Result<Self, TestbedError> {
        let home = match storage {
            Storage::None | Storage::ForPrograms(_) => Some(temporary_directory()?),
            Storage::Kept(_) => None,
        };
        let directory = match &storage {
            Storage::Kept(directory) => directory.clone(),
            Storage::None | Storage::ForPrograms(_) => {
                home.iter().map(|home| home.path().join("cluster")).collect()
            }
        };

        let dev = match home {
            Some(_) => DevCluster::start_throwaway(kind, nodes, net, &directory)
                .map_err(|error| TestbedError::of_start(error, net))?,
            None => DevCluster::start_kept(kind, nodes, &directory)?,
        };

        let mut testbed = Self::existing(dev.dials.clone());
        testbed.environment.sets_e2e = dev.config.sets_e2e();
        testbed.injectors = dev.injectors().into();
        testbed.protection = match &home {
            // Nothing else is created in `home`, so its timestamp is the cluster's start, also for child processes.
            Some(home) => Protection::keeping_keys_as_old_as(home.path()),
            None => keeping_existing_keys(),
        };

        match storage {
            Storage::None => {
                testbed.template = Some(dev.backup(&directory)?).into();
                testbed.origins = Origins::new(NextRun::NewCluster);
            }
            Storage::Kept(_) => testbed.directory = Some(directory),
            Storage::ForPrograms(violations) => {
                dev.serve_programs(&violations);
                dev.announce(&directory)?;
                testbed.violations = Some(violations);
                testbed.directory = Some(directory);
                testbed.home = home;
            }
        }

        dev.set_numbering(&testbed.numbering());
        testbed.dev = Some(dev);
        Ok(testbed)
    }
}

/// Protects the key files that exist now. A kept cluster's own timestamp would leave out all that are newer than it.
fn keeping_existing_keys() -> Protection {
    tempfile::tempdir()
        .map_or_else(|_| Protection::keeping_keys(), |now| Protection::keeping_keys_as_old_as(now.path()))
}
