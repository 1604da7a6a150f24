//! The earlier names of renamed items.

/// The earlier name of [`HealthCheckError`](crate::check::HealthCheckError).
#[deprecated = "use `HealthCheckError`"]
pub use crate::check::HealthCheckError as Unhealthy;

/// The earlier name of [`OnDemandBackupError`](crate::control::OnDemandBackupError).
#[deprecated = "use `OnDemandBackupError`"]
pub use crate::control::OnDemandBackupError as NotBackedUp;

/// The earlier name of [`ClusterLookup`](crate::describe::ClusterLookup).
#[deprecated = "use `ClusterLookup`"]
pub type Asked = crate::describe::ClusterLookup;

/// The earlier name of [`DescribeError`](crate::describe::DescribeError).
#[deprecated = "use `DescribeError`"]
pub use crate::describe::DescribeError as NotDescribed;

/// The earlier name of [`BackupInput`](crate::model::backup::BackupInput).
#[deprecated = "use `BackupInput`"]
pub type WhichBackup = crate::model::backup::BackupInput;

/// The earlier name of [`DecodeError`](crate::model::decode::DecodeError).
#[deprecated = "use `DecodeError`"]
pub use crate::model::decode::DecodeError as Undecodable;

/// The earlier name of [`PolicyInput`](crate::model::policy::PolicyInput).
#[deprecated = "use `PolicyInput`"]
pub type WhichPolicy = crate::model::policy::PolicyInput;

/// The earlier name of [`EmptyOutput`](crate::model::tag::EmptyOutput).
#[deprecated = "use `EmptyOutput`"]
pub type Nothing = crate::model::tag::EmptyOutput;

/// The earlier name of [`error`](crate::error).
pub mod failure {
    /// The earlier name of [`ApiError`](crate::error::ApiError).
    #[deprecated = "use `ApiError`"]
    pub use crate::error::ApiError as Failure;
}

/// The earlier name of [`api`](crate::api).
pub mod front {
    pub use crate::api::limits;

    /// The earlier name of [`ApiServer`](crate::api::ApiServer).
    #[deprecated = "use `ApiServer`"]
    pub type Front = crate::api::ApiServer;

    /// The earlier path of [`auth`](crate::api::auth).
    pub mod auth {
        pub use crate::api::auth::credentials;

        /// The earlier name of [`AccessPolicy`](crate::api::auth::AccessPolicy).
        #[deprecated = "use `AccessPolicy`"]
        pub use crate::api::auth::AccessPolicy as Entry;

        /// The earlier name of [`Authenticator`](crate::api::auth::Authenticator).
        #[deprecated = "use `Authenticator`"]
        pub type Gate = crate::api::auth::Authenticator;
    }

    /// The earlier name of [`listener`](crate::api::listener).
    pub mod listening {
        /// The earlier name of [`Listener`](crate::api::listener::Listener).
        #[deprecated = "use `Listener`"]
        pub type Listening = crate::api::listener::Listener;
    }
}
