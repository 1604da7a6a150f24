//! The messages between two members of a cluster.
//!
//! The frames, the hello and the welcome are the same as for clients. Then the caller sends one [`Proof`]. If the root
//! digests differ, any number of requests follow, each with one response.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::view::Digest;
use hsm::{CertificateVersion, OfferedCertificate, OfferedKey, Version};
use protocol::key::KeyHandle;
use protocol::message::Resource;
use protocol::stored_certificate::CertificateId;

/// The version in the hello of a member. No client ever has it.
pub(crate) const PEER: u16 = 0x8001;

/// A caller's claim to be a member, with its signature.
#[derive(Serialize, Deserialize)]
pub(super) struct Proof {
    pub(super) info: PeerInfo,
    /// The signature of [`PeerInfo::statement`] with the cluster's key.
    pub(super) signature: Vec<u8>,
}

/// A member's identity, and the root digest of its keys.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct PeerInfo {
    /// The hash of the cluster's name, which clones do not share, although they have the same key.
    pub(super) cluster: [u8; 32],
    pub(super) node_id: u32,
    pub(super) root: Digest,
}

/// The response to a [`Proof`].
pub(super) type ProofResponse = Result<PeerInfo, PeerRejectedError>;

/// The reason why a member rejects a caller.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub(super) enum PeerRejectedError {
    #[error("it does not accept this HSM as a member of its cluster")]
    NotAMember,
    #[error("replication is switched off in its hsmd.json")]
    Off,
}

/// A request of the caller.
#[derive(Serialize, Deserialize)]
pub(super) enum PeerRequest {
    /// Requests the digest of each bucket.
    Buckets,
    /// Requests the versions in a bucket. The caller lists the deletions that it has there.
    Bucket(u32, Vec<Deletion>),
    /// Requests keys.
    Keys(Vec<KeyHandle>),
    /// Requests the versions of all certificates. Only a member that has a bucket for them knows this request.
    Certificates,
    /// Requests one certificate.
    Certificate(CertificateId),
}

/// The response to the [`PeerRequest`] of the same name.
#[derive(Serialize, Deserialize)]
pub(super) enum PeerResponse {
    Buckets(Vec<Digest>),
    Bucket(Vec<(KeyHandle, Version)>, Vec<Deletion>),
    /// The keys are masked objects.
    Keys(Vec<OfferedKey<Vec<u8>>>),
    Certificates(BTreeMap<CertificateId, CertificateVersion>),
    Certificate(OfferedCertificate),
}

/// A deleted key, and the members that are known to have seen that.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "the names say it")]
pub struct Deletion {
    pub handle: KeyHandle,
    pub version: Version,
    pub seen_by: BTreeSet<u32>,
}

impl PeerRequest {
    /// Returns whether the response leads to a copy of this resource.
    pub(super) fn copies(&self, resource: &Resource) -> bool {
        match (self, resource) {
            (Self::Keys(handles), Resource::Key(handle)) => handles.contains(handle),
            (Self::Certificates, Resource::Certificate(_)) => true,
            _ => false,
        }
    }
}

impl PeerInfo {
    /// Returns the bytes that the caller signs. The exporter binds them to one TLS connection, so that nobody can
    /// replay the signature.
    pub(super) fn statement(&self, exporter: &[u8; 32]) -> Vec<u8> {
        let Self { cluster, node_id, root: _ } = self;
        [b"hsmd member of a cluster 1".as_slice(), exporter, cluster, &node_id.to_be_bytes()].concat()
    }
}
