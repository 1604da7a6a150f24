//! Shows the operator each server's response to a change, and prompts for what to do about failures.
//!
//! A change has two rounds: a dry run on all servers, and then the commit. During each round, the client reports the
//! responses to a [`ChangeSupervisor`], which asks a question such as `Retry/Ignore/Abort?` about a server that fails.
//! In this file, that question is "the prompt". Its answers are `Choice::Retry`, `Choice::LeaveOut` for Ignore, and
//! `Choice::Stop` for Abort.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::change_wording::Change;
use crate::tools::cmu::failure::failure_lines;
use crate::tools::cmu::session::{logged_in_again, report_reconnection};
use crate::tools::cmu::{Caution, OnRefusal, Tally};
use crate::ui::{Console, Verbosity};
use client::cluster::{Choice, LoggedInUser, ReconnectOutcome, Server, ServerError, Supervisor};
use client::interrupt::Interrupt;
use protocol::{Operation, Refusal};

/// The [`Supervisor`] of a change in the console.
pub(in crate::tools::cmu) struct ChangeSupervisor<'a, 'b> {
    pub(in crate::tools::cmu) console: &'a RefCell<&'b mut dyn Console>,
    /// The command's result on each server, from which the exit code and the JSON output follow.
    pub(in crate::tools::cmu) tally: &'a mut Tally,
    pub(in crate::tools::cmu) interrupt: &'a Interrupt,
    pub(in crate::tools::cmu) change: &'a Change,
    /// Formats the line that reports the change's success on a server.
    pub(in crate::tools::cmu) format_success: &'a dyn Fn(&Server) -> String,
    /// Whether the console is in server mode, in which commands go to one selected server.
    pub(in crate::tools::cmu) is_server_mode: bool,
    pub(in crate::tools::cmu) prompt_state: &'a mut PromptState,
    pub(in crate::tools::cmu) dry_run: DryRunResults,
}

/// The state of the failure prompt, which lasts for all rounds of one change.
pub(in crate::tools::cmu) struct PromptState {
    /// Whether the operator answers the prompt, or `--on-refusal` has given the answer in advance.
    pub(in crate::tools::cmu) on_refusal: OnRefusal,
    /// Whether `--on-refusal ignore` was given, even if a transcript answers the prompt.
    pub(in crate::tools::cmu) has_ignore_option: bool,
    /// Whether `--yes` has answered the confirmation before the change.
    pub(in crate::tools::cmu) caution: Caution,
    pub(in crate::tools::cmu) verbosity: Verbosity,
    /// Set once the operator has aborted or cannot answer. No more prompts are shown.
    pub(in crate::tools::cmu) is_stopped: bool,
    /// Set once a server has failed and is not retried, which makes the command fail. A server does not count if it
    /// already has the change, and `is_repeated_repair` or `is_excused` accepts that as success.
    pub(in crate::tools::cmu) has_failed: bool,
    /// The servers for which the operator has answered Retry.
    pub(in crate::tools::cmu) retried: BTreeSet<usize>,
    /// The command line to suggest if a server has lost its login.
    pub(in crate::tools::cmu) login_suggestion: String,
    pub(in crate::tools::cmu) unanimous_rejection: UnanimousRejection,
}

/// Who prompts the operator if all servers reject the dry run for the same reason.
///
/// A person should see advice before that prompt. Finding the advice takes requests to the cluster, but the cluster is
/// borrowed while the supervisor runs. So the supervisor can end the dry run, and leave the prompt to its caller.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::tools::cmu) enum UnanimousRejection {
    /// The supervisor prompts, as for any other failure.
    Prompt,
    /// The supervisor is to end the dry run without a prompt, and to set `Deferred`.
    Defer,
    /// The supervisor has ended the dry run, and its caller has to show the prompt.
    Deferred,
}

/// The results of the dry run. If all servers reject it for the same reason, the operator is prompted only once.
#[derive(Default)]
pub(in crate::tools::cmu) struct DryRunResults {
    /// The result on each server, by the server's number.
    results: BTreeMap<usize, Result<(), DryRunFailure>>,
    /// If one prompt has covered several servers, its answer for each server that the client has yet to ask about.
    pending_answers: BTreeMap<usize, Choice>,
}

/// The failure of the dry run on one server.
struct DryRunFailure {
    error: ServerError,
    /// The lines that report the error to the operator.
    lines: String,
}

impl DryRunResults {
    /// Returns whether the dry run has failed on this server because another client is changing the same object.
    fn is_reserved(&self, server: &Server) -> bool {
        let Some(Err(failure)) = self.results.get(&server.number()) else { return false };
        failure.error == ServerError::Refused(Refusal::Reserved)
    }
}

impl<O: Operation> Supervisor<O> for ChangeSupervisor<'_, '_> {
    fn dry_run_completed(&mut self, server: &Server, response: Result<(), &ServerError>) {
        let result = match response {
            Ok(()) => {
                self.tally.accepted(server.number());
                Ok(())
            }
            Err(failure) => {
                self.record_failure(server, failure);
                Err(DryRunFailure {
                    error: self.as_shown(failure),
                    lines: self.format_failure(server, failure),
                })
            }
        };
        self.dry_run.results.insert(server.number(), result);
    }

    fn servers_to_retry_first(&mut self, server: &Server, failure: &ServerError) -> Vec<usize> {
        // One Retry may have covered all servers. If `server` has failed again in the same way, the next prompt would
        // again report all of them. So the later servers must have their retry before that prompt.
        let is_prompt_due = !self.dry_run.pending_answers.contains_key(&server.number());
        if !is_prompt_due || !self.is_failure_of_all(failure) {
            return Vec::new();
        }

        let retries = self.dry_run.pending_answers.extract_if(.., |_, choice| *choice == Choice::Retry);
        let numbers: Vec<usize> = retries.map(|(number, _)| number).collect();
        self.prompt_state.retried.extend(&numbers);
        numbers
    }

    fn vetoed(&mut self, server: &Server, failure: &ServerError) {
        // No answer could make the change safe, so there is no prompt.
        self.record_failure(server, failure);
        self.print(&self.format_failure(server, failure));
        self.prompt_state.has_failed = true;
    }

    fn done(&mut self, server: &Server, reply: O::Reply) {
        self.tally.done::<O>(server.number(), &reply);
        self.print(&(self.format_success)(server));
    }

    fn reconnected(&mut self, server: &Server, outcome: ReconnectOutcome) {
        report_reconnection(*self.console.borrow_mut(), self.tally, server, outcome);
    }

    fn logged_in_again(&mut self, server: &Server, user: &LoggedInUser) {
        self.console.borrow_mut().hint(&logged_in_again(server, user));
    }

    fn failed(&mut self, server: &Server, failure: &ServerError) -> Choice {
        self.record_failure(server, failure);
        if self.is_repeated_repair(failure) {
            self.print(&format!("This server has done this already.\n{}", (self.format_success)(server)));
            return Choice::LeaveOut;
        }

        let choice = match self.dry_run.pending_answers.remove(&server.number()) {
            Some(choice) => choice,
            None => self.decide(server, failure),
        };
        if choice == Choice::Retry {
            self.prompt_state.retried.insert(server.number());
        }

        if choice == Choice::LeaveOut && self.is_excused(failure) {
            self.tally.excused(server.number(), &self.as_shown(failure));
        } else if choice != Choice::Retry {
            self.prompt_state.has_failed = true;
        }
        choice
    }
}

impl ChangeSupervisor<'_, '_> {
    /// Prints a server's failure, and returns what to do about it. Usually that is the operator's answer to the prompt.
    fn decide(&mut self, server: &Server, failure: &ServerError) -> Choice {
        self.print(&self.format_failure(server, failure));
        // In global mode, `--allow-unreachable` skips a server that cannot be reached, without a prompt.
        if !self.is_server_mode && self.tally.can_skip(failure) {
            return Choice::LeaveOut;
        }

        let later_failures = self.later_failures_for_same_prompt(server, failure);
        for (_, lines) in &later_failures {
            self.print(lines);
        }

        if self.prompt_state.unanimous_rejection == UnanimousRejection::Defer && self.is_unanimous(failure) {
            self.prompt_state.unanimous_rejection = UnanimousRejection::Deferred;
            return Choice::Stop;
        }

        if let Some(advice) = self.futile_retry_advice(server, failure) {
            self.console.borrow_mut().hint(&advice);
        }
        // A server rejects the dry run while another client is changing the same object, but that server is healthy.
        // Leaving it out would make it differ from the rest, so the change is aborted despite `--on-refusal ignore`.
        if self.prompt_state.has_ignore_option && self.dry_run.is_reserved(server) {
            self.prompt_state.on_refusal = OnRefusal::Abort;
        }
        let choice = self.prompt_operator();
        self.dry_run.pending_answers.extend(later_failures.into_iter().map(|(number, _)| (number, choice)));
        choice
    }

    /// Returns advice if a retry has failed for a reason that only another command in this session can remove, such as
    /// a missing login. No command can be entered at the prompt, so further retries would fail too.
    fn futile_retry_advice(&self, server: &Server, failure: &ServerError) -> Option<String> {
        let ServerError::Refused(refusal) = failure else { return None };
        if !self.prompt_state.retried.contains(&server.number()) {
            return None;
        }
        let (reason, next_command) = match refusal {
            Refusal::NotLoggedIn => {
                ("The console cannot log in by itself", self.prompt_state.login_suggestion.clone())
            }
            Refusal::NotAuthorized => ("This user is not authorized", format!("help {}", self.change.name)),
            Refusal::MxnAuthFailed => ("This session lacks the approvals", "help getToken".to_owned()),
            // A second factor signs a digest that the server has issued to one connection.
            Refusal::DigestUnknown => {
                ("The signatures were for an earlier connection", self.change.repeat_line.clone())
            }
            _ => return None,
        };

        let abort_letter = self.change.prompt.safe_letter();
        Some(format!("{reason}, so only aborting helps: {abort_letter}, then {next_command}"))
    }

    /// If the dry run has failed for the same reason on all servers, one prompt covers them all. In that case, this
    /// returns the numbers of the servers after `server`, each with the lines that report its failure.
    fn later_failures_for_same_prompt(&self, server: &Server, failure: &ServerError) -> Vec<(usize, String)> {
        // The input may come from a program that was written for the original, AWS's own `cloudhsm_mgmt_util`. Such a
        // program waits for a separate prompt about each server.
        if self.console.borrow().expects_every_prompt() || !self.is_failure_of_all(failure) {
            return Vec::new();
        }
        // Servers are handled in order, so the earlier ones are done.
        let later = self.dry_run.results.iter().filter(|(number, _)| **number > server.number());
        let failed = later.filter_map(|(number, result)| Some((*number, result.as_ref().err()?)));
        let not_skipped = failed.filter(|(_, other)| !self.tally.can_skip(&other.error));
        not_skipped.map(|(number, other)| (number, other.lines.clone())).collect()
    }

    /// Returns whether the dry run has failed for this reason on every server, apart from unreachable servers that
    /// `--allow-unreachable` skips.
    fn is_failure_of_all(&self, failure: &ServerError) -> bool {
        let reason = self.as_shown(failure);
        let is_same_or_skipped =
            |other: &DryRunFailure| other.error == reason || self.tally.can_skip(&other.error);
        self.dry_run.results.values().all(|result| result.as_ref().is_err_and(is_same_or_skipped))
    }

    /// Like [`is_failure_of_all`](Self::is_failure_of_all), but only for an error that the HSMs have sent, as opposed
    /// to an outage.
    fn is_unanimous(&self, failure: &ServerError) -> bool {
        matches!(failure, ServerError::Refused(_)) && self.is_failure_of_all(failure)
    }

    /// Shows the prompt and returns its answer. After an abort or Ctrl-C, returns `Stop` without a prompt.
    pub(in crate::tools::cmu) fn prompt_operator(&mut self) -> Choice {
        // After Ctrl-C, only the prompts are skipped. The servers' results are still printed, because servers that
        // received the commit may have made the change.
        if !self.prompt_state.is_stopped && !self.interrupt.is_raised() {
            let verbosity = self.prompt_state.verbosity;
            let prompt = self.change.prompt;
            let console = &mut **self.console.borrow_mut();
            verbosity.print_unless_quiet(console, "\n");

            let answer = match self.prompt_state.on_refusal {
                OnRefusal::Ask => prompt
                    .ask(self.prompt_state.caution, console, verbosity, self.tally)
                    .unwrap_or(Choice::Stop),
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
        // A refusal is "of repetition" if an earlier attempt of the same command has made the change.
        if matches!(failure, ServerError::Refused(refusal) if refusal.is_of_repetition()) {
            self.tally.note_repetition();
        }

        if self.is_repeated_repair(failure) {
            // Record the server as successful. It has sent no reply, so its data in the JSON output is null.
            self.tally.record_data(server.number(), Value::Null);
        } else {
            self.tally.attempt_failed(server.number(), &self.as_shown(failure));
        }
    }

    /// Returns whether the server reports, in server mode, that an identical command has made the change already. An
    /// operator repeats a command there to repair a change whose outcome was unknown, so this counts as success.
    fn is_repeated_repair(&self, failure: &ServerError) -> bool {
        self.is_server_mode && self.change.is_done_by_same_command(failure)
    }

    /// Returns whether the server already has the change, and `--on-refusal ignore` makes that count as success.
    fn is_excused(&self, failure: &ServerError) -> bool {
        self.prompt_state.has_ignore_option && self.change.is_already_done(failure)
    }

    /// Returns the error to show to the operator. An HSM has special errors for a change that an identical command has
    /// made already, but AWS's tool has only the general ones. So `CreatedAlready`, for example, becomes `UserExists`.
    fn as_shown(&self, failure: &ServerError) -> ServerError {
        match (failure, self.change.already_done) {
            (ServerError::Refused(refusal), Some(already)) if refusal.is_of_repetition() => {
                ServerError::Refused(already.by_other_command)
            }
            _ => failure.clone(),
        }
    }

    fn format_failure(&self, server: &Server, failure: &ServerError) -> String {
        // In server mode, the command prompt, such as `server0>`, already names the server.
        let server_to_name = (!self.is_server_mode).then_some(server);
        failure_lines(self.change.name, self.change.context, server_to_name, &self.as_shown(failure))
    }

    fn print(&self, text: &str) {
        self.console.borrow_mut().print(text);
    }
}
