//! The rules for copying keys and users between HSMs.
//!
//! A client extracts a key or user from one HSM as a *masked object*, and inserts that object into another HSM. A
//! masked object is an encrypted copy that only the HSMs of the same cluster and its clones can decrypt.
//!
//! The rules do not encrypt or decrypt. A rule asks for that [`Work`], and is then run again with the result in
//! [`Env::worked`].

use std::collections::BTreeSet;
use std::sync::Arc;

use super::user::check_manageable;
use super::{
    Accepted, Context, CopiedKey, CopiedObject, CopiedUser, Decide, Env, Event, FingerprintCache, Hsm, Key,
    RuleError,
};
use super::{BatchItem, RuleResult, User, UserName, Work, WorkOutput};
use protocol::Refusal;
use protocol::key::KeyHandle;
use protocol::key::MAX_KEYS;
use protocol::masked::{
    Difference, ExtractKey, ExtractKeys, ExtractUser, HandleChoice, InsertKey, InsertKeys, InsertOutcome,
    InsertUser, KeyCopy, MAX_BATCH, MaskedObject, OnConflict, Rows,
};
use protocol::user::{UserId, UserType};

/// A crypto user (CU) may extract only their own keys. A crypto officer (CO) or the appliance user (AU) may extract any
/// key.
impl Decide for ExtractKey {
    fn decide(&self, context: &Context<'_>) -> RuleResult<MaskedObject> {
        masked(CopiedObject::Key(context.copied(self.handle)?), context.env)
    }
}

impl Decide for ExtractKeys {
    fn decide(&self, context: &Context<'_>) -> RuleResult<Rows<MaskedObject>> {
        if self.handles.len() > MAX_BATCH {
            return Err(Refusal::InvalidInput.into());
        }

        let allowed: Rows<KeyHandle> =
            self.handles.iter().map(|handle| context.copyable(*handle).map(|_| *handle)).collect();
        let masked = match context.env.worked {
            Some(WorkOutput::MaskedAll(masked))
                if allowed.iter().flatten().eq(masked.iter().map(|(handle, _)| handle)) =>
            {
                masked
            }
            // Either nothing was masked yet, or a key has been deleted since.
            _ => {
                let copied = allowed.iter().flatten().map(|handle| context.copied(*handle));
                return Err(RuleError::Needs(Work::MaskAll(copied.collect::<Result<_, _>>()?)));
            }
        };

        // There is one masked object for each allowed handle, in order. The other rows keep their refusals.
        let mut objects = masked.iter().map(|(_, object)| object.clone().ok_or(Refusal::OutOfResources));
        let to_row = |handle: Result<_, Refusal>| {
            let object = handle.and_then(|_| objects.next().unwrap_or(Err(Refusal::OutOfResources)));
            object.map(MaskedObject)
        };
        let rows: Rows<_> = allowed.into_iter().map(to_row).collect();

        let audit_item = |(handle, row): (&KeyHandle, &Result<_, Refusal>)| BatchItem {
            key: Some(*handle),
            refusal: row.as_ref().err().copied(),
        };
        let items = self.handles.iter().zip(&rows).map(audit_item).collect();
        Ok(Accepted { batch: Some(items), ..Accepted::read(rows) })
    }
}

impl Decide for ExtractUser {
    fn decide(&self, context: &Context<'_>) -> RuleResult<MaskedObject> {
        let user = context.hsm.users.get(&self.id).ok_or(Refusal::NoSuchUser)?;
        check_manageable(user.user_type)?;
        let copied = CopiedUser {
            user_type: user.user_type,
            name: user.name.as_str().to_owned(),
            password: user.password.clone(),
            quorum_key: user.quorum_key.clone(),
        };
        masked(CopiedObject::User(copied), context.env)
    }
}

impl Decide for InsertKey {
    fn decide(&self, context: &Context<'_>) -> RuleResult<InsertOutcome<KeyHandle>> {
        let copied = match unmasked(&self.object, context.env)? {
            CopiedObject::Key(copied) => copied,
            CopiedObject::User(_) => return Err(Refusal::MaskedObjectInvalid.into()),
        };
        let (inserted, events) = context.decide_insertion(copied, self.place, self.existing)?;
        let handle = *inserted.id();
        Ok(Accepted { key: Some(handle), ..Accepted::new(inserted, events) })
    }
}

impl Decide for InsertKeys {
    fn decide(&self, context: &Context<'_>) -> RuleResult<Rows<InsertOutcome<KeyHandle>>> {
        let unmasked = match context.env.worked {
            Some(WorkOutput::UnmaskedAll(unmasked)) => unmasked,
            _ => {
                let objects = self.copies.iter().map(|copy| copy.object.0.clone()).collect();
                return Err(RuleError::Needs(Work::UnmaskAll(objects)));
            }
        };

        // Decide each key as if the previous ones were inserted: the HSM may become full partway.
        let mut hsm = context.hsm.clone();
        let mut rows = Rows::new();
        let mut events = Vec::new();
        let mut items = Vec::new();

        for (KeyCopy { existing, .. }, copied) in self.copies.iter().zip(unmasked) {
            let row = match copied {
                Ok(CopiedObject::Key(copied)) => Context { hsm: &hsm, ..*context }.decide_insertion(
                    copied,
                    HandleChoice::SameHandle,
                    *existing,
                ),
                Ok(CopiedObject::User(_)) => Err(Refusal::MaskedObjectInvalid),
                Err(refusal) => Err(*refusal),
            };

            let handle = copied.as_ref().ok().and_then(CopiedObject::handle);
            items.push(BatchItem { key: handle, refusal: row.as_ref().err().copied() });
            rows.push(row.map(|(inserted, row_events)| {
                row_events.iter().for_each(|event| hsm.apply(event));
                events.extend(row_events);
                inserted
            }));
        }

        Ok(Accepted { batch: Some(items), ..Accepted::new(rows, events) })
    }
}

impl Decide for InsertUser {
    fn decide(&self, context: &Context<'_>) -> RuleResult<InsertOutcome<UserId>> {
        let copied = match unmasked(&self.object, context.env)? {
            CopiedObject::User(copied) => copied,
            CopiedObject::Key(_) => return Err(Refusal::MaskedObjectInvalid.into()),
        };
        let CopiedUser { user_type, name, password, quorum_key } = copied.clone();

        check_manageable(user_type)?;
        let found = context.hsm.find_user(user_type, &name);
        let existing_id = found.ok().map(|(id, _)| id);
        context.hsm.check_quorum_key_unique((user_type, existing_id), quorum_key.as_ref())?;

        let Ok((id, present)) = found else {
            let id = context.new_user_id(user_type, &name)?;
            let user = User::new(user_type, UserName::parse(&name)?, password).with_quorum_key(quorum_key);
            return Ok(Accepted::new(InsertOutcome::Created(id), vec![Event::UserCreated { id, user }]));
        };

        let differences = list_differences([
            (present.password != password, Difference::Password),
            (present.quorum_key != quorum_key, Difference::QuorumKey),
        ]);
        match self.existing {
            _ if differences.is_empty() => Ok(Accepted::read(InsertOutcome::Equal(id))),
            OnConflict::Compare | OnConflict::Commit => {
                Ok(Accepted::read(InsertOutcome::Differs(id, differences)))
            }
            OnConflict::Refuse => Err(Refusal::CopyDiffers.into()),
            OnConflict::Replace if context.hsm.has_session(id, None) => Err(Refusal::UserIsLoggedIn.into()),
            OnConflict::Replace => {
                let events = vec![
                    Event::PasswordChanged { id, user_type, password },
                    Event::QuorumKeySet { id, key: quorum_key },
                ];
                Ok(Accepted::new(InsertOutcome::Replaced(id), events))
            }
        }
    }
}

impl Context<'_> {
    /// Returns a copy of a key, if the caller may extract it.
    fn copied(&self, handle: KeyHandle) -> Result<CopiedKey, Refusal> {
        self.hsm.copied(handle, self.copyable(handle)?)
    }

    /// Returns a token key, if the caller may extract it and all its users exist. The key may still be provisional,
    /// which means that its creator has yet to commit it by inserting this copy on the cluster's HSMs.
    fn copyable(&self, handle: KeyHandle) -> Result<&Arc<Key>, Refusal> {
        let key = match self.hsm.keys.provisional(handle) {
            Some(key) => key,
            None => self.hsm.keys.token(handle)?,
        };
        self.check_may_manage(key.owner)?;
        let mut users = [&key.owner].into_iter().chain(&key.shared_with);
        let all_exist = users.all(|user| self.hsm.users.contains_key(user));
        if all_exist { Ok(key) } else { Err(Refusal::NoSuchUser) }
    }

    /// Decides the insertion of a copy, and returns the outcome with its events.
    fn decide_insertion(
        &self,
        copied: &CopiedKey,
        place: HandleChoice,
        existing: OnConflict,
    ) -> Result<(InsertOutcome<KeyHandle>, Vec<Event>), Refusal> {
        let mut key = self.hsm.resolve(copied)?;
        self.check_may_manage(key.owner)?;
        // A copy from before a change that a quorum has approved would undo that change.
        if key.m_value > 1 && key.approved_changes() < self.hsm.keys.approved(&key.material.fingerprint) {
            return Err(Refusal::CopyIsOlder);
        }

        let handle = match place {
            HandleChoice::SameHandle => copied.handle,
            HandleChoice::NewHandle => self.new_handles(1)?.pop().ok_or(Refusal::TooManyKeys)?,
        };
        // The commit of a new key may arrive after the key has already been deleted, or changed on other HSMs.
        let commits_new_key = existing == OnConflict::Commit && self.hsm.keys.token(handle).is_err();
        if commits_new_key && self.hsm.is_superseded(handle, &key) {
            return Err(Refusal::KeySuperseded);
        }

        let present = self.hsm.keys.get(handle).ok();
        // A CU's copy may be older than the restrictions on the key or its value, and must not lift them. See the
        // module `trust`.
        if !self.is_co_or_au() {
            key.attributes.wrap_with_trusted |= self.hsm.keys.must_guard(&key);
            self.hsm.keys.inherit_mark(&mut key);
            keep_restrictions(&mut key, present);
        }

        let inserted = match present {
            Some(present) => {
                // A CU may own the copy, but not the existing key.
                self.check_may_manage(present.owner)?;
                let compared = compare(handle, present, &key, existing)?;
                // Inserting a provisional key commits it, so the key is stored even if the copy equals it.
                if self.hsm.keys.provisional(handle).is_some() {
                    InsertOutcome::Created(handle)
                } else {
                    compared
                }
            }
            None if self.hsm.keys.len() >= MAX_KEYS => return Err(Refusal::TooManyKeys),
            None => InsertOutcome::Created(handle),
        };

        let events = match inserted {
            InsertOutcome::Created(_) | InsertOutcome::Replaced(_) => {
                // Not even a CO can make a key modifiable again.
                key.properties.unmodifiable |= present.is_some_and(|present| present.properties.unmodifiable);
                vec![Event::KeyCreated { handle, key, session: None }]
            }
            InsertOutcome::Equal(_) | InsertOutcome::Differs(..) => Vec::new(),
        };
        Ok((inserted, events))
    }

    pub(super) fn is_co_or_au(&self) -> bool {
        self.user().is_ok_and(|(_, user)| matches!(user.user_type, UserType::Co | UserType::Au))
    }

    /// Rejects a caller who is neither the `owner` of a key, nor a CO or the AU.
    fn check_may_manage(&self, owner: UserId) -> Result<(), Refusal> {
        let (id, _) = self.user()?;
        if id == owner || self.is_co_or_au() { Ok(()) } else { Err(Refusal::KeyAccessDenied) }
    }
}

impl CopiedObject {
    fn handle(&self) -> Option<KeyHandle> {
        match self {
            Self::Key(key) => Some(key.handle),
            Self::User(_) => None,
        }
    }
}

impl Hsm {
    /// Returns a copy of a key. The copy refers to the key's users by type and name, because their IDs differ between
    /// HSMs.
    pub(super) fn copied(&self, handle: KeyHandle, key: &Key) -> Result<CopiedKey, Refusal> {
        let name = |id: &UserId| {
            let user = self.users.get(id).ok_or(Refusal::NoSuchUser)?;
            Ok((user.user_type, user.name.as_str().to_owned()))
        };
        Ok(CopiedKey {
            handle,
            attributes: key.attributes.clone(),
            material: key.material.clone(),
            owner: name(&key.owner)?,
            shared_with: key.shared_with.iter().map(name).collect::<Result<_, Refusal>>()?,
            m_value: key.m_value,
            approved: key.approved,
            properties: key.properties.clone(),
        })
    }

    /// Converts a copy to a key of this HSM, looking up its users by type and name.
    pub(super) fn resolve(&self, copied: &CopiedKey) -> Result<Key, Refusal> {
        let find = |(user_type, name): &(UserType, String)| {
            self.find_user(*user_type, name).map(|(id, _)| id).map_err(|_| Refusal::MaskedOwnerMissing)
        };
        Ok(Key {
            attributes: copied.attributes.clone(),
            material: copied.material.clone(),
            owner: find(&copied.owner)?,
            shared_with: copied.shared_with.iter().map(find).collect::<Result<BTreeSet<_>, _>>()?,
            m_value: copied.m_value,
            approved: copied.approved,
            properties: copied.properties.clone(),
            prints: FingerprintCache::default(),
        })
    }
}

/// Adds the restrictions of the `present` key to the copy `key` that a CU inserts under the same handle.
///
/// Otherwise the CU could use an older copy to undo a CO's decision, or a change that cannot be reversed, such as
/// making the key unextractable. Only a CO decides on trust, so the copy is trusted exactly if the present key is.
fn keep_restrictions(key: &mut Key, present: Option<&Arc<Key>>) {
    key.m_value = present.map_or(key.m_value, |present| present.m_value.max(key.m_value));
    key.attributes.trusted = present.is_some_and(|present| present.attributes.trusted);
    if let Some(present) = present {
        key.approved |= present.marks();
        key.attributes.extractable &= present.attributes.extractable;
        if present.properties.unmodifiable {
            key.attributes = present.attributes.clone();
        }
        let properties_of_copy = std::mem::replace(&mut key.properties, present.properties.clone());
        key.properties.restrict(&properties_of_copy);
    }
}

/// Compares the copy `key` with the `present` key under its handle. Fails if their values differ.
fn compare(
    handle: KeyHandle,
    present: &Key,
    key: &Key,
    existing: OnConflict,
) -> Result<InsertOutcome<KeyHandle>, Refusal> {
    if present.material.fingerprint != key.material.fingerprint {
        return Err(Refusal::HandleTaken);
    }
    let differences = differences(present, key);
    Ok(match existing {
        _ if differences.is_empty() => InsertOutcome::Equal(handle),
        OnConflict::Compare | OnConflict::Commit => InsertOutcome::Differs(handle, differences),
        OnConflict::Replace => InsertOutcome::Replaced(handle),
        OnConflict::Refuse => return Err(Refusal::CopyDiffers),
    })
}

fn differences(present: &Key, key: &Key) -> Vec<Difference> {
    list_differences([
        (present.owner != key.owner, Difference::Owner),
        (present.shared_with != key.shared_with, Difference::Sharing),
        (
            present.attributes != key.attributes
                || present.properties != key.properties
                || present.marks() != key.marks(),
            Difference::Attributes,
        ),
        (
            present.m_value != key.m_value || present.approved_changes() != key.approved_changes(),
            Difference::MValue,
        ),
    ])
}

fn list_differences<const COUNT: usize>(compared: [(bool, Difference); COUNT]) -> Vec<Difference> {
    compared.into_iter().filter_map(|(differs, difference)| differs.then_some(difference)).collect()
}

/// Replies with the masked object of a copy, or asks for the work that encrypts the copy.
fn masked(copied: CopiedObject, env: &Env<'_>) -> RuleResult<MaskedObject> {
    match env.worked {
        Some(WorkOutput::Masked(object)) => Ok(Accepted::read(MaskedObject(object.clone()))),
        _ => Err(RuleError::Needs(Work::Mask(Box::new(copied)))),
    }
}

/// Returns the copy inside a masked object, or asks for the work that decrypts the object.
fn unmasked<'a>(object: &MaskedObject, env: &'a Env<'_>) -> Result<&'a CopiedObject, RuleError> {
    match env.worked {
        Some(WorkOutput::Unmasked(Ok(copied))) => Ok(copied),
        Some(WorkOutput::Unmasked(Err(refusal))) => Err((*refusal).into()),
        _ => Err(RuleError::Needs(Work::Unmask(object.0.clone()))),
    }
}
