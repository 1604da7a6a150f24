//! Describes an [`Event`] in one line, for `hsmd audit --brief`: when, who, what, on which user or key, and the result.

use time::format_description::well_known::Rfc3339;
use time::{Duration, OffsetDateTime};

use super::timeline::{Entry, Event};
use hsm::audit::{AuditRecord, KeyField, Shares};
use protocol::attribute::SetAttribute;
use protocol::key::{DeleteKey, ShareKey};
use protocol::masked::{ExtractKey, InsertKey};
use protocol::quorum::RegisterQuorumKey;
use protocol::user::{ChangePassword, UserType};
use protocol::{Operation, Refusal};

/// Stands for a sender who is not known, and for the subject of a command that names no user or key.
const NONE: &str = "-";

/// The wording of the opcodes whose names in AWS's log are obscure. Any other wording is derived from the name.
const PLAIN_WORDS: [(Option<u16>, &str); 7] = [
    (ChangePassword::OPCODE, "change password"),
    (DeleteKey::OPCODE, "delete key"),
    (SetAttribute::OPCODE, "set attribute"),
    (ShareKey::OPCODE, "share or unshare key"),
    (ExtractKey::OPCODE, "extract masked object"),
    (InsertKey::OPCODE, "insert masked object"),
    (RegisterQuorumKey::OPCODE, "register quorum key"),
];

/// Returns the line for an event. `hsms` has the names of the HSMs, in the order of the timeline's logs.
#[must_use]
pub fn describe(event: &Event, hsms: &[String]) -> String {
    let record = &event.first.record;
    let sender = event.entries().find_map(|entry| entry.sender.as_ref());
    format!(
        "{}  {:<14}  {:<21}  {:<16}  {}",
        time(record.time),
        sender.map_or_else(|| NONE.to_owned(), user),
        action(record),
        subject(record),
        results(event, hsms)
    )
}

/// Formats a time in the form that `--since` takes, such as `2027-01-05T12:00:00Z`.
fn time(micros: u64) -> String {
    let seconds = Duration::seconds(i64::try_from(micros / 1_000_000).unwrap_or(i64::MAX));
    OffsetDateTime::UNIX_EPOCH
        .saturating_add(seconds)
        .truncate_to_second()
        .format(&Rfc3339)
        .unwrap_or_default()
}

/// A client may send any name, so the name is escaped.
fn user((user_type, name): &(UserType, String)) -> String {
    format!("{user_type} {}", name.escape_default())
}

fn action(record: &AuditRecord) -> String {
    let plain = PLAIN_WORDS.iter().find(|(opcode, _)| *opcode == Some(record.opcode.0));
    match (&record.shares, plain) {
        _ if record.sequence == 0 => "create HSM".to_owned(),
        (Some(Shares { is_granted: true, .. }), _) => "share key".to_owned(),
        (Some(Shares { is_granted: false, .. }), _) => "unshare key".to_owned(),
        (None, Some((_, words))) => (*words).to_owned(),
        // For example, `CN_CREATE_USER` becomes `create user`. An opcode of a later release is shown as its number.
        (None, None) => match record.opcode.name().strip_prefix("CN_") {
            Some(name) => name.replace('_', " ").to_lowercase(),
            None => record.opcode.to_string(),
        },
    }
}

fn subject(record: &AuditRecord) -> String {
    let mut parts = Vec::from_iter(record.user.as_ref().map(user));
    parts.extend(record.key.map(|key| match record.field {
        Some(KeyField::PublicOf(private)) => format!("keys {key} and {private}"),
        Some(KeyField::Private | KeyField::Public) | None => format!("key {key}"),
    }));
    parts.extend(record.shares.as_ref().map(|Shares { is_granted, users }| {
        format!("{} {}", if *is_granted { "with" } else { "from" }, users.join(", ").escape_default())
    }));
    if parts.is_empty() { NONE.to_owned() } else { parts.join(" ") }
}

/// Returns `ok` or the reason for the refusal. The HSMs are named unless all have the event, with the same result.
fn results(event: &Event, hsms: &[String]) -> String {
    let mut entries: Vec<&Entry> = event.entries().collect();
    entries.sort_by_key(|entry| (entry.record.refusal.map(Refusal::code), entry.hsm));
    let groups: Vec<_> = entries.chunk_by(|one, other| one.record.refusal == other.record.refusal).collect();
    let is_uniform = event.is_on_all && groups.len() == 1;

    let describe_group = |group: &&[&Entry]| {
        let names: Vec<_> =
            group.iter().filter_map(|entry| hsms.get(entry.hsm)).map(String::as_str).collect();
        let place = if is_uniform { String::new() } else { format!(" on {}", names.join(", ")) };
        match group.first().and_then(|entry| entry.record.refusal) {
            Some(refusal) => format!("failed{place}: {}", refusal.logged()),
            None => format!("ok{place}"),
        }
    };
    let results = groups.iter().map(describe_group).collect::<Vec<_>>().join("; ");
    match &event.first.record.tally {
        Some(tally) if tally.count > 1 => format!("{results} ({} times)", tally.count),
        Some(_) | None => results,
    }
}

#[cfg(test)]
mod tests {
    use super::{AuditRecord, Entry, Event, UserType, describe};
    use hsm::CommandCount;
    use hsm::audit::Opcode;

    fn line(record: AuditRecord) -> String {
        let first = Entry { hsm: 0, sender: None, record };
        let line = describe(&Event { first, others: Vec::new(), is_on_all: true }, &[]);
        line.split(' ').filter(|word| !word.is_empty()).collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn any_record_has_a_line() {
        let record = AuditRecord { sequence: 1, opcode: Opcode(0x100d), ..AuditRecord::first(0) };
        assert_eq!(line(record.clone()), "1970-01-01T00:00:00Z - register trust anchor - ok");

        let odd = AuditRecord {
            time: u64::MAX,
            opcode: Opcode(0xfff0),
            user: Some((UserType::Cu, "two\nlines".to_owned())),
            tally: Some(CommandCount { count: 3, ..CommandCount::default() }),
            ..record
        };
        assert_eq!(line(odd), r"9999-12-31T23:59:59Z - UNKNOWN (0xfff0) CU two\nlines ok (3 times)");
    }
}
