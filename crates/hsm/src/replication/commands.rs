//! Turns a client's change into joins.
//!
//! A rule describes its change as it applies to a session key, for example as [`Event::KeyShared`]. For a token key,
//! this module replaces that event by the join of a record. The dots in that record come from the [`ChangeContext`]
//! that the client has collected in the dry run, so that all HSMs join the same record.

use super::record::Record;
use super::stamper::Stamper;
use crate::{Context, Event, Hsm};
use protocol::amendment::Amendment;
use protocol::attribute::{Attribute, SetAttribute, SetBy, Value};
use protocol::compare::Stamps;
use protocol::device::Member;
use protocol::direction::Account;
use protocol::dots::{ChangeContext, Dots};
use protocol::key::{KeyHandle, ShareKey, Sharing};
use protocol::right::{PERMISSIONS, Right};
use protocol::search::KeyRef;
use protocol::user::UserType;
use protocol::{Refusal, Reply, Request};

/// How far a client's stamp may be ahead of the time, so that a forged stamp cannot exhaust the stamps. The limit moves
/// with the time, because the honest stamps that follow exceed the forged one.
const MAX_LEAD: u64 = 1 << 62;

/// A change of a key whose effect depends on what it has heard of.
enum Change {
    Grant(Vec<Right>),
    Withdraw(Vec<Right>),
    Label(String),
    Id(String),
    Delete,
}

impl Change {
    fn to_record(&self, context: &ChangeContext) -> Record {
        let fresh = context.fresh;
        let of_rights = |rights: &[Right], change: &dyn Fn(&Dots) -> Dots| {
            let none = Dots::default();
            Record::of_rights(
                rights.iter().map(|it| (it.clone(), change(context.rights.get(it).unwrap_or(&none)))),
            )
        };
        match self {
            Self::Grant(rights) => of_rights(rights, &Dots::closed),
            Self::Withdraw(rights) => of_rights(rights, &|seen| seen.succeeded_by(fresh)),
            Self::Label(label) => Record { label: (fresh.stamp, label.clone()), ..Record::default() },
            Self::Id(id) => Record { id: (fresh.stamp, id.clone()), ..Record::default() },
            Self::Delete => Record::of_copies(context.seen.deleted_at(fresh)),
        }
    }
}

impl Hsm {
    /// Returns what this HSM contributes to the context of a request. `members` are those of its cluster, and `now` is
    /// the time in microseconds since the Unix epoch.
    #[must_use]
    pub fn change_context(
        &self,
        request: &Request,
        members: &[Member],
        stamper: &Stamper,
        now: u64,
    ) -> ChangeContext {
        let (mut context, latest_stamp) = match request.subject() {
            Some((user_type, name)) => self.seen_of_user(request, &Account::new(user_type, name)),
            None => {
                let change = requested_event(request).and_then(|event| self.change_of(&event, request));
                change.map(|(handle, change)| self.seen_of_key(handle, &change)).unwrap_or_default()
            }
        };
        context.key = request.key().and_then(|handle| self.key_ref(handle).ok());
        context.fresh = stamper.fresh(now, latest_stamp.max(context.latest_seen()));
        if let Request::CreateUser(_) = request {
            context.accepting.extend(members.iter().find(|it| it.node_id == self.identity.node_id).cloned());
        }
        context
    }

    /// Returns a context with the dots that a change of a key has to succeed, and a further stamp to exceed.
    fn seen_of_key(&self, handle: KeyHandle, change: &Change) -> (ChangeContext, u64) {
        let records = &self.records;
        let mut context = ChangeContext::default();
        let mut latest_stamp = records.of(handle).map_or(0, Record::latest_stamp);
        match (records.of(handle), change) {
            (Some(record), Change::Grant(rights) | Change::Withdraw(rights)) => {
                context.rights =
                    rights.iter().map(|right| (right.clone(), records.dots(record, right))).collect();
                // A withdrawal that is older than a user would pass for one of her namesake.
                let sharees = rights.iter().filter_map(|right| self.crypto_user(right.user()?));
                latest_stamp = sharees.map(|id| self.lives.of(id).stamp).fold(latest_stamp, u64::max);
            }
            (Some(record), Change::Delete) => context.seen.join(&record.copies),
            // This HSM has deleted the key already. It may know of an insertion that the holders have missed, and
            // that an old copy of a directory still has.
            (None, Change::Delete) => {
                let tombstones = records.deleted_under(handle).filter_map(|key| records.get(key));
                tombstones.for_each(|tombstone| context.seen.join(&tombstone.copies));
            }
            (Some(_), Change::Label(_) | Change::Id(_)) | (None, _) => {}
        }
        (context, latest_stamp)
    }

    /// Returns a context with the dots of all shares that a request may end, and the latest stamp of the account.
    fn seen_of_user(&self, request: &Request, account: &Account) -> (ChangeContext, u64) {
        use Request::{CreateUser, DeleteUser, ForceDeleteUser, RepeatUserDeletion};
        let Account { user_type, name } = account;
        let mut context = ChangeContext::default();
        if *user_type == UserType::Cu
            && matches!(request, CreateUser(_) | DeleteUser(_) | ForceDeleteUser(_) | RepeatUserDeletion(_))
        {
            let share = Right::Share(name.clone());
            let in_records = self.records.knowing(name).filter_map(|(_, record)| record.dots(&share));
            in_records.chain(self.records.ended_shares(name)).for_each(|dots| context.seen.join(dots));
        }
        let of_user = self.find_user(*user_type, name).map_or(0, |(id, _)| {
            let Stamps { password, key } = self.stamps_of(id);
            password.max(key).max(self.lives.of(id).stamp)
        });
        (context, of_user.max(self.lives.last_deletion(account).unwrap_or_default()))
    }

    /// Returns the change that an event of a rule stands for, if that change needs a context.
    fn change_of(&self, event: &Event, request: &Request) -> Option<(KeyHandle, Change)> {
        let (handle, attribute, value) = match event {
            Event::KeyDeleted(handle) => return Some((*handle, Change::Delete)),
            Event::KeyShared { handle, users, sharing } => {
                let mut shares: Vec<_> = users.iter().filter_map(|id| self.share_of(*id)).collect();
                if let Request::ShareKey(share) = request {
                    shares.extend(self.shares_of_absent(share).cloned());
                }
                let change = if *sharing == Sharing::Share { Change::Grant } else { Change::Withdraw };
                return Some((*handle, change(shares)));
            }
            Event::AttributeSet { handle, attribute, value } => (*handle, *attribute, value),
            _ => return None,
        };
        let permission = || vec![Right::Permission(attribute)];
        let change = match (attribute, value) {
            (Attribute::Label, Value::Text(label)) => Change::Label(label.clone()),
            (Attribute::Id, Value::Text(id)) => Change::Id(id.clone()),
            (Attribute::WrapWithTrusted, Value::Byte(1)) => Change::Withdraw(vec![Right::Unguarded]),
            (_, Value::Byte(0)) if PERMISSIONS.contains(&attribute) => Change::Withdraw(permission()),
            (_, Value::Byte(1)) if PERMISSIONS.contains(&attribute) => Change::Grant(permission()),
            // A rule accepts any other value only if the key has it already. In particular, an owner cannot grant
            // `Unguarded`, which would lift a guard that another member has set.
            _ => Change::Grant(Vec::new()),
        };
        Some((handle, change))
    }

    /// Returns the shares that a request ends by name. Only those count that the key's record knows of, or an owner
    /// could fill the record with any number of names.
    pub(crate) fn shares_of_absent(&self, share: &ShareKey) -> impl Iterator<Item = &Right> {
        let record = self.records.of(share.handle).filter(|_| share.sharing == Sharing::UnshareIfShared);
        let is_named = |right: &&Right| share.absent.iter().any(|name| right.user() == Some(name));
        record.into_iter().flat_map(Record::known_rights).filter(is_named)
    }
}

impl Context<'_> {
    /// Returns the events to store for those of a request's rule.
    pub(crate) fn recorded(&self, request: &Request, events: Vec<Event>) -> Result<Vec<Event>, Refusal> {
        let mut recorded = Vec::with_capacity(events.len());
        for event in events {
            let change = self.hsm.change_of(&event, request);
            if let Some((handle, change)) = change
                && let Some(key) = self.hsm.records.key_under(handle)
            {
                // The first event is the requested change. The client's context is not about what follows from it.
                let context = if recorded.is_empty() {
                    self.context_of(request)
                } else {
                    self.own_context(key, &change)
                };
                recorded.push(self.join_event(key, &event, &change, &context)?);
                continue;
            }
            let additions = match &event {
                Event::UserCreated { id, user } if matches!(request, Request::CreateUser(_)) => {
                    self.creation_events(request, *id, user)
                }
                Event::UserDeleted(id) => {
                    self.deletion_events(request, *id, self.hsm.users.get(id).ok_or(Refusal::NoSuchUser)?)
                }
                // The encoding of a key has no field for this.
                Event::KeyCreated { handle, key, session: None } if key.has_encrypted => {
                    vec![Event::KeyHasEncrypted(*handle)]
                }
                _ => Vec::new(),
            };
            recorded.extend([event].into_iter().chain(additions));
        }
        if recorded.iter().any(Event::changes_accounts) {
            // A copy of a user has no context, and keeps the stamps of its original.
            recorded.extend(request.has_context().then(|| self.stamped(request, &recorded)).flatten());
            recorded.push(Event::AccountsChanged(self.env.now));
        }
        Ok(recorded)
    }

    /// Returns the reply to a commit that was refused only because its change has arrived by replication since the dry
    /// run, so that its share, its key or its quorum token is gone.
    pub(crate) fn reply_if_replicated(&self, request: &Request, refusal: Refusal) -> Option<Reply> {
        use Refusal::{AttributeReadOnly, InvalidHandle, InvalidInput, MxnAuthFailed};
        let context = self.given_context()?;
        let reference = context.key.filter(|key| request.key() == Some(key.handle))?;
        let record = self.hsm.records.get(reference)?;
        let is_allowed = !record.exists() || self.is_co_or_au() || self.own_key(reference.handle).is_ok();
        if !is_allowed || ![InvalidHandle, InvalidInput, MxnAuthFailed, AttributeReadOnly].contains(&refusal)
        {
            return None;
        }

        let is_joined = || {
            let change = requested_event(request).and_then(|event| self.hsm.change_of(&event, request));
            change.is_some_and(|(_, change)| {
                self.hsm.records.joined(reference, &change.to_record(context)) == *record
            })
        };
        let key = self.hsm.keys.token(reference.handle).ok().filter(|_| record.exists());
        let (is_done, reply) = match request {
            Request::DeleteKey(_) => (!record.exists(), Reply::DeleteKey(())),
            Request::ShareKey(_) => (is_joined(), Reply::ShareKey(())),
            Request::SetAttribute(_) => (is_joined(), Reply::SetAttribute(())),
            Request::AmendKey(amend) if amend.amendment == Amendment::Unmodifiable => {
                (key?.properties.unmodifiable, Reply::AmendKey(()))
            }
            Request::AmendKey(_) => (is_joined(), Reply::AmendKey(())),
            _ => return None,
        };
        is_done.then_some(reply)
    }

    fn join_event(
        &self,
        key: KeyRef,
        event: &Event,
        change: &Change,
        context: &ChangeContext,
    ) -> Result<Event, Refusal> {
        let mut record = change.to_record(context);
        let before = self.hsm.keys.token(key.handle)?;
        let after = self.hsm.records.joined(key, &record);
        if matches!(change, Change::Delete) && after.exists() {
            // Another client has copied the key here since the dry run.
            return Err(Refusal::Reserved);
        }
        // The key's users do not approve what only a CO sets. A change without an effect is not counted, or a retry
        // would count twice.
        let is_by_officer =
            matches!(event, Event::AttributeSet { attribute, .. } if attribute.set_by() == SetBy::Officer);
        let has_effect = || self.hsm.records.of(key.handle).is_some_and(|own| !own.shows_same_key_as(&after));
        if before.m_value > 1 && !is_by_officer && after.exists() && has_effect() {
            record.one_way.approved = before.approved.saturating_add(1);
        }
        Ok(Event::RecordJoined { key, record: Box::new(record) })
    }

    /// Returns the event that stamps the credentials which these events set, if any.
    fn stamped(&self, request: &Request, events: &[Event]) -> Option<Event> {
        let mut stamped = None;
        for event in events {
            let (id, sets_password, sets_key) = match event {
                Event::UserCreated { id, .. } => (*id, true, true),
                Event::PasswordChanged { id, .. } => (*id, true, false),
                Event::QuorumKeySet { id, .. } => (*id, false, true),
                _ => continue,
            };
            let (_, Stamps { password, key }) = stamped.unwrap_or((id, self.hsm.stamps_of(id)));
            let stamp = |is_set: bool, earlier: u64| {
                if is_set { self.context_of(request).fresh.stamp } else { earlier }
            };
            stamped =
                Some((id, Stamps { password: stamp(sets_password, password), key: stamp(sets_key, key) }));
        }
        stamped.map(|(id, stamps)| Event::CredentialsStamped { id, stamps })
    }

    /// Returns the client's context, or else what this HSM sees.
    pub(crate) fn context_of(&self, request: &Request) -> ChangeContext {
        self.given_context().cloned().unwrap_or_else(|| self.own_context_of(request))
    }

    pub(crate) fn own_context_of(&self, request: &Request) -> ChangeContext {
        self.hsm.change_context(request, self.env.members, self.env.stamper, self.env.now)
    }

    /// Returns a stamp that a client has sent, unless no HSM can have drawn it.
    pub(crate) fn plausible(&self, stamp: u64) -> Result<u64, Refusal> {
        if stamp <= MAX_LEAD.saturating_add(self.env.now) { Ok(stamp) } else { Err(Refusal::InvalidInput) }
    }

    fn own_context(&self, key: KeyRef, change: &Change) -> ChangeContext {
        let (context, latest_stamp) = self.hsm.seen_of_key(key.handle, change);
        ChangeContext { key: Some(key), fresh: self.env.stamper.fresh(self.env.now, latest_stamp), ..context }
    }

    /// Returns the client's context, unless no dry run can have given it.
    ///
    /// The fresh dot must be the latest. Otherwise a forged withdrawal could close all dots, and so grant a right that
    /// the caller may only withdraw.
    fn given_context(&self) -> Option<&ChangeContext> {
        let context = self.env.terms.context.as_ref()?;
        (context.latest_seen() < self.plausible(context.fresh.stamp).ok()?).then_some(context)
    }
}

/// Returns the event by which the rule of a request would change a key, for the changes that [`Change`] describes.
fn requested_event(request: &Request) -> Option<Event> {
    match request {
        Request::DeleteKey(delete) => Some(Event::KeyDeleted(delete.handle)),
        Request::ShareKey(ShareKey { handle, users, sharing, .. }) => {
            Some(Event::KeyShared { handle: *handle, users: users.clone(), sharing: *sharing })
        }
        Request::SetAttribute(SetAttribute { handle, attribute, value }) => {
            Some(Event::AttributeSet { handle: *handle, attribute: *attribute, value: value.clone() })
        }
        Request::AmendKey(amend) => {
            let (attribute, value) = amend.amendment.attribute()?;
            Some(Event::AttributeSet { handle: amend.handle, attribute, value })
        }
        _ => None,
    }
}
