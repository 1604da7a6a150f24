//! Creates keys in the cluster.
//!
//! A session key is created on one HSM, and stays there. A token key takes three steps. First one HSM, the *creator*,
//! creates a complete but *provisional* key, which ends with the connection. The client then extracts the key as a
//! *masked object*, which is a copy encrypted for the cluster's HSMs. Finally it *commits* the key by inserting that
//! copy on all members. Until the commit, a failure or an interrupt leaves nothing behind, so the creation can start
//! again on another HSM.

use std::slice;
use std::sync::Arc;

use super::keys::user_id;
use super::{Connection, Key, ProbeEffort, RetryPolicy, request_for};
use crate::Error;
use crate::cluster::{PreparedRequest, ServerError};
use crate::commit::{Commit, Verdict};
use crate::dispatch::ServerResults;
use crate::schedule::Attempt;
use protocol::amendment::{AmendKey, Amendment};
use protocol::creation::{CreateKeys, KeySource, Property};
use protocol::import::{ImportKey, ImportedKey};
use protocol::key::{DeleteKey, KeyHandle, KeySpec, Lifetime, SetKeyQuorum, ShareKey, Sharing};
use protocol::key_templates::SetKeyTemplates;
use protocol::masked::{ExtractKeys, InsertKeys, KeyCopy, MaskedObject, OnConflict};
use protocol::release::TENTH;
use protocol::user::ListUsers;
use protocol::{Operation, Refusal, Since};

/// A request that creates keys.
#[derive(Clone, Copy)]
pub(crate) enum Creation<'a> {
    Keys(&'a CreateKeys),
    Import(&'a ImportKey),
}

impl Creation<'_> {
    /// Returns whether the new keys are session keys.
    pub(super) fn is_for_session(self) -> bool {
        let templates = match self {
            Self::Keys(create) => create.source.templates(),
            Self::Import(import) => slice::from_ref(&import.template),
        };
        templates.iter().all(|template| template.lifetime == Lifetime::Session)
    }
}

impl Connection {
    /// Creates a key or a key pair. A session key is created on one member. A token key is created on all members that
    /// respond, and the other members replicate it later. `from` holds the unwrapping key or the base key of a
    /// derivation, if there is one.
    ///
    /// # Errors
    ///
    /// If no key was created.
    pub async fn create(&mut self, from: &[&Key], create: &CreateKeys) -> Result<Vec<Key>, Error> {
        self.create_from(from, Creation::Keys(create)).await
    }

    /// Works like [`create`](Self::create), but can also import a key.
    pub(super) async fn create_from(
        &mut self,
        from: &[&Key],
        creation: Creation<'_>,
    ) -> Result<Vec<Key>, Error> {
        let mut has_retry_left = self.settings().retries;
        let (mut keys, objects) = loop {
            let (creator, keys) = match creation {
                Creation::Keys(create) => self.create_on_one(from, create).await?,
                Creation::Import(import) => self.import_on_one(from, import).await?,
            };
            if keys.iter().all(|key| key.is_session_key) {
                return Ok(keys);
            }

            // HSMs of earlier releases report no identity, and their new keys are not provisional. A second creation
            // would leave the first keys behind, so only provisional keys are created again if the extraction fails.
            let is_provisional = keys.iter().all(|key| key.identity.is_some());
            let has_fallback = is_provisional && has_retry_left && self.can_fail_over();
            let timeout = has_fallback.then_some(self.settings().failover_timeout);
            let handles = keys.iter().map(|key| key.handle).collect();
            match self.extract(Attempt { member: creator, timeout }, handles).await {
                Err(Error::Unreachable(_)) if is_provisional && has_retry_left => has_retry_left = false,
                objects => break (keys, objects?),
            }
        };

        let min_copies = self.settings().copies;
        let mut commit = Commit::new(&[]);
        let mut possible_copies = 0;
        // Commit the keys. If too few members get them, try once more, this time waiting for slow members too.
        for effort in [ProbeEffort::Fresh, ProbeEffort::Thorough] {
            self.prepare(effort).await;
            let lacking = commit.first_round(&self.members()).scope;
            let (ready, _) = self.split_by_readiness::<()>(&lacking);
            possible_copies = commit.holders().len() + ready.len();
            if possible_copies < min_copies {
                continue;
            }

            let results = self.insert(&mut commit, &objects).await?;
            match commit.verdict(min_copies) {
                Verdict::TooFewCopies => possible_copies = commit.holders().len(),
                Verdict::Superseded => {
                    // Another client has already deleted or changed the new keys.
                    self.roll_back(&keys).await?;
                    return Err(Error::Refused(Refusal::KeySuperseded));
                }
                Verdict::Keep => {
                    if let Err(partial) = self.outcome(&results) {
                        tracing::warn!("a new key waits for replication: {partial}");
                    }
                    keys.iter_mut().for_each(|key| key.holders = commit.holders());
                    return Ok(keys);
                }
            }
        }

        self.roll_back(&keys).await?;
        Err(self.descriptor_error_or(Error::TooFewCopies(possible_copies)))
    }

    /// Returns these keys as masked objects. `holder` says which member to ask, and how long to wait for it.
    pub(super) async fn extract(
        &mut self,
        holder: Attempt,
        handles: Vec<KeyHandle>,
    ) -> Result<Vec<MaskedObject>, Error> {
        let objects = self.send_once(holder, ExtractKeys { handles }).await?;
        objects.into_iter().collect::<Result<_, _>>().map_err(Error::Refused)
    }

    /// Commits new keys, under the handles that their creator gave them, on the members that lack them. Returns each
    /// member's latest result, including those that `commit` has recorded earlier.
    pub(super) async fn insert(
        &mut self,
        commit: &mut Commit<ServerError>,
        objects: &[MaskedObject],
    ) -> Result<ServerResults<()>, Error> {
        let mut next = Some(commit.first_round(&self.members()));
        while let Some(round) = next {
            next = commit.record(&round, self.insert_on(&round.scope, objects, round.existing).await?);
        }
        Ok(commit.results().map(|(number, result)| (number, result.clone())).collect())
    }

    /// Sends the masked objects to these members once. A member's result is an error if it refuses any of the objects.
    async fn insert_on(
        &mut self,
        scope: &[usize],
        objects: &[MaskedObject],
        existing: OnConflict,
    ) -> Result<ServerResults<()>, Error> {
        let copies = objects.iter().map(|object| KeyCopy { object: object.clone(), existing }).collect();
        let first_refusal = |rows: Vec<Result<_, _>>| {
            rows.into_iter().try_for_each(|row| row.map(drop).map_err(ServerError::Refused))
        };
        let results = self.send_round(scope, &PreparedRequest::new(InsertKeys { copies })?).await;
        Ok(results.into_iter().map(|(number, result)| (number, result.and_then(first_refusal))).collect())
    }

    /// Imports a key on one member, and returns that member with the key.
    async fn import_on_one(&mut self, from: &[&Key], import: &ImportKey) -> Result<(usize, Vec<Key>), Error> {
        let request = request_for(from, import.clone())?;
        let (creator, ImportedKey { key, details }) =
            self.fail_over(from, &request, RetryPolicy::Failover).await?;
        let (_description, attributes) = details.into_parts();
        let key = Key {
            is_session_key: Creation::Import(import).is_for_session(),
            initial_attributes: Some(Arc::new(attributes)),
            ..Key::new(key.handle, Some(key.identity), creator)
        };
        Ok((creator, vec![key]))
    }

    /// Creates a key or a key pair on one member, and returns that member with the keys.
    async fn create_on_one(
        &mut self,
        from: &[&Key],
        create: &CreateKeys,
    ) -> Result<(usize, Vec<Key>), Error> {
        let is_session_key = Creation::Keys(create).is_for_session();
        let key = |creator, handle, identity| Key { is_session_key, ..Key::new(handle, identity, creator) };
        let needs_primes = |spec| {
            matches!(spec, KeySpec::Rsa { .. } | KeySpec::RsaWithExponent { .. } | KeySpec::Dsa { .. })
        };
        // The search for primes can take seconds, so a long wait is no reason to turn to another member.
        let is_slow = matches!(&create.source, KeySource::Generate(generate) if needs_primes(generate.spec));
        let policy = if is_slow { RetryPolicy::AfterFailure } else { RetryPolicy::Failover };

        match self.fail_over(from, &creation_request(from, create, create.clone())?, policy).await {
            // The HSM is too old for this request, so use the fallback below. That is impossible if a property needs
            // protocol version 10 or later, because the fallback cannot set such a property.
            Err(Error::Refused(Refusal::OlderRelease)) if create.properties.since() < TENTH => {}
            created => {
                let (creator, keys) = created?;
                return Ok((
                    creator,
                    keys.into_iter().map(|new| key(creator, new.handle, Some(new.identity))).collect(),
                ));
            }
        }

        // On an HSM of an earlier release, the key is first created without its properties, which are then set one by
        // one.
        let single_key = |(creator, handle)| (creator, vec![handle]);
        let (creator, handles) = match create.source.clone() {
            KeySource::Generate(generate) => self.create_once(from, create, generate).await?,
            KeySource::Unwrap(unwrap) => single_key(self.create_once(from, create, unwrap).await?),
            KeySource::Public(public) => single_key(self.create_once(from, create, public).await?),
            KeySource::Derive(derive) => single_key(self.create_once(from, create, derive).await?),
        };
        let keys: Vec<_> = handles.into_iter().map(|handle| key(creator, handle, None)).collect();

        for (key, properties) in keys.iter().zip(&create.properties) {
            for property in properties {
                if let Err(error) = self.set_property(creator, key.handle, property.clone()).await {
                    self.roll_back(&keys).await?;
                    return Err(error);
                }
            }
        }
        Ok((creator, keys))
    }

    /// Sends `operation`, which creates the keys of `create` on an HSM of an earlier release. The keys are not
    /// provisional, so after a lost response only the same member gets the request again. Another member would create a
    /// second key.
    async fn create_once<O: Operation>(
        &mut self,
        from: &[&Key],
        create: &CreateKeys,
        operation: O,
    ) -> Result<(usize, O::Reply), Error> {
        self.fail_over(from, &creation_request(from, create, operation)?, RetryPolicy::SameMember).await
    }

    async fn set_property(
        &mut self,
        creator: usize,
        handle: KeyHandle,
        property: Property,
    ) -> Result<(), Error> {
        match property {
            Property::SharedWith(names) => {
                let all_users = self.send_to(creator, ListUsers).await?;
                let users = names.iter().map(|name| user_id(&all_users, name)).collect::<Result<_, _>>()?;
                self.send_to(creator, ShareKey { handle, users, sharing: Sharing::Share }).await
            }
            Property::Unmodifiable => {
                self.send_to(creator, AmendKey { handle, amendment: Amendment::Unmodifiable }).await
            }
            Property::UseQuorum(_) => Err(Error::Refused(Refusal::OlderRelease)),
            Property::Quorum(m) => self.send_to(creator, SetKeyQuorum { handle, m }).await,
            Property::Templates(templates) => {
                self.send_to(creator, SetKeyTemplates { handle, templates }).await
            }
        }
    }

    /// Deletes the keys of a failed creation. If a key has an identity, each HSM checks that the handle refers to this
    /// very key. A key without an identity is deleted only from its creator, because another HSM may have a different
    /// key under that handle.
    async fn roll_back(&mut self, keys: &[Key]) -> Result<(), Error> {
        // The interrupt that ended the creation must not end the rollback, too.
        self.cluster.interrupt().clear();
        self.prepare(ProbeEffort::Fresh).await;
        for key in keys {
            let scope = if key.identity.is_some() { self.members() } else { key.holders.clone() };
            self.send_round(&scope, &request_for(&[key], DeleteKey { handle: key.handle })?).await;
        }
        Ok(())
    }
}

/// Prepares `operation`, which creates the keys of `create`. A session key ends with its connection, so a retry after a
/// lost response must create it anew, and must not just get the HSM's earlier response again.
fn creation_request<O: Operation>(
    from: &[&Key],
    create: &CreateKeys,
    operation: O,
) -> Result<PreparedRequest<O>, Error> {
    if !Creation::Keys(create).is_for_session() {
        return request_for(from, operation);
    }
    Ok(PreparedRequest::never_replayed(operation)?.with_keys(from.iter().filter_map(|key| key.reference())))
}
