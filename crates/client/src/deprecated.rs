//! The earlier names of renamed items.

#![allow(clippy::missing_errors_doc, reason = "each item links to its successor")]

use std::time::Duration;

use crate::cluster::{
    ChangeOutcome, Cluster, PreparedChange, PreparedRequest, Server, ServerError, ServerResult, Supervisor,
};
use crate::interrupt::Interrupt;
use crate::{Connection, Error, Key};
use protocol::Operation;
use protocol::message::Round;
use protocol::search::KeyRef;

/// The names that [`crate::cluster`] re-exports.
pub(crate) mod cluster {
    use std::time::Duration;

    use crate::cluster::{
        ChangeOutcome, CompletedCall, Dial, DiscoveryError, LoggedInUser, PendingServers, PreparedChange,
        PreparedRequest, ServerResult, UnlistedMembers, authenticated_members, authenticated_members_of,
        authenticated_users,
    };
    use files::config::ServerConfig;
    use protocol::device::Member;
    use protocol::user::UserRow;
    use wire::Limits;

    /// The console's configuration.
    #[deprecated = "use `cloudhsm::config`"]
    pub mod config {
        pub use files::config::{Config, ConfigError, ServerConfig};
    }

    /// The configuration of tools that create keys.
    #[deprecated = "use `cloudhsm::config`"]
    pub mod client_config {
        pub use files::config::{ClientConfig, KeyConfig};
    }

    /// The earlier name of [`PreparedRequest`].
    #[deprecated = "use `PreparedRequest`"]
    pub type Question<O> = PreparedRequest<O>;

    /// The earlier name of [`ServerResult`].
    #[deprecated = "use `ServerResult`"]
    pub type Answer<R> = ServerResult<R>;

    /// The earlier name of [`ServerError`](crate::cluster::ServerError).
    #[deprecated = "use `ServerError`"]
    pub use crate::cluster::ServerError as Failure;

    /// The earlier name of [`PrepareError`](crate::cluster::PrepareError).
    #[deprecated = "use `PrepareError`"]
    pub use crate::cluster::PrepareError as Unaskable;

    /// The earlier name of [`DiscoveryError`].
    #[deprecated = "use `DiscoveryError`"]
    pub use crate::cluster::DiscoveryError as NoMembers;

    /// The earlier name of [`CompletedCall`].
    #[deprecated = "use `CompletedCall`"]
    pub type Called<R> = CompletedCall<R>;

    /// The earlier name of [`OpenOutcome`](crate::cluster::OpenOutcome).
    #[deprecated = "use `OpenOutcome`"]
    pub use crate::cluster::OpenOutcome as Opened;

    /// The earlier name of [`ReconnectOutcome`](crate::cluster::ReconnectOutcome).
    #[deprecated = "use `ReconnectOutcome`"]
    pub use crate::cluster::ReconnectOutcome as Reconnected;

    /// The earlier name of [`ChangeOutcome`].
    #[deprecated = "use `ChangeOutcome`"]
    pub type Changed = ChangeOutcome;

    /// The earlier name of [`PreparedChange`].
    #[deprecated = "use `PreparedChange`"]
    pub type Agreement = PreparedChange;

    /// The earlier name of [`LoggedInUser`].
    #[deprecated = "use `LoggedInUser`"]
    pub type LoggedIn = LoggedInUser;

    /// The earlier name of [`PendingServers`].
    #[deprecated = "use `PendingServers`"]
    pub type Pending = PendingServers;

    /// The earlier name of [`UnlistedMembers`].
    #[deprecated = "use `UnlistedMembers`"]
    pub type Unlisted = UnlistedMembers;

    /// The earlier name of [`authenticated_members`].
    #[deprecated = "use `authenticated_members`"]
    pub async fn proven_members(
        server: &ServerConfig,
        limits: Limits,
    ) -> Result<Vec<Member>, DiscoveryError> {
        authenticated_members(server, limits).await
    }

    /// The earlier name of [`authenticated_members_of`].
    #[deprecated = "use `authenticated_members_of`"]
    pub async fn proven_members_of(
        servers: &[ServerConfig],
        limits: Limits,
    ) -> Result<Vec<Member>, DiscoveryError> {
        authenticated_members_of(servers, limits).await
    }

    /// The earlier name of [`authenticated_users`].
    #[deprecated = "use `authenticated_users`"]
    pub async fn proven_users(dials: &[Dial], limit: Duration) -> Vec<Option<Vec<UserRow>>> {
        authenticated_users(dials, limit).await
    }
}

/// The earlier name of [`dispatch`](crate::dispatch).
#[deprecated = "use `dispatch`"]
pub mod ask {
    pub use crate::dispatch::{
        ChangeError as Unchanged, DispatchError as NotDone, ServerResults as Answers, change, holders,
        holders_of_all, logged_in_first as by_login, reconnect, send_prepared_to_first as ask_one_this,
        send_to_each as ask, send_to_first as ask_one,
    };
}

/// The names that [`crate::attestation`] re-exports.
pub(crate) mod attestation {
    /// The earlier name of [`AttestationError`](crate::attestation::AttestationError).
    #[deprecated = "use `AttestationError`"]
    pub use crate::attestation::AttestationError as Unproved;
}

/// The names that [`crate::copying`] re-exports.
pub(crate) mod copying {
    /// The earlier name of [`CopyError`](crate::copying::CopyError).
    #[deprecated = "use `CopyError`"]
    pub use crate::copying::CopyError as NotCopied;
}

/// The names that [`crate::keys`] re-exports.
pub(crate) mod keys {
    #[deprecated = "use `distribute`"]
    pub use crate::keys::distribute as spread;

    /// The earlier name of [`CreateError`](crate::keys::CreateError).
    #[deprecated = "use `CreateError`"]
    pub use crate::keys::CreateError as NotCreated;

    /// The earlier name of [`DeleteError`](crate::keys::DeleteError).
    #[deprecated = "use `DeleteError`"]
    pub use crate::keys::DeleteError as NotDeleted;

    /// The earlier name of [`Placement`](crate::keys::Placement).
    #[deprecated = "use `Placement`"]
    pub use crate::keys::Placement as Reach;
}

/// The names that [`crate::login`] re-exports.
pub(crate) mod login {
    /// The earlier name of [`SharedLogin`](crate::login::SharedLogin).
    #[deprecated = "use `SharedLogin`"]
    pub type Joinable = crate::login::SharedLogin;

    /// The earlier name of [`LoginError`](crate::login::LoginError).
    #[deprecated = "use `LoginError`"]
    pub use crate::login::LoginError as NotLoggedIn;
}

/// The names that [`crate::tokens`] re-exports.
pub(crate) mod tokens {
    /// The earlier name of [`TokenError`](crate::tokens::TokenError).
    #[deprecated = "use `TokenError`"]
    pub use crate::tokens::TokenError as NoToken;
}

/// The names that [`crate::transport`] re-exports.
pub(crate) mod transport {
    /// The earlier name of [`ExportError`](crate::transport::ExportError).
    #[deprecated = "use `ExportError`"]
    pub use crate::transport::ExportError as NotExported;

    /// The earlier name of [`UnwrapValueError`](crate::transport::UnwrapValueError).
    #[deprecated = "use `UnwrapValueError`"]
    pub use crate::transport::UnwrapValueError as NotUnwrapped;

    /// The earlier name of [`WrapValueError`](crate::transport::WrapValueError).
    #[deprecated = "use `WrapValueError`"]
    pub use crate::transport::WrapValueError as NotWrapped;

    /// The earlier name of [`PlaintextSide`](crate::transport::PlaintextSide).
    #[deprecated = "use `PlaintextSide`"]
    pub use crate::transport::PlaintextSide as PlainHalf;
}

impl Cluster {
    /// Sends a request to these servers concurrently, in either round. A dry run that succeeds is `Ok(None)`.
    #[deprecated = "use `read`, `change`, `dry_run` or `execute`"]
    pub async fn ask<O: Operation>(
        &mut self,
        scope: &[usize],
        request: &PreparedRequest<O>,
        round: Round,
    ) -> Vec<Result<Option<O::Reply>, ServerError>> {
        match round {
            Round::Rehearse => {
                let results = self.dry_run(scope, request).await;
                results.into_iter().map(|result| result.map(|()| None)).collect()
            }
            Round::Perform(_) => {
                let results = self.execute(scope, request).await;
                results.into_iter().map(|result| result.map(Some)).collect()
            }
        }
    }

    /// The earlier name of [`Self::dry_run`].
    #[deprecated = "use `dry_run`"]
    pub async fn rehearse<O: Operation>(
        &mut self,
        scope: &[usize],
        request: &PreparedRequest<O>,
    ) -> Vec<ServerResult<()>> {
        self.dry_run(scope, request).await
    }

    /// The earlier name of [`Self::execute`].
    #[deprecated = "use `execute`"]
    pub async fn perform<O: Operation>(
        &mut self,
        scope: &[usize],
        request: &PreparedRequest<O>,
    ) -> Vec<ServerResult<O::Reply>> {
        self.execute(scope, request).await
    }

    /// The earlier name of [`Self::prepare`].
    #[deprecated = "use `prepare`"]
    pub async fn agree<O: Operation>(
        &mut self,
        scope: &[usize],
        request: &PreparedRequest<O>,
        supervisor: &mut impl Supervisor<O>,
    ) -> PreparedChange {
        self.prepare(scope, request, supervisor).await
    }

    /// The earlier name of [`Self::commit`].
    #[deprecated = "use `commit`"]
    pub async fn carry_out<O: Operation>(
        &mut self,
        prepared: PreparedChange,
        request: &PreparedRequest<O>,
        supervisor: &mut impl Supervisor<O>,
    ) -> ChangeOutcome {
        self.commit(prepared, request, supervisor).await
    }

    /// The earlier name of [`Self::set_interrupt`].
    #[deprecated = "use `set_interrupt`"]
    pub fn obey(&mut self, interrupt: Interrupt) -> Interrupt {
        self.set_interrupt(interrupt)
    }

    /// The earlier name of [`Self::set_call_timeout`].
    #[deprecated = "use `set_call_timeout`"]
    pub fn limit_calls(&mut self, limit: Duration) -> Duration {
        self.set_call_timeout(limit)
    }

    /// The earlier name of [`Self::duplicate_servers`].
    #[deprecated = "use `duplicate_servers`"]
    #[must_use]
    pub fn twice_the_same(&self) -> Option<(&Server, &Server)> {
        self.duplicate_servers()
    }

    /// The earlier name of [`Self::server_numbers`].
    #[deprecated = "use `server_numbers`"]
    #[must_use]
    pub fn everywhere(&self) -> Vec<usize> {
        self.server_numbers()
    }
}

impl<O: Operation> PreparedRequest<O> {
    /// Returns the round in which `Cluster::ask` executes the request.
    #[deprecated = "use `Cluster::read` or `Cluster::execute`, which need no round"]
    #[must_use]
    pub fn perform(&self) -> Round {
        Round::Perform(self.id)
    }

    /// The earlier name of [`Self::with_keys`].
    #[deprecated = "use `with_keys`"]
    #[must_use]
    pub fn about(self, keys: impl IntoIterator<Item = KeyRef>) -> Self {
        self.with_keys(keys)
    }
}

impl PreparedChange {
    /// The earlier name of [`Self::servers`].
    #[deprecated = "use `servers`"]
    #[must_use]
    pub fn willing(&self) -> &[usize] {
        self.servers()
    }
}

impl Server {
    /// The earlier name of [`Self::down_reason`].
    #[deprecated = "use `down_reason`"]
    #[must_use]
    pub fn why_down(&self) -> &str {
        self.down_reason()
    }
}

impl Connection {
    /// The earlier name of [`Self::send`].
    #[deprecated = "use `send`"]
    pub async fn ask<O: Operation>(&mut self, keys: &[&Key], operation: O) -> Result<O::Reply, Error> {
        self.send(keys, operation).await
    }

    /// The earlier name of [`Self::send_to_all`].
    #[deprecated = "use `send_to_all`"]
    pub async fn ask_all<O: Operation>(
        &mut self,
        keys: &[&Key],
        operation: O,
    ) -> Result<Vec<(usize, O::Reply)>, Error> {
        self.send_to_all(keys, operation).await
    }

    /// The earlier name of [`Self::send_to`].
    #[deprecated = "use `send_to`"]
    pub async fn ask_member<O: Operation>(&mut self, number: usize, operation: O) -> Result<O::Reply, Error> {
        self.send_to(number, operation).await
    }

    /// The earlier name of [`Self::check_availability`].
    #[deprecated = "use `check_availability`"]
    pub async fn must_be_available(&mut self, key: &mut Key) -> Result<(), Error> {
        self.check_availability(key).await
    }
}
