//! Keeps `key replicate` from handing a key to a deleted user.
//!
//! Keys name their users. If the source has deleted bob and created a *successor* of that name, a clone that still has
//! the deleted bob would give him the successor's keys.

use std::collections::BTreeMap;

use super::view::UserNames;
use crate::tools::advice::{KeyUsers, KeyVersion, has_same_credentials};
use crate::tools::cli::replication::{UsersByHsm, recall};
use crate::tools::cli::response::CliError;
use crate::tools::cli::session::Session;
use protocol::direction::{Account, Evidence, RecallPast, Route};
use protocol::right::Right;
use protocol::user::UserType;

/// Each cluster numbers its HSMs from 0, so the evidence has the destination's HSMs under their numbers plus this.
const DESTINATION_OFFSET: usize = 1 << 16;

/// The users of a key who have the name of a user whom the source's cluster has deleted.
pub(super) struct Successors {
    accounts: Vec<Account>,
    owner: Option<String>,
    source_hsm: usize,
    evidence: Evidence,
}

/// A successor whom the copy must not give the key yet.
pub(super) struct Barred {
    pub(super) reason: CliError,
    /// The shares without which the copy can be made, unless the whole key must wait.
    pub(super) shares: Option<Vec<Right>>,
}

impl Successors {
    /// Asks the selected cluster, which is the source. `original` is the key as its HSM `source_hsm` has it.
    pub(super) fn read(session: &mut Session<'_>, source_hsm: usize, original: &KeyVersion) -> Self {
        let KeyUsers { owner, shared_with } = UserNames::read_uncounted(session).of_key(source_hsm, original);
        let mut accounts =
            Vec::from_iter(owner.iter().chain(&shared_with).map(|name| Account::new(UserType::Cu, name)));
        let evidence = recall(session, RecallPast { users: accounts.clone(), keys: Vec::new() });
        accounts.retain(|account| evidence.is_successor(account, source_hsm));
        Self { accounts, owner, source_hsm, evidence }
    }

    /// Returns what must wait, if the copy would give a successor a key or a share too early. The selected cluster is the
    /// destination, and `present` has the key of each of its HSMs. `copy_options` end the command that copies a user.
    pub(super) fn find_barred(
        mut self,
        session: &mut Session<'_>,
        present: &BTreeMap<usize, KeyVersion>,
        source_users: &UsersByHsm,
        copy_options: &str,
    ) -> Option<Barred> {
        if self.accounts.is_empty() {
            return None;
        }
        let names = UserNames::read_uncounted(session);
        let users = Vec::from_iter(present.iter().map(|(number, key)| names.of_key(*number, key)));
        let has_key = !users.is_empty() && users.iter().all(|it| it.owner == self.owner);
        let has_already = |it: &KeyUsers, account: &Account| {
            it.owner.iter().chain(&it.shared_with).any(|name| name.eq_ignore_ascii_case(&account.name))
        };
        self.accounts.retain(|account| !(has_key && users.iter().all(|it| has_already(it, account))));

        let shares = has_key.then(|| self.accounts.iter().map(|it| Right::Share(it.name.clone())).collect());
        Some(Barred { reason: self.check(session, source_users, copy_options).err()?, shares })
    }

    /// Fails if an HSM of the destination may still have one of the deleted users.
    fn check(
        self,
        session: &mut Session<'_>,
        source_users: &UsersByHsm,
        copy_options: &str,
    ) -> Result<(), CliError> {
        let Self { accounts, source_hsm, mut evidence, .. } = self;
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
