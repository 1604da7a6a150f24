//! Advice if some servers have refused a password that others have accepted. To offer that login again would lock the
//! user out there.

use std::collections::BTreeMap;
use std::hash::{BuildHasher, RandomState};

use super::steps::{current_user, is_user, login_line};
use crate::cmu::Session;
use crate::cmu::compare::format_servers;
use client::cluster::{LoggedInUser, ServerError, ServerResult};
use protocol::{Refusal, Secret};

/// What this session's logins have shown about passwords that differ.
#[derive(Default)]
pub(in crate::cmu) struct RefusedLogins {
    /// The user whose password differs on each server.
    users: BTreeMap<usize, LoggedInUser>,
    /// The hash of the password that was accepted last. In server mode, it tells a difference from a typo.
    accepted: Option<u64>,
    hasher: RandomState,
}

impl RefusedLogins {
    /// Records that a server has this password for a user.
    pub(in crate::cmu) fn accept(&mut self, number: usize, user: &LoggedInUser, password: &Secret) {
        self.accepted = Some(self.hasher.hash_one(password.expose()));
        self.users.retain(|server, other| *server != number || !is_user(other, user.user_type, &user.name));
    }
}

/// Records the responses to a login.
pub(in crate::cmu) fn note_login(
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
    let has_user =
        |number| current_user(session, number).is_some_and(|it| is_user(it, user.user_type, &user.name));
    let is_elsewhere = others.into_iter().any(has_user);
    let logins = &mut session.refused_logins;
    if is_elsewhere && logins.accepted == Some(logins.hasher.hash_one(password.expose())) {
        logins.users.extend(refusing.into_iter().map(|number| (number, user.clone())));
    }
}

/// Says on which of these servers a user's password differs, if on any.
pub(in crate::cmu) fn password_mismatch_note(
    session: &Session<'_>,
    user: &LoggedInUser,
    among: &[usize],
) -> Option<String> {
    let differs = |number: &usize| {
        session.refused_logins.users.get(number).is_some_and(|it| is_user(it, user.user_type, &user.name))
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

/// Returns the advice, or the [`password_mismatch_note`] if it offers a login that a server would refuse again.
pub(super) fn without_refused_login(session: &Session<'_>, advice: String) -> String {
    // Advice is text by now. This finds a login only if `login_line` has worded it, as all advice must.
    let is_offered = |user: &&LoggedInUser| advice.contains(&login_line(session, Some(user), None));
    let offered = session.refused_logins.users.values().find(is_offered);
    offered
        .and_then(|user| password_mismatch_note(session, user, &session.cluster.server_numbers()))
        .unwrap_or(advice)
}
