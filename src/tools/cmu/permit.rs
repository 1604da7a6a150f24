//! Obtains the permit without which the session's cluster sends no change.
//!
//! The other tools ask for the permit before they run a command. The console cannot, because a command that is refused
//! must first read the answers to its prompts, which would otherwise be taken for commands.

use super::{Session, Stop};
use crate::tools::Step;
use crate::tools::outcome::ErrorKind;

impl Session<'_> {
    /// Lets the running command do what it has declared, until its line ends. Fails if the command may not do that on
    /// the servers in scope. Call this after the command's prompts.
    pub(super) fn permit(&mut self) -> Result<(), Stop> {
        self.permit_on(&self.scope())
    }

    /// Works like [`permit`](Self::permit), for a command that changes other servers than those in scope.
    pub(super) fn permit_on(&mut self, servers: &[usize]) -> Result<(), Stop> {
        let (name, step) = self.running.as_ref().map_or(("", Step::Read), |it| (it.name, it.intent.step()));
        let permit = self.restrictions.permit_on(step, servers).map_err(|reason| {
            self.core.result.fail(ErrorKind::Withheld, &format!("{name} failed: {reason}"));
            Stop::failed(reason)
        })?;
        self.cluster.set_permit(permit);
        Ok(())
    }
}
