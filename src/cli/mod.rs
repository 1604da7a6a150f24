//! `cloudhsm-cli`, the command line of Client SDK 5: one command for each call, or a session at a prompt. Every answer is a
//! JSON object, about the cluster as a whole.
//!
//! A command is a struct that `clap` reads and a `run` that does it; a folder or file has those of one word. `answer` is
//! how they end, `session` what they work with, and `language` what a terminal knows of their lines.

#![expect(
    private_interfaces,
    reason = "a program hands commands from clap to a session, and looks into none"
)]

mod answer;
mod approval;
mod cluster;
mod crypto;
mod key;
mod language;
mod line;
mod login;
mod mtls;
mod password;
mod quorum;
mod session;
mod token_file;
mod user;

use clap::Subcommand;

pub use answer::{Answer, Failure, text};
pub use language::language;
pub use line::{Line, LineCommand, read, with_successor};
pub(crate) use line::{is_command, is_login_by_pin, parse};
pub use session::{Account, Member, Session};

/// A command, as it stands behind the program's name or on a line of a session.
#[derive(Subcommand)]
pub enum Command {
    /// Activate, inspect and configure the cluster
    #[command(subcommand)]
    Cluster(cluster::Command),
    /// Log in
    Login(login::Login),
    /// Log out
    Logout,
    /// Manage users
    #[command(subcommand)]
    User(user::Command),
    /// Manage quorum (M of N) authentication
    #[command(subcommand)]
    Quorum(quorum::Command),
    /// Generate and manage keys
    #[command(subcommand)]
    Key(key::Command),
    /// Sign data and verify signatures
    #[command(subcommand)]
    Crypto(crypto::Command),
}

impl Command {
    /// Whether it works without a login.
    #[must_use]
    pub fn is_public(&self) -> bool {
        match self {
            Self::Login(_) => true,
            Self::Cluster(command) => command.is_public(),
            Self::User(command) => command.is_public(),
            Self::Quorum(command) => command.is_public(),
            Self::Logout | Self::Key(_) | Self::Crypto(_) => false,
        }
    }

    /// The clusters that it needs a login on; `None` is the chosen one.
    #[must_use]
    pub fn clusters(&self) -> Vec<Option<String>> {
        match self {
            Self::User(user::Command::Replicate(replicate)) => replicate.clusters(),
            Self::Key(key::Command::Replicate(replicate)) => replicate.clusters(),
            _ => vec![None],
        }
    }

    /// Does it on the chosen cluster.
    ///
    /// # Errors
    ///
    /// Why it was not done, or not everywhere.
    pub fn run(self, session: &mut Session<'_>) -> Answer {
        match self {
            Self::Cluster(command) => command.run(session),
            Self::Login(login) => login.run(session),
            Self::Logout => login::log_out(session),
            Self::User(command) => command.run(session),
            Self::Quorum(command) => command.run(session),
            Self::Key(command) => command.run(session),
            Self::Crypto(command) => command.run(session),
        }
    }
}
