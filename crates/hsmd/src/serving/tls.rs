//! The TLS configuration of an HSM: the certificate that it presents, and the client certificates that it accepts.
//!
//! All HSMs of a cluster share one key. A cluster is *initialized* once its owner's CA has issued a certificate for
//! that key. Until then, an HSM presents a certificate that leads to the manufacturer's CA.

use std::path::Path;
use std::sync::Arc;

use rustls::crypto::CryptoProvider;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::server::WebPkiClientVerifier;
use rustls::server::danger::ClientCertVerifier;
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::version::TLS13;
use rustls::{RootCertStore, ServerConfig};
use tokio_rustls::TlsAcceptor;

use super::client_verifier::{ClientCas, ClientVerifier};
use crate::engine::TrustedClients;
use crate::storage::directory::{CA, CERTIFICATE, DirectoryError, HARDWARE_SIGNED, KEY};
use hsm::Certificates;
use protocol::certificate::Certificate;
use wire::anchor::Anchor;
use wire::certificate::{self, TrustError};
use wire::pem_file::{self, PemError};
use wire::verifier::{ClientsAndMembers, crypto_provider};

/// An error from configuring TLS.
#[derive(Debug, thiserror::Error)]
#[expect(missing_docs, reason = "the error messages describe the variants")]
pub enum TlsError {
    #[error(transparent)]
    Directory(#[from] DirectoryError),
    #[error("{CERTIFICATE} cannot be verified with {CA}: {0}{advice}", advice = renewal_advice(.0))]
    NotEndorsed(TrustError),
    #[error("{KEY} is not the key of {0}")]
    OtherKey(&'static str),
    #[error("client_ca: {0}")]
    ClientCa(String),
    #[error("client_ca: {0}")]
    ClientCaFile(#[from] PemError),
    /// rustls rejects the key or a CA certificate.
    #[error("TLS: {0}")]
    Library(#[from] rustls::Error),
}

fn renewal_advice(error: &TrustError) -> &'static str {
    if *error == TrustError::Expired {
        "; see \"Renew expired certificates\" in the manual's repairs.md"
    } else {
        ""
    }
}

/// The HSM's certificate and key, and the client CAs from its settings.
pub(super) struct Tls {
    provider: Arc<CryptoProvider>,
    presented: CertifiedKey,
    /// The cluster's certificate, which the other members present when they connect. `None` until the cluster is
    /// initialized.
    cluster: Option<CertificateDer<'static>>,
    client_ca: Option<ClientCas>,
}

/// A TLS acceptor, and its verifier for client certificates.
pub struct Acceptor {
    /// The acceptor, with the cluster's certificate and key.
    pub(crate) tls: TlsAcceptor,
    pub(super) clients: Arc<ClientVerifier>,
    /// The cluster's certificate, or `None` until the cluster is initialized.
    cluster: Option<CertificateDer<'static>>,
}

impl Acceptor {
    /// Returns whether a client has presented the cluster's own certificate, as other members do.
    pub(super) fn is_member(&self, chain: &[CertificateDer<'_>]) -> bool {
        self.cluster.as_ref().is_some_and(|cluster| chain.first() == Some(cluster))
    }
}

impl Tls {
    /// Loads the certificates, and checks that the HSM's certificate matches `key`. That check is not left to rustls,
    /// because the certificate may be of X.509 version 1, which rustls cannot parse.
    pub(super) fn new(
        directory: &Path,
        key: &PrivateKeyDer<'_>,
        certificates: &Certificates,
        client_ca: Option<&Path>,
    ) -> Result<Self, TlsError> {
        let provider = crypto_provider();
        let chain = chain(directory, certificates)?;
        let is_initialized = certificates.owner.is_some();
        if !chain.first().is_some_and(|leaf| certificate::matches_private_key(leaf, key)) {
            let leaf_file = if is_initialized { CERTIFICATE } else { HARDWARE_SIGNED };
            return Err(TlsError::OtherKey(leaf_file));
        }
        let key = provider.key_provider.load_private_key(key.clone_key())?;
        let cluster = if is_initialized { chain.first().cloned() } else { None };
        let client_ca = client_ca.map(|file| load_client_cas(file, Arc::clone(&provider))).transpose()?;
        Ok(Self { provider, presented: CertifiedKey::new(chain, key), cluster, client_ca })
    }

    /// Builds a TLS 1.3 acceptor. Besides the client CAs from the settings, it trusts those that a crypto officer has
    /// `registered` in the HSM at the time of each handshake.
    pub(super) fn acceptor(self, registered: TrustedClients) -> Result<Acceptor, TlsError> {
        let Self { provider, presented, cluster, client_ca } = self;
        let clients =
            Arc::new(ClientVerifier { registered, configured: client_ca, provider: Arc::clone(&provider) });
        let verifier: Arc<dyn ClientCertVerifier> = match cluster.clone() {
            Some(cluster) => Arc::new(ClientsAndMembers { clients: Arc::clone(&clients) as _, cluster }),
            None => Arc::clone(&clients) as _,
        };
        let config = ServerConfig::builder_with_provider(provider).with_protocol_versions(&[&TLS13])?;
        let resolver = Arc::new(SingleCertAndKey::from(presented));
        let mut config = config.with_client_cert_verifier(verifier).with_cert_resolver(resolver);
        // Disable session tickets: in a resumed session, the HSM would present no certificate for the client to check.
        config.send_tls13_tickets = 0;
        Ok(Acceptor { tls: TlsAcceptor::from(Arc::new(config)), clients, cluster })
    }
}

fn load_client_cas(ca: &Path, provider: Arc<CryptoProvider>) -> Result<ClientCas, TlsError> {
    let mut roots = RootCertStore::empty();
    let certificates = pem_file::load_chain(ca)?;
    for certificate in certificates.clone() {
        roots.add(certificate)?;
    }
    let verifier = WebPkiClientVerifier::builder_with_provider(Arc::new(roots), provider).build();
    Ok(ClientCas { certificates, verifier: verifier.map_err(|error| TlsError::ClientCa(error.to_string()))? })
}

/// Returns the chain that the HSM presents: the owner's, or the manufacturer's until the cluster is
/// initialized.
fn chain(directory: &Path, certificates: &Certificates) -> Result<Vec<CertificateDer<'static>>, TlsError> {
    let der = |certificate: &Certificate| CertificateDer::from(certificate.0.clone());
    let Some(owner) = &certificates.owner else {
        return Ok(vec![der(&certificates.cluster_by_hardware), der(&certificates.hardware)]);
    };
    let now = time::OffsetDateTime::now_utc().unix_timestamp();
    let anchor = Anchor::load(&directory.join(CA)).map_err(DirectoryError::from)?;
    anchor.check(&owner.cluster.0, now).map_err(TlsError::NotEndorsed)?;
    // The owner's CA file has any intermediate CAs, and then the root. If there are intermediate CAs, present the whole
    // file too, because a client may have only the root.
    let issuers = if anchor.chain().len() > 1 { anchor.chain() } else { &[] };
    Ok([der(&owner.cluster)].into_iter().chain(issuers.iter().cloned().map(CertificateDer::from)).collect())
}
