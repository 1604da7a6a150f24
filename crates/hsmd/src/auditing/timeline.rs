//! Merges the audit logs of a cluster's HSMs into one sequence of *events*, in the order of time. An event is one
//! command, with its record from each HSM that it reached.
//!
//! The HSMs log independently, and a record has no ID of its command. So records of different HSMs are taken for one
//! event if they say the same, and are close in time. Only the next few records of each log are in memory.

use std::collections::VecDeque;

use hsm::audit::{AuditRecord, KeyField, Senders};
use protocol::Operation;
use protocol::derivation::DeriveKey;
use protocol::key::{CreatePublicKey, GenerateKey, KeyHandle};
use protocol::masked::{ExtractKey, InsertKey};
use protocol::session::{Login, Logout};
use protocol::user::UserType;
use protocol::wrap::UnwrapKey;

/// The longest time between the first and the last record of an event, in microseconds.
const WINDOW: u64 = 5_000_000;

/// The number of records of each log among which the other records of an event are sought.
const LOOKAHEAD: usize = 1024;

/// Which records a timeline has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Detail {
    /// What users have done. Successful logins and logouts are left out, as is replication. The copies that bring a new
    /// key to the other HSMs are part of the key's creation.
    Commands,
    /// Every record.
    All,
}

/// The events of several logs, oldest first.
pub struct Timeline<'a> {
    detail: Detail,
    logs: Vec<HsmLog<'a>>,
}

/// One command.
#[derive(Debug)]
pub struct Event {
    /// The earliest record of the command.
    pub first: Entry,
    /// The command's records on the other HSMs.
    pub others: Vec<Entry>,
    /// Whether each HSM that existed at the time has a record.
    pub is_on_all: bool,
}

/// A record, with what its log tells about it.
#[derive(Debug)]
pub struct Entry {
    /// The number of the log, counted in the order in which the logs were [added](Timeline::add).
    pub hsm: usize,
    /// The user who sent the command, if that is known.
    pub sender: Option<(UserType, String)>,
    /// The record.
    pub record: AuditRecord,
}

/// The part of one HSM's log that is not in an event yet.
struct HsmLog<'a> {
    /// The next entries, at most [`LOOKAHEAD`].
    ahead: VecDeque<Entry>,
    rest: Box<dyn Iterator<Item = Entry> + 'a>,
    /// The time of the log's first record, or 0 if it has none. Earlier events are from before the HSM's creation, or
    /// were pruned.
    start: u64,
}

impl<'a> Timeline<'a> {
    /// Creates a timeline without logs.
    #[must_use]
    pub fn new(detail: Detail) -> Self {
        Self { detail, logs: Vec::new() }
    }

    /// Adds the records of one HSM's log.
    pub fn add(&mut self, records: impl Iterator<Item = AuditRecord> + 'a) {
        let hsm = self.logs.len();
        let detail = self.detail;
        let mut records = records.peekable();
        let start = records.peek().map_or(0, |first| first.time);

        let mut senders = Senders::default();
        let entries =
            records.map(move |record| Entry { hsm, sender: senders.sender_of_next(&record), record });
        let rest = entries.filter(move |entry| detail == Detail::All || !entry.is_routine());
        self.logs.push(HsmLog { ahead: VecDeque::new(), rest: Box::new(rest.fuse()), start });
    }

    /// Takes from the other logs their records of the command that `first` records.
    fn take_counterparts(&mut self, first: &Entry) -> Vec<Entry> {
        let mut counterparts = Vec::new();
        for hsm in (0..self.logs.len()).filter(|hsm| *hsm != first.hsm) {
            let position = self.position_of_counterpart(first, hsm);
            counterparts.extend(position.and_then(|position| self.logs.get_mut(hsm)?.ahead.remove(position)));
        }
        counterparts
    }

    fn position_of_counterpart(&self, first: &Entry, hsm: usize) -> Option<usize> {
        let alike = |log| {
            let near = self.logs.get(log).into_iter().flat_map(|log: &HsmLog<'_>| log.near(first));
            near.enumerate().filter(|(_, other)| other.has_command_of(first))
        };
        let with_result = |log, result| alike(log).find(|(_, other)| other.record.refusal == result);

        // A command may have failed on one HSM, and have been repeated at once on all. So a record with another result
        // is not taken if the log of `first` goes on to have that result, too.
        let with_other_result =
            || alike(hsm).next().filter(|(_, other)| with_result(first.hsm, other.record.refusal).is_none());
        with_result(hsm, first.record.refusal).or_else(with_other_result).map(|(position, _)| position)
    }

    /// Takes the records that have brought a new key to the cluster, and returns those of the other HSMs.
    ///
    /// A client creates a key on one HSM, extracts it there as a masked object, and inserts that on the HSMs. Only one
    /// such copy is taken from each log, so that a further extraction by the user remains an event.
    fn take_copies(&mut self, creation: &Entry) -> Vec<Entry> {
        let mut insertions = Vec::new();
        for key in creation.created_keys() {
            if let Some(creator) = self.logs.get_mut(creation.hsm) {
                creator.take_copy(creation, ExtractKey::OPCODE, key);
            }
            insertions.extend(
                self.logs.iter_mut().filter_map(|log| log.take_copy(creation, InsertKey::OPCODE, key)),
            );
        }

        insertions.retain(|insertion| insertion.hsm != creation.hsm);
        insertions.sort_by_key(|insertion| insertion.hsm);
        insertions.dedup_by_key(|insertion| insertion.hsm);
        insertions
    }
}

impl Iterator for Timeline<'_> {
    type Item = Event;

    fn next(&mut self) -> Option<Event> {
        for log in &mut self.logs {
            let missing = LOOKAHEAD.saturating_sub(log.ahead.len());
            log.ahead.extend(log.rest.by_ref().take(missing));
        }
        let waiting = self.logs.iter_mut().filter_map(|log| Some((log.ahead.front()?.record.time, log)));
        let first = waiting.min_by_key(|(time, _)| *time)?.1.ahead.pop_front()?;

        let mut others = self.take_counterparts(&first);
        if self.detail == Detail::Commands && others.is_empty() {
            others = self.take_copies(&first);
        }

        let has_record = |hsm| first.hsm == hsm || others.iter().any(|other| other.hsm == hsm);
        let mut existing = self.logs.iter().enumerate().filter(|(_, log)| log.start <= first.record.time);
        let is_on_all = existing.all(|(hsm, _)| has_record(hsm));
        Some(Event { first, others, is_on_all })
    }
}

impl Event {
    /// Returns the event's record from each HSM that has one.
    pub fn entries(&self) -> impl Iterator<Item = &Entry> {
        [&self.first].into_iter().chain(&self.others)
    }
}

impl HsmLog<'_> {
    /// Returns the next entries that are early enough to belong to the event of `first`.
    fn near(&self, first: &Entry) -> impl Iterator<Item = &Entry> {
        let end = first.record.time.saturating_add(WINDOW);
        self.ahead.iter().take_while(move |entry| entry.record.time <= end)
    }

    /// Takes the next record of a successful extraction or insertion of a key by its creator.
    fn take_copy(&mut self, creation: &Entry, opcode: Option<u16>, key: KeyHandle) -> Option<Entry> {
        let position = self.near(creation).position(|Entry { record, sender, .. }| {
            record.key == Some(key)
                && Some(record.opcode.0) == opcode
                && record.refusal.is_none()
                && *sender == creation.sender
        })?;
        self.ahead.remove(position)
    }
}

impl Entry {
    /// Returns whether this is a successful login or logout, or a record of replication. Replication acts as the
    /// appliance user (AU), as whom nobody can log in.
    fn is_routine(&self) -> bool {
        let is_login_or_logout = [Login::OPCODE, Logout::OPCODE].contains(&Some(self.record.opcode.0));
        (is_login_or_logout && self.record.refusal.is_none())
            || matches!(self.sender, Some((UserType::Au, _)))
    }

    /// Returns whether two records describe the same command, whatever its results.
    fn has_command_of(&self, other: &Self) -> bool {
        let count = |record: &AuditRecord| record.tally.as_ref().map_or(1, |tally| tally.count);
        // A log whose older records are pruned may not tell the sender.
        let has_other_sender =
            || self.sender.as_ref().zip(other.sender.as_ref()).is_some_and(|(own, other)| own != other);
        self.record.key == other.record.key
            && self.record.opcode == other.record.opcode
            && self.record.user == other.record.user
            && self.record.shares == other.record.shares
            && count(&self.record) == count(&other.record)
            && !has_other_sender()
    }

    /// Returns the keys that the command has created.
    fn created_keys(&self) -> Vec<KeyHandle> {
        const CREATIONS: [Option<u16>; 4] =
            [GenerateKey::OPCODE, UnwrapKey::OPCODE, CreatePublicKey::OPCODE, DeriveKey::OPCODE];
        let record = &self.record;
        match (record.key, record.field) {
            _ if record.refusal.is_some() => Vec::new(),
            (Some(public), Some(KeyField::PublicOf(private))) => vec![public, private],
            (Some(key), _) if CREATIONS.contains(&Some(record.opcode.0)) => vec![key],
            _ => Vec::new(),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use super::{AuditRecord, Detail, KeyHandle, LOOKAHEAD, Timeline, WINDOW};
    use hsm::audit::Opcode;
    use protocol::Refusal;

    const FAILED: Option<Refusal> = Some(Refusal::InvalidHandle);

    /// Returns the record of a change of an attribute.
    fn change(time: u64, key: u32, refusal: Option<Refusal>) -> AuditRecord {
        AuditRecord {
            sequence: 1,
            opcode: Opcode(0x1f),
            key: Some(KeyHandle(key)),
            refusal,
            ..AuditRecord::first(time)
        }
    }

    /// Returns each event as the times of its records, followed by `!` unless all HSMs have it.
    fn merged<const N: usize>(logs: [Vec<AuditRecord>; N]) -> Vec<String> {
        let mut timeline = Timeline::new(Detail::Commands);
        logs.into_iter().for_each(|log| timeline.add(log.into_iter()));
        let times = |event: super::Event| {
            let times: Vec<_> = event.entries().map(|entry| entry.record.time.to_string()).collect();
            times.join(" ") + if event.is_on_all { "" } else { "!" }
        };
        timeline.map(times).collect()
    }

    #[test]
    fn repeated_and_overtaking_commands_are_paired_in_order() {
        let one = vec![change(1, 6, None), change(10, 6, None), change(20, 7, None), change(23, 8, None)];
        let other = vec![change(9, 6, None), change(19, 6, None), change(21, 8, None), change(22, 7, None)];
        assert_eq!(merged([one, other]), ["1 9", "10 19", "20 22", "21 23"]);
    }

    #[test]
    fn a_much_later_record_is_another_event() {
        assert_eq!(merged([vec![change(0, 6, None)], vec![change(WINDOW, 6, None)]]), ["0 5000000"]);
        assert_eq!(merged([vec![change(0, 6, None)], vec![change(WINDOW + 1, 6, None)]]), ["0", "5000001!"]);
    }

    #[test]
    fn results_may_differ_unless_the_command_was_repeated() {
        assert_eq!(merged([vec![change(1, 6, FAILED)], vec![change(2, 6, None)]]), ["1 2"]);
        let repeated = vec![change(1, 6, FAILED), change(3, 6, None)];
        assert_eq!(merged([repeated, vec![change(2, 6, None)]]), ["1", "2 3"]);
    }

    #[test]
    fn an_hsm_lacks_no_event_from_before_its_creation() {
        let old = vec![change(1, 6, None), change(3, 7, None)];
        let pruned = AuditRecord { sequence: 7, ..AuditRecord::first(2) };
        for first in [AuditRecord::first(2), pruned] {
            assert_eq!(merged([old.clone(), vec![first]]), ["1", "2!", "3!"]);
        }
    }

    #[test]
    fn a_log_is_read_only_a_fixed_distance_ahead() {
        let read = Cell::new(0_usize);
        let mut timeline = Timeline::new(Detail::Commands);
        let records = (0..10_000).map(|key| change(0, key, None));
        timeline.add(records.inspect(|_| read.set(read.get() + 1)));

        for (number, _) in timeline.enumerate() {
            assert!(read.get() <= number + LOOKAHEAD);
        }
        assert_eq!(read.get(), 10_000);
    }
}
