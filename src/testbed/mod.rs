//! Where every session starts, on a real cluster as well as on a test cluster.
//!
//! An operator's connection to production is opened by `Testbed::open`, and runs under [`Piped`]. On a test cluster, the
//! three tools, transcripts, translations and `hsmd exec` also run a setup, make a clone, and inject faults.

mod directive;
mod error;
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
mod sign;
mod start;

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
pub(crate) use faults::Unused;
pub(crate) use file::{ShownFile, is_encoded};
#[cfg(feature = "service")]
pub(crate) use help::FAULTS;
pub(crate) use help::{page as directive_help, summary as directive_summary};
pub(crate) use options::SessionArguments;
pub use options::SessionOptions;
pub(crate) use origins::{Origins, Printed};
pub(crate) use piped::DirectiveError;
pub(crate) use piped::Ending;
pub use piped::{Driver, Piped};
pub use session::Site;
pub(crate) use session::{Environment, PinUse, ToolSession};
pub use setup::Setup;
pub use start::{ClusterPlan, Preparation, Storage};

/// A cluster under test, and its optional clone.
pub struct Testbed {
    dials: Vec<Dial>,
    /// `None` for the HSMs of a configuration.
    dev: Option<DevCluster>,
    clone: OnceCell<DevCluster>,
    /// One injector for each server, the clone's last. Empty if the HSMs do not support directives.
    injectors: RefCell<Vec<Injector>>,
    injected: RefCell<Vec<faults::InjectedFault>>,
    /// The numbers of the `#! next` directives so far.
    chosen: RefCell<Vec<Choice>>,
    /// The list of chosen numbers for a cluster without a directory.
    private_numbering: Numbering,
    /// The cluster's directory, if it has one.
    directory: Option<PathBuf>,
    /// The backup from which a cluster without a directory is cloned.
    template: RefCell<Option<Backup>>,
    /// The counter of requests that AWS would reject, if other programs connect.
    violations: Option<Arc<Violations>>,
    /// The temporary directory. It is kept only if other programs need it, because a killed process would leave it
    /// behind.
    home: Option<TempDir>,
    /// The tool that is connected now.
    tool: Cell<Option<Tool>>,
    pub(crate) environment: Environment,
    pub(crate) origins: Origins,
    /// The options of the `#! options` directives so far.
    stated: Cell<SessionArguments>,
    accounts: RefCell<setup::Accounts>,
    setup_file: Cell<setup::FileState>,
    /// Keeps the keys of a throw-away cluster from replacing the user's files.
    protection: Protection,
}

impl Testbed {
    /// Returns the testbed for external HSMs, which do not support directives.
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
            stated: Cell::default(),
            accounts: RefCell::default(),
            setup_file: Cell::default(),
            protection: Protection::default(),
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

    /// Returns whether the HSMs are those of `hsmd exec`, and so end with their keys.
    pub(crate) fn is_temporary(&self) -> bool {
        self.directory.as_deref().and_then(temporary_parent).is_some()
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

    /// Returns whether this is a test cluster, and not that of an ordinary configuration.
    #[must_use]
    pub fn supports_directives(&self) -> bool {
        !self.injectors.borrow().is_empty()
    }

    fn require_directives(&self) -> Result<(), TestbedError> {
        if self.supports_directives() { Ok(()) } else { Err(TestbedError::NotDevelopment) }
    }

    /// Checks a `#! cluster` directive. Configured HSMs always pass: the user chose them, and the output shows any
    /// difference.
    fn check_cluster(&self, nodes: u32, kind: TypeArguments) -> Result<(), TestbedError> {
        let Some(dev) = &self.dev else { return Ok(()) };
        let has_type = kind.chosen().map_err(DevError::from)?.is_none_or(|it| it == dev.cluster_type());
        if has_type && usize::try_from(nodes) == Ok(dev.dials.len()) {
            return Ok(());
        }
        let kind = TypeArguments::from(dev.cluster_type());
        Err(TestbedError::OtherCluster(
            format!("#! cluster {} {kind}", dev.dials.len()).trim_end().to_owned(),
        ))
    }

    fn create_clone(&self, nodes: u32) -> Result<(), TestbedError> {
        self.require_directives()?;
        if self.clone.get().is_some() || self.directory.iter().any(|it| it.join(CLONE_DIRECTORY).exists()) {
            return Err(TestbedError::SecondClone);
        }
        self.activate()?;
        let temporary = temporary_directory()?;
        // Child processes look for the clone beside the original's HSMs. Otherwise its files are removed once it runs.
        let parent = self.directory.as_deref().filter(|_| self.home.is_some()).unwrap_or(temporary.path());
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
        if let Some(kept) = self.directory.as_ref().filter(|_| self.dev.is_some() && self.home.is_none()) {
            crate::console::report(&format!("The clone is temporary: it is not kept in {}.", kept.display()));
        }
        Ok(())
    }

    /// Calls `work` with a backup of the first HSM as it is now.
    fn with_backup<T>(&self, work: impl FnOnce(&Backup) -> T) -> Result<T, TestbedError> {
        if let Some(template) = self.template.borrow_mut().as_mut() {
            template.hsm = self.snapshots().into_iter().next().ok_or(DevError::NotRunning)?;
            return Ok(work(template));
        }
        let directory = self.directory.as_ref().ok_or(TestbedError::NotDevelopment)?;
        let backup = match self.dev.as_ref().filter(|dev| !dev.is_joined()) {
            Some(dev) => dev.backup(directory)?,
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
