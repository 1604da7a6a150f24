//! Builds the new state of an HSM that is zeroized, that joins a cluster as a new member, or that rejoins its cluster
//! by copying another member. An HSM that is zeroized or rejoins keeps its identity and continues its audit log.

use super::audit::{NO_SESSION, Opcode};
use super::{AuditedCommand, Event, Hsm, Identity};

/// The opcode of the audit record of a zeroization. This project chose the number, which is not one of AWS's.
const ZEROIZE: Opcode = Opcode(0x1009);

/// The opcode of the record that an HSM copied its users and keys from another member.
const REJOIN: Opcode = Opcode(0x1020);

impl Hsm {
    /// Returns this HSM after zeroization, and the audit record of the zeroization. The result has none of the earlier
    /// users and keys, only what `initial_events`, the events that set up a new HSM, create.
    ///
    /// The result has no tombstones (records of deleted keys) either, because replication would spread those deletions
    /// to the other HSMs of the cluster.
    #[must_use]
    pub fn zeroized(&self, initial_events: &[Event], now: u64) -> (Self, Event) {
        let record = self.host_command_record(ZEROIZE, now);
        let mut hsm = Self {
            keys: self.keys.emptied(),
            reboots: self.reboots,
            cluster_type: self.cluster_type,
            ..Self::default()
        };
        initial_events.iter().chain([&record]).for_each(|event| hsm.apply(event));
        (hsm, record)
    }

    /// Returns a new member for this HSM's cluster, with this HSM's users and keys. Unlike a [clone](Self::clone_as),
    /// the new member still offers the tombstones that other members may lack.
    #[must_use]
    pub fn new_member(&self, identity: Identity) -> Self {
        Self { records: self.records.clone(), ..self.clone_as(identity) }
    }

    /// Returns this HSM with the users, keys and settings of another member, and the audit record of the rejoining. The
    /// HSM keeps its identity and its audit log, and will not give a new key a handle that it has assigned before.
    #[must_use]
    pub fn rejoined(&self, member: &Self, now: u64) -> (Self, Event) {
        let record = self.host_command_record(REJOIN, now);
        let mut hsm = member.new_member(self.identity.clone());
        hsm.keys.continue_after(&self.keys);
        hsm.reboots = self.reboots;
        hsm.apply(&record);
        (hsm, record)
    }

    /// Returns the next audit record, for a command that the owner of the HSM's host ran instead of a client.
    fn host_command_record(&self, opcode: Opcode, now: u64) -> Event {
        let command = AuditedCommand::succeeded(opcode, NO_SESSION, None);
        Event::Recorded(self.audit.next(command, now, self.reboots))
    }
}
