//! Mutual TLS: the client CAs that an HSM trusts, and whether it requires client certificates.

use serde::{Deserialize, Serialize};

use super::certificate::Certificate;
use super::metadata::RequestMetadata;

/// The maximum number of trust anchors on an HSM.
pub const MAX_TRUST_ANCHORS: usize = 2;

/// The maximum length of a trust anchor with its chain, in bytes of DER.
pub const MAX_CHAIN: usize = 6980;

/// A CA that issues client certificates.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TrustAnchor {
    /// The number by which commands refer to the anchor.
    pub reference: u32,
    /// The CA's certificate, followed by each issuer in turn.
    pub chain: Vec<Certificate>,
}

/// An HSM's mutual TLS configuration.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MutualTls {
    /// The trust anchors, ordered by [`TrustAnchor::reference`].
    pub trust_anchors: Vec<TrustAnchor>,
    /// Whether clients without a certificate are rejected.
    pub is_enforced: bool,
    /// The number of crypto officers who must approve a change to this configuration; 0 and 1 mean no approval.
    pub m_value: u8,
}

/// Requests the trust anchors, and whether client certificates are required.
#[derive(Clone, Serialize, Deserialize)]
pub struct DescribeMutualTls;

/// Registers a trust anchor. The client chooses the anchor's number, so that the number is the same on all HSMs.
#[derive(Clone, Serialize, Deserialize)]
#[expect(missing_docs, reason = "the type is self-explanatory")]
pub struct RegisterTrustAnchor {
    pub anchor: TrustAnchor,
}

/// Removes a trust anchor.
#[derive(Clone, Serialize, Deserialize)]
#[expect(missing_docs, reason = "as in `TrustAnchor`")]
pub struct DeregisterTrustAnchor {
    pub reference: u32,
}

/// Sets whether client certificates are required. Open connections are not affected.
#[derive(Clone, Serialize, Deserialize)]
#[expect(missing_docs, reason = "as in `MutualTls`")]
pub struct SetMutualTls {
    pub is_enforced: bool,
}

impl RequestMetadata for DescribeMutualTls {}
impl RequestMetadata for RegisterTrustAnchor {}
impl RequestMetadata for DeregisterTrustAnchor {}
impl RequestMetadata for SetMutualTls {}
