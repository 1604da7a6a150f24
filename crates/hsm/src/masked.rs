//! The rules for copying keys and users between HSMs.
//!
//! A client extracts a key or user from one HSM as a *masked object*, and inserts that object into another HSM. A
//! masked object is an encrypted copy that only the HSMs of the same cluster and its clones can decrypt.
//!
//! The rules do not encrypt or decrypt. A rule asks for that [`Work`], and is then run again with the result in
//! [`Env::worked`]. The modules `key_copy` and `reinsertion` decide what an inserted key becomes.

use std::sync::Arc;

use super::key_copy::list_differences;
use super::user::check_manageable;
use super::{Accepted, Context, CopiedKey, CopiedObject, CopiedUser, Decide, Env, Event, Key, RuleError};
use super::{BatchItem, RuleResult, User, UserName, Work, WorkOutput};
use protocol::Refusal;
use protocol::direction::Account;
use protocol::key::KeyHandle;
use protocol::masked::{
    Difference, ExtractKey, ExtractKeys, ExtractUser, HandleChoice, InsertKey, InsertKeys, InsertOutcome,
    InsertUser, KeyCopy, LeftOut, ListLeftOut, MAX_BATCH, MaskedObject, OnConflict, Rows,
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
            stamps: context.hsm.stamps_of(self.id),
            life: context.hsm.lives.of(self.id),
            succession: context.hsm.succession_of(user),
        };
        masked(CopiedObject::User(copied), context.env)
    }
}

impl Decide for InsertKey {
    fn decide(&self, context: &Context<'_>) -> RuleResult<InsertOutcome<KeyHandle>> {
        let copied = unmasked_key(&self.object, context.env)?;
        let (inserted, events) = match &self.place {
            HandleChoice::SameHandle => context.insert_under_same_handle(copied, self.existing, None, &[])?,
            HandleChoice::NewHandle(withdrawn) => context.insert_under_new_handle(copied, withdrawn)?,
        };
        let handle = *inserted.id();
        Ok(Accepted { key: Some(handle), ..Accepted::new(inserted, events) })
    }
}

impl Decide for ListLeftOut {
    fn decide(&self, context: &Context<'_>) -> RuleResult<LeftOut> {
        Ok(Accepted::read(context.left_out(unmasked_key(&self.object, context.env)?)?))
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

        let amended = self.copies.iter().zip(unmasked).map(|(copy, copied)| match copied {
            Ok(CopiedObject::Key(copied)) => Ok(context.hsm.with_kept(copied, copy.planned.as_ref())),
            Ok(CopiedObject::User(_) | CopiedObject::Deletions(_)) => Err(Refusal::MaskedObjectInvalid),
            Err(refusal) => Err(*refusal),
        });
        let amended = Vec::from_iter(amended);
        let replacing =
            self.copies.iter().zip(&amended).filter(|(copy, _)| copy.existing == OnConflict::Replace);
        let batch = Vec::from_iter(replacing.filter_map(|(_, copied)| copied.as_deref().ok()));

        // Decide each key as if the previous ones were inserted: the HSM may become full partway.
        let mut hsm = context.hsm.clone();
        let mut rows = Rows::new();
        let mut events = Vec::new();
        let mut items = Vec::new();

        for (KeyCopy { existing, planned, .. }, copied) in self.copies.iter().zip(&amended) {
            let context = Context { hsm: &hsm, ..*context };
            let copied = copied.as_deref().map_err(|refusal| *refusal);
            let row = copied
                .and_then(|it| context.insert_under_same_handle(it, *existing, planned.as_ref(), &batch));

            let handle = copied.ok().map(|copied| copied.handle);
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
        let CopiedObject::User(copied) = unmasked(&self.object, context.env)? else {
            return Err(Refusal::MaskedObjectInvalid.into());
        };
        let CopiedUser { user_type, name, password, quorum_key, stamps, life, .. } = copied.clone();

        check_manageable(user_type)?;
        let found = context.hsm.find_user(user_type, &name);
        let existing_id = found.ok().map(|(id, _)| id);
        context.hsm.check_quorum_key_unique((user_type, existing_id), quorum_key.as_ref())?;
        let account = Account::new(user_type, &name);
        // The restoration of a namesake says nothing about this user.
        let same_user = found.ok().filter(|(id, present)| {
            context.hsm.lives.of(*id).identity == life.identity || present.password == password
        });
        let life =
            context.life_after_copy(&account, life, same_user.map(|(id, _)| id), self.planned.as_ref())?;

        let Ok((id, present)) = found else {
            let id = context.new_user_id(user_type, &name)?;
            let user = User::new(user_type, UserName::parse(&name)?, password).with_quorum_key(quorum_key);
            let events = vec![
                Event::UserCreated { id, user },
                Event::CredentialsStamped { id, stamps },
                Event::LifeSet { id, life },
            ];
            return Ok(Accepted::new(InsertOutcome::Created(id), events));
        };

        let differences = context.user_differences((id, present), copied);
        // An equal user keeps her identity for as long as she has a share that her successor must not get.
        let inheritance = context.hsm.inheritance(copied, id);
        let has_new_life = life != context.hsm.lives.of(id) && inheritance.is_none();
        let life_events = context.life_events(account, id, life, self.planned.as_ref())?;
        match self.existing {
            _ if differences.is_empty() => Ok(Accepted::new(
                InsertOutcome::Equal(id),
                if has_new_life { life_events } else { Vec::new() },
            )),
            OnConflict::Compare | OnConflict::Commit => {
                Ok(Accepted::read(InsertOutcome::Differs(id, differences)))
            }
            OnConflict::Refuse => Err(Refusal::CopyDiffers.into()),
            OnConflict::Replace if context.hsm.has_session(id, None) => Err(Refusal::UserIsLoggedIn.into()),
            OnConflict::Replace => {
                let mut events = vec![
                    Event::PasswordChanged { id, user_type, password },
                    Event::QuorumKeySet { id, key: quorum_key },
                    Event::CredentialsStamped { id, stamps },
                ];
                events.extend(life_events);
                if let Some(inheritance) = inheritance {
                    events.extend(inheritance.events(context.hsm, id)?);
                }
                Ok(Accepted::new(InsertOutcome::Replaced(id), events))
            }
        }
    }
}

impl Context<'_> {
    fn user_differences(&self, (id, present): (UserId, &User), copied: &CopiedUser) -> Vec<Difference> {
        let password_differs = present.password != copied.password;
        let key_differs = present.quorum_key != copied.quorum_key;
        let has_newer = self.hsm.stamps_of(id).has_newer(copied.stamps, password_differs, key_differs);
        list_differences([
            (password_differs, Difference::Password),
            (key_differs, Difference::QuorumKey),
            (has_newer, Difference::NewerCredentials),
        ])
    }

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

    pub(super) fn is_co_or_au(&self) -> bool {
        self.user().is_ok_and(|(_, user)| matches!(user.user_type, UserType::Co | UserType::Au))
    }

    /// Rejects a caller who is neither the `owner` of a key, nor a CO or the AU.
    pub(super) fn check_may_manage(&self, owner: UserId) -> Result<(), Refusal> {
        let (id, _) = self.user()?;
        if id == owner || self.is_co_or_au() { Ok(()) } else { Err(Refusal::KeyAccessDenied) }
    }
}

/// Replies with the masked object of a copy, or asks for the work that encrypts the copy.
pub(super) fn masked(copied: CopiedObject, env: &Env<'_>) -> RuleResult<MaskedObject> {
    match env.worked {
        Some(WorkOutput::Masked(object)) => Ok(Accepted::read(MaskedObject(object.clone()))),
        _ => Err(RuleError::Needs(Work::Mask(Box::new(copied)))),
    }
}

fn unmasked_key<'a>(object: &MaskedObject, env: &'a Env<'_>) -> Result<&'a CopiedKey, RuleError> {
    match unmasked(object, env)? {
        CopiedObject::Key(copied) => Ok(copied),
        CopiedObject::User(_) | CopiedObject::Deletions(_) => Err(Refusal::MaskedObjectInvalid.into()),
    }
}

/// Returns the copy inside a masked object, or asks for the work that decrypts the object.
pub(super) fn unmasked<'a>(object: &MaskedObject, env: &'a Env<'_>) -> Result<&'a CopiedObject, RuleError> {
    match env.worked {
        Some(WorkOutput::Unmasked(Ok(copied))) => Ok(copied),
        Some(WorkOutput::Unmasked(Err(refusal))) => Err((*refusal).into()),
        _ => Err(RuleError::Needs(Work::Unmask(object.0.clone()))),
    }
}
