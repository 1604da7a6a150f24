//! Certificates that applications store beside their keys. An HSM returns them unchanged to anyone, and
//! neither parses nor trusts them.

use serde::{Deserialize, Serialize};

use super::metadata::RequestMetadata;

/// The maximum number of certificates on an HSM.
pub const MAX_CERTIFICATES: usize = 60;

/// The maximum length of a certificate, in bytes of DER.
pub const MAX_VALUE: usize = 32 * 1024;

/// The maximum length of each field of a [`StoredCertificate`] other than `label`, `id` and `value`, in bytes.
pub const MAX_PART: usize = 16 * 1024;

/// Identifies a stored certificate. The ID must be the same on all HSMs, so the client chooses it, at random.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct CertificateId(pub [u8; 16]);

/// A certificate, and the attributes by which applications find it. An attribute that was not given is empty.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "named as in PKCS #11")]
pub struct StoredCertificate {
    pub label: String,
    /// The ID of the certificate's key.
    pub id: Vec<u8>,
    #[serde(with = "serde_bytes")]
    pub subject: Vec<u8>,
    #[serde(with = "serde_bytes")]
    pub issuer: Vec<u8>,
    pub serial_number: Vec<u8>,
    /// The start date, in the form `20261223`.
    pub start_date: Vec<u8>,
    pub end_date: Vec<u8>,
    #[serde(with = "serde_bytes")]
    pub public_key_info: Vec<u8>,
    /// The certificate in DER.
    #[serde(with = "serde_bytes")]
    pub value: Vec<u8>,
}

/// The version of a stored certificate. If two HSMs have different versions, the greater version wins. A removal is
/// greater than any stored version. Stored versions are ordered by their number of changes, and then by their hash.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum CertificateVersion {
    /// The number of changes, and a hash of the content.
    Stored(u32, [u8; 32]),
    /// The certificate was removed. That is final, since a new certificate gets a new ID.
    Removed,
}

/// What a comparison of HSMs needs to know of a certificate.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CertificatePrint {
    /// The version, which tells who is behind.
    pub version: CertificateVersion,
    /// The label. This field and the next two are empty if the certificate was removed.
    pub label: String,
    /// The ID of the certificate's key.
    pub key_id: Vec<u8>,
    /// The first bytes of the SHA-256 hash of the DER, by which a person can tell two certificates apart.
    pub fingerprint: [u8; 4],
}

impl CertificatePrint {
    /// Returns the hash of the content, or `None` if the certificate was removed.
    #[must_use]
    pub fn content(&self) -> Option<&[u8; 32]> {
        match &self.version {
            CertificateVersion::Stored(_, content) => Some(content),
            CertificateVersion::Removed => None,
        }
    }

    /// Returns whether two certificates share a label or a key's ID, so that an application may find the wrong one.
    #[must_use]
    pub fn is_rival_of(&self, other: &Self) -> bool {
        (!self.label.is_empty() && self.label == other.label)
            || (!self.key_id.is_empty() && self.key_id == other.key_id)
    }
}

/// Stores a certificate, replacing any with the same ID.
#[derive(Clone, Serialize, Deserialize)]
#[expect(missing_docs, reason = "the types are self-explanatory")]
pub struct StoreCertificate {
    pub id: CertificateId,
    pub certificate: Box<StoredCertificate>,
}

/// Removes a certificate.
#[derive(Clone, Serialize, Deserialize)]
#[expect(missing_docs, reason = "the type is self-explanatory")]
pub struct RemoveCertificate {
    pub id: CertificateId,
}

/// Stores another HSM's version of a certificate, unless this HSM has a greater [version](CertificateVersion).
#[derive(Clone, Serialize, Deserialize)]
pub struct CopyCertificate {
    /// The ID, which the copy keeps.
    pub id: CertificateId,
    /// How often the other HSM has stored the certificate.
    pub changes: u32,
    /// The content.
    pub certificate: Box<StoredCertificate>,
}

/// Removes a certificate that another HSM has removed. An HSM that needs approvals for user management refuses that.
#[derive(Clone, Serialize, Deserialize)]
#[expect(missing_docs, reason = "the type is self-explanatory")]
pub struct RepeatCertificateRemoval {
    pub id: CertificateId,
}

/// Lists the certificates.
#[derive(Clone, Serialize, Deserialize)]
pub struct ListCertificates;

/// Reads a certificate.
#[derive(Clone, Serialize, Deserialize)]
#[expect(missing_docs, reason = "the type is self-explanatory")]
pub struct ReadCertificate {
    pub id: CertificateId,
}

impl RequestMetadata for StoreCertificate {}
impl RequestMetadata for RemoveCertificate {}
impl RequestMetadata for CopyCertificate {}
impl RequestMetadata for RepeatCertificateRemoval {}
impl RequestMetadata for ListCertificates {}
impl RequestMetadata for ReadCertificate {}
