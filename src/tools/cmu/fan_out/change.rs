//! Runs a command that makes one persistent change on every server: first as a dry run on all of them, then as a
//! commit. In the dry run, each server checks the request, and reserves what it affects, so that no other client's
//! change comes in between.
//!
//! If a server fails, a [`ChangeSupervisor`] prompts the operator to retry, to ignore that server, or to abort. If only
//! some servers have made the change in the end, the operator gets the command lines that repair the others.
//!
//! The *scope* is the list of servers that the command goes to, by number. That is all servers in global mode. In
//! server mode, it is the one server in `session.pinned`.

use std::collections::BTreeSet;

pub(in crate::tools::cmu) use super::change_wording::{AlreadyDone, Change, NewUser};
use super::members::record_missed_members;
use super::read::success_formatter;
use super::supervision::{ChangeSupervisor, DryRunResults, PromptState, UnanimousRejection};
use crate::tools::cmu::advice::forgotten_login::hint_at_missing_login;
use crate::tools::cmu::advice::refused_login::password_mismatch_note;
use crate::tools::cmu::advice::repair::{
    approvals_reminder, hint_at_outage, needs_login, repair_instructions,
};
use crate::tools::cmu::advice::show_advice;
use crate::tools::cmu::advice::steps::{login_line, suitable_user};
use crate::tools::cmu::session::NOTHING_CHANGED;
use crate::tools::cmu::{OnRefusal, Session, Stop};
use client::cluster::{ChangeOutcome, Choice, Cluster, PreparedChange, PreparedRequest};
use protocol::Operation;

impl Change {
    /// Does a dry run on every server in scope, and commits on those that accept it, unless the operator aborts.
    pub(in crate::tools::cmu) fn run<O: Operation>(
        self,
        session: &mut Session<'_>,
        operation: O,
    ) -> Result<(), Stop> {
        let request = PreparedRequest::new(operation)?;
        session.permit()?;
        let mut pending = PendingChange::new(session, self);
        let scope = pending.start();
        let prepared = pending.dry_run(&scope, &request);
        pending.commit(prepared, &request)
    }

    /// Like [`run`](Self::run), for a change that depends on which servers take part. A dry run of the operation
    /// `probe` determines those servers, and `build_request` then builds the real request for them.
    pub(in crate::tools::cmu) fn run_after_probe<P: Operation, O: Operation>(
        self,
        session: &mut Session<'_>,
        probe: P,
        build_request: impl FnOnce(&mut Session<'_>, &[usize]) -> Result<PreparedRequest<O>, Stop>,
    ) -> Result<(), Stop> {
        let probe = PreparedRequest::new(probe)?;
        session.permit()?;
        let mut pending = PendingChange::new(session, self);
        let scope = pending.start();
        let probed = pending.dry_run(&scope, &probe);
        if probed.servers().is_empty() {
            return pending.finish::<O>(&ChangeOutcome::default());
        }

        let request =
            build_request(pending.session, probed.servers()).map_err(|stop| pending.note_interrupt(stop))?;

        // The real request needs its own dry run. `build_request` may have waited minutes for signatures, and the
        // servers may reject those signatures. `after` carries over the servers that the first dry run has left out.
        let prepared = pending.dry_run(probed.servers(), &request).after(probed);
        pending.commit(prepared, &request)
    }
}

/// A change in progress.
struct PendingChange<'a, 'b> {
    session: &'a mut Session<'b>,
    change: Change,
    prompt_state: PromptState,
}

impl<'a, 'b> PendingChange<'a, 'b> {
    fn new(session: &'a mut Session<'b>, change: Change) -> Self {
        // If a server loses its login, advice suggests a command line that logs in again. But if the user's password is
        // known to differ between servers, no single login would work on all of them, so advice points to the help.
        let user = suitable_user(session, None);
        let passwords_differ = user
            .as_ref()
            .is_some_and(|user| password_mismatch_note(session, user, &session.scope()).is_some());
        let login_suggestion = if passwords_differ {
            "help loginHSM".to_owned()
        } else {
            login_line(session, user.as_ref(), None)
        };

        let prompt_state = PromptState {
            on_refusal: session.on_refusal,
            has_ignore_option: session.on_refusal == OnRefusal::Ignore || session.asks_despite_ignore,
            caution: session.caution,
            verbosity: session.verbosity,
            is_stopped: false,
            has_failed: false,
            retried: BTreeSet::new(),
            login_suggestion,
            unanimous_rejection: UnanimousRejection::Prompt,
        };
        Self { session, change, prompt_state }
    }

    /// Reconnects to the servers in scope, prints a heading such as `Creating User alice(CU) on 3 nodes`, and returns
    /// the scope.
    fn start(&mut self) -> Vec<usize> {
        let mut scope = self.session.scope();
        scope.retain(|number| !self.change.skipped.contains(number));
        self.session.reconnect(&scope);

        // If the operator has forgotten to log in, all servers normally reject the dry run, and `dry_run` then shows
        // advice before it prompts. But a server that is down fails for another reason, and that advice may then not
        // come. So check for a missing login now.
        let has_outage = scope
            .iter()
            .filter_map(|number| self.session.server(*number))
            .any(|server| !server.is_connected());
        if has_outage && self.session.on_refusal == OnRefusal::Ask {
            hint_at_missing_login(self.session);
        }

        let is_global_mode = self.session.pinned.is_none();
        if is_global_mode && let Some(heading) = &self.change.heading {
            self.session.console.print(&format!("{heading} on {} nodes\n", scope.len()));
        }
        scope
    }

    /// Does the dry run, during which the supervisor prompts the operator about failures.
    ///
    /// If all servers reject the dry run for the same reason, a person at the terminal should see advice before the
    /// prompt. Finding that advice takes requests to the cluster, which is borrowed while the supervisor runs. So the
    /// supervisor ends the dry run, and defers the prompt to this function.
    fn dry_run<O: Operation>(&mut self, scope: &[usize], request: &PreparedRequest<O>) -> PreparedChange {
        let advises_first =
            self.session.console.audience().is_person() && self.session.on_refusal == OnRefusal::Ask;
        loop {
            if advises_first {
                self.prompt_state.unanimous_rejection = UnanimousRejection::Defer;
            }
            let prepared = self
                .supervised(async |cluster, supervisor| cluster.prepare(scope, request, supervisor).await);
            let is_prompt_due = self.prompt_state.unanimous_rejection == UnanimousRejection::Deferred;
            // In the commit, the supervisor shows all prompts itself.
            self.prompt_state.unanimous_rejection = UnanimousRejection::Prompt;

            // If the prompt is due, no server has accepted the change, so Ignore has the same effect as Abort.
            if !is_prompt_due || self.advise_and_prompt() != Choice::Retry {
                return prepared;
            }

            // Ending the dry run has counted as a failure, but the operator now retries on all servers.
            self.prompt_state.has_failed = false;
            self.session.reconnect(scope);
        }
    }

    /// Commits on the servers that have passed the dry run, and reports the outcome.
    fn commit<O: Operation>(
        &mut self,
        mut prepared: PreparedChange,
        request: &PreparedRequest<O>,
    ) -> Result<(), Stop> {
        if let Err(stop) = self.change.reuses.iter().try_for_each(|reuse| reuse.check(prepared.servers())) {
            // A server whose refusal was excused has the deleted user, and must not count as a success.
            self.session.tally.withdraw_excuses();
            return Err(stop);
        }

        // For `shareKey`, a user ID must mean the same user on all servers. That may still be unchecked on a server,
        // for example one that was down at first, so check it now. Any request to a server ends the reservation that
        // the dry run has taken there, so the commit must then reserve again.
        for number in prepared.servers().to_vec() {
            if let Some(share) = &mut self.change.share
                && share.is_unchecked_on(number)
            {
                share.check_on(self.session, number).map_err(|stop| stop.with_hint(NOTHING_CHANGED))?;
                prepared.forget_reservation();
            }
        }

        let outcome =
            self.supervised(async |cluster, supervisor| cluster.commit(prepared, request, supervisor).await);
        record_missed_members(self.session, self.change.name, &outcome.done);
        if let Some(share) = &mut self.change.share {
            share.read_remaining_shares(self.session, &outcome);
        }
        self.finish::<O>(&outcome)
    }

    /// Shows the advice for a dry run that all servers have rejected, and then prompts the operator.
    fn advise_and_prompt(&mut self) -> Choice {
        if show_advice(self.session) {
            let letter = self.change.prompt.safe_letter();
            self.session.console.hint(&format!("To enter a command, first answer {letter}."));
        }

        let choice = self.supervised(async |_, supervisor| supervisor.prompt_operator());
        tracing::debug!(?choice, "after a failure on all servers");

        // Unless the operator retries, the command now fails, and the same advice must not be shown again.
        if let Some(running) = &mut self.session.running {
            running.is_advised = choice != Choice::Retry;
        }
        choice
    }

    /// Runs `work` on the cluster, with a supervisor that lets the operator decide about failures.
    fn supervised<T>(
        &mut self,
        work: impl AsyncFnOnce(&mut Cluster, &mut ChangeSupervisor<'_, '_>) -> T,
    ) -> T {
        let format_success = success_formatter(self.session, self.change.name);
        let is_server_mode = self.session.pinned.is_some();
        let change = &self.change;
        let prompt_state = &mut self.prompt_state;
        let interrupt = self.session.interrupt.clone();
        let tally = &mut self.session.tally;

        self.session.core.watched_with_console(async |cluster, console| {
            let mut supervisor = ChangeSupervisor {
                console,
                tally,
                interrupt: &interrupt,
                change,
                format_success: &format_success,
                is_server_mode,
                prompt_state,
                dry_run: DryRunResults::default(),
            };
            work(cluster, &mut supervisor).await
        })
    }

    /// If the operator has pressed Ctrl-C, adds a note to `stop` that nothing was changed, which the operator could not
    /// otherwise know.
    fn note_interrupt(&self, stop: Stop) -> Stop {
        match self.session.interrupt.is_raised() {
            true => stop.with_hint(NOTHING_CHANGED),
            false => stop,
        }
    }

    /// Returns the command's result. If only some servers have made the change, or if the outcome on a server is
    /// unknown, this first reports which servers have the change, and how to repair the others.
    fn finish<O: Operation>(&mut self, outcome: &ChangeOutcome) -> Result<(), Stop> {
        // A server that has refused the change because it already has it needs no repair.
        let missing: Vec<usize> = outcome
            .missing
            .iter()
            .filter(|(number, failure)| self.change.needs_repair(*number, failure))
            .map(|(number, _)| *number)
            .collect();

        // The servers in `unknown` were sent the commit, but have not responded.
        let ChangeOutcome { done, unknown, .. } = outcome;
        let is_partial = !done.is_empty() && !missing.is_empty();
        if done.is_empty() && unknown.is_empty() && self.session.interrupt.is_raised() {
            self.session.console.print(&format!("{NOTHING_CHANGED}\n"));
        } else if is_partial || !unknown.is_empty() {
            let text = self.format_partial_outcome::<O>(done, &missing, unknown);
            self.session.console.print(&text);
            for number in missing.iter().chain(unknown) {
                hint_at_outage(self.session, *number);
            }

            let repair_needs_login =
                missing.iter().chain(unknown).any(|number| needs_login(self.session, *number));
            if self.change.is_own_password && repair_needs_login {
                let password_word = self.session.secret_word();
                let hint = format!(
                    "On a server that has missed the change, loginHSM needs the earlier {password_word}."
                );
                self.session.console.hint(&hint);
            }
        } else if self.prompt_state.has_failed && done.is_empty() {
            return Err(Stop::Unchanged);
        }

        if let Some(warning) = self.change.password_warning(outcome) {
            self.session.console.warn(&warning);
        }
        // `Stop::Servers` means that the command has failed on some servers, whose errors have been printed.
        match (self.prompt_state.has_failed, self.session.tally.missed_members()) {
            (true, _) => Err(Stop::Servers),
            (false, []) => Ok(()),
            (false, _) => Err(Stop::MissedMembers),
        }
    }

    fn format_partial_outcome<O: Operation>(
        &self,
        done: &[usize],
        missing: &[usize],
        unknown: &[usize],
    ) -> String {
        let session = &*self.session;
        let Change { name, repeat_line, verification, .. } = &self.change;

        let mut text = String::from("\n");
        for (numbers, state) in
            [(done, "was done on"), (missing, "was NOT done on"), (unknown, "may have been done on")]
        {
            let names = numbers.iter().filter_map(|number| session.server(*number));
            let names: Vec<_> = names.map(ToString::to_string).collect();
            if !names.is_empty() {
                text.push_str(&format!("{name} {state} {}\n", names.join(", ")));
            }
        }

        if self.prompt_state.is_stopped && !done.is_empty() {
            text.push_str("Completed changes are not rolled back.\n");
        }
        if !unknown.is_empty() {
            // This names the command that shows whether those servers have the change, if there is one.
            text.extend(verification.as_deref());
        }

        for number in missing.iter().chain(unknown) {
            // The number is passed twice, because the server that lacks the change is also where the repair runs.
            text.push_str(&repair_instructions(session, *number, *number, &self.change.repair_line(*number)));
        }
        // An operation that belongs to a quorum service may need approvals, and so may its repair.
        if let Some(service) = O::SERVICE {
            text.push_str(&approvals_reminder(service, name, repeat_line));
        }
        text
    }
}
