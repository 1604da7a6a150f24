//! Finds, starts, clones and breaks the HSMs that a program's sessions connect to.
//!
//! A *development cluster* is one whose HSMs run inside a program, as they do with `--dev` or `hsmd exec`. A *test
//! cluster* is a development cluster that this program has started or joined, or the one that `hsmd exec` provides to
//! this program through a configuration file. Only a test cluster can get these:
//!
//! * a *clone*, which is a second cluster that is created from a backup of the first;
//! * *faults* of its HSMs, as in `server 1 dies after 2`.

pub(crate) mod dev;
mod error;
mod faults;
mod kind;
pub(crate) mod next;
mod programs;
pub(crate) mod rehearsal;
mod sharing;
mod start;

use std::cell::{OnceCell, RefCell};
use std::path::PathBuf;
use std::sync::Arc;

use tempfile::TempDir;

use client::cluster::Dial;
use dev::{DevCluster, DevError, TypeArguments, temporary_directory};
use files::Protection;
use files::layout::CLONE_DIRECTORY;
use hsm::{Choice, Hsm};
use hsmd::engine::{Numbering, Violations};
use hsmd::faults::Injector;
use hsmd::provisioning::backup::Backup;

pub(crate) use error::ClustersError;
pub(crate) use faults::Unused;
pub(crate) use kind::{ClusterKind, Lifetime};
pub(crate) use programs::{EXEC_APPLICATIONS_CONFIG, EXEC_CONSOLE_CONFIG};
pub use start::{ClusterPlan, Storage};

/// The cluster that sessions connect to, and its optional clone.
pub(crate) struct Clusters {
    pub(crate) kind: ClusterKind,
    /// How to connect to each HSM of the original cluster, which excludes the clone.
    pub(crate) dials: Vec<Dial>,
    /// The development cluster, or `None` if the HSMs come from a configuration file.
    pub(crate) dev: Option<DevCluster>,
    pub(crate) clone: OnceCell<DevCluster>,
    /// One fault injector for each server, with those of the clone last. Empty if faults are refused.
    injectors: RefCell<Vec<Injector>>,
    injected: RefCell<Vec<faults::InjectedFault>>,
    /// The key handles and user IDs that `#! next` directives have chosen so far.
    chosen: RefCell<Vec<Choice>>,
    /// The list from which the HSMs take the chosen numbers, unless the cluster has a directory to keep that list in.
    private_numbering: Numbering,
    /// The cluster's directory, if it has one.
    pub(crate) directory: Option<PathBuf>,
    /// The backup from which the clone is created. Only a development cluster without a directory has one.
    template: RefCell<Option<Backup>>,
    /// The counter of the requests that AWS would reject. Only a cluster for child processes has one.
    violations: Option<Arc<Violations>>,
    /// The temporary directory that contains `directory`, if the cluster is for child processes. Other temporary
    /// clusters remove their directory as soon as they run, because a killed process would leave it behind.
    home: Option<TempDir>,
    /// The policy for the files that commands write. On a test cluster and under `hsmd exec`, a key file that the user
    /// already had is copied to another name before a command overwrites it.
    pub(crate) protection: Protection,
}

/// The cluster that a session is for. Besides its original cluster, a program may have a *clone*: a second cluster that
/// was created from a backup of the original.
///
/// A session that names no site is for the original. The exception is a session of the console, which then gets the
/// servers of both clusters, because `syncKey` copies keys from one to the other. If the program is `cloudhsm-cli` with
/// `--cluster-id`, every session that names no site is for that cluster instead.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Site {
    /// The original cluster.
    Original,
    /// The clone of the original.
    Clone,
}

impl Site {
    /// Returns the id for `cloudhsm-cli --cluster-id`.
    #[must_use]
    pub fn id(self) -> &'static str {
        match self {
            Self::Original => "original",
            Self::Clone => "clone",
        }
    }
}

impl Clusters {
    /// Stands for HSMs that are already running. They accept no directives, except for faults in a rehearsal.
    pub(crate) fn existing(dials: Vec<Dial>) -> Self {
        let lifetime = if start::are_of_exec(&dials) { Lifetime::Exec } else { Lifetime::Lasting };
        Self {
            kind: ClusterKind { lifetime, accepts_directives: false },
            injectors: rehearsal::injectors(&dials).unwrap_or_default().into(),
            dials,
            dev: None,
            clone: OnceCell::new(),
            injected: RefCell::default(),
            chosen: RefCell::default(),
            private_numbering: Numbering::default(),
            directory: None,
            template: RefCell::default(),
            violations: None,
            home: None,
            protection: rehearsal::protection().unwrap_or_else(start::protection_from_env),
        }
    }

    /// Returns the number of HSMs in the clone, if there is one.
    #[must_use]
    pub(crate) fn clone_size(&self) -> Option<usize> {
        self.clone.get().map(|clone| clone.dials.len())
    }

    /// Stops the HSMs of this program as [`DevCluster::stop_after_others`] does.
    pub(crate) fn stop(mut self, gives_up: impl Fn() -> bool) {
        if let Some(dev) = self.dev.take() {
            dev.stop_after_others(gives_up);
        }
    }

    /// Checks that the development cluster has the size and type that a `#! cluster` directive states. HSMs from a
    /// configuration always pass: the user chose them, and the commands' output shows any difference.
    pub(crate) fn check_cluster(&self, nodes: u32, kind: TypeArguments) -> Result<(), ClustersError> {
        let Some(dev) = &self.dev else { return Ok(()) };
        let stated_type = kind.chosen().map_err(DevError::from)?;
        let type_matches = stated_type.is_none_or(|stated| stated == dev.cluster_type());
        if type_matches && usize::try_from(nodes) == Ok(dev.dials.len()) {
            return Ok(());
        }

        let running = format!("#! cluster {} {}", dev.dials.len(), TypeArguments::from(dev.cluster_type()));
        // Only the cluster of `hsmd exec` has a `home`. That command takes the size as `--nodes`.
        let size_option = if self.home.is_some() { "--nodes" } else { "--dev" };
        Err(ClustersError::OtherCluster(format!(
            "{}; remove this directive, or start a new cluster with {size_option} {nodes}{}",
            running.trim_end(),
            kind.options()
        )))
    }

    /// Fails unless a clone can be created.
    pub(crate) fn check_clone(&self) -> Result<(), ClustersError> {
        if self.clone.get().is_some() || self.directory.iter().any(|it| it.join(CLONE_DIRECTORY).exists()) {
            return Err(ClustersError::SecondClone);
        }
        Ok(())
    }

    /// Starts a clone of the first HSM as it is now. Call [`check_clone`](Self::check_clone) first.
    pub(crate) fn start_clone(&self, nodes: u32) -> Result<(), ClustersError> {
        let temporary = temporary_directory()?;
        // Child processes look for the clone in the original's directory, so a cluster for child processes puts it
        // there. Any other clone goes into `temporary`, which is removed when this function returns.
        let parent = self.directory.as_deref().filter(|_| self.home.is_some()).unwrap_or(temporary.path());
        // If `--net` has chosen the original's addresses, the clone gets the addresses that follow them.
        let net = self.dev.as_ref().and_then(DevCluster::next_net);
        let clone = self
            .with_backup(|backup| DevCluster::start_clone(backup, nodes, net, &parent.join(CLONE_DIRECTORY)))?
            .map_err(|error| ClustersError::of_start(error, net))?;
        if let Some(violations) = &self.violations {
            clone.serve_programs(violations);
            clone.announce(&parent.join(CLONE_DIRECTORY))?;
        }
        clone.set_numbering(&self.numbering());
        self.injectors.borrow_mut().extend(clone.injectors());
        self.clone.get_or_init(|| clone);
        // The user of `--dev-dir` may expect the clone to be kept with the original.
        if let Some(kept) = self.directory.as_ref().filter(|_| self.dev.is_some() && self.home.is_none()) {
            crate::ui::report(&format!("The clone is temporary: it is not kept in {}.", kept.display()));
        }
        Ok(())
    }

    /// Calls `work` with a backup of the first HSM as it is now.
    pub(crate) fn with_backup<T>(&self, work: impl FnOnce(&Backup) -> T) -> Result<T, ClustersError> {
        if let Some(template) = self.template.borrow_mut().as_mut() {
            // The stored backup dates from the start of the cluster, so its HSM is brought up to date.
            template.hsm = self.snapshots().into_iter().next().ok_or(DevError::NotRunning)?;
            return Ok(work(template));
        }
        let directory = self.directory.as_ref().ok_or(ClustersError::NotDevelopment)?;
        let backup = match &self.dev {
            Some(dev) => dev.backup()?,
            // Another program runs the HSMs, so the backup is read from the first HSM's files.
            None => Backup::of(&directory.join("hsm0")).map_err(DevError::from)?,
        };
        Ok(work(&backup))
    }

    /// Returns the state of each HSM that this program runs, in the order of the servers.
    pub(crate) fn snapshots(&self) -> Vec<Hsm> {
        self.dev.iter().chain(self.clone.get()).flat_map(DevCluster::snapshots).collect()
    }

    /// Returns the cluster that a server belongs to. The clone's servers are numbered after the original's.
    pub(crate) fn site_of(&self, server: usize) -> Site {
        if server < self.dials.len() { Site::Original } else { Site::Clone }
    }
}

impl Drop for Clusters {
    fn drop(&mut self) {
        for cluster in [self.clone.take(), self.dev.take()].into_iter().flatten() {
            cluster.stop();
        }
    }
}
