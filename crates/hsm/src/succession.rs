//! What becomes of a deleted CU's shares if a copy replaces her with her *successor*, a new user of the same name.
//!
//! Shares are granted to a name, so the successor would inherit them. They end instead, as they have at the source,
//! except for those that the source has granted to the successor again.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::{CopiedUser, Event, Hsm, Record, User};
use protocol::Refusal;
use protocol::direction::Account;
use protocol::dots::Dots;
use protocol::key::KeyHandle;
use protocol::right::Right;
use protocol::search::KeyRef;
use protocol::user::{UserId, UserType};

/// What the source of a user's copy knows of the shares of her name. It is empty if no CU of that name was deleted.
#[derive(Clone, Default, Serialize, Deserialize)]
pub struct Succession {
    /// The dots with which the deletions have ended the shares.
    ended: Dots,
    /// The keys that were shared with the name since. With their identities, a full HSM's would not fit in a request.
    granted: BTreeSet<KeyHandle>,
}

/// The shares of a deleted CU whom a copy is to replace.
pub(crate) struct Inheritance {
    name: String,
    ended: Dots,
    kept: Vec<KeyRef>,
    lost: Vec<KeyRef>,
}

impl Hsm {
    pub(crate) fn succession_of(&self, user: &User) -> Succession {
        let name = user.name.folded();
        let ended = self.records.ended_shares(&name).filter(|_| user.user_type == UserType::Cu);
        ended.map_or_default(|ended| Succession {
            ended: ended.clone(),
            granted: self.records.shares(&name).into_iter().map(|(key, _)| key.handle).collect(),
        })
    }

    /// Returns the shares of the user `present`, if she is a deleted namesake of the copy, and any of them must end.
    pub(crate) fn inheritance(&self, copied: &CopiedUser, present: UserId) -> Option<Inheritance> {
        let Succession { ended, granted } = &copied.succession;
        let present = self.lives.of(present);
        if present.identity == copied.life.identity || ended.latest_stamp() <= present.stamp {
            return None;
        }
        let name = Account::new(copied.user_type, &copied.name).name;
        let shares = self.records.shares(&name).into_iter();
        let older = shares.filter(|(_, dots)| dots.clone().joined(ended).is_open()).map(|(key, _)| key);
        let (kept, lost): (Vec<_>, Vec<_>) = older.partition(|key| granted.contains(&key.handle));
        (!lost.is_empty()).then(|| Inheritance { name, ended: ended.clone(), kept, lost })
    }
}

impl Inheritance {
    /// Returns the events that end the shares. Fails if a key's quorum cannot do without the user `id`.
    pub(crate) fn events(self, hsm: &Hsm, id: UserId) -> Result<Vec<Event>, Refusal> {
        let Self { name, ended, kept, lost } = self;
        let needs_her = |KeyRef { handle, .. }: &KeyRef| {
            hsm.keys.token(*handle).is_ok_and(|key| hsm.needs_user(*handle, key, id))
        };
        if lost.iter().any(needs_her) {
            return Err(Refusal::KeyQuorumNeedsUser);
        }
        let grant = Box::new(Record::of_rights([(Right::Share(name.clone()), ended.closed())]));
        let grants = kept.into_iter().map(|key| Event::RecordJoined { key, record: grant.clone() });
        Ok(grants.chain([Event::SharesEnded { name, dots: ended }]).collect())
    }
}
