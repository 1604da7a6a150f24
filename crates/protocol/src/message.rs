//! The messages that a client and an HSM exchange on a connection, one in each frame.
//!
//! The client's first frame is a [`Hello`], the HSM's a [`Welcome`]. From then on each [`Call`] gets one
//! [`Response`], in order.
//!
//! A client sends a change to the HSMs in two [rounds](Round): first as a dry run, in which each HSM only says whether
//! it would accept the change, and then as the commit.

use serde::{Deserialize, Serialize};

use super::Effect;
use super::device::Member;
use super::dots::ChangeContext;
use super::key::KeyHandle;
use super::quorum::Service;
use super::search::KeyRef;
use super::stored_certificate::CertificateId;
use super::{Refusal, Reply, Request};

/// The protocol version, which covers the messages, the operations, the refusals and replication. A release that
/// changes any of these raises the version. A program speaks only this version.
pub const VERSION: u16 = 16;

/// The bit that an HSM sets in [`Hello::version`] when it connects to another HSM, to show that it is not a client.
pub const MEMBER: u16 = 0x8000;

/// The port that an HSM listens on by default.
pub const PORT: u16 = 2225;

/// The port that AWS's client daemon and Client SDK 5 use. If a configuration for them names this port, our clients
/// connect to [`PORT`] instead. Some of them try this port first.
pub const CLIENT_PORT: u16 = 2223;

/// The client's first frame.
#[derive(Debug, Serialize, Deserialize)]
pub struct Hello {
    /// The client's [`VERSION`].
    pub version: u16,
}

/// The HSM's first frame.
///
/// Every version has this layout, so that a client can name the version of an HSM that it cannot use. If the versions
/// are equal, the frame goes on with `Some` of the HSM's origin: its cluster's type and [`ClusterId`], its
/// directory, and what runs it.
#[derive(Debug, Serialize, Deserialize)]
pub struct Welcome {
    /// The HSM's [`VERSION`]. If the client has another, the HSM closes the connection.
    pub version: u16,
    /// The HSM's ID, such as `hsm-udw0tkfg1ab`, which is also the name of its partition.
    pub hsm_id: String,
}

/// Distinguishes a cluster from every other. The certificate cannot do that, because a clone (a cluster created from a
/// backup) has the same key and certificate as its original.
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

/// The preconditions of a call. The client appends them to the [`Call`] in the same frame, unless they
/// are the default.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Terms {
    /// The call fails with an invalid handle unless each of these handles still refers to the same key.
    pub keys: Vec<KeyRef>,
    /// The reservation to take or release, in the dry run of a change that has a [`Resource`].
    pub reservation: Option<Reservation>,
    /// What the dry run has seen, in the commit of a change that [has a context](Request::has_context). Without it,
    /// the HSM uses what it sees itself.
    pub context: Option<ChangeContext>,
    /// The call fails with [`Refusal::CallerOnlyReads`] if the HSM would store anything but a login and audit records.
    /// A login that could lock its user out fails with [`Refusal::LastTry`].
    pub only_reads: bool,
}

/// What a call does with the reservation of a [`Resource`].
///
/// A reservation is a short lease on what a change affects. The dry run takes it, and the commit ends it. Only one
/// connection at a time can reserve a resource, so conflicting changes have the same order on all HSMs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Reservation {
    /// Reserves the resource until the connection's next call ends. The reservation expires after [`LEASE`].
    Take,
    /// Like `Take`, but the call does not count toward the `after N` requests of a fault that a test has injected.
    ///
    /// A client sends this when it repeats a dry run, because the number of repetitions depends on timing. A client
    /// also sends this with a request that has nothing to reserve, such as a read, only to keep it out of that count.
    Retake,
    /// Releases the reservation, without a dry run.
    Release,
}

/// The time after which a reservation expires, and another connection may take it over.
pub const LEASE: core::time::Duration = core::time::Duration::from_secs(5);

/// A part of an HSM's contents that can be reserved. Two changes conflict if they affect the same resource.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Resource {
    /// All users, M values (the numbers of required approvals) and mutual TLS settings together. Even changes of
    /// different users conflict: each new user takes the next ID, and the valid M values depend on which users exist.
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
            (Request::CopyCertificate(copy), _) => Some(Self::Certificate(copy.id)),
            (Request::RepeatCertificateRemoval(remove), _) => Some(Self::Certificate(remove.id)),
            (Request::DeleteKey(_) | Request::SetAttribute(_), _) | (_, Some(Service::ManageKey)) => {
                request.key().map(Self::Key)
            }
            (Request::RegisterQuorumKey(_) | Request::RepeatUserDeletion(_), _) => Some(Self::Administration),
            (_, Some(service)) if !service.is_of_key() => Some(Self::Administration),
            _ => None,
        }
    }
}

impl Request {
    /// Returns whether this is a change of users or of the cluster's settings. HSMs replicate only keys, so such a
    /// change takes effect on just the members that the client sends it to.
    #[must_use]
    pub fn needs_every_member(&self) -> bool {
        Resource::of(self) == Some(Resource::Administration)
            || (self.effect() == Effect::Change && self.subject().is_some())
    }

    /// Returns whether this request changes many keys at once, and so may be longer than any other.
    #[must_use]
    pub fn is_batch(&self) -> bool {
        matches!(self, Self::InsertKeys(_) | Self::RepeatKeyDeletions(_))
    }

    /// Returns whether the dry run of this request gives a [`ChangeContext`]. That is so for a change of a key, and
    /// for a change of a user, which may end shares or set credentials.
    #[must_use]
    pub fn has_context(&self) -> bool {
        matches!(Resource::of(self), Some(Resource::Key(_)))
            || (self.effect() == Effect::Change && self.subject().is_some())
    }
}

/// The two rounds of a change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Round {
    /// The dry run: the HSM says whether it would accept the request, and changes nothing.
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

/// What an HSM reports besides a [`Response`]. The HSM appends the notice to the response in the same
/// frame, unless the notice is the default.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Notice {
    /// Whether the cluster's list of HSMs has changed since this connection last requested that list.
    pub members_changed: bool,
    /// After the dry run of a change that [has a context](Request::has_context), what this HSM has seen.
    pub context: Option<ChangeContext>,
    /// After the commit of a change that [HSMs do not replicate](Request::needs_every_member), or of a token key's
    /// deletion, the cluster's members at that moment. The client can then tell which members it has missed.
    pub members: Option<Vec<Member>>,
    /// Whether the HSM counts requests for an injected fault, as after `server 1 dies after 3`.
    pub counts_requests: bool,
}
