//! Injects faults into the HSMs of a test cluster, and finds the directives that have had no effect.
//!
//! A fault *fires* when a request or a connection triggers it. A key handle or user ID that `#! next` has chosen is
//! *taken* when a new key or user gets it. A test is told about each fault that never fires, and each number that is
//! never taken.

use std::{fmt, process};

use super::{Clusters, ClustersError};
use crate::tools::Tool;
use hsm::Choice;
use hsmd::faults::{self, FaultId, FaultKind, FaultSpec, Injector};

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

impl Clusters {
    /// Returns the faults that have not fired, and the numbers that nothing has taken.
    pub(crate) fn unused(&self) -> Vec<Unused> {
        let numbers = self.untaken().into_iter().map(Unused::Number);
        self.unfired().into_iter().map(Unused::Fault).chain(numbers).collect()
    }

    /// Returns the faults that no request or connection has met.
    #[must_use]
    pub(crate) fn unfired(&self) -> Vec<FaultSpec> {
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

    /// Ends the logins and session keys of a tool that has disconnected, so that the next session cannot see them.
    ///
    /// No other program uses a development cluster that has no directory, so all connections to its HSMs are closed.
    /// Any other cluster notices the disconnection by itself.
    pub(crate) fn close_connections(&self) {
        let is_private_cluster = self.template.borrow().is_some();
        if is_private_cluster {
            self.injectors.borrow().iter().for_each(Injector::close_connections);
        }
    }

    /// Returns the number of servers that can get a fault.
    pub(crate) fn injector_count(&self) -> usize {
        self.injectors.borrow().len()
    }

    /// Returns whether any fault has been injected.
    pub(crate) fn has_faults(&self) -> bool {
        !self.injected.borrow().is_empty()
    }

    /// Injects a fault. The clone's servers are numbered after the original's. `tool` is connected now.
    pub(crate) fn inject(&self, fault: &FaultSpec, tool: Option<Tool>) -> Result<(), ClustersError> {
        let mut injected = self.injected.borrow_mut();
        // The upper 32 bits are the process ID, which keeps fault IDs unique among the programs that share the HSMs.
        let id = FaultId((u64::from(process::id()) << 32) + injected.len() as u64);
        // A fault is *watched* if the HSMs get its ID, and only a watched fault is reported as never fired.
        // `Connection` is a fault of new connections. It is watched only during a session of `cloudhsm_mgmt_util` or
        // `key_mgmt_util`, because those tools keep their connections, and so may never meet it.
        let keeps_connections = matches!(tool, Some(Tool::Cmu | Tool::Kmu));
        let is_watched = keeps_connections || !matches!(fault.what, FaultKind::Connection(_));
        let servers = faults::inject(&self.injectors.borrow(), fault, is_watched.then_some(id))?;
        injected.push(InjectedFault { id, fault: fault.clone(), servers });
        Ok(())
    }
}
