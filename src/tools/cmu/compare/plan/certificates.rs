//! Plans the copies and removals of stored certificates.
//!
//! A certificate has the same ID on all HSMs that have got it from one another, and its versions are ordered as in
//! replication. One that was stored separately on each cluster has two IDs, and counts as present by its content.
//!
//! Applications find a certificate by its label, or by its key's ID, and fail if they find two. So a plan leaves no such
//! *rivals* on the destination, unless the source has both.

use std::collections::BTreeMap;

use super::{CertificateChange, Conflict, Deleting, Items, Obstacle, Planner, Rival, SkipReason};
use crate::ui::sanitize::shown;
use protocol::stored_certificate::{CertificateId, CertificatePrint, CertificateVersion, MAX_CERTIFICATES};

use CertificateVersion::{Removed, Stored};

/// The certificates that the destination will have.
type Outcome<'a> = BTreeMap<CertificateId, &'a CertificatePrint>;

impl<'a> Planner<'a> {
    pub(super) fn plan_certificates(&mut self) {
        let source = self.source;
        for (id, original) in &source.certificates {
            match original.content() {
                Some(content) => self.plan_certificate_copy(*id, original, content),
                None => self.plan_certificate_removal(*id),
            }
        }
        // A removal that is taken back can leave a rival for another copy, so this repeats until all changes are safe.
        while let Some((index, reason)) = self.first_unsafe_change() {
            let change = self.draft.certificates.remove(index);
            self.draft.skip(Items::Certificates(vec![change.label]), reason);
        }
        self.name_present_rivals();

        // As with keys, the removals come last, unless the copies need their room.
        let stored = self.destination.certificates.values().filter(|print| print.version != Removed).count();
        let copies = self.draft.certificates.iter().filter(|change| !change.is_removal()).count();
        let needs_room = stored.saturating_add(copies) > MAX_CERTIFICATES;
        self.draft.certificates.sort_by_key(|change| change.is_removal() != needs_room);
    }

    fn plan_certificate_copy(&mut self, id: CertificateId, original: &CertificatePrint, content: &[u8; 32]) {
        let conflict = match self.destination.certificates.get(&id).map(|own| own.version) {
            Some(Stored(_, same)) if same == *content => return,
            None | Some(Removed) if self.destination.has_certificate(content) => return,
            Some(Removed) if self.evidence.are_fellows(self.route.source, self.route.destination) => {
                Conflict::MissedRemoval
            }
            Some(Removed) => Conflict::CertificateRemoved,
            Some(own) if own > original.version => Conflict::NewerCertificate,
            None | Some(Stored(..)) => return self.change_certificate(id, original.version, &original.label),
        };
        self.skip_certificate(&original.label, SkipReason::Conflict(conflict));
    }

    fn plan_certificate_removal(&mut self, id: CertificateId) {
        let Some(own) = self.destination.certificates.get(&id) else { return };
        let Some(content) = own.content() else { return };
        // The source may have stored the same content again, for which the destination's last such certificate stands.
        let has_twin = self.outcome().iter().any(|(other, it)| *other != id && it.content() == Some(content));
        if self.source.has_certificate(content) && !has_twin {
            return;
        }
        match self.wanted.deleting {
            Deleting::Nothing => self.skip_certificate(&own.label, SkipReason::DeletedOnSource),
            Deleting::AsSource if self.needs_approvals() => {
                self.skip_certificate(&own.label, SkipReason::NotDeleted(Obstacle::QuorumForCertificate));
            }
            Deleting::AsSource => self.change_certificate(id, Removed, &own.label),
        }
    }

    /// Returns the position of a drafted copy that would get a rival, or of a removal whose replacement does not arrive.
    fn first_unsafe_change(&self) -> Option<(usize, SkipReason)> {
        let outcome = self.outcome();
        let is_absent = |(id, original): &(&CertificateId, &CertificatePrint)| {
            !outcome.contains_key(id) && outcome.values().all(|it| it.content() != original.content())
        };
        let objection = |change: &CertificateChange| {
            if change.is_removal() {
                let own = self.destination.certificates.get(&change.id)?;
                let mut absent = self.source.certificates.iter().filter(is_absent);
                let is_awaited = absent.any(|(_, original)| original.is_rival_of(own));
                is_awaited.then_some(SkipReason::NotDeleted(Obstacle::AwaitsReplacement))
            } else {
                let rival = self.rival_of(outcome.get(&change.id)?, &outcome)?;
                Some(SkipReason::Conflict(Conflict::Rival(rival)))
            }
        };
        self.draft
            .certificates
            .iter()
            .enumerate()
            .find_map(|(index, change)| Some((index, objection(change)?)))
    }

    /// Names each of the source's certificates that the destination has already, but beside a rival.
    fn name_present_rivals(&mut self) {
        let outcome = self.outcome();
        for certificate in outcome.values() {
            if self.source_has(certificate)
                && let Some(rival) = self.rival_of(certificate, &outcome)
            {
                self.skip_certificate(&certificate.label, SkipReason::BesideRival(rival));
            }
        }
    }

    /// Returns a rival that the source lacks. One that only a person can remove comes first.
    fn rival_of(&self, certificate: &CertificatePrint, outcome: &Outcome<'_>) -> Option<Rival> {
        let is_obsolete = |id| self.source.certificates.get(id).is_some_and(|it| it.version == Removed);
        let rivals = outcome.iter().filter(|(_, it)| it.is_rival_of(certificate) && !self.source_has(it));
        let rivals = rivals.map(|(id, rival)| Rival {
            is_deletable: is_obsolete(id) && !self.needs_approvals(),
            label: shown(&rival.label).into_owned(),
            fingerprint: rival.fingerprint,
        });
        rivals.min_by_key(|rival| rival.is_deletable)
    }

    fn source_has(&self, certificate: &CertificatePrint) -> bool {
        certificate.content().is_some_and(|content| self.source.has_certificate(content))
    }

    /// Returns what the changes that are drafted so far leave on the destination.
    fn outcome(&self) -> Outcome<'a> {
        let Self { source, destination, .. } = *self;
        let mut outcome = Outcome::from_iter(destination.certificates.iter().map(|(id, own)| (*id, own)));
        let changed = self.draft.certificates.iter();
        outcome.extend(changed.filter_map(|change| Some((change.id, source.certificates.get(&change.id)?))));
        outcome.retain(|_, certificate| certificate.version != Removed);
        outcome
    }

    fn change_certificate(&mut self, id: CertificateId, version: CertificateVersion, label: &str) {
        let is_present = self.destination.certificates.contains_key(&id);
        let label = shown(label).into_owned();
        self.draft.certificates.push(CertificateChange { id, version, label, is_present });
    }

    fn skip_certificate(&mut self, label: &str, reason: SkipReason) {
        self.draft.skip(Items::Certificates(vec![shown(label).into_owned()]), reason);
    }
}
