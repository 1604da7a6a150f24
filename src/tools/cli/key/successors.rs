//! Keeps `key replicate` from handing a key to a deleted user.
//!
//! Keys name their users. If the source has deleted bob and created a *successor* of that name, a clone that still has
//! the deleted bob would give him the successor's keys.

use super::view::UserNames;
use crate::tools::advice::{KeyUsers, KeyVersion, has_same_credentials};
use crate::tools::cli::replication::{UsersByHsm, recall};
use crate::tools::cli::response::CliError;
use crate::tools::cli::session::Session;
use protocol::direction::{Account, Evidence, RecallPast, Route};
use protocol::user::UserType;

/// Each cluster numbers its HSMs from 0, so the evidence has the destination's HSMs under their numbers plus this.
const DESTINATION_OFFSET: usize = 1 << 16;

/// The users of a key who have the name of a user whom the source's cluster has deleted.
pub(super) struct Successors {
    accounts: Vec<Account>,
    source_hsm: usize,
    evidence: Evidence,
}

impl Successors {
    /// Asks the selected cluster, which is the source. `original` is the key as its HSM `source_hsm` has it.
    pub(super) fn read(session: &mut Session<'_>, source_hsm: usize, original: &KeyVersion) -> Self {
        let KeyUsers { owner, shared_with } = UserNames::read_uncounted(session).of_key(source_hsm, original);
        let mut accounts =
            Vec::from_iter(owner.iter().chain(&shared_with).map(|name| Account::new(UserType::Cu, name)));
        let evidence = recall(session, RecallPast { users: accounts.clone(), keys: Vec::new() });
        accounts.retain(|account| evidence.is_successor(account, source_hsm));
        Self { accounts, source_hsm, evidence }
    }

    /// Fails if an HSM of the selected cluster, which is the destination, may still have one of the deleted users.
    /// `copy_options` end the command that copies a user there.
    pub(super) fn check(
        self,
        session: &mut Session<'_>,
        source_users: &UsersByHsm,
        copy_options: &str,
    ) -> Result<(), CliError> {
        let Self { accounts, source_hsm, mut evidence } = self;
        if accounts.is_empty() {
            return Ok(());
        }
        let request = RecallPast { users: accounts.clone(), keys: Vec::new() };
        for (number, past) in session.wait(async |cluster| cluster.read_uncounted(request).await) {
            evidence.add(number.saturating_add(DESTINATION_OFFSET), 1, past);
        }
        let destination_users = UsersByHsm::read(session);

        for account @ Account { user_type, name } in &accounts {
            let [originals, present] =
                [source_users, &destination_users].map(|it| it.details(*user_type, name));
            for member in session.cluster().members() {
                let route =
                    Route { source: source_hsm, destination: member.saturating_add(DESTINATION_OFFSET) };
                let server = session.cluster().name(member);
                // Only an admin sees credentials. If they are equal, the deleted user can log in as her successor.
                let both = originals.get(&source_hsm).zip(present.get(&member));
                if !evidence.has_asked(route.destination) {
                    return Err(CliError(format!(
                        "The destination's {server} may still have a deleted user {name}; repeat the copy when it answers"
                    )));
                } else if evidence.has_predecessor(account, route)
                    && !both.is_some_and(|(original, present)| has_same_credentials(original, present))
                {
                    return Err(CliError(format!(
                        "The destination's {server} still has a deleted user {name}, who would get the key. As an \
                         admin, first copy the new user, and then the key: user replicate --username {name} \
                         {copy_options}"
                    )));
                }
            }
        }
        Ok(())
    }
}
