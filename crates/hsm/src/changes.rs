//! Lists what has changed between two states of one HSM, as far as a client can tell. The list has no secret.

use std::collections::BTreeSet;

use super::{Hsm, Key, User};
use protocol::key::KeyHandle;
use protocol::user::{UserId, UserType};

/// One change. Changes sort by their gravity, deletions first.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[expect(missing_docs, reason = "the types say it")]
pub struct Change {
    pub action: Action,
    pub subject: Subject,
    /// For a share, the name of the user. For [`Action::Changed`], what has changed. For a key that was created or
    /// deleted, its owner. Otherwise this is empty.
    pub detail: String,
}

/// What has happened to a [`Subject`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[expect(missing_docs, reason = "the names say it")]
pub enum Action {
    Deleted,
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
            changes.extend(of_user(before.users.get(id), self.users.get(id)));
        }
        let handles: BTreeSet<_> =
            self.keys.tokens().chain(before.keys.tokens()).map(|(handle, _)| handle).collect();
        for handle in handles {
            changes.extend(self.changes_of_key(before, *handle));
        }
        let has_other_certificates =
            self.is_behind_in_certificates(before) || before.is_behind_in_certificates(self);
        let settings = [
            (self.m_values != before.m_values, "the M values"),
            (self.mutual_tls != before.mutual_tls, "the settings of mutual TLS"),
            (has_other_certificates, "the stored certificates"),
        ];
        let setting =
            |name| Change { action: Action::Changed, subject: Subject::Setting(name), detail: String::new() };
        changes.extend(names_of_true(settings).map(setting));
        changes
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
                (old.quorum_key != new.quorum_key, "registered key"),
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

/// Names what differs between two states of a key, apart from its shares.
fn aspects_of(old: &Key, new: &Key) -> Option<String> {
    let [old_rights, new_rights] = [old, new].map(|key| BTreeSet::from_iter(key.attributes.rights()));
    let label = (old.attributes.label != new.attributes.label)
        .then(|| format!("label was {:?}", old.attributes.label));
    let lost = old_rights.difference(&new_rights).map(|right| format!("loses {right}"));
    let gained = new_rights.difference(&old_rights).map(|right| format!("gains {right}"));
    let others = [
        (old.attributes.id != new.attributes.id, "ID"),
        ((old.m_value, old.properties.use_quorum) != (new.m_value, new.properties.use_quorum), "quorum"),
        (old.properties.templates != new.properties.templates, "templates"),
        (old.properties.unmodifiable != new.properties.unmodifiable, "becomes unmodifiable"),
        (old.marks() != new.marks(), "never decrypts data again"),
    ];
    listed(label.into_iter().chain(lost).chain(gained).chain(names_of_true(others).map(str::to_owned)))
}

fn names_of_true<const COUNT: usize>(
    named: [(bool, &'static str); COUNT],
) -> impl Iterator<Item = &'static str> {
    named.into_iter().filter_map(|(is_true, name)| is_true.then_some(name))
}

fn listed(parts: impl Iterator<Item = String>) -> Option<String> {
    Some(Vec::from_iter(parts).join(", ")).filter(|text| !text.is_empty())
}
