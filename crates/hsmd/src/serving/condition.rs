//! Faults that the owner injects into a running HSM: down, hung, slow or busy. They last until the next one, or until the
//! HSM restarts, and no client can cause them.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use protocol::Request;
use protocol::quorum::Service;

/// How an HSM responds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Condition {
    /// Normally.
    #[default]
    Up,
    /// It closes all connections, which ends their logins and session keys, and closes new ones at once.
    Down,
    /// It keeps its connections, and responds only when it is back.
    Hung,
    /// It delays each response.
    Slow(Duration),
    /// It throttles cryptographic requests: this many, or all.
    Busy(Option<u32>),
}

pub(super) fn is_cryptographic(request: &Request) -> bool {
    use Request::{CreateKeys, GenerateByTemplate, GenerateKey, GenerateRandom, Verify, WrapKey};
    request.service() == Some(Service::UseKey)
        || matches!(
            request,
            CreateKeys(_)
                | GenerateByTemplate(_)
                | GenerateKey(_)
                | GenerateRandom(_)
                | Verify(_)
                | WrapKey(_)
        )
}
