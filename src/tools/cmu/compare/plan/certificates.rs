//! Plans the copies and removals of stored certificates.
//!
//! A certificate has the same ID on all HSMs that have got it from one another, and its versions are ordered as in
//! replication. One that was stored separately on each cluster has two IDs, and counts as present by its content.

use super::{CertificateChange, Conflict, Deleting, Items, Obstacle, Planner, SkipReason};
use crate::ui::sanitize::shown;
use protocol::stored_certificate::{CertificatePrint, CertificateVersion, MAX_CERTIFICATES};

use CertificateVersion::{Removed, Stored};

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
                    let conflict =
                        if is_fellow { Conflict::MissedRemoval } else { Conflict::CertificateRemoved };
                    self.skip_certificate(label, SkipReason::Conflict(conflict));
                    continue;
                }
                (Stored(..), Some(newer)) if newer > version => {
                    self.skip_certificate(label, SkipReason::Conflict(Conflict::NewerCertificate));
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
                    self.skip_certificate(label, SkipReason::NotDeleted(Obstacle::QuorumForCertificate));
                }
                _ => {
                    let label = shown(label).into_owned();
                    self.draft.certificates.push(CertificateChange {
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
        let copies = self.draft.certificates.iter().filter(|change| !change.is_removal()).count();
        let needs_room = stored.saturating_add(copies) > MAX_CERTIFICATES;
        self.draft.certificates.sort_by_key(|change| change.is_removal() != needs_room);
    }

    fn skip_certificate(&mut self, label: &str, reason: SkipReason) {
        self.draft.skip(Items::Certificates(vec![shown(label).into_owned()]), reason);
    }
}
