//! The course of a `syncHSM` command.
//!
//! The command fetches each server's *inventory*, which lists its users and keys, and makes a *plan* of the copies and
//! deletions that the destinations need. After a dry run and a confirmation, it makes them. Finally it plans once
//! more, to find out what still differs.

use serde_json::Value;

use super::dry_run::dry_run;
use super::summary::{describe_result, failures, findings, format_verdict, json_data, print_plans};
use super::{TransferProgress, TransferResult, execute_plan};
use crate::tools::cmu::advice::direction::{catching_up, ending_logins, kept_repairs, source_repairs};
use crate::tools::cmu::advice::sharing::for_ended_quorum;
use crate::tools::cmu::caution::confirm_with_banner;
use crate::tools::cmu::compare::{
    DestinationPlan, Facts, Inventories, Items, Labels, Missed, Name, Plan, Selection, SkipReason, Wanted,
    fetch_inventories, format_preview, gather_facts, missed_by_source, plan, warn_before_plan,
    warn_of_locked_cos, warn_of_renumbered_users,
};
use crate::tools::cmu::failure::{default_context, failure_lines};
use crate::tools::cmu::fan_out::left_behind::warn_after_sync_hsm;
use crate::tools::cmu::fan_out::members::{record_members_without_copy, warn_of_unlisted};
use crate::tools::cmu::fan_out::replication::{CopiedKeys, note_after_copy};
use crate::tools::cmu::{Session, Stop};

/// The name of the command.
pub(in crate::tools::cmu) const NAME: &str = "syncHSM";

/// The server from which the command copies.
pub(in crate::tools::cmu) struct Source {
    pub(in crate::tools::cmu) number: usize,
    /// The value of `-from`, if the command has chosen the source.
    pub(in crate::tools::cmu) from: Option<usize>,
    /// The members that were ahead of the source when the command chose it.
    pub(in crate::tools::cmu) missed: Vec<Missed>,
}

/// A `syncHSM` command in progress.
pub(in crate::tools::cmu) struct SyncRun<'a, 'b> {
    session: &'a mut Session<'b>,
    source: usize,
    /// The value of `-from`.
    from: Option<usize>,
    /// Whether the destination is `all`.
    is_to_all: bool,
    /// The servers that take part, with the source first.
    scope: Vec<usize>,
    wanted: Wanted,
    /// The source's users, even those who need no copy, except those whom a plan skips. The list is empty if the
    /// command copies only keys.
    covered_users: Vec<Name>,
    /// The members that were ahead of the source at the last comparison.
    missed: Vec<Missed>,
    /// Whether `missed` is from the choice of the source, whose test is wider than that of a comparison.
    is_behind_by_choice: bool,
}

impl<'a, 'b> SyncRun<'a, 'b> {
    pub(in crate::tools::cmu) fn new(
        session: &'a mut Session<'b>,
        Source { number, from, missed }: Source,
        destinations: &[usize],
        wanted: Wanted,
        is_to_all: bool,
    ) -> Self {
        let scope = [&[number], destinations].concat();
        let is_behind_by_choice = !missed.is_empty();
        Self {
            session,
            source: number,
            from,
            is_to_all,
            scope,
            wanted,
            covered_users: Vec::new(),
            missed,
            is_behind_by_choice,
        }
    }

    /// Runs the command. `select` returns what to copy, which depends on who is logged in.
    pub(in crate::tools::cmu) fn run(
        mut self,
        select: impl FnOnce(&mut Session<'_>, &Inventories) -> Result<Selection, Stop>,
    ) -> Result<(), Stop> {
        if self.scope == [self.source] {
            self.session.console.print("Nothing to copy, because the only destination is the source\n");
            return self.finish(&[], &[], true);
        }
        let inventories = self.compare_servers()?;
        self.wanted.selection = select(self.session, &inventories)?;

        let plan = self.accepted_plan(&inventories)?;
        let plans = plan.destinations();
        let covers_all_servers = inventories.missing.is_empty();

        print_plans(self.session, &plans);
        warn_of_locked_cos(self.session, &inventories, self.source, &plans);
        self.show_preview(&inventories, &plans);
        // The copies need only the plan, and the final comparison fetches new inventories.
        drop(inventories);

        if plans.is_empty() {
            // The dry run has failed for every destination.
            return Err(Stop::Servers);
        }
        if plans.iter().all(DestinationPlan::is_empty) {
            // There is nothing to copy, so the first comparison is also the final one.
            let results = self.pass_on_history(&plan)?;
            return self.finish(&results, &plans, covers_all_servers);
        }

        confirm_with_banner(self.session)?;
        let results = self.copy(&plan)?;
        let remaining = self.report_and_plan_again(&plans, &results);
        self.finish(&results, &remaining.destinations(), covers_all_servers)
    }

    /// Fetches the inventories, and reports the servers that cannot be compared. Fails unless the source and at least
    /// one destination can be compared.
    fn compare_servers(&mut self) -> Result<Inventories, Stop> {
        let inventories = fetch_inventories(self.session, &self.scope, Some(self.source))?;
        for (number, failure) in &inventories.missing {
            let server = self.session.server(*number);
            let text = failure_lines(NAME, default_context, server, failure);
            self.session.console.print(&text);
        }
        if inventories.of(self.source).is_none() || inventories.compared.len() < 2 {
            Err(Stop::Servers)
        } else {
            Ok(inventories)
        }
    }

    /// Returns the source's users whom no plan skips, or none if only keys are selected.
    fn selected_users(&self, inventories: &Inventories, plans: &[DestinationPlan]) -> Vec<Name> {
        let is_skipped = |name: &Name| plans.iter().any(|plan| plan.skips_user(name));
        match (&self.wanted.selection, inventories.of(self.source)) {
            (Selection::Everything | Selection::Users, Some(source)) => {
                source.users.keys().filter(|name| !is_skipped(name)).cloned().collect()
            }
            (Selection::Keys | Selection::KeysOf(_), _) | (_, None) => Vec::new(),
        }
    }

    /// Gathers the facts for a plan, and notes what the source has missed.
    fn facts<'i>(&mut self, inventories: &'i Inventories) -> Option<Facts<'i>> {
        let from = inventories.of(self.source)?;
        if !self.is_behind_by_choice {
            self.missed = missed_by_source(inventories, from, &self.wanted);
        }
        Some(gather_facts(self.session, inventories, from, &self.wanted))
    }

    /// Returns the plan for the destinations that have passed a dry run.
    fn accepted_plan(&mut self, inventories: &Inventories) -> Result<Plan, Stop> {
        let mut facts = self.facts(inventories).ok_or(Stop::Servers)?;
        let mut accepted = plan(&facts, &self.wanted);
        self.covered_users = self.selected_users(inventories, &accepted.destinations());

        let findings = dry_run(self.session, NAME, self.source, &accepted)?;
        if !findings.dropouts.is_empty() {
            // Only a destination that needs copies gets a dry run. If that has failed, the destination still differs.
            self.session.tally.note_differences();
            facts.destinations.retain(|number| !findings.dropouts.contains(number));
            accepted = plan(&facts, &self.wanted);
        }
        accepted.leave_out_users(&findings.gone_users);
        Ok(accepted)
    }

    /// Shows what the plans add and replace. A person at a terminal gets this preview as ordinary output. Otherwise
    /// the preview is printed as a warning, so that it goes to standard error even if hints are off.
    fn show_preview(&mut self, inventories: &Inventories, plans: &[DestinationPlan]) {
        if !self.session.wants_diagnostics() || plans.iter().all(DestinationPlan::is_empty) {
            return;
        }
        let copied = plans.iter().flat_map(|plan| plan.keys()).map(|key| key.handle);
        let handles = copied.chain(plans.iter().flat_map(|plan| plan.deleted_keys())).collect();
        let labels = Labels::read(self.session, inventories, &handles);
        let text = format_preview(inventories, self.source, plans, &labels);
        self.session.hint_at_clusters();
        if self.session.console.audience().is_person() {
            self.session.console.list(&text);
        } else {
            self.session.console.warn(text.trim_end());
        }
        for plan in plans {
            // Warn if a key is copied, but one of its users has other credentials on the destination and is not copied.
            if let Some((from, to)) = inventories.of(self.source).zip(inventories.of(plan.destination)) {
                warn_before_plan(self.session, from, to, plan);
            }
        }
    }

    /// Executes a plan that changes nothing visible, and so needs no confirmation and has no progress to show.
    fn pass_on_history(&mut self, plan: &Plan) -> Result<Vec<TransferResult>, Stop> {
        let source = self.source;
        let interrupt = self.session.interrupt.clone();
        let progress = TransferProgress::new(0);
        let execute =
            async |cluster: &mut _| execute_plan(cluster, source, plan, &[], &progress, &interrupt).await;
        let (results, _) = self.session.watched(execute)?;
        Ok(results)
    }

    /// Executes a plan while the console shows its progress, and returns the result of each destination.
    fn copy(&mut self, plan: &Plan) -> Result<Vec<TransferResult>, Stop> {
        let counts = |plan: DestinationPlan<'_>| {
            [
                plan.users().count(),
                plan.keys().count(),
                plan.deleted_users().count(),
                plan.deleted_keys().len(),
            ]
        };
        let progress = TransferProgress::new(plan.destinations().into_iter().flat_map(counts).sum());
        let clusters = self.session.clusters();
        let interrupt = self.session.interrupt.clone();
        let source = self.source;
        let copied = self.session.counted(
            async |cluster| execute_plan(cluster, source, plan, &clusters, &progress, &interrupt).await,
            |elapsed| progress.text(elapsed),
        );
        let (results, source_failure) = copied?;
        if let Some(failure) = &source_failure {
            let server = self.session.server(self.source);
            let text = failure_lines(NAME, default_context, server, failure);
            self.session.console.print(&text);
        }
        Ok(results)
    }

    /// Reports what was copied, compares the servers again, and returns the plan for what still differs. That plan
    /// lacks a destination that could not be compared. After Ctrl-C nothing is compared, so it has no destination.
    fn report_and_plan_again(&mut self, plans: &[DestinationPlan], results: &[TransferResult]) -> Plan {
        for result in results {
            let text = describe_result(self.session, result);
            self.session.console.print(&text);
        }
        let refusing =
            Vec::from_iter(results.iter().filter(|it| it.would_end_quorum).map(|it| it.destination));
        if !refusing.is_empty() {
            let hint = for_ended_quorum(self.session, &refusing);
            self.session.console.hint(&hint);
        }
        // A script gets this advice in the summary of the failure.
        if let Some(hint) =
            ending_logins(self.session, results).filter(|_| self.session.console.audience().is_terminal())
        {
            self.session.console.hint(&hint);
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
            return Plan::default();
        }

        let Ok(inventories) = self.compare_servers() else { return Plan::default() };
        warn_of_renumbered_users(self.session, &inventories, plans, |destination, name| {
            let results = results.iter().filter(|result| result.destination == destination);
            results.flat_map(|result| &result.failed_users).any(|(failed, _)| failed == name)
        });
        self.facts(&inventories).map_or_default(|facts| plan(&facts, &self.wanted))
    }

    /// Reports what still differs. `covers_all_servers` is false if a destination was left out because it could not be
    /// compared. The command then fails even if the other destinations match.
    fn finish(
        &mut self,
        results: &[TransferResult],
        remaining_plans: &[DestinationPlan],
        covers_all_servers: bool,
    ) -> Result<(), Stop> {
        let mut are_all_compared = covers_all_servers;
        let mut text = String::new();
        let has_source_failed = self.session.tally.latest_failure(self.source).is_some();
        // Unless the source has failed, it counts as successful, but has no data of its own for `--output json`.
        if !has_source_failed {
            self.session.tally.record_data(self.source, Value::Null);
        }
        for result in results {
            let server_name =
                self.session.server(result.destination).map(ToString::to_string).unwrap_or_default();
            let remaining = remaining_plans.iter().find(|plan| plan.destination == result.destination);
            match remaining {
                Some(plan) if plan.is_fulfilled() => {}
                Some(_) => self.session.tally.note_differences(),
                None => {
                    are_all_compared = false;
                    // `record_data` below replaces the destination's failure, which the summary must still give.
                    let tally = &mut self.session.tally;
                    match tally.latest_failure(result.destination).map(ToString::to_string) {
                        Some(failure) => tally.unusable(result.destination, &failure),
                        // Without the source, no destination can be compared, so the summary names only the source.
                        None if has_source_failed => {}
                        None => tally.unusable(result.destination, "could not be compared after the copies"),
                    }
                }
            }
            text.push_str(&format_verdict(&server_name, self.source, &self.wanted.selection, remaining));
            self.session
                .tally
                .record_data(result.destination, json_data(result, remaining, self.wanted.deleting));
        }

        for Missed { member, .. } in &self.missed {
            self.session.tally.note_differences();
            text.push_str(&format!(
                "Compared: server {} is behind server {member} of its cluster\n",
                self.source
            ));
        }

        let mut left = Vec::from_iter(results.iter().flat_map(|result| failures(self.session, result)));
        left.extend(findings(self.session, remaining_plans, SkipReason::is_difference, Items::brief));
        left.extend(ending_logins(self.session, results));
        self.session.tally.note_findings(left);
        if self.is_to_all && self.wanted.selection.has_users() {
            let destinations = Vec::from_iter(results.iter().map(|result| result.destination));
            record_members_without_copy(self.session, NAME, &destinations);
        }

        let result = if !are_all_compared || self.session.tally.has_differences() {
            Err(Stop::Different)
        } else if !self.session.tally.missed_members().is_empty() {
            Err(Stop::MissedMembers)
        } else {
            text.push_str("syncHSM success\n");
            Ok(())
        };
        self.session.console.print(&text);
        self.advise(results, remaining_plans);
        result
    }

    fn advise(&mut self, results: &[TransferResult], remaining_plans: &[DestinationPlan]) {
        let mut hints = catching_up(self.session, self.source, &self.missed, remaining_plans);
        hints.extend(source_repairs(self.session, self.source, remaining_plans, &Labels::default()));
        hints.extend(kept_repairs(
            self.session,
            self.source,
            remaining_plans,
            &self.missed,
            &Labels::default(),
        ));
        hints.iter().for_each(|hint| self.session.console.hint(hint));
        self.warn_of_servers_left_behind(results);
        if self.session.tally.missed_members().is_empty() {
            warn_of_unlisted(self.session, "Not synchronized");
        } else if self.session.console.audience().is_terminal() {
            // A script gets these lines in the summary of the failure.
            let lines = self.session.tally.missed_members().join("\n");
            self.session.console.warn(&lines);
        }
    }

    /// HSMs do not pass users on to the rest of their cluster, and pass keys on only later. So this names the servers of
    /// the destinations' clusters that the command has not addressed.
    fn warn_of_servers_left_behind(&mut self, results: &[TransferResult]) {
        let Some((_, destinations)) = self.scope.split_first() else { return };
        if destinations.len() > 1 && self.scope.len() == self.session.cluster.servers().len() {
            return;
        }
        let from = self.from.map_or_default(|from| format!(" -from {from}"));
        let command_for = |list: &str| match &self.wanted.selection {
            Selection::Everything => format!("syncHSM {list}{from}"),
            Selection::Users => format!("syncHSM {list} users{from}"),
            Selection::Keys => format!("syncHSM {list} keys{from}"),
            Selection::KeysOf(owner) => format!("syncHSM {list} {owner}{from}"),
        };

        if !self.covered_users.is_empty() {
            warn_after_sync_hsm(self.session, self.source, destinations, &self.covered_users, command_for);
        }
        if results.iter().any(|result| result.copied.keys > 0) {
            let has_replaced = results.iter().any(|result| result.has_replaced_keys);
            let copied = if has_replaced { CopiedKeys::SomeReplaced } else { CopiedKeys::AllNew };
            note_after_copy(self.session, self.source, destinations, copied, command_for);
        }
    }
}
