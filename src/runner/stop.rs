//! The one rule that decides whether a step may run, for every source of commands.
//!
//! [`prevents`] is a pure function. The [`Guard`](super::Guard) remembers what has happened in a run, and asks it.

use clap::ValueEnum;

use crate::hsms::Lifetime;
use crate::tools::Step;

/// Whether a failed command ends the session.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
#[expect(missing_docs, reason = "clap would show it in --help")]
pub enum OnError {
    Stop,
    Continue,
}

/// The circumstances of a run.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Policy {
    pub(crate) lifetime: Lifetime,
    /// The `--on-error` of the command line. It is `stop` by default for `-c`, `-f` and a set-up.
    pub(crate) given: Option<OnError>,
    /// The `--on-error` of the file's `#! options`.
    pub(crate) stated: Option<OnError>,
    /// Whether the lines may only read, as those of `check` and `record` may on a lasting cluster. No option lifts that.
    pub(crate) only_reads: bool,
}

/// Something that has gone wrong above a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Hazard {
    /// A failure that nobody has seen, and on which a deletion may depend.
    Failure,
    /// Such a failure of a login, after which the earlier user is still logged in.
    Login,
    /// Such a failure of `server` or `exit`, after which commands go to the wrong servers.
    Selection,
    /// An unknown command, or a `quit` that has failed. Its author may have meant anything, even that the script ends.
    Misunderstanding,
    /// A `quit` has left out a line.
    LeftOut,
    /// A line at a terminal has demanded a rehearsal, and the run is real. In a script, that line ends the script.
    Demand,
}

impl Policy {
    /// Returns whether there is data to protect: it outlives the run, and the operator has not waived its protection.
    fn is_protective(self) -> bool {
        self.lifetime.outlives_run() && self.given != Some(OnError::Continue)
    }

    /// Returns the `--on-error` that is in effect.
    pub(crate) fn on_error(self) -> Option<OnError> {
        self.stated.or(self.given)
    }

    /// Returns whether a failed command ends the run, even if it has failed harmlessly, or as the transcript shows.
    pub(crate) fn stops_at_failure(self) -> bool {
        self.on_error() == Some(OnError::Stop)
    }
}

/// Returns whether a hazard keeps a step below it from running. If not even a read may run, the run ends.
pub(crate) fn prevents(policy: Policy, hazard: Hazard, step: Step) -> bool {
    use Hazard::{Demand, Failure, LeftOut, Login, Misunderstanding, Selection};

    // A file can state that it expects failures. That says nothing about the lines that it leaves out.
    let heeds_failures = policy.on_error() != Some(OnError::Continue);
    match (hazard, step) {
        // Five failed logins lock a user out, so they would be a change, too.
        (Login, _) if policy.only_reads => true,
        (Demand, Step::Change | Step::Delete) => true,
        _ if !policy.is_protective() => false,
        (LeftOut, Step::Delete) => true,
        (Failure, Step::Delete) | (Login | Selection | Misunderstanding, Step::Change | Step::Delete) => {
            heeds_failures
        }
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::Hazard::{Failure, LeftOut, Login, Misunderstanding, Selection};
    use super::Lifetime::{DevDir, Disposable, Exec, Lasting, Program};
    use super::OnError::{Continue, Stop};
    use super::*;

    const HAZARDS: [Hazard; 5] = [Failure, Login, Selection, Misunderstanding, LeftOut];

    /// The first word says whether a failed command stops the run. Each other word is for one of `HAZARDS`, and has an
    /// `R` for each of a read, a change and a deletion that is refused.
    #[test]
    fn the_table_of_decisions() {
        #[rustfmt::skip]
        let table = [
            // lifetime, command line, file, only reads   stop fail login sel mis left
            (Program, None, None, false,                  "go   ... ... ... ... ..."),
            (Exec, None, None, false,                     "go   ... ... ... ... ..."),
            (Disposable, None, None, false,               "go   ... ... ... ... ..."),
            (Program, Some(Stop), None, false,            "stop ... ... ... ... ..."),
            (Exec, Some(Stop), Some(Continue), false,     "go   ... ... ... ... ..."),
            (DevDir, None, None, false,                   "go   ..R .RR .RR .RR ..R"),
            (Lasting, None, None, false,                  "go   ..R .RR .RR .RR ..R"),
            (Lasting, Some(Stop), None, false,            "stop ..R .RR .RR .RR ..R"),
            (Lasting, Some(Continue), None, false,        "go   ... ... ... ... ..."),
            (Lasting, Some(Continue), Some(Stop), false,  "stop ... ... ... ... ..."),
            (Lasting, Some(Stop), Some(Continue), false,  "go   ... ... ... ... ..R"),
            (Lasting, None, None, true,                   "go   ..R RRR .RR .RR ..R"),
            (Lasting, Some(Continue), None, true,         "go   ... RRR ... ... ..."),
        ];
        for (lifetime, given, stated, only_reads, expected) in table {
            let policy = Policy { lifetime, given, stated, only_reads };
            let letter = |hazard, step| if prevents(policy, hazard, step) { 'R' } else { '.' };
            let word = |hazard| {
                String::from_iter([Step::Read, Step::Change, Step::Delete].map(|it| letter(hazard, it)))
            };
            let first = if policy.stops_at_failure() { "stop" } else { "go" };
            assert_eq!(format!("{first:4} {}", HAZARDS.map(word).join(" ")), expected, "{policy:?}");
        }
    }
}
