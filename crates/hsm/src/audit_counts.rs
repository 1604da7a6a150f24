//! Counts the commands of unauthenticated clients for the audit log.
//!
//! They get one record for many commands, because such clients can send without limit, and the log is never
//! pruned automatically.

use core::net::IpAddr;
use core::time::Duration;
use std::collections::{BTreeMap, BTreeSet};

use super::audit::{AuditRecord, AuditedCommand, CommandCount, Opcode};
use super::{Event, Hsm};

/// The minimum interval between two records of one kind.
const PAUSE: Duration = Duration::from_secs(60);

/// The unauthenticated commands that are not recorded yet, by opcode and refusal. Both sets are finite, so
/// the map is bounded.
#[derive(Default)]
pub struct AuditCounts(BTreeMap<(Opcode, Option<u32>), Kind>);

/// The commands with one opcode and one outcome.
#[derive(Default)]
struct Kind {
    /// The time of the last record, in microseconds since the Unix epoch.
    recorded: Option<u64>,
    pending: Option<AlikeCommands>,
}

/// Commands that share one audit record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AlikeCommands {
    deed: AuditedCommand,
    tally: CommandCount,
}

impl AuditCounts {
    /// Counts one command.
    pub fn note(&mut self, deed: AuditedCommand, address: IpAddr) {
        let tally = CommandCount { count: 1, addresses: BTreeSet::from([address]), others: false };
        self.add(AlikeCommands { deed, tally });
    }

    fn add(&mut self, deeds: AlikeCommands) {
        let kind = self.0.entry(deeds.deed.kind()).or_default();
        match &mut kind.pending {
            Some(pending) => pending.add(deeds),
            pending @ None => *pending = Some(deeds),
        }
    }

    /// Takes the commands that are due for a record: the first of a kind at once, and later ones after a
    /// minute.
    pub fn due(&mut self, now: u64) -> Vec<AlikeCommands> {
        let mut due = Vec::new();
        for kind in self.0.values_mut().filter(|kind| kind.wait(now).is_some_and(|wait| wait.is_zero())) {
            due.extend(kind.pending.take());
            kind.recorded = Some(now);
        }
        due
    }

    /// Takes all pending commands.
    pub fn rest(&mut self) -> Vec<AlikeCommands> {
        self.0.values_mut().filter_map(|kind| kind.pending.take()).collect()
    }

    /// Returns commands that could not be recorded to the pending ones.
    pub fn put_back(&mut self, due: Vec<AlikeCommands>) {
        for deeds in due {
            if let Some(kind) = self.0.get_mut(&deeds.deed.kind()) {
                kind.recorded = None;
            }
            self.add(deeds);
        }
    }

    /// Returns the time until a record is due, or `None` if nothing is pending.
    #[must_use]
    pub fn wait(&self, now: u64) -> Option<Duration> {
        self.0.values().filter_map(|kind| kind.wait(now)).min()
    }
}

impl Kind {
    fn wait(&self, now: u64) -> Option<Duration> {
        self.pending.as_ref()?;
        // Setting the clock back must not extend the interval.
        let since = self.recorded.map(|recorded| Duration::from_micros(now.abs_diff(recorded)));
        Some(since.map_or(Duration::ZERO, |since| PAUSE.saturating_sub(since)))
    }
}

impl AlikeCommands {
    fn add(&mut self, other: Self) {
        self.deed.keep_common(&other.deed);
        self.tally.add(other.tally);
    }
}

impl Hsm {
    /// Returns consecutive audit records for groups of unauthenticated commands.
    #[must_use]
    pub fn tallied(&self, due: &[AlikeCommands], now: u64) -> Vec<Event> {
        let mut head = self.audit.clone();
        let record = |AlikeCommands { deed, tally }: &AlikeCommands| {
            let tally = Some(tally.clone());
            let record = AuditRecord { tally, ..head.next(deed.clone(), now, self.reboots) };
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

    use super::{AuditCounts, PAUSE};
    use crate::SessionId;
    use crate::audit::{AuditedCommand, CommandCount, KeyField, MAX_ADDRESSES, Opcode};
    use protocol::Refusal;
    use protocol::key::KeyHandle;
    use protocol::user::UserType;

    const MINUTE: u64 = 60_000_000;

    fn deed(session: u32, name: &str) -> AuditedCommand {
        AuditedCommand {
            opcode: Opcode(0x0d),
            refusal: Some(Refusal::NoSuchUser),
            session: SessionId(session),
            user: Some((UserType::Cu, name.to_owned())),
            key: None,
        }
    }

    fn address(last: u8) -> IpAddr {
        IpAddr::from([192, 0, 2, last])
    }

    #[test]
    fn the_first_is_due_at_once_and_the_others_together_after_a_minute() {
        let mut strangers = AuditCounts::default();
        strangers.note(deed(1, "bill"), address(1));
        let first = strangers.due(MINUTE);
        assert_eq!((first[0].tally.count, &first[0].deed), (1, &deed(1, "bill")));
        for session in 2..102 {
            strangers.note(deed(session, "bill"), address(1));
            assert!(strangers.due(2 * MINUTE - 1).is_empty());
        }
        let others = strangers.due(2 * MINUTE);
        assert_eq!((others[0].tally.count, others.len()), (100, 1));
        assert_eq!(others[0].deed, deed(0, "bill"), "no session did all of it");
        assert_eq!(strangers.wait(2 * MINUTE), None);
        strangers.note(deed(1, "bill"), address(1));
        assert_eq!(strangers.wait(2 * MINUTE + 1), Some(PAUSE - Duration::from_micros(1)));
    }

    #[test]
    fn a_record_says_what_all_that_it_counts_have_in_common() {
        let key = |number| Some((KeyHandle(number), KeyField::Private));
        let of_key = |number| AuditedCommand { user: None, key: key(number), ..deed(7, "") };
        for (second, expected) in [(6, key(6)), (8, None)] {
            let mut strangers = AuditCounts::default();
            strangers.note(of_key(6), address(1));
            strangers.note(of_key(second), address(1));
            let deed = strangers.rest().remove(0).deed;
            assert_eq!((deed.session, deed.key), (SessionId(7), expected));
        }
    }

    #[test]
    fn what_could_not_be_recorded_is_not_lost() {
        let mut strangers = AuditCounts::default();
        strangers.note(deed(1, "bill"), address(1));
        let due = strangers.due(MINUTE);
        strangers.note(deed(1, "joe"), address(2));
        strangers.put_back(due);
        let due = strangers.due(MINUTE + 1);
        assert_eq!((due[0].tally.count, due[0].tally.addresses.len()), (2, 2));
        assert_eq!(due[0].deed.user, None, "two names were tried");
    }

    #[test]
    fn a_record_names_only_so_many_addresses() {
        let mut strangers = AuditCounts::default();
        (0..200).for_each(|last| strangers.note(deed(1, "bill"), address(last)));
        let tally = strangers.rest().remove(0).tally;
        assert_eq!((tally.count, tally.addresses.len(), tally.others), (200, MAX_ADDRESSES, true));
        // Commands that could not be recorded are merged with later ones.
        let (mut few, many) =
            (CommandCount::default(), CommandCount { others: true, ..CommandCount::default() });
        few.add(CommandCount::default());
        assert!(!few.others);
        few.add(many);
        assert!(few.others);
    }
}
