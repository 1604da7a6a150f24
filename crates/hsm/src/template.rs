//! Validates the template of a new key, and builds the key from it. This is the same for generated, unwrapped and
//! imported keys.
//!
//! There are two kinds of templates. A [`Template`] has a label, an ID, sharing and an M value, which is the number of
//! users who must approve an operation with the key. A [`KeyTemplate`] is what a PKCS #11 application gives, and
//! [`with_template`] converts it to a `Template`.

use std::collections::BTreeSet;
use std::slice;

use super::key_format::BareKey;
use super::{Accepted, Context, Event, Hsm, Key, MAX_SHARED, NewKey, RuleResult};
use protocol::Refusal;
use protocol::attribute::Attributes;
use protocol::key::{KeyClass, KeyHandle, KeyTemplate, Lifetime, MAX_ID, MAX_KEYS, MAX_TEXT, Template};
use protocol::user::{UserId, UserType};

impl Context<'_> {
    /// Validates a template from which the caller wants to create one key of each of these classes.
    pub(super) fn check_template(&self, template: &Template, classes: &[KeyClass]) -> Result<(), Refusal> {
        let (owner, _) = self.user()?;
        let users: BTreeSet<_> = template.shared_with.iter().collect();
        let is_session = template.lifetime == Lifetime::Session;
        // The owner can approve too.
        let approvers = users.len().saturating_add(1);
        if template.label.len() > MAX_TEXT
            || template.id.len() > MAX_TEXT
            || users.len() > MAX_SHARED
            || (is_session && !users.is_empty())
            || usize::from(template.m_value) > MAX_SHARED
            || usize::from(template.m_value) > approvers
        {
            return Err(Refusal::InvalidInput);
        }
        // An ID must be unique only among the keys of one class, because the two keys of a pair share their ID even if
        // they are imported separately.
        let is_taken =
            |key: &Key| key.attributes.id == template.id && classes.contains(&key.attributes.class);
        if !template.id.is_empty() && self.hsm.keys.with_text(&template.id).any(|(_, key)| is_taken(key)) {
            return Err(Refusal::InvalidInput);
        }
        self.hsm.check_shareable_with(&template.shared_with, owner)?;
        self.check_capacity(classes.len())
    }

    /// Validates PKCS #11 templates for new keys of the caller.
    pub(super) fn check_key_templates(&self, templates: &[KeyTemplate]) -> Result<(), Refusal> {
        if templates.iter().any(|template| template.label.len() > MAX_TEXT || template.id.len() > MAX_ID) {
            return Err(Refusal::InvalidInput);
        }
        self.check_capacity(templates.len())
    }

    fn check_capacity(&self, keys: usize) -> Result<(), Refusal> {
        let is_full = self.hsm.keys.len().saturating_add(keys) > MAX_KEYS;
        if is_full { Err(Refusal::TooManyKeys) } else { Ok(()) }
    }

    /// Creates keys that the caller owns. For a pair, the public key comes first.
    pub(super) fn create(&self, template: &Template, new: &[NewKey]) -> RuleResult<Vec<KeyHandle>> {
        self.create_each(new.iter().map(|new| (new.clone(), template.clone())).collect())
    }

    /// Like [`create`](Self::create), with a template for each key.
    pub(super) fn create_each(&self, new: Vec<(NewKey, Template)>) -> RuleResult<Vec<KeyHandle>> {
        let (owner, _) = self.user()?;
        // A test can choose the handles of the next keys. `new_handles` uses those choices, and `own_handles` does not.
        let handles = match new.as_slice() {
            [(key, template)] if is_transport_key(key, template) => self.own_handles(1)?,
            _ => self.new_handles(new.len())?,
        };
        let created = |(handle, (new, template)): (&KeyHandle, (NewKey, Template))| {
            let mut key = build_key(new, &template, owner);
            self.hsm.keys.inherit_approved_changes(&mut key);
            let session = (template.lifetime == Lifetime::Session).then_some(self.caller);
            Event::KeyCreated { handle: *handle, key, session }
        };
        let events = handles.iter().zip(new).map(created).collect();
        let first = handles.first().copied();
        Ok(Accepted { key: first, ..Accepted::new(handles, events) })
    }

    /// Creates a key from an imported value, which may be known outside the HSM.
    pub(super) fn import_key(&self, template: &Template, new: NewKey) -> RuleResult<KeyHandle> {
        let attributes =
            Attributes { local: false, always_sensitive: false, never_extractable: false, ..new.attributes };
        self.create_one(template, &NewKey { attributes, ..new })
    }

    /// Creates one key that the caller owns.
    pub(super) fn create_one(&self, template: &Template, new: &NewKey) -> RuleResult<KeyHandle> {
        let created = self.create(template, slice::from_ref(new))?;
        let handle = created.key.ok_or(Refusal::TooManyKeys)?;
        Ok(Accepted { key: created.key, ..Accepted::new(handle, created.events) })
    }
}

impl Hsm {
    /// Rejects sharing a key with its owner, or with anyone who is not a crypto user.
    pub(super) fn check_shareable_with(&self, users: &[UserId], owner: UserId) -> Result<(), Refusal> {
        let is_other_cu = |user: &UserId| {
            *user != owner && self.users.get(user).is_some_and(|user| user.user_type == UserType::Cu)
        };
        if users.iter().all(is_other_cu) { Ok(()) } else { Err(Refusal::InvalidInput) }
    }
}

/// Returns whether a key looks like a transport key: the temporary key with which a client wraps another key, and then
/// decrypts the result, to export that key's value. No user sees a transport key, so it must not use up a handle that a
/// test has chosen.
fn is_transport_key(key: &NewKey, template: &Template) -> bool {
    let Attributes { wrap, decrypt, unwrap, encrypt, .. } = key.attributes;
    let is_anonymous = template.label.is_empty() && template.id.is_empty();
    let is_hidden = is_anonymous && template.lifetime == Lifetime::Session && !template.extractable;
    is_hidden && wrap && decrypt && !unwrap && !encrypt
}

/// Returns the new key with a PKCS #11 template's flags applied, and the rest of that template as a [`Template`].
pub(super) fn with_template(new: &NewKey, template: &KeyTemplate) -> (NewKey, Template) {
    let attributes = template.flags.apply_to(new.attributes.clone());
    (NewKey { attributes, material: new.material.clone() }, template.clone().into())
}

/// Builds a key from its template. A public key is usable by everyone, so it has neither sharing nor a
/// quorum.
fn build_key(new: NewKey, template: &Template, owner: UserId) -> Key {
    let is_public = new.attributes.class == KeyClass::Public;
    let attributes = Attributes {
        token: template.lifetime == Lifetime::Token,
        label: template.label.clone(),
        id: template.id.clone(),
        extractable: template.extractable || is_public,
        never_extractable: !template.extractable && !is_public && new.attributes.never_extractable,
        ..new.attributes
    };
    let (shared_with, m_value) = if is_public {
        (BTreeSet::new(), 0)
    } else {
        (template.shared_with.iter().copied().collect(), template.m_value)
    };
    Key::from(BareKey { attributes, material: new.material, owner, shared_with, m_value, approved: 0 })
}
