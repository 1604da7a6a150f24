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

/// What `check` or `record` does with output that differs from the file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum CheckMode {
    Check,
    Update,
    /// An update that also accepts commands which newly fail, even for lack of an answer.
    AcceptFailures,
}

/// The circumstances of a run.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Policy {
    pub(crate) lifetime: Lifetime,
    /// The `--on-error` of the command line. It is `stop` by default for `-c`, `-f` and a set-up.
    pub(crate) given: Option<OnError>,
    /// The `--on-error` of the file's `#! options`.
    pub(crate) stated: Option<OnError>,
    /// `None` unless the lines are those of `check` or `record`.
    pub(crate) check: Option<CheckMode>,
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
    /// Whatever has held back deletions in an earlier file of the run.
    EarlierFile,
    /// A line was not run.
    LeftOut,
    /// A new key has another handle than the file shows.
    OtherHandle,
    /// A command has printed something where the file has no output.
    NewOutput,
    /// A command has printed something else than the file has.
    Difference,
    /// A command fails where the file shows a success, or the reverse.
    Regression,
    /// The file has got a warning, so it can neither pass nor be updated.
    Warning,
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
    pub(crate) fn is_protective(self) -> bool {
        self.lifetime.outlives_run() && self.given != Some(OnError::Continue)
    }

    /// Returns the `--on-error` that is in effect. A transcript may have been written for a test cluster, so on a
    /// lasting cluster it yields to the command line.
    pub(crate) fn on_error(self) -> Option<OnError> {
        if self.check.is_some() && self.lifetime == Lifetime::Lasting {
            self.given.or(self.stated)
        } else {
            self.stated.or(self.given)
        }
    }
}

/// Decides what happens to a step below a hazard.
pub(crate) fn decide(policy: Policy, hazard: Hazard, step: Step) -> Decision {
    use Hazard::{
        Demand, Difference, EarlierFile, Failure, LastCommand, LeftOut, Login, NewOutput, OtherHandle,
        Regression, Selection, Warning,
    };

    // A file can state that it expects failures. That says nothing about its own mistakes, or other files.
    let heeds_failures = policy.on_error() != Some(OnError::Continue);
    match (hazard, policy.check, step) {
        (LastCommand, ..) if policy.on_error() == Some(OnError::Stop) => Decision::Stop,
        (Demand, _, Step::Change | Step::Delete) => Decision::Refuse,
        _ if !policy.is_protective() => Decision::Run,
        (Warning, ..) => Decision::Stop,
        (LeftOut | OtherHandle | NewOutput | Difference | Regression, Some(CheckMode::Check), _)
        | (Regression, Some(CheckMode::Update), _)
            if heeds_failures =>
        {
            Decision::Stop
        }
        (EarlierFile | LeftOut | OtherHandle, _, Step::Delete) => Decision::Refuse,
        (Failure | Difference, _, Step::Delete) | (Login | Selection, _, Step::Change | Step::Delete)
            if heeds_failures =>
        {
            Decision::Refuse
        }
        _ => Decision::Run,
    }
}

#[cfg(test)]
mod tests {
    use super::CheckMode::{AcceptFailures, Check, Update};
    use super::Lifetime::{DevDir, Exec, Lasting, Program};
    use super::OnError::{Continue, Stop};
    use super::*;

    const HAZARDS: [Hazard; 10] = [
        Hazard::LastCommand,
        Hazard::Failure,
        Hazard::Login,
        Hazard::Selection,
        Hazard::LeftOut,
        Hazard::NewOutput,
        Hazard::Difference,
        Hazard::Regression,
        Hazard::Warning,
        Hazard::EarlierFile,
    ];

    /// Each word is for one of `HAZARDS`, and has the decisions for a read, a change and a deletion.
    #[test]
    fn the_table_of_decisions() {
        #[rustfmt::skip]
        let table = [
            // lifetime, command line, file, mode        last fail login sel left new diff regr warn file
            (Program, None, None, None,                  "... ... ... ... ... ... ... ... ... ..."),
            (Exec, None, None, Some(Check),              "... ... ... ... ... ... ... ... ... ..."),
            (Program, Some(Stop), None, None,            "SSS ... ... ... ... ... ... ... ... ..."),
            (Exec, Some(Stop), Some(Continue), None,     "... ... ... ... ... ... ... ... ... ..."),
            (DevDir, None, None, None,                   "... ..R .RR .RR ..R ... ..R ... SSS ..R"),
            (Lasting, None, None, None,                  "... ..R .RR .RR ..R ... ..R ... SSS ..R"),
            (Lasting, Some(Stop), None, None,            "SSS ..R .RR .RR ..R ... ..R ... SSS ..R"),
            (Lasting, Some(Continue), None, None,        "... ... ... ... ... ... ... ... ... ..."),
            (Lasting, Some(Continue), Some(Stop), None,  "SSS ... ... ... ... ... ... ... ... ..."),
            (Lasting, Some(Stop), Some(Continue), None,  "... ... ... ... ..R ... ... ... SSS ..R"),
            (Lasting, None, None, Some(Check),           "... ..R .RR .RR SSS SSS SSS SSS SSS ..R"),
            (Lasting, None, None, Some(Update),          "... ..R .RR .RR ..R ... ..R SSS SSS ..R"),
            (Lasting, None, None, Some(AcceptFailures),  "... ..R .RR .RR ..R ... ..R ... SSS ..R"),
            (Lasting, None, Some(Continue), Some(Check), "... ... ... ... ..R ... ... ... SSS ..R"),
            (Lasting, Some(Stop), Some(Continue), Some(Check), "SSS ..R .RR .RR SSS SSS SSS SSS SSS ..R"),
            (Lasting, Some(Continue), Some(Stop), Some(Check), "... ... ... ... ... ... ... ... ... ..."),
        ];
        for (lifetime, given, stated, check, expected) in table {
            let policy = Policy { lifetime, given, stated, check };
            let letter = |hazard, step| match decide(policy, hazard, step) {
                Decision::Run => '.',
                Decision::Refuse => 'R',
                Decision::Stop => 'S',
            };
            let word = |hazard| {
                String::from_iter([Step::Read, Step::Change, Step::Delete].map(|it| letter(hazard, it)))
            };
            assert_eq!(HAZARDS.map(word).join(" "), expected, "{policy:?}");
            assert_eq!(word(Hazard::OtherHandle), word(Hazard::LeftOut), "{policy:?}");
        }
    }
}
