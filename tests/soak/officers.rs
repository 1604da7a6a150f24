//! COs who run the real `cloudhsm_mgmt_util` to create, change and delete users, and to close the workers' sessions.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Instant;

use serde_json::Value;
use testutils::cluster::CO_PASSWORD;
use testutils::process::{console, run, utf8};
use testutils::random::SeededRandom;

use crate::context::{Context, SERVERS};
use crate::model::{Cell, Cells, Effect, refused};

#[derive(Clone, Copy)]
enum Kind {
    Create,
    Change,
    Delete,
    List,
    Hash,
    CloseSessions,
    Describe,
    Sync,
}

const KINDS: [(usize, Kind); 8] = [
    (30, Kind::Create),
    (15, Kind::Change),
    (15, Kind::Delete),
    (10, Kind::List),
    (5, Kind::Hash),
    (10, Kind::CloseSessions),
    (5, Kind::Describe),
    (10, Kind::Sync),
];

/// The number of users above which some are deleted first.
const MAX_OWNED: usize = 20;

pub(crate) struct Officer {
    context: Arc<Context>,
    config: PathBuf,
    name: String,
    random: SeededRandom,
    /// This officer's users, which nobody else changes. The values are the numbers of their passwords.
    pub(crate) users: BTreeMap<String, Cells>,
    next: u64,
}

/// A command for the console, and its intended effect.
struct Planned {
    line: String,
    /// A user, and its value after the command.
    change: Option<(String, Option<u64>)>,
}

impl Officer {
    pub(crate) fn new(context: &Arc<Context>, number: usize, config: PathBuf) -> Self {
        let name = format!("officer{number}");
        let random = SeededRandom::new(context.seed, &name);
        Self { context: Arc::clone(context), config, name, random, users: BTreeMap::new(), next: 0 }
    }

    pub(crate) fn work(mut self) -> Self {
        let context = Arc::clone(&self.context);
        while !context.is_over() {
            let pause = self.random.millis(10..1000);
            context.pause(pause);
            let commands = (0..=self.random.below(4)).filter_map(|_| self.plan()).collect();
            self.session(commands);
        }
        self
    }

    fn plan(&mut self) -> Option<Planned> {
        let kind = self.random.weighted(&KINDS);
        let settled: Vec<String> = self.settled();
        let one = |random: &mut SeededRandom| settled.get(random.below(settled.len().max(1))).cloned();
        self.next += 1;
        let number = self.next;
        let (line, change) = match kind {
            Kind::Create if settled.len() < MAX_OWNED => {
                let name = format!("{}_{number}", self.name);
                (format!("createUser CU {name} {}", password(number)), Some((name, Some(number))))
            }
            Kind::Change => {
                let name = one(&mut self.random)?;
                (format!("changePswd CU {name} {}", password(number)), Some((name, Some(number))))
            }
            Kind::Create | Kind::Delete => {
                let name = one(&mut self.random)?;
                (format!("deleteUser CU {name}"), Some((name, None)))
            }
            Kind::List => ("listUsers".to_owned(), None),
            Kind::Hash => ("findAllKeys 0 1".to_owned(), None),
            Kind::CloseSessions => {
                (format!("closeSessions CU worker{}", self.random.below(self.context.scale.workers)), None)
            }
            Kind::Describe => ("getHSMInfo".to_owned(), None),
            Kind::Sync => {
                self.sync();
                return None;
            }
        };
        Some(Planned { line, change })
    }

    fn settled(&self) -> Vec<String> {
        let is_settled =
            |cells: &Cells| !cells.iter().any(Cell::is_lost) && cells.iter().any(|cell| !cell.allows(&None));
        self.users.iter().filter(|(_, cells)| is_settled(cells)).map(|(name, _)| name.clone()).collect()
    }

    /// Runs the program once: a login, then these commands.
    fn session(&mut self, commands: Vec<Planned>) {
        let login = Planned { line: format!("loginHSM CO admin {CO_PASSWORD}"), change: None };
        let planned: Vec<Planned> = [login].into_iter().chain(commands).collect();
        let lines: Vec<&str> = planned.iter().map(|planned| planned.line.as_str()).collect();
        for (planned, done) in planned.iter().zip(self.run(&lines)) {
            let command = done["command"].as_str().unwrap_or_default();
            if !planned.line.starts_with(command) || command.is_empty() {
                // The session did not begin.
                break;
            }
            for row in done["servers"].as_array().unwrap() {
                self.record(planned, row);
            }
        }
    }

    /// Runs commands, and returns their JSON results.
    fn run(&self, lines: &[&str]) -> Vec<Value> {
        let options = ["--output", "json", "--yes", "--allow-unreachable", "--on-error", "continue"];
        let commands = lines.iter().flat_map(|line| ["-c", line]);
        let arguments: Vec<&str> = [utf8(&self.config)].into_iter().chain(options).chain(commands).collect();
        let began = Instant::now();
        let exited = run(&mut console(&arguments), "");
        self.context.report.time("a session of cloudhsm_mgmt_util", began.elapsed());
        let code = exited.code.unwrap_or(-1);
        self.context.report.count(&format!("sessions of cloudhsm_mgmt_util with exit code {code}"));
        let done: Vec<Value> =
            exited.stdout.lines().filter_map(|line| serde_json::from_str(line).ok()).collect();
        let all_done = done.len() == lines.len() && done.iter().all(|line| line["ok"] == true);
        if !matches!(code, 0 | 1 | 3 | 4) || all_done != (code == 0) {
            self.violation(&format!("exit code {code}: {lines:?}\n{}\n{}", exited.stdout, exited.stderr));
        }
        done
    }

    /// Updates the model with one server's row of a result.
    fn record(&mut self, planned: &Planned, row: &Value) {
        let server = usize::try_from(row["server"].as_u64().unwrap()).unwrap();
        let effect = match row["outcome"].as_str().unwrap() {
            "ok" => Ok(()),
            "refused" => Err(refused(u32::try_from(row["code"].as_u64().unwrap()).unwrap())),
            "no_answer" => Err(Effect::NoResponse),
            _ => Err(Effect::Nothing),
        };
        let Some((name, value)) = &planned.change else {
            if effect == Ok(()) && planned.line == "listUsers" {
                self.compare(server, &row["data"]["users"]);
            }
            if let Err(Effect::Unexpected | Effect::Present | Effect::Absent) = effect {
                self.violation(&format!("{}: {row}", planned.line));
            }
            return;
        };
        let cells = self.users.entry(name.clone()).or_insert_with(|| vec![Cell::new(None); SERVERS]);
        let cell = &mut cells[server];
        match effect {
            Ok(()) => {
                cell.acknowledged(*value);
                self.context.report.count("acknowledged: changes of users");
            }
            Err(Effect::InDoubt) => cell.doubtful(*value),
            Err(Effect::NoResponse) => cell.lost(*value),
            Err(Effect::Nothing | Effect::LoggedOut) => {}
            Err(Effect::Absent) if cell.allows(&None) => {}
            Err(Effect::Present) if cell.may_be(Option::is_some) => {}
            Err(Effect::Absent | Effect::Present | Effect::Unexpected) => {
                let cell = format!("{cell:?}");
                self.violation(&format!("{}, {cell}: {row}", planned.line));
            }
        }
    }

    /// Checks a server's list of users against the model.
    pub(crate) fn compare(&self, server: usize, listed: &Value) {
        let listed: Vec<&str> =
            listed.as_array().unwrap().iter().filter_map(|user| user["name"].as_str()).collect();
        for (name, cells) in &self.users {
            let is_listed = listed.contains(&name.as_str());
            if !cells[server].may_be(|value| value.is_some() == is_listed) {
                let there = if is_listed { "on" } else { "gone from" };
                self.violation(&format!("user {name} is {there} server {server}: {:?}", cells[server]));
            }
        }
        self.context.report.count("lists compared");
    }

    /// Copies a user to a server that lacks it.
    fn sync(&mut self) {
        let Some((name, from, to)) = self.settled().into_iter().find_map(|name| {
            let cells = &self.users[&name];
            let has = |server: &usize| !cells[*server].allows(&None);
            let from = (0..SERVERS).find(has)?;
            let to = (0..SERVERS).find(|server| !cells[*server].may_be(Option::is_some))?;
            Some((name, from, to))
        }) else {
            return;
        };
        let listed = self.run(&["listUsers"]);
        let rows = listed.first().and_then(|line| line["servers"].as_array()).cloned().unwrap_or_default();
        let users =
            rows.into_iter().find(|row| row["server"] == from).map(|mut row| row["data"]["users"].take());
        let users = users.as_ref().and_then(Value::as_array).cloned().unwrap_or_default();
        let Some(id) = users.iter().find(|user| user["name"] == name.as_str()).map(|user| &user["id"]) else {
            return;
        };
        let login = format!("loginHSM CO admin {CO_PASSWORD}");
        let done = self.run(&[&login, &format!("server {from}"), &format!("syncUser {id} {to}")]);
        let cells = self.users.get_mut(&name).unwrap();
        let values: Vec<Option<u64>> = cells[from].values().copied().collect();
        if done.len() == 3 && done[2]["ok"] == true && values.len() == 1 {
            cells[to].acknowledged(values[0]);
            self.context.report.count("acknowledged: syncUser");
        } else {
            values.into_iter().for_each(|value| cells[to].lost(value));
        }
    }

    fn violation(&self, what: &str) {
        self.context.report.violation(format!("{}: {what}", self.name));
    }
}

/// Returns the password with this number.
pub(crate) fn password(number: u64) -> String {
    format!("password{number}")
}
