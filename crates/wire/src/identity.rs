//! The certificate and key of one end of a connection.

use std::path::Path;

use rustls_pki_types::{CertificateDer, PrivateKeyDer};

use super::pem_file::{PemError, load_chain, load_key};

/// A certificate chain and its private key.
#[derive(Debug)]
pub struct TlsIdentity {
    /// The certificate chain, leaf first.
    pub chain: Vec<CertificateDer<'static>>,
    /// The private key of the first certificate.
    pub key: PrivateKeyDer<'static>,
}

impl TlsIdentity {
    /// Loads a certificate chain and a private key from PEM files.
    ///
    /// # Errors
    ///
    /// Fails if either cannot be read. Does not check that they match.
    pub fn load(certificate: &Path, key: &Path) -> Result<Self, PemError> {
        Ok(Self { chain: load_chain(certificate)?, key: load_key(key)? })
    }
}
