//! Builds the JSON object that `--output json` prints for each command.
//!
//! The object has a *row* for each server, in its `servers` array. The rows come from the session's tally, which
//! collects the current command's result on each server.

use serde_json::{Value, json};

use super::data::reply_data;
use crate::tools::cmu::commands::enable_e2e::warn_of_limitation_beside_json;
use crate::tools::cmu::faulty_line::redact_passwords;
use crate::tools::cmu::{COMMANDS, Outcome, Row, Session};
use crate::ui::Message;
use client::cluster::{Server, ServerError};

impl Session<'_> {
    /// Prints the JSON line of a command that has ended. Does nothing in text mode.
    pub fn record(&mut self, command: &str, line: &str, outcome: Outcome) {
        // Replies are kept only for `--output json`.
        if !self.tally.keeps_replies() {
            return;
        }

        let scope = match self.pinned {
            None => json!("global"),
            Some(number) => json!({ "server": number }),
        };
        // Only a command that contacts HSMs needs a permission from them.
        let contacts_hsms = COMMANDS.find(command).is_ok_and(|command| command.permission.is_some());
        // A command that contacts HSMs has a row for each server, even if it stopped before sending anything.
        let servers = if contacts_hsms || !self.tally.is_empty() { self.rows() } else { Vec::new() };

        let line = redact_passwords(line);
        let command_fields = self.tally.take_extra();

        self.console.show(Message::Record(&mut |text| {
            let ok = outcome.is_success();
            // `text` is what the command has printed. It is omitted if the command and all of its servers have
            // succeeded, because the rows then contain the command's results. A notice that is only in the text, such
            // as that of a lost login, is omitted with it.
            let is_ok = |row: &Value| row.get("outcome").is_some_and(|outcome| outcome == "ok");
            let text = if ok && !servers.is_empty() && servers.iter().all(is_ok) { "" } else { text };
            let mut object = json!({
                "command": command,
                "line": line.trim(),
                "scope": scope,
                "ok": ok,
                "outcome": outcome_name(outcome),
                "servers": servers,
                "text": text.lines().collect::<Vec<_>>(),
            });
            if let Value::Object(object) = &mut object {
                object.extend(command_fields.clone());
            }
            format!("{object}\n")
        }));
    }

    /// Prints a JSON line for the start of a session, if it failed. Certificate errors go to standard error.
    pub fn record_start(&mut self, has_started: bool) {
        for server in self.core.cluster.servers() {
            warn_of_limitation_beside_json(self.core.console, &self.tally, server);
        }

        let row = |server: &Server| {
            let (outcome, text) = match server.is_connected() {
                true => ("ok", ""),
                false => ("not_reached", server.down_reason()),
            };
            json!({
                "server": server.number(),
                "name": server.name(),
                "hsm_id": server.hsm_id(),
                "outcome": outcome,
                "text": text,
            })
        };
        let servers: Vec<Value> = self.cluster.servers().iter().map(row).collect();

        // This call also takes the text of a successful start, which keeps that text out of the first command's object.
        self.console.show(Message::Record(&mut |text| {
            let object = json!({
                "command": "start",
                "line": "",
                "scope": "global",
                "ok": false,
                "outcome": "unreached",
                "servers": servers,
                "text": text.lines().collect::<Vec<_>>(),
            });
            if has_started { String::new() } else { format!("{object}\n") }
        }));
    }

    /// Returns one row for each server that the command contacted or should have contacted.
    fn rows(&self) -> Vec<Value> {
        let scope = self.scope();
        let is_relevant =
            |server: &&Server| scope.contains(&server.number()) || self.tally.row(server.number()).is_some();
        let servers = self.cluster.servers().iter().filter(is_relevant);
        servers.map(|server| server_row(server, self.tally.row(server.number()))).collect()
    }
}

fn server_row(server: &Server, row: Option<&Row>) -> Value {
    let mut object = json!({ "server": server.number(), "name": server.name(), "hsm_id": server.hsm_id() });
    let outcome_fields = match row {
        None | Some(Row::NotAttempted) => json!({ "outcome": "not_attempted" }),
        Some(Row::Done(reply)) => {
            json!({ "outcome": "ok", "data": reply.as_ref().map_or(Value::Null, reply_data) })
        }
        Some(Row::Known(data)) => json!({ "outcome": "ok", "data": data }),
        Some(Row::Failed(failure) | Row::Excused(failure)) => failure_fields(failure),
        Some(Row::Missing(data, reason)) => json!({ "outcome": "not_reached", "text": reason, "data": data }),
    };
    if let (Value::Object(object), Value::Object(outcome_fields)) = (&mut object, outcome_fields) {
        object.extend(outcome_fields);
    }
    object
}

fn failure_fields(failure: &ServerError) -> Value {
    let text = failure.to_string();
    match failure {
        ServerError::Refused(refusal) => {
            json!({ "outcome": "refused", "code": refusal.code(), "text": text })
        }
        ServerError::NotReached(_) => json!({ "outcome": "not_reached", "text": text }),
        ServerError::NoAnswer(_) => json!({ "outcome": "no_answer", "text": text }),
        ServerError::Interrupted | ServerError::Limited => {
            json!({ "outcome": "not_attempted", "text": text })
        }
    }
}

fn outcome_name(outcome: Outcome) -> &'static str {
    match outcome {
        Outcome::Done | Outcome::Quit => "ok",
        Outcome::Unreached => "unreached",
        Outcome::Failed => "failed",
        Outcome::Partial | Outcome::Without => "partial",
        Outcome::Different => "different",
    }
}
