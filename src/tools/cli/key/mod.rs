//! `key`: creating, finding, changing, importing and exporting keys.

mod attributes;
mod change;
mod create;
mod file;
mod filter;
mod filter_value;
mod generate;
mod list;
mod mechanism;
mod replicate;
mod successors;
mod view;
mod wrap;

use clap::{Args, Subcommand};

pub(super) use filter::Condition;
pub(super) use mechanism::{HashFunction, Mgf};
pub(crate) use view::class_name;
pub(super) use view::reference;
pub(super) use wrap::read_bytes;

use super::response::{CliError, CliResult};
use super::session::Session;
use crate::tools::Intent;
use client::Key;

/// `key`
#[derive(Subcommand)]
pub enum Command {
    /// Delete a key; the other key of a pair is kept
    Delete(change::Delete),
    /// Generate a key pair
    #[command(subcommand)]
    GenerateAsymmetricPair(generate::Pair),
    /// Generate a symmetric key
    #[command(subcommand)]
    GenerateSymmetric(generate::Symmetric),
    /// Write a public key, or a reference to a private one, to a file
    GenerateFile(file::GenerateFile),
    /// Import a public key
    #[command(subcommand)]
    Import(file::Import),
    /// List the keys available to the logged-in user
    List(list::List),
    /// Replicate a key to a cloned cluster
    Replicate(replicate::Replicate),
    /// Change an attribute of a key
    SetAttribute(change::SetAttribute),
    /// Share a key with another crypto user
    Share(change::Share),
    /// Stop sharing a key
    Unshare(change::Share),
    /// Export a key, encrypted under a wrapping key
    #[command(subcommand)]
    Wrap(mechanism::Mechanism<wrap::Wrap>),
    /// Unwrap a key into the cluster
    #[command(subcommand)]
    Unwrap(mechanism::Mechanism<wrap::Unwrap>),
}

impl Command {
    pub(super) fn intent(&self) -> Intent {
        match self {
            Self::Delete(_) => Intent::Delete,
            Self::List(_) | Self::GenerateFile(_) | Self::Wrap(_) => Intent::Read,
            Self::GenerateAsymmetricPair(_) | Self::GenerateSymmetric(_) => Intent::Generate,
            Self::Import(_) | Self::Replicate(_) | Self::Unwrap(_) => Intent::Change,
            Self::SetAttribute(_) | Self::Share(_) | Self::Unshare(_) => Intent::Change,
        }
    }

    pub(super) fn makes_token_keys(&self) -> bool {
        match self {
            Self::GenerateAsymmetricPair(pair) => pair.makes_token_keys(),
            Self::GenerateSymmetric(symmetric) => symmetric.makes_token_key(),
            _ => false,
        }
    }

    pub(super) fn run(self, session: &mut Session<'_>) -> CliResult {
        // `replicate` selects its two clusters itself, and connects to each.
        if !matches!(self, Self::Replicate(_)) {
            session.connect()?;
        }
        match self {
            Self::Delete(delete) => delete.run(session),
            Self::GenerateAsymmetricPair(pair) => pair.run(session),
            Self::GenerateSymmetric(symmetric) => symmetric.run(session),
            Self::GenerateFile(file) => file.run(session),
            Self::Import(import) => import.run(session),
            Self::List(list) => list.run(session),
            Self::Replicate(replicate) => replicate.run(session),
            Self::SetAttribute(set) => set.run(session),
            Self::Share(share) => share.run(session, protocol::key::Sharing::Share),
            Self::Unshare(share) => share.run(session, protocol::key::Sharing::Unshare),
            Self::Wrap(wrap) => wrap::wrap(session, wrap),
            Self::Unwrap(unwrap) => wrap::unwrap(session, unwrap),
        }
    }
}

/// The filter that selects one key.
#[derive(Args)]
pub(super) struct KeyFilter {
    /// Select the key by key-reference=0x… or attr.NAME=VALUE; all conditions must match
    #[arg(long, required = true, num_args = 0..)]
    filter: Vec<Condition>,
}

impl KeyFilter {
    fn find(&self, session: &mut Session<'_>) -> Result<Key, CliError> {
        Condition::available(session, &self.filter)
    }
}
