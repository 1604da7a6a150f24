//! Requests of alice to a single HSM, on a path without faults.

use client::cluster::Dial;
use protocol::key::{GenerateKey, KeyHandle, KeySpec, Template};
use protocol::user::UserType;
use protocol::{Operation, Refusal};
use testutils::cluster::CO_PASSWORD;
use testutils::raw_client::{LONG_TIMEOUTS, connect, login, send};
use tokio::runtime::Handle;

#[derive(Clone)]
pub(super) struct DirectClient {
    dial: Dial,
    runtime: Handle,
}

/// Why a request has no reply.
pub(super) enum RequestError {
    NotDone,
    InDoubt,
}

impl DirectClient {
    /// Returns a text that tells the members apart.
    pub(super) fn name(&self) -> String {
        format!("{:?}", self.dial.address)
    }

    pub(super) fn new(dial: &Dial) -> Self {
        Self { dial: dial.clone(), runtime: Handle::current() }
    }

    /// Generates a key that only replication brings to the other HSMs.
    pub(super) fn generate(&self) -> Option<KeyHandle> {
        let generate = GenerateKey { spec: KeySpec::Aes { bytes: 16 }, template: Template::default() };
        self.send(generate).ok()?.pop()
    }

    pub(super) fn send<O: Operation>(&self, operation: O) -> Result<O::Reply, RequestError> {
        self.runtime.block_on(async {
            let Some(link) = connect(&self.dial, &LONG_TIMEOUTS).await else {
                return Err(RequestError::NotDone);
            };
            let Some((link, Ok(_))) = send(link, login(UserType::Cu, "alice", CO_PASSWORD)).await else {
                return Err(RequestError::NotDone);
            };
            match send(link, operation.into_request()).await {
                Some((_, Ok(reply))) => Ok(reply.and_then(O::reply).unwrap()),
                Some((_, Err(Refusal::StoreFailure))) | None => Err(RequestError::InDoubt),
                Some((_, Err(_))) => Err(RequestError::NotDone),
            }
        })
    }
}
