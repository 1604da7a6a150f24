//! `key replicate`

use clap::Args;

use super::Condition;
use super::file::KeyAndMessage;
use super::view::{UserNames, view};
use crate::cli::response::{CliError, CliResult, success};
use crate::cli::session::Session;
use client::Coverage;
use protocol::masked::{ExtractKey, HandleChoice, InsertKey, OnConflict};

#[derive(Args)]
pub(in crate::cli) struct Replicate {
    /// Key to replicate: key-reference=0x…, or attr.NAME=VALUE conditions that must all match
    #[arg(long, required = true, num_args = 0..)]
    filter: Vec<Condition>,
    /// ID of the source cluster
    #[arg(long)]
    source_cluster_id: String,
    /// ID of the destination cluster, a clone of the source
    #[arg(long)]
    destination_cluster_id: String,
}

impl Replicate {
    pub(in crate::cli) fn clusters(&self) -> Vec<Option<String>> {
        vec![Some(self.source_cluster_id.clone()), Some(self.destination_cluster_id.clone())]
    }

    pub(super) fn run(self, session: &mut Session<'_>) -> CliResult {
        Condition::require_any(&self.filter)?;

        session.choose(Some(&self.source_cluster_id))?;
        session.connect()?;
        let key = Condition::single(session, &self.filter)?;
        let copies = session
            .run(async |cluster| cluster.send_to_all(&[&key], ExtractKey { handle: key.handle }).await)?;
        if copies.len() < session.cluster().members().len() {
            return Err(CliError::new("The selected key is not synchronized throughout the cluster"));
        }
        let object = copies.into_iter().next().map(|(_, object)| object);
        let object = object.ok_or_else(|| CliError::new("No HSM has the key"))?;

        session.choose(Some(&self.destination_cluster_id))?;
        session.connect()?;
        session.insert(
            "Key",
            InsertKey { object, place: HandleChoice::SameHandle, existing: OnConflict::Replace },
            Coverage::Reachable,
        )?;

        let names = UserNames::of(session)?;
        let key = match view(session, &names, &key) {
            // HSMs of earlier releases show an admin no attributes.
            Err(_) if !session.is_crypto_user() => None,
            shown => shown?,
        };
        success(KeyAndMessage { key, message: "Successfully replicated key" })
    }
}
