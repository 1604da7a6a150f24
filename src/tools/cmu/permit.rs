//! Keeps a command of the console from changing the HSMs below a failure.
//!
//! The other tools ask for the [`Permit`] before they run a command. The console cannot, because a command must first
//! read the answers to its prompts, which would otherwise be taken for commands. So each function that sends a change
//! demands the permit instead.

use super::{Session, Stop};
use crate::tools::outcome::ErrorKind;
use crate::tools::{Permit, Step};
use client::cluster::Cluster;

impl Session<'_> {
    /// Fails if the running command may not change the servers in scope. Call this after the command's prompts.
    pub(super) fn permit(&mut self) -> Result<Permit, Stop> {
        self.permit_on(&self.scope())
    }

    /// Works like [`permit`](Self::permit), for a command that changes other servers than those in scope.
    pub(super) fn permit_on(&mut self, servers: &[usize]) -> Result<Permit, Stop> {
        let (name, step) = self.running.as_ref().map_or(("", Step::Change), |it| (it.name, it.intent.step()));
        self.restrictions.permit_on(step.max(Step::Change), servers).map_err(|reason| {
            self.core.result.fail(ErrorKind::Withheld, &format!("{name} failed: {reason}"));
            Stop::failed(reason)
        })
    }

    /// Runs work that may change the HSMs, while the console shows which of them it waits for.
    pub(super) fn permitted<T>(&mut self, _: Permit, work: impl AsyncFnOnce(&mut Cluster) -> T) -> T {
        self.watched(work)
    }
}
