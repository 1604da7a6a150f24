//! The one rule that decides whether a step may run, for every source of commands.
//!
//! [`decide`] is a pure function. The [`Guard`](super::Guard) remembers what has happened in a run, and asks it.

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
    /// The last command has failed, even if harmlessly, or as the transcript shows.
    LastCommand,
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

/// What happens to a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Decision {
    Run,
    /// The step fails, and later lines are still read.
    Refuse,
    /// Neither this step nor a later one runs.
    Stop,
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
}

/// Decides what happens to a step below a hazard.
pub(crate) fn decide(policy: Policy, hazard: Hazard, step: Step) -> Decision {
    use Hazard::{Demand, Failure, LastCommand, LeftOut, Login, Misunderstanding, Selection};

    // A file can state that it expects failures. That says nothing about the lines that it leaves out.
    let heeds_failures = policy.on_error() != Some(OnError::Continue);
    match (hazard, step) {
        (LastCommand, _) if policy.on_error() == Some(OnError::Stop) => Decision::Stop,
        // Five failed logins lock a user out, so they would be a change, too.
        (Login, _) if policy.only_reads => Decision::Stop,
        (Demand, Step::Change | Step::Delete) => Decision::Refuse,
        _ if !policy.is_protective() => Decision::Run,
        (LeftOut, Step::Delete) => Decision::Refuse,
        (Failure, Step::Delete) | (Login | Selection | Misunderstanding, Step::Change | Step::Delete)
            if heeds_failures =>
        {
            Decision::Refuse
        }
        _ => Decision::Run,
    }
}

#[cfg(test)]
mod tests {
    use super::Hazard::{Failure, LastCommand, LeftOut, Login, Misunderstanding, Selection};
    use super::Lifetime::{DevDir, Disposable, Exec, Lasting, Program};
    use super::OnError::{Continue, Stop};
    use super::*;

    const HAZARDS: [Hazard; 6] = [LastCommand, Failure, Login, Selection, Misunderstanding, LeftOut];

    /// Each word is for one of `HAZARDS`, and has the decisions for a read, a change and a deletion.
    #[test]
    fn the_table_of_decisions() {
        #[rustfmt::skip]
        let table = [
            // lifetime, command line, file, only reads   last fail login sel mis left
            (Program, None, None, false,                  "... ... ... ... ... ..."),
            (Exec, None, None, false,                     "... ... ... ... ... ..."),
            (Disposable, None, None, false,               "... ... ... ... ... ..."),
            (Program, Some(Stop), None, false,            "SSS ... ... ... ... ..."),
            (Exec, Some(Stop), Some(Continue), false,     "... ... ... ... ... ..."),
            (DevDir, None, None, false,                   "... ..R .RR .RR .RR ..R"),
            (Lasting, None, None, false,                  "... ..R .RR .RR .RR ..R"),
            (Lasting, Some(Stop), None, false,            "SSS ..R .RR .RR .RR ..R"),
            (Lasting, Some(Continue), None, false,        "... ... ... ... ... ..."),
            (Lasting, Some(Continue), Some(Stop), false,  "SSS ... ... ... ... ..."),
            (Lasting, Some(Stop), Some(Continue), false,  "... ... ... ... ... ..R"),
            (Lasting, None, None, true,                   "... ..R SSS .RR .RR ..R"),
            (Lasting, Some(Continue), None, true,         "... ... SSS ... ... ..."),
        ];
        for (lifetime, given, stated, only_reads, expected) in table {
            let policy = Policy { lifetime, given, stated, only_reads };
            let letter = |hazard, step| match decide(policy, hazard, step) {
                Decision::Run => '.',
                Decision::Refuse => 'R',
                Decision::Stop => 'S',
            };
            let word = |hazard| {
                String::from_iter([Step::Read, Step::Change, Step::Delete].map(|it| letter(hazard, it)))
            };
            assert_eq!(HAZARDS.map(word).join(" "), expected, "{policy:?}");
        }
    }
}
