//! The collection of an HSM's keys, indexed by handle.
//!
//! There are three kinds of keys:
//!
//! * A *token key* is stored, and outlives a restart.
//! * A *session key* ends with the session that created it.
//! * A *provisional key* is a new token key that its creator has not yet committed by inserting it on the cluster's
//!   HSMs. Until then it is kept among the session keys, and differs from them by its `token` attribute.
//!
//! A *fingerprint* is a keyed hash of a key's value, so keys with the same value have the same fingerprint.

use std::ops::Bound;
use std::sync::Arc;

use imbl::OrdMap;
use serde::{Deserialize, Serialize};

use super::handles::NextIndex;
use super::key_mark::{self, KeyMark};
use super::related_keys::RelatedKeys;
use super::{Key, Material, SessionId};
use protocol::Refusal;
use protocol::attribute::{Attribute, SetBy, Value};
use protocol::key::{FindKeys, KeyHandle, Sharing};
use protocol::key_properties::KeyProperties;
use protocol::user::UserId;

/// All keys of an HSM. The maps share their contents with their clones, so cloning is cheap.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "StoredKeys")]
pub(super) struct Keys {
    token: OrdMap<KeyHandle, Arc<Key>>,
    pub(super) next_index: NextIndex,
    /// What the HSM remembers about each key value, by fingerprint: the number of approved changes, and whether the
    /// value was trusted. An entry outlives its keys, so that inserting an older copy cannot undo either.
    marks: OrdMap<[u8; 32], KeyMark>,
    /// The session keys and provisional keys, each with the session that created it. These keys are not stored.
    #[serde(skip)]
    session: OrdMap<KeyHandle, (SessionId, Arc<Key>)>,
    /// An index that finds the keys with the same value, modulus, label or ID, among the keys of all three kinds.
    #[serde(skip)]
    related: RelatedKeys,
}

/// The keys as a snapshot stores them.
#[derive(Deserialize)]
struct StoredKeys {
    token: OrdMap<KeyHandle, Arc<Key>>,
    next_index: NextIndex,
    marks: OrdMap<[u8; 32], KeyMark>,
}

impl From<StoredKeys> for Keys {
    fn from(StoredKeys { token, next_index, marks }: StoredKeys) -> Self {
        let mut related = RelatedKeys::default();
        token.iter().for_each(|(handle, key)| related.add(*handle, key));
        Self { token, next_index, marks, session: OrdMap::new(), related }
    }
}

impl Keys {
    /// Returns these token keys together with the session keys and provisional keys of `running`. If both have a key
    /// under a handle, the token key wins.
    pub(super) fn with_session_keys_of(self, running: &Self) -> Self {
        let mut keys = self;
        for (handle, (session, key)) in &running.session {
            if !keys.token.contains_key(handle) {
                keys.related.add(*handle, key);
                keys.session.insert(*handle, (*session, Arc::clone(key)));
            }
        }
        keys
    }

    /// Returns the token keys, ordered by handle.
    pub(super) fn tokens(&self) -> impl Iterator<Item = (&KeyHandle, &Arc<Key>)> {
        self.token.iter()
    }

    /// Returns the token keys whose handles come after this bound.
    pub(super) fn tokens_after(
        &self,
        after: Bound<KeyHandle>,
    ) -> impl Iterator<Item = (&KeyHandle, &Arc<Key>)> {
        self.token.range((after, Bound::Unbounded))
    }

    pub(super) fn get(&self, handle: KeyHandle) -> Result<&Arc<Key>, Refusal> {
        let session = || self.session.get(&handle).map(|(_, key)| key);
        self.token.get(&handle).or_else(session).ok_or(Refusal::InvalidHandle)
    }

    pub(super) fn token(&self, handle: KeyHandle) -> Result<&Arc<Key>, Refusal> {
        self.token.get(&handle).ok_or(Refusal::InvalidHandle)
    }

    /// Like [`get`](Self::get), but hides a provisional key from all sessions except its creator. The creator's commit
    /// replaces the key, and would undo any change that another session had made.
    pub(super) fn seen_by(&self, session: SessionId, handle: KeyHandle) -> Result<&Arc<Key>, Refusal> {
        let is_hidden = self
            .session
            .get(&handle)
            .is_some_and(|(creator, key)| key.attributes.token && *creator != session);
        if is_hidden { Err(Refusal::InvalidHandle) } else { self.get(handle) }
    }

    /// Returns a token key that its creator has not committed yet.
    pub(super) fn provisional(&self, handle: KeyHandle) -> Option<&Arc<Key>> {
        self.session.get(&handle).map(|(_, key)| key).filter(|key| key.attributes.token)
    }

    pub(super) fn owns_any(&self, user: UserId) -> bool {
        self.token.values().any(|key| key.owner == user)
            || self.session.values().any(|(_, key)| key.owner == user)
    }

    pub(super) fn len(&self) -> usize {
        self.token.len().saturating_add(self.session.len())
    }

    /// Inserts or replaces a key. With a `session`, the key is a session key or a provisional key; without one, it is a
    /// token key.
    pub(super) fn insert(&mut self, handle: KeyHandle, key: Key, session: Option<SessionId>) {
        if let Ok(replaced) = self.get(handle).cloned() {
            self.related.remove(handle, &replaced);
        }
        self.related.add(handle, &key);
        match session {
            None => {
                self.session.remove(&handle);
                self.token.insert(handle, Arc::new(key));
                self.remember_trust(handle);
            }
            Some(session) => drop(self.session.insert(handle, (session, Arc::new(key)))),
        }
    }

    /// Removes a key, but remembers its approved changes and its trust by its value.
    pub(super) fn remove(&mut self, handle: KeyHandle) {
        let Ok(key) = self.get(handle).cloned() else { return };
        // The removal of a provisional key is not stored, so it must not change what the HSM remembers.
        if key.approved_changes() > 0 && self.token.contains_key(&handle) {
            let approved = self.approved(&key.material.fingerprint);
            self.marks.entry(key.material.fingerprint).or_default().set_approved(approved);
        }
        self.remember_trust(handle);
        self.related.remove(handle, &key);
        self.token.remove(&handle);
        self.session.remove(&handle);
    }

    /// Returns the highest number of approved changes of any key with this value, even a deleted key. A copy with a
    /// lower number is older, and inserting it would undo an approved change.
    pub(super) fn approved(&self, fingerprint: &[u8; 32]) -> u32 {
        let of_existing_keys = self.decided(fingerprint).map(Key::approved_changes).max().unwrap_or_default();
        of_existing_keys.max(self.marks.get(fingerprint).map(|mark| mark.approved()).unwrap_or_default())
    }

    /// Starts a key that has just got a quorum at the number of [approved](Self::approved) changes of its value. An
    /// imported value may have had such changes as an earlier key. If the new key counted from 0, the HSMs would take
    /// its copies for outdated copies of the earlier key, and refuse them.
    pub(super) fn inherit_approved_changes(&self, key: &mut Key) {
        if key.m_value > 1 {
            key.approved = key_mark::merged(key.approved, self.approved(&key.material.fingerprint));
        }
    }

    /// Returns whether this value is marked as trusted, for example because a key with it was once trusted on this HSM.
    pub(super) fn is_value_marked(&self, fingerprint: &[u8; 32]) -> bool {
        self.marks.get(fingerprint).is_some_and(|mark| mark.was_trusted())
    }

    /// Marks a value as trusted, and returns the handles of the keys that [`decided`](Self::decided) finds for it.
    pub(super) fn mark_value(&mut self, fingerprint: [u8; 32]) -> Vec<KeyHandle> {
        self.marks.entry(fingerprint).or_default().set_trusted();
        self.related.decided(fingerprint).collect()
    }

    /// If the token key under this handle is or was trusted, marks its value as trusted, and also the value of the
    /// other key of its pair.
    ///
    /// Session keys are left out. They are not stored, and replaying the stored events must give the same marks.
    fn remember_trust(&mut self, handle: KeyHandle) {
        let Some(trusted) = self.token.get(&handle).filter(|key| key.shows_trust()) else { return };
        for related in self.related.of(trusted).filter_map(|handle| self.token.get(&handle)) {
            self.marks.entry(related.material.fingerprint).or_default().set_trusted();
        }
    }

    /// Deletes the keys that end with a session, or for `None` those of all sessions.
    pub(super) fn end_session(&mut self, session: Option<SessionId>) {
        let has_ended = |creator: SessionId| session.is_none_or(|ended| creator == ended);
        let ended_keys =
            self.session.iter().filter(|(_, (creator, _))| has_ended(*creator)).map(|(handle, _)| *handle);
        for handle in ended_keys.collect::<Vec<_>>() {
            if let Some((_, key)) = self.session.remove(&handle) {
                self.related.remove(handle, &key);
            }
        }
    }

    pub(super) fn shared_with(&self, user: UserId) -> Vec<KeyHandle> {
        let shared = self.token.iter().filter(|(_, key)| key.shared_with.contains(&user));
        shared.map(|(handle, _)| *handle).collect()
    }

    /// Returns a collection without keys that continues with the same next handle. Other HSMs may still have the old
    /// keys, so their handles must not be assigned again.
    pub(super) fn emptied(&self) -> Self {
        Self { next_index: self.next_index, ..Self::default() }
    }

    /// Skips the handles that this node had assigned when it had the keys `before`. An HSM needs this when it replaces
    /// its keys with those of another HSM of the cluster.
    pub(super) fn continue_after(&mut self, before: &Self) {
        self.next_index = self.next_index.max(before.next_index);
    }

    /// Unshares every token key that is shared with this user. That does not count as an approved change.
    pub(super) fn forget_user(&mut self, user: UserId) {
        self.shared_with(user).into_iter().for_each(|handle| self.set_share(handle, user, false));
    }

    /// Makes a token key show whether it is shared with a user.
    pub(super) fn set_share(&mut self, handle: KeyHandle, user: UserId, is_shared: bool) {
        if self.token.get(&handle).is_some_and(|key| key.shared_with.contains(&user) != is_shared)
            && let Some(key) = self.token.get_mut(&handle)
        {
            change(key, |key| {
                if is_shared {
                    key.shared_with.insert(user)
                } else {
                    key.shared_with.remove(&user)
                };
            });
        }
    }

    /// Sets [`Key::has_encrypted`] on a token key that was just decoded, without the cost of [`change`](Self::change).
    pub(super) fn mark_encrypted(&mut self, handle: KeyHandle) {
        if let Some(key) = self.token.get_mut(&handle) {
            Arc::make_mut(key).has_encrypted = true;
        }
    }

    pub(super) fn share(&mut self, handle: KeyHandle, users: &[UserId], sharing: Sharing) {
        self.change(handle, |key| {
            match sharing {
                Sharing::Share => key.shared_with.extend(users),
                Sharing::Unshare | Sharing::UnshareIfShared => {
                    key.shared_with.retain(|user| !users.contains(user));
                }
            }
            count_approval(key);
        });
    }

    pub(super) fn set(&mut self, handle: KeyHandle, attribute: Attribute, value: &Value) {
        self.change_trust(handle, |key| {
            // The rule that produced the event has already validated the value.
            let _ = key.attributes.set(attribute, value);
            // A change of an attribute that only a CO sets does not count as approved by the key's users. But when a CO
            // trusts a key, `guard_related` may also set `WrapWithTrusted`, and that change does count.
            if attribute.set_by() != SetBy::Officer {
                count_approval(key);
            }
        });
    }

    /// Like [`change`](Self::change), for a change that may withdraw trust or grant it.
    pub(super) fn change_trust(&mut self, handle: KeyHandle, modify: impl FnOnce(&mut Key)) {
        self.remember_trust(handle);
        self.change(handle, modify);
        self.remember_trust(handle);
    }

    /// Gives keys the properties that [`properties`](Self::properties) has returned.
    pub(super) fn set_properties(&mut self, all: Vec<(KeyHandle, KeyProperties)>) {
        all.into_iter()
            .for_each(|(handle, properties)| self.change(handle, |key| key.properties = properties));
    }

    /// Returns the properties of all token keys that have any.
    pub(super) fn properties(&self) -> Vec<(KeyHandle, KeyProperties)> {
        let with_properties = self.token.iter().filter(|(_, key)| key.properties != KeyProperties::default());
        with_properties.map(|(handle, key)| (*handle, key.properties.clone())).collect()
    }

    /// Returns the token keys with their values re-encrypted by `rewrap`. The other keys are left out.
    pub(super) fn rewrapped<E>(
        &self,
        mut rewrap: impl FnMut(&Material) -> Result<Material, E>,
    ) -> Result<Self, E> {
        let mut token = OrdMap::new();
        for (handle, key) in &self.token {
            let material = rewrap(&key.material)?;
            token.insert(*handle, Arc::new(Key { material, ..key.as_ref().clone() }));
        }
        Ok(StoredKeys { token, next_index: self.next_index, marks: self.marks.clone() }.into())
    }

    /// Prepares the keys for a new HSM with this node ID, and drops the session keys.
    ///
    /// Some keys may have been created by an earlier HSM with the same node ID. So the next handle comes after the
    /// handles of those keys, and after the `deleted` handles.
    pub(super) fn move_to(&mut self, node_id: u32, deleted: impl Iterator<Item = KeyHandle>) {
        self.end_session(None);
        self.next_index = NextIndex::default();
        for handle in self.token.keys().copied().chain(deleted).collect::<Vec<_>>() {
            self.mark_assigned(node_id, handle);
        }
    }

    /// Modifies the key under a handle, if there is one, and keeps the index of related keys up to date.
    pub(super) fn change(&mut self, handle: KeyHandle, modify: impl FnOnce(&mut Key)) {
        let session = self.session.get_mut(&handle).map(|(_, key)| key);
        let Some(key) = self.token.get_mut(&handle).or(session) else { return };
        let before = Arc::clone(key);
        change(key, modify);
        if *key != before {
            self.related.remove(handle, &before);
            self.related.add(handle, key);
        }
    }

    /// Returns the keys with this value that carry a decision which an older copy could undo: they have `CKA_TRUSTED`,
    /// `CKA_WRAP_WITH_TRUSTED`, a mark, or approved changes.
    pub(super) fn decided(&self, fingerprint: &[u8; 32]) -> impl Iterator<Item = &Key> {
        self.related.decided(*fingerprint).filter_map(|handle| self.get(handle).ok()).map(Arc::as_ref)
    }

    /// Returns the keys that have the modulus of `key`, and those that [`decided`](Self::decided) finds for its value.
    /// This may include `key` itself, and duplicates.
    pub(super) fn related_to(&self, key: &Key) -> impl Iterator<Item = &Key> {
        self.handles_related_to(key).filter_map(|handle| self.get(handle).ok()).map(Arc::as_ref)
    }

    pub(super) fn handles_related_to(&self, key: &Key) -> impl Iterator<Item = KeyHandle> {
        self.related.of(key)
    }

    /// Returns whether a user owns or shares a key. Anyone may use a public key, but that of another user counts only
    /// if this user holds a related key, such as its private key.
    pub(super) fn is_held(&self, key: &Key, user: UserId) -> bool {
        key.is_held_by(user) || (key.is_usable_by(user) && self.related_to(key).any(|it| it.is_held_by(user)))
    }

    /// Returns those of [`all`](Self::all) keys that may meet these criteria, in the same order.
    pub(super) fn candidates(&self, find: &FindKeys) -> impl Iterator<Item = (KeyHandle, &Key)> {
        self.with_text(
            find.label.as_deref().filter(|it| !it.is_empty()).or(find.id.as_deref()).unwrap_or_default(),
        )
    }

    /// Returns those of [`all`](Self::all) keys that may have a text as their label or ID, in the same order.
    pub(super) fn with_text(&self, text: &str) -> Box<dyn Iterator<Item = (KeyHandle, &Key)> + '_> {
        if text.is_empty() {
            return Box::new(self.all());
        }
        let handles = Vec::from_iter(self.related.with_text(text));
        let tokens = handles.iter().filter_map(|handle| Some((*handle, self.token.get(handle)?.as_ref())));
        let session =
            handles.iter().filter_map(|handle| Some((*handle, self.session.get(handle)?.1.as_ref())));
        Box::new(Vec::from_iter(tokens.chain(session.filter(|(_, key)| !key.attributes.token))).into_iter())
    }

    /// Returns the token keys and the session keys, but no provisional keys.
    pub(super) fn all(&self) -> impl Iterator<Item = (KeyHandle, &Key)> {
        let session = self.session.iter().map(|(handle, (_, key))| (*handle, key.as_ref()));
        let session = session.filter(|(_, key)| !key.attributes.token);
        self.token.iter().map(|(handle, key)| (*handle, key.as_ref())).chain(session)
    }
}

/// Replaces a key with a modified clone. `Arc::make_mut` would not clone a key that has only one reference, but the
/// clone is needed because it clears the cached hashes in [`Key::prints`].
fn change(key: &mut Arc<Key>, modify: impl FnOnce(&mut Key)) {
    let mut changed = Key::clone(key);
    modify(&mut changed);
    *key = Arc::new(changed);
}

/// Counts a change as approved, if the key requires approvals.
fn count_approval(key: &mut Key) {
    if key.m_value > 1 {
        key.approved = key.approved.saturating_add(1);
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::iter::successors;

    use super::{Attribute, Key, KeyHandle, Keys, Material, SessionId, Sharing, UserId, Value};
    use crate::{FingerprintCache, Wrapped};
    use protocol::attribute::Attributes;

    /// Returns a key with one of a few values and moduli. `pick(n)` must return a number below `n`.
    fn key(mut pick: impl FnMut(u32) -> u32) -> Key {
        let mut attributes = postcard::from_bytes::<Attributes>(&[0; 64]).unwrap();
        attributes.modulus = Some(vec![u8::try_from(pick(5)).unwrap()]).filter(|modulus| *modulus != [0]);
        attributes.trusted = pick(9) == 0;
        attributes.wrap_with_trusted = pick(9) == 0;
        let fingerprint = [u8::try_from(pick(9)).unwrap(); 32];
        let material = Material { wrapped: Wrapped(Vec::new()), fingerprint };
        let m_value = 2;
        let approved = 2_u32.saturating_sub(pick(9));
        let owner = UserId(3);
        let shared_with = BTreeSet::new();
        let prints = FingerprintCache::default();
        Key {
            attributes,
            material,
            owner,
            shared_with,
            m_value,
            approved,
            properties: Default::default(),
            has_encrypted: false,
            prints,
        }
    }

    /// Computes what the index should say about a copy, by scanning all keys.
    fn by_scanning(keys: &Keys, copy: &Key) -> (u32, bool, bool) {
        let fingerprint = &copy.material.fingerprint;
        let all = || keys.all().map(|(_, key)| key);
        let same = || all().filter(|key| key.material.fingerprint == *fingerprint);
        let mark = keys.marks.get(fingerprint).copied().unwrap_or_default();
        let approved = same().map(|key| key.approved).max().unwrap_or_default().max(mark.approved());
        let is_guarded = copy.attributes.trusted
            || copy.attributes.wrap_with_trusted
            || all().any(|key| key.attributes.trusted && key.is_related_to(copy));
        let must_guard =
            is_guarded || mark.was_trusted() || same().any(|key| key.attributes.wrap_with_trusted);
        (approved, is_guarded, must_guard)
    }

    #[test]
    fn the_index_agrees_with_a_scan_of_all_keys() {
        let mut numbers = successors(Some(1_u32), |last| Some(last.wrapping_mul(1_664_525).wrapping_add(1)));
        let mut pick = |count| numbers.next().unwrap().rotate_right(16) % count;
        let mut keys = Keys::default();

        for _ in 0..5000 {
            let handle = KeyHandle(pick(40));
            let key = key(&mut pick);
            let session = SessionId(pick(3));
            match pick(10) {
                0 => keys.remove(handle),
                1 => keys.end_session(Some(session)),
                2 => keys.share(handle, &[UserId(4)], Sharing::Share),
                3 => keys.set(handle, Attribute::Trusted, &Value::Byte(1)),
                4 => keys.set(handle, Attribute::Trusted, &Value::Byte(0)),
                5 => keys.set(handle, Attribute::WrapWithTrusted, &Value::Byte(1)),
                6 if keys.token(handle).is_err() => keys.insert(handle, key.clone(), Some(session)),
                _ => keys.insert(handle, key.clone(), None),
            }

            let found =
                (keys.approved(&key.material.fingerprint), keys.is_guarded(&key), keys.must_guard(&key));
            assert_eq!(found, by_scanning(&keys, &key));

            // Clear the marks now and then, or they would soon mask every lookup.
            if pick(50) == 0 {
                keys.marks = Default::default();
            }
        }

        let stored: Keys = postcard::from_bytes(&postcard::to_vec(&keys).unwrap()).unwrap();
        keys.end_session(None);
        assert!(stored == keys && keys.len() > 9);
    }
}
