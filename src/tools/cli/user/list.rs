//! `user list`: merges the user lists of all HSMs into one list, which has each user once.

use std::collections::BTreeMap;

use serde::Serialize;

use super::UserOptions;
use crate::tools::cli::login::role;
use crate::tools::cli::response::CliError;
use crate::tools::cli::session::Session;
use protocol::direction::Account;
use protocol::user::{LOCKOUT, ListUsers, UserRow, UserType};

/// A user in the output. A value on which the HSMs differ is shown as `inconsistent`.
#[derive(Serialize)]
#[serde(rename_all = "kebab-case")]
pub(super) struct Row {
    username: String,
    role: &'static str,
    locked: &'static str,
    mfa: Vec<Strategy>,
    quorum: Vec<Strategy>,
    cluster_coverage: &'static str,
}

/// A public key that a user has registered for MFA, or for quorum authentication.
#[derive(Serialize)]
struct Strategy {
    strategy: &'static str,
    status: &'static str,
}

/// The entries that the HSMs have for one user.
struct Copies<'u> {
    /// The position of the first entry, if the HSMs' lists are put one after the other.
    position: usize,
    by_server: Vec<(usize, &'u UserRow)>,
}

const INCONSISTENT: &str = "inconsistent";

/// Returns all users in the order in which the HSMs list them, with the appliance user (AU) last. For each HSM that
/// lacks some of the users, this also prints advice.
pub(super) fn users(session: &mut Session<'_>) -> Result<Vec<Row>, CliError> {
    let responses = session.send_to_all(ListUsers)?;

    let entries = responses.iter().flat_map(|(number, users)| users.iter().map(|user| (*number, user)));
    let mut by_account: BTreeMap<Account, Copies<'_>> = BTreeMap::new();
    for (position, (number, user)) in entries.enumerate() {
        let first_copy = Copies { position, by_server: Vec::new() };
        let copies = by_account.entry(Account::new(user.user_type, &user.name)).or_insert(first_copy);
        copies.by_server.push((number, user));
    }
    let mut users = merge_roles(by_account);
    users.sort_by_key(|(account, copies)| (account.user_type == UserType::Au, copies.position));

    for (number, _) in &responses {
        let lacking = users.iter().filter(|(_, copies)| copies.by_server.iter().all(|(it, _)| it != number));
        let lacking: Vec<&str> = lacking.map(|(account, _)| account.name.as_str()).collect();
        if !lacking.is_empty() {
            let server = session.cluster().name(*number);
            let missing = format!(
                "{server} lacks {}: repeat the command that created or deleted the user",
                lacking.join(", ")
            );
            session.console.advise(&missing);
        }
    }

    for (account, copies) in users.iter().filter(|(_, copies)| has_several_roles(&copies.by_server)) {
        // Different roles are usually repaired by deleting the user. But a PRECO is the admin of an HSM that is not
        // activated yet, and deleting her elsewhere could leave the cluster without an admin.
        let precos = copies.by_server.iter().filter(|(_, user)| user.user_type == UserType::PreCo);
        let unactivated = Vec::from_iter(precos.map(|(number, _)| session.cluster().name(*number)));
        let name = &account.name;
        let advice = if unactivated.is_empty() {
            format!("{name} has different roles: delete the user with each role, and create her again")
        } else {
            format!(
                "{}: not activated; run `cluster activate` with the secret that {name} has on the other HSMs",
                unactivated.join(", ")
            )
        };
        session.console.advise(&advice);
    }

    let member_count = session.cluster().members().len();
    Ok(users.into_iter().map(|(account, copies)| row(account, &copies.by_server, member_count)).collect())
}

/// Joins the accounts of a name that has one role on some HSMs, and another role on others. If an HSM has both accounts,
/// they are two users.
fn merge_roles(by_account: BTreeMap<Account, Copies<'_>>) -> Vec<(Account, Copies<'_>)> {
    let mut by_name: BTreeMap<String, Vec<(Account, Copies<'_>)>> = BTreeMap::new();
    for (account, copies) in by_account {
        let users = by_name.entry(account.name.clone()).or_default();
        let is_apart = |other: &Copies<'_>| {
            other.by_server.iter().all(|(it, _)| copies.by_server.iter().all(|(own, _)| own != it))
        };
        match users.iter_mut().find(|(_, other)| is_apart(other)) {
            Some((_, other)) => {
                other.position = other.position.min(copies.position);
                other.by_server.extend(copies.by_server);
            }
            None => users.push((account, copies)),
        }
    }
    by_name.into_values().flatten().collect()
}

fn has_several_roles(copies: &[(usize, &UserRow)]) -> bool {
    copies.array_windows().any(|[(_, one), (_, next)]| one.user_type != next.user_type)
}

/// Merges the entries that the HSMs have for one user. `member_count` is the number of HSMs in the cluster, including
/// those that have not responded.
fn row(account: Account, copies: &[(usize, &UserRow)], member_count: usize) -> Row {
    // Returns `None` if the HSMs that have the user disagree on the flag.
    let agreed_value = |flag: fn(&UserRow) -> bool| {
        let mut all = copies.iter().map(|(_, user)| flag(user));
        let first = all.next().unwrap_or_default();
        all.all(|other| other == first).then_some(first)
    };
    Row {
        role: if has_several_roles(copies) { INCONSISTENT } else { role(account.user_type) },
        locked: match agreed_value(|user| user.login_failures >= LOCKOUT) {
            Some(true) => "true",
            Some(false) => "false",
            None => INCONSISTENT,
        },
        mfa: strategies(agreed_value(|user| user.second_factor)),
        quorum: strategies(agreed_value(|user| user.quorum_key)),
        cluster_coverage: if copies.len() == member_count { "full" } else { INCONSISTENT },
        username: account.name,
    }
}

impl Row {
    pub(super) fn is(&self, user: &UserOptions) -> bool {
        self.username.eq_ignore_ascii_case(&user.username)
            && [role(user.role.user_type()), INCONSISTENT].contains(&self.role)
    }
}

/// Returns a list with at most one entry. `is_registered` is `None` if the HSMs disagree.
fn strategies(is_registered: Option<bool>) -> Vec<Strategy> {
    let status = match is_registered {
        Some(false) => return Vec::new(),
        Some(true) => "enabled",
        None => INCONSISTENT,
    };
    vec![Strategy { strategy: "token-sign", status }]
}
