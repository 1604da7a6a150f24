//! The messages between two members of a cluster.
//!
//! The *caller* is the member that connects in order to pull keys. The frames, and the opening messages called hello
//! and welcome, are the same as for clients. Then the caller sends one [`Proof`]. The proof and its response each have
//! the sender's root digest, a hash of all its keys. If the root digests differ, any number of requests follow, each
//! with one response.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::view::{Digest, Digests, ListedKey};
use hsm::{OfferedCertificate, OfferedKey};
use protocol::dots::Dots;
use protocol::message::Resource;
use protocol::search::KeyRef;
use protocol::stored_certificate::{CertificateId, CertificateVersion};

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
    /// The hash of the cluster's name. It tells a cluster from its clones, which have the same key but other names.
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
    /// Requests the digests below the root.
    Digests,
    /// Requests the deleted users in the bucket with this number.
    DeletedUsers(usize),
    /// Requests the keys in the bucket with this number. The caller lists its own keys there, because the member may
    /// have settled tombstones for them, which no bucket has.
    Bucket(usize, Vec<KeyRef>),
    /// Requests the records of keys.
    Records(Vec<KeyRef>),
    /// Requests keys with their records and values.
    Keys(Vec<KeyRef>),
    /// Requests the versions of all stored certificates.
    Certificates,
    /// Requests one certificate.
    Certificate(CertificateId),
}

/// The response to the [`PeerRequest`] of the same name.
#[derive(Serialize, Deserialize)]
pub(super) enum PeerResponse {
    Digests(Digests),
    DeletedUsers(Vec<(String, Dots)>),
    Bucket(Vec<ListedKey>),
    /// The response to `Records` and to `Keys`. It leaves out what a client is changing, and what does not fit. Each
    /// key is a masked object: it is encrypted under a key that only the cluster and its clones have.
    Offers(Vec<OfferedKey<Vec<u8>>>),
    Certificates(BTreeMap<CertificateId, CertificateVersion>),
    Certificate(OfferedCertificate),
}

impl PeerRequest {
    /// Returns whether the caller may copy this key or certificate as a result of the request.
    pub(super) fn copies(&self, resource: &Resource) -> bool {
        match (self, resource) {
            (Self::Records(keys) | Self::Keys(keys), Resource::Key(handle)) => {
                keys.iter().any(|key| key.handle == *handle)
            }
            (Self::Certificates, Resource::Certificate(_)) => true,
            _ => false,
        }
    }
}

impl PeerInfo {
    /// Returns the bytes that the caller signs. `exporter` is keying material exported from TLS. It binds the bytes to
    /// one connection, so that nobody can replay the signature.
    pub(super) fn statement(&self, exporter: &[u8; 32]) -> Vec<u8> {
        let Self { cluster, node_id, root: _ } = self;
        [b"hsmd member of a cluster 1".as_slice(), exporter, cluster, &node_id.to_be_bytes()].concat()
    }
}
