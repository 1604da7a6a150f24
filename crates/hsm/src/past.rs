//! The rule that tells a client what this HSM remembers of users and keys; see [`protocol::direction`].

use std::collections::BTreeMap;

use super::{Accepted, Context, Decide, Hsm, RuleResult};
use protocol::Refusal;
use protocol::direction::{Account, KeyPast, ListLives, Lives, MAX_RECALLED, Past, RecallPast, UserPast};
use protocol::key::KeyHandle;
use protocol::quorum::Service;
use protocol::search::KeyRef;
use protocol::user::UserType;

/// The size at which a reply takes no further key. That is well below the limit of a frame.
const MAX_KEY_BYTES: usize = 1 << 20;

impl Decide for RecallPast {
    fn decide(&self, context: &Context<'_>) -> RuleResult<Past> {
        if self.users.len().max(self.keys.len()) > MAX_RECALLED {
            return Err(Refusal::InvalidInput.into());
        }
        let mut past = context.hsm.past_of_users(&self.users);
        let mut bytes = 0_usize;
        let mut keys = self.keys.iter().copied();
        while bytes < MAX_KEY_BYTES
            && let Some(key) = keys.next()
        {
            if let Some(of_key) = context.past_of_key(key) {
                bytes = bytes.saturating_add(postcard::serialized_size(&of_key).unwrap_or_default());
                past.keys.insert(key, of_key.into());
            }
        }
        past.remaining = keys.collect();
        Ok(Accepted::read(past))
    }
}

impl Decide for ListLives {
    fn decide(&self, context: &Context<'_>) -> RuleResult<Lives> {
        let Hsm { users, lives, .. } = context.hsm;
        Ok(Accepted::read(users.iter().map(|(id, user)| (user.account(), lives.of(*id))).collect()))
    }
}

impl Context<'_> {
    fn past_of_key(&self, reference: KeyRef) -> Option<KeyPast> {
        let record = self.hsm.records.get(reference)?;
        let key = self.hsm.keys.token(reference.handle).ok().filter(|_| record.exists());
        // A tombstone has no owner. But only those who could see the key know its identity.
        if key.is_some_and(|key| self.check_may_manage(key.owner).is_err()) {
            return None;
        }
        Some(record.past(key.map(|key| key.properties.clone()).unwrap_or_default()))
    }
}

impl Hsm {
    pub(super) fn past_of_users(&self, accounts: &[Account]) -> Past {
        let mut past = Past { has_user_quorum: self.has_user_quorum(), ..Past::default() };
        if accounts.is_empty() {
            return past;
        }
        let present: BTreeMap<_, _> = self.users.iter().map(|(id, user)| (user.account(), *id)).collect();
        for account in accounts {
            let ended_shares =
                self.records.ended_shares(&account.name).filter(|_| account.user_type == UserType::Cu);
            let of_user = UserPast {
                life: present.get(account).map(|id| self.lives.of(*id)),
                deletions: self.lives.deletions(account).to_vec(),
                ended_shares: ended_shares.cloned().unwrap_or_default(),
            };
            if of_user != UserPast::default() {
                past.users.insert(account.clone(), of_user);
            }
        }
        past
    }

    pub(super) fn has_user_quorum(&self) -> bool {
        self.required_m(Service::UserManagement, KeyHandle(0)).is_some()
    }
}
