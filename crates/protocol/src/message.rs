//! The messages that frames carry.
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

#[expect(deprecated, reason = "keeps the earlier path")]
pub use crate::deprecated::Answer;

/// The current protocol version, which covers the messages, the operations and the refusals. A release that
/// adds to them raises it, and marks each addition with it: see [`release`](super::release).
pub const VERSION: u16 = super::release::TWELFTH;

/// The flag that an HSM adds to the version in its hello when it connects to another HSM.
pub const MEMBER: u16 = 0x8000;

/// The port that an HSM listens on by default.
pub const PORT: u16 = 2225;

/// The port that AWS's client daemon and Client SDK 5 use. In a configuration it stands for [`PORT`].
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
    /// The negotiated version, which is the client's. If the HSM is older, this is the HSM's version, and the
    /// HSM closes the connection.
    pub version: u16,
    /// The HSM's ID, such as `hsm-udw0tkfg1ab`, which is also the name of its partition.
    pub hsm_id: String,
}

/// Distinguishes a cluster from every other, including its clones, which have the same key and certificate.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClusterId(pub [u8; 32]);

/// A request and its round. It is generic so that a client can keep the request and send a reference.
#[derive(Serialize, Deserialize)]
pub struct Call<R = Request> {
    /// Whether this is a dry run or the commit.
    pub round: Round,
    /// The request.
    pub request: R,
}

/// The preconditions of a call. Since version 8 they follow it in the same frame, unless they are the
/// default.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Terms {
    /// The call fails with an invalid handle unless each of these handles still refers to the same key.
    pub keys: Vec<KeyRef>,
    /// The reservation to take or release, in the dry run of a change that has a [`Resource`].
    pub reservation: Option<Reservation>,
}

/// An action on a reservation.
///
/// Only one connection at a time can reserve a resource, so conflicting changes have the same order on all
/// HSMs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Reservation {
    /// Reserves the resource until the connection's next call ends, or for [`LEASE`].
    Take,
    /// Like `Take`, for a change whose dry run is being repeated.
    Retake,
    /// Releases the reservation, without a dry run.
    Release,
}

/// The time after which a reservation expires, and another connection may take it over.
pub const LEASE: core::time::Duration = core::time::Duration::from_secs(5);

/// Something that changes conflict on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Resource {
    /// All users, M values and mutual TLS settings together: new users take the next ID, and M values depend
    /// on users.
    Administration,
    /// One key.
    Key(KeyHandle),
    /// One stored certificate.
    Certificate(CertificateId),
}

impl Resource {
    /// Returns the resource that a request changes, or `None` if its order among other requests does not
    /// matter.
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
    /// The dry run: decides the request, and changes nothing.
    #[doc(alias("DryRun", "Prepare"))]
    Rehearse,
    /// The commit. An HSM that has already committed this ID repeats its response, and changes nothing.
    #[doc(alias = "Commit")]
    Perform(OperationId),
}

/// An idempotency key, which identifies one intended change. The client chooses it at random.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
pub struct OperationId(pub u128);

/// The HSM's response to a [`Call`]. A successful dry run is `Ok(None)`.
pub type Response = Result<Option<Reply>, Refusal>;

/// What an HSM reports besides a [`Response`]. Since version 12 it follows the response in the same frame, unless it is
/// the default.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Notice {
    /// Whether the cluster's members have changed since this connection last listed them.
    pub members_changed: bool,
}
