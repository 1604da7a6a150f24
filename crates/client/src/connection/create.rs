//! Key creation. One HSM creates a complete but provisional key, which ends with the connection. Inserting it on all
//! members commits it. Until then, a failure or an interrupt leaves nothing behind, so creation can fail over to
//! another HSM.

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
    /// Creates a key or a pair: a session key on one member, a token key on all that respond. The other members
    /// replicate it later. `from` holds the unwrapping key or the base key of a derivation.
    ///
    /// # Errors
    ///
    /// If no key was created.
    pub async fn create(&mut self, from: &[&Key], create: &CreateKeys) -> Result<Vec<Key>, Error> {
        self.create_from(from, Creation::Keys(create)).await
    }

    pub(super) async fn create_from(
        &mut self,
        from: &[&Key],
        creation: Creation<'_>,
    ) -> Result<Vec<Key>, Error> {
        let mut has_retry = self.settings().retries;
        let (mut keys, objects) = loop {
            let (creator, keys) = match creation {
                Creation::Keys(create) => self.create_on_one(from, create).await?,
                Creation::Import(import) => self.import_on_one(from, import).await?,
            };
            if keys.iter().all(|key| key.is_pinned) {
                return Ok(keys);
            }

            let is_provisional = keys.iter().all(|key| key.identity.is_some());
            let has_fallback = is_provisional && has_retry && self.can_fail_over();
            let timeout = has_fallback.then_some(self.settings().failover_timeout);
            let handles = keys.iter().map(|key| key.handle).collect();
            match self.extract(Attempt { member: creator, timeout }, handles).await {
                Err(Error::Unreachable(_)) if is_provisional && std::mem::take(&mut has_retry) => {}
                objects => break (keys, objects?),
            }
        };

        let minimum = self.settings().copies;
        let mut commit = Commit::new(&[]);
        let mut reached = 0;
        for effort in [ProbeEffort::Fresh, ProbeEffort::Thorough] {
            self.prepare(effort).await;
            let lacking = commit.first_round(&self.members()).scope;
            reached = commit.holders().len() + self.split::<()>(&lacking).0.len();
            if reached < minimum {
                continue;
            }

            let results = self.insert(&mut commit, &objects).await?;
            match commit.verdict(minimum) {
                Verdict::TooFewCopies => reached = commit.holders().len(),
                Verdict::Superseded => {
                    return self.roll_back(&keys).await.and(Err(Error::Refused(Refusal::KeySuperseded)));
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

        self.roll_back(&keys).await.and(Err(Error::TooFewCopies(reached)))
    }

    /// Returns an HSM's keys as masked objects.
    pub(super) async fn extract(
        &mut self,
        holder: Attempt,
        handles: Vec<KeyHandle>,
    ) -> Result<Vec<MaskedObject>, Error> {
        let objects = self.send_once(holder, ExtractKeys { handles }).await?;
        objects.into_iter().collect::<Result<_, _>>().map_err(Error::Refused)
    }

    /// Commits new keys under their existing handles on the members that lack them, and returns the results so far.
    pub(super) async fn insert(
        &mut self,
        commit: &mut Commit<ServerError>,
        objects: &[MaskedObject],
    ) -> Result<ServerResults<()>, Error> {
        let mut next = Some(commit.first_round(&self.members()));
        while let Some(round) = next {
            next = commit.record(&round, self.insert_as(&round.scope, objects, round.existing).await?);
        }
        Ok(commit.results().map(|(number, result)| (number, result.clone())).collect())
    }

    async fn insert_as(
        &mut self,
        scope: &[usize],
        objects: &[MaskedObject],
        existing: OnConflict,
    ) -> Result<ServerResults<()>, Error> {
        let copies = objects.iter().map(|object| KeyCopy { object: object.clone(), existing }).collect();
        let all_rows = |rows: Vec<Result<_, _>>| {
            rows.into_iter().try_for_each(|row| row.map(drop).map_err(ServerError::Refused))
        };
        let results = self.send_round(scope, &PreparedRequest::new(InsertKeys { copies })?).await;
        Ok(results.into_iter().map(|(number, result)| (number, result.and_then(all_rows))).collect())
    }

    async fn import_on_one(&mut self, from: &[&Key], import: &ImportKey) -> Result<(usize, Vec<Key>), Error> {
        let request = request_for(from, import.clone())?;
        let (creator, ImportedKey { key, details }) =
            self.fail_over(from, &request, RetryPolicy::Failover).await?;
        let key = Key {
            is_pinned: Creation::Import(import).is_for_session(),
            initial_attributes: Some(Arc::new(details.into_parts().1)),
            ..Key::new(key.handle, Some(key.identity), creator)
        };
        Ok((creator, vec![key]))
    }

    async fn create_on_one(
        &mut self,
        from: &[&Key],
        create: &CreateKeys,
    ) -> Result<(usize, Vec<Key>), Error> {
        let is_pinned = Creation::Keys(create).is_for_session();
        let key = |creator, handle, identity| Key { is_pinned, ..Key::new(handle, identity, creator) };
        let needs_primes = |spec| {
            matches!(spec, KeySpec::Rsa { .. } | KeySpec::RsaWithExponent { .. } | KeySpec::Dsa { .. })
        };
        let is_slow = matches!(&create.source, KeySource::Generate(generate) if needs_primes(generate.spec));
        let policy = if is_slow { RetryPolicy::AfterFailure } else { RetryPolicy::Failover };

        match self.fail_over(from, &creation_request(from, create, create.clone())?, policy).await {
            // The fallback below cannot set the properties that protocol version 10 or a later one has added.
            Err(Error::Refused(Refusal::OlderRelease)) if create.properties.since() < TENTH => {}
            created => {
                let (creator, keys) = created?;
                return Ok((
                    creator,
                    keys.into_iter().map(|new| key(creator, new.handle, Some(new.identity))).collect(),
                ));
            }
        }

        // HSMs of earlier releases create a token key first, and restrict it afterwards.
        let one = |(creator, handle)| (creator, vec![handle]);
        let (creator, handles) = match create.source.clone() {
            KeySource::Generate(generate) => self.create_once(from, create, generate).await?,
            KeySource::Unwrap(unwrap) => one(self.create_once(from, create, unwrap).await?),
            KeySource::Public(public) => one(self.create_once(from, create, public).await?),
            KeySource::Derive(derive) => one(self.create_once(from, create, derive).await?),
        };
        let keys: Vec<_> = handles.into_iter().map(|handle| key(creator, handle, None)).collect();

        for (key, properties) in keys.iter().zip(&create.properties) {
            for property in properties {
                if let Err(error) = self.restrict(creator, key.handle, property.clone()).await {
                    return self.roll_back(&keys).await.and(Err(error));
                }
            }
        }
        Ok((creator, keys))
    }

    async fn create_once<O: Operation>(
        &mut self,
        from: &[&Key],
        create: &CreateKeys,
        operation: O,
    ) -> Result<(usize, O::Reply), Error> {
        self.fail_over(from, &creation_request(from, create, operation)?, RetryPolicy::SameMember).await
    }

    async fn restrict(&mut self, creator: usize, handle: KeyHandle, property: Property) -> Result<(), Error> {
        match property {
            Property::SharedWith(names) => {
                let all = self.send_to(creator, ListUsers).await?;
                let users = names.iter().map(|name| user_id(&all, name)).collect::<Result<_, _>>()?;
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

    /// Deletes the keys of a failed creation. A key without an identity is deleted only from its creator, because
    /// another HSM may have a different key under that handle.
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

/// Prepares `operation`, which creates the keys of `create`.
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
