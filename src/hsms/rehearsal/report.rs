//! The report at the end of a rehearsal: what the real run would change.

use std::collections::BTreeMap;
use std::mem::{Discriminant, discriminant};
use std::path::PathBuf;

use data_encoding::HEXLOWER;
use serde_json::{Value, json};

use crate::ui::REHEARSAL_END;
use crate::ui::plural::counted;
use crate::ui::sanitize::{escaped, shown, shown_path};
use hsm::Hsm;
use hsm::changes::{Action, Change, Subject};

/// The number of lines in the text for each kind of change that can be undone. The JSON has all changes.
const MAX_LINES: usize = 12;

pub(crate) struct Report {
    /// Each change, with the servers on which it was made.
    changes: BTreeMap<Change, Vec<usize>>,
    server_count: usize,
    /// Whether the servers have different users, keys or certificates afterwards.
    would_differ: bool,
    files: Vec<PathBuf>,
}

impl Report {
    /// Compares the states of each server without and with the script, each when replication has nothing left to do.
    pub(super) fn new(before: &[Hsm], after: &[Hsm], files: Vec<PathBuf>) -> Self {
        let mut changes = BTreeMap::<_, Vec<_>>::new();
        for (number, (before, after)) in before.iter().zip(after).enumerate() {
            for change in after.changes_since(before) {
                changes.entry(change).or_default().push(number);
            }
        }
        let is_behind = |one: &Hsm, other: &Hsm| {
            !one.keys_behind(other).is_empty() || one.is_behind_in_certificates(other)
        };
        let would_differ = after.array_windows().any(|[one, other]| {
            !one.differing_accounts(other).is_empty() || is_behind(one, other) || is_behind(other, one)
        });
        Self { changes, server_count: after.len(), would_differ, files }
    }

    /// Returns the report for standard error.
    pub(crate) fn text(&self) -> String {
        self.text_about("The real run")
    }

    /// Returns the report after `check` or `record`. They have no real run, because they only read a lasting cluster.
    pub(crate) fn text_of_files(&self) -> String {
        self.text_about("On the real HSMs, these commands")
    }

    fn text_about(&self, subject: &str) -> String {
        let mut lines = vec![match self.changes.len() {
            0 => format!("{REHEARSAL_END} No user and no key would change."),
            count => format!("{REHEARSAL_END} {subject} would make {}:", counted(count, "change")),
        }];
        let changes = Vec::from_iter(&self.changes);
        for alike in changes.chunk_by(|(one, _), (next, _)| kind(one) == kind(next)) {
            let is_permanent = alike.iter().any(|(change, _)| is_permanent(change));
            let limit = if is_permanent { usize::MAX } else { MAX_LINES };
            lines.extend(summarized(alike.iter().map(|(change, servers)| self.line(change, servers)), limit));
        }
        if self.would_differ {
            lines.push("Afterwards, the servers would differ; compareHSM shows how.".to_owned());
        }
        if !self.files.is_empty() {
            lines.push("It would write these files:".to_owned());
            lines.extend(summarized(self.files.iter().map(|file| shown_path(file)), MAX_LINES));
        }
        lines.join("\n")
    }

    /// Returns the report as a record of `--output json`, with the result of the whole script.
    pub(crate) fn record(&self, is_ok: bool, outcome: &str) -> String {
        let files = Vec::from_iter(self.files.iter().map(|file| file.to_string_lossy()));
        let changes = Vec::from_iter(self.changes.iter().map(|(change, servers)| row(change, servers)));
        let record = json!({
            "command": "rehearsal", "line": "", "scope": "global", "ok": is_ok, "outcome": outcome, "servers": [],
            "text": [], "changes": changes, "servers_would_differ": self.would_differ, "files": files,
        });
        escaped(&record.to_string()).into_owned()
    }

    fn line(&self, Change { action, subject, detail }: &Change, servers: &[usize]) -> String {
        let subject = match subject {
            Subject::User(name, user_type) => format!("user {name}({user_type})"),
            Subject::Key(handle, label) => format!("key {handle} {label:?}"),
            Subject::Certificate(label, id, _) if id.is_empty() => format!("certificate {label:?}"),
            Subject::Certificate(label, id, _) => {
                format!("certificate {label:?} with ID {}", HEXLOWER.encode(id))
            }
            Subject::TrustAnchor(reference) => format!("trust anchor {reference}"),
            Subject::Setting(name) => (*name).to_owned(),
        };
        let (verb, link) = match action {
            Action::Deleted => ("DELETE", " of "),
            Action::ChangedForGood => ("CHANGE", ": "),
            Action::Unshared => ("unshare", " from "),
            Action::Created => ("create", " of "),
            Action::Shared => ("share", " with "),
            Action::Changed => ("change", ": "),
        };
        let detail = if detail.is_empty() { String::new() } else { format!("{link}{detail}") };
        let is_everywhere = servers.len() == self.server_count;
        let place =
            if is_everywhere { String::new() } else { format!(" (only on {})", format_servers(servers)) };
        shown(&format!("{verb:8}{subject}{detail}{place}")).to_string()
    }
}

/// Returns a phrase such as `server 1` or `servers 0,2`.
fn format_servers(servers: &[usize]) -> String {
    let numbers = Vec::from_iter(servers.iter().map(usize::to_string)).join(",");
    format!("{} {numbers}", if servers.len() == 1 { "server" } else { "servers" })
}

/// Returns what the changes have in common that are summarized together.
fn kind(change: &Change) -> (Action, Discriminant<Subject>) {
    (change.action, discriminant(&change.subject))
}

fn is_permanent(change: &Change) -> bool {
    matches!(change.action, Action::Deleted | Action::ChangedForGood)
}

/// Indents the first lines, and counts the rest.
fn summarized(mut lines: impl ExactSizeIterator<Item = String>, limit: usize) -> Vec<String> {
    let mut first = Vec::from_iter(lines.by_ref().take(limit).map(|line| format!("  {line}")));
    first.extend((lines.len() > 0).then(|| format!("  … and {} more like these", lines.len())));
    first
}

fn row(change @ Change { action, subject, detail }: &Change, servers: &[usize]) -> Value {
    let (name, field) = match action {
        Action::Deleted => ("deleted", "owner"),
        Action::Unshared => ("unshared", "user_name"),
        Action::Created => ("created", "owner"),
        Action::Shared => ("shared", "user_name"),
        Action::Changed | Action::ChangedForGood => ("changed", "what"),
    };
    let mut fields = vec![("action", json!(name)), ("servers", json!(servers))];
    fields.extend(match subject {
        Subject::User(name, user_type) => {
            vec![("user", json!({ "type": user_type.to_string(), "name": name }))]
        }
        Subject::Certificate(label, id, _) => {
            vec![("certificate", json!({ "label": label, "id": HEXLOWER.encode(id) }))]
        }
        Subject::TrustAnchor(reference) => vec![("trust_anchor", json!(reference))],
        Subject::Key(handle, label) => vec![("key_handle", json!(handle.0)), ("label", json!(label))],
        Subject::Setting(name) => vec![("setting", json!(name))],
    });
    fields.extend((!detail.is_empty()).then(|| (field, json!(detail))));
    fields.extend(is_permanent(change).then_some(("permanent", json!(true))));
    Value::from_iter(fields)
}
