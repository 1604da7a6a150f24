//! The [`Testbed`], which is the cluster that a program's sessions connect to. Despite the name, every session starts
//! here: even an operator's session on a production cluster is opened by `Testbed::open`, and runs under [`Piped`].
//!
//! A *development cluster* is one whose HSMs run inside a program, as they do with `--dev` or `hsmd exec`. A *test
//! cluster* is a development cluster that this program has started or joined, or the one that `hsmd exec` provides to
//! this program through a configuration file. Only on a test cluster, or on a lasting cluster that the user names in
//! `CLOUDHSM_CLUSTER_DIR`, can the testbed do the following:
//!
//! * run a *set-up*, which is a list of commands that create users and keys;
//! * start a *clone*, which is a second cluster that is created from a backup of the first;
//! * inject *faults* into the HSMs, as in `server 1 dies after 2`.
//!
//! Scripts and transcripts ask for these things with *directives*, which are lines that begin with `#!`. A transcript
//! is a recorded session, which `check` runs again to compare the output.

mod directive;
mod error;
mod expected_cluster;
mod faults;
mod file;
mod help;
mod next;
mod options;
mod origins;
mod piped;
mod programs;
mod session;
mod setup;
mod setup_session;
mod sharing;
mod sign;
mod start;
pub(crate) mod startup_failure;

use std::cell::{Cell, OnceCell, RefCell};
use std::path::PathBuf;
use std::sync::Arc;

use tempfile::TempDir;

use crate::dev::{DevCluster, DevError, TypeArguments, temporary_directory, temporary_parent};
use crate::shell::Tool;
use client::cluster::Dial;
use files::Protection;
use hsm::{Choice, Hsm};
use hsmd::engine::{Numbering, Violations};
use hsmd::faults::{CLONE_DIRECTORY, Injector};
use hsmd::provisioning::backup::Backup;

pub(crate) use directive::{Directive, directive};
pub use error::TestbedError;
pub(crate) use expected_cluster::ExpectedCluster;
pub(crate) use faults::{StandingFaults, Unused};
pub(crate) use file::{ShownFile, is_encoded};
#[cfg(feature = "service")]
pub(crate) use help::FAULTS;
pub(crate) use help::{page as directive_help, summary as directive_summary};
pub(crate) use options::SessionArguments;
pub use options::SessionOptions;
pub(crate) use origins::{Origins, Printed};
pub(crate) use piped::{DirectiveError, Ending, ScriptEnd, Target};
pub use piped::{Driver, Piped};
pub(crate) use programs::{EXEC_APPLICATIONS_CONFIG, EXEC_CONSOLE_CONFIG};
pub use session::Site;
pub(crate) use session::{Environment, PinUse, ToolSession};
pub use setup::Setup;
pub(crate) use start::test_directory_of;
pub use start::{ClusterPlan, Preparation, Storage};

/// The cluster that sessions connect to, and its optional clone.
pub struct Testbed {
    /// How to connect to each HSM of the original cluster, which excludes the clone.
    dials: Vec<Dial>,
    /// The development cluster, or `None` if the HSMs come from a configuration file.
    dev: Option<DevCluster>,
    clone: OnceCell<DevCluster>,
    /// One fault injector for each server, with those of the clone last. Empty if directives are refused.
    injectors: RefCell<Vec<Injector>>,
    injected: RefCell<Vec<faults::InjectedFault>>,
    /// The key handles and user IDs that `#! next` directives have chosen so far.
    chosen: RefCell<Vec<Choice>>,
    /// The list from which the HSMs take the chosen numbers, unless the cluster has a directory to keep that list in.
    private_numbering: Numbering,
    /// The cluster's directory, if it has one.
    directory: Option<PathBuf>,
    /// The backup from which the clone is created. Only a development cluster without a directory has one.
    template: RefCell<Option<Backup>>,
    /// The counter of the requests that AWS would reject. Only a cluster for child processes has one.
    violations: Option<Arc<Violations>>,
    /// The temporary directory that contains `directory`, if the cluster is for child processes. Other temporary
    /// clusters remove their directory as soon as they run, because a killed process would leave it behind.
    home: Option<TempDir>,
    /// The tool that is connected now.
    tool: Cell<Option<Tool>>,
    pub(crate) environment: Environment,
    pub(crate) origins: Origins,
    /// The options of the `#! options` directives so far.
    directive_options: Cell<SessionArguments>,
    /// Set once a person has taken over from the scripts, for which the command line's options were given.
    is_handed_over: Cell<bool>,
    accounts: RefCell<setup::Accounts>,
    setup_file: Cell<setup::FileState>,
    /// The policy for the files that commands write. On a test cluster and under `hsmd exec`, a key file that the user
    /// already had is copied to another name before a command overwrites it.
    pub(crate) protection: Protection,
}

impl Testbed {
    /// Returns the testbed for HSMs that are already running. That testbed is not a test cluster.
    #[must_use]
    pub fn existing(dials: Vec<Dial>) -> Self {
        Self {
            dials,
            dev: None,
            clone: OnceCell::new(),
            injectors: RefCell::default(),
            injected: RefCell::default(),
            chosen: RefCell::default(),
            private_numbering: Numbering::default(),
            directory: None,
            template: RefCell::default(),
            violations: None,
            home: None,
            tool: Cell::default(),
            environment: Environment::default(),
            origins: Origins::default(),
            directive_options: Cell::default(),
            is_handed_over: Cell::default(),
            accounts: RefCell::default(),
            setup_file: Cell::default(),
            protection: start::protection_from_env(),
        }
    }

    /// Returns the development cluster, unless the HSMs are those of a configuration.
    #[must_use]
    pub fn dev(&self) -> Option<&DevCluster> {
        self.dev.as_ref()
    }

    /// Returns whether the HSMs are those of a configuration, which keep their keys from run to run.
    pub(crate) fn is_configured(&self) -> bool {
        self.dev.is_none() && !self.dials.is_empty()
    }

    /// Returns whether the HSMs are those of `hsmd exec`, whose keys are gone when that run ends.
    pub(crate) fn is_temporary(&self) -> bool {
        self.directory.as_deref().and_then(temporary_parent).is_some()
    }

    /// Returns whether the cluster may have real users and keys, because it is not that of `--dev`, `--dev-dir` or
    /// `hsmd exec`.
    pub(crate) fn is_lasting(&self) -> bool {
        self.dev.is_none() && !self.is_temporary()
    }

    /// Returns the number of HSMs in the clone, if there is one.
    #[must_use]
    pub fn clone_size(&self) -> Option<usize> {
        self.clone.get().map(|clone| clone.dials.len())
    }

    /// Runs a directive, given the text after `#!`.
    ///
    /// # Errors
    ///
    /// If the text is not a directive, or the directive fails on this cluster.
    pub fn run_directive(&self, directive: &str) -> Result<(), TestbedError> {
        match Directive::parse(directive)? {
            directive if directive.begins_session() && self.tool.get().is_some() => {
                Err(TestbedError::InSession)
            }
            Directive::Options(arguments) => {
                self.apply_options(arguments);
                Ok(())
            }
            Directive::SetupFile(path) => self.set_up_from(path),
            // The caller chooses the tool when it starts the session.
            Directive::Tool(..) => Ok(()),
            Directive::Cluster(nodes, kind) => self.check_cluster(nodes, kind),
            Directive::Clone(nodes) => self.create_clone(nodes),
            // Outside a transcript there is nothing to compare the file with, so it is only shown.
            Directive::File(path) => {
                crate::console::report(ShownFile::read(path)?.text.trim_end());
                Ok(())
            }
            Directive::Help => self.require_directives().map(|()| crate::console::report(&help::page())),
            Directive::Setup(line) => self.set_up_line(line),
            Directive::Fault(fault) => self.inject(&fault),
            Directive::Next(choices) => self.choose(&choices),
            Directive::Sign(line) => self.sign(line).map(drop),
        }
    }

    /// Stops the HSMs of this program as [`DevCluster::stop_after_others`] does.
    pub fn stop(mut self, gives_up: impl Fn() -> bool) {
        if let Some(dev) = self.dev.take() {
            dev.stop_after_others(crate::console::report, gives_up);
        }
    }

    /// Returns whether directives may set up the cluster and inject faults. That holds for a test cluster, but also for
    /// a lasting cluster that `CLOUDHSM_CLUSTER_DIR` names, so it does not mean that nothing can be lost.
    #[must_use]
    pub fn supports_directives(&self) -> bool {
        !self.injectors.borrow().is_empty()
    }

    fn require_directives(&self) -> Result<(), TestbedError> {
        if self.supports_directives() { Ok(()) } else { Err(TestbedError::NotDevelopment) }
    }

    /// Checks that the development cluster has the size and type that a `#! cluster` directive states. HSMs from a
    /// configuration always pass: the user chose them, and the commands' output shows any difference.
    fn check_cluster(&self, nodes: u32, kind: TypeArguments) -> Result<(), TestbedError> {
        let Some(dev) = &self.dev else { return Ok(()) };
        let stated_type = kind.chosen().map_err(DevError::from)?;
        let type_matches = stated_type.is_none_or(|stated| stated == dev.cluster_type());
        if type_matches && usize::try_from(nodes) == Ok(dev.dials.len()) {
            return Ok(());
        }

        let running = format!("#! cluster {} {}", dev.dials.len(), TypeArguments::from(dev.cluster_type()));
        // Only the cluster of `hsmd exec` has a `home`. That command takes the size as `--nodes`.
        let size_option = if self.home.is_some() { "--nodes" } else { "--dev" };
        Err(TestbedError::OtherCluster(format!(
            "{}; remove this directive, or start a new cluster with {size_option} {nodes}{}",
            running.trim_end(),
            kind.options()
        )))
    }

    fn create_clone(&self, nodes: u32) -> Result<(), TestbedError> {
        self.require_directives()?;
        if self.clone.get().is_some() || self.directory.iter().any(|it| it.join(CLONE_DIRECTORY).exists()) {
            return Err(TestbedError::SecondClone);
        }
        self.activate()?;
        let temporary = temporary_directory()?;
        // Child processes look for the clone in the original's directory, so a cluster for child processes puts it
        // there. Any other clone goes into `temporary`, which is removed when this function returns.
        let parent = self.directory.as_deref().filter(|_| self.home.is_some()).unwrap_or(temporary.path());
        // If `--net` has chosen the original's addresses, the clone gets the addresses that follow them.
        let net = self.dev.as_ref().and_then(DevCluster::next_net);
        let clone = self
            .with_backup(|backup| DevCluster::start_clone(backup, nodes, net, &parent.join(CLONE_DIRECTORY)))?
            .map_err(|error| TestbedError::of_start(error, net))?;
        if let Some(violations) = &self.violations {
            clone.serve_programs(violations);
            clone.announce(&parent.join(CLONE_DIRECTORY))?;
        }
        clone.set_numbering(&self.numbering());
        self.injectors.borrow_mut().extend(clone.injectors());
        self.clone.get_or_init(|| clone);
        // The user of `--dev-dir` may expect the clone to be kept with the original.
        if let Some(kept) = self.directory.as_ref().filter(|_| self.dev.is_some() && self.home.is_none()) {
            crate::console::report(&format!("The clone is temporary: it is not kept in {}.", kept.display()));
        }
        Ok(())
    }

    /// Calls `work` with a backup of the first HSM as it is now.
    fn with_backup<T>(&self, work: impl FnOnce(&Backup) -> T) -> Result<T, TestbedError> {
        if let Some(template) = self.template.borrow_mut().as_mut() {
            // The stored backup dates from the start of the cluster, so its HSM is brought up to date.
            template.hsm = self.snapshots().into_iter().next().ok_or(DevError::NotRunning)?;
            return Ok(work(template));
        }
        let directory = self.directory.as_ref().ok_or(TestbedError::NotDevelopment)?;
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
}

impl Drop for Testbed {
    fn drop(&mut self) {
        for cluster in [self.clone.take(), self.dev.take()].into_iter().flatten() {
            cluster.stop();
        }
    }
}
