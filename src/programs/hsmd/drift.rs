//! Names the running members of a cluster that have missed a change of users, for `hsmd start` and `hsmd status`.
//!
//! Users do not replicate. A member that was down during a change comes back without it, and may then refuse an
//! application's password, or accept that of a deleted user.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use files::shell_argument;
use hsm::{Accounts, Standing, UserDrift};
use hsmd::provisioning::source::named;
use hsmd::serving::control::{ControlRequest, request};
use protocol::direction::Account;
use protocol::user::UserType;

use super::running::in_parallel;

/// A member that may be compared.
pub(super) struct Compared<'a> {
    /// The member's number in the console.
    pub(super) server: usize,
    pub(super) directory: &'a Path,
    /// The result of [`users_hash`].
    pub(super) hash: u128,
}

/// What a comparison of the members' users has found.
#[derive(Default)]
pub(super) struct Drift {
    /// The servers that have missed a change.
    pub(super) behind: BTreeSet<usize>,
    pub(super) warnings: Vec<String>,
}

/// Returns a hash of the users of a running HSM, or `None` if it does not respond.
pub(super) fn users_hash(hsm: &Path) -> Option<u128> {
    request(hsm, &ControlRequest::UsersHash).ok().flatten()
}

/// Compares the users of some members of the cluster in the directory `cluster`.
pub(super) fn compare(cluster: &Path, members: &[Compared<'_>]) -> Drift {
    if members.array_windows().all(|[one, next]| one.hash == next.hash) {
        return Drift::default();
    }
    let read = |member: &Compared<'_>| {
        request::<Accounts>(member.directory, &ControlRequest::Accounts).ok().flatten()
    };
    let responses = members.iter().zip(in_parallel(members, read));
    let (members, accounts): (Vec<_>, Vec<_>) =
        responses.filter_map(|(member, it)| Some((member, it?))).unzip();
    let users = UserDrift::of(accounts);
    let console = format!("`cloudhsm_mgmt_util {}`", shell_argument(cluster));

    // Each user is repaired from one other member, if possible from one that has missed nothing.
    let mut others = Vec::from_iter(members.iter().enumerate());
    others.sort_by_cached_key(|(other, _)| !users.is_newest(*other));
    let mut drift = Drift::default();
    let mut unknown = BTreeSet::new();
    let mut explained = BTreeSet::new();
    for (position, member) in members.iter().enumerate() {
        let mut missed = BTreeMap::new();
        for (other, ahead) in others.iter().filter(|(_, other)| other.hash != member.hash) {
            for (account, standing) in users.between(position, *other) {
                match standing {
                    Standing::Ahead => {}
                    Standing::Unknown => drop(unknown.insert(account)),
                    Standing::MissedChange | Standing::MissedDeletion => {
                        missed.entry(account).or_insert((ahead.server, standing));
                    }
                }
            }
        }
        explained.extend(missed.keys().copied());
        for source in missed.values().map(|(source, _)| *source).collect::<BTreeSet<_>>() {
            let from_source = missed.iter().filter(|(_, (ahead, _))| *ahead == source);
            let users = Vec::from_iter(from_source.map(|(account, (_, standing))| (*account, *standing)));
            drift.behind.insert(member.server);
            drift.warnings.extend(repair_warnings(member, source, &users, &console));
        }
    }
    unknown.retain(|account| !explained.contains(account));
    if !unknown.is_empty() {
        let users = format_users(unknown.into_iter());
        drift.warnings.push(format!("the members differ in {users}; compareHSM in {console} shows how"));
    }
    drift
}

/// Returns the warnings about the changes that a member has missed, and that the server `source` has. Each is one line.
fn repair_warnings(
    member: &Compared<'_>,
    source: usize,
    missed: &[(&Account, Standing)],
    console: &str,
) -> Vec<String> {
    let server = member.server;
    let has_deletion = missed.iter().any(|(_, standing)| *standing == Standing::MissedDeletion);
    let mut warnings = vec![format!(
        "{} has missed a change of {}, and users do not replicate. \
         To repair it, log in as a CO in {console}, and enter: server {source}, then syncHSM {server} users{}",
        member.directory.display(),
        format_users(missed.iter().map(|(account, _)| *account)),
        if has_deletion { " -delete" } else { "" }
    )];
    // No CO is replaced while logged in, and the new password would not get that CO in anyway.
    if missed
        .iter()
        .any(|(account, standing)| account.user_type == UserType::Co && *standing == Standing::MissedChange)
    {
        warnings.push(format!(
            "for your own password, enter instead: server {server}, then loginHSM with the earlier password, then \
             changePswd"
        ));
    }
    warnings
}

fn format_users<'a>(accounts: impl Iterator<Item = &'a Account>) -> String {
    named(accounts.map(|Account { user_type, name }| format!("{name}({user_type})")))
}
