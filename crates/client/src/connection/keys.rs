//! Finding, changing and deleting keys.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::{Connection, ProbeEffort, RetryPolicy, request_for};
use crate::cluster::PreparedRequest;
use crate::commit::Commit;
use crate::dispatch::ServerResults;
use crate::schedule::Attempt;
use crate::{Error, Missed, Settings};
use protocol::Refusal;
use protocol::amendment::{AmendKey, Amendment, InspectKey};
use protocol::attribute::{Attribute, Attributes, SetAttribute, Value};
use protocol::key::{DeleteKey, DescribeKey, KeyDescription, KeyHandle, Lifetime};
use protocol::key_properties::ReadKeyProperties;
use protocol::search::{KeyRef, SearchKeys};
use protocol::user::{UserId, UserRow, UserType};

/// A key that was found or created. Besides the handle, it has the key's *identity*, a hash of its immutable
/// properties. HSMs check the identity, so a request for this key never reaches another key that has the same handle.
#[derive(Clone, Debug)]
pub struct Key {
    /// The key's handle, which is the same on all HSMs.
    pub handle: KeyHandle,
    pub(super) identity: [u8; 16],
    /// The members on which the key was last seen.
    pub(super) holders: Vec<usize>,
    /// Whether the key is known to be a session key, which exists on one member only.
    pub(super) is_session_key: bool,
    pub(super) initial_attributes: Option<Arc<Attributes>>,
}

impl Key {
    pub(super) fn new(KeyRef { handle, identity }: KeyRef, holder: usize) -> Self {
        Self { handle, identity, holders: vec![holder], is_session_key: false, initial_attributes: None }
    }

    /// Returns an id that is equal for any two results that refer to the same key.
    #[must_use]
    pub fn id(&self) -> KeyRef {
        KeyRef { handle: self.handle, identity: self.identity }
    }

    /// Returns whether the key has passed [the availability check](Connection::check_availability).
    #[must_use]
    pub fn is_available(&self, settings: &Settings) -> bool {
        self.is_session_key || self.holders.len() >= settings.copies
    }

    /// Returns the attributes that the key was created with, if the HSM has sent them, as it does for an import. That
    /// saves a request for them.
    #[must_use]
    pub fn initial_attributes(&self) -> Option<Arc<Attributes>> {
        self.initial_attributes.clone()
    }

    /// Returns whether member `number` may have the key. A token key may have been replicated to any member.
    pub(super) fn may_be_on(&self, number: usize) -> bool {
        !self.is_session_key || self.holders.contains(&number)
    }
}

impl Connection {
    /// Returns the keys that any member finds, in the order of their handles.
    ///
    /// # Errors
    ///
    /// If no member has searched, or if nothing is found and that result [cannot be
    /// accepted](Missed::accept_empty_result).
    pub async fn find(&mut self, search: &SearchKeys) -> Result<Vec<Key>, Error> {
        let (keys, missed) = self.search(search).await?;
        if keys.is_empty()
            && let SearchKeys::Usable(find) | SearchKeys::Held(find) = search
            && find.lifetime != Some(Lifetime::Session)
        {
            missed.accept_empty_result(find)?;
        }
        Ok(keys)
    }

    /// Searches as [`find`](Self::find) does, and also returns the members that did not take part and may have other
    /// keys.
    ///
    /// # Errors
    ///
    /// If no member has searched.
    pub async fn search(&mut self, search: &SearchKeys) -> Result<(Vec<Key>, Missed), Error> {
        let results = self.fan_out(&PreparedRequest::new(search.clone())?, ProbeEffort::Routine).await;
        let missed = self.missed(&results);
        Ok((merge_found(self.replies(&[], results)?), missed))
    }

    /// Checks that enough HSMs have a token key, so that the loss of one HSM loses no data that was encrypted with it.
    ///
    /// # Errors
    ///
    /// If too few have the key, even after reconnecting to all members.
    pub async fn check_availability(&mut self, key: &mut Key) -> Result<(), Error> {
        for effort in [ProbeEffort::Fresh, ProbeEffort::Thorough] {
            if !key.is_available(self.settings()) {
                let results = self.locate(key, effort).await?;
                let found = self.replies(&[key], results)?;
                key.is_session_key = found.iter().any(|(_, found)| found.lifetime == Lifetime::Session);
                key.holders = found.into_iter().map(|(number, _)| number).collect();
            }
        }
        if key.is_available(self.settings()) {
            Ok(())
        } else {
            Err(self.descriptor_error_or(Error::Unavailable))
        }
    }

    /// Returns the members on which a token key was not last seen.
    #[must_use]
    pub fn lacking(&self, key: &Key) -> Vec<usize> {
        self.members()
            .into_iter()
            .filter(|number| !key.is_session_key && !key.holders.contains(number))
            .collect()
    }

    /// Returns whether an HSM that has the key currently responds in time.
    pub async fn reaches(&mut self, key: &Key) -> bool {
        self.prepare(ProbeEffort::Routine).await;
        key.holders.iter().any(|number| self.is_ready(*number))
    }

    /// Deletes a key. Members that miss the deletion replicate it later.
    ///
    /// # Errors
    ///
    /// Unless the key is known to be gone from every member.
    pub async fn delete(&mut self, key: &Key) -> Result<(), Error> {
        let delete = DeleteKey { handle: key.handle };
        if key.is_session_key {
            self.send(&[key], delete).await
        } else {
            self.change_key(key, delete).await.map(drop)
        }
    }

    /// Deletes a session key that the caller no longer needs. If the key's HSM does not respond within the failover
    /// timeout, the client remembers the key, and deletes it when that HSM responds again.
    ///
    /// # Errors
    ///
    /// If the HSM refuses. For a token key, as [`delete`](Self::delete).
    pub async fn discard(&mut self, key: &Key) -> Result<(), Error> {
        let holder = match key.holders.first() {
            Some(holder) if key.is_session_key => holder,
            _ => return self.delete(key).await,
        };
        let delete = request_for(&[key], DeleteKey { handle: key.handle })?;
        match self.fail_over(&[key], &delete, RetryPolicy::GiveUp).await {
            Err(Error::Unreachable(_)) => {
                if let Some(endpoint) = self.shared.state().membership.endpoints.get_mut(*holder) {
                    endpoint.discarded.push(key.id());
                }
                Ok(())
            }
            deleted => deleted.map(drop),
        }
    }

    /// Sets an attribute. A session key that becomes a token key is copied to all members.
    ///
    /// # Errors
    ///
    /// Unless every member has the change.
    pub async fn set_attribute(
        &mut self,
        key: &Key,
        attribute: Attribute,
        value: Value,
    ) -> Result<(), Error> {
        let holders = self.change_key(key, SetAttribute { handle: key.handle, attribute, value }).await?;
        // Only a change of `Token` can have turned a session key into a token key, which the other members then need.
        if attribute == Attribute::Token { self.copy_to_all(key, &holders).await } else { Ok(()) }
    }

    /// Copies a key from the first of its `holders` to all members, and fails unless every member then has the key.
    pub(super) async fn copy_to_all(&mut self, key: &Key, holders: &[usize]) -> Result<(), Error> {
        let Some(holder) = holders.first() else { return Ok(()) };
        let objects = self.extract(Attempt { member: *holder, timeout: None }, vec![key.handle]).await?;
        let results = self.insert(&mut Commit::new(&[]), &objects).await?;
        self.outcome(&results)
    }

    /// Changes the key's ID attribute, or makes the key unextractable or unmodifiable.
    ///
    /// # Errors
    ///
    /// Unless every member has the change.
    pub async fn amend(&mut self, key: &Key, amendment: Amendment) -> Result<(), Error> {
        self.change_key(key, AmendKey { handle: key.handle, amendment }).await.map(drop)
    }

    /// Reads the attributes from one member.
    ///
    /// # Errors
    ///
    /// If no member has the key.
    pub async fn attributes(&mut self, key: &Key) -> Result<Attributes, Error> {
        let (_description, attributes) =
            self.send(&[key], InspectKey { handle: key.handle }).await?.into_parts();
        Ok(attributes)
    }

    /// Returns the users and attributes of a key on each member that has it.
    ///
    /// # Errors
    ///
    /// If no member has the key.
    pub async fn inspect(&mut self, key: &Key) -> Result<Vec<(usize, (KeyDescription, Attributes))>, Error> {
        let request = request_for(&[key], InspectKey { handle: key.handle })?;
        let results = self.fan_out(&request, ProbeEffort::Routine).await;
        let replies = self.replies(&[key], results)?;
        Ok(replies.into_iter().map(|(number, details)| (number, details.into_parts())).collect())
    }

    /// Returns how many users must approve each use of a key, if that differs from the key's M value. The M value is
    /// then only the number who must approve a change of the key.
    ///
    /// # Errors
    ///
    /// If no member has the key.
    pub async fn use_quorum(&mut self, key: &Key) -> Result<Option<u8>, Error> {
        Ok(self.send(&[key], ReadKeyProperties { handle: key.handle }).await?.use_quorum)
    }

    /// Asks every member to describe the key, in order to find out which members have it.
    pub(super) async fn locate(
        &mut self,
        key: &Key,
        effort: ProbeEffort,
    ) -> Result<ServerResults<KeyDescription>, Error> {
        Ok(self.fan_out(&request_for(&[key], DescribeKey { handle: key.handle })?, effort).await)
    }
}

/// Merges the members' search results. Keys with one handle are the same key unless their identities differ.
fn merge_found(by_member: Vec<(usize, Vec<KeyRef>)>) -> Vec<Key> {
    let mut by_handle = BTreeMap::<_, Vec<Key>>::new();
    for (number, found) in by_member {
        for reference in found {
            let keys = by_handle.entry(reference.handle).or_default();
            match keys.iter_mut().find(|key| key.id() == reference) {
                Some(key) => key.holders.push(number),
                None => keys.push(Key::new(reference, number)),
            }
        }
    }
    by_handle.into_values().flatten().collect()
}

/// Returns the id of the crypto user with this name in one HSM's list of users.
pub(super) fn user_id(users: &[UserRow], name: &str) -> Result<UserId, Error> {
    let user =
        users.iter().find(|user| user.user_type == UserType::Cu && user.name.eq_ignore_ascii_case(name));
    user.map(|user| user.id).ok_or(Error::Refused(Refusal::NoSuchUser))
}
