//! The HSM's certificates, and the restrictions on an HSM that has no owner yet. A cluster gets its owner when it is
//! *initialized* with a certificate that the owner's CA has signed.

use super::{Accepted, Context, Decide, RuleResult};
use protocol::certificate::{Certificate, CertificateKind, GetCertificate};
use protocol::{Access, Refusal, Request};

/// The certificates of one HSM. They are not part of the HSM's state, and no event changes them. Each decision gets
/// them in its `Env`.
#[derive(Clone)]
pub struct Certificates {
    /// The manufacturer's CA certificate.
    pub manufacturer_root: Certificate,
    /// This HSM's hardware certificate, issued by the manufacturer's CA.
    pub hardware: Certificate,
    /// The cluster's certificate, issued with the key of the hardware certificate.
    pub cluster_by_hardware: Certificate,
    /// The owner's certificates, or `None` until the cluster is initialized.
    pub owner: Option<OwnerCertificates>,
}

/// The certificates that the cluster's owner signed.
#[derive(Clone, PartialEq, Eq)]
pub struct OwnerCertificates {
    /// The owner's CA certificate, `customerCA.crt`.
    pub root: Certificate,
    /// The cluster's certificate, issued by the owner's CA.
    pub cluster: Certificate,
}

impl Certificates {
    fn of(&self, kind: CertificateKind) -> Option<&Certificate> {
        match kind {
            CertificateKind::ManufacturerRoot => Some(&self.manufacturer_root),
            CertificateKind::ManufacturerHardware => Some(&self.hardware),
            CertificateKind::CustomerRoot => self.owner.as_ref().map(|owner| &owner.root),
            CertificateKind::ClusterByCustomer => self.owner.as_ref().map(|owner| &owner.cluster),
            CertificateKind::ClusterByHardware => Some(&self.cluster_by_hardware),
        }
    }
}

impl Context<'_> {
    /// Until the cluster is initialized, rejects all requests except the public ones, which anyone may send.
    pub(super) fn check_initialized(&self, request: &Request) -> Result<(), Refusal> {
        match (request.access(), &self.env.certificates.owner) {
            (Access::Public, _) | (_, Some(_)) => Ok(()),
            (_, None) => Err(Refusal::NotInitialized),
        }
    }
}

impl Decide for GetCertificate {
    fn decide(&self, context: &Context<'_>) -> RuleResult<Certificate> {
        let certificate = context.env.certificates.of(self.kind).ok_or(Refusal::NotInitialized)?;
        Ok(Accepted::read(certificate.clone()))
    }
}
