//! `cloudhsm-cli`, the command line of Client SDK 5. It runs one command, or a session at a prompt. Every response is a
//! JSON object about the cluster as a whole.
//!
//! A command is a struct that `clap` parses, with a `run` method. Each top-level command has a file or directory.
//! `response` formats the results, `session` holds the connections, and `language` supports the terminal.
//!
//! A *single command* is given as the program's arguments, and takes its login from environment variables. The *older
//! tools* are those of Client SDK 3, `cloudhsm_mgmt_util` and `key_mgmt_util`.

#![expect(private_interfaces, reason = "a program only passes commands from clap to a session")]

mod approval;
mod cluster;
mod crypto;
mod dispatch;
mod grammar;
mod key;
mod language;
mod line;
mod login;
mod mtls;
mod password;
mod quorum;
mod quoting;
mod redact;
mod replication;
mod response;
mod session;
mod token_file;
mod user;
mod user_name;

use clap::Subcommand;

use crate::tools::Intent;

pub(crate) use grammar::{
    accepts, command_name, command_name_in, first_words, is_command, names_command, words_with_password,
};
pub(crate) use key::class_name;
pub(crate) use language::language;
pub use line::Line;
pub(crate) use line::{
    LineCommand, LineError, PASSWORD_OPTIONS, intent, is_login_by_pin, leading_dash_tip, makes_token_keys,
    parse, with_successor,
};
pub(crate) use quoting::Quoting;
pub(crate) use redact::{lacks_password, redact, without_quoted_secrets};
pub(crate) use response::{CliError, CliResult, text};
pub(crate) use session::Session;

/// A command, from the command line or from a line of a session.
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
    /// Returns whether the command works without a login.
    #[must_use]
    pub fn is_public(&self) -> bool {
        match self {
            Self::Cluster(cluster::Command::Mtls(command)) => matches!(command, mtls::Mtls::ListTrustAnchors),
            Self::Login(_) | Self::Cluster(cluster::Command::Activate { .. } | cluster::Command::HsmInfo) => {
                true
            }
            Self::User(command) => matches!(command, user::Command::List),
            Self::Quorum(quorum::Command::TokenSign(command)) => {
                matches!(command, quorum::TokenSign::ListQuorumValues)
            }
            Self::Logout | Self::Key(_) | Self::Crypto(_) => false,
        }
    }

    fn intent(&self) -> Intent {
        match self {
            Self::Cluster(command) => command.intent(),
            Self::Login(_) => Intent::LogIn,
            Self::Logout => Intent::LogOut,
            Self::User(command) => command.intent(),
            Self::Quorum(command) => command.intent(),
            Self::Key(command) => command.intent(),
            Self::Crypto(_) => Intent::Read,
        }
    }

    /// Returns the clusters on which the command needs a login. `None` stands for the selected one.
    #[must_use]
    pub fn clusters(&self) -> Vec<Option<String>> {
        match self {
            Self::User(user::Command::Replicate(replicate)) => replicate.clusters(),
            Self::Key(key::Command::Replicate(replicate)) => replicate.clusters(),
            _ => vec![None],
        }
    }

    /// Runs the command on the selected cluster.
    ///
    /// # Errors
    ///
    /// Fails if the command had no effect, or if it has made its change on only some HSMs.
    pub fn run(self, session: &mut Session<'_>) -> CliResult {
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
