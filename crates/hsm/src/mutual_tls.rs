//! The rules for mutual TLS: which CAs may issue client certificates, and whether clients need a certificate. Such a CA
//! is called a *trust anchor*, and commands refer to it by a number, its `reference`.

use serde::{Deserialize, Serialize};
use x509_parser::certificate::X509Certificate;
use x509_parser::prelude::FromDer;
use x509_parser::public_key::PublicKey;

use super::{Accepted, Context, Decide, Event, Hsm, RuleResult};
use protocol::Refusal;
use protocol::certificate::Certificate;
use protocol::mutual_tls::{
    DeregisterTrustAnchor, DescribeMutualTls, MAX_CHAIN, MAX_TRUST_ANCHORS, MutualTls, RegisterTrustAnchor,
    SetMutualTls, TrustAnchor,
};

/// The name of the only crypto officer who may turn the requirement for client certificates on or off. This is an HSM's
/// first officer, who is unlikely to be deleted by mistake.
const FIRST_OFFICER: &str = "admin";

/// A change to an HSM's mutual TLS configuration.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "named after the operations")]
pub enum MutualTlsChange {
    Registered(TrustAnchor),
    Deregistered { reference: u32 },
    Enforced(bool),
}

impl Hsm {
    /// Returns the trust anchors, and whether clients need a certificate.
    #[must_use]
    pub fn mutual_tls(&self) -> &MutualTls {
        &self.mutual_tls
    }

    pub(super) fn change_mutual_tls(&mut self, change: &MutualTlsChange) {
        let MutualTls { trust_anchors, is_enforced, m_value: _ } = &mut self.mutual_tls;
        match change {
            MutualTlsChange::Registered(anchor) => {
                trust_anchors.push(anchor.clone());
                trust_anchors.sort_by_key(|anchor| anchor.reference);
            }
            MutualTlsChange::Deregistered { reference } => {
                trust_anchors.retain(|anchor| anchor.reference != *reference);
            }
            MutualTlsChange::Enforced(new_value) => *is_enforced = *new_value,
        }
    }
}

impl Decide for DescribeMutualTls {
    fn decide(&self, context: &Context<'_>) -> RuleResult<MutualTls> {
        Ok(Accepted::read(context.hsm.mutual_tls.clone()))
    }
}

impl Decide for RegisterTrustAnchor {
    /// Registering the same anchor again succeeds, so that a command that reached only part of the cluster
    /// can be repeated.
    fn decide(&self, context: &Context<'_>) -> RuleResult<()> {
        let anchors = &context.hsm.mutual_tls.trust_anchors;
        if anchors.contains(&self.anchor) {
            return Ok(Accepted::read(()));
        }
        if !is_chain(&self.anchor.chain) {
            return Err(Refusal::TrustAnchorInvalid.into());
        }
        let is_taken = anchors.iter().any(|anchor| anchor.reference == self.anchor.reference);
        if is_taken || anchors.len() >= MAX_TRUST_ANCHORS {
            return Err(Refusal::TooManyTrustAnchors.into());
        }
        Ok(Accepted::with_event(Event::MutualTlsChanged(MutualTlsChange::Registered(self.anchor.clone()))))
    }
}

impl Decide for DeregisterTrustAnchor {
    fn decide(&self, context: &Context<'_>) -> RuleResult<()> {
        let MutualTls { trust_anchors, is_enforced, m_value: _ } = &context.hsm.mutual_tls;
        let reference = self.reference;
        if trust_anchors.iter().all(|anchor| anchor.reference != reference) {
            return Err(Refusal::InvalidHandle.into());
        }
        if *is_enforced && trust_anchors.len() == 1 {
            return Err(Refusal::TrustAnchorNeeded.into());
        }
        Ok(Accepted::with_event(Event::MutualTlsChanged(MutualTlsChange::Deregistered { reference })))
    }
}

impl Decide for SetMutualTls {
    /// The caller also needs a client certificate. The server checks that, because rules cannot see the connection.
    fn decide(&self, context: &Context<'_>) -> RuleResult<()> {
        let (_, caller) = context.user()?;
        if caller.name.folded() != FIRST_OFFICER {
            return Err(Refusal::NotAuthorized.into());
        }
        if self.is_enforced && context.hsm.mutual_tls.trust_anchors.is_empty() {
            return Err(Refusal::TrustAnchorNeeded.into());
        }
        Ok(Accepted::with_event(Event::MutualTlsChanged(MutualTlsChange::Enforced(self.is_enforced))))
    }
}

fn parse(Certificate(der): &Certificate) -> Option<X509Certificate<'_>> {
    let (rest, certificate) = X509Certificate::from_der(der).ok()?;
    rest.is_empty().then_some(certificate)
}

/// Returns whether the certificates are CAs, each followed by its issuer, up to a self-issued certificate.
///
/// Only the names are compared, not the signatures. That is enough, because clients are verified against the first
/// certificate alone.
fn is_chain(chain: &[Certificate]) -> bool {
    let length: usize = chain.iter().map(|Certificate(der)| der.len()).sum();
    let Some(parsed) = chain.iter().map(parse).collect::<Option<Vec<_>>>() else { return false };
    let issuers = parsed.iter().map(|certificate| certificate.issuer().as_raw().to_vec());
    let subject = |certificate: &X509Certificate<'_>| certificate.subject().as_raw().to_vec();
    // Each certificate is issued by the next one, and the last certificate by itself.
    let expected_issuers = parsed.iter().skip(1).chain(parsed.last()).map(subject);
    length <= MAX_CHAIN && !parsed.is_empty() && parsed.iter().all(is_ca) && issuers.eq(expected_issuers)
}

/// Returns whether a certificate is that of a CA, with an RSA or EC key of an allowed size.
fn is_ca(certificate: &X509Certificate<'_>) -> bool {
    let has_allowed_key = match certificate.public_key().parsed() {
        Ok(PublicKey::RSA(key)) => matches!(key.key_size(), 2048 | 3072 | 4096),
        // The parser counts whole bytes, so it reports 528 bits for P-521.
        Ok(PublicKey::EC(key)) => matches!(key.key_size(), 256 | 384 | 521 | 528),
        Ok(_) | Err(_) => false,
    };
    has_allowed_key
        && certificate.basic_constraints().is_ok_and(|found| found.is_some_and(|found| found.value.ca))
}
