//! A client that creates, changes, uses and deletes keys of its own, and its model of them.

use client::{Connection, Error, Key};
use protocol::Refusal;
use protocol::creation::Property;
use protocol::key::{FindKeys, KeyClass};
use protocol::search::SearchKeys;
use testutils::signer::{create, sign};

use super::key::{Model, with_bob};
use super::{Actor, Role};

pub(super) struct Owner {
    actor: Actor,
    number: usize,
    steps: usize,
    acknowledged: usize,
    keys: Vec<Model>,
    /// Keys that no HSM was able to create.
    failed_creations: Vec<String>,
}

impl Owner {
    pub(super) fn new(actor: Actor, number: usize) -> Self {
        Self { actor, number, steps: 0, acknowledged: 0, keys: Vec::new(), failed_creations: Vec::new() }
    }

    fn create(&mut self, name: String) {
        match self.actor.client.run(async |cluster| Model::create(cluster, &name).await) {
            Ok(model) => self.keys.push(model),
            // An HSM that was lost during the commit may have it.
            Err(Error::TooFewCopies(_)) => {}
            Err(_) => self.failed_creations.push(name),
        }
    }
}

impl Role for Owner {
    fn step(&mut self) {
        self.steps += 1;
        if !self.keys.is_empty() {
            let model = &self.keys[self.keys.len() - 1 - self.actor.random.below(self.keys.len().min(8))];
            let _ = self.actor.client.run(async |cluster| model.audit(cluster, &model.key).await);
        }
        self.actor.risk_delay(4);
        let name = format!("{}-{}", self.number, self.steps);
        let recent = self.keys.iter_mut().rev().filter(|model| model.exists != Some(false));
        let mut recent: Vec<_> = recent.take(2).collect();
        let choice = self.actor.random.below(20);
        if recent.is_empty() || choice < 3 {
            return self.create(name);
        }
        let model = recent.swap_remove(self.actor.random.below(recent.len()));
        let flag = self.actor.random.below(2) == 0;
        let done = self.actor.client.run(async |cluster| match choice {
            3..5 => model.delete(cluster).await,
            5..11 => model.share(cluster, model.is_shared.map_or(flag, |is_shared| !is_shared)).await,
            11..14 => model.set_label(cluster, name).await,
            14..16 => model.set_derive(cluster, flag).await,
            16 => try_quorum_keys(cluster).await,
            _ => sign(cluster, &model.key, &model.name).await,
        });
        self.acknowledged += usize::from(done.is_ok());
        // Choice 16 uses other keys, which other clients delete.
        let is_gone = choice != 16 && done.is_err_and(|error| error.is_gone());
        assert!(model.exists != Some(true) || !is_gone, "a key is reported as missing: {model:?}");
        if model.exists.is_none() && is_gone {
            // It is not worth more steps, and may still turn up on a member that was down.
            self.keys.retain(|model| model.exists.is_some());
        }
    }

    fn verify(&mut self, verifier: &Actor) -> String {
        let verified = verifier.client.run(async |cluster| {
            for name in &self.failed_creations {
                assert!(find(cluster, name).await?.is_empty(), "a failed creation has left {name}");
            }
            for model in &self.keys {
                let found = find(cluster, &model.name).await?;
                assert!(found.iter().all(|key| key.id() == model.key.id()), "a key has a twin: {model:?}");
                assert!(model.exists != Some(true) || !found.is_empty(), "a key is lost: {model:?}");
                let Some(key) = found.first() else { continue };
                model.audit(cluster, key).await?;
                sign(cluster, key, &model.name).await?;
            }
            Ok(())
        });
        verified.unwrap();
        format!(
            "{} steps with keys, {} acknowledged, {} keys",
            self.steps,
            self.acknowledged,
            self.keys.len()
        )
    }
}

/// Creates a key with a quorum, and tries to sign with those of all clients, however new.
async fn try_quorum_keys(cluster: &mut Connection) -> Result<(), Error> {
    for key in find(cluster, "quorum").await? {
        let refused =
            sign(cluster, &key, "quorum").await.expect_err("a key with a quorum has signed without approval");
        if matches!(refused, Error::Refused(Refusal::MxnAuthFailed)) {
            let _ = cluster.delete(&key).await;
        }
    }
    create(cluster, "quorum", vec![with_bob(), Property::Quorum(2)]).await.map(drop)
}

pub(super) async fn find(cluster: &mut Connection, id: &str) -> Result<Vec<Key>, Error> {
    cluster
        .find(&SearchKeys::Held(FindKeys {
            id: Some(id.to_owned()),
            class: Some(KeyClass::Private),
            ..FindKeys::default()
        }))
        .await
}
