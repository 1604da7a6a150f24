//! The content of frames.
//!
//! The client's first frame is a [`Hello`], the HSM's a [`Welcome`]. From then on each [`Call`] gets one
//! [`Response`], in order.

use serde::{Deserialize, Serialize};

use super::Effect;
use super::key::KeyHandle;
use super::quorum::Service;
use super::search::KeyRef;
use super::stored_certificate::CertificateId;
use super::{Refusal, Reply, Request};

/// The version of everything below, of the operations and of the refusals. A release that adds to them raises it, and
/// marks each addition with it: see [`release`](super::release).
pub const VERSION: u16 = super::release::ELEVENTH;

/// The flag that an HSM adds to the version in its hello when it calls another HSM.
pub const MEMBER: u16 = 0x8000;

/// The port that an HSM listens on by default.
pub const PORT: u16 = 2225;

/// The port that the original's client daemon and Client SDK 5 use. In a configuration it stands for [`PORT`].
pub const CLIENT_PORT: u16 = 2223;

/// The client's first frame.
#[derive(Debug, Serialize, Deserialize)]
pub struct Hello {
    /// The client's [`VERSION`].
    pub version: u16,
}

/// The HSM's first frame. Since version 9 its [`ClusterType`](super::ClusterType) follows, unless that is the default.
/// Since version 10 the type always follows, and after it the [`ClusterId`].
#[derive(Debug, Serialize, Deserialize)]
pub struct Welcome {
    /// The client's version, which both speak from now on; or the HSM's, if that is older: then the HSM hangs up.
    pub version: u16,
    /// Such as `hsm-udw0tkfg1ab`; also the name of its partition.
    pub hsm_id: String,
}

/// Tells a cluster from every other one, including its clones, which have the same key and certificate.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClusterId(pub [u8; 32]);

/// One question. Whoever asks it may keep the request, and send it by reference.
#[derive(Serialize, Deserialize)]
pub struct Call<R = Request> {
    /// Whether to do it, or only to say whether it would be done.
    pub round: Round,
    /// The question.
    pub request: R,
}

/// Conditions of a call. Since version 8 they follow it in the same frame, unless they are the default.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Terms {
    /// The call is refused as of an invalid handle unless each of these handles names this key.
    pub keys: Vec<KeyRef>,
    /// For a rehearsal of a change that has a [`Resource`].
    pub reservation: Option<Reservation>,
}

/// While one connection has reserved a resource, no other can. So conflicting changes have one order on all HSMs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Reservation {
    /// Reserves it until the connection's next call ends, or for [`LEASE`].
    Take,
    /// The same, for a change that was rehearsed before.
    Retake,
    /// Gives it up; nothing is rehearsed.
    Release,
}

/// After this time, a reservation is no longer honoured, and another connection may take it away.
pub const LEASE: core::time::Duration = core::time::Duration::from_secs(5);

/// Changes of the same resource conflict.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Resource {
    /// Users, M values and mutual TLS, as one: new users take the next id, and M values depend on users.
    Administration,
    /// One key.
    Key(KeyHandle),
    /// One stored certificate.
    Certificate(CertificateId),
}

impl Resource {
    /// The one that a request changes; `None` if its order among others does not matter.
    #[must_use]
    pub fn of(request: &Request) -> Option<Self> {
        match (request, request.service()) {
            _ if request.effect() != Effect::Change => None,
            (Request::StoreCertificate(store), _) => Some(Self::Certificate(store.id)),
            (Request::RemoveCertificate(remove), _) => Some(Self::Certificate(remove.id)),
            (Request::DeleteKey(_) | Request::SetAttribute(_), _) | (_, Some(Service::ManageKey)) => {
                request.key().map(Self::Key)
            }
            (Request::RegisterQuorumKey(_), _) => Some(Self::Administration),
            (_, service) => service.filter(|service| !service.is_of_key()).map(|_| Self::Administration),
        }
    }
}

/// The two rounds of a change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Round {
    /// Decide and change nothing.
    Rehearse,
    /// Do it. An HSM that has already done it under this id answers as it did then and does nothing.
    Perform(OperationId),
}

/// An idempotency key: it names one intended change. The client draws it at random.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
pub struct OperationId(pub u128);

/// The HSM's answer to a [`Call`]. A rehearsal that would succeed is `Ok(None)`.
pub type Response = Result<Option<Reply>, Refusal>;

/// The name that programs were written with.
#[deprecated(note = "use `Response`")]
pub type Answer = Response;
