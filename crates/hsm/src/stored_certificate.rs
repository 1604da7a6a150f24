//! The rules for certificates that applications store in an HSM, and the replication of those certificates between the
//! HSMs of a cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use imbl::OrdMap;
use serde::{Deserialize, Serialize};

use super::audit::Opcode;
use super::hash::{sha256, sha256_of};
use super::{Accepted, Context, Decide, Event, Hsm, RuleResult};
use protocol::Operation;
use protocol::Refusal;
use protocol::stored_certificate::{
    CertificateId, CertificatePrint, CertificateVersion, CopyCertificate, ListCertificates, MAX_CERTIFICATES,
    MAX_PART, MAX_VALUE, ReadCertificate, RemoveCertificate, RepeatCertificateRemoval, StoreCertificate,
    StoredCertificate,
};

/// The maximum length of a certificate's label, in characters.
const MAX_LABEL_CHARS: usize = 127;

/// The maximum length of a certificate's `CKA_ID`, in bytes.
const MAX_ID_LEN: usize = 128;

/// All stored certificates of an HSM.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct StoredCertificates {
    pub(super) all: OrdMap<CertificateId, Arc<StoredCertificate>>,
    /// How often each certificate was stored. An ID that is here but not in `all` belongs to a removed certificate. A
    /// snapshot stores this map separately.
    #[serde(skip)]
    pub(super) changes: OrdMap<CertificateId, u32>,
}

/// A version of a certificate that another HSM offers.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct OfferedCertificate {
    id: CertificateId,
    changes: u32,
    /// The certificate, or `None` if it was removed.
    certificate: Option<Arc<StoredCertificate>>,
}

impl OfferedCertificate {
    fn version(&self) -> CertificateVersion {
        let stored = |certificate| {
            CertificateVersion::Stored(self.changes, sha256_of(certificate).unwrap_or_default())
        };
        self.certificate.as_ref().map_or(CertificateVersion::Removed, stored)
    }
}

impl Hsm {
    /// Returns the versions of all certificates, including removed ones.
    #[must_use]
    pub fn certificate_versions(&self) -> BTreeMap<CertificateId, CertificateVersion> {
        let ids: BTreeSet<_> = self.certificates.all.keys().chain(self.certificates.changes.keys()).collect();
        ids.into_iter().filter_map(|id| Some((*id, self.offer_certificate(*id)?.version()))).collect()
    }

    pub(super) fn certificate_prints(&self) -> BTreeMap<CertificateId, CertificatePrint> {
        let print = |id, version| match self.certificates.all.get(&id) {
            None => {
                CertificatePrint { version, label: String::new(), key_id: Vec::new(), fingerprint: [0; 4] }
            }
            Some(certificate) => {
                let [a, b, c, d, ..] = sha256(&certificate.value);
                let label = certificate.label.clone();
                let key_id = certificate.id.clone();
                CertificatePrint { version, label, key_id, fingerprint: [a, b, c, d] }
            }
        };
        self.certificate_versions().into_iter().map(|(id, version)| (id, print(id, version))).collect()
    }

    /// Returns whether replication from another member would add, change or remove a certificate of this HSM.
    #[must_use]
    pub fn is_behind_in_certificates(&self, other: &Self) -> bool {
        let own = self.certificate_versions();
        other.certificate_versions().iter().any(|(id, version)| {
            own.get(id) < Some(version) && self.certificates.all.get(id) != other.certificates.all.get(id)
        })
    }

    /// Returns a certificate for replication, or `None` if this HSM never had it.
    #[must_use]
    pub fn offer_certificate(&self, id: CertificateId) -> Option<OfferedCertificate> {
        let certificate = self.certificates.all.get(&id).cloned();
        let changes = self.certificates.changes.get(&id).copied();
        (certificate.is_some() || changes.is_some()).then(|| OfferedCertificate {
            id,
            changes: changes.unwrap_or_default(),
            certificate,
        })
    }

    /// Returns the events that accept another HSM's version of a certificate, if it is greater than this HSM's.
    #[must_use]
    pub fn replicate_certificate(&self, offered: OfferedCertificate, now: u64) -> Vec<Event> {
        let own = self.offer_certificate(offered.id);
        if own.as_ref().is_some_and(|own| own.version() >= offered.version()) {
            return Vec::new();
        }
        let opcode =
            if offered.certificate.is_some() { StoreCertificate::OPCODE } else { RemoveCertificate::OPCODE };
        // A version that differs only in its change count gets no audit record, and neither does the removal of a
        // certificate that this HSM never had.
        let is_changed = own.and_then(|own| own.certificate) != offered.certificate;
        let commands = opcode.filter(|_| is_changed).map(|opcode| (Opcode(opcode), None));
        [Event::CertificateFollowed(offered)]
            .into_iter()
            .chain(self.replication_records(commands.into_iter().collect(), now))
            .collect()
    }
}

impl StoredCertificates {
    pub(super) fn store(&mut self, id: CertificateId, certificate: &StoredCertificate) {
        let changes = self.changes.get(&id).map_or(1, |changes| changes.saturating_add(1));
        self.set_version(&OfferedCertificate {
            id,
            changes,
            certificate: Some(Arc::new(certificate.clone())),
        });
    }

    pub(super) fn remove(&mut self, id: CertificateId) {
        self.set_version(&OfferedCertificate { id, changes: 0, certificate: None });
    }

    pub(super) fn set_version(
        &mut self,
        OfferedCertificate { id, changes, certificate }: &OfferedCertificate,
    ) {
        self.changes.insert(*id, *changes);
        match certificate {
            Some(certificate) => self.all.insert(*id, Arc::clone(certificate)),
            None => self.all.remove(id),
        };
    }

    fn get(&self, id: CertificateId) -> Result<&StoredCertificate, Refusal> {
        self.all.get(&id).map(Arc::as_ref).ok_or(Refusal::InvalidHandle)
    }
}

impl Decide for StoreCertificate {
    fn decide(&self, context: &Context<'_>) -> RuleResult<()> {
        let StoredCertificate {
            label,
            id,
            subject,
            issuer,
            serial_number,
            start_date,
            end_date,
            public_key_info,
            value,
        } = &*self.certificate;

        let parts = [subject, issuer, serial_number, start_date, end_date, public_key_info];
        let is_within_limits =
            label.chars().count() <= MAX_LABEL_CHARS && id.len() <= MAX_ID_LEN && value.len() <= MAX_VALUE;
        if value.is_empty() || !is_within_limits || parts.iter().any(|part| part.len() > MAX_PART) {
            return Err(Refusal::InvalidInput.into());
        }

        let all = &context.hsm.certificates.all;
        let was_removed =
            !all.contains_key(&self.id) && context.hsm.certificates.changes.contains_key(&self.id);
        if was_removed {
            return Err(Refusal::InvalidHandle.into());
        }
        if all.len() >= MAX_CERTIFICATES && !all.contains_key(&self.id) {
            return Err(Refusal::TooManyCertificates.into());
        }

        let certificate = self.certificate.clone();
        Ok(Accepted::with_event(Event::CertificateStored { id: self.id, certificate }))
    }
}

impl Decide for RemoveCertificate {
    fn decide(&self, context: &Context<'_>) -> RuleResult<()> {
        context.hsm.certificates.get(self.id)?;
        Ok(Accepted::with_event(Event::CertificateRemoved(self.id)))
    }
}

impl Decide for CopyCertificate {
    fn decide(&self, context: &Context<'_>) -> RuleResult<()> {
        let Self { id, changes, certificate } = self.clone();
        let offered = OfferedCertificate { id, changes, certificate: Some(Arc::new((*certificate).clone())) };
        StoreCertificate { id, certificate }.decide(context)?;
        // The certificate may have changed here since the client compared it.
        if context.hsm.offer_certificate(id).is_some_and(|own| own.version() >= offered.version()) {
            return Ok(Accepted::read(()));
        }
        Ok(Accepted::with_event(Event::CertificateFollowed(offered)))
    }
}

impl Decide for RepeatCertificateRemoval {
    fn decide(&self, context: &Context<'_>) -> RuleResult<()> {
        context.check_may_repeat_deletions()?;
        // Another member may have got the removal first, and replicated it.
        Ok(Accepted::with_event(Event::CertificateRemoved(self.id)))
    }
}

impl Decide for ListCertificates {
    fn decide(&self, context: &Context<'_>) -> RuleResult<Vec<CertificateId>> {
        Ok(Accepted::read(context.hsm.certificates.all.keys().copied().collect()))
    }
}

impl Decide for ReadCertificate {
    fn decide(&self, context: &Context<'_>) -> RuleResult<Box<StoredCertificate>> {
        Ok(Accepted::read(Box::new(context.hsm.certificates.get(self.id)?.clone())))
    }
}
