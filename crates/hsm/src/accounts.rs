//! Compares the *accounts* of two members: their users, credentials, M values and settings of mutual TLS. None of those
//! replicate, so they stay different if a member has missed a change.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::hash::sha256_of;
use super::{Event, Hsm, User};
use protocol::compare::Stamps;
use protocol::direction::{Account, Evidence, Fate, Past};
use protocol::user::UserType;

/// The users of one member, and what it remembers of them and of deleted users.
#[derive(Serialize, Deserialize)]
pub struct Accounts {
    credentials: BTreeMap<Account, Credentials>,
    past: Past,
}

/// The hashes of a user's password hash and registered key, and when each was set.
#[derive(Serialize, Deserialize)]
struct Credentials {
    password: Option<[u8; 32]>,
    key: Option<[u8; 32]>,
    stamps: Stamps,
}

/// The users of the members of one cluster, which tells who is behind. A member is given by its position.
pub struct UserDrift {
    credentials: Vec<BTreeMap<Account, Credentials>>,
    evidence: Evidence,
}

/// How one member stands to another in a user in whom they differ.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Standing {
    /// The other member has missed a change.
    Ahead,
    /// This member has missed the user's creation or new credentials, or has lost the user.
    MissedChange,
    /// This member has missed the user's deletion.
    MissedDeletion,
    /// The stamps do not tell, or each member has missed something.
    Unknown,
}

impl UserDrift {
    /// Compares these members.
    pub fn of(members: impl IntoIterator<Item = Accounts>) -> Self {
        let mut drift = Self { credentials: Vec::new(), evidence: Evidence::default() };
        for (position, Accounts { credentials, past }) in members.into_iter().enumerate() {
            drift.credentials.push(credentials);
            drift.evidence.add(position, 0, past);
        }
        drift
    }

    /// Returns how member `one` stands to `other` in each user in whom they differ.
    pub fn between(&self, one: usize, other: usize) -> impl Iterator<Item = (&Account, Standing)> {
        let users = [one, other].into_iter().filter_map(|member| self.credentials.get(member));
        let accounts: BTreeSet<_> = users.flat_map(BTreeMap::keys).collect();
        accounts.into_iter().filter_map(move |account| Some((account, self.standing(account, one, other)?)))
    }

    /// Returns whether a member's users are at least as new as those of every other member.
    #[must_use]
    pub fn is_newest(&self, member: usize) -> bool {
        let mut standings = (0..self.credentials.len()).flat_map(|other| self.between(member, other));
        standings.all(|(_, standing)| standing == Standing::Ahead)
    }

    /// Returns whether a member has a user.
    #[must_use]
    pub fn has(&self, member: usize, account: &Account) -> bool {
        self.credentials.get(member).is_some_and(|users| users.contains_key(account))
    }

    fn standing(&self, account: &Account, one: usize, other: usize) -> Option<Standing> {
        let credentials = |member: usize| self.credentials.get(member)?.get(account);
        let fate = |holder| {
            let witnesses = 0..self.credentials.len();
            witnesses.map(|witness| self.evidence.user_fate(account, holder, witness)).max()
        };
        let order = match (credentials(one), credentials(other)) {
            (Some(own), Some(theirs)) => own.compare(theirs),
            (Some(_), None) => Some(Ordering::Greater),
            (None, _) => Some(Ordering::Less),
        };
        // A user from before release 2.1.0 may have been deleted without a trace.
        let has_stamp = |holder| self.evidence.life(account, holder).is_some_and(|life| life.stamp > 0);
        let is_alive = |holder| fate(holder) == Some(Fate::Alive);
        let is_explained =
            |holder, lacking| is_alive(holder) && (credentials(lacking).is_some() || has_stamp(holder));
        let is_deleted = |holder| fate(holder) == Some(Fate::Deleted);
        Some(match order {
            Some(Ordering::Equal) => return None,
            _ if is_deleted(other) && credentials(one).is_none() => Standing::Ahead,
            _ if is_deleted(one) && credentials(other).is_none() => Standing::MissedDeletion,
            // Copying a successor replaces the deleted user. If the deleted user has the newer credentials, they may be
            // her own, or those of the successor.
            Some(Ordering::Greater) if is_explained(one, other) => Standing::Ahead,
            Some(Ordering::Less) if is_explained(other, one) => Standing::MissedChange,
            Some(Ordering::Greater | Ordering::Less) | None => Standing::Unknown,
        })
    }
}

impl Credentials {
    /// Returns `Greater` if these credentials are the newer ones, and `None` if that is unknown or goes both ways.
    fn compare(&self, other: &Self) -> Option<Ordering> {
        // One command gives members that hash with different parameters different hashes, but the same stamp.
        let is_same_change = self.stamps.password > 0 && self.stamps.password == other.stamps.password;
        let password_differs = self.password != other.password && !is_same_change;
        let key_differs = self.key != other.key;
        let is_newer =
            |one: &Self, other: &Self| one.stamps.has_newer(other.stamps, password_differs, key_differs);
        match (is_newer(self, other), is_newer(other, self)) {
            (true, false) => Some(Ordering::Greater),
            (false, true) => Some(Ordering::Less),
            (false, false) if !password_differs && !key_differs => Some(Ordering::Equal),
            (false, false) | (true, true) => None,
        }
    }
}

impl Hsm {
    /// Names the accounts in which two HSMs differ, as in `bob(CU)`. User IDs and failure counts may differ between
    /// members, and are ignored.
    #[must_use]
    pub fn differing_accounts(&self, other: &Self) -> BTreeSet<String> {
        let mut names = BTreeSet::new();
        for (one, other) in [(self, other), (other, self)] {
            let by_account = BTreeMap::from_iter(other.users.values().map(|user| (user.account(), user)));
            let is_on_other = |user: &User| {
                let found = by_account.get(&user.account());
                found.is_some_and(|it| it.password == user.password && it.quorum_key == user.quorum_key)
            };
            let differing = one.users.values().filter(|user| !is_on_other(user));
            names.extend(differing.map(|user| format!("{}({})", user.name.as_str(), user.user_type)));
        }
        names.extend(self.differing_settings(other));
        names
    }

    /// Like [`differing_accounts`](Self::differing_accounts), for the M values and mutual TLS alone.
    #[must_use]
    pub fn differing_settings(&self, other: &Self) -> BTreeSet<String> {
        let m_values = (self.m_values != other.m_values).then_some("the M values");
        let mutual_tls = (self.mutual_tls != other.mutual_tls).then_some("the settings of mutual TLS");
        m_values.into_iter().chain(mutual_tls).map(str::to_owned).collect()
    }

    /// Returns a hash that is equal on members with the same users and credentials, in any order.
    #[must_use]
    pub fn users_hash(&self) -> u128 {
        let hash = |user: &User| {
            sha256_of(&(user.account(), &user.password, &user.quorum_key))?.first_chunk().copied()
        };
        self.users.values().filter_map(hash).map(u128::from_be_bytes).fold(0, u128::wrapping_add)
    }

    /// Returns what [`UserDrift`] compares.
    #[must_use]
    pub fn accounts(&self) -> Accounts {
        let credentials = self.users.iter().map(|(id, user)| {
            let password = sha256_of(&user.password);
            let key = sha256_of(&user.quorum_key);
            (user.account(), Credentials { password, key, stamps: self.stamps_of(*id) })
        });
        let credentials: BTreeMap<_, _> = credentials.collect();
        let ended = self.deleted_users().map(|(name, _)| Account::new(UserType::Cu, name));
        let known = credentials.keys().chain(self.lives.deleted_accounts()).cloned().chain(ended);
        Accounts { past: self.past_of_users(&Vec::from_iter(known)), credentials }
    }

    /// Returns when a client last changed an account, in microseconds since the Unix epoch. Releases before 2.0.0 did
    /// not record that, so the time can be 0.
    #[must_use]
    pub fn accounts_changed(&self) -> u64 {
        self.accounts_changed
    }
}

impl Event {
    pub(crate) fn changes_accounts(&self) -> bool {
        matches!(
            self,
            Self::UserCreated { .. }
                | Self::UserDeleted(_)
                | Self::PasswordChanged { .. }
                | Self::QuorumKeySet { .. }
                | Self::MValueSet { .. }
                | Self::MutualTlsChanged(_)
        )
    }
}
