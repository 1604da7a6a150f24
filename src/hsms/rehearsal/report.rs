//! The report at the end of a rehearsal: what the real run would change.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use serde_json::{Value, json};

use crate::ui::plural::counted;
use crate::ui::sanitize::shown;
use files::rehearsal::undo::Written;
use hsm::Hsm;
use hsm::changes::{Action, Change, Subject};

/// The number of lines for each kind of change in the text. The JSON has all changes.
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
    /// Compares the earlier and the present state of each server.
    pub(super) fn new(servers: &[(&Hsm, Hsm)], files: Vec<PathBuf>) -> Self {
        let mut changes = BTreeMap::<_, Vec<_>>::new();
        for (number, (before, now)) in servers.iter().enumerate() {
            now.changes_since(before)
                .into_iter()
                .for_each(|change| changes.entry(change).or_default().push(number));
        }
        let is_behind = |one: &Hsm, other: &Hsm| {
            !one.keys_behind(other).is_empty() || one.is_behind_in_certificates(other)
        };
        let would_differ = servers.array_windows().any(|[(_, one), (_, other)]| {
            !one.differing_accounts(other).is_empty() || is_behind(one, other) || is_behind(other, one)
        });
        Self { changes, server_count: servers.len(), would_differ, files }
    }

    /// Returns the report for standard error.
    pub(crate) fn text(&self) -> String {
        let mut lines = vec![match self.changes.len() {
            0 => "End of the rehearsal. No user and no key would change.".to_owned(),
            count => format!("End of the rehearsal. The real run would make {}:", counted(count, "change")),
        }];
        let changes = Vec::from_iter(&self.changes);
        for alike in changes.chunk_by(|(one, _), (next, _)| kind(one) == kind(next)) {
            lines.extend(summarized(alike.iter().map(|(change, servers)| self.line(change, servers))));
        }
        if self.would_differ {
            lines.push("Afterwards, the servers would differ; compareHSM shows how.".to_owned());
        }
        if !self.files.is_empty() {
            lines.push("It would write these files:".to_owned());
            lines.extend(summarized(self.files.iter().map(|file| shown_path(file))));
        }
        lines.join("\n")
    }

    /// Returns the report as a record of `--output json`.
    pub(crate) fn record(&self) -> Value {
        let files = Vec::from_iter(self.files.iter().map(|file| file.to_string_lossy()));
        let changes = Vec::from_iter(self.changes.iter().map(|(change, servers)| row(change, servers)));
        json!({
            "command": "rehearsal", "line": "", "scope": "global", "ok": true, "outcome": "ok", "servers": [], "text": [],
            "changes": changes, "servers_would_differ": self.would_differ, "files": files,
        })
    }

    fn line(&self, Change { action, subject, detail }: &Change, servers: &[usize]) -> String {
        let subject = match subject {
            Subject::User(name, user_type) => format!("user {name}({user_type})"),
            Subject::Key(handle, label) => format!("key {handle} {label:?}"),
            Subject::Setting(name) => (*name).to_owned(),
        };
        let (verb, link) = match action {
            Action::Deleted => ("DELETE", " of "),
            Action::Unshared => ("unshare", " from "),
            Action::Created => ("create", " of "),
            Action::Shared => ("share", " with "),
            Action::Changed => ("change", ": "),
        };
        let detail = if detail.is_empty() { String::new() } else { format!("{link}{detail}") };
        let numbers = Vec::from_iter(servers.iter().map(usize::to_string)).join(",");
        let place = match servers.len() {
            count if count == self.server_count => String::new(),
            1 => format!(" (only on server {numbers})"),
            _ => format!(" (only on servers {numbers})"),
        };
        shown(&format!("{verb:8}{subject}{detail}{place}")).to_string()
    }
}

/// Returns a warning that names every file which is not as it was before a rehearsal, if there is one.
pub(crate) fn describe_leftovers(written: &[Written]) -> Option<String> {
    let line = |Written { path, obstacle, copies }: &Written| {
        let copies = Vec::from_iter(copies.iter().map(|copy| shown_path(copy))).join(", ");
        let kept =
            if copies.is_empty() { copies } else { format!("; its earlier content was kept as {copies}") };
        Some(format!("\n  {}: {}{kept}", shown_path(path), obstacle.as_ref()?))
    };
    let lines: String = written.iter().filter_map(line).collect();
    (!lines.is_empty())
        .then(|| format!("warning: the tools have written these files, which were NOT put back:{lines}"))
}

fn shown_path(path: &Path) -> String {
    shown(&path.to_string_lossy()).into_owned()
}

/// Returns what the changes have in common that are summarized together.
fn kind(change: &Change) -> (Action, bool) {
    (change.action, matches!(change.subject, Subject::Key(..)))
}

/// Indents the first lines, and counts the rest.
fn summarized(mut lines: impl ExactSizeIterator<Item = String>) -> Vec<String> {
    let mut first = Vec::from_iter(lines.by_ref().take(MAX_LINES).map(|line| format!("  {line}")));
    first.extend((lines.len() > 0).then(|| format!("  … and {} more like these", lines.len())));
    first
}

fn row(Change { action, subject, detail }: &Change, servers: &[usize]) -> Value {
    let (name, field) = match action {
        Action::Deleted => ("deleted", "owner"),
        Action::Unshared => ("unshared", "user_name"),
        Action::Created => ("created", "owner"),
        Action::Shared => ("shared", "user_name"),
        Action::Changed => ("changed", "what"),
    };
    let mut fields = vec![("action", json!(name)), ("servers", json!(servers))];
    fields.extend(match subject {
        Subject::User(name, user_type) => {
            vec![("user", json!({ "type": user_type.to_string(), "name": name }))]
        }
        Subject::Key(handle, label) => vec![("key_handle", json!(handle.0)), ("label", json!(label))],
        Subject::Setting(name) => vec![("setting", json!(name))],
    });
    fields.extend((!detail.is_empty()).then(|| (field, json!(detail))));
    Value::from_iter(fields)
}
