//! Zeroization and joining. An HSM that is zeroized or rejoins keeps its identity and continues its audit log.

use super::audit::Opcode;
use super::{AuditedCommand, Event, Hsm, Identity, SessionId, User};

/// The opcode of the zeroization record. The command is this project's own.
const OPCODE: Opcode = Opcode(0x1009);

/// The opcode of the record that an HSM copied its users and keys from another member.
const REJOIN: Opcode = Opcode(0x1020);

impl Hsm {
    /// Returns the HSM as the events `first` create it, without any earlier user or key, and the audit record
    /// of that.
    ///
    /// It keeps no tombstones either, so that the other HSMs of the cluster lose no key through it.
    #[must_use]
    pub fn zeroized(&self, first: &[Event], now: u64) -> (Self, Event) {
        let record = self.owners_record(OPCODE, now);
        let mut hsm = Self {
            keys: self.keys.emptied(),
            reboots: self.reboots,
            cluster_type: self.cluster_type,
            ..Self::default()
        };
        first.iter().chain([&record]).for_each(|event| hsm.apply(event));
        (hsm, record)
    }

    /// Returns another member of this HSM's cluster. Unlike a [clone](Self::clone_as), it knows the keys' versions and
    /// deletions, which it will compare with those of the others.
    #[must_use]
    pub fn new_member(&self, identity: Identity) -> Self {
        Self {
            histories: self.histories.clone(),
            tombstones: self.tombstones.clone(),
            ..self.clone_as(identity)
        }
    }

    /// Returns this HSM with the users, keys and settings of another member, and the audit record of that. It
    /// keeps its identity and its audit log, and reassigns no handle.
    #[must_use]
    pub fn rejoined(&self, member: &Self, now: u64) -> (Self, Event) {
        let record = self.owners_record(REJOIN, now);
        let mut hsm = member.new_member(self.identity.clone());
        hsm.keys.continue_after(&self.keys);
        hsm.reboots = self.reboots;
        hsm.apply(&record);
        (hsm, record)
    }

    /// Returns whether both HSMs have the same users and credentials, and the same quorum and mutual TLS
    /// settings. User IDs and failure counts may differ between members, and are ignored.
    #[must_use]
    pub fn has_accounts_of(&self, other: &Self) -> bool {
        let is_on_other = |user: &User| {
            let found = other.find_user(user.user_type, user.name.as_str());
            found.is_ok_and(|(_, found)| {
                found.password == user.password && found.quorum_key == user.quorum_key
            })
        };
        self.users.len() == other.users.len()
            && self.users.values().all(is_on_other)
            && self.m_values == other.m_values
            && self.mutual_tls == other.mutual_tls
    }

    fn owners_record(&self, opcode: Opcode, now: u64) -> Event {
        let command = AuditedCommand { opcode, refusal: None, session: SessionId(0), user: None, key: None };
        Event::Recorded(self.audit.next(command, now, self.reboots))
    }
}
