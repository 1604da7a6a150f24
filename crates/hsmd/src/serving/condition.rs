//! Lasting faults that the owner of an HSM's directory injects into the running HSM for testing: down, hung, slow or
//! busy.
//!
//! A condition lasts until the next one is set or the HSM restarts. No client can cause one.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use protocol::Request;
use protocol::quorum::Service;

/// How an HSM responds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Condition {
    /// The HSM responds normally.
    #[default]
    Up,
    /// The HSM closes all connections, which ends their logins and session keys, and closes new ones at once.
    Down,
    /// The HSM keeps its connections, and responds only once the condition is cleared.
    Hung,
    /// The HSM delays each response.
    Slow(Duration),
    /// The HSM refuses this many cryptographic requests as busy, or all of them if the number is `None`.
    Busy(Option<u32>),
}

/// Returns whether a request is one that a [busy](Condition::Busy) HSM refuses.
pub(super) fn is_cryptographic(request: &Request) -> bool {
    use Request::{CreateKeys, GenerateByTemplate, GenerateKey, GenerateRandom, ImportKey, Verify, WrapKey};
    request.service() == Some(Service::UseKey)
        || matches!(
            request,
            CreateKeys(_)
                | GenerateByTemplate(_)
                | GenerateKey(_)
                | GenerateRandom(_)
                | ImportKey(_)
                | Verify(_)
                | WrapKey(_)
        )
}
