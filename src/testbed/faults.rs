//! Injects faults into the HSMs of a test cluster, and finds the directives that have had no effect.
//!
//! A fault *fires* when a request or a connection triggers it. A key handle or user ID that `#! next` has chosen is
//! *taken* when a new key or user gets it. A test is told about each fault that never fires, and each number that is
//! never taken.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::{fmt, mem, process};

use super::{Testbed, TestbedError};
use crate::console;
use crate::shell::Tool;
use files::shell_argument;
use hsm::Choice;
use hsmd::faults::{self, ConnectionFault, FaultId, FaultKind, FaultSpec, Injector};

/// An injected fault, which fires only if a request or a connection triggers it.
pub(super) struct InjectedFault {
    id: FaultId,
    fault: FaultSpec,
    /// The number of servers that have the fault. Firing on one of them is enough.
    servers: usize,
}

/// The part of a directive that has had no effect so far. `Display` prints it as the text after `#!`.
#[derive(Clone, PartialEq, Eq)]
pub(crate) enum Unused {
    /// A fault that no request or connection has met.
    Fault(FaultSpec),
    /// A number that no key or user has taken.
    Number(Choice),
}

impl Unused {
    pub(crate) fn reason(&self) -> &'static str {
        match self {
            Self::Fault(_) => "never fired",
            Self::Number(_) => "never taken",
        }
    }
}

impl fmt::Display for Unused {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Fault(fault) => fault.fmt(f),
            Self::Number(choice) => choice.fmt(f),
        }
    }
}

/// The faults that directives have left in effect on a lasting cluster, where they outlive the program.
#[derive(Default)]
pub(crate) struct StandingFaults {
    directory: PathBuf,
    /// The servers with a fault that `is back` ends.
    servers: BTreeSet<usize>,
    is_clock_ahead: bool,
}

impl StandingFaults {
    /// Takes note of the faults that a testbed has injected or ended.
    pub(crate) fn update_from(&mut self, testbed: &Testbed) {
        match &testbed.directory {
            Some(directory) if testbed.is_lasting() => self.directory.clone_from(directory),
            Some(_) | None => return,
        }

        // The servers of a clone come last, and end with the testbed.
        let lasting_count =
            testbed.injectors.borrow().len().saturating_sub(testbed.clone_size().unwrap_or_default());
        for InjectedFault { fault, .. } in testbed.injected.borrow().iter() {
            let is_affected = |server: &usize| fault.server.is_none_or(|number| number == *server);
            match fault.what {
                FaultKind::Door(ConnectionFault::Open) => self.servers.retain(|server| !is_affected(server)),
                FaultKind::Door(_) | FaultKind::Fault(..) | FaultKind::Condition(_) => {
                    self.servers.extend((0..lasting_count).filter(is_affected));
                }
                FaultKind::ClockAhead(_) => self.is_clock_ahead = true,
                FaultKind::Restarts | FaultKind::Lacks(_) => {}
            }
        }
    }

    /// Returns how to end each fault, and forgets the faults.
    pub(crate) fn take_remedies(&mut self) -> Vec<String> {
        let Self { directory, servers, is_clock_ahead } = mem::take(self);
        let directory = shell_argument(directory);
        let remedy = |server| format!("`hsmd fault {directory} server {server} is back` ends it");
        let mut remedies: Vec<_> = servers.iter().map(remedy).collect();
        if is_clock_ahead {
            remedies.push("restart hsmd to set the clock right".to_owned());
        }
        remedies
    }
}

impl Testbed {
    /// Returns the faults that have not fired, and the numbers that nothing has taken.
    pub(crate) fn unused(&self) -> Vec<Unused> {
        let numbers = self.untaken().into_iter().map(Unused::Number);
        self.unfired().into_iter().map(Unused::Fault).chain(numbers).collect()
    }

    /// Returns the faults that no request or connection has met.
    #[must_use]
    pub fn unfired(&self) -> Vec<FaultSpec> {
        let injected = self.injected.borrow();
        if injected.is_empty() {
            return Vec::new();
        }
        // An ID occurs here once for each server on which its fault has not fired.
        let unfired: Vec<FaultId> =
            self.injectors.borrow().iter().flat_map(|hsm| hsm.unfired().unwrap_or_default()).collect();
        let is_unfired_everywhere =
            |it: &&InjectedFault| unfired.iter().filter(|id| **id == it.id).count() == it.servers;
        injected.iter().filter(is_unfired_everywhere).map(|it| it.fault.clone()).collect()
    }

    /// Records that no tool is connected.
    ///
    /// No other program uses a development cluster that has no directory, so all connections to its HSMs are closed.
    /// The HSMs thus drop the tool's logins and session keys before this returns, and the next session cannot see them.
    pub(crate) fn end_session(&self) {
        self.tool.set(None);
        let is_private_cluster = self.template.borrow().is_some();
        if is_private_cluster {
            self.injectors.borrow().iter().for_each(Injector::close_connections);
        }
    }

    /// Injects a fault. The clone's servers are numbered after the original's.
    pub(super) fn inject(&self, fault: &FaultSpec) -> Result<(), TestbedError> {
        self.require_directives()?;
        let mut injected = self.injected.borrow_mut();
        // The upper 32 bits are the process ID, which keeps fault IDs unique among the programs that share the HSMs.
        let id = FaultId((u64::from(process::id()) << 32) + injected.len() as u64);
        // A fault is *watched* if the HSMs get its ID, and only a watched fault is reported as never fired. `Door` is a
        // fault of new connections. It is watched only during a session of `cloudhsm_mgmt_util` or `key_mgmt_util`,
        // because those tools keep their connections, and so may never meet it.
        let keeps_connections = matches!(self.tool.get(), Some(Tool::Console | Tool::Keys));
        let is_watched = keeps_connections || !matches!(fault.what, FaultKind::Door(_));
        let servers = faults::inject_and_report_loss(
            &self.injectors.borrow(),
            fault,
            is_watched.then_some(id),
            |loss| {
                if self.is_lasting() {
                    console::report(&console::make_safe_for_expect(&format!("warning: {loss}")));
                }
            },
        )?;
        injected.push(InjectedFault { id, fault: fault.clone(), servers });
        Ok(())
    }
}
