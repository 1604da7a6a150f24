//! The [`Key`] that an HSM stores, and the rules for generating, finding, sharing and deleting keys.
//!
//! Keys belong to crypto users (CUs). A key may have an *M value*, which is the number of its users who must approve an
//! operation with it.

use std::collections::BTreeSet;
use std::slice;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::hash::sha256;
use super::key_format::BareKey;
use super::template::with_template;
use super::{
    Accepted, Computation, ComputationOutput, Context, Decide, Event, FingerprintCache, Hsm, Material,
    RuleError, RuleResult, SessionId, Work, WorkOutput,
};
use protocol::Refusal;
use protocol::attribute::Attributes;
use protocol::key::{
    CreatePublicByTemplate, CreatePublicKey, DeleteKey, DescribeKey, FindHeldKeys, FindKeys,
    GenerateByTemplate, GenerateKey, KeyClass, KeyDescription, KeyHandle, KeyList, KeyRelation, KeySpec,
    Lifetime, ListKeys, PublicKeyInfo, ReadPublicKey, SetKeyQuorum, ShareKey, Sharing, Template,
};
use protocol::key_properties::KeyProperties;
use protocol::right::Right;
use protocol::user::UserId;

/// The lowest index that a key's handle can have within a node's range of handles. AWS reserves the lower indices.
pub const FIRST_INDEX: u32 = 6;

/// The maximum number of users that a key is shared with. This is also the highest M value of a key.
pub(super) const MAX_SHARED: usize = 8;

/// The range of RSA modulus sizes, which must be multiples of 256.
const RSA_BITS: std::ops::RangeInclusive<u32> = 2048..=4096;

/// The range of RSA public exponents, which must be odd.
const EXPONENTS: std::ops::RangeInclusive<u32> = 65_537..=0x7fff_ffff;

/// The maximum length of a generic secret, in bytes.
const MAX_GENERIC_SECRET: u32 = 3584;

/// A key's value, encrypted.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Wrapped(#[serde(with = "serde_bytes")] pub Vec<u8>);

/// A key stored in an HSM.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "BareKey")]
pub struct Key {
    /// The key's attributes.
    pub attributes: Attributes,
    /// The key's encrypted value.
    pub material: Material,
    /// The CU who created the key.
    pub owner: UserId,
    /// The other CUs who may use the key.
    pub shared_with: BTreeSet<UserId>,
    /// The number of users who must approve a change to the key. As many must approve its use, unless
    /// [`KeyProperties::use_quorum`] is set. Both 0 and 1 mean that no approval is needed.
    pub m_value: u8,
    /// The number of changes to the key that a quorum has approved. A copy with a lower number is older, and would
    /// undo such a change. The HSM refuses to insert that copy if the copy's M value is at least 2. A key that gets
    /// a quorum starts at the highest number that the HSM knows for the key's value.
    ///
    /// The two highest bits are not part of the number. They are the key's [marks](protocol::compare::MARKS), which
    /// record that the key may protect other keys.
    pub approved: u32,
    /// The properties that the first release's key format has no field for. Events and snapshots encode them
    /// separately.
    #[serde(skip)]
    pub properties: KeyProperties,
    /// Whether the key counts as having encrypted data, which trusting the key would make unreadable. One HSM sets this
    /// during ordinary use, so no comparison of keys includes it. Only the key's record stores it. Every key from
    /// before release 2.0.0 counts.
    #[serde(skip)]
    pub has_encrypted: bool,
    /// The hashes by which clients compare this key between HSMs, cached until the key changes.
    #[serde(skip)]
    pub prints: FingerprintCache,
}

impl Key {
    pub(super) fn is_usable_by(&self, user: UserId) -> bool {
        self.attributes.class == KeyClass::Public || self.is_held_by(user)
    }

    /// Returns whether the user owns the key, or it is shared with them.
    pub(super) fn is_held_by(&self, user: UserId) -> bool {
        self.owner == user || self.shared_with.contains(&user)
    }

    /// Returns whether either key can decrypt what the other encrypts: they have the same value, or have the same
    /// modulus and so form a pair.
    pub(super) fn is_related_to(&self, other: &Self) -> bool {
        let own = &self.attributes;
        let theirs = &other.attributes;
        self.has_value_of(other)
            || (own.key_type == theirs.key_type && own.modulus.is_some() && own.modulus == theirs.modulus)
    }

    pub(super) fn has_value_of(&self, other: &Self) -> bool {
        self.material.fingerprint == other.material.fingerprint
    }

    /// Returns whether the key can be given the M value `m`. Only a secret or private token key can have an M value,
    /// and the value can be set only once.
    pub(super) fn can_take_quorum(&self, m: u8) -> bool {
        let is_eligible =
            self.attributes.token && self.attributes.class != KeyClass::Public && self.m_value < 2;
        is_eligible && self.has_users_for(m)
    }

    /// Returns whether `m` is a valid M value for this key: at least 2, and at most the number of its users, including
    /// the owner. It cannot exceed [`MAX_SHARED`] either.
    pub(super) fn has_users_for(&self, m: u8) -> bool {
        (2..=self.shared_with.len().saturating_add(1).min(MAX_SHARED)).contains(&m.into())
    }

    /// Returns the number of shares that the key needs for both of its M values. The owner is always one of its users.
    pub(super) fn needed_shares(&self) -> usize {
        usize::from(self.m_value.max(self.properties.use_quorum.unwrap_or_default())).saturating_sub(1)
    }

    pub(super) fn description(&self) -> KeyDescription {
        KeyDescription {
            owner: self.owner,
            shared_with: self.shared_with.iter().copied().collect(),
            lifetime: self.lifetime(),
            m_value: self.m_value,
        }
    }

    fn lifetime(&self) -> Lifetime {
        if self.attributes.token { Lifetime::Token } else { Lifetime::Session }
    }
}

impl Decide for GenerateKey {
    fn decide(&self, context: &Context<'_>) -> RuleResult<Vec<KeyHandle>> {
        let classes = classes_of(self.spec)?;
        context.check_template(&self.template, classes)?;
        // A rule generates nothing itself. It asks for that work, and is then run again with the result in `worked`.
        match context.env.worked {
            Some(WorkOutput::Generated(new)) if new.len() == classes.len() => {
                context.create(&self.template, new)
            }
            _ => Err(RuleError::Needs(Work::Generate(self.spec))),
        }
    }
}

impl Decide for GenerateByTemplate {
    fn decide(&self, context: &Context<'_>) -> RuleResult<Vec<KeyHandle>> {
        let classes = classes_of(self.spec)?;
        if self.templates.len() != classes.len() {
            return Err(Refusal::InvalidInput.into());
        }
        context.check_key_templates(&self.templates)?;
        match context.env.worked {
            Some(WorkOutput::Generated(new)) if new.len() == classes.len() => context.create_each(
                new.iter().zip(&self.templates).map(|(new, template)| with_template(new, template)).collect(),
            ),
            _ => Err(RuleError::Needs(Work::Generate(self.spec))),
        }
    }
}

impl Decide for CreatePublicKey {
    fn decide(&self, context: &Context<'_>) -> RuleResult<KeyHandle> {
        let label = self.label.clone();
        let id = self.id.clone();
        let template = Template { label, id, lifetime: self.lifetime, ..Template::default() };
        context.check_template(&template, &[KeyClass::Public])?;
        let key = context.computed(Computation::ImportPublic(self.key.clone()), ComputationOutput::key)?;
        // This request imports a key as AWS's Client SDK 3 does, and that SDK does not support Ed25519.
        if key.attributes.is_ed25519() {
            return Err(Refusal::InvalidInput.into());
        }
        context.import_key(&template, key.clone())
    }
}

impl Decide for CreatePublicByTemplate {
    fn decide(&self, context: &Context<'_>) -> RuleResult<KeyHandle> {
        context.check_key_templates(slice::from_ref(&self.template))?;
        let key = context.computed(Computation::ImportPublic(self.key.clone()), ComputationOutput::key)?;
        let (key, template) = with_template(key, &self.template);
        context.import_key(&template, key)
    }
}

impl Decide for ReadPublicKey {
    fn decide(&self, context: &Context<'_>) -> RuleResult<PublicKeyInfo> {
        let key = context.usable_key(self.handle)?;
        if key.attributes.class != KeyClass::Public {
            return Err(Refusal::KeyUnfit.into());
        }
        let value =
            context.computed(Computation::ReadPublic(key.material.clone()), ComputationOutput::bytes)?;
        Ok(Accepted::read(PublicKeyInfo(value.clone())))
    }
}

impl Decide for DeleteKey {
    fn decide(&self, context: &Context<'_>) -> RuleResult<()> {
        if !context.own_key(self.handle)?.attributes.destroyable {
            return Err(Refusal::KeyNotDestroyable.into());
        }
        Ok(Accepted::with_event(Event::KeyDeleted(self.handle)))
    }
}

impl Decide for FindKeys {
    fn decide(&self, context: &Context<'_>) -> RuleResult<Vec<KeyHandle>> {
        let (user, _) = context.user()?;
        let usable = context.hsm.keys.candidates(self).filter(|(_, key)| key.is_usable_by(user));
        Ok(Accepted::read(
            usable.filter(|(_, key)| meets_criteria(self, key)).map(|(handle, _)| handle).collect(),
        ))
    }
}

impl Decide for FindHeldKeys {
    fn decide(&self, context: &Context<'_>) -> RuleResult<Vec<KeyHandle>> {
        let (user, _) = context.user()?;
        let keys = &context.hsm.keys;
        let held = keys
            .candidates(&self.find)
            .filter(|(_, key)| meets_criteria(&self.find, key) && keys.is_held(key, user));
        Ok(Accepted::read(held.map(|(handle, _)| handle).collect()))
    }
}

impl Decide for DescribeKey {
    fn decide(&self, context: &Context<'_>) -> RuleResult<KeyDescription> {
        Ok(Accepted::read(context.usable_key(self.handle)?.description()))
    }
}

impl Decide for ShareKey {
    fn decide(&self, context: &Context<'_>) -> RuleResult<()> {
        let key = context.own_key(self.handle)?;
        let is_public = key.attributes.class == KeyClass::Public;
        let exceeds_limit = match self.sharing {
            Sharing::Share => context.hsm.exceeds_shares(self, MAX_SHARED),
            Sharing::Unshare if self.users.iter().all(|user| key.shared_with.contains(user)) => false,
            Sharing::Unshare => return Err(Refusal::InvalidInput.into()),
            Sharing::UnshareIfShared => false,
        };
        let names_nobody =
            self.users.is_empty() && (self.absent.is_empty() || self.sharing != Sharing::UnshareIfShared);
        if is_public || !key.attributes.token || names_nobody || exceeds_limit {
            return Err(Refusal::InvalidInput.into());
        }
        context.hsm.check_shareable_with(&self.users, key.owner)?;
        if self.sharing != Sharing::Share
            && context.hsm.needs_shares(self.handle, key, context.hsm.ended_by(self, key))
        {
            return Err(Refusal::KeyQuorumNeedsUser.into());
        }
        let handle = self.handle;
        let users = self.users.clone();
        let sharing = self.sharing;
        Ok(Accepted::with_event(Event::KeyShared { handle, users, sharing }))
    }
}

impl Decide for SetKeyQuorum {
    fn decide(&self, _: &Context<'_>) -> RuleResult<()> {
        Err(Refusal::ServiceNotOffered.into())
    }
}

impl Decide for ListKeys {
    fn decide(&self, context: &Context<'_>) -> RuleResult<KeyList> {
        if let Some(user) = self.user
            && !context.hsm.users.contains_key(&user)
        {
            return Err(Refusal::NoSuchUser.into());
        }
        let row = |(handle, key): (&KeyHandle, &Arc<Key>)| {
            let relation = match self.user {
                None => None,
                Some(user) if key.owner == user => Some(KeyRelation::Owned),
                Some(user) if key.shared_with.contains(&user) => Some(KeyRelation::Shared),
                Some(_) => return None,
            };
            Some((*handle, relation))
        };
        let keys: Vec<_> = context.hsm.keys.tokens().filter_map(row).collect();
        let hash = (self.hash && !keys.is_empty()).then(|| context.hsm.key_hash());
        Ok(Accepted::read(KeyList { keys, hash }))
    }
}

impl Context<'_> {
    /// Returns the key, if the caller may use it.
    pub(super) fn usable_key(&self, handle: KeyHandle) -> Result<&Arc<Key>, Refusal> {
        let (user, _) = self.user()?;
        let key = self.hsm.keys.seen_by(self.caller, handle)?;
        if key.is_usable_by(user) { Ok(key) } else { Err(Refusal::KeyAccessDenied) }
    }

    /// Returns the key, if the caller owns it.
    pub(super) fn own_key(&self, handle: KeyHandle) -> Result<&Arc<Key>, Refusal> {
        let (user, _) = self.user()?;
        let key = self.hsm.keys.seen_by(self.caller, handle)?;
        if key.owner == user { Ok(key) } else { Err(Refusal::KeyAccessDenied) }
    }
}

impl Hsm {
    /// Stores a key under a handle, replacing any key there. If `session` is given, the key ends with that session.
    /// Quorum tokens that were issued for the handle are removed.
    pub(super) fn insert_key(&mut self, handle: KeyHandle, key: &Key, session: Option<SessionId>) {
        self.tokens.remove_for_key(handle);
        match session {
            // For this key, the store keeps only `Event::HandleAssigned`. Replaying that event after a restart calls
            // `mark_latest`, so the same method must be called here.
            Some(_) => self.keys.mark_latest(self.identity.node_id, handle),
            None => self.keys.mark_assigned(self.identity.node_id, handle),
        }
        self.keys.insert(handle, key.clone(), session);
    }

    pub(super) fn delete_key(&mut self, handle: KeyHandle) {
        self.tokens.remove_for_key(handle);
        self.keys.remove(handle);
    }

    /// Returns whether a request adds a share to a key that would then have more than `limit`. A key can have more
    /// already, after concurrent grants on different HSMs.
    pub(super) fn exceeds_shares(&self, share: &ShareKey, limit: usize) -> bool {
        let Ok(key) = self.keys.get(share.handle) else { return false };
        let shown = key.shared_with.iter().chain(&share.users).collect::<BTreeSet<_>>().len();
        shown > key.shared_with.len() && shown.saturating_add(self.missing_users(share.handle, key)) > limit
    }

    /// Returns the token keys whose quorum [needs](Self::needs_shares) this user.
    pub(super) fn keys_needing(&self, user: UserId) -> impl Iterator<Item = (KeyHandle, &Key)> {
        self.token_keys().filter(move |(handle, key)| self.needs_user(*handle, key, user))
    }

    pub(super) fn needs_user(&self, handle: KeyHandle, key: &Key, user: UserId) -> bool {
        key.shared_with.contains(&user) && self.needs_shares(handle, key, 1)
    }

    /// Returns the number of a key's shares that an unshare ends.
    fn ended_by(&self, unshare: &ShareKey, key: &Key) -> usize {
        let is_held =
            |right: &&Right| self.records.of(unshare.handle).is_some_and(|record| record.holds(right));
        let by_id = unshare
            .users
            .iter()
            .filter(|id| key.shared_with.contains(id))
            .filter_map(|id| self.share_of(*id));
        by_id.chain(self.shares_of_absent(unshare).filter(is_held).cloned()).collect::<BTreeSet<_>>().len()
    }

    /// Returns whether a key has enough users for one of its two M values, but would have too few if this many left.
    /// A key that is below an M value already loses nothing more by that value. Users whom this HSM lacks count, so
    /// that all HSMs refuse alike.
    fn needs_shares(&self, handle: KeyHandle, key: &Key, leaving: usize) -> bool {
        let falls_below = |m: u8| {
            let count = self.user_count(handle, key);
            count >= m.into() && count.saturating_sub(leaving) < m.into()
        };
        [key.m_value].into_iter().chain(key.properties.use_quorum).filter(|m| *m > 1).any(falls_below)
    }

    /// Returns the number of a key's users: its owner, and those with a share, even if this HSM lacks them.
    pub(super) fn user_count(&self, handle: KeyHandle, key: &Key) -> usize {
        key.shared_with.len().saturating_add(self.missing_users(handle, key)).saturating_add(1)
    }

    /// Returns a hash of all token keys with their owners, sharing and M values. HSMs with the same keys have the same
    /// hash. Users are hashed by name, because their IDs differ between HSMs.
    fn key_hash(&self) -> [u8; 32] {
        let name = |id: &UserId| {
            let user = self.users.get(id);
            user.map(|user| format!("{}:{}", user.user_type, user.name.folded())).unwrap_or_default()
        };
        let mut hashed = Vec::new();
        for (handle, key) in self.keys.tokens() {
            let mut shared_with_names: Vec<String> = key.shared_with.iter().map(name).collect();
            shared_with_names.sort();
            hashed.extend(handle.0.to_be_bytes());
            hashed.extend(key.material.fingerprint);
            hashed.extend(
                format!("{};{};{}\n", name(&key.owner), shared_with_names.join(","), key.m_value).as_bytes(),
            );
        }
        sha256(&hashed)
    }
}

/// Returns the classes of the keys that a specification generates. Fails if it is not supported.
fn classes_of(spec: KeySpec) -> Result<&'static [KeyClass], Refusal> {
    const SECRET: &[KeyClass] = &[KeyClass::Secret];
    const PAIR: &[KeyClass] = &[KeyClass::Public, KeyClass::Private];
    match spec {
        KeySpec::Aes { bytes: 16 | 24 | 32 } | KeySpec::TripleDes => Ok(SECRET),
        KeySpec::GenericSecret { bytes: 1..=MAX_GENERIC_SECRET } => Ok(SECRET),
        KeySpec::Rsa { bits: 2048 | 3072 | 4096 }
        | KeySpec::Ec(_)
        | KeySpec::MlDsa(_)
        | KeySpec::Dsa { bits: 2048 } => Ok(PAIR),
        KeySpec::RsaWithExponent { bits, exponent }
            if RSA_BITS.contains(&bits)
                && bits % 256 == 0
                && EXPONENTS.contains(&exponent)
                && exponent % 2 == 1 =>
        {
            Ok(PAIR)
        }
        KeySpec::Aes { .. }
        | KeySpec::GenericSecret { .. }
        | KeySpec::Rsa { .. }
        | KeySpec::RsaWithExponent { .. }
        | KeySpec::Dsa { .. } => Err(Refusal::PolicyViolation),
    }
}

fn meets_criteria(find: &FindKeys, key: &Key) -> bool {
    let attributes = &key.attributes;
    find.class.is_none_or(|class| class == attributes.class)
        && find.key_type.is_none_or(|key_type| key_type == attributes.key_type)
        && find.label.as_ref().is_none_or(|label| *label == attributes.label)
        && find.id.as_ref().is_none_or(|id| *id == attributes.id)
        && find.lifetime.is_none_or(|lifetime| lifetime == key.lifetime())
        && find.users.iter().all(|user| key.is_usable_by(*user))
        && find.modulus.as_ref().is_none_or(|modulus| Some(modulus) == attributes.modulus.as_ref())
        && find.kcv.as_ref().is_none_or(|kcv| attributes.kcv.is_some_and(|own| own == kcv.as_slice()))
}
