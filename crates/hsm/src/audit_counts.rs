//! Counts the commands of unauthenticated clients for the audit log.
//!
//! Many such commands share one audit record, because these clients can send without limit, and the log is never pruned
//! automatically. Commands are of the same *kind*, and can share a record, if they have the same opcode and the same
//! outcome.

use core::net::IpAddr;
use core::time::Duration;
use std::collections::{BTreeMap, BTreeSet};

use super::audit::{AuditRecord, AuditedCommand, CommandCount, Opcode};
use super::{Event, Hsm};

/// The minimum interval between two records of one kind.
const RECORD_INTERVAL: Duration = Duration::from_secs(60);

/// The unauthenticated commands that are not recorded yet, by opcode and refusal code. There are only finitely many
/// opcodes and refusal codes, so the map is bounded.
#[derive(Default)]
pub struct AuditCounts(BTreeMap<(Opcode, Option<u32>), Kind>);

/// The commands with one opcode and one outcome.
#[derive(Default)]
struct Kind {
    /// The time of the last record, in microseconds since the Unix epoch.
    last_recorded: Option<u64>,
    pending: Option<CommandGroup>,
}

/// Commands that share one audit record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CommandGroup {
    command: AuditedCommand,
    tally: CommandCount,
}

impl AuditCounts {
    /// Counts one command.
    pub fn count(&mut self, command: AuditedCommand, address: IpAddr) {
        let tally = CommandCount { count: 1, addresses: BTreeSet::from([address]), others: false };
        self.add(CommandGroup { command, tally });
    }

    fn add(&mut self, group: CommandGroup) {
        let kind = self.0.entry(group.command.kind()).or_default();
        match &mut kind.pending {
            Some(pending) => pending.add(group),
            pending @ None => *pending = Some(group),
        }
    }

    /// Takes the commands that are due for a record. The first command of a kind is due at once, and later commands a
    /// minute after that kind's last record.
    pub fn take_due(&mut self, now: u64) -> Vec<CommandGroup> {
        let mut due = Vec::new();
        for kind in self.0.values_mut().filter(|kind| kind.wait(now).is_some_and(|wait| wait.is_zero())) {
            due.extend(kind.pending.take());
            kind.last_recorded = Some(now);
        }
        due
    }

    /// Takes all pending commands.
    pub fn take_all(&mut self) -> Vec<CommandGroup> {
        self.0.values_mut().filter_map(|kind| kind.pending.take()).collect()
    }

    /// Makes commands pending again after their records could not be stored. They are due at once.
    pub fn put_back(&mut self, due: Vec<CommandGroup>) {
        for group in due {
            if let Some(kind) = self.0.get_mut(&group.command.kind()) {
                kind.last_recorded = None;
            }
            self.add(group);
        }
    }

    /// Returns the time until a record is due, or `None` if nothing is pending.
    #[must_use]
    pub fn wait(&self, now: u64) -> Option<Duration> {
        self.0.values().filter_map(|kind| kind.wait(now)).min()
    }
}

impl Kind {
    /// Returns the time until this kind's next record is due, or `None` if nothing is pending.
    fn wait(&self, now: u64) -> Option<Duration> {
        self.pending.as_ref()?;
        // If the clock was set back, `now` may be long before the last record. The absolute difference keeps that from
        // delaying the next record until the clock has caught up.
        let since = self.last_recorded.map(|recorded| Duration::from_micros(now.abs_diff(recorded)));
        Some(since.map_or(Duration::ZERO, |since| RECORD_INTERVAL.saturating_sub(since)))
    }
}

impl CommandGroup {
    /// Merges another group into this one. Fields in which the commands differ, such as the user, are cleared.
    fn add(&mut self, other: Self) {
        self.command.keep_common(&other.command);
        self.tally.add(other.tally);
    }
}

impl Hsm {
    /// Returns consecutive audit records for groups of unauthenticated commands.
    #[must_use]
    pub fn tallied(&self, due: &[CommandGroup], now: u64) -> Vec<Event> {
        let mut head = self.audit.clone();
        let record = |CommandGroup { command, tally }: &CommandGroup| {
            let tally = Some(tally.clone());
            let record = AuditRecord { tally, ..head.next(command.clone(), now, self.reboots) };
            head = record.head();
            record.into()
        };
        due.iter().map(record).collect()
    }
}

#[cfg(test)]
mod tests {
    use core::net::IpAddr;
    use core::time::Duration;

    use super::{AuditCounts, RECORD_INTERVAL};
    use crate::SessionId;
    use crate::audit::{AuditedCommand, CommandCount, KeyField, MAX_ADDRESSES, Opcode};
    use protocol::Refusal;
    use protocol::key::KeyHandle;
    use protocol::user::UserType;

    const MINUTE: u64 = 60_000_000;

    fn command(session: u32, name: &str) -> AuditedCommand {
        AuditedCommand {
            opcode: Opcode(0x0d),
            refusal: Some(Refusal::NoSuchUser),
            session: SessionId(session),
            user: Some((UserType::Cu, name.to_owned())),
            key: None,
            shares: None,
        }
    }

    fn address(last: u8) -> IpAddr {
        IpAddr::from([192, 0, 2, last])
    }

    #[test]
    fn the_first_is_due_at_once_and_the_others_together_after_a_minute() {
        let mut counts = AuditCounts::default();
        counts.count(command(1, "bill"), address(1));
        let first = counts.take_due(MINUTE);
        assert_eq!((first[0].tally.count, &first[0].command), (1, &command(1, "bill")));
        for session in 2..102 {
            counts.count(command(session, "bill"), address(1));
            assert!(counts.take_due(2 * MINUTE - 1).is_empty());
        }
        let others = counts.take_due(2 * MINUTE);
        assert_eq!((others[0].tally.count, others.len()), (100, 1));
        assert_eq!(others[0].command, command(0, "bill"), "no session did all of it");
        assert_eq!(counts.wait(2 * MINUTE), None);
        counts.count(command(1, "bill"), address(1));
        assert_eq!(counts.wait(2 * MINUTE + 1), Some(RECORD_INTERVAL - Duration::from_micros(1)));
    }

    #[test]
    fn a_record_keeps_only_the_fields_that_its_commands_share() {
        let key = |number| Some((KeyHandle(number), KeyField::Private));
        let of_key = |number| AuditedCommand { user: None, key: key(number), ..command(7, "") };
        for (second, expected) in [(6, key(6)), (8, None)] {
            let mut counts = AuditCounts::default();
            counts.count(of_key(6), address(1));
            counts.count(of_key(second), address(1));
            let command = counts.take_all().remove(0).command;
            assert_eq!((command.session, command.key), (SessionId(7), expected));
        }
    }

    #[test]
    fn commands_that_could_not_be_recorded_are_kept() {
        let mut counts = AuditCounts::default();
        counts.count(command(1, "bill"), address(1));
        let due = counts.take_due(MINUTE);
        counts.count(command(1, "joe"), address(2));
        counts.put_back(due);
        let due = counts.take_due(MINUTE + 1);
        assert_eq!((due[0].tally.count, due[0].tally.addresses.len()), (2, 2));
        assert_eq!(due[0].command.user, None, "two names were tried");
    }

    #[test]
    fn the_addresses_in_a_record_are_limited() {
        let mut counts = AuditCounts::default();
        (0..200).for_each(|last| counts.count(command(1, "bill"), address(last)));
        let tally = counts.take_all().remove(0).tally;
        assert_eq!((tally.count, tally.addresses.len(), tally.others), (200, MAX_ADDRESSES, true));
        // Commands that could not be recorded are merged with later ones.
        let mut few = CommandCount::default();
        let many = CommandCount { others: true, ..CommandCount::default() };
        few.add(CommandCount::default());
        assert!(!few.others);
        few.add(many);
        assert!(few.others);
    }
}
