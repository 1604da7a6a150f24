//! `user replicate`: copies a user to every HSM of a cloned cluster. One HSM of the source exports the user as a masked
//! object, which is an encrypted form that the HSMs of a clone can import.

use std::collections::BTreeMap;

use clap::Args;

use super::{UserOptions, list};
use crate::tools::advice::{Passwords, has_same_credentials, stays_locked, user_changes};
use crate::tools::cli::login::role;
use crate::tools::cli::replication::{HsmsByFinding, UsersByHsm, conflict_policy};
use crate::tools::cli::response::{CliError, CliResult, success};
use crate::tools::cli::session::Session;
use crate::ui::sanitize::shown;
use client::{Coverage, Error};
use protocol::Refusal;
use protocol::compare::UserDetails;
use protocol::masked::{ExtractUser, InsertUser};
use protocol::user::UserRow;

#[derive(Args)]
pub(in crate::tools::cli) struct Replicate {
    #[command(flatten)]
    user: UserOptions,
    /// Cluster to copy the user from
    #[arg(long)]
    source_cluster_id: String,
    /// Cloned cluster to copy the user to
    #[arg(long)]
    destination_cluster_id: String,
    /// Replace a user who has other credentials in the destination cluster
    #[arg(long)]
    replace: bool,
}

#[derive(serde::Serialize)]
struct Replicated {
    user: Option<list::Row>,
    message: &'static str,
}

impl Replicate {
    /// Returns the clusters on which the command needs a login: the source, and then the destination.
    pub(in crate::tools::cli) fn clusters(&self) -> Vec<Option<String>> {
        vec![Some(self.source_cluster_id.clone()), Some(self.destination_cluster_id.clone())]
    }

    pub(super) fn run(self, session: &mut Session<'_>) -> CliResult {
        session.choose(Some(&self.source_cluster_id))?;
        session.connect()?;
        let found = self.user.look_up_existing(session)?;
        let missed = session.cluster().missed_besides(&Vec::from_iter(found.keys().copied()));
        let (source_hsm, id) = found
            .iter()
            .find_map(|(number, user)| Some((*number, user.as_ref()?.id)))
            .ok_or_else(|| CliError::from(Refusal::NoSuchUser).unless_missed("such a user", &missed))?;
        let masked_user =
            session.run(async |cluster| cluster.send_to(source_hsm, ExtractUser { id }).await)?;
        let source_users = UsersByHsm::read(session);
        let user_type = self.user.role.user_type();
        let originals = source_users.details(user_type, &self.user.username);
        self.check_consistent(&found, &originals)?;
        // An HSM that has not responded may be the only one that has the user's latest password.
        if self.is_to_another_cluster() && session.coverage == Coverage::All && !missed.0.is_empty() {
            return Err(Error::NotStarted(missed).into());
        }

        session.choose(Some(&self.destination_cluster_id))?;
        session.connect()?;
        let earlier_users = UsersByHsm::read(session);
        let existing = conflict_policy(&self.source_cluster_id, &self.destination_cluster_id, self.replace);
        session.insert("User", InsertUser { object: masked_user, existing }, session.coverage)?;

        if let Some(original) = originals.get(&source_hsm) {
            self.warn_of_result(session, original, &earlier_users.details(user_type, &self.user.username));
        }

        let user = list::users(session)?.into_iter().find(|user| user.is(&self.user));
        success(Replicated { user, message: "Successfully replicated user" })
    }

    /// The source may also be the destination. That is a way to repair a user whose credentials differ.
    fn is_to_another_cluster(&self) -> bool {
        self.source_cluster_id != self.destination_cluster_id
    }

    /// Fails if the source's HSMs disagree about the user, because the copy would come from an arbitrary one of them.
    /// `found` has the user's entry on each HSM that has responded, and `details` the user's credentials there.
    fn check_consistent(
        &self,
        found: &BTreeMap<usize, Option<UserRow>>,
        details: &BTreeMap<usize, &UserDetails>,
    ) -> Result<(), CliError> {
        let differ = |one: &UserDetails, other: &UserDetails| {
            Passwords::compare(one, other) == Passwords::Different
                || (one.quorum_key, one.second_factor) != (other.quorum_key, other.second_factor)
        };
        let may_differ = details.len() < found.len()
            || details.values().any(|one| details.values().any(|other| differ(one, other)));

        if found.values().any(Option::is_none) || (may_differ && self.is_to_another_cluster()) {
            return Err(CliError::new("Specified user is inconsistent across the cluster"));
        }
        Ok(())
    }

    /// Warns if the copy has replaced a user with other credentials, or has left the user locked out. `original` has
    /// the user's details on the source. `earlier` has the details from before the copy, on each HSM of the destination
    /// that had the user.
    fn warn_of_result(
        &self,
        session: &mut Session<'_>,
        original: &UserDetails,
        earlier: &BTreeMap<usize, &UserDetails>,
    ) {
        let mut replaced = HsmsByFinding::new();
        let mut still_locked = HsmsByFinding::new();
        for (number, earlier) in earlier {
            if !has_same_credentials(original, earlier) {
                replaced.add(*number, user_changes(earlier, original));
            } else if stays_locked(original, earlier) {
                still_locked.add(*number, ());
            }
        }

        let user = format!("{} {}", role(self.user.role.user_type()), shown(&self.user.username));
        replaced.warn(session, &self.destination_cluster_id, |changes, place| {
            format!("The copy has replaced {user} on {place}, which {changes}")
        });
        still_locked.warn(session, &self.destination_cluster_id, |(), place| {
            format!(
                "{user} is still locked on {place}, because an identical copy changes nothing; new credentials unlock \
                 the user"
            )
        });
    }
}
