//! The `listKeys` command, which merges the keys of all servers into one table.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use serde_json::{Value, json};

use crate::tools::cmu::compare::{self, format_ranges, logged_in_crypto_user};
use crate::tools::cmu::failure::print_failure;
use crate::tools::cmu::{Action, Command, Intent, Session, Stop, Successor};
use crate::tools::grammar::{Argument, Kind, ParsedArgs, Permission};
use crate::ui::sanitize::shown;
use client::cluster::PreparedRequest;
use protocol::key::{KeyClass, KeyHandle, KeyType};
use protocol::key_summary::{KeyQuorum, KeySummaries, KeySummary, SummarizeKeys};
use protocol::user::{ListUsers, UserId, UserRow};

pub(super) static COMMAND: Command = Command {
    name: "listKeys",
    intent: Intent::Read,
    arguments: &[WORD],
    summary: "List keys with their labels, owners and sharing",
    description: "\
Shows one table for all servers, or in server mode for the selected one. Each row has a key's handle, type, owner
and label, the users it is shared with, and the servers that lack it. If a listed key has a quorum, a column shows
its M values. A key that differs between servers has one row for each version.

A word selects the keys whose labels contain it, and the keys that a CU of that name owns or shares. User names are
in lower case, also with --output json, whereas listUsers shows them as they were created.

A CU sees their own keys, keys shared with them, and public keys; a CO sees all keys. Session keys are not listed.
AWS's CMU does not have this command.",
    example: "listKeys",
    successor: Successor::Is("key list"),
    permission: Some(Permission::of::<SummarizeKeys>()),
    build: |args| Ok(Box::new(ListKeys { word: args.optional_value(&WORD, ParsedArgs::text)? })),
};

const WORD: Argument = Argument::word("word", Kind::Text).optional();

/// The headings of the columns before the label.
const HEADINGS: [&str; 5] = ["Handle", "Type", "Owner", "Shared with", "Missing on"];

struct ListKeys {
    word: Option<String>,
}

impl Action for ListKeys {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> Result<(), Stop> {
        let scope = session.scope();
        session.reconnect(&scope);
        let keys = session.query_pages(&scope, SummarizeKeys { after: None }, KeySummaries::next)?;
        let users = session.query(&scope, &PreparedRequest::new(ListUsers)?);

        let mut key_table = KeyTable::default();
        let mut failures = Vec::new();
        for ((number, keys), users) in scope.into_iter().zip(keys).zip(users) {
            match (keys, users) {
                (Ok(pages), Ok(users)) => {
                    key_table.add(number, pages, &users);
                    // The server gets no JSON data of its own, because the table is reported as a whole below.
                    session.tally.record_data(number, Value::Null);
                }
                (Err(failure), _) | (Ok(_), Err(failure)) => failures.push((number, failure)),
            }
        }

        if !key_table.servers.is_empty() {
            let rows = key_table.rows(self.word.as_deref().unwrap_or_default());
            session.tally.add_json_field("keys", || rows.iter().map(KeyRow::json_data).collect());
            session.console.list(&format_table(&key_table.servers, &rows));
            warn_of_unseen_keys(session, &key_table.servers, &rows);
        }

        for (number, failure) in &failures {
            print_failure(session, COMMAND.name, *number, failure);
        }
        if failures.is_empty() { Ok(()) } else { Err(Stop::Servers) }
    }
}

/// Warns of each server on which the table calls a key missing, although the CU who is logged in there could not see
/// that key. This happens if the servers have different logins.
fn warn_of_unseen_keys(session: &mut Session<'_>, servers: &[usize], rows: &[KeyRow<'_>]) {
    for number in servers {
        let Some(user) = logged_in_crypto_user(session, *number) else { continue };
        let name = user.word();
        if rows.iter().any(|row| row.missing.contains(number) && !row.key.is_visible_to(&name)) {
            session.console.warn(&format!(
                "Server {number} may have keys that are listed as missing, because {user} is logged in there and \
                 cannot see them; log in as the same user on all servers"
            ));
        }
    }
}

/// The keys of the servers that responded.
#[derive(Default)]
struct KeyTable {
    servers: Vec<usize>,
    /// For each handle, its distinct versions, each with the servers that have that version. A handle has a single
    /// version if the servers agree.
    keys: BTreeMap<KeyHandle, Vec<(KeyVersion, Vec<usize>)>>,
}

/// A key as one server has it. Users are given by name, because their IDs differ between servers.
#[derive(PartialEq)]
struct KeyVersion {
    /// A hash of the key's immutable properties. If two servers have different hashes for a handle, they have two
    /// different keys, and not two versions of one key.
    identity: [u8; 16],
    class: KeyClass,
    key_type: KeyType,
    label: String,
    owner: String,
    shared_with: BTreeSet<String>,
    quorum: Option<KeyQuorum>,
}

/// One row of the table.
struct KeyRow<'a> {
    handle: KeyHandle,
    key: &'a KeyVersion,
    /// The servers that have this version.
    servers: &'a [usize],
    /// The servers that have no version of this key.
    missing: Vec<usize>,
    /// Whether the handle has other rows.
    differs: bool,
}

impl KeyTable {
    /// Adds the keys of the server with this number. `pages` are the responses in which the server has listed them.
    fn add(&mut self, number: usize, pages: Vec<KeySummaries>, users: &[UserRow]) {
        self.servers.push(number);
        let names: HashMap<u32, &str> = users.iter().map(|user| (user.id.0, user.name.as_str())).collect();
        let name_of =
            |id: UserId| names.get(&id.0).map_or_else(|| id.to_string(), |name| name.to_ascii_lowercase());
        for KeySummary { handle, identity, class, key_type, label, owner, shared_with, quorum, pair: _ } in
            pages.into_iter().flat_map(|page| page.keys)
        {
            let shared_with = shared_with.into_iter().map(name_of).collect();
            let version =
                KeyVersion { identity, class, key_type, label, owner: name_of(owner), shared_with, quorum };
            let versions = self.keys.entry(handle).or_default();
            match versions.iter_mut().find(|(known, _)| *known == version) {
                Some((_, servers)) => servers.push(number),
                None => versions.push((version, vec![number])),
            }
        }
    }

    /// Returns the rows of the keys that have a word in their label, or as the name of one of their users. Letter
    /// case is ignored. If one version of a handle matches, all of its versions get a row.
    fn rows(&self, word: &str) -> Vec<KeyRow<'_>> {
        let word = word.to_lowercase();
        let mut rows = Vec::new();
        for (handle, versions) in &self.keys {
            if !versions
                .iter()
                .any(|(key, _)| key.label.to_lowercase().contains(&word) || key.has_user(&word))
            {
                continue;
            }
            for (key, servers) in versions {
                let has_key = |number: &usize| {
                    versions
                        .iter()
                        .any(|(other, servers)| other.identity == key.identity && servers.contains(number))
                };
                let missing = self.servers.iter().copied().filter(|number| !has_key(number)).collect();
                rows.push(KeyRow { handle: *handle, key, servers, missing, differs: versions.len() > 1 });
            }
        }
        rows
    }
}

impl KeyVersion {
    /// Returns whether an HSM lists this key for the CU who has this name, in lowercase.
    fn is_visible_to(&self, name: &str) -> bool {
        self.class == KeyClass::Public || self.has_user(name)
    }

    /// Returns whether the CU who has this name, in lowercase, owns or shares the key.
    fn has_user(&self, name: &str) -> bool {
        self.owner == name || self.shared_with.contains(name)
    }
}

impl KeyRow<'_> {
    /// Returns the cells below the [`HEADINGS`].
    fn cells(&self) -> [String; HEADINGS.len()] {
        let or_dash = |text: String| if text.is_empty() { "-".to_owned() } else { shown(&text).into_owned() };
        let class = match self.key.class {
            KeyClass::Secret => String::new(),
            class => format!(" {}", class_name(class)),
        };
        let version = if self.differs {
            format!(" (as on {})", format_ranges(self.servers.iter().copied()))
        } else {
            String::new()
        };
        [
            format!("{}{version}", self.handle),
            format!("{}{class}", type_name(self.key.key_type)),
            or_dash(self.key.owner.clone()),
            or_dash(Vec::from_iter(self.key.shared_with.iter().map(String::as_str)).join(",")),
            or_dash(format_ranges(self.missing.iter().copied())),
        ]
    }

    fn quorum_cell(&self) -> String {
        match self.key.quorum {
            Some(KeyQuorum { to_use, to_manage }) => format!("use {to_use}, manage {to_manage}"),
            None => "-".to_owned(),
        }
    }

    fn json_data(&self) -> Value {
        let mut data = json!({
            "handle": self.handle.0,
            "type": type_name(self.key.key_type),
            "class": class_name(self.key.class),
            "label": self.key.label,
            "owner": self.key.owner,
            "shared_with": self.key.shared_with,
            "servers": self.servers,
            "missing_on": self.missing,
        });
        if let (Some(fields), Some(quorum)) = (data.as_object_mut(), self.key.quorum) {
            fields.insert("m_values".to_owned(), json!({ "use": quorum.to_use, "manage": quorum.to_manage }));
        }
        data
    }
}

fn format_table(servers: &[usize], rows: &[KeyRow<'_>]) -> String {
    let handles: BTreeSet<_> = rows.iter().map(|row| row.handle).collect();
    let location = compare::format_servers(servers);
    let mut text = format!("Keys on {location}:\nNumber of keys found:{}\n", handles.len());
    if rows.is_empty() {
        return text;
    }

    text.push('\n');
    let has_quorum = rows.iter().any(|row| row.key.quorum.is_some());
    // The label comes last, so that its text cannot be mistaken for another column.
    let line = |cells: [String; HEADINGS.len()], quorum: String, label: &str| {
        (Vec::from_iter(cells.into_iter().chain(has_quorum.then_some(quorum))), shown(label).into_owned())
    };
    let mut lines = vec![line(HEADINGS.map(str::to_owned), "M values".to_owned(), "Label")];
    lines.extend(rows.iter().map(|row| line(row.cells(), row.quorum_cell(), &row.key.label)));

    let mut widths = [0; HEADINGS.len() + 1];
    for (cells, _) in &lines {
        widths.iter_mut().zip(cells).for_each(|(width, cell)| *width = cell.len().max(*width));
    }

    for (cells, label) in &lines {
        for (cell, width) in cells.iter().zip(widths) {
            text.push_str(&format!("{cell:width$}  "));
        }
        if label.is_empty() {
            // Without a label, the line would end in padding.
            text.truncate(text.trim_end().len());
        }
        text.push_str(label);
        text.push('\n');
    }
    text
}

fn type_name(key_type: KeyType) -> &'static str {
    match key_type {
        KeyType::Rsa => "RSA",
        KeyType::Ec => "EC",
        KeyType::GenericSecret => "generic",
        KeyType::TripleDes => "3DES",
        KeyType::Aes => "AES",
        KeyType::Dsa => "DSA",
        KeyType::MlDsa => "ML-DSA",
    }
}

fn class_name(class: KeyClass) -> &'static str {
    match class {
        KeyClass::Public => "public",
        KeyClass::Private => "private",
        KeyClass::Secret => "secret",
    }
}
