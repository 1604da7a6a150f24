//! What a tool and the runner tell each other, so that nothing harmful runs below a failure that nobody has seen.
//!
//! The runner decides. Before each line, it passes the [`Restrictions`] that are in effect. Afterwards, the line's
//! result has its [`Bearing`] on later lines.

use client::cluster::Permit;

use super::cmu::answers_a_prompt;

/// What a command does to the HSMs, from the mildest step to the gravest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Step {
    /// The step changes nothing, or only its own session.
    Read,
    Change,
    /// The step deletes a key or a user.
    Delete,
}

/// The reasons why a line may not take a [`Step`], the earliest first.
#[derive(Default)]
pub struct Restrictions(pub(crate) Vec<Restriction>);

/// One reason why a line may not take a [`Step`].
pub(crate) struct Restriction {
    /// The mildest step that is restricted.
    pub(crate) step: Step,
    /// The console's servers on which the step is allowed all the same.
    pub(crate) except_on: Vec<usize>,
    pub(crate) reason: String,
}

/// What depends on the success of a line.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Bearing {
    /// A later deletion may rely on the line, as on the export of a key.
    #[default]
    Deletions,
    /// Nothing does. A script that is run twice expects such failures, as that of creating a user who exists.
    Nothing,
    /// The line chooses the user who makes the later changes.
    Login,
    /// The line chooses the servers that get the later changes.
    Selection,
    /// Every later change depends on the line. It is no command, and may have been meant as any, or it was to end the script.
    Changes,
    /// The line has chosen all servers, even if it has failed because they were chosen already.
    AllServers,
}

impl Step {
    /// Returns the permit that the requests of this step need.
    pub(crate) fn permit(self) -> Permit {
        if self == Self::Read { Permit::Read } else { Permit::Change }
    }
}

impl Restrictions {
    /// Returns the permit with which the session's cluster sends the requests of a step. Fails with the reason why the
    /// step may not be taken, if there is one.
    pub(crate) fn permit(&self, step: Step) -> Result<Permit, &str> {
        self.permit_on(step, &[])
    }

    /// Works like [`permit`](Self::permit), for a step on these servers of the console. With no servers, the step may be
    /// on any.
    pub(crate) fn permit_on(&self, step: Step, servers: &[usize]) -> Result<Permit, &str> {
        let is_excepted = |it: &Restriction| {
            !servers.is_empty() && servers.iter().all(|number| it.except_on.contains(number))
        };
        match self.0.iter().find(|it| step >= it.step && !is_excepted(it)) {
            Some(restriction) => Err(&restriction.reason),
            None => Ok(step.permit()),
        }
    }
}

impl Bearing {
    /// Returns the bearing of a line that names no command. Only the answer to a prompt that has not appeared, such as
    /// `y`, is known to be harmless. `0` and `1` answer the prompt of `setAttribute` in `key_mgmt_util`.
    pub(crate) fn of_stray_line(line: &str) -> Self {
        if answers_a_prompt(line) || matches!(line.trim(), "0" | "1") { Self::Nothing } else { Self::Changes }
    }
}
