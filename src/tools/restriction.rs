//! What a tool and the runner tell each other, so that nothing harmful runs below a failure that nobody has seen.
//!
//! The runner decides. Before each line, it passes the [`Restrictions`] that are in effect. Afterwards, the line's
//! result has its [`Bearing`] on later lines.

/// What a command does to the HSMs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Step {
    /// The step changes nothing, or only its own session.
    Read,
    Change,
    /// The step deletes a key or a user.
    Delete,
}

/// The reasons why a line may not take a [`Step`].
#[derive(Default)]
pub struct Restrictions {
    pub(crate) on_change: Option<String>,
    pub(crate) on_deletion: Option<String>,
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
    /// The line has chosen all servers, even if it has failed because they were chosen already.
    AllServers,
}

impl Restrictions {
    /// Returns the reason why the step may not be taken, if there is one.
    pub(crate) fn on(&self, step: Step) -> Option<&str> {
        match step {
            Step::Read => None,
            Step::Change => self.on_change.as_deref(),
            Step::Delete => self.on_deletion.as_deref(),
        }
    }
}

impl Bearing {
    /// Returns the bearing of a line that is no command, by what its author may have meant. `error` is the message,
    /// which names the commands that the line resembles.
    pub(crate) fn of_unknown(line: &str, error: &str) -> Self {
        let line = line.trim().to_lowercase();
        let mentions = |word| line.contains(word) || error.contains(word);
        if matches!(line.as_str(), "y" | "yes" | "n" | "no" | "r" | "i" | "a" | "b") {
            // This is the answer to a prompt that has not appeared.
            Self::Nothing
        } else if mentions("server") || mentions("exit") {
            Self::Selection
        } else if mentions("login") {
            Self::Login
        } else {
            Self::Deletions
        }
    }
}
