//! What a tool and the runner tell each other, so that nothing harmful runs below a failure that nobody has seen.
//!
//! The runner decides. Before each line, it passes the [`Restrictions`] that are in effect. Afterwards, the line's
//! result has its [`Bearing`] on later lines.

use super::Intent;
use protocol::{Effect, Operation};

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

/// The proof that the [`Restrictions`] allow a step. Whatever sends a change demands this value.
#[derive(Clone, Copy)]
pub(crate) struct Permit(());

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
    /// The line is no command. Its author may have meant a login, but also a command on which a deletion relies.
    PerhapsLogin,
    /// Like `PerhapsLogin`, for a choice of servers.
    PerhapsSelection,
    /// The line has chosen all servers, even if it has failed because they were chosen already.
    AllServers,
}

impl Restrictions {
    /// Fails with the reason why the step may not be taken, if there is one.
    pub(crate) fn permit(&self, step: Step) -> Result<Permit, &str> {
        self.permit_on(step, &[])
    }

    /// Works like [`permit`](Self::permit), for a step on these servers of the console. With no servers, the step may be
    /// on any.
    pub(crate) fn permit_on(&self, step: Step, servers: &[usize]) -> Result<Permit, &str> {
        let is_excepted = |it: &Restriction| {
            !servers.is_empty() && servers.iter().all(|number| it.except_on.contains(number))
        };
        let first = self.0.iter().find(|it| step >= it.step && !is_excepted(it));
        first.map_or(Ok(Permit(())), |it| Err(&it.reason))
    }
}

impl Permit {
    /// Returns the permit for an operation that no restriction concerns. For a change, this does not compile.
    pub(crate) fn to_read<O: Operation>() -> Self {
        const { assert!(!matches!(O::EFFECT, Effect::Change), "a change needs the permit of the restrictions") };
        Self(())
    }
}

impl Bearing {
    /// Returns the bearing of a line that is no command, by what its author may have meant. `meant` has the intents of
    /// the commands that its first word resembles, and `selects` says whether the tool has a server mode.
    pub(crate) fn of_unknown(line: &str, meant: &[Intent], selects: bool) -> Self {
        let line = line.trim().to_lowercase();
        let resembles = |bearing| meant.iter().any(|intent| intent.bearing() == bearing);
        let mentions_selection = selects && (line.contains("server") || line.contains("exit"));
        match line.as_str() {
            // This is the answer to a prompt that has not appeared.
            "y" | "yes" | "n" | "no" | "r" | "i" | "a" | "b" => Self::Nothing,
            // A copied prompt, as in `server0> syncKey 6 1`, resembles `server`.
            _ if resembles(Self::Selection) && !line.contains('>') => Self::Selection,
            _ if resembles(Self::Login) => Self::Login,
            _ if resembles(Self::Selection) || mentions_selection => Self::PerhapsSelection,
            _ if line.contains("login") => Self::PerhapsLogin,
            _ => Self::Deletions,
        }
    }
}
