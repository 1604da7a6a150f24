//! The `syncHSM` command.

use serde_json::Value;

use crate::cmu::arguments::user_ref::UserRef;
use crate::cmu::arguments::{SERVER, USER_ID};
use crate::cmu::caution::confirm_with_banner;
use crate::cmu::compare::{
    CopyPlan, Inventories, Labels, Name, Selection, fetch_inventories, format_preview, plan_copies,
    warn_before_plan,
};
use crate::cmu::failure::{default_context, failure_lines};
use crate::cmu::fan_out::left_behind::warn_after_sync_hsm;
use crate::cmu::fan_out::members::warn_of_unlisted;
use crate::cmu::session::no_such_server;
use crate::cmu::transfer::route::CopyRoute;
use crate::cmu::transfer::summary::{describe_result, format_verdict, json_data, print_plans};
use crate::cmu::transfer::{TransferProgress, TransferResult, execute_plans};
use crate::cmu::{Action, Command, Session, Stop, SyntaxCheck};
use crate::command::{Argument, Permission};
use client::cluster::{PreparedRequest, ServerError, ServerResult};
use client::interrupt::Interrupt;
use protocol::Refusal;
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
    build: |args| {
        let destination = if args.has(&ALL) { None } else { Some(args.number(&SERVER)?) };
        let choice = match () {
            () if args.has(&USERS) => SyncScope::Users,
            () if args.has(&KEYS) => SyncScope::Keys,
            () => args.optional_value(&USER_ID, UserRef::parse)?.map_or(SyncScope::Everything, SyncScope::KeysOf),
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
            return Err(Stop::not_in_server_mode());
        };
        let destinations = self.destinations(session, source)?;
        let scope: Vec<usize> = [source].into_iter().chain(destinations).collect();
        let mut sync =
            SyncRun { session, source, scope, selection: Selection::Everything, covered_users: Vec::new() };

        let inventories = sync.gather()?;
        sync.selection = self.selection(sync.session, &inventories, source)?;
        sync.covered_users = sync.selected_users(&inventories);

        let plans = sync.plans(&inventories);
        let count = plans.len();
        let plans = sync.dry_run(plans);
        let is_complete = inventories.missing.is_empty() && plans.len() == count;

        print_plans(sync.session, &plans);
        sync.show_preview(&inventories, &plans);
        drop(inventories);

        if plans.is_empty() {
            return Err(Stop::Servers);
        }
        if plans.iter().all(CopyPlan::is_empty) {
            let results: Vec<TransferResult> = plans.iter().map(TransferResult::new).collect();
            return sync.finish(&results, &plans, is_complete);
        }

        confirm_with_banner(sync.session)?;
        let results = sync.copy(&plans)?;
        let verified = sync.verify(&results);
        sync.finish(&results, &verified, is_complete)
    }

    fn check(&self, check: &mut SyntaxCheck) -> Result<(), Stop> {
        check.require_server_mode()
    }
}

impl SyncHsm {
    fn destinations(&self, session: &Session<'_>, source: usize) -> Result<Vec<usize>, Stop> {
        match self.destination {
            None => {
                Ok(session.cluster.server_numbers().into_iter().filter(|number| *number != source).collect())
            }
            Some(number) if session.server(number).is_none() => Err(no_such_server(session, number)),
            Some(number) if number == source => {
                Err(Stop::failed(format!("server {source} is the source itself")))
            }
            Some(number) => Ok(vec![number]),
        }
    }

    fn selection(
        &self,
        session: &mut Session<'_>,
        inventories: &Inventories,
        source: usize,
    ) -> Result<Selection, Stop> {
        let id = match (&self.choice, &inventories.only) {
            (SyncScope::Users, Some(_)) => return Err(Stop::failed("only a CO can copy users")),
            (SyncScope::Everything | SyncScope::Keys, Some(owner)) => {
                return Ok(Selection::KeysOf(owner.clone()));
            }
            (SyncScope::Everything, None) => return Ok(Selection::Everything),
            (SyncScope::Users, None) => return Ok(Selection::Users),
            (SyncScope::Keys, None) => return Ok(Selection::Keys),
            (SyncScope::KeysOf(user), _) => user.id_on(session, source)?,
        };
        let Some(owner) = inventories.of(source).and_then(|inventory| inventory.name(id)) else {
            return Err(Stop::failed(format!("server {source} has no user {id}")));
        };

        // An HSM shows a CU only their own keys. Another user would seem to have no keys, and so nothing to copy.
        if inventories.only.as_ref().is_some_and(|crypto_user| crypto_user != owner) {
            return Err(Stop::refused(
                Refusal::KeyAccessDenied,
                "Only a CO can copy the keys of another user.",
            ));
        }
        Ok(Selection::KeysOf(owner.clone()))
    }
}

/// A `syncHSM` command in progress.
struct SyncRun<'a, 'b> {
    session: &'a mut Session<'b>,
    source: usize,
    /// The servers that take part, with the source first.
    scope: Vec<usize>,
    selection: Selection,
    /// The source's users if the command copies users, including those that need no copy. Otherwise, it is empty.
    covered_users: Vec<Name>,
}

impl SyncRun<'_, '_> {
    /// Fetches the servers' contents, and reports those that cannot be compared. Fails without the source or without a
    /// destination.
    fn gather(&mut self) -> Result<Inventories, Stop> {
        let inventories = fetch_inventories(self.session, &self.scope, Some(self.source))?;
        for (number, failure) in &inventories.missing {
            let server_name = self.session.server(*number);
            let text = failure_lines(COMMAND.name, default_context, server_name, failure);
            self.session.console.print(&text);
        }
        if inventories.of(self.source).is_none() || inventories.compared.len() < 2 {
            Err(Stop::Servers)
        } else {
            Ok(inventories)
        }
    }

    /// Returns the source's users, or none if only keys are selected.
    fn selected_users(&self, inventories: &Inventories) -> Vec<Name> {
        match (&self.selection, inventories.of(self.source)) {
            (Selection::Everything | Selection::Users, Some(source)) => {
                source.users.keys().cloned().collect()
            }
            (Selection::Keys | Selection::KeysOf(_), _) | (_, None) => Vec::new(),
        }
    }

    fn plans(&self, inventories: &Inventories) -> Vec<CopyPlan> {
        let Some(from) = inventories.of(self.source) else { return Vec::new() };
        let others = inventories.compared.iter().filter(|inventory| inventory.number != self.source);
        others
            .map(|inventory| {
                let login = self.session.server(inventory.number).and_then(|server| server.login());
                let login = login.map(|who| Name::new(who.user_type, &who.name));
                plan_copies(from, inventory, &self.selection, login.as_ref())
            })
            .collect()
    }

    /// Does a dry run of a copy on each destination, which may need approvals. Drops the plans whose destination
    /// rejects it.
    fn dry_run(&mut self, mut plans: Vec<CopyPlan>) -> Vec<CopyPlan> {
        plans.retain_mut(|plan| self.accepts(plan).unwrap_or(false));
        plans
    }

    fn accepts(&mut self, plan: &mut CopyPlan) -> Result<bool, Stop> {
        let to = [plan.destination];
        let mut responses = match plan.keys.is_empty() {
            true => Vec::new(),
            false => self.session.dry_run(&to, &PreparedRequest::new(InsertKeys { copies: Vec::new() })?),
        };
        responses.extend(self.dry_run_user(plan)?);

        let Some(failure) = responses.into_iter().find_map(Result::err) else { return Ok(true) };
        let server_name = self.session.server(plan.destination);
        let text = failure_lines(COMMAND.name, default_context, server_name, &failure);
        self.session.console.print(&text);
        Ok(false)
    }

    /// Does a dry run with the plan's first user. One whom another client has deleted since the comparison is removed
    /// from the plan, and the next one is tried.
    fn dry_run_user(&mut self, plan: &mut CopyPlan) -> Result<Vec<ServerResult<()>>, Stop> {
        while let Some(&(id, _, existing)) = plan.users.first() {
            let source = self.source;
            match self
                .session
                .watched(async |cluster| cluster.read(&[source], ExtractUser { id }).await)?
                .pop()
            {
                Some(Ok(object)) => {
                    let insert = PreparedRequest::new(InsertUser { object, existing })?;
                    return Ok(self.session.dry_run(&[plan.destination], &insert));
                }
                Some(Err(ServerError::Refused(Refusal::NoSuchUser))) => drop(plan.users.remove(0)),
                Some(Err(failure)) => {
                    self.session.tally.failed(source, &failure);
                    return Ok(vec![Err(failure)]);
                }
                None => break,
            }
        }
        Ok(Vec::new())
    }

    /// Shows what the plans add and replace. Without line editing it goes to standard error, even if hints are off.
    fn show_preview(&mut self, inventories: &Inventories, plans: &[CopyPlan]) {
        if !self.session.wants_diagnostics() || plans.iter().all(CopyPlan::is_empty) {
            return;
        }
        let handles = plans.iter().flat_map(|plan| &plan.keys).map(|(handle, ..)| *handle).collect();
        let labels = Labels::read(self.session, inventories, &handles);
        let text = format_preview(inventories, self.source, plans, &labels);
        self.session.hint_at_clusters();
        if self.session.console.has_person() {
            self.session.console.list(&text);
        } else {
            self.session.console.warn(text.trim_end());
        }
        for plan in plans {
            if let Some((from, to)) = inventories.of(self.source).zip(inventories.of(plan.destination)) {
                warn_before_plan(self.session, from, to, plan);
            }
        }
    }

    fn copy(&mut self, plans: &[CopyPlan]) -> Result<Vec<TransferResult>, Stop> {
        let total = plans.iter().map(|plan| plan.users.len().saturating_add(plan.keys.len())).sum();
        let progress = TransferProgress::new(total);
        let interrupt = self.session.interrupt.clone();
        let source = self.source;
        let copied = self.session.counted(
            async |cluster| {
                // Let requests in flight complete after an interrupt, so that every copy is accounted for.
                let previous = cluster.set_interrupt(Interrupt::default());
                let copied = execute_plans(cluster, source, plans, &progress, &interrupt).await;
                cluster.set_interrupt(previous);
                copied
            },
            |elapsed| progress.text(elapsed),
        );
        let (results, lost) = copied?;
        if let Some(failure) = &lost {
            let server_name = self.session.server(self.source);
            let text = failure_lines(COMMAND.name, default_context, server_name, failure);
            self.session.console.print(&text);
        }
        Ok(results)
    }

    /// Reports what was copied, and compares the servers again.
    fn verify(&mut self, results: &[TransferResult]) -> Vec<CopyPlan> {
        for result in results {
            let text = describe_result(self.session, result);
            self.session.console.print(&text);
        }
        let is_interrupted = self.session.interrupt.is_raised();
        if is_interrupted || results.iter().any(|result| result.unfinished() > 0) {
            let kept = if is_interrupted {
                "Interrupted: completed copies are kept."
            } else {
                "Completed copies are kept."
            };
            let text = format!("{kept} Run syncHSM again to copy the rest.\n");
            self.session.console.print(&text);
        }
        if is_interrupted {
            return Vec::new();
        }
        self.gather().map(|inventories| self.plans(&inventories)).unwrap_or_default()
    }

    /// Reports what still differs.
    fn finish(
        &mut self,
        results: &[TransferResult],
        verified: &[CopyPlan],
        is_complete: bool,
    ) -> Result<(), Stop> {
        let mut all_match = is_complete;
        let mut text = String::new();
        self.session.tally.known(self.source, Value::Null);
        for result in results {
            let server_name =
                self.session.server(result.destination).map(ToString::to_string).unwrap_or_default();
            let remaining = verified.iter().find(|plan| plan.destination == result.destination);
            all_match &= remaining.is_some_and(CopyPlan::is_fulfilled);
            text.push_str(&format_verdict(&server_name, self.source, &self.selection, remaining));
            self.session.tally.known(result.destination, json_data(result, remaining));
        }
        if all_match {
            text.push_str("syncHSM success\n");
        }
        self.session.console.print(&text);
        self.warn_of_servers_left_behind();
        warn_of_unlisted(self.session, "Not synchronized");
        if all_match { Ok(()) } else { Err(Stop::Different) }
    }

    /// After a copy of users to a single server, names the other servers of its cluster whose users still differ.
    fn warn_of_servers_left_behind(&mut self) {
        let [source, destination] = self.scope[..] else { return };
        if self.covered_users.is_empty() {
            return;
        }
        let choice = if self.selection == Selection::Users { " users" } else { "" };
        let command_for = |number| format!("syncHSM {number}{choice}");
        warn_after_sync_hsm(
            self.session,
            CopyRoute { source, destination },
            &self.covered_users,
            command_for,
        );
    }
}
