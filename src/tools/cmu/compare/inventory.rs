//! The users and keys of one server, in a form that can be compared with another server's.
//!
//! Values such as passwords are represented by fingerprints, which are keyed hashes. Users are identified by name,
//! because their IDs may differ between servers.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::fmt;

use serde_json::{Value, json};

use crate::ui::sanitize::shown;
use protocol::compare::{KeyFingerprint, KeyFingerprints, UserDetails, UserFingerprint, UserFingerprints};
use protocol::direction::Account;
use protocol::key::KeyHandle;
use protocol::right::Right;
use protocol::stored_certificate::{CertificateId, CertificatePrint};
use protocol::user::{UserId, UserType};

/// A user's type and case-folded name.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Name {
    pub(in crate::tools::cmu) user_type: UserType,
    folded: String,
}

impl Name {
    /// Returns the name of a user of this type.
    #[must_use]
    pub fn new(user_type: UserType, name: &str) -> Self {
        Self { user_type, folded: name.to_ascii_lowercase() }
    }

    /// Returns the name without the type, as a word for a message or a command line: `alice` for `alice(CU)`.
    pub(in crate::tools::cmu) fn word(&self) -> String {
        shown(&self.folded).into_owned()
    }

    pub(in crate::tools::cmu) fn account(&self) -> Account {
        Account::new(self.user_type, &self.folded)
    }

    /// Returns the right that a key has if it is shared with this user.
    pub(in crate::tools::cmu) fn share(&self) -> Right {
        Right::Share(self.folded.clone())
    }

    /// Returns the user as JSON.
    pub(super) fn value(&self) -> Value {
        json!({ "type": self.user_type.to_string(), "name": self.word() })
    }

    /// Returns a JSON row that says why the user was not copied.
    pub(in crate::tools::cmu) fn row(&self, reason: &str) -> Value {
        json!({ "user": self.value(), "text": reason })
    }

    /// Returns whether both users have the same name, regardless of type.
    pub(super) fn has_same_name(&self, other: &Self) -> bool {
        self.folded == other.folded
    }
}

/// Formats the user as `alice(CU)`.
impl fmt::Display for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}({})", shown(&self.folded), self.user_type)
    }
}

/// Keys in handle order. They stay in the pages that the server sent, which avoids copying them into one list.
#[derive(Default)]
pub(in crate::tools::cmu) struct KeyPages(pub(super) Vec<Vec<KeyFingerprint>>);

impl KeyPages {
    pub(in crate::tools::cmu) fn iter(&self) -> impl Iterator<Item = &KeyFingerprint> {
        self.0.iter().flatten()
    }

    pub(in crate::tools::cmu) fn get(&self, handle: KeyHandle) -> Option<&KeyFingerprint> {
        self.0.iter().find_map(|page| page.get(page.binary_search_by_key(&handle, |key| key.handle).ok()?))
    }

    pub(in crate::tools::cmu) fn len(&self) -> usize {
        self.0.iter().map(Vec::len).sum()
    }
}

/// The users and keys of a server.
pub struct Inventory {
    /// The server's number.
    pub(in crate::tools::cmu) number: usize,
    /// The ID that a cluster shares with its clones. Fingerprints can be compared only within such a clone family.
    pub(in crate::tools::cmu) family: [u8; 16],
    /// All users except the built-in appliance user (AU), which is specific to each HSM.
    pub(in crate::tools::cmu) users: BTreeMap<Name, UserFingerprint>,
    pub(in crate::tools::cmu) keys: KeyPages,
    /// The stored certificates, including the removed ones.
    pub(super) certificates: BTreeMap<CertificateId, CertificatePrint>,
    /// The handles under which another HSM of this cluster has a different key.
    pub(super) unordered: BTreeSet<KeyHandle>,
    /// The name of each user, including the AU. Keys refer to their users by ID, so each key needs several lookups.
    names: HashMap<UserId, Name>,
}

impl Inventory {
    /// Returns the users and certificates of a server, without keys.
    #[must_use]
    pub fn new(number: usize, UserFingerprints { family, users, certificates }: UserFingerprints) -> Self {
        let name = |user: &UserFingerprint| Name::new(user.user_type, &user.name);
        let names = users.iter().map(|user| (user.id, name(user))).collect();
        let users = users.into_iter().filter(|user| user.user_type != UserType::Au);
        let users = users.map(|user| (name(&user), user)).collect();
        Self {
            number,
            family,
            users,
            keys: KeyPages::default(),
            certificates,
            unordered: BTreeSet::new(),
            names,
        }
    }

    /// Adds the keys, as the server has sent them.
    pub fn add_keys(&mut self, pages: Vec<KeyFingerprints>) {
        for page in pages {
            self.unordered.extend(page.unordered);
            self.keys.0.push(page.keys);
        }
    }

    /// Returns whether users can be compared. The HSM reveals more than their names only to a CO.
    pub(in crate::tools::cmu) fn shows_users(&self) -> bool {
        self.users.values().all(|user| user.details.is_some())
    }

    /// Returns a user's name, or `None` if the user was created after the list was fetched.
    pub(in crate::tools::cmu) fn name(&self, id: UserId) -> Option<&Name> {
        self.names.get(&id)
    }

    /// Returns what can be compared of a user, or `None` if there is no such user or the caller is not a CO.
    pub(in crate::tools::cmu) fn details(&self, name: &Name) -> Option<&UserDetails> {
        self.users.get(name)?.details.as_ref()
    }

    pub(in crate::tools::cmu) fn is_co_with_second_factor(&self, name: &Name) -> bool {
        name.user_type == UserType::Co && self.details(name).is_some_and(|details| details.second_factor)
    }

    /// Returns whether a certificate has content with this hash, under whichever ID.
    pub(super) fn has_certificate(&self, hash: &[u8; 32]) -> bool {
        self.certificates.values().any(|certificate| certificate.content() == Some(hash))
    }

    /// Returns whether every user has the same ID on both servers.
    pub(super) fn has_same_user_ids(&self, other: &Self) -> bool {
        self.names == other.names
    }

    /// Returns the number of users, including the AU.
    pub(super) fn user_count(&self) -> usize {
        self.names.len()
    }

    pub(in crate::tools::cmu) fn owner(&self, key: &KeyFingerprint) -> Option<&Name> {
        self.name(key.owner)
    }

    /// Returns the users that a key is shared with, sorted by name.
    pub(in crate::tools::cmu) fn shared_with(&self, key: &KeyFingerprint) -> Vec<&Name> {
        let mut shared_with: Vec<_> = key.shared_with.iter().filter_map(|id| self.name(*id)).collect();
        shared_with.sort();
        shared_with
    }

    /// Drops the keys that `owner` does not own.
    pub(super) fn keep_keys_of(&mut self, owner: &Name) {
        let names = &self.names;
        self.keys.0.iter_mut().for_each(|page| page.retain(|key| names.get(&key.owner) == Some(owner)));
    }
}
