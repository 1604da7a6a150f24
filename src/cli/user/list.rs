//! `user list`: each user once, with what the HSMs agree on.

use serde::Serialize;

use super::UserOptions;
use crate::cli::login::role;
use crate::cli::response::{CliError, CliResult, success};
use crate::cli::session::Session;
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

/// The keys that a user has registered: at most one.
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

/// Returns all users in the order of their IDs, with the appliance user last.
pub(super) fn users(session: &mut Session<'_>) -> Result<Vec<Row>, CliError> {
    let (numbers, hsms): (Vec<_>, Vec<_>) = session.send_to_all(ListUsers)?.into_iter().unzip();

    let mut names: Vec<(UserType, String)> = Vec::new();
    for user in hsms.iter().flatten() {
        let name = (user.user_type, user.name.to_lowercase());
        if !names.contains(&name) {
            names.push(name);
        }
    }
    names.sort_by_key(|(user_type, _)| *user_type == UserType::Au);

    for (number, users) in numbers.iter().zip(&hsms) {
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

    Ok(names.into_iter().map(|name| row(name, &hsms, session.cluster().members().len())).collect())
}

fn row((user_type, username): (UserType, String), hsms: &[Vec<UserRow>], count: usize) -> Row {
    let is_this = |user: &&UserRow| user.user_type == user_type && user.name.eq_ignore_ascii_case(&username);
    let copies: Vec<&UserRow> = hsms.iter().filter_map(|users| users.iter().find(is_this)).collect();
    let same = |what: fn(&UserRow) -> bool| {
        let all: Vec<bool> = copies.iter().map(|user| what(user)).collect();
        let first = all.first().copied().unwrap_or_default();
        all.iter().all(|other| *other == first).then_some(first)
    };
    Row {
        role: role(user_type),
        locked: match same(|user| user.login_failures >= LOCKOUT) {
            Some(true) => "true",
            Some(false) => "false",
            None => INCONSISTENT,
        },
        mfa: Strategies::of(same(|user| user.second_factor)),
        quorum: Strategies::of(same(|user| user.quorum_key)),
        cluster_coverage: if copies.len() == count { "full" } else { INCONSISTENT },
        username,
    }
}

impl Row {
    pub(super) fn is(&self, user: &UserOptions) -> bool {
        self.username.eq_ignore_ascii_case(&user.username) && self.role == role(user.role.user_type())
    }
}

impl Strategies {
    fn of(is_registered: Option<bool>) -> Self {
        match is_registered {
            None => Self::Inconsistent(INCONSISTENT),
            Some(false) => Self::Same(Vec::new()),
            Some(true) => Self::Same(vec![Strategy { strategy: "token-sign", status: "enabled" }]),
        }
    }
}
