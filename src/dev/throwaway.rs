//! A development cluster for the child processes of a test run.

use std::path::Path;
use std::sync::Arc;

use super::{Dev, DevError, Faults, Role, TypeArguments, init_if_absent, socket};
use hsmd::engine::Violations;
use hsmd::storage::settings::HashCost;
use protocol::device::Member;

impl Dev {
    /// Starts a cluster in a new directory that the caller removes afterwards, so its password hashes are cheap. Its HSMs
    /// list each other by their real sockets, replicate keys, and count the requests that AWS would reject.
    ///
    /// # Errors
    ///
    /// If it cannot be created or started.
    pub fn start_throwaway(
        kind: TypeArguments,
        nodes: u32,
        folder: &Path,
        violations: &Arc<Violations>,
    ) -> Result<Self, DevError> {
        init_if_absent(folder, Some(nodes), kind.chosen()?, HashCost::LEAST)?;
        let dev = Self::start(Some(nodes), Some(folder), Faults::None)?;
        let Role::Runs(hsms, _) = &dev.role else { return Ok(dev) };
        hsms.threads.block_on(async {
            for (hsm, engine) in hsms.running.iter().filter_map(|hsm| Some((hsm, hsm.engine()?))) {
                engine.count_violations(violations);
                engine.set_members(dev.members()).await;
                hsm.set_members(&dev.members());
            }
            hsms.running.iter().for_each(super::Running::follow_keys);
        });
        Ok(dev)
    }

    /// The HSMs by the sockets on which they listen.
    #[must_use]
    pub fn members(&self) -> Vec<Member> {
        let sockets = (0..).zip(self.dials.iter().filter_map(socket));
        sockets
            .map(|(node_id, at)| Member { node_id, hostname: at.ip().to_string(), port: at.port() })
            .collect()
    }
}
