//! Lists what has changed between two states of one HSM, as far as a client can tell. The list has no secret.

use std::collections::BTreeSet;

use super::{Hsm, Key, User};
use protocol::key::KeyHandle;
use protocol::quorum::Service;
use protocol::stored_certificate::{CertificateId, StoredCertificate};
use protocol::user::{UserId, UserType};

/// One change. Changes sort by their gravity, deletions first.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[expect(missing_docs, reason = "the types say it")]
pub struct Change {
    pub action: Action,
    pub subject: Subject,
    /// For a share, the name of the user. For a change, what has changed. For a key that was created or
    /// deleted, its owner. Otherwise this is empty.
    pub detail: String,
}

/// What has happened to a [`Subject`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[expect(missing_docs, reason = "the names say it")]
pub enum Action {
    Deleted,
    /// A change that no command can undo.
    ChangedForGood,
    Unshared,
    Created,
    Shared,
    Changed,
}

/// What has changed.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Subject {
    /// A user, by name and type.
    User(String, UserType),
    /// A token key, with its label. That is the later label, unless the key was deleted.
    Key(KeyHandle, String),
    /// A stored certificate, with its label and its `CKA_ID`. Only the last field is unique.
    Certificate(String, Vec<u8>, CertificateId),
    /// A trust anchor of mutual TLS, by its reference.
    TrustAnchor(u32),
    /// Anything else, such as `the M values`.
    Setting(&'static str),
}

impl Hsm {
    /// Returns how this HSM differs from its earlier state.
    #[must_use]
    pub fn changes_since(&self, before: &Self) -> BTreeSet<Change> {
        let mut changes = BTreeSet::new();
        let ids: BTreeSet<_> = self.users.keys().chain(before.users.keys()).collect();
        for id in ids {
            let old = before.users.get(id);
            let new = self.users.get(id);
            changes.extend(of_user(old, new));
            changes.extend(old.zip(new).and_then(|(old, new)| lost_second_factor(old, new)));
        }
        // A key can also lose a user whom this HSM lacks, which only the key's record shows.
        let is_changed = |handle: &KeyHandle| {
            self.keys.token(*handle) != before.keys.token(*handle)
                || self.records.of(*handle) != before.records.of(*handle)
        };
        let handles: BTreeSet<_> =
            self.keys.tokens().chain(before.keys.tokens()).map(|(handle, _)| *handle).collect();
        for handle in handles.into_iter().filter(is_changed) {
            changes.extend(self.changes_of_key(before, handle));
        }
        let ids: BTreeSet<_> = self.certificates.all.keys().chain(before.certificates.all.keys()).collect();
        for id in ids {
            let [old, new] = [before, self].map(|hsm| hsm.certificates.all.get(id).map(AsRef::as_ref));
            changes.extend(of_certificate(*id, old, new));
        }
        changes.extend(self.changes_of_mutual_tls(before));
        changes.extend(self.changes_of_m_values(before));
        changes
    }

    fn changes_of_mutual_tls(&self, before: &Self) -> Vec<Change> {
        let mut changes = Vec::new();
        for (action, hsm, other) in [(Action::Deleted, before, self), (Action::Created, self, before)] {
            let anchors = hsm.mutual_tls.trust_anchors.iter();
            for anchor in anchors.filter(|anchor| !other.mutual_tls.trust_anchors.contains(anchor)) {
                changes.push(Change {
                    action,
                    subject: Subject::TrustAnchor(anchor.reference),
                    detail: String::new(),
                });
            }
        }
        if self.mutual_tls.is_enforced != before.mutual_tls.is_enforced {
            changes.push(Change {
                action: Action::Changed,
                subject: Subject::Setting("the settings of mutual TLS"),
                detail: if self.mutual_tls.is_enforced { "enforced" } else { "no longer enforced" }
                    .to_owned(),
            });
        }
        changes
    }

    fn changes_of_m_values(&self, before: &Self) -> impl Iterator<Item = Change> {
        Service::ALL.into_iter().chain([Service::Cluster]).filter_map(move |service| {
            let [old, new] = [before, self].map(|hsm| hsm.m_value(service).max(1));
            let (action, note) = match old {
                _ if old == new => return None,
                1 => (Action::ChangedForGood, "; a quorum cannot be turned off"),
                _ => (Action::Changed, ""),
            };
            let detail = format!("{} from {old} to {new}{note}", service.name());
            Some(Change { action, subject: Subject::Setting("the M values"), detail })
        })
    }

    fn changes_of_key(&self, before: &Self, handle: KeyHandle) -> Vec<Change> {
        let change = |action, key: &Key, detail| Change {
            action,
            subject: Subject::Key(handle, key.attributes.label.clone()),
            detail,
        };
        let old = before.keys.token(handle).ok();
        let new = self.keys.token(handle).ok();
        let kept = old.zip(new).filter(|(old, new)| old.has_value_of(new) && old.owner == new.owner);

        let mut changes = Vec::new();
        if let Some((old, new)) = kept {
            changes.extend(aspects_of(old, new).map(|aspects| change(Action::Changed, new, aspects)));
        } else {
            changes.extend(old.map(|old| change(Action::Deleted, old, before.name_of(old.owner))));
            changes.extend(new.map(|new| change(Action::Created, new, self.name_of(new.owner))));
        }
        if let Some(new) = new {
            let old = kept.map(|(old, _)| &**old);
            let lost = self.lost_quorum(handle, new, old.map(|old| (before, old)));
            let details = lost.into_iter().chain(permanent_aspects_of(old, new).map(str::to_owned));
            changes.extend(details.map(|detail| change(Action::ChangedForGood, new, detail)));
        }
        // The users of a deleted key lose it too, which the operator may not expect.
        for (action, hsm, key, other) in [
            (Action::Unshared, before, old, kept.map(|(_, new)| new)),
            (Action::Shared, self, new, kept.map(|(old, _)| old)),
        ] {
            let Some(key) = key else { continue };
            let users =
                key.shared_with.iter().filter(|id| other.is_none_or(|it| !it.shared_with.contains(id)));
            let labelled = kept.map_or(key, |(_, new)| new);
            changes.extend(users.map(|id| change(action, labelled, hsm.name_of(*id))));
        }
        changes
    }

    /// Says what a key has too few users to approve, unless it had too few in its `earlier` state as well.
    fn lost_quorum(&self, handle: KeyHandle, key: &Key, earlier: Option<(&Self, &Key)>) -> Option<String> {
        let lacks_users = |hsm: &Self, key, service| {
            hsm.required_m(service, handle).is_some_and(|m| hsm.user_count(handle, key) < m.into())
        };
        let is_lost = |service| {
            lacks_users(self, key, service)
                && !earlier.is_some_and(|(hsm, old)| lacks_users(hsm, old, service))
        };
        let effect = match (is_lost(Service::UseKey), is_lost(Service::ManageKey)) {
            (true, _) => "becomes unusable",
            (false, true) => "can never be shared, changed or wrapped again",
            (false, false) => return None,
        };
        Some(format!("{effect}, because too few users remain for its quorum"))
    }

    pub(crate) fn name_of(&self, id: UserId) -> String {
        self.users.get(&id).map_or_else(|| id.to_string(), |user| user.name.as_str().to_owned())
    }
}

/// Returns the change of the user with one ID. An HSM never gives an ID to a second user.
fn of_user(old: Option<&User>, new: Option<&User>) -> Option<Change> {
    let (action, user, detail) = match (old, new) {
        (Some(old), Some(new)) => {
            let aspects = [
                (old.user_type != new.user_type, "type"),
                (old.password != new.password, "password"),
                (
                    old.quorum_key != new.quorum_key && lost_second_factor(old, new).is_none(),
                    "registered key",
                ),
                (!old.is_locked_out() && new.is_locked_out(), "locked out"),
                (old.is_locked_out() && !new.is_locked_out(), "unlocked"),
            ];
            (Action::Changed, new, listed(names_of_true(aspects).map(str::to_owned))?)
        }
        (Some(old), None) => (Action::Deleted, old, String::new()),
        (None, new) => (Action::Created, new?, String::new()),
    };
    Some(Change { action, subject: Subject::User(user.name.as_str().to_owned(), user.user_type), detail })
}

/// Returns the change of a user who has had a second factor, and has no key any more. Only whoever holds the key could
/// register it again.
fn lost_second_factor(old: &User, new: &User) -> Option<Change> {
    (old.has_second_factor() && new.quorum_key.is_none()).then(|| Change {
        action: Action::ChangedForGood,
        subject: Subject::User(new.name.as_str().to_owned(), new.user_type),
        detail: "loses the second factor, and the key for approvals".to_owned(),
    })
}

fn of_certificate(
    id: CertificateId,
    old: Option<&StoredCertificate>,
    new: Option<&StoredCertificate>,
) -> Option<Change> {
    let (action, certificate) = match (old, new) {
        _ if old == new => return None,
        (Some(_), Some(new)) => (Action::Changed, new),
        (Some(old), None) => (Action::Deleted, old),
        (None, new) => (Action::Created, new?),
    };
    let subject = Subject::Certificate(certificate.label.clone(), certificate.id.clone(), id);
    Some(Change { action, subject, detail: String::new() })
}

/// Names what has happened to a key for good. `old` is `None` for a new key.
fn permanent_aspects_of(old: Option<&Key>, new: &Key) -> impl Iterator<Item = &'static str> {
    let is_first_trust = new.shows_trust() && !old.is_some_and(Key::shows_trust);
    let is_marked = is_first_trust || old.is_some_and(|old| old.marks() != new.marks());
    let becomes_trusted = is_first_trust && new.attributes.trusted;
    names_of_true([
        (becomes_trusted, "becomes trusted, and never decrypts data again, even if the trust is withdrawn"),
        (is_marked && !becomes_trusted, "never decrypts data again"),
        (
            old.is_some_and(|old| old.properties.unmodifiable != new.properties.unmodifiable),
            "becomes unmodifiable",
        ),
    ])
}

/// Names what else differs between two states of a key, apart from its shares.
fn aspects_of(old: &Key, new: &Key) -> Option<String> {
    let [old_rights, new_rights] = [old, new].map(|key| BTreeSet::from_iter(key.attributes.rights()));
    let label = (old.attributes.label != new.attributes.label)
        .then(|| format!("label was {:?}", old.attributes.label));
    let lost = old_rights.difference(&new_rights).map(|right| format!("loses {right}"));
    let gained = new_rights.difference(&old_rights).map(|right| format!("gains {right}"));
    let others = [
        (old.attributes.id != new.attributes.id, "ID"),
        (old.properties.templates != new.properties.templates, "templates"),
    ];
    let m_values = |key: &Key| [key.properties.use_quorum.unwrap_or(key.m_value).max(1), key.m_value.max(1)];
    let quorums =
        [Service::UseKey, Service::ManageKey].into_iter().zip(m_values(old).into_iter().zip(m_values(new)));
    let quorums = quorums
        .filter(|(_, (old, new))| old != new)
        .map(|(service, (old, new))| format!("M value of {} from {old} to {new}", service.name()));
    listed(
        label
            .into_iter()
            .chain(lost)
            .chain(gained)
            .chain(quorums)
            .chain(names_of_true(others).map(str::to_owned)),
    )
}

fn names_of_true<const COUNT: usize>(
    named: [(bool, &'static str); COUNT],
) -> impl Iterator<Item = &'static str> {
    named.into_iter().filter_map(|(is_true, name)| is_true.then_some(name))
}

fn listed(parts: impl Iterator<Item = String>) -> Option<String> {
    Some(Vec::from_iter(parts).join(", ")).filter(|text| !text.is_empty())
}
