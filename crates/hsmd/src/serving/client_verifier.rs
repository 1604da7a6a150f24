//! Verifies the certificates that clients present in the TLS handshake.

use std::fmt::{self, Debug, Formatter};
use std::sync::Arc;

use rustls::client::danger::HandshakeSignatureValid;
use rustls::crypto::{CryptoProvider, verify_tls12_signature, verify_tls13_signature};
use rustls::pki_types::{CertificateDer, UnixTime};
use rustls::server::WebPkiClientVerifier;
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::{
    CertificateError, DigitallySignedStruct, DistinguishedName, Error, RootCertStore, SignatureScheme,
};

use crate::engine::TrustedClients;
use protocol::certificate::Certificate;
use wire::certificate::{is_trusted_version_1, is_version_1};

/// Accepts certificates issued by the CA in the settings, or by a trust anchor that a crypto officer has registered.
/// Registered anchors can change while the HSM runs, so each handshake reads them again.
pub(super) struct ClientVerifier {
    pub(super) registered: TrustedClients,
    /// The CAs in the settings. If there are any, a client certificate is required.
    pub(super) configured: Option<ClientCas>,
    pub(super) provider: Arc<CryptoProvider>,
}

/// The CAs in the file that the setting `client_ca` names.
pub(super) struct ClientCas {
    pub(super) certificates: Vec<CertificateDer<'static>>,
    pub(super) verifier: Arc<dyn ClientCertVerifier>,
}

impl ClientVerifier {
    fn registered_verifier(&self) -> Result<Arc<dyn ClientCertVerifier>, Error> {
        let mut roots = RootCertStore::empty();
        for anchor in self.registered.now().trust_anchors {
            if let Some(Certificate(ca)) = anchor.chain.into_iter().next() {
                // Skip a CA that rustls cannot parse, so that it does not lock out the clients of other CAs.
                let _ = roots.add(CertificateDer::from(ca));
            }
        }
        let verifier =
            WebPkiClientVerifier::builder_with_provider(Arc::new(roots), Arc::clone(&self.provider));
        verifier.build().map_err(|error| Error::General(error.to_string()))
    }

    /// Returns whether a trusted CA issued the certificate of a client that has completed the handshake.
    pub(super) fn trusts(&self, chain: &[CertificateDer<'_>]) -> bool {
        let Some((end_entity, intermediates)) = chain.split_first() else { return false };
        self.verify(end_entity, intermediates, UnixTime::now()).is_ok()
    }

    fn verify(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        let configured = self.configured.as_ref();
        // webpki rejects X.509 version 1, which `openssl x509 -req` of OpenSSL 3.0 creates, so such a certificate is
        // verified separately.
        if is_version_1(end_entity) {
            let anchors = self.registered.now().trust_anchors;
            let now = i64::try_from(now.as_secs()).unwrap_or(i64::MAX);
            let registered =
                anchors.iter().filter_map(|anchor| anchor.chain.first()).map(|ca| ca.0.as_slice());
            let mut cas =
                configured.iter().flat_map(|cas| &cas.certificates).map(AsRef::as_ref).chain(registered);
            let is_trusted = cas.any(|ca| is_trusted_version_1(ca, end_entity, intermediates, now));
            return is_trusted
                .then(ClientCertVerified::assertion)
                .ok_or(CertificateError::UnknownIssuer.into());
        }
        match configured.map(|cas| cas.verifier.verify_client_cert(end_entity, intermediates, now)) {
            Some(Ok(verified)) => Ok(verified),
            Some(Err(error)) if self.registered.now().trust_anchors.is_empty() => Err(error),
            // No configured CA verifies the certificate, so try the registered CAs.
            Some(Err(_)) | None => {
                self.registered_verifier()?.verify_client_cert(end_entity, intermediates, now)
            }
        }
    }
}

impl Debug for ClientVerifier {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.debug_struct("ClientVerifier").finish_non_exhaustive()
    }
}

impl ClientCertVerifier for ClientVerifier {
    fn offer_client_auth(&self) -> bool {
        self.configured.is_some() || !self.registered.now().trust_anchors.is_empty()
    }

    fn client_auth_mandatory(&self) -> bool {
        self.configured.is_some() || self.registered.now().is_enforced
    }

    /// Returns hints for clients with several certificates. Registered CAs may change at any time, and are
    /// not included.
    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        self.configured.as_ref().map_or(&[], |cas| cas.verifier.root_hint_subjects())
    }

    /// While certificates are optional, a client with an invalid certificate is treated like a client without a
    /// certificate. As soon as any CA is registered, all clients present their configured certificates, and a client
    /// whose CA is not registered must still be able to connect.
    fn verify_client_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        match self.verify(end_entity, intermediates, now) {
            Err(_) if !self.client_auth_mandatory() => Ok(ClientCertVerified::assertion()),
            verified => verified,
        }
    }

    // TLS 1.2 is not offered: this is never called.
    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let algorithms = &self.provider.signature_verification_algorithms;
        verify_tls12_signature(message, certificate, signature, algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let algorithms = &self.provider.signature_verification_algorithms;
        verify_tls13_signature(message, certificate, signature, algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.provider.signature_verification_algorithms.supported_schemes()
    }
}
