//! The operator's view of a change: each server's answer, and the decision about a failure.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::change_wording::Change;
use super::failure::failure_lines;
use super::session::reconnected_lines;
use super::{OnRefusal, Tally};
use crate::console::Console;
use client::cluster::{Choice, Failure, LoggedIn, Reconnected, Server, Supervisor};
use client::interrupt::Interrupt;
use protocol::{Operation, Refusal};

/// Reports each server's answer, and has failures decided.
pub(super) struct Supervision<'a, 'b> {
    pub(super) console: &'a RefCell<&'b mut dyn Console>,
    pub(super) tally: &'a mut Tally,
    pub(super) interrupt: &'a Interrupt,
    pub(super) change: &'a Change,
    pub(super) success: &'a dyn Fn(&Server) -> String,
    pub(super) is_pinned: bool,
    pub(super) asking: &'a mut Asking,
    pub(super) refusals: Refusals,
}

/// How the question after a failure is answered, and was so far.
pub(super) struct Asking {
    pub(super) on_refusal: OnRefusal,
    /// The operator has aborted, or cannot answer: no more questions are asked.
    pub(super) is_stopped: bool,
    pub(super) has_failed: bool,
    /// The servers for which the operator has answered Retry.
    pub(super) retried: BTreeSet<usize>,
    /// The line that logs in again.
    pub(super) login: String,
}

/// The answers to the rehearsal. If all servers refuse for one reason, one answer is enough.
#[derive(Default)]
pub(super) struct Refusals {
    /// By server: the reason and the lines that report it, or `None` if it agreed.
    heard: BTreeMap<usize, Option<(Failure, String)>>,
    /// Decisions for servers that have not been dealt with.
    decided: BTreeMap<usize, Choice>,
}

impl<O: Operation> Supervisor<O> for Supervision<'_, '_> {
    fn rehearsed(&mut self, server: &Server, answer: Result<(), &Failure>) {
        let heard = match answer {
            Ok(()) => {
                self.tally.willing(server.number());
                None
            }
            Err(failure) => {
                self.count(server, failure);
                Some((self.as_shown(failure), self.lines(server, failure)))
            }
        };
        self.refusals.heard.insert(server.number(), heard);
    }

    fn done(&mut self, server: &Server, reply: O::Reply) {
        self.tally.done::<O>(server.number(), &reply);
        self.print(&(self.success)(server));
    }

    fn reconnected(&mut self, server: &Server, how: Reconnected) {
        self.print(&reconnected_lines(server, how).unwrap_or_default());
    }

    fn logged_in_again(&mut self, server: &Server, user: &LoggedIn) {
        self.console.borrow_mut().hint(&format!("Logged in again as {user} on {server}"));
    }

    fn failed(&mut self, server: &Server, failure: &Failure) -> Choice {
        self.count(server, failure);
        if self.was_done(failure) {
            self.print(&format!("This server has done this already.\n{}", (self.success)(server)));
            return Choice::LeaveOut;
        }
        let choice = match self.refusals.decided.remove(&server.number()) {
            Some(choice) => choice,
            None => self.decide(server, failure),
        };
        if choice == Choice::Retry {
            self.asking.retried.insert(server.number());
        }
        if choice == Choice::LeaveOut && self.is_excused(failure) {
            self.tally.excused(server.number(), &self.as_shown(failure));
        } else {
            self.asking.has_failed |= choice != Choice::Retry;
        }
        choice
    }
}

impl Supervision<'_, '_> {
    fn decide(&mut self, server: &Server, failure: &Failure) -> Choice {
        self.print(&self.lines(server, failure));
        if !self.is_pinned && self.tally.goes_without(failure) {
            return Choice::LeaveOut;
        }
        let alike = self.alike(server, failure);
        for (_, lines) in &alike {
            self.print(lines);
        }
        if let Some(advice) = self.dead_end(server, failure) {
            self.console.borrow_mut().hint(&advice);
        }
        let choice = self.choose();
        self.refusals.decided.extend(alike.into_iter().map(|(number, _)| (number, choice)));
        choice
    }

    /// Returns the way out if a retry has failed for a reason that lies in this session, so that no other retry can succeed.
    fn dead_end(&self, server: &Server, failure: &Failure) -> Option<String> {
        let Failure::Refused(refusal) = failure else { return None };
        let (reason, next) = match refusal {
            _ if !self.asking.retried.contains(&server.number()) => return None,
            Refusal::NotLoggedIn => ("The console cannot log in by itself", self.asking.login.clone()),
            Refusal::NotAuthorized => ("This user may not do it", format!("help {}", self.change.name)),
            Refusal::MxnAuthFailed => ("This session lacks the approvals", "help getToken".to_owned()),
            Refusal::DigestUnknown => {
                ("The signatures were for an earlier connection", self.change.again.clone())
            }
            _ => return None,
        };
        let letter = self.change.question.safe_letter();
        Some(format!("{reason}, so only aborting helps: {letter}, then {next}"))
    }

    /// The other servers, if all refuse for this reason and have not been dealt with, and the lines that report it.
    fn alike(&self, server: &Server, failure: &Failure) -> Vec<(usize, String)> {
        if self.console.borrow().expects_the_original() {
            return Vec::new();
        }
        let reason = self.as_shown(failure);
        let mut alike = Vec::new();
        for (number, heard) in &self.refusals.heard {
            match heard {
                Some((other, _)) if self.tally.goes_without(other) => {}
                Some((other, lines)) if *other == reason => alike.push((*number, lines.clone())),
                Some(_) | None => return Vec::new(),
            }
        }
        // Those before this one have been dealt with.
        alike.retain(|(number, _)| *number > server.number());
        alike
    }

    fn choose(&mut self) -> Choice {
        // An interrupt answers this question and all that would follow, but does not skip the report: servers that
        // were asked to perform may have made the change.
        if !self.asking.is_stopped && !self.interrupt.is_raised() {
            self.print("\n");
            let (question, console) = (self.change.question, &mut **self.console.borrow_mut());
            let answer = match self.asking.on_refusal {
                OnRefusal::Ask => question.ask(console, self.tally).unwrap_or(Choice::Stop),
                OnRefusal::Abort => question.settle(Choice::Stop, console, self.tally),
                OnRefusal::Ignore => question.settle(Choice::LeaveOut, console, self.tally),
            };
            if answer != Choice::Stop {
                return answer;
            }
        }
        self.asking.is_stopped = true;
        Choice::Stop
    }

    fn count(&mut self, server: &Server, failure: &Failure) {
        if self.was_done(failure) {
            self.tally.known(server.number(), Value::Null);
        } else {
            self.tally.failed(server.number(), &self.as_shown(failure));
        }
    }

    /// Whether this is a repair of what was done.
    fn was_done(&self, failure: &Failure) -> bool {
        self.is_pinned
            && matches!((failure, self.change.already_done), (Failure::Refused(refusal), Some(already)) if *refusal == already.by_this)
    }

    /// Whether the server has the change, and whoever asked for it said beforehand that this is fine.
    fn is_excused(&self, failure: &Failure) -> bool {
        self.asking.on_refusal == OnRefusal::Ignore
            && matches!((failure, self.change.already_done), (Failure::Refused(refusal), Some(already)) if already.is(*refusal))
    }

    /// Unless this is a repair, who made the change makes no difference.
    fn as_shown(&self, failure: &Failure) -> Failure {
        match (failure, self.change.already_done) {
            (Failure::Refused(refusal), Some(already)) if refusal.is_of_repetition() => {
                Failure::Refused(already.by_another)
            }
            _ => failure.clone(),
        }
    }

    fn lines(&self, server: &Server, failure: &Failure) -> String {
        // In server mode the prompt names the server.
        let place = (!self.is_pinned).then_some(server);
        failure_lines(self.change.name, self.change.context, place, &self.as_shown(failure))
    }

    fn print(&self, text: &str) {
        self.console.borrow_mut().print(text);
    }
}
