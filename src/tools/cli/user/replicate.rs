//! `user replicate`: copies a user to every HSM of a cloned cluster. One HSM of the source exports the user as a masked
//! object, which is an encrypted form that the HSMs of a clone can import.

use std::collections::BTreeMap;

use clap::Args;

use super::{UserOptions, list};
use crate::tools::advice::{
    Passwords, has_newer_credentials, has_same_credentials, stays_locked, supersedes, user_changes,
};
use crate::tools::cli::login::role;
use crate::tools::cli::replication::{HsmsByFinding, NEWEST_UNKNOWN, UsersByHsm, conflict_policy, recall};
use crate::tools::cli::response::{CliError, CliResult, success};
use crate::tools::cli::session::Session;
use crate::ui::sanitize::shown;
use client::{Coverage, Error};
use protocol::Refusal;
use protocol::compare::UserDetails;
use protocol::direction::{Account, Evidence, RecallPast, Restoring, Route};
use protocol::masked::{ExtractUser, InsertUser};
use protocol::user::{UserId, UserRow};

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
        if found.values().all(Option::is_none) {
            return Err(CliError::from(Refusal::NoSuchUser).unless_missed("such a user", &missed));
        }
        let source_users = UsersByHsm::read(session);
        let user_type = self.user.role.user_type();
        let originals = source_users.details(user_type, &self.user.username);
        let (source_hsm, id) = self.choose_source(session, &found, &originals)?;
        let masked_user =
            session.run(async |cluster| cluster.send_to(source_hsm, ExtractUser { id }).await)?;
        // An HSM that has not responded may be the only one that has the user's latest password.
        if self.is_to_another_cluster() && session.coverage == Coverage::All && !missed.0.is_empty() {
            return Err(Error::NotStarted(missed).into());
        }

        session.choose(Some(&self.destination_cluster_id))?;
        session.connect()?;
        let earlier_users = UsersByHsm::read(session);
        let existing = conflict_policy(&self.source_cluster_id, &self.destination_cluster_id, self.replace);
        session.insert(
            "User",
            InsertUser { object: masked_user, existing, planned: None },
            session.coverage,
        )?;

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

    /// Returns the HSM to copy from, and the user's ID there. `found` has the user's entry on each HSM that has responded,
    /// and `details` the user's credentials there.
    ///
    /// A copy to another cluster needs HSMs that agree about the user. A repair takes the newest credentials.
    fn choose_source(
        &self,
        session: &mut Session<'_>,
        found: &BTreeMap<usize, Option<UserRow>>,
        details: &BTreeMap<usize, &UserDetails>,
    ) -> Result<(usize, UserId), CliError> {
        let agree = |one: &UserDetails, other: &UserDetails| {
            Passwords::compare(one, other) != Passwords::Different
                && (one.quorum_key, one.second_factor) == (other.quorum_key, other.second_factor)
        };
        let may_replace = |one: &UserDetails, other: &UserDetails| match self.is_to_another_cluster() {
            true => agree(one, other) && one.locked == other.locked,
            false => supersedes(one, other) || (agree(one, other) && !has_newer_credentials(other, one)),
        };
        // A member that has missed a deletion may have the deleted user, and the other members her successor.
        let account = Account::new(self.user.role.user_type(), &self.user.username);
        let request = RecallPast { users: vec![account.clone()], keys: Vec::new() };
        let evidence =
            if self.is_to_another_cluster() { Evidence::default() } else { recall(session, request) };
        let is_right = |number: &usize| {
            let route = Route { source: *number, destination: *number };
            let own = details
                .get(number)
                .filter(|_| evidence.plan_user(&account, route, Restoring::Nothing).is_ok());
            own.is_some_and(|own| {
                found.keys().all(|it| details.get(it).is_some_and(|other| may_replace(own, other)))
            })
        };
        // Only an admin gets details. To anybody else, the first HSM refuses the extraction.
        let mut holders = found.iter().filter_map(|(number, user)| Some((*number, user.as_ref()?.id)));
        holders.find(|(number, _)| details.is_empty() || is_right(number)).ok_or_else(|| {
            if !self.is_to_another_cluster() {
                session.console.hint(NEWEST_UNKNOWN);
            }
            CliError::new("Specified user is inconsistent across the cluster")
        })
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
