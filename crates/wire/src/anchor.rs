//! The owner's CA certificates, `customerCA.crt`: the clients' trust anchor.

use std::path::{Path, PathBuf};

use x509_parser::certificate::X509Certificate;

use super::certificate::{self, TrustError};
use super::path::{check_issuers, is_self_issued};
use super::pem_file::{self, PemError};

/// A self-signed root CA, optionally preceded by intermediate CAs that chain to it. All signatures are
/// verified.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Anchor(Vec<Vec<u8>>);

/// The maximum number of certificates in an anchor, as at AWS.
const MAX_CHAIN: usize = 4;

/// An error from loading the trust anchor.
#[derive(Debug, thiserror::Error)]
pub enum AnchorError {
    /// The file does not exist. The message is AWS's.
    #[error("partition owner certificate not exist at given path")]
    Missing(PathBuf),
    /// The file holds no certificate, or an unusable one.
    #[error(transparent)]
    File(#[from] PemError),
    /// The certificate is not a root CA; for example, it is the cluster's own.
    #[error("{}: not a self-signed CA certificate", .0.display())]
    NotSelfSigned(PathBuf),
    /// The certificates are unrelated, out of order, or lack the root.
    #[error(
        "{path}: not a chain from the issuing CA to a self-signed root, each certificate followed by its issuer: {1}",
        path = .0.display()
    )]
    NotAChain(PathBuf, TrustError),
    /// The file has too many certificates; the field is their number.
    #[error("{path}: {1} certificates in the file, at most {MAX_CHAIN} are allowed", path = .0.display())]
    TooLong(PathBuf, usize),
}

impl Anchor {
    /// Reads `customerCA.crt`.
    ///
    /// # Errors
    ///
    /// Fails if the file holds neither one self-signed certificate nor a chain that ends with one.
    pub fn load(path: &Path) -> Result<Self, AnchorError> {
        match pem_file::load_chain(path) {
            Ok(chain) => Self::from_chain(&chain, path),
            Err(PemError::Unreadable(error)) if error.is_missing() => {
                Err(AnchorError::Missing(path.to_owned()))
            }
            Err(error) => Err(error.into()),
        }
    }

    /// Creates an anchor from a root certificate. `path` is used only in errors.
    ///
    /// # Errors
    ///
    /// Fails if the certificate is not self-signed.
    pub fn from_der(der: &[u8], path: &Path) -> Result<Self, AnchorError> {
        Self::from_chain(&[der], path)
    }

    /// Creates an anchor from the cluster's issuing CA, followed by each issuer in turn. `path` is used only
    /// in errors.
    ///
    /// # Errors
    ///
    /// Fails if the certificates do not form a chain, or the last is not self-signed.
    pub fn from_chain(chain: &[impl AsRef<[u8]>], path: &Path) -> Result<Self, AnchorError> {
        if chain.len() > MAX_CHAIN {
            return Err(AnchorError::TooLong(path.to_owned(), chain.len()));
        }
        let unusable = |source| PemError::Unusable(path.to_owned(), source);
        let broken = |source| AnchorError::NotAChain(path.to_owned(), source);
        let parsed = parse_all(chain).map_err(unusable)?;
        let root = match parsed.split_last() {
            Some((root, _)) if is_self_issued(root) => root,
            Some((_, [_, ..])) => return Err(broken(TrustError::Issuer)),
            Some((_, [])) | None => return Err(AnchorError::NotSelfSigned(path.to_owned())),
        };
        certificate::check_signature(root.public_key(), root).map_err(unusable)?;
        check_issuers(&parsed).map_err(broken)?;
        Ok(Self(chain.iter().map(|der| der.as_ref().to_vec()).collect()))
    }

    /// Returns the root certificate in DER.
    #[must_use]
    pub fn der(&self) -> &[u8] {
        self.0.last().map(Vec::as_slice).unwrap_or_default()
    }

    /// Returns all certificates in DER, the root last.
    #[must_use]
    pub fn chain(&self) -> &[Vec<u8>] {
        &self.0
    }

    /// Verifies a cluster certificate against this CA at `now` (Unix time in seconds).
    ///
    /// # Errors
    ///
    /// Returns the first check that failed.
    pub fn check(&self, certificate: &[u8], now: i64) -> Result<(), TrustError> {
        self.check_through(certificate, &[] as &[&[u8]], now)
    }

    /// Verifies a cluster certificate at `now`, and a signature made with its key.
    ///
    /// # Errors
    ///
    /// Returns the first check that failed.
    pub fn check_message(
        &self,
        certificate: &[u8],
        message: &[u8],
        signature: &[u8],
        now: i64,
    ) -> Result<(), TrustError> {
        self.check(certificate, now)?;
        certificate::check_message(&certificate::parse(certificate)?, message, signature)
    }

    /// Like [`check`](Self::check), with the issuers that an HSM presents. An anchor that has intermediate
    /// CAs trusts only its own.
    ///
    /// # Errors
    ///
    /// Returns the first check that failed.
    pub fn check_through(
        &self,
        certificate: &[u8],
        issuers: &[impl AsRef<[u8]>],
        now: i64,
    ) -> Result<(), TrustError> {
        let mut path = vec![certificate::parse(certificate)?];
        if self.0.len() == 1 && issuers.len() <= MAX_CHAIN {
            let mut issuers = parse_all(issuers)?;
            // Only an owner's chain ends with its root. The chain of an uninitialized HSM must not be
            // accepted as one.
            if issuers.pop().is_some_and(|root| is_self_issued(&root)) {
                path.extend(issuers);
            }
        }
        path.extend(parse_all(&self.0)?);
        certificate::check_path(&path, now)
    }
}

fn parse_all(chain: &[impl AsRef<[u8]>]) -> Result<Vec<X509Certificate<'_>>, TrustError> {
    chain.iter().map(|der| certificate::parse(der.as_ref())).collect()
}
