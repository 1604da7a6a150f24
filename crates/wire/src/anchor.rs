//! The trust anchor against which clients verify HSMs: the CA certificates of the cluster's owner, in `customerCA.crt`.

use std::path::{Path, PathBuf};

use x509_parser::certificate::X509Certificate;

use super::certificate::{self, TrustError};
use super::path::{check_issuers, is_self_issued};
use super::pem_file::{self, PemError};

/// A self-signed root CA, optionally preceded by intermediate CAs that chain to it. The certificates are in DER,
/// and their signatures have been verified.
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

impl AnchorError {
    /// Returns advice if the file is missing. The error's own message is that of AWS's tool, which names no path.
    #[must_use]
    pub fn remedy(&self) -> Option<String> {
        let Self::Missing(path) = self else { return None };
        Some(if files::is_unexpanded(path) {
            format!("{}: {}", path.display(), files::TILDE_HINT)
        } else {
            format!("copy the cluster's customerCA.crt to {}", path.display())
        })
    }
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
        let not_a_chain = |source| AnchorError::NotAChain(path.to_owned(), source);
        let parsed = parse_all(chain).map_err(unusable)?;
        let root = match parsed.last() {
            Some(root) if is_self_issued(root) => root,
            _ if parsed.len() > 1 => return Err(not_a_chain(TrustError::Issuer)),
            _ => return Err(AnchorError::NotSelfSigned(path.to_owned())),
        };
        certificate::check_signature(root.public_key(), root).map_err(unusable)?;
        check_issuers(&parsed).map_err(not_a_chain)?;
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

    /// Like [`check`](Self::check), for an HSM that presents `issuers` after its certificate.
    ///
    /// If the anchor is only a root, the intermediate CAs among `issuers` complete the path to that root. If the anchor
    /// has intermediate CAs itself, the path must lead through those, and `issuers` is ignored.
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
        let is_root_only = self.0.len() == 1;
        if is_root_only && issuers.len() <= MAX_CHAIN {
            let mut issuers = parse_all(issuers)?;
            // A chain from the owner's CA ends with a root, which the anchor's own root replaces in the path. An
            // uninitialized HSM presents its manufacturer's chain without a root, and those issuers must not be used.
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
