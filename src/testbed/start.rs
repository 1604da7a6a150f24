//! Starts and prepares a test cluster, for all programs.
//!
//! A [`ClusterPlan`] describes the HSMs to start. A [`Preparation`] adds users and keys, a clone, and faults. The
//! result is a [`Testbed`], which runs *directives*: lines of a script that begin with `#!`, such as `#! cluster 2`.

use std::env;
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use clap::Args;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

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
    /// A temporary directory, through which child processes can use the cluster. The HSMs replicate keys, and count the
    /// requests that AWS would reject in this counter.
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

    /// Applies the first `#! cluster` directive in `text` to the plan. For example, `#! cluster 2 hsm1.medium` sets the
    /// number of HSMs and their type. A directive without a type leaves the plan's type as it is.
    #[must_use]
    pub fn as_stated_in(self, text: &str) -> Self {
        let stated = files::lines(text).find_map(|line| {
            let Directive::Cluster(nodes, kind) = Directive::in_line(line)? else { return None };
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

    /// Works like [`start_with`](Self::start_with). If `net` is given, the HSMs of a temporary cluster and then those
    /// of its clone listen on the addresses that follow `net`. For example, with 10.0.2.8 the first HSM is at 10.0.2.9.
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
            // A set-up may fail because an earlier run has already set up the kept cluster. The error then says so.
            let was_used_before = is_kept && testbed.is_activated();
            setup.run(&testbed).map_err(|error| {
                if was_used_before { TestbedError::SetupOfUsedCluster(error.into()) } else { error }
            })?;
            // This set-up takes the place of any file that a later `#! setup-file` directive names.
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

    /// Returns the testbed for the HSMs of a configuration file.
    ///
    /// These HSMs may be a production cluster, which a script's faults must never reach. So they support directives
    /// only if the file is in the directory that `CLOUDHSM_CLUSTER_DIR` names. `hsmd exec` sets that variable to the
    /// directory of its test cluster.
    #[must_use]
    pub fn configured(config: &Path, dials: Vec<Dial>) -> Self {
        let directory = test_directory_of(config);
        let injectors = directory.as_deref().and_then(|directory| Injector::all_in(directory).ok());
        let mut testbed = Self::existing(dials);
        // If no test cluster is named, the next run finds the same HSMs, with the keys that they have now.
        if env::var_os(CLUSTER_VARIABLE).is_none() {
            testbed.origins = Origins::new(NextRun::SameCluster);
        }
        // Directives need an injector of faults for every server of the configuration.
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

    /// Starts or joins the HSMs of a plan, without preparing them.
    fn run(
        ClusterPlan { nodes, kind, storage }: ClusterPlan,
        net: Option<Ipv4Addr>,
    ) -> Result<Self, TestbedError> {
        raise_file_limit(&storage);
        let (temporary, directory) = match &storage {
            Storage::Kept(directory) => (None, directory.clone()),
            Storage::None | Storage::ForPrograms(_) => {
                let temporary = temporary_directory()?;
                let directory = temporary.path().join("cluster");
                (Some(temporary), directory)
            }
        };

        let dev = match temporary {
            Some(_) => DevCluster::start_throwaway(kind, nodes, net, &directory)
                .map_err(|error| TestbedError::of_start(error, net))?,
            None => DevCluster::start_kept(kind, nodes, &directory)?,
        };

        let mut testbed = Self::existing(dev.dials.clone());
        testbed.environment.sets_e2e = dev.config.sets_e2e();
        testbed.injectors = dev.injectors().into();
        // A key file that the user had before this run is copied before a command overwrites it.
        testbed.protection = match &temporary {
            // Nothing else is created in this directory, so its timestamp is the cluster's start. Child processes read
            // the same timestamp.
            Some(temporary) => Protection::keeping_keys_as_old_as(temporary.path()),
            None => keeping_existing_keys(),
        };

        match storage {
            Storage::None => {
                // The files are removed when this function returns, so take the backup for a later clone now.
                testbed.template = Some(dev.backup()?).into();
                testbed.origins = Origins::new(NextRun::NewCluster);
            }
            Storage::Kept(_) => testbed.directory = Some(directory),
            Storage::ForPrograms(violations) => {
                dev.serve_programs(&violations);
                dev.announce(&directory)?;
                testbed.violations = Some(violations);
                testbed.directory = Some(directory);
                testbed.home = temporary;
            }
        }

        // Only a cluster for child processes replicates. `--dev-dir` may have joined such a cluster.
        testbed.environment.is_replication_off = !testbed.is_temporary();
        dev.set_numbering(&testbed.numbering());
        testbed.dev = Some(dev);
        Ok(testbed)
    }
}

/// Raises the limit on open files. The HSMs run in this process, so both ends of each connection count, and the 256
/// files that macOS allows by default are too few for a large cluster.
fn raise_file_limit(storage: &Storage) {
    const LINUX_DEFAULT: u64 = 1024;

    if !matches!(storage, Storage::ForPrograms(_)) {
        return hsmd::process::allow_all_files();
    }
    // A child process inherits the limit, and may use `select`, which fails for a descriptor above Linux's default.
    let Rlimit { current, maximum } = getrlimit(Resource::Nofile);
    if current.is_some_and(|limit| limit < LINUX_DEFAULT) {
        // If the hard limit is lower, this fails, and a small cluster runs all the same.
        let _ = setrlimit(Resource::Nofile, Rlimit { current: Some(LINUX_DEFAULT), maximum });
    }
}

/// Returns the directory that `CLOUDHSM_CLUSTER_DIR` names, if the configuration file lies in that directory.
pub(crate) fn test_directory_of(config: &Path) -> Option<PathBuf> {
    let config = config.canonicalize().ok()?;
    test_directory().filter(|directory| config.parent() == Some(directory))
}

fn test_directory() -> Option<PathBuf> {
    Path::new(&env::var_os(CLUSTER_VARIABLE)?).canonicalize().ok()
}

/// Returns the policy for writing files, which depends on `CLOUDHSM_CLUSTER_DIR`.
///
/// Under `hsmd exec`, the cluster's keys end with the run, so a key file that is older than the cluster is copied before
/// a command overwrites it. Any configuration may lead to that cluster, so the policy does not depend on the file.
pub(super) fn protection_from_env() -> Protection {
    let directory = test_directory();
    let temporary = directory.as_deref().and_then(temporary_parent);
    temporary.map(Protection::keeping_keys_as_old_as).unwrap_or_default()
}

/// Protects the key files that exist now. The timestamp of a kept cluster's directory would not do, because the user
/// may have written key files since then. So a new, empty directory supplies the file system's current time.
fn keeping_existing_keys() -> Protection {
    tempfile::tempdir()
        .map_or_else(|_| Protection::keeping_keys(), |now| Protection::keeping_keys_as_old_as(now.path()))
}
