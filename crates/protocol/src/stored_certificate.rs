//! Certificates that applications store beside their keys. An HSM returns them unchanged to anyone, and
//! neither parses nor trusts them.

use serde::{Deserialize, Serialize};

use super::byte_string;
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
    #[serde(with = "byte_string")]
    pub subject: Vec<u8>,
    #[serde(with = "byte_string")]
    pub issuer: Vec<u8>,
    pub serial_number: Vec<u8>,
    /// The start date, in the form `20261223`.
    pub start_date: Vec<u8>,
    pub end_date: Vec<u8>,
    #[serde(with = "byte_string")]
    pub public_key_info: Vec<u8>,
    /// The certificate in DER.
    #[serde(with = "byte_string")]
    pub value: Vec<u8>,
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
impl RequestMetadata for ListCertificates {}
impl RequestMetadata for ReadCertificate {}
