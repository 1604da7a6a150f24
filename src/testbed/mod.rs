//! The cluster under test: transcripts, translations and `hsmd exec` prepare it with a set-up, clone it, inject faults,
//! and run sessions of all three tools on it.

mod directive;
mod piped;
mod programs;
mod session;
mod setup;

use std::cell::{Cell, OnceCell, RefCell};
use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use tempfile::TempDir;

use crate::dev::{Dev, DevError, Faults, TypeArguments};
use client::cluster::Dial;
use hsm::Hsm;
use hsmd::engine::Violations;
use hsmd::faults::{DirectError, Direction};

pub(crate) use directive::{Directive, directive};
pub use piped::Piped;
pub use session::SessionOptions;
pub(crate) use session::Site;
pub use setup::Setup;

/// A cluster, and perhaps its clone.
pub struct Testbed {
    dials: Vec<Dial>,
    /// `None` for HSMs that run elsewhere.
    dev: Option<Dev>,
    clone: OnceCell<Dev>,
    faults: Faults,
    /// Present if other programs connect.
    violations: Option<Arc<Violations>>,
    /// Kept only for a clone or other programs, as a killed process would leave it behind.
    home: Option<TempDir>,
    has_session: Cell<bool>,
    accounts: RefCell<setup::Accounts>,
}

/// Why a cluster was not prepared, or a directive not obeyed.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
#[expect(missing_docs, reason = "the messages say it")]
pub enum TestbedError {
    #[error(transparent)]
    Dev(#[from] DevError),
    #[error(transparent)]
    Fault(#[from] DirectError),
    #[error("{}", files::without_number(.0))]
    Io(#[from] io::Error),
    #[error(transparent)]
    File(#[from] files::UnreadableFile),
    #[error("not a directive; docs/transcripts.md lists them")]
    NoDirective,
    #[error("this directive needs a new development cluster: use --dev")]
    NotDevelopment,
    #[error("only record and check obey this directive, and only before the first command of a session")]
    InSession,
    #[error("there is a clone already")]
    SecondClone,
    #[error("there is no clone; `#! clone N` creates one")]
    NoClone,
    #[error("not a valid command of cloudhsm_mgmt_util, key_mgmt_util or cloudhsm-cli")]
    NoSetupCommand,
    #[error("a set-up runs without server mode")]
    ServerMode,
    #[error("the set-up command failed:\n{0}")]
    SetupFailed(String),
    #[error("{0}: {1}")]
    In(String, Box<Self>),
}

const ORIGINAL: &str = "cluster";

impl Testbed {
    /// HSMs that run elsewhere. They obey no directives.
    #[must_use]
    pub fn existing(dials: Vec<Dial>) -> Self {
        Self {
            dials,
            dev: None,
            clone: OnceCell::new(),
            faults: Faults::None,
            violations: None,
            home: None,
            has_session: Cell::default(),
            accounts: RefCell::default(),
        }
    }

    /// Starts a development cluster that can obey the directives in `text`.
    ///
    /// # Errors
    ///
    /// If it does not start.
    pub fn for_script(kind: TypeArguments, nodes: u32, text: &str) -> Result<Self, TestbedError> {
        let has =
            |is: fn(&Directive<'_>) -> bool| text.lines().filter_map(Directive::in_line).any(|it| is(&it));
        let faults =
            if has(|it| matches!(it, Directive::Fault(_))) { Faults::OnPurpose } else { Faults::None };
        if has(|it| matches!(it, Directive::Clone(_))) {
            return Self::in_directory(kind, nodes, faults, None);
        }
        Ok(Self::around(Dev::start_as(kind, Some(nodes), None, faults)?, faults))
    }

    /// Starts a development cluster for child processes. It counts the requests that AWS would reject.
    ///
    /// # Errors
    ///
    /// If it does not start.
    pub fn for_programs(
        kind: TypeArguments,
        nodes: u32,
        violations: Arc<Violations>,
    ) -> Result<Self, TestbedError> {
        Self::in_directory(kind, nodes, Faults::None, Some(violations))
    }

    fn around(dev: Dev, faults: Faults) -> Self {
        let mut testbed = Self::existing(dev.dials.clone());
        (testbed.dev, testbed.faults) = (Some(dev), faults);
        testbed
    }

    fn in_directory(
        kind: TypeArguments,
        nodes: u32,
        faults: Faults,
        violations: Option<Arc<Violations>>,
    ) -> Result<Self, TestbedError> {
        let home = tempfile::Builder::new().prefix("cloudhsm-dev-").tempdir().map_err(DevError::Temporary)?;
        let dev = Dev::start_throwaway(kind, nodes, &home.path().join(ORIGINAL), faults)?;
        violations.iter().for_each(|violations| dev.serve_programs(violations));
        let mut testbed = Self::around(dev, faults);
        (testbed.violations, testbed.home) = (violations, Some(home));
        Ok(testbed)
    }

    /// Obeys the text after `#! `.
    ///
    /// # Errors
    ///
    /// If it is not a directive, or cannot be obeyed here.
    pub fn obey(&self, directive: &str) -> Result<(), TestbedError> {
        match Directive::parse(directive).ok_or(TestbedError::NoDirective)? {
            Directive::Clone(_) | Directive::Tool(..) if self.has_session.get() => {
                Err(TestbedError::InSession)
            }
            // Whoever starts the session reads it.
            Directive::Tool(..) => Ok(()),
            Directive::Clone(nodes) => self.create_clone(nodes),
            Directive::Setup(line) => self.set_up_line(line),
            Directive::Fault(fault) => self.inject(fault),
        }
    }

    /// The clone's servers are numbered after the original's.
    fn inject(&self, mut fault: Direction) -> Result<(), TestbedError> {
        let dev = self.dev.as_ref().filter(|_| self.faults == Faults::OnPurpose);
        let dev = dev.ok_or(TestbedError::NotDevelopment)?;
        match (self.clone.get(), fault.server) {
            (Some(clone), None) => dev.direct(&fault).and_then(|()| clone.direct(&fault))?,
            (Some(clone), Some(number)) if number >= dev.dials.len() => {
                fault.server = number.checked_sub(dev.dials.len());
                clone.direct(&fault).map_err(|error| match error {
                    DirectError::NoServer(_) => DirectError::NoServer(number),
                    other => other,
                })?;
            }
            _ => dev.direct(&fault)?,
        }
        Ok(())
    }

    fn create_clone(&self, nodes: u32) -> Result<(), TestbedError> {
        let (dev, original) = self.dev.as_ref().zip(self.directory()).ok_or(TestbedError::NotDevelopment)?;
        if self.clone.get().is_some() {
            return Err(TestbedError::SecondClone);
        }
        self.activate()?;
        let clone = dev.start_clone(&original, nodes, &original.with_file_name("clone"), self.faults)?;
        self.violations.iter().for_each(|violations| clone.serve_programs(violations));
        self.clone.get_or_init(|| clone);
        Ok(())
    }

    fn directory(&self) -> Option<PathBuf> {
        self.home.as_ref().map(|home| home.path().join(ORIGINAL))
    }

    /// The state of each HSM that this program runs, in the order of the servers.
    pub(crate) fn snapshots(&self) -> Vec<Hsm> {
        self.dev.iter().chain(self.clone.get()).flat_map(Dev::snapshots).collect()
    }
}

impl Drop for Testbed {
    fn drop(&mut self) {
        self.clone.take().into_iter().chain(self.dev.take()).for_each(Dev::stop);
    }
}
