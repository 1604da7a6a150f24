//! Remembers the servers that have refused a password that other servers have accepted.
//!
//! Advice often suggests a login. On a server where the user has a different password, each suggested login would fail
//! again, until the user is locked out. So such advice is replaced by a note that the passwords differ.

use std::collections::BTreeMap;
use std::hash::{BuildHasher, RandomState};

use super::steps::{current_user, is_user, login_line};
use crate::tools::cmu::Session;
use crate::tools::cmu::compare::format_servers;
use client::cluster::{LoggedInUser, ServerError, ServerResult};
use protocol::{Refusal, Secret};

/// What this session's logins have shown about passwords that differ.
#[derive(Default)]
pub(in crate::tools::cmu) struct RefusedLogins {
    /// For each server that has refused a password that another server has accepted, the user of that login.
    users: BTreeMap<usize, LoggedInUser>,
    /// The hash of the password that a server has accepted last. If another server then refuses a password with this
    /// hash, the operator has not mistyped it: the servers have different passwords.
    last_accepted_hash: Option<u64>,
    hasher: RandomState,
}

impl RefusedLogins {
    /// Records that a server has this password for a user, and forgets an earlier refusal of that user by the server.
    pub(in crate::tools::cmu) fn accept(&mut self, number: usize, user: &LoggedInUser, password: &Secret) {
        self.last_accepted_hash = Some(self.hasher.hash_one(password.expose()));
        self.users.retain(|server, other| *server != number || !is_user(other, user.user_type, &user.name));
    }
}

/// Records the responses to a login. A refusal is remembered only if the user is logged in on another server, and the
/// password is the one that was accepted last.
pub(in crate::tools::cmu) fn note_login(
    session: &mut Session<'_>,
    user: &LoggedInUser,
    password: &Secret,
    responses: &[(usize, ServerResult<()>)],
) {
    for (number, _) in responses.iter().filter(|(_, response)| response.is_ok()) {
        session.refused_logins.accept(*number, user, password);
    }
    let has_refused =
        |number: &usize| responses.contains(&(*number, Err(ServerError::Refused(Refusal::LoginFailure))));
    let (refusing, others): (Vec<_>, Vec<_>) =
        session.cluster.server_numbers().into_iter().partition(has_refused);
    let has_user = |number| {
        current_user(session, number).is_some_and(|other| is_user(other, user.user_type, &user.name))
    };
    let is_logged_in_elsewhere = others.into_iter().any(has_user);
    let logins = &mut session.refused_logins;
    if is_logged_in_elsewhere && logins.last_accepted_hash == Some(logins.hasher.hash_one(password.expose()))
    {
        logins.users.extend(refusing.into_iter().map(|number| (number, user.clone())));
    }
}

/// Returns a note that names those of the servers `among` on which a user's password differs, or `None` if there is no
/// such server.
pub(in crate::tools::cmu) fn password_mismatch_note(
    session: &Session<'_>,
    user: &LoggedInUser,
    among: &[usize],
) -> Option<String> {
    let refused_users = &session.refused_logins.users;
    let differs = |number: &usize| {
        refused_users.get(number).is_some_and(|other| is_user(other, user.user_type, &user.name))
    };
    let numbers: Vec<_> = among.iter().copied().filter(differs).collect();
    let secret = session.secret_word();
    (!numbers.is_empty()).then(|| {
        format!(
            "The {secret} of {user} differs on {}.\n\
             If a server has missed a change, log in there in server mode with the earlier {secret}, and repeat \
             changePswd.",
            format_servers(&numbers)
        )
    })
}

/// Returns `advice` unchanged, unless it suggests a login that a server would refuse again. In that case, returns the
/// [`password_mismatch_note`] instead.
pub(super) fn without_refused_login(session: &Session<'_>, advice: String) -> String {
    // The advice is plain text, so a suggested login is found by searching for the line that `login_line` builds. All
    // advice that suggests a known user's login must therefore use that function.
    let is_suggested = |user: &&LoggedInUser| advice.contains(&login_line(session, Some(user), None));
    let suggested_user = session.refused_logins.users.values().find(is_suggested);
    suggested_user
        .and_then(|user| password_mismatch_note(session, user, &session.cluster.server_numbers()))
        .unwrap_or(advice)
}
