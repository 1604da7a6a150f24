//! `user list`: merges the user lists of all HSMs into one list, which has each user once.

use serde::Serialize;

use super::UserOptions;
use crate::tools::cli::login::role;
use crate::tools::cli::response::{CliError, CliResult, success};
use crate::tools::cli::session::Session;
use protocol::user::{LOCKOUT, ListUsers, UserRow, UserType};

#[derive(Serialize)]
struct Users {
    users: Vec<Row>,
}

/// A user in the output. A value on which the HSMs differ is shown as `inconsistent`.
#[derive(Serialize)]
#[serde(rename_all = "kebab-case")]
pub(super) struct Row {
    username: String,
    role: &'static str,
    locked: &'static str,
    mfa: Strategies,
    quorum: Strategies,
    cluster_coverage: &'static str,
}

/// The public keys that a user has registered for MFA, or for quorum authentication. The list has at most one entry.
#[derive(Serialize)]
#[serde(untagged)]
enum Strategies {
    Same(Vec<Strategy>),
    Inconsistent(&'static str),
}

#[derive(Serialize)]
struct Strategy {
    strategy: &'static str,
    status: &'static str,
}

const INCONSISTENT: &str = "inconsistent";

pub(super) fn run(session: &mut Session<'_>) -> CliResult {
    success(Users { users: users(session)? })
}

/// Returns all users in the order in which the HSMs list them, with the appliance user (AU) last. For each HSM that
/// lacks some of the users, this also prints advice.
pub(super) fn users(session: &mut Session<'_>) -> Result<Vec<Row>, CliError> {
    let (numbers, user_lists): (Vec<_>, Vec<_>) = session.send_to_all(ListUsers)?.into_iter().unzip();

    let mut names: Vec<(UserType, String)> = Vec::new();
    for user in user_lists.iter().flatten() {
        let name = (user.user_type, user.name.to_lowercase());
        if !names.contains(&name) {
            names.push(name);
        }
    }
    names.sort_by_key(|(user_type, _)| *user_type == UserType::Au);

    for (number, users) in numbers.iter().zip(&user_lists) {
        let lacks = |(user_type, name): &&(UserType, String)| {
            !users.iter().any(|user| user.user_type == *user_type && user.name.eq_ignore_ascii_case(name))
        };
        let lacking: Vec<&str> = names.iter().filter(lacks).map(|(_, name)| name.as_str()).collect();
        if !lacking.is_empty() {
            let server = session.cluster().name(*number);
            let missing = format!(
                "{server} lacks {}: repeat the command that created or deleted the user",
                lacking.join(", ")
            );
            session.console.advise(&missing);
        }
    }

    Ok(names.into_iter().map(|name| row(name, &user_lists, session.cluster().members().len())).collect())
}

/// Merges the entries that the HSMs have for one user. `member_count` is the number of HSMs in the cluster, including
/// those that have not responded.
fn row((user_type, username): (UserType, String), user_lists: &[Vec<UserRow>], member_count: usize) -> Row {
    let is_this = |user: &&UserRow| user.user_type == user_type && user.name.eq_ignore_ascii_case(&username);
    let copies: Vec<&UserRow> = user_lists.iter().filter_map(|users| users.iter().find(is_this)).collect();
    // Returns `None` if the HSMs that have the user disagree on the flag.
    let agreed_value = |flag: fn(&UserRow) -> bool| {
        let all: Vec<bool> = copies.iter().map(|user| flag(user)).collect();
        let first = all.first().copied().unwrap_or_default();
        all.iter().all(|other| *other == first).then_some(first)
    };
    Row {
        role: role(user_type),
        locked: match agreed_value(|user| user.login_failures >= LOCKOUT) {
            Some(true) => "true",
            Some(false) => "false",
            None => INCONSISTENT,
        },
        mfa: Strategies::of(agreed_value(|user| user.second_factor)),
        quorum: Strategies::of(agreed_value(|user| user.quorum_key)),
        cluster_coverage: if copies.len() == member_count { "full" } else { INCONSISTENT },
        username,
    }
}

impl Row {
    pub(super) fn is(&self, user: &UserOptions) -> bool {
        self.username.eq_ignore_ascii_case(&user.username) && self.role == role(user.role.user_type())
    }
}

impl Strategies {
    /// `is_registered` is `None` if the HSMs disagree.
    fn of(is_registered: Option<bool>) -> Self {
        match is_registered {
            None => Self::Inconsistent(INCONSISTENT),
            Some(false) => Self::Same(Vec::new()),
            Some(true) => Self::Same(vec![Strategy { strategy: "token-sign", status: "enabled" }]),
        }
    }
}
