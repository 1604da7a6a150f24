//! Plans the copies and removals of stored certificates.
//!
//! A certificate has the same ID on all HSMs that have got it from one another, and its versions are ordered as in
//! replication. One that was stored separately on each cluster has two IDs, and counts as present by its content.

use super::{Deleting, Items, Planner, SkipReason, Skipped};
use crate::ui::sanitize::shown;
use protocol::stored_certificate::{CertificateId, CertificatePrint, CertificateVersion, MAX_CERTIFICATES};

use CertificateVersion::{Removed, Stored};

/// A certificate to copy to the destination, or to remove there.
pub(in crate::tools::cmu) struct CertificateChange {
    pub(in crate::tools::cmu) id: CertificateId,
    /// The source's version.
    pub(in crate::tools::cmu) version: CertificateVersion,
    pub(in crate::tools::cmu) label: String,
    /// Whether the destination has a version of this certificate.
    pub(in crate::tools::cmu) is_present: bool,
}

impl CertificateChange {
    pub(in crate::tools::cmu) fn is_removal(&self) -> bool {
        self.version == Removed
    }
}

impl Planner<'_> {
    pub(super) fn plan_certificates(&mut self) {
        let [originals, present] = [&self.source.certificates, &self.destination.certificates];
        for (id, CertificatePrint { version, label }) in originals {
            let own = present.get(id);
            let label = match (version, own.map(|own| &own.version)) {
                (Stored(_, content), Some(Stored(_, same))) if content == same => continue,
                (Stored(_, content), None | Some(Removed)) if self.destination.has_certificate(content) => {
                    continue;
                }
                (Stored(..), Some(Removed)) => {
                    let is_fellow = self.evidence.are_fellows(self.route.source, self.route.destination);
                    let reason = if is_fellow { MISSED_REMOVAL } else { STORE_AGAIN };
                    self.skip_certificate(label, SkipReason::Conflict(reason.to_owned()));
                    continue;
                }
                (Stored(..), Some(newer)) if newer > version => {
                    self.skip_certificate(label, SkipReason::Conflict(COPY_BACK.to_owned()));
                    continue;
                }
                (Stored(..), _) => label,
                // The source may have stored the same content again, for which the destination's certificate stands.
                (Removed, Some(Stored(_, content))) if !self.source.has_certificate(content) => {
                    own.map_or(label, |own| &own.label)
                }
                (Removed, _) => continue,
            };
            match (version, self.wanted.deleting) {
                (Removed, Deleting::Nothing) => self.skip_certificate(label, SkipReason::DeletedOnSource),
                (Removed, Deleting::AsSource) if self.needs_approvals() => {
                    self.skip_certificate(label, SkipReason::NotDeleted(HAS_QUORUM.to_owned()));
                }
                _ => {
                    let label = shown(label).into_owned();
                    self.plan.certificates.push(CertificateChange {
                        id: *id,
                        version: *version,
                        label,
                        is_present: own.is_some(),
                    });
                }
            }
        }

        // As with keys, the removals come last, unless the copies need their room.
        let stored = present.values().filter(|print| print.version != Removed).count();
        let copies = self.plan.certificates.iter().filter(|change| !change.is_removal()).count();
        let needs_room = stored.saturating_add(copies) > MAX_CERTIFICATES;
        self.plan.certificates.sort_by_key(|change| change.is_removal() != needs_room);
    }

    fn skip_certificate(&mut self, label: &str, reason: SkipReason) {
        let items = Items::Certificates(vec![shown(label).into_owned()]);
        self.plan.skipped.push(Skipped { items, reason });
    }
}

const STORE_AGAIN: &str =
    "removed on the destination; to give it back, destroy it on the source, and store it again";
const MISSED_REMOVAL: &str = "the source has missed its removal, which it will get by replication";
const COPY_BACK: &str = "the destination has a newer version; run syncHSM in the other direction";
const HAS_QUORUM: &str =
    "the destination has a quorum for user management: a CU can destroy it, through PKCS #11";
