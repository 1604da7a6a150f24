//! Remembers what has gone wrong in a run, and says what the [rule](super::stop) then allows.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use super::stop::{Hazard, OnError, Policy, prevents};
use super::{Directive, Impact};
use crate::tools::outcome::{CommandResult, ErrorKind};
use crate::tools::{Bearing, Restriction, Restrictions, Step};
use crate::ui::{InputStatus, Place};

/// Why `check` and `record` refuse a change on a lasting cluster, and the ways on.
pub(crate) const ONLY_READS: &str = "check and record only read a lasting cluster. To run the file on a copy, pass --rehearse. \
    If the cluster has nothing to lose, pass --disposable. If the change is meant, put its commands in a script, and run \
    `cloudhsm_mgmt_util CONFIG -f SCRIPT`. In such a script, a line like `#! tool key_mgmt_util` selects another tool";

const OPEN_COMMAND: &str =
    "not run, because the command above has not succeeded yet; --on-error continue overrides that";

/// The hazards of all sessions of one run. All clones of this value share them.
#[derive(Clone, Default)]
pub(crate) struct Guard(Arc<Mutex<State>>);

#[derive(Default)]
struct State {
    policy: Policy,
    /// The first hazard of each kind that is not settled.
    incidents: Vec<Incident>,
    /// The servers that have accepted the last login. The intended user is logged in there, even if the login has failed.
    logged_in_on: Vec<usize>,
    /// Whether the latest directive has arrived at a command's prompt, and so before that command's result.
    has_open_command: bool,
}

struct Incident {
    hazard: Hazard,
    /// The policy under which the hazard has arisen. A later `--on-error continue` does not excuse it.
    policy: Policy,
    /// The reason that a refusal gives.
    reason: String,
}

impl Guard {
    /// Returns a guard for one file, or for a program's scripts.
    pub(crate) fn new(policy: Policy) -> Self {
        Self(Arc::new(Mutex::new(State { policy, ..State::default() })))
    }

    /// Sets the `--on-error` of the command line and of the file.
    pub(super) fn set_on_error(&self, given: Option<OnError>, stated: Option<OnError>) {
        let mut state = self.state();
        state.policy = Policy { given, stated, ..state.policy };
    }

    /// A new session goes to all servers, as its author must intend. But a failed selection has not been settled.
    pub(super) fn begin_session(&self) {
        let mut state = self.state();
        if let Some(at) = state.incidents.iter().position(|it| it.hazard == Hazard::Selection) {
            let failure = Incident { hazard: Hazard::Failure, ..state.incidents.remove(at) };
            if !state.has(Hazard::Failure) {
                state.incidents.push(failure);
            }
        }
    }

    pub(crate) fn policy(&self) -> Policy {
        self.state().policy
    }

    /// Notes the result of a command. `place` returns the line's place, or else the text of the typed line.
    pub(super) fn note_result(&self, result: &CommandResult, place: impl Fn() -> Result<Place, String>) {
        let has_failed = result.outcome.is_failure();
        let (hazard, is_settled) = match result.bearing {
            Bearing::Deletions if has_failed => (Hazard::Failure, false),
            Bearing::Changes if has_failed => (Hazard::Misunderstanding, false),
            Bearing::Deletions | Bearing::Changes | Bearing::Nothing => return,
            Bearing::Login => (Hazard::Login, !has_failed),
            Bearing::Selection => (Hazard::Selection, !has_failed),
            Bearing::AllServers => (Hazard::Selection, true),
        };
        let mut state = self.state();
        if hazard == Hazard::Login {
            state.logged_in_on.clone_from(&result.logged_in_on);
        }
        if is_settled {
            return state.incidents.retain(|incident| incident.hazard != hazard);
        }
        let was_withheld = result.error.as_ref().is_some_and(|error| error.kind == ErrorKind::Withheld);
        state.add(hazard, if was_withheld { "was not run" } else { hazard.describe() }, place);
    }

    /// Notes a hazard that has no place in a file, such as a line that was typed.
    pub(super) fn note_typed(&self, hazard: Hazard, line: String) {
        self.state().add(hazard, hazard.describe(), || Err(line));
    }

    /// Notes that a typed line has demanded a rehearsal in vain. An expect script would not notice the warning, so
    /// nothing excuses this hazard.
    pub(super) fn note_unmet_demand(&self) {
        let mut state = self.state();
        let reason =
            "not run, because a rehearsal was demanded; start the program again, with or without --rehearse";
        let incident = Incident { hazard: Hazard::Demand, policy: state.policy, reason: reason.to_owned() };
        state.incidents.insert(0, incident);
    }

    /// Notes how the next line was read. Whoever has entered an attended line has seen all hazards above it.
    pub(super) fn note_input(&self, status: &InputStatus) {
        if status.is_attended {
            self.state().incidents.retain(|it| it.hazard == Hazard::Demand);
        } else if let Some(place) = &status.left_out {
            self.state().add(Hazard::LeftOut, Hazard::LeftOut.describe(), || Ok(place.clone()));
        }
    }

    /// Notes that a directive was held back. A deletion below it may rely on what it would have done.
    pub(super) fn note_withheld(&self, place: &Place) {
        self.state().add(Hazard::Failure, "was not run", || Ok(place.clone()));
    }

    pub(super) fn note_open_command(&self, is_open: bool) {
        self.state().has_open_command = is_open;
    }

    /// Returns what the next line may not do.
    pub(super) fn restrictions(&self) -> Restrictions {
        let state = self.state();
        let restriction = |incident: &Incident| {
            let step =
                [Step::Change, Step::Delete].into_iter().find(|step| state.prevents(incident, *step))?;
            let except_on =
                if incident.hazard == Hazard::Login { state.logged_in_on.clone() } else { Vec::new() };
            Some(Restriction { step, except_on, reason: incident.reason.clone() })
        };
        let only_reads = state.policy.only_reads.then(|| Restriction {
            step: Step::Change,
            except_on: Vec::new(),
            reason: format!("not run, because {ONLY_READS}"),
        });
        Restrictions(only_reads.into_iter().chain(state.incidents.iter().filter_map(restriction)).collect())
    }

    /// Returns the reason why a directive may not run, if there is one.
    pub(super) fn restriction_on(&self, directive: &Directive<'_>) -> Option<String> {
        let step = match directive.impact {
            Impact::Deletes => Step::Delete,
            Impact::Changes => Step::Change,
            Impact::None | Impact::BeginsSession | Impact::Breaks => return None,
        };
        // A directive has a login and servers of its own. So only a deletion can rely on those of the session.
        let concerns =
            |it: &&Incident| step == Step::Delete || !matches!(it.hazard, Hazard::Login | Hazard::Selection);
        let state = self.state();
        if let Some(incident) = state.incidents.iter().filter(concerns).find(|it| state.prevents(it, step)) {
            return Some(incident.reason.clone());
        }
        // The command may yet fail. If its prompt is `Retry/Ignore/Abort?`, it has failed already.
        (state.has_open_command && prevents(state.policy, Hazard::Failure, step))
            .then(|| OPEN_COMMAND.to_owned())
    }

    /// Returns whether not even a read may run any more. Only a failed login has that effect.
    pub(crate) fn has_ended_run(&self) -> bool {
        let state = self.state();
        state.incidents.iter().any(|it| state.prevents(it, Step::Read))
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    /// Adds an incident, unless the policy tolerates the hazard, or there is one of its kind. `what` says what has
    /// happened to the line. `place` returns the line's place, or else the text of the typed line.
    fn add(&mut self, hazard: Hazard, what: &str, place: impl FnOnce() -> Result<Place, String>) {
        if !prevents(self.policy, hazard, Step::Delete) || self.has(hazard) {
            return;
        }
        let reason = match place() {
            Ok(place) => {
                let place = place.shown().unwrap_or_else(|| format!("line {}", place.line));
                format!("not run, because {place} {what}; --on-error continue overrides that")
            }
            // An expect script may react to the word "error" in the option's name.
            Err(typed) => {
                format!(
                    "not run, because `{typed}` {what} while this line was waiting; enter it again to run it"
                )
            }
        };
        self.incidents.push(Incident { hazard, policy: self.policy, reason });
    }

    fn has(&self, hazard: Hazard) -> bool {
        self.incidents.iter().any(|it| it.hazard == hazard)
    }

    fn prevents(&self, incident: &Incident, step: Step) -> bool {
        prevents(incident.policy, incident.hazard, step) || prevents(self.policy, incident.hazard, step)
    }
}

impl Hazard {
    /// Returns what a refusal says about the line.
    fn describe(self) -> &'static str {
        match self {
            Self::Failure | Self::Demand => "has failed",
            Self::Login => "has failed to log in",
            Self::Selection => "has failed to choose the servers",
            Self::LeftOut => "was not run",
            Self::Misunderstanding => "was not understood",
        }
    }
}
