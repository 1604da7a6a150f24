//! A crypto user who creates, changes and deletes keys, and keeps a model of them.

use std::sync::Arc;

use client::cluster::ServerError;
use protocol::attribute::{Attribute, ReadAttributes, SetAttribute, Value};
use protocol::key::{Curve, DeleteKey, FindKeys, GenerateKey, KeyHandle, KeySpec, Template};
use protocol::masked::{ExtractKey, HandleChoice, InsertKey, InsertOutcome, OnConflict};
use protocol::session::Logout;
use protocol::user::UserType;
use testutils::random::SeededRandom;
use tokio::time::sleep;

use crate::context::{Context, SERVERS};
use crate::model::{Cell, Effect, KeyModel, effect_of};
use crate::user_session::UserSession;

pub(crate) const PASSWORD: &str = "a worker's";

#[derive(Clone, Copy)]
enum Command {
    Label,
    Read,
    Find,
    Make,
    Delete,
    Sync,
    LogOut,
}

const COMMANDS: [(usize, Command); 7] = [
    (50, Command::Label),
    (25, Command::Read),
    (3, Command::Find),
    (10, Command::Make),
    (10, Command::Delete),
    (20, Command::Sync),
    (1, Command::LogOut),
];

const SPECS: [(usize, KeySpec); 3] =
    [(97, KeySpec::Aes { bytes: 32 }), (2, KeySpec::Ec(Curve::P256)), (1, KeySpec::Rsa { bits: 2048 })];

pub(crate) struct Worker {
    pub(crate) session: UserSession,
    pub(crate) model: KeyModel,
    random: SeededRandom,
    /// The number of keys to keep, approximately.
    keys: usize,
    /// The next label's number, which identifies the change that set it.
    next: u64,
}

impl Worker {
    pub(crate) fn new(context: &Arc<Context>, number: usize, keys: usize) -> Self {
        let name = format!("worker{number}");
        // Every second worker reaches the HSMs through the relays, which fail.
        let dials = if number.is_multiple_of(2) { &context.direct } else { &context.relayed };
        let session = UserSession::new(context, dials, UserType::Cu, &name, PASSWORD);
        let random = SeededRandom::new(context.seed, &name);
        Self { session, model: KeyModel::default(), random, keys, next: 0 }
    }

    /// Creates the worker's keys, before any fault.
    pub(crate) async fn fill(mut self) -> Self {
        self.session = self.session.with_long_timeouts();
        while self.model.keys.len() < self.keys && !self.session.context.report.has_violations() {
            self.session.ready().await;
            self.create(KeySpec::Aes { bytes: 32 }).await;
        }
        self.session = self.session.with_short_timeouts();
        self
    }

    pub(crate) async fn work(mut self) -> Self {
        let context = Arc::clone(&self.session.context);
        let think_time = u64::try_from(context.scale.think_time.as_millis()).unwrap();
        while !context.is_over() {
            sleep(self.random.millis(0..think_time)).await;
            self.session.ready().await;
            let command = self.random.weighted(&COMMANDS);
            let spec = self.random.weighted(&SPECS);
            let settled = self.model.settled();
            let chosen = self.random.below(settled.len().max(1));
            match (command, settled.get(chosen)) {
                (Command::Make | Command::Delete, Some(handle)) if settled.len() > self.keys => {
                    self.delete(*handle).await;
                }
                (Command::Make, _) => self.create(spec).await,
                (Command::Find, _) => self.find().await,
                (Command::LogOut, _) => drop(self.session.change(Logout).await),
                (Command::Label, Some(handle)) => self.label(*handle).await,
                (Command::Read, Some(handle)) => self.read(*handle).await,
                (Command::Delete, Some(handle)) => self.delete(*handle).await,
                (Command::Sync, Some(_)) => self.sync(&settled).await,
                (Command::Sync | Command::Label | Command::Read | Command::Delete, None) => {}
            }
        }
        self
    }

    fn next_label(&mut self) -> (u64, String) {
        self.next += 1;
        (self.next, label(&self.session.name, self.next))
    }

    async fn create(&mut self, spec: KeySpec) {
        let (number, label) = self.next_label();
        let creator = self.random.below(SERVERS);
        let template = Template { label, ..Template::default() };
        match self.session.execute(creator, GenerateKey { spec, template }).await {
            Ok(handles) => {
                for handle in handles {
                    self.model.begin(handle, SERVERS)[creator].acknowledged(Some(number));
                    self.session.context.report.count("acknowledged: keys made");
                    self.copy_to_others(creator, handle, number).await;
                }
            }
            Err(error) => match effect_of(&error) {
                Effect::NoResponse | Effect::InDoubt => drop(self.model.orphans.insert((creator, number))),
                Effect::Nothing | Effect::LoggedOut => {}
                Effect::Absent | Effect::Present | Effect::Unexpected => {
                    self.session.violation(&format!("server {creator} made no key: {error}"));
                }
            },
        }
    }

    /// Copies a key to the servers that lack it.
    async fn copy_to_others(&mut self, from: usize, handle: KeyHandle, number: u64) {
        let Ok(object) = self.session.execute(from, ExtractKey { handle }).await else { return };
        for server in self.lacking(handle) {
            let place = HandleChoice::SameHandle;
            let existing = OnConflict::Compare;
            let insert = InsertKey { object: object.clone(), place, existing };
            let result = self.session.execute(server, insert).await;
            if let Ok(inserted @ (InsertOutcome::Differs(..) | InsertOutcome::Replaced(_))) = &result {
                self.session.violation(&format!("server {server} had another key {handle}: {inserted:?}"));
            }
            self.record(server, handle, Some(number), result.map(drop));
        }
    }

    fn lacking(&self, handle: KeyHandle) -> Vec<usize> {
        let lacks = |server: &usize| !self.model.keys[&handle][*server].may_be(Option::is_some);
        (0..SERVERS).filter(lacks).collect()
    }

    /// Repairs what a server that was down has missed, as syncKey does.
    async fn sync(&mut self, settled: &[KeyHandle]) {
        let Some(handle) = settled.iter().find(|handle| !self.lacking(**handle).is_empty()) else { return };
        let cells = &self.model.keys[handle];
        let known = |server: usize| cells[server].known().copied().flatten();
        if let Some((from, number)) = (0..SERVERS).find_map(|server| Some((server, known(server)?))) {
            self.copy_to_others(from, *handle, number).await;
        }
    }

    async fn label(&mut self, handle: KeyHandle) {
        let (number, label) = self.next_label();
        let attribute = Attribute::Label;
        let value = Value::Text(label);
        let results = self.session.change(SetAttribute { handle, attribute, value }).await;
        for (server, result) in results.into_iter().enumerate() {
            self.record(server, handle, Some(number), result);
        }
    }

    async fn delete(&mut self, handle: KeyHandle) {
        let results = self.session.change(DeleteKey { handle }).await;
        for (server, result) in results.into_iter().enumerate() {
            self.record(server, handle, None, result);
        }
    }

    /// Updates the model with the result of a change.
    fn record(
        &mut self,
        server: usize,
        handle: KeyHandle,
        value: Option<u64>,
        result: Result<(), ServerError>,
    ) {
        let cell: &mut Cell<_> = &mut self.model.keys.get_mut(&handle).unwrap()[server];
        match result.map_err(|error| (effect_of(&error), error)) {
            Ok(()) => {
                cell.acknowledged(value);
                self.session.context.report.count("acknowledged: changes of keys");
            }
            Err((Effect::InDoubt, _)) => cell.doubtful(value),
            Err((Effect::NoResponse, _)) => cell.lost(value),
            Err((Effect::Nothing | Effect::LoggedOut, _)) => {}
            Err((Effect::Absent, _)) if cell.allows(&None) => {}
            Err((Effect::Absent | Effect::Present | Effect::Unexpected, error)) => {
                self.session.violation(&format!("key {handle} on server {server}, {cell:?}: {error}"));
            }
        }
    }

    async fn read(&mut self, handle: KeyHandle) {
        for (server, result) in self.session.read(ReadAttributes { handle }).await.into_iter().enumerate() {
            let found = match result {
                Ok(attributes) => number(&attributes.label),
                Err(error) if effect_of(&error) == Effect::Absent => None,
                Err(_) => continue,
            };
            self.session.context.report.count("reads compared");
            if !self.model.allows(server, handle, found) {
                let cells = &self.model.keys[&handle];
                self.session.violation(&format!(
                    "key {handle} on server {server} is {found:?}, not one of {cells:?}"
                ));
            }
        }
    }

    /// Checks that a search finds all keys that are known to exist.
    async fn find(&mut self) {
        for (server, result) in self.session.read(FindKeys::default()).await.into_iter().enumerate() {
            let Ok(found) = result else { continue };
            let is_missing =
                |handle: &&KeyHandle| !found.contains(handle) && !self.model.allows(server, **handle, None);
            if let Some(handle) = self.model.keys.keys().find(is_missing) {
                self.session.violation(&format!("key {handle} is gone from server {server}"));
            }
            self.session.context.report.count("lists compared");
        }
    }
}

pub(crate) fn label(name: &str, number: u64) -> String {
    format!("{name}-{number}")
}

/// Returns the number in a label.
pub(crate) fn number(label: &str) -> Option<u64> {
    label.rsplit_once('-')?.1.parse().ok()
}
