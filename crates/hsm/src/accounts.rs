//! Compares the *accounts* of two members: their users, credentials, M values and settings of mutual TLS. None of those
//! replicate, so they stay different if a member has missed a change.

use std::collections::BTreeSet;

use super::{Event, Hsm, User};

impl Hsm {
    /// Names the accounts in which two HSMs differ, as in `bob(CU)`. User IDs and failure counts may differ between
    /// members, and are ignored.
    #[must_use]
    pub fn differing_accounts(&self, other: &Self) -> BTreeSet<String> {
        let mut names = BTreeSet::new();
        for (one, other) in [(self, other), (other, self)] {
            let is_on_other = |user: &User| {
                let found = other.find_user(user.user_type, user.name.as_str());
                found.is_ok_and(|(_, it)| it.password == user.password && it.quorum_key == user.quorum_key)
            };
            let differing = one.users.values().filter(|user| !is_on_other(user));
            names.extend(differing.map(|user| format!("{}({})", user.name.as_str(), user.user_type)));
        }
        names.extend((self.m_values != other.m_values).then(|| "the M values".to_owned()));
        names.extend((self.mutual_tls != other.mutual_tls).then(|| "the settings of mutual TLS".to_owned()));
        names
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
