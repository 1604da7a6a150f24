//! Decides which line runs next, and in which session.
//!
//! Every session of the three tools is opened by a [`Runner`], whether its lines come from a terminal, a pipe, a file,
//! a set-up or a transcript. `commands` has the loop that reads and runs the lines of one session, and `stop` the rule
//! that decides whether a line may run.
//!
//! A *directive* is a line that begins with `#!`, and is an instruction for the runner, not for the tool. It may start
//! another session, inject a fault, or run a *set-up*, which is a list of commands that create users and keys.

mod admission;
mod commands;
mod directed;
mod directive;
mod error;
mod file;
mod guard;
pub(crate) mod handover;
mod help;
mod options;
mod origins;
mod piped;
mod session;
pub(crate) mod session_setup;
pub(crate) mod sessions;
mod setup;
mod setup_session;
mod sign;
mod start;
pub(crate) mod startup_failure;
mod status;
mod stop;

use std::cell::{Cell, RefCell};

use crate::hsms::Clusters;
use crate::tools::Tool;
use hsmd::faults::FaultSpec;

pub use commands::run;
pub(crate) use commands::{EndCause, run_commands};
pub(crate) use directed::{Directed, Director};
pub(crate) use directive::{Action, Directive, Impact, Needs, REHEARSE, directive};
pub(crate) use error::{DirectiveError, RunnerError};
pub(crate) use file::{ShownFile, is_encoded};
pub(crate) use guard::{Guard, ONLY_READS};
pub(crate) use help::{FAULTS, page as directive_help, summary as directive_summary};
pub use options::SessionOptions;
pub(crate) use options::{SessionArguments, TerminalArguments};
pub(crate) use origins::{Origins, Printed};
pub(crate) use piped::{Driver, Ending, Piped, ScriptEnd, Target};
pub(crate) use session::{Environment, PinUse, ToolSession};
pub use setup::Setup;
pub use start::Preparation;
pub(crate) use status::{SessionStatus, code};
pub use stop::OnError;
pub(crate) use stop::{Hazard, Policy};

/// Starts the sessions of a program or a file, and runs the directives between and within them.
pub struct Runner {
    /// The HSMs that the sessions connect to.
    pub(crate) clusters: Clusters,
    /// The tool that is connected now.
    tool: Cell<Option<Tool>>,
    pub(crate) environment: Environment,
    pub(crate) origins: Origins,
    /// The guard protects nothing until the program or the file has given its policy.
    pub(crate) guard: Guard,
    /// The options of the `#! options` directives so far.
    directive_options: Cell<SessionArguments>,
    /// Set once a person has taken over from the scripts, for which the command line's options were given.
    is_handed_over: Cell<bool>,
    accounts: RefCell<setup::Accounts>,
    setup_file: Cell<setup::FileState>,
}

impl Runner {
    fn new(clusters: Clusters, origins: Origins) -> Self {
        Self {
            environment: Environment { lifetime: clusters.kind.lifetime, ..Environment::default() },
            clusters,
            tool: Cell::default(),
            origins,
            guard: Guard::default(),
            directive_options: Cell::default(),
            is_handed_over: Cell::default(),
            accounts: RefCell::default(),
            setup_file: Cell::default(),
        }
    }

    /// Returns the policy of the cluster and the command line.
    pub(crate) fn policy(&self) -> Policy {
        Policy {
            lifetime: self.clusters.kind.lifetime,
            given: self.environment.arguments.on_error,
            stated: self.directive_options.get().on_error,
            only_reads: false,
        }
    }

    /// Runs a directive, given the text after `#!`.
    ///
    /// # Errors
    ///
    /// If the text is not a directive, or the directive fails on this cluster.
    pub fn run_directive(&self, directive: &str) -> Result<(), RunnerError> {
        let directive = Directive::parse(directive)?;
        if directive.impact == Impact::BeginsSession && self.tool.get().is_some() {
            return Err(RunnerError::InSession);
        }
        self.carry_out(&directive).map(drop)
    }

    /// Carries out a directive, apart from starting the session that it may ask for. Returns what a person should be
    /// told about it.
    fn carry_out(&self, directive: &Directive<'_>) -> Result<Option<String>, RunnerError> {
        if directive.is_passed_over_on(self.clusters.kind) {
            return Ok(None);
        }
        self.admit(directive)?;
        match &directive.action {
            Action::Fault(fault) => {
                self.inject(fault)?;
                return Ok(Some(format!("FAULT ON PURPOSE: {fault}")));
            }
            Action::Sign(line) => return self.sign(line).map(Some),
            Action::Options(arguments) => self.apply_options(*arguments),
            Action::Setup(line) => self.set_up_line(line)?,
            Action::SetupFile(path) => self.set_up_from(path)?,
            Action::Cluster(nodes, kind) => self.clusters.check_cluster(*nodes, *kind)?,
            Action::Clone(nodes) => self.create_clone(*nodes)?,
            Action::Next(choices) => self.clusters.choose(choices)?,
            // Outside a transcript there is nothing to compare the file with, so it is only shown.
            Action::File(path) => crate::ui::report(ShownFile::read(path)?.text.trim_end()),
            Action::Help => crate::ui::report(&help::page()),
            Action::Tool(..) | Action::Demand => {}
        }
        Ok(None)
    }

    fn create_clone(&self, nodes: u32) -> Result<(), RunnerError> {
        self.clusters.check_clone()?;
        self.activate()?;
        Ok(self.clusters.start_clone(nodes)?)
    }

    /// Injects a fault. The clone's servers are numbered after the original's.
    fn inject(&self, fault: &FaultSpec) -> Result<(), RunnerError> {
        Ok(self.clusters.inject(fault, self.tool.get())?)
    }

    /// Records that no tool is connected, and ends that tool's logins and session keys.
    pub(crate) fn end_session(&self) {
        self.tool.set(None);
        self.clusters.close_connections();
    }
}
