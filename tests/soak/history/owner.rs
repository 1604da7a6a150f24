//! A client that creates, changes, uses and deletes keys of its own, and its model of them.

use ::client::{Client, Connection, Error, Key};
use protocol::Refusal;
use protocol::attribute::{Attribute, ReadAttributes, Value};
use protocol::creation::Property;
use protocol::key::{DescribeKey, FindKeys, KeyClass, Sharing};
use protocol::search::SearchKeys;
use testutils::signer::{create, sign};

use crate::random::SeededRandom;

pub(super) struct Owner {
    client: Client,
    random: SeededRandom,
    number: usize,
    steps: usize,
    signatures: usize,
    keys: Vec<Model>,
    /// Keys that no HSM was able to create.
    unborn: Vec<String>,
}

/// `None` is what a failure has left open.
#[derive(Debug)]
struct Model {
    name: String,
    key: Key,
    exists: Option<bool>,
    is_shared: Option<bool>,
    label: Option<String>,
    /// A change has missed an HSM, so that a merge may choose another label, or withdraw a share.
    may_diverge: bool,
}

impl Owner {
    pub(super) fn new(client: Client, seed: u64, number: usize) -> Self {
        let random = SeededRandom::new(seed, &format!("owner {number}"));
        Self { client, random, number, steps: 0, signatures: 0, keys: Vec::new(), unborn: Vec::new() }
    }

    pub(super) fn step(&mut self) {
        self.steps += 1;
        let name = format!("{}-{}", self.number, self.steps);
        let mut recent: Vec<_> =
            self.keys.iter_mut().rev().filter(|model| model.exists != Some(false)).take(4).collect();
        let choice = self.random.below(20);
        if recent.is_empty() || choice < 2 {
            return self.create(name);
        }
        let model = recent.swap_remove(self.random.below(recent.len()));
        let done = self.client.run(async |cluster| match choice {
            2 => {
                let deleted = cluster.delete(&model.key).await;
                model.exists = deleted.is_ok().then_some(false);
                deleted
            }
            3..7 => {
                let shares = model.is_shared == Some(false);
                let done = cluster
                    .share(&model.key, "bob", if shares { Sharing::Share } else { Sharing::Unshare })
                    .await;
                (model.is_shared, model.may_diverge) =
                    (done.is_ok().then_some(shares), model.may_diverge || done.is_err());
                done
            }
            7..11 => {
                let done =
                    cluster.set_attribute(&model.key, Attribute::Label, Value::Text(name.clone())).await;
                (model.label, model.may_diverge) =
                    (done.is_ok().then_some(name), model.may_diverge || done.is_err());
                done
            }
            11..14 => try_quorum_keys(cluster).await,
            _ => sign(cluster, &model.key, &model.name).await.inspect(|()| self.signatures += 1),
        });
        assert!(
            model.exists != Some(true) || !done.is_err_and(|error| error.is_gone()),
            "{model:?} is reported as missing"
        );
    }

    fn create(&mut self, name: String) {
        match self.client.run(async |cluster| create(cluster, &name, vec![with_bob()]).await) {
            Ok(key) => self.keys.push(Model {
                label: Some(name.clone()),
                name,
                key,
                exists: Some(true),
                is_shared: Some(true),
                may_diverge: false,
            }),
            // An HSM that was lost during the commit may have it.
            Err(Error::TooFewCopies(_)) => {}
            Err(_) => self.unborn.push(name),
        }
    }

    /// Once the HSMs are equal.
    pub(super) fn verify(&self, judge: &Client) {
        println!(
            "history: client {}: {} steps, {} keys, {} signatures",
            self.number,
            self.steps,
            self.keys.len(),
            self.signatures
        );
        assert!(self.signatures > 0);
        let verified = judge.run(async |cluster| {
            for name in &self.unborn {
                assert!(find(cluster, name).await?.is_empty(), "{name} is an orphan");
            }
            for model in &self.keys {
                let found = find(cluster, &model.name).await?;
                assert!(found.iter().all(|key| key.id() == model.key.id()), "{model:?} has an orphan twin");
                assert_ne!(model.exists, Some(found.is_empty()), "{model:?} is lost, or has returned");
                let Some(key) = found.first() else { continue };
                let is_shared =
                    !cluster.ask(&[key], DescribeKey { handle: key.handle }).await?.shared_with.is_empty();
                let label = cluster.ask(&[key], ReadAttributes { handle: key.handle }).await?.label;
                assert!(!is_shared || model.is_shared != Some(false), "{model:?} is shared again");
                assert!(
                    model.may_diverge
                        || (Some(is_shared), Some(&label)) == (model.is_shared, model.label.as_ref()),
                    "{model:?} has lost a change: {is_shared}, {label}"
                );
                sign(cluster, key, &model.name).await?;
            }
            Ok(())
        });
        verified.unwrap();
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

fn with_bob() -> Property {
    Property::SharedWith(vec!["bob".to_owned()])
}
