//! The rules for finding and listing keys with their identities.
//!
//! A handle can come to refer to another key, because handles are reused. A key's *identity* is a hash that tells such
//! keys apart. A [`KeyRef`], or reference, is a handle together with an identity.

use std::ops::Bound;
use std::sync::Arc;

use super::hash::sha256_of;
use super::{Accepted, Context, CopiedKey, Decide, Hsm, Key, Material, RuleResult};
use protocol::Refusal;
use protocol::attribute::Attributes;
use protocol::compare::PAGE;
use protocol::key::{FindHeldKeys, KeyClass, KeyHandle};
use protocol::key_summary::{FindLabelled, KeyQuorum, KeySummaries, KeySummary, SummarizeKeys};
use protocol::message::Terms;
use protocol::quorum::Service;
use protocol::search::{KeyRef, SearchKeys};

impl Decide for SearchKeys {
    fn decide(&self, context: &Context<'_>) -> RuleResult<Vec<KeyRef>> {
        let handles = match self {
            Self::Usable(find) => find.decide(context)?.reply,
            Self::Held(find) => FindHeldKeys { find: find.clone() }.decide(context)?.reply,
            Self::All => context.hsm.keys.tokens().map(|(handle, _)| *handle).collect(),
        };
        let found = handles.into_iter().map(|handle| context.hsm.key_ref(handle));
        Ok(Accepted::read(found.collect::<Result<_, _>>()?))
    }
}

impl Decide for SummarizeKeys {
    fn decide(&self, context: &Context<'_>) -> RuleResult<KeySummaries> {
        let (caller, _) = context.user()?;
        let sees_all = context.is_co_or_au();
        let after = self.after.map_or(Bound::Unbounded, Bound::Excluded);
        let mut keys =
            context.hsm.keys.tokens_after(after).filter(|(_, key)| sees_all || key.is_usable_by(caller));
        let summary = |(handle, key): (&KeyHandle, &Arc<Key>)| context.hsm.summary(*handle, key);
        let page = keys.by_ref().take(PAGE).map(summary).collect();
        Ok(Accepted::read(KeySummaries { keys: page, is_last: keys.next().is_none() }))
    }
}

impl Decide for FindLabelled {
    fn decide(&self, context: &Context<'_>) -> RuleResult<Vec<KeySummary>> {
        let (caller, _) = context.user()?;
        let keys = &context.hsm.keys;
        let is_visible =
            |key: &Key| if context.is_co_or_au() { key.attributes.token } else { keys.is_held(key, caller) };
        let found = keys
            .with_text(&self.label)
            .filter(|(_, key)| key.attributes.label == self.label && is_visible(key));
        Ok(Accepted::read(found.take(PAGE).map(|(handle, key)| context.hsm.summary(handle, key)).collect()))
    }
}

impl Context<'_> {
    /// Rejects a call whose handles no longer refer to the keys that the client expects. If the client is not logged
    /// in, every reference is rejected, so that the client learns nothing about keys.
    pub(super) fn check_key_refs(&self) -> Result<(), Refusal> {
        let is_expected = |key: &KeyRef| self.user().is_ok() && self.hsm.key_ref(key.handle) == Ok(*key);
        let Terms { keys, context, .. } = self.env.terms;
        let mut expected = keys.iter().chain(context.iter().flat_map(|context| &context.key));
        if expected.all(is_expected) { Ok(()) } else { Err(Refusal::InvalidHandle) }
    }
}

impl Hsm {
    /// Returns a handle with the identity of the key that it refers to.
    ///
    /// # Errors
    ///
    /// Fails if no key has the handle.
    pub fn key_ref(&self, handle: KeyHandle) -> Result<KeyRef, Refusal> {
        self.keys.get(handle).map(|key| self.reference(handle, key))
    }

    fn summary(&self, handle: KeyHandle, key: &Key) -> KeySummary {
        let quorum =
            match [Service::UseKey, Service::ManageKey].map(|service| self.required_m(service, handle)) {
                [None, None] => None,
                [to_use, to_manage] => {
                    Some(KeyQuorum { to_use: to_use.unwrap_or(1), to_manage: to_manage.unwrap_or(1) })
                }
            };
        KeySummary {
            handle,
            identity: self.identity_of(handle, key),
            class: key.attributes.class,
            key_type: key.attributes.key_type,
            pair: key.attributes.kcv.filter(|_| key.attributes.class != KeyClass::Secret),
            label: key.attributes.label.clone(),
            owner: key.owner,
            shared_with: key.shared_with.iter().copied().collect(),
            quorum,
        }
    }

    pub(super) fn reference(&self, handle: KeyHandle, key: &Key) -> KeyRef {
        KeyRef { handle, identity: self.identity_of(handle, key) }
    }

    /// Returns a key's identity, which is a hash of the properties that never change.
    ///
    /// An application may import the same value again, and get a handle that another key had before. So the identity of
    /// a session key also includes the HSM's reboot count. It then never equals the identity of a token key, or of a
    /// session key from before a restart.
    pub(super) fn identity_of(&self, handle: KeyHandle, key: &Key) -> [u8; 16] {
        let owner = self.users.get(&key.owner).map(|user| user.name.folded());
        let reboots = (!key.attributes.token).then_some(self.reboots);
        identity(handle, &key.material, &key.attributes, owner, reboots)
    }
}

impl CopiedKey {
    /// Returns the reference of the copied key. The copy has its owner's name, so the owner need not exist on this HSM.
    pub(super) fn reference(&self) -> KeyRef {
        self.reference_under(self.handle)
    }

    /// Returns the reference that the copied key has if it is inserted under this handle.
    pub(super) fn reference_under(&self, handle: KeyHandle) -> KeyRef {
        let (_, owner_name) = &self.owner;
        let owner = Some(owner_name.to_ascii_lowercase());
        KeyRef { handle, identity: identity(handle, &self.material, &self.attributes, owner, None) }
    }
}

fn identity(
    handle: KeyHandle,
    material: &Material,
    attributes: &Attributes,
    owner: Option<String>,
    reboots: Option<u32>,
) -> [u8; 16] {
    let immutable = (handle, material.fingerprint, attributes.class, attributes.key_type, owner, reboots);
    // Encoding these types cannot fail.
    sha256_of(&immutable).unwrap_or_default().first_chunk().copied().unwrap_or_default()
}
