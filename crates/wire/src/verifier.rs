//! The rustls configurations for connections to an HSM, and the certificate verifiers of both ends.
//!
//! The verifiers of rustls do not suit a cluster: its certificate names no host, and may be X.509 version 1, which
//! rustls cannot parse.

use std::sync::Arc;

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{PostQuantumAndClassical, Resumption, WantsClientCert};
use rustls::crypto::aws_lc_rs::{cipher_suite, kx_group};
use rustls::crypto::{
    CryptoProvider, WebPkiSupportedAlgorithms, aws_lc_rs, verify_tls13_signature_with_raw_key,
};
use rustls::pki_types::{CertificateDer, ServerName, SubjectPublicKeyInfoDer, UnixTime};
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::version::TLS13;
use rustls::{
    CertificateError, ClientConfig, ConfigBuilder, DigitallySignedStruct, DistinguishedName, Error,
    OtherError, SignatureScheme,
};

use super::anchor::Anchor;
use super::certificate::{self, TrustError};
use super::identity::TlsIdentity;

/// The servers that a client accepts.
#[derive(Clone, Debug)]
pub enum Trust {
    /// Accepts a server whose certificate was issued by this CA, which belongs to the cluster's owner.
    Owner(Anchor),
    /// Trusts no server, and therefore connects to any server without checking its certificate. Nothing that the server
    /// sends may be trusted, and no secret may be sent to it.
    Nobody,
}

/// Returns a TLS 1.3 client configuration with our verifier.
///
/// # Errors
///
/// Fails if rustls rejects the client certificate or its key, or if they do not match.
pub fn client_config(trust: Trust, identity: Option<&TlsIdentity>) -> Result<ClientConfig, IdentityError> {
    let config = config_builder(trust)?;
    Ok(finish_config(match identity {
        Some(identity) => {
            config.with_client_cert_resolver(Arc::new(SingleCertAndKey::from(certified_key(identity)?)))
        }
        None => config.with_no_client_auth(),
    }))
}

/// Like [`client_config`], for an HSM that connects to another member of its cluster. If the peer requires a client
/// certificate, the HSM presents `cluster`, the cluster's own certificate, which need not be X.509 version 3.
///
/// # Errors
///
/// Fails if rustls does not support TLS 1.3.
pub fn member_config(anchor: Anchor, cluster: CertifiedKey) -> Result<ClientConfig, Error> {
    let resolver = Arc::new(SingleCertAndKey::from(cluster));
    Ok(finish_config(config_builder(Trust::Owner(anchor))?.with_client_cert_resolver(resolver)))
}

/// Pairs a client certificate with its key, after checking that they match. rustls's own check cannot parse a version 1
/// certificate.
fn certified_key(TlsIdentity { chain, key }: &TlsIdentity) -> Result<CertifiedKey, IdentityError> {
    let signer = aws_lc_rs::sign::any_supported_type(key)?;
    let leaf = chain.first().ok_or(Error::NoCertificatesPresented)?;
    certificate::parse(leaf).map_err(|_| Error::from(CertificateError::BadEncoding))?;
    if certificate::matches_private_key(leaf, key) {
        Ok(CertifiedKey::new(chain.clone(), signer))
    } else {
        Err(IdentityError::OtherKey)
    }
}

/// Returns the TLS algorithms of clients and HSMs, in order of preference. They are listed here because they
/// determine the cost of a connection, and the defaults of rustls change between its releases.
#[must_use]
pub fn crypto_provider() -> Arc<CryptoProvider> {
    Arc::new(CryptoProvider {
        cipher_suites: vec![
            cipher_suite::TLS13_AES_256_GCM_SHA384,
            cipher_suite::TLS13_AES_128_GCM_SHA256,
            cipher_suite::TLS13_CHACHA20_POLY1305_SHA256,
        ],
        kx_groups: vec![kx_group::X25519MLKEM768, kx_group::SECP384R1, kx_group::X25519, kx_group::SECP256R1],
        ..aws_lc_rs::default_provider()
    })
}

fn config_builder(trust: Trust) -> Result<ConfigBuilder<ClientConfig, WantsClientCert>, Error> {
    let provider = crypto_provider();
    let verifier = Arc::new(Verifier { trust, provider: Arc::clone(&provider) });
    let config = ClientConfig::builder_with_provider(provider).with_protocol_versions(&[&TLS13])?;
    Ok(config.dangerous().with_custom_certificate_verifier(verifier))
}

fn finish_config(mut config: ClientConfig) -> ClientConfig {
    // A resumed handshake sends no certificate, so the verifier would not run: an expired certificate or a
    // changed customerCA.crt would go unnoticed.
    config.resumption = Resumption::disabled();
    // Connections give rustls only a placeholder as the server name, because a cluster's certificate names no host.
    config.enable_sni = false;
    config.kx_selector = &PostQuantumAndClassical;
    config
}

/// An error in a client certificate or its key.
#[derive(Debug, thiserror::Error)]
#[expect(missing_docs, reason = "the error messages describe the variants")]
pub enum IdentityError {
    #[error("the private key is not the certificate's")]
    OtherKey,
    /// The key type is unknown, or the certificate is missing or cannot be parsed.
    #[error("no usable client certificate and key ({0})")]
    Unsupported(#[from] Error),
}

/// Checks a client certificate before it is written to a configuration file.
///
/// # Errors
///
/// Fails if the certificate and its key cannot be used for connections.
pub fn check(identity: &TlsIdentity) -> Result<(), IdentityError> {
    client_config(Trust::Nobody, Some(identity)).map(|_| ())
}

/// Extracts our verifier's error from a rustls error, if the error is about the certificate.
pub(super) fn trust_error(error: &Error) -> Option<TrustError> {
    let Error::InvalidCertificate(error) = error else { return None };
    match error {
        CertificateError::Other(OtherError(other)) => other.downcast_ref::<TrustError>().cloned(),
        _ => Some(TrustError::Malformed),
    }
}

/// A client's verifier for the certificate and the handshake of an HSM.
#[derive(Debug)]
struct Verifier {
    trust: Trust,
    provider: Arc<CryptoProvider>,
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        _server_name: &ServerName<'_>,
        _ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        if let Trust::Owner(anchor) = &self.trust {
            let now = i64::try_from(now.as_secs()).unwrap_or(i64::MAX);
            anchor.check_through(end_entity, intermediates, now).map_err(invalid)?;
        }
        Ok(ServerCertVerified::assertion())
    }

    // TLS 1.2 is not offered: this is never called.
    fn verify_tls12_signature(
        &self,
        _message: &[u8],
        _certificate: &CertificateDer<'_>,
        _signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Err(invalid(TrustError::KeyNotProved))
    }

    // The certificate alone proves nothing, as anyone can send a copy. This signature over the handshake
    // proves that the server holds the key. rustls's own function cannot parse a version 1 certificate, so
    // the public key is extracted here.
    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        if !self.supported_verify_schemes().contains(&signature.scheme) {
            return Err(invalid(TrustError::KeyNotProved));
        }
        let algorithms = &self.provider.signature_verification_algorithms;
        verify_handshake_signature(message, certificate, signature, algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.provider.signature_verification_algorithms.supported_schemes()
    }
}

/// Verifies a TLS 1.3 handshake signature with the public key of a certificate, which may be X.509 version 1.
fn verify_handshake_signature(
    message: &[u8],
    certificate: &CertificateDer<'_>,
    signature: &DigitallySignedStruct,
    algorithms: &WebPkiSupportedAlgorithms,
) -> Result<HandshakeSignatureValid, Error> {
    let certificate = certificate::parse(certificate).map_err(invalid)?;
    let key = SubjectPublicKeyInfoDer::from(certificate.public_key().raw);
    verify_tls13_signature_with_raw_key(message, &key, signature, algorithms)
        .map_err(|_| invalid(TrustError::KeyNotProved))
}

/// The client verifier of an HSM that requires client certificates. It also accepts the other HSMs of the
/// cluster, which present the cluster's certificate.
#[derive(Debug)]
pub struct ClientsAndMembers {
    /// The verifier for ordinary clients.
    pub clients: Arc<dyn ClientCertVerifier>,
    /// The cluster's certificate. The handshake proves possession of its key.
    pub cluster: CertificateDer<'static>,
}

impl ClientCertVerifier for ClientsAndMembers {
    fn offer_client_auth(&self) -> bool {
        self.clients.offer_client_auth()
    }

    fn client_auth_mandatory(&self) -> bool {
        self.clients.client_auth_mandatory()
    }

    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        self.clients.root_hint_subjects()
    }

    fn verify_client_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        if *end_entity == self.cluster {
            return Ok(ClientCertVerified::assertion());
        }
        self.clients.verify_client_cert(end_entity, intermediates, now)
    }

    // TLS 1.2 is not offered: this is never called.
    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.clients.verify_tls12_signature(message, certificate, signature)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        // `self.clients` may be unable to parse these certificates, because rustls requires X.509 version 3.
        if *certificate == self.cluster || certificate::is_version_1(certificate) {
            let algorithms = aws_lc_rs::default_provider().signature_verification_algorithms;
            return verify_handshake_signature(message, certificate, signature, &algorithms);
        }
        self.clients.verify_tls13_signature(message, certificate, signature)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.clients.supported_verify_schemes()
    }
}

/// Wraps our verifier's error in a rustls error. `trust_error` extracts it again.
fn invalid(reason: TrustError) -> Error {
    Error::InvalidCertificate(CertificateError::Other(OtherError(Arc::new(reason))))
}
