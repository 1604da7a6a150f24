//! The faults of a test, and whether they fired.

use std::process;

use super::{Testbed, TestbedError};
use crate::shell::Tool;
use hsmd::faults::{self, Direction, FaultId, Injector, What};

/// A fault that may wait in vain for a request or a connection.
pub(super) struct Injected {
    id: FaultId,
    fault: Direction,
    /// How many servers have it. It has fired if it has on one of them.
    servers: usize,
}

impl Testbed {
    /// Returns the faults that no request or connection has met.
    #[must_use]
    pub fn unfired(&self) -> Vec<Direction> {
        let injected = self.injected.borrow();
        if injected.is_empty() {
            return Vec::new();
        }
        let unfired: Vec<FaultId> =
            self.injectors.borrow().iter().flat_map(|hsm| hsm.unfired().unwrap_or_default()).collect();
        let is_unfired = |it: &&Injected| unfired.iter().filter(|id| **id == it.id).count() == it.servers;
        injected.iter().filter(is_unfired).map(|it| it.fault.clone()).collect()
    }

    /// Notes that no tool is connected. HSMs that nobody else uses drop its logins and session keys now, and not a moment
    /// later, when the next session might still see them.
    pub(super) fn end_session(&self) {
        self.tool.set(None);
        if self.template.borrow().is_some() {
            self.injectors.borrow().iter().for_each(Injector::close_connections);
        }
    }

    /// The clone's servers are numbered after the original's.
    pub(super) fn inject(&self, fault: &Direction) -> Result<(), TestbedError> {
        self.must_obey()?;
        let mut injected = self.injected.borrow_mut();
        // Several programs may share the HSMs.
        let id = FaultId((u64::from(process::id()) << 32) + injected.len() as u64);
        // A tool that starts connects, and `cloudhsm-cli` does so whenever it likes.
        let keeps_connections = matches!(self.tool.get(), Some(Tool::Console | Tool::Keys));
        let is_watched = keeps_connections || !matches!(fault.what, What::Door(_));
        let servers = faults::inject(&self.injectors.borrow(), fault, is_watched.then_some(id))?;
        injected.push(Injected { id, fault: fault.clone(), servers });
        Ok(())
    }
}
