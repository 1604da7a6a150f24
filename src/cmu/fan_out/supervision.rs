//! Shows the operator each server's response to a change, and prompts for what to do about failures.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::change_wording::Change;
use crate::cmu::failure::failure_lines;
use crate::cmu::session::{logged_in_again, report_reconnection};
use crate::cmu::{OnRefusal, Tally};
use crate::console::{Console, Verbosity};
use client::cluster::{Choice, LoggedInUser, ReconnectOutcome, Server, ServerError, Supervisor};
use client::interrupt::Interrupt;
use protocol::{Operation, Refusal};

/// The [`Supervisor`] of a change in the console.
pub(in crate::cmu) struct ChangeSupervisor<'a, 'b> {
    pub(in crate::cmu) console: &'a RefCell<&'b mut dyn Console>,
    pub(in crate::cmu) tally: &'a mut Tally,
    pub(in crate::cmu) interrupt: &'a Interrupt,
    pub(in crate::cmu) change: &'a Change,
    pub(in crate::cmu) success: &'a dyn Fn(&Server) -> String,
    pub(in crate::cmu) is_pinned: bool,
    pub(in crate::cmu) prompt_state: &'a mut PromptState,
    pub(in crate::cmu) dry_run: DryRunResults,
}

/// The state of the failure prompt, which lasts for all rounds of one change.
pub(in crate::cmu) struct PromptState {
    pub(in crate::cmu) on_refusal: OnRefusal,
    pub(in crate::cmu) verbosity: Verbosity,
    /// Set once the operator has aborted or cannot answer. No more prompts are shown.
    pub(in crate::cmu) is_stopped: bool,
    pub(in crate::cmu) has_failed: bool,
    /// The servers for which the operator has answered Retry.
    pub(in crate::cmu) retried: BTreeSet<usize>,
    /// The line that logs in again.
    pub(in crate::cmu) login: String,
    pub(in crate::cmu) unanimous: UnanimousRejection,
}

/// The handling of a dry run that all servers reject for the same reason. Advice needs the cluster, which is busy while
/// the supervisor runs. So to show advice first, the supervisor ends the dry run and leaves the prompt to its caller.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::cmu) enum UnanimousRejection {
    /// The supervisor prompts, as for any other failure.
    Prompt,
    /// The supervisor stops without a prompt.
    Defer,
    /// The supervisor has stopped, and the prompt is due.
    Deferred,
}

/// The results of the dry run. If all servers reject it for the same reason, the operator is prompted only once.
#[derive(Default)]
pub(in crate::cmu) struct DryRunResults {
    /// Each server's failure and the lines that report it, or `None` if it accepted.
    results: BTreeMap<usize, Option<(ServerError, String)>>,
    /// The decisions already made for servers whose turn has not come yet.
    decided: BTreeMap<usize, Choice>,
}

impl DryRunResults {
    /// Returns whether another client's reservation has made the dry run fail on this server.
    fn is_reserved(&self, server: &Server) -> bool {
        matches!(self.results.get(&server.number()), Some(Some((ServerError::Refused(Refusal::Reserved), _))))
    }
}

impl<O: Operation> Supervisor<O> for ChangeSupervisor<'_, '_> {
    fn dry_run_completed(&mut self, server: &Server, response: Result<(), &ServerError>) {
        let result = match response {
            Ok(()) => {
                self.tally.accepted(server.number());
                None
            }
            Err(failure) => {
                self.record_failure(server, failure);
                Some((self.as_shown(failure), self.format_failure(server, failure)))
            }
        };
        self.dry_run.results.insert(server.number(), result);
    }

    fn done(&mut self, server: &Server, reply: O::Reply) {
        self.tally.done::<O>(server.number(), &reply);
        self.print(&(self.success)(server));
    }

    fn reconnected(&mut self, server: &Server, how: ReconnectOutcome) {
        report_reconnection(*self.console.borrow_mut(), server, how);
    }

    fn logged_in_again(&mut self, server: &Server, user: &LoggedInUser) {
        self.console.borrow_mut().hint(&logged_in_again(server, user));
    }

    fn failed(&mut self, server: &Server, failure: &ServerError) -> Choice {
        self.record_failure(server, failure);
        if self.was_done(failure) {
            self.print(&format!("This server has done this already.\n{}", (self.success)(server)));
            return Choice::LeaveOut;
        }

        let choice = match self.dry_run.decided.remove(&server.number()) {
            Some(choice) => choice,
            None => self.decide(server, failure),
        };
        if choice == Choice::Retry {
            self.prompt_state.retried.insert(server.number());
        }

        if choice == Choice::LeaveOut && self.is_excused(failure) {
            self.tally.excused(server.number(), &self.as_shown(failure));
        } else {
            self.prompt_state.has_failed |= choice != Choice::Retry;
        }
        choice
    }
}

impl ChangeSupervisor<'_, '_> {
    fn decide(&mut self, server: &Server, failure: &ServerError) -> Choice {
        self.print(&self.format_failure(server, failure));
        if !self.is_pinned && self.tally.can_skip(failure) {
            return Choice::LeaveOut;
        }

        let same_failures = self.same_failures(server, failure);
        for (_, lines) in &same_failures {
            self.print(lines);
        }

        if self.prompt_state.unanimous == UnanimousRejection::Defer && self.is_unanimous(failure) {
            self.prompt_state.unanimous = UnanimousRejection::Deferred;
            return Choice::Stop;
        }

        if let Some(advice) = self.futile_retry_advice(server, failure) {
            self.console.borrow_mut().hint(&advice);
        }
        // A server that another client has reserved is healthy, and leaving it out would make it differ from the rest.
        if self.prompt_state.on_refusal == OnRefusal::Ignore && self.dry_run.is_reserved(server) {
            self.prompt_state.on_refusal = OnRefusal::Abort;
        }
        let choice = self.prompt_operator();
        self.dry_run.decided.extend(same_failures.into_iter().map(|(number, _)| (number, choice)));
        choice
    }

    /// Returns advice if a retry has failed for a reason within this session, so that no further retry can succeed.
    fn futile_retry_advice(&self, server: &Server, failure: &ServerError) -> Option<String> {
        let ServerError::Refused(refusal) = failure else { return None };
        let (reason, next) = match refusal {
            _ if !self.prompt_state.retried.contains(&server.number()) => return None,
            Refusal::NotLoggedIn => ("The console cannot log in by itself", self.prompt_state.login.clone()),
            Refusal::NotAuthorized => ("This user is not authorized", format!("help {}", self.change.name)),
            Refusal::MxnAuthFailed => ("This session lacks the approvals", "help getToken".to_owned()),
            Refusal::DigestUnknown => {
                ("The signatures were for an earlier connection", self.change.repeat_line.clone())
            }
            _ => return None,
        };

        let letter = self.change.prompt.safe_letter();
        Some(format!("{reason}, so only aborting helps: {letter}, then {next}"))
    }

    /// If all servers failed for this reason, returns those still to be handled, each with the lines that report it.
    fn same_failures(&self, server: &Server, failure: &ServerError) -> Vec<(usize, String)> {
        if self.console.borrow().expects_the_original() || !self.is_shared(failure) {
            return Vec::new();
        }
        // Servers are handled in order, so the earlier ones are done.
        let later = self.dry_run.results.iter().filter(|(number, _)| **number > server.number());
        let failed = later.filter_map(|(number, result)| Some((*number, result.as_ref()?)));
        let handled = failed.filter(|(_, (other, _))| !self.tally.can_skip(other));
        handled.map(|(number, (_, lines))| (number, lines.clone())).collect()
    }

    /// Returns whether the dry run has failed for this reason on every server that is not skipped.
    fn is_shared(&self, failure: &ServerError) -> bool {
        let reason = self.as_shown(failure);
        let is_same = |(other, _): &(ServerError, String)| *other == reason || self.tally.can_skip(other);
        self.dry_run.results.values().all(|result| result.as_ref().is_some_and(is_same))
    }

    /// Returns whether all servers have responded to the dry run with this error.
    fn is_unanimous(&self, failure: &ServerError) -> bool {
        matches!(failure, ServerError::Refused(_)) && self.is_shared(failure)
    }

    /// Shows the prompt, unless it is answered already.
    pub(in crate::cmu) fn prompt_operator(&mut self) -> Choice {
        // An interrupt answers this prompt and all later ones. It does not skip the report, because servers that
        // received the commit may have made the change.
        if !self.prompt_state.is_stopped && !self.interrupt.is_raised() {
            let verbosity = self.prompt_state.verbosity;
            let prompt = self.change.prompt;
            let console = &mut **self.console.borrow_mut();
            verbosity.print_unless_quiet(console, "\n");

            let answer = match self.prompt_state.on_refusal {
                OnRefusal::Ask => prompt.ask(console, verbosity, self.tally).unwrap_or(Choice::Stop),
                OnRefusal::Abort => prompt.answer_with(Choice::Stop, console, verbosity, self.tally),
                OnRefusal::Ignore => prompt.answer_with(Choice::LeaveOut, console, verbosity, self.tally),
            };
            if answer != Choice::Stop {
                return answer;
            }
        }

        self.prompt_state.is_stopped = true;
        Choice::Stop
    }

    fn record_failure(&mut self, server: &Server, failure: &ServerError) {
        if matches!(failure, ServerError::Refused(refusal) if refusal.is_of_repetition()) {
            self.tally.note_repetition();
        }

        if self.was_done(failure) {
            self.tally.known(server.number(), Value::Null);
        } else {
            self.tally.failed(server.number(), &self.as_shown(failure));
        }
    }

    /// Returns whether this is a repair in server mode of a change that the server has already made.
    fn was_done(&self, failure: &ServerError) -> bool {
        self.is_pinned && self.change.is_done_by_same_command(failure)
    }

    /// Returns whether the server already has the change, and the operator has chosen in advance to ignore that.
    fn is_excused(&self, failure: &ServerError) -> bool {
        self.prompt_state.on_refusal == OnRefusal::Ignore && self.change.is_already_done(failure)
    }

    /// Maps the error for a repeated change to the one that AWS's CMU shows. Which command made the change matters only
    /// in a repair.
    fn as_shown(&self, failure: &ServerError) -> ServerError {
        match (failure, self.change.already_done) {
            (ServerError::Refused(refusal), Some(already)) if refusal.is_of_repetition() => {
                ServerError::Refused(already.by_other_command)
            }
            _ => failure.clone(),
        }
    }

    fn format_failure(&self, server: &Server, failure: &ServerError) -> String {
        // In server mode the prompt names the server.
        let location = (!self.is_pinned).then_some(server);
        failure_lines(self.change.name, self.change.context, location, &self.as_shown(failure))
    }

    fn print(&self, text: &str) {
        self.console.borrow_mut().print(text);
    }
}
