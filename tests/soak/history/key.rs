//! The model of one key, and the changes that update it.

use client::{Connection, Error, Key};
use protocol::attribute::{Attribute, Value};
use protocol::creation::Property;
use protocol::key::Sharing;
use testutils::signer::create;

/// The last acknowledged value of each property of a key; `None` if a failed change has left it in doubt.
#[derive(Debug)]
pub(super) struct Model {
    pub(super) name: String,
    pub(super) key: Key,
    pub(super) exists: Option<bool>,
    pub(super) is_shared: Option<bool>,
    label: Option<String>,
    derives: Option<bool>,
}

impl Model {
    /// Creates a key that is shared with bob.
    pub(super) async fn create(cluster: &mut Connection, name: &str) -> Result<Self, Error> {
        Ok(Self {
            key: create(cluster, name, vec![with_bob()]).await?,
            name: name.to_owned(),
            label: Some(name.to_owned()),
            exists: Some(true),
            is_shared: Some(true),
            derives: Some(false),
        })
    }

    pub(super) async fn delete(&mut self, cluster: &mut Connection) -> Result<(), Error> {
        let done = cluster.delete(&self.key).await;
        self.exists = done.is_ok().then_some(false);
        done
    }

    pub(super) async fn share(&mut self, cluster: &mut Connection, shares: bool) -> Result<(), Error> {
        let done =
            cluster.share(&self.key, "bob", if shares { Sharing::Share } else { Sharing::Unshare }).await;
        self.is_shared = done.is_ok().then_some(shares);
        done
    }

    pub(super) async fn set_label(&mut self, cluster: &mut Connection, label: String) -> Result<(), Error> {
        let done = cluster.set_attribute(&self.key, Attribute::Label, Value::Text(label.clone())).await;
        self.label = done.is_ok().then_some(label);
        done
    }

    pub(super) async fn set_derive(&mut self, cluster: &mut Connection, derives: bool) -> Result<(), Error> {
        let done = cluster.set_attribute(&self.key, Attribute::Derive, Value::Byte(derives.into())).await;
        self.derives = done.is_ok().then_some(derives);
        done
    }

    /// Asserts that no HSM that responds contradicts an acknowledged change.
    pub(super) async fn audit(&self, cluster: &mut Connection, key: &Key) -> Result<(), Error> {
        for (member, (description, attributes)) in cluster.inspect(key).await? {
            let must = |holds: bool, violation: &str| assert!(holds, "{violation} on {member}: {self:?}");
            let is_shared = !description.shared_with.is_empty();
            must(self.exists != Some(false), "a deleted key has returned");
            must(!is_shared || self.is_shared != Some(false), "a revoked share has returned");
            must(is_shared || self.is_shared != Some(true), "an acknowledged share is lost");
            must(
                self.label.as_ref().is_none_or(|label| *label == attributes.label),
                "an acknowledged label is lost",
            );
            must(
                self.derives.is_none_or(|derives| derives == attributes.derive),
                "an acknowledged flag is lost",
            );
        }
        Ok(())
    }
}

pub(super) fn with_bob() -> Property {
    Property::SharedWith(vec!["bob".to_owned()])
}
