//! Starts or joins a test cluster, as a [`ClusterPlan`] describes it, or finds the one that a configuration belongs to.

use std::env;
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

use super::dev::{DevCluster, TypeArguments, temporary_directory, temporary_parent, temporary_sockets};
use super::{ClusterKind, Clusters, ClustersError, Lifetime};
use client::cluster::Dial;
use files::layout::{CLONE_DIRECTORY, CLUSTER_VARIABLE};
use files::{ExecRun, Protection};
use hsmd::engine::Violations;
use hsmd::faults::Injector;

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
    /// requests that AWS would reject.
    ForPrograms {
        /// The counter of those requests.
        violations: Arc<Violations>,
        /// If this is given, the HSMs and then those of the clone listen on the addresses that follow it. For example,
        /// with 10.0.2.8 the first HSM is at 10.0.2.9.
        net: Option<Ipv4Addr>,
    },
}

impl ClusterPlan {
    /// Returns the plan for `--dev N` and `--dev-dir DIR`.
    #[must_use]
    pub fn development(nodes: Option<u32>, kind: TypeArguments, directory: Option<&Path>) -> Self {
        let storage = directory.map_or(Storage::None, |directory| Storage::Kept(directory.to_owned()));
        Self { nodes, kind, storage }
    }
}

impl Clusters {
    /// Stands for the HSMs of a configuration file.
    ///
    /// These HSMs may be a production cluster, which a script's faults must never reach. So they support directives
    /// only if the file is in the directory of the temporary cluster that `hsmd exec` has named in
    /// `CLOUDHSM_CLUSTER_DIR`.
    #[must_use]
    pub(crate) fn configured(config: &Path, dials: Vec<Dial>) -> Self {
        // A rehearsal has injectors of its own.
        let directory = test_directory_of(config).filter(|_| !files::rehearsal::is_active());
        let injectors = directory.as_deref().and_then(|directory| Injector::all_in(directory).ok());
        let mut clusters = Self::existing(dials);
        // Directives need an injector of faults for every server of the configuration.
        if let Some(injectors) = injectors.filter(|injectors| injectors.len() >= clusters.dials.len()) {
            clusters.injectors = injectors.into();
            clusters.kind = ClusterKind { lifetime: Lifetime::Exec, accepts_directives: true };
            clusters.directory = directory;
        }
        clusters
    }

    /// Starts or joins the HSMs of a plan, without preparing them.
    pub(crate) fn start(ClusterPlan { nodes, kind, storage }: ClusterPlan) -> Result<Self, ClustersError> {
        let net = if let Storage::ForPrograms { net, .. } = storage { net } else { None };
        raise_file_limit(&storage);
        let (temporary, directory) = match &storage {
            Storage::Kept(directory) => (None, directory.clone()),
            Storage::None | Storage::ForPrograms { .. } => {
                let temporary = temporary_directory()?;
                let directory = temporary.path().join("cluster");
                (Some(temporary), directory)
            }
        };

        let dev = match temporary {
            Some(_) => DevCluster::start_throwaway(kind, nodes, net, &directory)
                .map_err(|error| ClustersError::of_start(error, net))?,
            None => DevCluster::start_kept(kind, nodes, &directory)?,
        };

        let mut clusters = Self::existing(dev.dials.clone());
        clusters.injectors = dev.injectors().into();
        // A key file that the user had before this run is copied before a command overwrites it.
        clusters.protection = match &temporary {
            // Nothing else is created in this directory, so its timestamp is the cluster's start. Child processes read
            // the same timestamp.
            Some(temporary) => Protection::keeping_keys_as_old_as(temporary.path()),
            None => keeping_existing_keys(),
        };

        match storage {
            Storage::None => {
                // The files are removed when this function returns, so take the backup for a later clone now.
                clusters.template = Some(dev.backup()?).into();
            }
            Storage::Kept(_) => clusters.directory = Some(directory),
            Storage::ForPrograms { violations, .. } => {
                dev.serve_programs(&violations);
                dev.announce(&directory)?;
                clusters.violations = Some(violations);
                clusters.directory = Some(directory);
                clusters.home = temporary;
            }
        }

        // `--dev-dir` may name the directory of `hsmd exec`, too.
        let lifetime = match &clusters.directory {
            None => Lifetime::Program,
            Some(directory) if temporary_parent(directory).is_some() => Lifetime::Exec,
            Some(_) => Lifetime::DevDir,
        };
        clusters.kind = ClusterKind { lifetime, accepts_directives: true };
        dev.set_numbering(&clusters.numbering());
        clusters.dev = Some(dev);
        Ok(clusters)
    }
}

/// Returns whether these are the HSMs of the `hsmd exec` under which this program runs, or of their clone. A script may
/// have installed or copied their configuration.
pub(super) fn are_of_exec(dials: &[Dial]) -> bool {
    // Under `sudo` or `env -i`, the variable is gone.
    let directory = test_directory().or_else(|| ExecRun::of_ancestor()?.directory);
    let Some(directory) = directory else { return false };
    let sockets = [directory.join(CLONE_DIRECTORY), directory]
        .map(|it| temporary_sockets(&it).unwrap_or_default())
        .concat();
    let is_of_exec =
        |dial: &Dial| sockets.iter().any(|it| it.port() == dial.port && it.ip().to_string() == dial.hostname);
    !dials.is_empty() && dials.iter().all(is_of_exec)
}

/// Raises the limit on open files. The HSMs run in this process, so both ends of each connection count, and the 256
/// files that macOS allows by default are too few for a large cluster.
fn raise_file_limit(storage: &Storage) {
    const LINUX_DEFAULT: u64 = 1024;

    if !matches!(storage, Storage::ForPrograms { .. }) {
        return hsmd::process::allow_all_files();
    }
    // A child process inherits the limit, and may use `select`, which fails for a descriptor above Linux's default.
    let Rlimit { current, maximum } = getrlimit(Resource::Nofile);
    if current.is_some_and(|limit| limit < LINUX_DEFAULT) {
        // If the hard limit is lower, this fails, and a small cluster runs all the same.
        let _ = setrlimit(Resource::Nofile, Rlimit { current: Some(LINUX_DEFAULT), maximum });
    }
}

/// Returns the [`test_directory`], if the configuration file lies in that directory.
fn test_directory_of(config: &Path) -> Option<PathBuf> {
    let config = config.canonicalize().ok()?;
    test_directory().filter(|directory| config.parent() == Some(directory))
}

/// Returns the directory that `CLOUDHSM_CLUSTER_DIR` names, if its cluster is temporary. A user may have set the variable
/// for `hsmd fault` on a lasting cluster.
fn test_directory() -> Option<PathBuf> {
    let directory = Path::new(&env::var_os(CLUSTER_VARIABLE)?).canonicalize().ok()?;
    temporary_parent(&directory).is_some().then_some(directory)
}

/// Returns the policy for writing files, which depends on the variables of `hsmd exec`.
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
