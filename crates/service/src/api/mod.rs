//! The HTTP server of the emulated CloudHSM API. AWS's CLI and SDKs call it, and an [`Account`] runs their operations.
//!
//! [`listener`] accepts connections within [`limits`]. For each request, `route` determines the operation and the
//! protocol, [`auth`] checks the signature, and `handler` calls the account.

pub mod auth;
mod body;
mod cbor;
mod handler;
mod http_error;
pub mod limits;
pub mod listener;
mod metrics;
mod protocol;
mod request_error;
mod request_id;
mod route;

use super::account::Account;
use auth::Authenticator;
use limits::Limits;
use metrics::CallMetrics;

/// The state that all connections share.
pub struct ApiServer {
    account: Account,
    authenticator: Authenticator,
    limits: Limits,
    calls: CallMetrics,
}

impl ApiServer {
    /// Creates a server for an account.
    #[must_use]
    pub fn new(account: Account, authenticator: Authenticator, limits: Limits) -> Self {
        Self { account, authenticator, limits, calls: CallMetrics::default() }
    }
}
