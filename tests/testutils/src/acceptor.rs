//! The TLS side of a relay that stands in for an HSM.

use std::path::Path;
use std::sync::Arc;

use rustls::ServerConfig;
use rustls::crypto::aws_lc_rs::default_provider;
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use tokio_rustls::TlsAcceptor;
use wire::pem_file::{load_chain, load_key};

/// Returns an acceptor with the certificate and key in an HSM's directory.
pub fn acceptor(dir: &Path) -> TlsAcceptor {
    let chain = load_chain(&dir.join("cluster.crt")).unwrap();
    let key = load_key(&dir.join("cluster.key")).unwrap();
    let provider = Arc::new(default_provider());
    let certified = CertifiedKey::new(chain, provider.key_provider.load_private_key(key).unwrap());
    let config =
        ServerConfig::builder_with_provider(provider).with_protocol_versions(&[&rustls::version::TLS13]);
    let config = config.unwrap().with_no_client_auth();
    TlsAcceptor::from(Arc::new(config.with_cert_resolver(Arc::new(SingleCertAndKey::from(certified)))))
}
