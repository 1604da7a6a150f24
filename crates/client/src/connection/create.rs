//! Creating keys. One HSM creates them whole but provisional; inserting them on all members commits them. Until then a
//! failure or an interrupt leaves nothing behind, and another HSM may be asked.

use super::keys::user_id;
use super::{Connection, Effort, Key, RetryPolicy, question};
use crate::Error;
use crate::ask::Answers;
use crate::cluster::{PreparedRequest, ServerError};
use crate::schedule::Attempt;
use protocol::amendment::{AmendKey, Amendment};
use protocol::creation::{CreateKeys, KeySource, Property};
use protocol::key::{DeleteKey, KeyHandle, KeySpec, Lifetime, SetKeyQuorum, ShareKey, Sharing};
use protocol::key_templates::SetKeyTemplates;
use protocol::masked::{Existing, ExtractKeys, InsertKeys, KeyCopy, MaskedObject};
use protocol::release::TENTH;
use protocol::user::ListUsers;
use protocol::{Operation, Refusal, Since};

impl Connection {
    /// Creates a key or a pair: a session key on one member, a token key on all that answer. The others get it by
    /// replication. `from` is the key that unwraps it, or from which it is derived.
    ///
    /// # Errors
    ///
    /// If there is no new key.
    pub async fn create(&mut self, from: &[&Key], create: &CreateKeys) -> Result<Vec<Key>, Error> {
        let mut has_retry = self.settings().retries;
        let (mut keys, insert) = loop {
            let (maker, keys) = self.create_on_one(from, create).await?;
            if keys.iter().all(|key| key.is_pinned) {
                return Ok(keys);
            }
            let is_provisional = keys.iter().all(|key| key.identity.is_some());
            let has_fallback = is_provisional && has_retry && self.can_fail_over();
            let timeout = has_fallback.then_some(self.settings().failover_timeout);
            let handles = keys.iter().map(|key| key.handle).collect();
            match self.extract(Attempt { member: maker, timeout }, handles).await {
                Err(Error::Unreachable(_)) if is_provisional && std::mem::take(&mut has_retry) => {}
                insert => break (keys, insert?),
            }
        };
        let (mut holders, mut reached) = (Vec::new(), 0);
        for effort in [Effort::Fresh, Effort::Thorough] {
            self.prepare(effort).await;
            let others: Vec<_> =
                self.members().into_iter().filter(|number| !holders.contains(number)).collect();
            reached = holders.len() + self.split::<()>(&others).0.len();
            if reached < self.settings().copies {
                continue;
            }
            let answers = self.insert(&others, &insert).await?;
            // Replication would delete the other copies, too.
            if answers.iter().any(|(_, answer)| *answer == Err(ServerError::Refused(Refusal::KeySuperseded)))
            {
                return self.roll_back(&keys).await.and(Err(Error::Refused(Refusal::KeySuperseded)));
            }
            holders.extend(answers.iter().filter(|(_, answer)| answer.is_ok()).map(|(number, _)| *number));
            reached = holders.len();
            if reached >= self.settings().copies {
                if let Err(partial) = self.outcome(&answers) {
                    tracing::warn!("a new key waits for replication: {partial}");
                }
                keys.iter_mut().for_each(|key| key.holders.clone_from(&holders));
                return Ok(keys);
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
        let objects = self.ask_once(holder, ExtractKeys { handles }).await?;
        objects.into_iter().collect::<Result<_, _>>().map_err(Error::Refused)
    }

    /// Commits new keys under the handles that they have.
    pub(super) async fn insert(
        &mut self,
        scope: &[usize],
        objects: &[MaskedObject],
    ) -> Result<Answers<()>, Error> {
        let mut answers = self.insert_as(scope, objects, Existing::Commit).await?;
        let older =
            answers.extract_if(.., |(_, answer)| *answer == Err(ServerError::Refused(Refusal::OlderRelease)));
        let older: Vec<_> = older.map(|(number, _)| number).collect();
        if !older.is_empty() {
            answers.extend(self.insert_as(&older, objects, Existing::Compare).await?);
        }
        Ok(answers)
    }

    async fn insert_as(
        &mut self,
        scope: &[usize],
        objects: &[MaskedObject],
        existing: Existing,
    ) -> Result<Answers<()>, Error> {
        let copies = objects.iter().map(|object| KeyCopy { object: object.clone(), existing }).collect();
        let whole = |rows: Vec<Result<_, _>>| {
            rows.into_iter().try_for_each(|row| row.map(drop).map_err(ServerError::Refused))
        };
        let answers = self.round(scope, &PreparedRequest::new(InsertKeys { copies })?).await;
        Ok(answers.into_iter().map(|(number, answer)| (number, answer.and_then(whole))).collect())
    }

    async fn create_on_one(
        &mut self,
        from: &[&Key],
        create: &CreateKeys,
    ) -> Result<(usize, Vec<Key>), Error> {
        let is_pinned =
            create.source.templates().iter().all(|template| template.lifetime == Lifetime::Session);
        let key = |maker, handle, identity| Key { is_pinned, ..Key::new(handle, identity, maker) };
        let needs_primes = |spec| {
            matches!(spec, KeySpec::Rsa { .. } | KeySpec::RsaWithExponent { .. } | KeySpec::Dsa { .. })
        };
        let is_slow = matches!(&create.source, KeySource::Generate(generate) if needs_primes(generate.spec));
        let policy = if is_slow { RetryPolicy::AfterFailure } else { RetryPolicy::Failover };
        match self.fail_over(from, &question(from, create.clone())?, policy).await {
            // No separate request sets a property of a later version.
            Err(Error::Refused(Refusal::OlderRelease)) if create.properties.since() < TENTH => {}
            created => {
                let (maker, keys) = created?;
                return Ok((
                    maker,
                    keys.into_iter().map(|new| key(maker, new.handle, Some(new.identity))).collect(),
                ));
            }
        }
        // HSMs of earlier releases create a lasting key first, and restrict it afterwards.
        let one = |(maker, handle)| (maker, vec![handle]);
        let (maker, handles) = match create.source.clone() {
            KeySource::Generate(generate) => self.once(from, generate).await?,
            KeySource::Unwrap(unwrap) => one(self.once(from, unwrap).await?),
            KeySource::Public(public) => one(self.once(from, public).await?),
            KeySource::Derive(derive) => one(self.once(from, derive).await?),
        };
        let keys: Vec<_> = handles.into_iter().map(|handle| key(maker, handle, None)).collect();
        for (key, properties) in keys.iter().zip(&create.properties) {
            for property in properties {
                if let Err(error) = self.restrict(maker, key.handle, property.clone()).await {
                    return self.roll_back(&keys).await.and(Err(error));
                }
            }
        }
        Ok((maker, keys))
    }

    async fn once<O: Operation>(&mut self, from: &[&Key], operation: O) -> Result<(usize, O::Reply), Error> {
        self.fail_over(from, &question(from, operation)?, RetryPolicy::SameMember).await
    }

    async fn restrict(&mut self, maker: usize, handle: KeyHandle, property: Property) -> Result<(), Error> {
        match property {
            Property::SharedWith(names) => {
                let all = self.send_to(maker, ListUsers).await?;
                let users = names.iter().map(|name| user_id(&all, name)).collect::<Result<_, _>>()?;
                self.send_to(maker, ShareKey { handle, users, sharing: Sharing::Share }).await
            }
            Property::Unmodifiable => {
                self.send_to(maker, AmendKey { handle, amendment: Amendment::Unmodifiable }).await
            }
            Property::UseQuorum(_) => Err(Error::Refused(Refusal::OlderRelease)),
            Property::Quorum(m) => self.send_to(maker, SetKeyQuorum { handle, m }).await,
            Property::Templates(templates) => {
                self.send_to(maker, SetKeyTemplates { handle, templates }).await
            }
        }
    }

    /// Deletes new keys again. Without an identity only from their maker: another HSM may have another key by that handle.
    async fn roll_back(&mut self, keys: &[Key]) -> Result<(), Error> {
        // An interrupt must not end this, too.
        self.cluster.interrupt().clear();
        self.prepare(Effort::Fresh).await;
        for key in keys {
            let scope = if key.identity.is_some() { self.members() } else { key.holders.clone() };
            self.round(&scope, &question(&[key], DeleteKey { handle: key.handle })?).await;
        }
        Ok(())
    }
}
