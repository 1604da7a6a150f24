//! The form of an audit record in an exported file: one line of JSON.

use std::collections::BTreeSet;
use std::net::IpAddr;

use data_encoding::HEXLOWER;
use serde::{Deserialize, Serialize};

use hsm::audit::{AuditRecord, KeyField, Opcode, Shares};
use hsm::{CommandCount, SessionId};
use protocol::key::{KeyHandle, ShareKey};
use protocol::user::UserType;
use protocol::{Operation, Refusal};

/// The fields of a line. `time`, `command` and `result` repeat `usecs`, `opcode` and `response` as text, for people.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Line {
    sequence: u64,
    time: String,
    usecs: u64,
    reboots: u32,
    opcode: u16,
    command: String,
    session: u32,
    /// The response code; 0 means success.
    response: u32,
    result: String,
    user_type: Option<String>,
    user: Option<String>,
    key: Option<u32>,
    /// Present, like `public_key`, only in records about keys; 0 means no handle. Earlier releases wrote
    /// neither field.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    private_key: Option<u32>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    public_key: Option<u32>,
    /// Present, like `users`, only in records of a share or an unshare. Earlier releases wrote neither field.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    sharing: Option<Direction>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    users: Option<Vec<String>>,
    /// Present only in records that summarize the commands of unauthenticated clients.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    unauthenticated: Option<UnauthenticatedCommands>,
    /// The field `unauthenticated`, under the name that it has in the exports of releases before 2.0.0.
    #[serde(rename = "strangers", default, skip_serializing_if = "Option::is_none")]
    earlier_unauthenticated: Option<UnauthenticatedCommands>,
    /// The hash of the previous record, in hexadecimal.
    previous: String,
}

#[derive(PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Direction {
    Share,
    Unshare,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct UnauthenticatedCommands {
    count: u64,
    from: BTreeSet<IpAddr>,
    /// Whether there were more source addresses than `from` lists.
    others: bool,
}

/// Serializes a record. The line is ASCII, whatever characters a client put in a user name.
#[must_use]
pub fn write(record: &AuditRecord) -> String {
    to_ascii_json(&line_of(record))
}

/// Like [`write()`], with the further fields `hsm` and `sender`. Such a line is for display, and [`read`] rejects it.
#[must_use]
pub fn write_with_sender(record: &AuditRecord, hsm: &str, sender: Option<&str>) -> String {
    #[derive(Serialize)]
    struct WithSender<'a> {
        hsm: &'a str,
        sender: Option<&'a str>,
        #[serde(flatten)]
        line: Line,
    }
    to_ascii_json(&WithSender { hsm, sender, line: line_of(record) })
}

fn line_of(record: &AuditRecord) -> Line {
    let user = record.user.as_ref();
    let (private_key, public_key) = record.handles().map(|(private, public)| (private.0, public.0)).unzip();
    Line {
        sequence: record.sequence,
        time: record.clock(),
        usecs: record.time,
        reboots: record.reboots,
        opcode: record.opcode.0,
        command: record.opcode.name().to_owned(),
        session: record.session.0,
        response: record.refusal.map_or(0, Refusal::code),
        result: record.refusal.map_or(SUCCESS, Refusal::logged).to_owned(),
        user_type: user.map(|(user_type, _)| user_type.to_string()),
        user: user.map(|(_, name)| name.clone()),
        key: record.key.map(|key| key.0),
        private_key,
        public_key,
        sharing: record
            .shares
            .as_ref()
            .map(|it| if it.is_granted { Direction::Share } else { Direction::Unshare }),
        users: record.shares.as_ref().map(|shares| shares.users.clone()),
        unauthenticated: record.tally.clone().map(|CommandCount { count, addresses, others }| {
            UnauthenticatedCommands { count, from: addresses, others }
        }),
        earlier_unauthenticated: None,
        previous: HEXLOWER.encode(&record.previous),
    }
}

const SUCCESS: &str = "HSM Return: SUCCESS";

/// Parses a line. Returns `None` unless [`write()`] produces exactly this text for the record, or did so in an earlier
/// release. So the fields that only repeat others cannot be altered unnoticed.
#[must_use]
pub fn read(text: &str) -> Option<AuditRecord> {
    let line: Line = serde_json::from_str(text).ok()?;
    let refusal = match line.response {
        0 => None,
        code => Some(*Refusal::ALL.iter().find(|refusal| refusal.code() == code)?),
    };
    let user = line.user_type.zip(line.user).map(|(user_type, name)| (UserType::parse(&user_type), name));
    let has_earlier_name = line.earlier_unauthenticated.is_some();
    let tally = line.unauthenticated.or(line.earlier_unauthenticated);
    let tally = tally.map(|it| CommandCount { count: it.count, addresses: it.from, others: it.others });
    // A handle of 0 means no key. If both handles are set, the record is about a new pair.
    let field = line.private_key.zip(line.public_key).map(|handles| match handles {
        (_, 0) => KeyField::Private,
        (0, _) => KeyField::Public,
        (private, _) => KeyField::PublicOf(KeyHandle(private)),
    });
    // The hash of a record about sharing covers only `key`, so the chain would not reveal a second handle that was
    // added to the line. An HSM never writes two handles there, because sharing creates no pair.
    if Some(line.opcode) == ShareKey::OPCODE && matches!(field, Some(KeyField::PublicOf(_))) {
        return None;
    }
    // The hash of a record that names a user covers no handle at all. No command names both a user and a key.
    if user.is_some() && line.key.is_some() {
        return None;
    }

    let shares =
        line.sharing.zip(line.users).map(|(it, users)| Shares { is_granted: it == Direction::Share, users });
    // The hash covers the names as one text, so the chain would not reveal that two were joined.
    if shares.iter().flat_map(|shares| &shares.users).any(|name| name.is_empty() || name.contains(',')) {
        return None;
    }
    let record = AuditRecord {
        sequence: line.sequence,
        time: line.usecs,
        reboots: line.reboots,
        opcode: Opcode(line.opcode),
        session: SessionId(line.session),
        refusal,
        user,
        key: line.key.map(KeyHandle),
        previous: parse_hash(&line.previous)?,
        field,
        tally,
        shares,
    };

    let mut expected = line_of(&record);
    if has_earlier_name {
        expected.earlier_unauthenticated = expected.unauthenticated.take();
    }
    (to_ascii_json(&expected) == text).then_some(record)
}

/// Serializes a value as JSON in printable ASCII, so that a terminal finds no control characters in it. For example,
/// `é` becomes `\u00e9`.
pub(super) fn to_ascii_json(value: &impl Serialize) -> String {
    let text = serde_json::to_string(value).unwrap_or_default();
    let escaped = |symbol: char| match symbol {
        ' '..='~' => symbol.to_string(),
        _ => symbol.encode_utf16(&mut [0; 2]).iter().map(|unit| format!("\\u{unit:04x}")).collect(),
    };
    text.chars().map(escaped).collect()
}

/// Parses the hexadecimal hash of a record.
pub(super) fn parse_hash(text: &str) -> Option<[u8; 32]> {
    HEXLOWER.decode(text.as_bytes()).ok()?.try_into().ok()
}

#[cfg(test)]
mod tests {
    use std::net::IpAddr;

    use super::{
        AuditRecord, CommandCount, KeyField, KeyHandle, Opcode, Refusal, SessionId, UserType, read, write,
    };

    fn record() -> AuditRecord {
        AuditRecord {
            shares: None,
            sequence: 18,
            time: 1_700_000_000_000_000,
            reboots: 2,
            opcode: Opcode(0x0d),
            session: SessionId(0),
            refusal: Some(Refusal::NoSuchUser),
            user: Some((UserType::Co, "bi\u{202e}ll\u{9b}\n\"😀".to_owned())),
            key: None,
            previous: [7; 32],
            field: None,
            tally: Some(CommandCount {
                count: 3,
                addresses: [IpAddr::from([192, 0, 2, 1])].into(),
                others: true,
            }),
        }
    }

    fn of_key(field: Option<KeyField>) -> AuditRecord {
        AuditRecord { user: None, key: Some(KeyHandle(6)), field, ..record() }
    }

    #[test]
    fn records_round_trip_and_altered_lines_are_rejected() {
        let line = write(&record());
        assert!(line.bytes().all(|byte| (b' '..=b'~').contains(&byte)), "{line}");
        assert_eq!(read(&line), Some(record()));
        let plain = AuditRecord { refusal: None, user: None, tally: None, ..record() };
        assert_eq!(read(&write(&plain)), Some(plain));
        for field in
            [None, Some(KeyField::Private), Some(KeyField::Public), Some(KeyField::PublicOf(KeyHandle(7)))]
        {
            assert_eq!(read(&write(&of_key(field))), Some(of_key(field)));
        }
        for (from, to) in
            [("CN_LOGIN", "CN_LOGOUT"), ("11/14/23", "11/15/23"), (":18,", ": 18,"), ("07", "7")]
        {
            assert_eq!(read(&line.replacen(from, to, 1)), None, "{from}");
        }
    }

    #[test]
    fn a_count_has_its_present_name_or_its_earlier_one_but_not_both() {
        let line = write(&record());
        let earlier = line.replace(r#""unauthenticated":"#, r#""strangers":"#);
        assert_ne!(earlier, line);
        assert_eq!(read(&earlier), Some(record()));

        assert_eq!(read(&earlier.replace("CN_LOGIN", "CN_LOGOUT")), None);
        let second = r#""strangers":{"count":1,"from":[],"others":false},"previous":"#;
        assert_eq!(read(&line.replace(r#""previous":"#, second)), None);
    }

    #[test]
    fn a_line_about_sharing_cannot_name_a_pair() {
        let sharing = |field| AuditRecord { opcode: Opcode(0x12), ..of_key(field) };
        for field in [None, Some(KeyField::Private), Some(KeyField::Public)] {
            assert_eq!(read(&write(&sharing(field))), Some(sharing(field)));
        }
        let line = write(&sharing(Some(KeyField::Private)));
        let altered = line.replace(r#""private_key":6,"public_key":0"#, r#""private_key":99,"public_key":6"#);
        assert_eq!(read(&altered), None, "{altered}");
    }
}
