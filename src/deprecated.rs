//! The earlier names of renamed items.

use std::cell::RefCell;
use std::path::Path;
use std::rc::Rc;

use crate::dev::{Dev, DevError, Faults, TypeArguments, temporary_directory};
use crate::testbed::{ClusterPlan, Preparation, Testbed, TestbedError};
use crate::transcript::{Player, Stage};
use ::hsmd::faults::Direction;

/// The HSM daemon: the crate `cloudhsm-hsmd`, and the earlier names of its modules.
pub mod hsmd {
    pub use ::hsmd::*;

    /// The earlier name of [`replication`].
    #[deprecated = "use `replication`"]
    pub mod following {
        pub use ::hsmd::replication::{peers as board, tombstones as deletions};
    }

    /// The earlier name of [`storage`].
    #[deprecated = "use `storage`"]
    pub mod keeping {
        pub use ::hsmd::storage::*;
    }

    /// The earlier name of [`provisioning`].
    #[deprecated = "use `provisioning`"]
    pub mod making {
        pub use ::hsmd::provisioning::*;
    }

    /// Request handling in a running HSM. The modules that moved to [`engine`] are still found here.
    pub mod serving {
        pub use ::hsmd::engine::{self, attester, clock, status, worker};
        pub use ::hsmd::serving::{unauthenticated as strangers, *};
    }

    /// The earlier home of metrics, notifications and probes.
    #[deprecated = "use `serving::probe`, and the crate `cloudhsm-monitoring`"]
    pub mod watching {
        pub use ::hsmd::serving::probe;
        #[cfg(feature = "service")]
        pub use ::monitoring::{metrics, notify};
    }
}

/// The emulated CloudHSM API: the crate `cloudhsm-service`, and the earlier names of its modules.
#[cfg(feature = "service")]
pub mod service {
    pub use ::service::*;

    /// The earlier name of [`account::operation`].
    #[deprecated = "use `account::operation`"]
    pub mod operation {
        pub use ::service::account::operation::*;
    }

    /// The earlier name of [`model`].
    #[deprecated = "use `model`"]
    pub mod shapes {
        pub use ::service::model::*;
    }
}

impl Testbed {
    /// Starts a development cluster.
    ///
    /// # Errors
    ///
    /// If it does not start.
    #[deprecated = "use `start`: every cluster obeys every directive"]
    pub fn for_script(kind: TypeArguments, nodes: u32, _script: &str) -> Result<Self, TestbedError> {
        Self::start(ClusterPlan::development(Some(nodes), kind, None), &Preparation::default())
    }
}

impl Dev {
    /// As [`start`](Self::start), with an HSM type and a mode.
    ///
    /// # Errors
    ///
    /// As there, and if the directory holds a cluster of a different type.
    #[deprecated = "use `Testbed::start`"]
    pub fn start_as(
        kind: TypeArguments,
        nodes: Option<u32>,
        directory: Option<&Path>,
        _: Faults,
    ) -> Result<Self, DevError> {
        match directory {
            Some(directory) => Self::start_kept(kind, nodes, directory),
            None => Self::start_throwaway(kind, nodes, &temporary_directory()?.path().join("cluster")),
        }
    }

    /// Injects the faults, and reports each one.
    ///
    /// # Errors
    ///
    /// Names the first fault that cannot be injected.
    #[deprecated = "use `Testbed::start`"]
    pub fn direct_all(&self, faults: &[Direction], report: impl Fn(&str)) -> Result<(), String> {
        for fault in faults {
            self.direct(fault).map_err(|error| format!("--fault {fault}: {error}"))?;
            report(&format!("FAULT ON PURPOSE: {fault}"));
        }
        Ok(())
    }
}

impl Faults {
    /// Returns the setting for the faults of a command line.
    #[deprecated = "every development cluster can have faults"]
    #[must_use]
    pub fn of(faults: &[Direction]) -> Self {
        if faults.is_empty() { Self::None } else { Self::OnPurpose }
    }

    /// Returns the setting for a session, whose script may have directives.
    #[deprecated = "every development cluster can have faults"]
    #[must_use]
    pub fn of_session(faults: &[Direction], directory: Option<&Path>, is_script: bool) -> Self {
        if faults.is_empty() && !(is_script && directory.is_none()) { Self::None } else { Self::OnPurpose }
    }
}

impl<S: Stage> Player<S> {
    /// The earlier name of [`error`](Self::error).
    #[deprecated = "use `error`"]
    #[must_use]
    pub fn trouble(&self) -> Rc<RefCell<Option<String>>> {
        self.error()
    }
}
