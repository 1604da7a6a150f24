//! Remembers what has gone wrong in a run, and says what the [rule](super::stop) then allows.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use super::stop::{Decision, Hazard, OnError, Policy, decide};
use super::{Directive, Impact};
use crate::tools::outcome::{CommandResult, ErrorKind};
use crate::tools::{Bearing, Restriction, Restrictions, Step};
use crate::ui::{InputStatus, Place};
use protocol::key::KeyHandle;

/// The hazards of all sessions and files of one run. All clones of this value share them.
#[derive(Clone, Default)]
pub(crate) struct Guard(Arc<Mutex<State>>);

#[derive(Default)]
struct State {
    policy: Policy,
    /// The name of the file that `check` or `record` is playing.
    file: String,
    /// The first hazard of each kind that is not settled.
    incidents: Vec<Incident>,
    /// The servers that have accepted the last login. The intended user is logged in there, even if the login has failed.
    logged_in_on: Vec<usize>,
    /// The handles that the later files of the run name.
    later_handles: Vec<KeyHandle>,
}

struct Incident {
    hazard: Hazard,
    /// The policy under which the hazard has arisen. A later `--on-error continue` does not excuse it.
    policy: Policy,
    /// The line's number. `None` if the line was typed, or is in an earlier file.
    line: Option<usize>,
    /// The reason that a refusal gives.
    reason: String,
}

impl Guard {
    /// Returns a guard for one file, or for a program's scripts.
    pub(crate) fn new(policy: Policy) -> Self {
        Self(Arc::new(Mutex::new(State { policy, ..State::default() })))
    }

    /// Begins another file of the run. Whatever would have held back a deletion in the last file still does.
    pub(crate) fn begin_file(&self, name: &str, policy: Policy) {
        let mut state = self.state();
        state.policy = policy;
        name.clone_into(&mut state.file);
        state.incidents.truncate(1);
        for incident in &mut state.incidents {
            (incident.hazard, incident.line) = (Hazard::EarlierFile, None);
        }
    }

    /// Call this before a file runs, with the handles that the files after it name.
    pub(crate) fn set_later_handles(&self, handles: Vec<KeyHandle>) {
        self.state().later_handles = handles;
    }

    pub(crate) fn is_named_by_later_file(&self, handle: KeyHandle) -> bool {
        self.state().later_handles.contains(&handle)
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

    /// Returns what happens to a step if this hazard stands above it.
    pub(crate) fn foresee(&self, hazard: Hazard, step: Step) -> Decision {
        decide(self.policy(), hazard, step)
    }

    /// Notes the result of a command. `place` returns the line's place, or else the text of the typed line.
    pub(super) fn note_result(&self, result: &CommandResult, place: impl Fn() -> Result<Place, String>) {
        let has_failed = result.outcome.is_failure();
        let (hazards, is_settled): (&[Hazard], _) = match result.bearing {
            Bearing::Deletions if has_failed => (&[Hazard::Failure], false),
            Bearing::Deletions | Bearing::Nothing => return,
            Bearing::Login => (&[Hazard::Login], !has_failed),
            Bearing::Selection => (&[Hazard::Selection], !has_failed),
            Bearing::PerhapsLogin => (&[Hazard::Login, Hazard::Failure], false),
            Bearing::PerhapsSelection => (&[Hazard::Selection, Hazard::Failure], false),
            Bearing::AllServers => (&[Hazard::Selection], true),
        };
        let mut state = self.state();
        if hazards.contains(&Hazard::Login) {
            state.logged_in_on.clone_from(&result.logged_in_on);
        }
        if is_settled {
            return state.incidents.retain(|incident| !hazards.contains(&incident.hazard));
        }
        let was_withheld = result.error.as_ref().is_some_and(|error| error.kind == ErrorKind::Withheld);
        for &hazard in hazards {
            let what = if was_withheld { "was not run" } else { hazard.describe() };
            state.add(hazard, what, &place);
        }
    }

    fn note(&self, hazard: Hazard, place: Place) {
        self.state().add(hazard, hazard.describe(), || Ok(place));
    }

    /// Notes a hazard in a line that was typed.
    pub(super) fn note_typed(&self, hazard: Hazard, line: String) {
        self.state().add(hazard, hazard.describe(), || Err(line));
    }

    /// Notes that a typed line has demanded a rehearsal in vain. An expect script would not notice the warning, so
    /// nothing excuses this hazard.
    pub(super) fn note_unmet_demand(&self) {
        let mut state = self.state();
        let reason =
            "not run, because a rehearsal was demanded; start the program again, with or without --rehearse";
        let incident =
            Incident { hazard: Hazard::Demand, policy: state.policy, line: None, reason: reason.to_owned() };
        state.incidents.insert(0, incident);
    }

    /// Notes a hazard in the file that is being played.
    pub(crate) fn note_line(&self, hazard: Hazard, line: usize) {
        self.note(hazard, Place { source: None, line });
    }

    /// Forgets the failure in this line, because the transcript shows it.
    pub(crate) fn excuse(&self, line: usize) {
        let is_failure = |hazard| matches!(hazard, Hazard::Failure | Hazard::Login | Hazard::Selection);
        self.state().incidents.retain(|it| it.line != Some(line) || !is_failure(it.hazard));
    }

    /// Notes how the next line was read. Whoever has entered an attended line has seen all hazards above it.
    pub(super) fn note_input(&self, status: &InputStatus) {
        if status.is_attended {
            self.state().incidents.retain(|it| it.hazard == Hazard::Demand);
        } else if let Some(place) = &status.left_out {
            self.note(Hazard::LeftOut, place.clone());
        }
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
        Restrictions(state.incidents.iter().filter_map(restriction).collect())
    }

    /// Returns the reason why a directive may not run, if there is one. A directive has a login and servers of its own,
    /// so only a deletion is restricted.
    pub(crate) fn restriction_on(&self, directive: &Directive<'_>) -> Option<String> {
        let step = if directive.impact == Impact::Deletes { Step::Delete } else { Step::Read };
        self.restrictions().permit(step).err().map(str::to_owned)
    }

    /// Returns the first line of the current file that has stopped the run, if one has.
    pub(crate) fn stopping_line(&self) -> Option<usize> {
        let state = self.state();
        state.incidents.iter().filter(|it| state.prevents(it, Step::Read)).filter_map(|it| it.line).min()
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    /// Adds an incident, unless the policy tolerates the hazard, or there is one of its kind. `what` says what has
    /// happened to the line. `place` returns the line's place, or else the text of the typed line.
    fn add(&mut self, hazard: Hazard, what: &str, place: impl FnOnce() -> Result<Place, String>) {
        if decide(self.policy, hazard, Step::Delete) == Decision::Run || self.has(hazard) {
            return;
        }
        let (line, reason) = match place() {
            Ok(Place { source, line }) => {
                let source = source.as_deref().unwrap_or(&self.file);
                (
                    Some(line),
                    format!("not run, because {source}:{line} {what}; --on-error continue overrides that"),
                )
            }
            // An expect script may react to the word "error" in the option's name.
            Err(typed) => (
                None,
                format!(
                    "not run, because `{typed}` {what} while this line was waiting; enter it again to run it"
                ),
            ),
        };
        self.incidents.push(Incident { hazard, policy: self.policy, line, reason });
    }

    fn has(&self, hazard: Hazard) -> bool {
        self.incidents.iter().any(|it| it.hazard == hazard)
    }

    fn prevents(&self, incident: &Incident, step: Step) -> bool {
        [incident.policy, self.policy]
            .iter()
            .any(|policy| decide(*policy, incident.hazard, step) != Decision::Run)
    }
}

impl Hazard {
    /// Returns what a refusal says about the line.
    fn describe(self) -> &'static str {
        match self {
            Self::LastCommand | Self::Failure | Self::EarlierFile | Self::Demand => "has failed",
            Self::Login => "has failed to log in",
            Self::Selection => "has failed to choose the servers",
            Self::LeftOut => "was not run",
            Self::OtherHandle => "shows another key handle",
            Self::NewOutput | Self::Difference | Self::Regression => "differs",
            Self::Warning => "has a warning",
        }
    }
}
