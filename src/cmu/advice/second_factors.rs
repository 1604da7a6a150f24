//! Remembers who has needed a second factor, for the logins that advice suggests.

use super::steps::is_user;
use crate::cmu::{Row, Session};
use client::cluster::LoggedInUser;

/// Records which `-2fa` option, if any, the current command has used with a user's credentials. It is
/// forgotten only if no server needs it, because the others ignore it.
pub(in crate::cmu) fn note_second_factor(
    session: &mut Session<'_>,
    user: &LoggedInUser,
    option: Option<String>,
) {
    let mut servers = session.cluster.server_numbers().into_iter();
    let has_accepted = |number| matches!(session.tally.row(number), Some(Row::Done(_)));
    let is_settled = if option.is_some() { servers.any(has_accepted) } else { servers.all(has_accepted) };

    if is_settled {
        session.second_factors.retain(|(other, _)| !is_user(other, user.user_type, &user.name));
        session.second_factors.extend(option.map(|option| (user.clone(), option)));
    }
}
