//! The record of one token key, and the join of two records.

use std::collections::BTreeSet;
use std::sync::Arc;

use imbl::OrdMap;
use serde::{Deserialize, Serialize};

use crate::hash::sha256_of;
use crate::{Key, key_mark};
use protocol::attribute::Attributes;
use protocol::direction::KeyPast;
use protocol::dots::{Dot, Dots};
use protocol::key_properties::KeyProperties;
use protocol::key_templates::KeyTemplates;
use protocol::migrated::Migrated;
use protocol::right::Right;

/// For the name of each CU who was ever deleted, in lower case, the withdrawal of that user's shares.
pub(super) type DeletedUsers = OrdMap<String, Dots>;

/// A hash of a [`Record`], by which members find the records in which they differ.
pub type RecordHash = [u8; 16];

/// Everything about a token key that can change. The record of a deleted key is its *tombstone*.
///
/// The default is the least record, which changes nothing in a join. A change is thus a record with few fields.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Record {
    /// The insertions of the key. The key exists while one of them is open.
    pub(super) copies: Dots,
    /// The withdrawals of each right that was ever granted or withdrawn, sorted by right. A right is held if it has an
    /// entry, even an empty one, without an open dot.
    pub(super) rights: Vec<(Right, Dots)>,
    /// The label, after its stamp. The greater stamp wins.
    pub(super) label: (u64, String),
    pub(super) id: (u64, String),
    pub(super) one_way: OneWay,
    /// Decides about the rights without an entry, until the key is deleted.
    pub(super) migrated: Migrated,
}

/// The fields of a [`Key`] that only grow, so that no old copy removes a quorum or a template.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct OneWay {
    unmodifiable: bool,
    has_encrypted: bool,
    m_value: u8,
    use_quorum: Option<u8>,
    /// The number of approved changes, and the marks; see [`Key::approved`].
    pub(super) approved: u32,
    templates: Option<Arc<KeyTemplates>>,
}

impl Record {
    /// Returns the change that grants or withdraws each of these rights with its dots.
    pub(crate) fn of_rights(rights: impl IntoIterator<Item = (Right, Dots)>) -> Self {
        let mut rights = Vec::from_iter(rights);
        rights.sort_by(|(one, _), (other, _)| one.cmp(other));
        rights.dedup_by(|(one, _), (other, _)| one == other);
        Self { rights, ..Self::default() }
    }

    /// Returns the change that inserts a key with open dots, or deletes it with closed ones.
    pub(crate) fn of_copies(copies: Dots) -> Self {
        Self { copies, ..Self::default() }
    }

    /// Returns the change that adds the one-way fields of a key.
    pub(crate) fn of_one_way(key: &Key) -> Self {
        let one_way = OneWay {
            unmodifiable: key.properties.unmodifiable,
            has_encrypted: key.has_encrypted,
            m_value: key.m_value,
            use_quorum: key.properties.use_quorum,
            approved: key.approved,
            templates: key.properties.templates.clone(),
        };
        Self { one_way, ..Self::default() }
    }

    /// Returns the record of a key from a release before 2.0.0, which has had this many changes, and was last inserted
    /// at this stamp.
    pub(crate) fn of_migrated(key: &Key, migrated: Migrated, changes: u32, stamp: u64) -> Self {
        Self {
            copies: Dots::open(Dot { stamp, actor: 0 }),
            label: (changes.into(), key.attributes.label.clone()),
            id: (changes.into(), key.attributes.id.clone()),
            migrated,
            ..Self::of_one_way(key)
        }
    }

    /// Makes this the least record that has the changes of both.
    pub fn join(&mut self, other: &Self) {
        self.copies.join(&other.copies);
        self.rights.reserve_exact(other.rights.len().saturating_sub(self.rights.len()));
        for (right, dots) in &other.rights {
            let index = self.position(right).unwrap_or_else(|index| {
                self.rights.insert(index, (right.clone(), Dots::default()));
                index
            });
            if let Some((_, own)) = self.rights.get_mut(index) {
                own.join(dots);
            }
        }
        for (own, theirs) in [(&mut self.label, &other.label), (&mut self.id, &other.id)] {
            if theirs > own {
                own.clone_from(theirs);
            }
        }
        self.one_way.join(&other.one_way);
        self.migrated.join(&other.migrated);
    }

    /// Joins the deletions of users into their shares. An entry that then says nothing more than the deletion is
    /// dropped, so that deleted users leave nothing in the records.
    pub(super) fn join_deleted(&mut self, deleted: &DeletedUsers) {
        let deletion = |right: &Right| deleted.get(right.user()?);
        self.rights.retain_mut(|(right, dots)| {
            let Some(deletion) = deletion(right) else { return true };
            dots.join(deletion);
            dots != deletion
        });
        self.migrated.remove_rights(|right| deletion(right).is_some());
    }

    /// Returns whether the key exists, as opposed to being deleted.
    #[must_use]
    pub fn exists(&self) -> bool {
        self.copies.is_open()
    }

    /// Returns a hash that is equal on all members that have the same record.
    #[must_use]
    pub fn hash(&self) -> RecordHash {
        // Encoding these types cannot fail.
        sha256_of(self).and_then(|hash| hash.first_chunk().copied()).unwrap_or_default()
    }

    pub(crate) fn holds(&self, right: &Right) -> bool {
        match self.dots(right) {
            Some(dots) => !dots.is_open(),
            // After a deletion, a member that was behind must not add an old share to the restored key.
            None => {
                self.migrated.holds(right) == Some(true) && self.copies.open_dots().any(|dot| dot.actor == 0)
            }
        }
    }

    /// Returns the rights that the record knows of, held or not. A right may occur more than once.
    pub(crate) fn known_rights(&self) -> impl Iterator<Item = &Right> {
        self.rights.iter().map(|(right, _)| right).chain(self.migrated.rights())
    }

    /// Returns the names of the users with whom the key is shared, including those whom this HSM lacks.
    pub(crate) fn shares(&self) -> BTreeSet<&str> {
        self.known_rights().filter_map(|right| right.user().filter(|_| self.holds(right))).collect()
    }

    /// Returns the rights that were ever withdrawn, with their dots.
    pub(crate) fn withdrawals(&self) -> impl Iterator<Item = &(Right, Dots)> {
        self.rights.iter().filter(|(_, dots)| !dots.is_empty())
    }

    /// Returns the part of a tombstone that another cluster needs to repeat the deletion, or `None` if the key exists.
    /// The open withdrawals are in that part, so that an old masked object gets no more there than here.
    pub(crate) fn proof_of_deletion(&self) -> Option<Self> {
        let withdrawn = || self.rights.iter().filter(|(_, dots)| dots.is_open()).cloned();
        (!self.exists()).then(|| Self { copies: self.copies.clone(), ..Self::of_rights(withdrawn()) })
    }

    /// Returns the record as a client gets it.
    pub(crate) fn past(&self, properties: KeyProperties) -> KeyPast {
        let mut held = Vec::from_iter(self.known_rights().filter(|right| self.holds(right)).cloned());
        held.sort();
        held.dedup();
        // An empty entry means that the right was granted and never withdrawn. It is left out, because `KeyPast::dots`
        // infers it from `held`. A migrated key keeps it, because `held` also has the rights from before the migration.
        let needs_entry = |(_, dots): &&(Right, Dots)| !dots.is_empty() || !self.migrated.is_empty();
        KeyPast {
            copies: self.copies.clone(),
            held,
            rights: self.rights.iter().filter(needs_entry).cloned().collect(),
            migrated: self.migrated.clone(),
            texts: [self.label.clone(), self.id.clone()],
            properties,
            approved: self.one_way.approved,
            m_value: self.one_way.m_value,
        }
    }

    /// Returns whether a right was missing when the key was migrated, and has not been granted or withdrawn since.
    pub(crate) fn denies_by_migration(&self, right: &Right) -> bool {
        self.dots(right).is_none() && self.migrated.holds(right) == Some(false)
    }

    pub(crate) fn copies(&self) -> &Dots {
        &self.copies
    }

    /// Returns whether the key counts as having encrypted data. Releases before 2.0.0 did not record encryptions, so
    /// each of their keys does, whatever its attributes are by now.
    pub(crate) fn has_encrypted(&self) -> bool {
        self.one_way.has_encrypted || !self.migrated.is_empty()
    }

    /// Returns the greatest stamp in any field.
    pub(crate) fn latest_stamp(&self) -> u64 {
        let of_rights = self.rights.iter().map(|(_, dots)| dots.latest_stamp());
        of_rights.chain([self.copies.latest_stamp(), self.label.0, self.id.0]).max().unwrap_or_default()
    }

    /// Returns whether a client could tell the keys of the two records apart. Equal keys can have unequal dots.
    pub(super) fn shows_same_key_as(&self, other: &Self) -> bool {
        let one_way = |record: &Self| OneWay { has_encrypted: false, ..record.one_way.clone() };
        self.known_rights().chain(other.known_rights()).all(|right| self.holds(right) == other.holds(right))
            && (&self.label.1, &self.id.1) == (&other.label.1, &other.id.1)
            && one_way(self) == one_way(other)
    }

    /// Sets the attributes and the one-way fields of a key to those of the record.
    pub(super) fn show_in(&self, key: &mut Key) {
        key.attributes.set_rights(|right| self.holds(right));
        key.attributes.label.clone_from(&self.label.1);
        key.attributes.id.clone_from(&self.id.1);
        self.one_way.show_in(key);
        key.has_encrypted = self.has_encrypted();
    }

    /// Sets the label and the ID to those of the record, each only if the record's stamp is later than the given one.
    pub(crate) fn show_texts_after(&self, [label, id]: [u64; 2], attributes: &mut Attributes) {
        let texts = [(&self.label, label, &mut attributes.label), (&self.id, id, &mut attributes.id)];
        for ((own_stamp, own), stamp, text) in texts {
            if *own_stamp > stamp {
                text.clone_from(own);
            }
        }
    }

    /// Makes this change set a key's label and ID with these stamps. A stamp is raised only as far as its text needs to
    /// replace that of the record `own`.
    pub(crate) fn with_texts(self, key: &Key, [label, id]: [u64; 2], own: &Self) -> Self {
        let stamped = |text: &String, stamp: u64, (own_stamp, own): &(u64, String)| {
            let least = if text >= own { *own_stamp } else { own_stamp.saturating_add(1) };
            (stamp.max(least), text.clone())
        };
        Self {
            label: stamped(&key.attributes.label, label, &own.label),
            id: stamped(&key.attributes.id, id, &own.id),
            ..self
        }
    }

    /// Adds the record's one-way fields to those of a key.
    pub(crate) fn restrict(&self, key: &mut Key) {
        let mut one_way = Self::of_one_way(key).one_way;
        one_way.join(&self.one_way);
        one_way.show_in(key);
    }

    pub(crate) fn dots(&self, right: &Right) -> Option<&Dots> {
        self.rights.get(self.position(right).ok()?).map(|(_, dots)| dots)
    }

    fn position(&self, right: &Right) -> Result<usize, usize> {
        self.rights.binary_search_by(|(own, _)| own.cmp(right))
    }
}

impl OneWay {
    fn join(&mut self, other: &Self) {
        let Self { unmodifiable, has_encrypted, m_value, use_quorum, approved, templates } = other;
        self.unmodifiable |= unmodifiable;
        self.has_encrypted |= has_encrypted;
        self.m_value = self.m_value.max(*m_value);
        self.use_quorum = self.use_quorum.max(*use_quorum);
        self.approved = key_mark::merged(self.approved, *approved);
        self.templates = self.templates.take().max(templates.clone());
    }

    fn show_in(&self, key: &mut Key) {
        let Self { unmodifiable, has_encrypted, m_value, use_quorum, approved, templates } = self.clone();
        key.properties.unmodifiable = unmodifiable;
        key.has_encrypted = has_encrypted;
        key.m_value = m_value;
        key.properties.use_quorum = use_quorum;
        key.approved = approved;
        key.properties.templates = templates;
    }
}
