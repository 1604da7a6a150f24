//! Remembers which users have needed a second factor, so that the `loginHSM` lines in advice include the `-2fa` option.

use super::steps::is_user;
use crate::tools::cmu::{Row, Session};
use client::cluster::LoggedInUser;

/// Records which `-2fa` option, if any, the current command has used with a user's credentials.
///
/// A server on which the user has no second factor ignores the option in a login, so suggesting it there does no harm.
/// The option is therefore remembered if any server has accepted the command. It is forgotten only if every server has
/// accepted the command without the option.
pub(in crate::tools::cmu) fn note_second_factor(
    session: &mut Session<'_>,
    user: &LoggedInUser,
    option: Option<String>,
) {
    let mut servers = session.cluster.server_numbers().into_iter();
    let has_accepted = |number| matches!(session.tally.row(number), Some(Row::Done(_)));
    let is_conclusive = if option.is_some() { servers.any(has_accepted) } else { servers.all(has_accepted) };

    if is_conclusive {
        session.second_factors.retain(|(other, _)| !is_user(other, user.user_type, &user.name));
        session.second_factors.extend(option.map(|option| (user.clone(), option)));
    }
}
