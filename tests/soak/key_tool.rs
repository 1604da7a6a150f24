//! Crypto users who run the real `key_mgmt_util`, once for each command.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Instant;

use protocol::key::KeyHandle;
use testutils::process::{kmu, run, utf8};
use testutils::random::SeededRandom;

use crate::context::{Context, SERVERS};
use crate::model::{Effect, KeyModel, refused};
use crate::worker::label;

pub(crate) const PASSWORD: &str = "keysmith1";

/// The codes that `key_mgmt_util` prints for a node that did not respond, and for one that it did not reach.
const NO_ANSWER: u32 = 0x3001_0001;
const UNAVAILABLE: u32 = 0x3000_0085;

/// The number of keys above which some are deleted first.
const MAX_OWNED: usize = 15;

pub(crate) struct KeyToolUser {
    context: Arc<Context>,
    config: PathBuf,
    pub(crate) name: String,
    random: SeededRandom,
    pub(crate) model: KeyModel,
    next: u64,
}

impl KeyToolUser {
    pub(crate) fn new(context: &Arc<Context>, number: usize, config: PathBuf) -> Self {
        let name = format!("keysmith{number}");
        let random = SeededRandom::new(context.seed, &name);
        Self { context: Arc::clone(context), config, name, random, model: KeyModel::default(), next: 0 }
    }

    pub(crate) fn work(mut self) -> Self {
        let context = Arc::clone(&self.context);
        while !context.is_over() {
            let pause = self.random.millis(10..1000);
            context.pause(pause);
            let settled = self.model.settled();
            let chosen = self.random.below(settled.len().max(1));
            match self.random.below(4) {
                0 if settled.len() > 2 => self.delete(settled[chosen]),
                _ if settled.len() > MAX_OWNED => self.delete(settled[chosen]),
                1 => drop(self.run("findKey", &[])),
                _ => self.create(),
            }
        }
        self
    }

    fn create(&mut self) {
        self.next += 1;
        let number = self.next;
        let label = label(&self.name, self.next);
        let Some(printed) = self.run("genSymKey", &["-t", "31", "-s", "32", "-l", &label]) else { return };
        let Some(handle) = handle(&printed) else {
            // The key may be on the node that generated it, and on those where its copy was not rolled back.
            self.model.orphans.extend((0..SERVERS).map(|server| (server, number)));
            return;
        };
        let states = states(&printed);
        let cells = self.model.begin(handle, SERVERS);
        for (server, cell) in cells.iter_mut().enumerate() {
            match states.iter().find(|(of, _)| *of == server).map(|(_, code)| *code) {
                Some(0) => {
                    cell.acknowledged(Some(number));
                    self.context.report.count("acknowledged: changes of keys");
                }
                Some(NO_ANSWER) => cell.lost(Some(number)),
                Some(code) if refused(code) == Effect::InDoubt => cell.doubtful(Some(number)),
                Some(_) | None => {}
            }
        }
    }

    fn delete(&mut self, handle: KeyHandle) {
        let Some(printed) = self.run("deleteKey", &["-k", &handle.to_string()]) else { return };
        for (server, code) in states(&printed) {
            let cell = &mut self.model.keys.get_mut(&handle).unwrap()[server];
            let effect = match code {
                0 => {
                    cell.acknowledged(None);
                    self.context.report.count("acknowledged: changes of keys");
                    continue;
                }
                NO_ANSWER => Effect::NoResponse,
                UNAVAILABLE => Effect::Nothing,
                code => refused(code),
            };
            match effect {
                Effect::NoResponse => cell.lost(None),
                Effect::InDoubt => cell.doubtful(None),
                Effect::Nothing | Effect::LoggedOut => {}
                Effect::Absent if cell.allows(&None) => {}
                Effect::Absent | Effect::Present | Effect::Unexpected => {
                    let what = format!("{}: key {handle} on server {server}, {cell:?}: {code:#x}", self.name);
                    self.context.report.violation(what);
                }
            }
        }
    }

    /// Runs a command and returns its output; `None` if the login has failed.
    fn run(&self, command: &str, arguments: &[&str]) -> Option<String> {
        let config = utf8(&self.config);
        let login = [config, "singlecmd", "loginHSM", "-u", "CU", "-s", &self.name, "-p", PASSWORD, command];
        let began = Instant::now();
        let exited = run(&mut kmu(&[&login, arguments].concat()), "");
        self.context.report.time("a session of key_mgmt_util", began.elapsed());
        let code = exited.code.unwrap_or(-1);
        self.context.report.count(&format!("sessions of key_mgmt_util with exit code {code}"));
        if !matches!(code, 0 | 1 | 255) {
            self.context.report.violation(format!("exit code {code}:\n{}\n{}", exited.stdout, exited.stderr));
        }
        exited.stdout.split_once(&format!("Command: {command}")).map(|(_, printed)| printed.to_owned())
    }
}

fn handle(printed: &str) -> Option<KeyHandle> {
    let (_, rest) = printed.split_once("Key Created.  Key Handle: ")?;
    rest.split_whitespace().next()?.parse().ok().map(KeyHandle)
}

/// Returns the last reported state of each node.
fn states(printed: &str) -> Vec<(usize, u32)> {
    let state = |line: &str| {
        let (node, rest) = line.trim().strip_prefix("Node id ")?.split_once(" and err state 0x")?;
        let code = u32::from_str_radix(rest.split_whitespace().next()?, 16).ok()?;
        Some((node.parse().ok()?, code))
    };
    printed.lines().filter_map(state).collect()
}
