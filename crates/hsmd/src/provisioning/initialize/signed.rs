//! Reads and validates the two files with which a cluster is initialized: the cluster's certificate, and the trust
//! anchor, which is the chain of the CA that issued the certificate.

use std::borrow::Cow;
use std::path::{Path, PathBuf};

use rustls_pki_types::{CertificateDer, PrivateKeyDer};
use time::OffsetDateTime;
use x509_parser::certificate::X509Certificate;

use super::{InitializeError, StoppedHsm};
use crate::storage::directory::{CA, CERTIFICATE};
use files::unreadable;
use hsm::OwnerCertificates;
use protocol::certificate::Certificate;
use wire::anchor::Anchor;
use wire::certificate::{self, KeyAlgorithm};
use wire::pem_file::{self, PemError};

/// The certificates with which a cluster is initialized.
pub struct SignedCertificates {
    /// The cluster's certificate, issued from the CSR.
    pub certificate: PemInput,
    /// The issuing CA, optionally followed by its issuers: `customerCA.crt`.
    pub trust_anchor: PemInput,
    /// Where the certificates come from.
    pub from: Source,
}

/// The origin of a cluster's certificates.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Source {
    /// The cluster's owner, for a new cluster.
    Owner,
    /// Another HSM of the cluster, which is already initialized.
    Member,
}

/// Certificates in PEM, and the name that error messages use for them.
pub struct PemInput {
    name: PathBuf,
    /// The contents, or `None` if they are in the file `name`. The file is read only when it is needed, so that other
    /// mistakes, such as a running HSM, are reported first.
    pem: Option<Vec<u8>>,
}

impl PemInput {
    /// Refers to a file. It is read only once, so it may be a pipe: `--signed-cert <(openssl x509 ...)`.
    #[must_use]
    pub fn file(path: PathBuf) -> Self {
        Self { name: path, pem: None }
    }

    /// Wraps PEM text from the API request field called `name`.
    #[must_use]
    pub fn named(name: &str, pem: &str) -> Self {
        Self { name: name.into(), pem: Some(pem.as_bytes().to_vec()) }
    }

    fn pem(&self) -> Result<Cow<'_, [u8]>, PemError> {
        let Some(pem) = &self.pem else {
            return Ok(files::read_or_pipe(&self.name, files::limit::CONFIG)
                .map_err(unreadable(&self.name))?
                .into());
        };
        Ok(pem.into())
    }

    fn certificate(&self) -> Result<Certificate, InitializeError> {
        let only = pem_file::only(&self.name, &self.pem()?)?;
        certificate::parse(&only).map_err(|error| PemError::Unusable(self.name.clone(), error))?;
        Ok(Certificate(only.to_vec()))
    }
}

impl SignedCertificates {
    /// Refers to the certificates in the directory of another HSM of the cluster.
    #[must_use]
    pub fn by_member(directory: &Path) -> Self {
        let [certificate, trust_anchor] = [CERTIFICATE, CA].map(|name| PemInput::file(directory.join(name)));
        Self { certificate, trust_anchor, from: Source::Member }
    }

    /// Returns the directory of the HSM that supplied the certificates, if one did.
    pub(super) fn member(&self) -> Option<&Path> {
        self.certificate.name.parent().filter(|_| self.from == Source::Member)
    }

    /// Checks the two certificates against each other, and against every HSM's copy of the cluster's key.
    ///
    /// # Errors
    ///
    /// Fails if they do not match the cluster's CSR.
    pub fn check(&self, keys: &[&PrivateKeyDer<'_>]) -> Result<OwnerCertificates, InitializeError> {
        self.check_with_anchor(keys).map(|(owner, _)| owner)
    }

    fn check_with_anchor(
        &self,
        keys: &[&PrivateKeyDer<'_>],
    ) -> Result<(OwnerCertificates, Anchor), InitializeError> {
        let Self { certificate, trust_anchor, from } = self;
        let now = OffsetDateTime::now_utc().unix_timestamp();
        let chain = pem_file::chain(&trust_anchor.name, &trust_anchor.pem()?)?;
        let cluster = certificate.certificate()?;
        let anchor = check_anchor(&trust_anchor.name, &chain, *from, now)?;
        let owner = OwnerCertificates { root: Certificate(anchor.der().to_vec()), cluster };
        if !keys.iter().all(|key| certificate::matches_private_key(&owner.cluster.0, key)) {
            return Err(InitializeError::OtherKey(certificate.name.clone()));
        }
        anchor.check(&owner.cluster.0, now).map_err(|source| InitializeError::NotEndorsed {
            certificate: certificate.name.clone(),
            trust_anchor: trust_anchor.name.clone(),
            source,
        })?;
        Ok((owner, anchor))
    }

    /// Like [`check`](Self::check), and also checks that no HSM already has different certificates.
    pub(super) fn check_all(
        &self,
        hsms: &[StoppedHsm],
    ) -> Result<(OwnerCertificates, Anchor), InitializeError> {
        let keys: Vec<_> = hsms.iter().map(|hsm| &hsm.directory.key).collect();
        let (owner, anchor) = self.check_with_anchor(&keys)?;
        let has_other = |hsm: &&StoppedHsm| {
            hsm.directory.certificates.owner.as_ref().is_some_and(|existing| *existing != owner)
        };
        match hsms.iter().find(has_other) {
            Some(hsm) => Err(InitializeError::AlreadyOtherwise(hsm.path.clone())),
            None => Ok((owner, anchor)),
        }
    }
}

/// The maximum size of a trust anchor at AWS, in bytes of PEM.
pub(super) const MAX_ANCHOR: usize = 16 * 1024;

/// Checks that the CAs are valid at `now`, and chain to a self-signed root that may sign certificates. An anchor from
/// the owner must also have key types and a size that AWS's guide allows.
fn check_anchor(
    path: &Path,
    chain: &[CertificateDer<'_>],
    from: Source,
    now: i64,
) -> Result<Anchor, InitializeError> {
    let unusable = |error| PemError::Unusable(path.to_owned(), error);
    let cas =
        chain.iter().map(|der| certificate::parse(der)).collect::<Result<Vec<_>, _>>().map_err(unusable)?;
    // Some rules apply only to a new anchor from the owner. The anchor that a member already has may be from
    // `hsmd cluster init`, or from an earlier release with other rules.
    let is_new = from == Source::Owner;
    let mut keys = cas.iter().map(|ca| KeyAlgorithm::of(ca.public_key()));
    if let Some(key) = keys.find(|key| is_new && !is_allowed(key)) {
        return Err(InitializeError::AnchorKey(path.to_owned(), key.to_string()));
    }
    let anchor = Anchor::from_chain(chain, path)?;
    if is_new && anchor_pem(&anchor).len() > MAX_ANCHOR {
        return Err(InitializeError::AnchorSize(path.to_owned()));
    }
    // A new root that has any extensions must also state in them that it is a CA.
    let meets_rule_for_new_roots =
        |root: &X509Certificate<'_>| !is_new || root.extensions().is_empty() || root.is_ca();
    if !cas.last().is_some_and(|root| may_sign_certificates(root) && meets_rule_for_new_roots(root)) {
        return Err(InitializeError::NotACa(path.to_owned()));
    }
    cas.iter().try_for_each(|ca| certificate::check_dates(ca, now)).map_err(unusable)?;
    Ok(anchor)
}

fn is_allowed(key: &KeyAlgorithm) -> bool {
    match key {
        KeyAlgorithm::Rsa(bits) => [2048, 3072, 4096].contains(bits),
        KeyAlgorithm::P256 | KeyAlgorithm::P384 | KeyAlgorithm::P521 => true,
        KeyAlgorithm::Ed25519 | KeyAlgorithm::Other(_) => false,
    }
}

/// Returns the text of `customerCA.crt`.
pub(super) fn anchor_pem(anchor: &Anchor) -> String {
    anchor.chain().iter().map(|der| Certificate(der.clone()).pem()).collect()
}

/// Returns whether a root may sign certificates. As in OpenSSL, the extensions for basic constraints and key usage can
/// forbid that, but may be absent.
fn may_sign_certificates(ca: &X509Certificate<'_>) -> bool {
    let is_ca = ca.basic_constraints().is_ok_and(|found| found.is_none_or(|found| found.value.ca));
    is_ca && ca.key_usage().is_ok_and(|found| found.is_none_or(|found| found.value.key_cert_sign()))
}
