//! The earlier names of renamed items.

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
