//! The certificates that prove where an HSM comes from and who owns it.

use pem::{EncodeConfig, LineEnding, Pem};
use serde::{Deserialize, Serialize};
use x509_parser::certificate::X509Certificate;
use x509_parser::prelude::FromDer;

use super::metadata::RequestMetadata;

/// Requests one of the HSM's certificates.
#[derive(Clone, Serialize, Deserialize)]
pub struct GetCertificate {
    /// The certificate to return.
    pub kind: CertificateKind,
}

impl RequestMetadata for GetCertificate {}

/// One of an HSM's five certificates.
///
/// New variants must be appended: their order is the wire format.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum CertificateKind {
    /// The manufacturer's self-signed CA certificate.
    ManufacturerRoot,
    /// The HSM's hardware certificate, issued by the manufacturer's CA.
    ManufacturerHardware,
    /// The owner's self-signed CA certificate, `customerCA.crt`.
    CustomerRoot,
    /// The cluster's certificate, issued by the owner's CA.
    ClusterByCustomer,
    /// The cluster's certificate, issued by the hardware.
    ClusterByHardware,
}

/// An X.509 certificate in DER.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Certificate(pub Vec<u8>);

/// The error for bytes from an HSM that are not a certificate.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("what the HSM sent is not a certificate; it is not written")]
pub struct InvalidCertificateError;

impl Certificate {
    /// Checks that the bytes are a certificate. Call this before saving them: an HSM that is not yet authenticated can
    /// send anything, and users will trust the saved file.
    ///
    /// # Errors
    ///
    /// Fails unless the bytes are exactly one X.509 certificate.
    pub fn checked(&self) -> Result<&Self, InvalidCertificateError> {
        match X509Certificate::from_der(&self.0) {
            Ok(([], _)) => Ok(self),
            Ok(_) | Err(_) => Err(InvalidCertificateError),
        }
    }

    /// Returns the certificate in PEM.
    #[must_use]
    pub fn pem(&self) -> String {
        let lines = EncodeConfig::new().set_line_ending(LineEnding::LF);
        pem::encode_config(&Pem::new("CERTIFICATE", self.0.as_slice()), lines)
    }
}

impl CertificateKind {
    /// All variants.
    pub const ALL: [Self; 5] = [
        Self::ManufacturerRoot,
        Self::ManufacturerHardware,
        Self::CustomerRoot,
        Self::ClusterByCustomer,
        Self::ClusterByHardware,
    ];

    /// Returns the number that the command `getCert` uses for this certificate.
    #[must_use]
    pub fn number(self) -> usize {
        match self {
            Self::ManufacturerRoot => 1,
            Self::ManufacturerHardware => 2,
            Self::CustomerRoot => 4,
            Self::ClusterByCustomer => 8,
            Self::ClusterByHardware => 16,
        }
    }

    /// Returns the certificate with this `getCert` number, if there is one.
    #[must_use]
    pub fn of_number(number: usize) -> Option<Self> {
        Self::ALL.into_iter().find(|kind| kind.number() == number)
    }
}

#[cfg(test)]
mod tests {
    use super::{Certificate, CertificateKind, InvalidCertificateError};

    #[test]
    fn only_exactly_one_certificate_is_accepted() {
        let key = rcgen::KeyPair::generate().unwrap();
        let generated = rcgen::CertificateParams::default().self_signed(&key).unwrap();
        let der = generated.der().to_vec();
        assert!(Certificate(der.clone()).checked().is_ok());
        let truncated = der[..der.len() - 1].to_vec();
        for bytes in [[der, vec![0]].concat(), truncated, b"#!/bin/sh\n".to_vec(), Vec::new()] {
            assert_eq!(Certificate(bytes).checked(), Err(InvalidCertificateError));
        }
    }

    #[test]
    fn a_certificate_is_written_as_pem() {
        let pem = "-----BEGIN CERTIFICATE-----\nAQID\n-----END CERTIFICATE-----\n";
        assert_eq!(Certificate(vec![1, 2, 3]).pem(), pem);
    }

    #[test]
    fn certificates_have_aws_numbers() {
        for (kind, number) in CertificateKind::ALL.into_iter().zip([1, 2, 4, 8, 16]) {
            assert_eq!((kind.number(), CertificateKind::of_number(number)), (number, Some(kind)));
        }
        assert_eq!(CertificateKind::of_number(3), None);
    }
}
