//! Creates keys in the cluster.
//!
//! A session key is created on one HSM, and stays there. A token key takes three steps. First one HSM, the *creator*,
//! creates a complete but *provisional* key, which ends with the connection. The client then extracts the key as a
//! *masked object*, which is a copy encrypted for the cluster's HSMs. Finally it *commits* the key by inserting that
//! copy on all members. Until the commit, a failure or an interrupt leaves nothing behind, so the creation can start
//! again on another HSM.

use std::slice;
use std::sync::Arc;

use super::{Connection, Key, ProbeEffort, RetryPolicy, request_for};
use crate::Error;
use crate::cluster::{PreparedRequest, ServerError};
use crate::commit::{Commit, Verdict};
use crate::dispatch::ServerResults;
use crate::schedule::Attempt;
use protocol::Refusal;
use protocol::creation::{CreateKeys, KeySource};
use protocol::import::{ImportKey, ImportedKey};
use protocol::key::{DeleteKey, KeyHandle, KeySpec, Lifetime};
use protocol::masked::{ExtractKeys, InsertKeys, KeyCopy, MaskedObject, OnConflict};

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
        self.create_from(from, Creation::Keys(create), None).await
    }

    /// Works like [`create`](Self::create), but can also import a key. If a member is `preferred`, it is tried first.
    pub(super) async fn create_from(
        &mut self,
        from: &[&Key],
        creation: Creation<'_>,
        preferred: Option<usize>,
    ) -> Result<Vec<Key>, Error> {
        let mut has_retry_left = self.settings().retries;
        let (mut keys, objects) = loop {
            let (creator, keys) = match creation {
                Creation::Keys(create) => self.create_on_one(from, create, preferred).await?,
                Creation::Import(import) => self.import_on_one(from, import, preferred).await?,
            };
            if keys.iter().all(|key| key.is_session_key) {
                return Ok(keys);
            }

            let has_fallback = has_retry_left && self.can_fail_over();
            let timeout = has_fallback.then_some(self.settings().failover_timeout);
            let handles = keys.iter().map(|key| key.handle).collect();
            match self.extract(Attempt { member: creator, timeout }, handles).await {
                Err(Error::Unreachable(_)) if has_retry_left => has_retry_left = false,
                objects => break (keys, objects?),
            }
        };

        let min_copies = self.settings().copies;
        let mut commit = Commit::new(&[]);
        let mut possible_copies = 0;
        // Commit the keys. If too few members get them, try once more, this time waiting for slow members too.
        for effort in [ProbeEffort::Fresh, ProbeEffort::Thorough] {
            self.prepare(effort).await;
            let lacking = commit.lacking(&self.members());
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
        let copy = |object: &MaskedObject| KeyCopy {
            object: object.clone(),
            existing: OnConflict::Commit,
            planned: None,
        };
        let request = PreparedRequest::new(InsertKeys { copies: objects.iter().map(copy).collect() })?;
        let results = self.send_round(&commit.lacking(&self.members()), &request).await;

        // A member's result is an error if it refuses any of the objects.
        let first_refusal = |rows: Vec<Result<_, _>>| {
            rows.into_iter().try_for_each(|row| row.map(drop).map_err(ServerError::Refused))
        };
        commit.record(results.into_iter().map(|(number, result)| (number, result.and_then(first_refusal))));
        Ok(commit.results().map(|(number, result)| (number, result.clone())).collect())
    }

    /// Imports a key on one member, and returns that member with the key.
    async fn import_on_one(
        &mut self,
        from: &[&Key],
        import: &ImportKey,
        preferred: Option<usize>,
    ) -> Result<(usize, Vec<Key>), Error> {
        let request = request_for(from, import.clone())?;
        let (creator, ImportedKey { key, details }) =
            self.fail_over_from(preferred, from, &request, RetryPolicy::Failover).await?;
        let (_description, attributes) = details.into_parts();
        let key = Key {
            is_session_key: Creation::Import(import).is_for_session(),
            initial_attributes: Some(Arc::new(attributes)),
            ..Key::new(key, creator)
        };
        Ok((creator, vec![key]))
    }

    /// Creates a key or a key pair on one member, and returns that member with the keys.
    async fn create_on_one(
        &mut self,
        from: &[&Key],
        create: &CreateKeys,
        preferred: Option<usize>,
    ) -> Result<(usize, Vec<Key>), Error> {
        let is_session_key = Creation::Keys(create).is_for_session();
        let needs_primes = |spec| {
            matches!(spec, KeySpec::Rsa { .. } | KeySpec::RsaWithExponent { .. } | KeySpec::Dsa { .. })
        };
        // The search for primes can take seconds, so a long wait is no reason to turn to another member.
        let is_slow = matches!(&create.source, KeySource::Generate(generate) if needs_primes(generate.spec));
        let policy = if is_slow { RetryPolicy::AfterFailure } else { RetryPolicy::Failover };

        // A session key ends with its connection, so a retry after a lost response must create it anew, and must not
        // just get the HSM's earlier response again.
        let request = if is_session_key {
            PreparedRequest::never_replayed(create.clone())?.with_keys(from.iter().map(|key| key.id()))
        } else {
            request_for(from, create.clone())?
        };
        let (creator, keys) = self.fail_over_from(preferred, from, &request, policy).await?;
        Ok((creator, keys.into_iter().map(|new| Key { is_session_key, ..Key::new(new, creator) }).collect()))
    }

    /// Deletes the keys of a failed creation. Each HSM checks that the handle refers to this very key.
    async fn roll_back(&mut self, keys: &[Key]) -> Result<(), Error> {
        // The interrupt that ended the creation must not end the rollback, too.
        self.cluster.interrupt().clear();
        self.prepare(ProbeEffort::Fresh).await;
        for key in keys {
            self.send_round(&self.members(), &request_for(&[key], DeleteKey { handle: key.handle })?).await;
        }
        Ok(())
    }
}
