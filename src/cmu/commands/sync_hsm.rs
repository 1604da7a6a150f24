//! The `syncHSM` command.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use crate::cmu::arguments::{SERVER, USER_ID};
use crate::cmu::caution::confirm;
use crate::cmu::compare::{Gathered, Items, Left, Name, Part, Plan, Why, gather, plan};
use crate::cmu::failure::{failure_lines, usual_context};
use crate::cmu::members::warn_of_unlisted;
use crate::cmu::session::no_such_server;
use crate::cmu::transfer::{Counts, Lane, Progress, transfer};
use crate::cmu::user_ref::UserRef;
use crate::cmu::{Action, Command, Session, Stop};
use crate::command::{Argument, Permission};
use crate::plural::counted;
use client::cluster::Question;
use client::interrupt::Interrupt;
use protocol::masked::{ExtractUser, InsertKeys, InsertUser};

pub(super) static COMMAND: Command = Command {
    name: "syncHSM",
    arguments: &[DESTINATION, CHOICE],
    summary: "Copy all users and keys to other servers (server mode)",
    description: "\
Copies users and keys from the selected server to another server, or to all others. You can restrict this to users,
to keys, or to the keys of one user, given by name or by ID on the selected server. You must be logged in on all of
these servers. A CO can copy users and keys; a CU only their own keys.

The command first compares the servers, as compareHSM does. It shows what it will copy and what needs manual repair,
and prompts for confirmation. Users are copied before their keys, by the rules of syncUser and syncKey. Nothing is
deleted, and a key is never replaced by a different key with the same handle. Objects that are already identical are
skipped, so the command can be interrupted and run again.

Finally the servers are compared again. The exit code is 4 if a server still differs from the selected one;
additional users and keys on it do not count.",
    example: "syncHSM all",
    permission: Some(Permission::of::<InsertKeys>()),
    build: |given| {
        let destination = if given.has(&ALL) { None } else { Some(given.number(&SERVER)?) };
        let choice = match () {
            () if given.has(&USERS) => SyncScope::Users,
            () if given.has(&KEYS) => SyncScope::Keys,
            () => given.maybe(&USER_ID, UserRef::parse)?.map_or(SyncScope::Everything, SyncScope::KeysOf),
        };
        Ok(Box::new(SyncHsm { destination, choice }))
    },
};

const DESTINATION: Argument = SERVER.or(&[ALL]);
const ALL: Argument = Argument::switch("all");
const CHOICE: Argument = USER_ID.or(&[USERS, KEYS]).optional();
const USERS: Argument = Argument::switch("users");
const KEYS: Argument = Argument::switch("keys");

struct SyncHsm {
    /// The server to copy to, or `None` for all other servers.
    destination: Option<usize>,
    choice: SyncScope,
}

enum SyncScope {
    Everything,
    Users,
    Keys,
    KeysOf(UserRef),
}

impl Action for SyncHsm {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> Result<(), Stop> {
        let Some(source) = session.pinned else {
            return Err(Stop::failed("not in server mode; use server <server-number> to enter it"));
        };
        let destinations = self.destinations(session, source)?;
        let scope: Vec<usize> = [source].into_iter().chain(destinations).collect();
        let mut sync = SyncRun { session, source, scope, part: Part::Everything };
        let gathered = sync.gather()?;
        sync.part = self.part(sync.session, &gathered, source)?;
        let plans = sync.plans(&gathered);
        let count = plans.len();
        let plans = sync.dry_run(plans);
        let is_complete = gathered.missing.is_empty() && plans.len() == count;
        drop(gathered);
        print_plans(sync.session, &plans);
        if plans.is_empty() {
            return Err(Stop::Servers);
        }
        if plans.iter().all(Plan::is_empty) {
            let lanes: Vec<Lane> = plans.iter().map(Lane::new).collect();
            return sync.finish(&lanes, &plans, is_complete);
        }
        confirm(sync.session)?;
        let lanes = sync.copy(&plans)?;
        let verified = sync.verify(&lanes);
        sync.finish(&lanes, &verified, is_complete)
    }
}

impl SyncHsm {
    fn destinations(&self, session: &Session<'_>, source: usize) -> Result<Vec<usize>, Stop> {
        match self.destination {
            None => Ok(session.cluster.everywhere().into_iter().filter(|number| *number != source).collect()),
            Some(number) if session.server(number).is_none() => Err(no_such_server(session, number)),
            Some(number) if number == source => {
                Err(Stop::failed(format!("server {source} is the source itself")))
            }
            Some(number) => Ok(vec![number]),
        }
    }

    fn part(&self, session: &mut Session<'_>, gathered: &Gathered, source: usize) -> Result<Part, Stop> {
        let id = match (&self.choice, &gathered.only) {
            (SyncScope::Users, Some(_)) => return Err(Stop::failed("only a CO can copy users")),
            (SyncScope::Everything | SyncScope::Keys, Some(owner)) => return Ok(Part::KeysOf(owner.clone())),
            (SyncScope::Everything, None) => return Ok(Part::Everything),
            (SyncScope::Users, None) => return Ok(Part::Users),
            (SyncScope::Keys, None) => return Ok(Part::Keys),
            (SyncScope::KeysOf(user), _) => user.id_on(session, source)?,
        };
        let name = gathered.of(source).and_then(|one| one.name(id)).cloned();
        let no_such_user = || Stop::failed(format!("server {source} has no user {id}"));
        name.map(Part::KeysOf).ok_or_else(no_such_user)
    }
}

/// A `syncHSM` command in progress.
struct SyncRun<'a, 'b> {
    session: &'a mut Session<'b>,
    source: usize,
    /// The servers that take part, with the source first.
    scope: Vec<usize>,
    part: Part,
}

impl SyncRun<'_, '_> {
    /// Fetches the servers' contents, and reports those that cannot be compared. Fails without the source or without a
    /// destination.
    fn gather(&mut self) -> Result<Gathered, Stop> {
        let gathered = gather(self.session, &self.scope, Some(self.source))?;
        for (number, failure) in &gathered.missing {
            let server_name = self.session.server(*number);
            let text = failure_lines(COMMAND.name, usual_context, server_name, failure);
            self.session.console.print(&text);
        }
        if gathered.of(self.source).is_none() || gathered.holdings.len() < 2 {
            Err(Stop::Servers)
        } else {
            Ok(gathered)
        }
    }

    fn plans(&self, gathered: &Gathered) -> Vec<Plan> {
        let Some(from) = gathered.of(self.source) else { return Vec::new() };
        let others = gathered.holdings.iter().filter(|one| one.number != self.source);
        others
            .map(|one| {
                let login = self.session.server(one.number).and_then(|server| server.login());
                let login = login.map(|who| Name::new(who.user_type, &who.name));
                plan(from, one, &self.part, login.as_ref())
            })
            .collect()
    }

    /// Does a dry run of a copy on each destination, which may need approvals. Drops the plans whose destination
    /// rejects it.
    fn dry_run(&mut self, plans: Vec<Plan>) -> Vec<Plan> {
        plans.into_iter().filter(|plan| self.accepts(plan).unwrap_or(false)).collect()
    }

    fn accepts(&mut self, plan: &Plan) -> Result<bool, Stop> {
        let to = [plan.destination];
        let mut answers = match plan.keys.is_empty() {
            true => Vec::new(),
            false => self.session.rehearse(&to, &Question::new(InsertKeys { copies: Vec::new() })?),
        };
        if let Some((id, _, existing)) = plan.users.first() {
            let object = self.session.query(&[self.source], &Question::new(ExtractUser { id: *id })?).pop();
            answers.extend(match object {
                Some(Ok(object)) => {
                    let insert = InsertUser { object, existing: *existing };
                    self.session.rehearse(&to, &Question::new(insert)?)
                }
                Some(Err(failure)) => vec![Err(failure)],
                None => Vec::new(),
            });
        }
        let Some(failure) = answers.into_iter().find_map(Result::err) else { return Ok(true) };
        let server_name = self.session.server(plan.destination);
        let text = failure_lines(COMMAND.name, usual_context, server_name, &failure);
        self.session.console.print(&text);
        Ok(false)
    }

    fn copy(&mut self, plans: &[Plan]) -> Result<Vec<Lane>, Stop> {
        let total = plans.iter().map(|plan| plan.users.len().saturating_add(plan.keys.len())).sum();
        let (progress, interrupt) = (Progress::new(total), self.session.interrupt.clone());
        let source = self.source;
        let copied = self.session.counted(
            async |cluster| {
                // Let requests in flight complete after an interrupt, so that every copy is accounted for.
                let previous = cluster.obey(Interrupt::default());
                let copied = transfer(cluster, source, plans, &progress, &interrupt).await;
                cluster.obey(previous);
                copied
            },
            |elapsed| progress.text(elapsed),
        );
        let (lanes, lost) = copied?;
        if let Some(failure) = &lost {
            let server_name = self.session.server(self.source);
            let text = failure_lines(COMMAND.name, usual_context, server_name, failure);
            self.session.console.print(&text);
        }
        Ok(lanes)
    }

    /// Reports what was copied, and compares the servers again.
    fn verify(&mut self, lanes: &[Lane]) -> Vec<Plan> {
        for lane in lanes {
            let text = describe_result(self.session, lane);
            self.session.console.print(&text);
        }
        let is_interrupted = self.session.interrupt.is_raised();
        if is_interrupted || lanes.iter().any(|lane| lane.unfinished() > 0) {
            let start = if is_interrupted { "Interrupted: completed" } else { "Completed" };
            let text = format!("{start} copies are kept. Run syncHSM again to copy the rest.\n");
            self.session.console.print(&text);
        }
        if is_interrupted {
            return Vec::new();
        }
        self.gather().map(|gathered| self.plans(&gathered)).unwrap_or_default()
    }

    /// Reports what still differs.
    fn finish(&mut self, lanes: &[Lane], verified: &[Plan], is_complete: bool) -> Result<(), Stop> {
        let (mut all_match, mut text) = (is_complete, String::new());
        self.session.tally.known(self.source, Value::Null);
        for lane in lanes {
            let server_name =
                self.session.server(lane.destination).map(ToString::to_string).unwrap_or_default();
            let remaining = verified.iter().find(|plan| plan.destination == lane.destination);
            all_match &= remaining.is_some_and(Plan::is_fulfilled);
            text.push_str(&verdict(&server_name, self.source, &self.part, remaining));
            self.session.tally.known(lane.destination, data(lane, remaining));
        }
        if all_match {
            text.push_str("syncHSM success\n");
        }
        self.session.console.print(&text);
        warn_of_unlisted(self.session, "Not synchronized");
        if all_match { Ok(()) } else { Err(Stop::Different) }
    }
}

/// Prints what will and will not be copied to each server.
fn print_plans(session: &mut Session<'_>, plans: &[Plan]) {
    let mut text = String::new();
    for plan in plans {
        let server_name = session.server(plan.destination).map(ToString::to_string).unwrap_or_default();
        let counts = Counts { users: plan.users.len(), keys: plan.keys.len() };
        let bytes: u64 = plan.keys.iter().map(|(.., size)| u64::from(*size)).sum();
        let what = match (plan.is_empty(), plan.keys.is_empty()) {
            (true, _) => "nothing to copy".to_owned(),
            (false, true) => format!("{} to copy", self::counts(counts)),
            (false, false) => {
                format!("{} to copy, at most {} kB of keys", self::counts(counts), bytes.div_ceil(1000))
            }
        };
        text.push_str(&format!("{server_name}: {what}\n"));
        for Left { what, why } in &plan.left {
            text.push_str(&format!("{server_name}: not copied: {}: {why}\n", what.text()));
        }
    }
    session.console.print(&text);
}

fn counts(Counts { users, keys }: Counts) -> String {
    format!("{} and {}", counted(users, "user"), counted(keys, "key"))
}

/// Formats the successful and failed copies to one destination.
fn describe_result(session: &Session<'_>, lane: &Lane) -> String {
    let server_name = session.server(lane.destination).map(ToString::to_string).unwrap_or_default();
    let mut text = format!("{server_name}: {} copied\n", counts(lane.copied));
    let mut failed: BTreeMap<&str, (Vec<Name>, Vec<_>)> = BTreeMap::new();
    lane.failed_users.iter().for_each(|(name, why)| failed.entry(why).or_default().0.push(name.clone()));
    lane.failed_keys.iter().for_each(|(handle, why)| failed.entry(why).or_default().1.push(*handle));
    for (why, (users, keys)) in failed {
        for items in [Items::Users(users), Items::Keys(keys)].into_iter().filter(|items| items.len() > 0) {
            text.push_str(&format!("{server_name}: failed: {}: {why}\n", items.text()));
        }
    }
    if let Some(failure) = &lane.lost {
        text.push_str(&format!("{server_name}: {failure}\n"));
    }
    if lane.unfinished() > 0 {
        text.push_str(&format!("{server_name}: {} not copied or in doubt\n", lane.unfinished()));
    }
    text
}

fn verdict(server_name: &str, source: usize, part: &Part, remaining: Option<&Plan>) -> String {
    let what = match part {
        Part::Everything => "users and keys".to_owned(),
        Part::Users => "users".to_owned(),
        Part::Keys => "keys".to_owned(),
        Part::KeysOf(name) => format!("keys of {name}"),
    };
    match remaining {
        None => format!("Not compared afterwards: {server_name}\n"),
        Some(remaining) if remaining.is_fulfilled() => {
            format!("Compared: {server_name} has the {what} of server {source}\n")
        }
        Some(remaining) => {
            let conflicts = remaining.left.iter().filter(|left| left.why != Why::OnlyThere);
            let conflicts: usize = conflicts.map(|left| left.what.len()).sum();
            let count = remaining.users.len().saturating_add(remaining.keys.len()).saturating_add(conflicts);
            format!("Compared: {server_name} differs from server {source} in {count} of the {what}\n")
        }
    }
}

fn data(lane: &Lane, remaining: Option<&Plan>) -> Value {
    let users = lane.failed_users.iter().map(|(name, why)| name.row(why));
    let keys = lane.failed_keys.iter().map(|(handle, why)| json!({ "key_handle": handle.0, "text": why }));
    let left = remaining.map(|remaining| remaining.left.as_slice()).unwrap_or_default();
    json!({
        "copied_users": lane.copied.users,
        "copied_keys": lane.copied.keys,
        "equal": lane.equal,
        "bytes": lane.bytes,
        "failed": users.chain(keys).collect::<Vec<_>>(),
        "left": left.iter().flat_map(Left::rows).collect::<Vec<_>>(),
        "alike": remaining.is_some_and(Plan::is_fulfilled),
    })
}
