//! The earlier names of items of the engine and of replication.

use std::sync::{Arc, MutexGuard};

use crate::engine::Engine;
use crate::replication::peers::{PeerTable, ReplicationStats};
use crate::replication::{PeerGroup, Replication};
use hsm::{Event, Hsm};
use protocol::Refusal;

/// The earlier name of [`WriteState`](crate::engine::status::WriteState).
#[deprecated = "use `WriteState`"]
pub use crate::engine::status::WriteState as Changes;

/// The earlier name of [`ReplicationStats`].
#[deprecated = "use `ReplicationStats`"]
pub type Figures = ReplicationStats;

/// The earlier name of [`deletions`](crate::replication::deletions).
pub mod tombstones {
    pub use crate::replication::deletions::Deletion;
    use crate::replication::deletions::{DeletionTracker, SettledDeletions};

    /// The earlier name of [`DeletionTracker`].
    #[deprecated = "use `DeletionTracker`"]
    pub type Tombstones = DeletionTracker;

    /// The earlier name of [`SettledDeletions`].
    #[deprecated = "use `SettledDeletions`"]
    pub type Collected = SettledDeletions;
}

impl Engine {
    /// The earlier name of [`transact`](Self::transact).
    ///
    /// # Errors
    ///
    /// Fails if the rule refuses, or the HSM accepts no changes.
    #[deprecated = "use `transact`"]
    pub async fn by_owner(
        &self,
        rule: impl FnOnce(&Hsm, u64) -> Result<Vec<Event>, Refusal> + Send + 'static,
    ) -> Result<(), Refusal> {
        self.transact(rule).await
    }
}

impl Replication {
    /// The earlier name of [`peer_group`](Self::peer_group).
    #[deprecated = "use `peer_group`"]
    #[must_use]
    pub fn now(&self) -> Option<Arc<PeerGroup>> {
        self.peer_group()
    }
}

impl PeerGroup {
    /// The earlier name of [`peers`](Self::peers).
    #[deprecated = "use `peers`"]
    pub fn board(&self) -> MutexGuard<'_, PeerTable> {
        self.peers()
    }
}

impl PeerTable {
    /// The earlier name of [`stats`](Self::stats).
    #[deprecated = "use `stats`"]
    #[must_use]
    pub fn figures(&self) -> ReplicationStats {
        self.stats()
    }
}
