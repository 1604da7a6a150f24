//! Keeps `check` and `record` from locking out a user of a lasting cluster.
//!
//! They run unattended, and again on every commit, so an outdated password would use up one try after another. A run
//! that only reads therefore looks at each HSM's count of failed logins first, and leaves the last try to a person. An
//! HSM whose count was not read, or has risen since, refuses that login itself.

use super::advice::{nearest_to_lockout, tries_left};
use crate::ui;
use crate::ui::sanitize::shown;
use protocol::user::{LOCKOUT, UserRow, UserType};

/// Fails if a wrong password would lock the user out of one of the HSMs that have these users.
pub(super) fn spare(hsms: &[Vec<UserRow>], user_type: UserType, name: &str) -> Result<(), String> {
    let is_named = |user: &&UserRow| user.user_type == user_type && user.name.eq_ignore_ascii_case(name);
    if hsms.iter().flatten().filter(is_named).all(|user| user.login_failures != LOCKOUT - 1) {
        return Ok(());
    }
    Err(format!(
        "not sent, because {user_type} {} has 1 try left, which check and record never use; one successful login \
         outside them resets the count, so make sure of the password first",
        shown(name)
    ))
}

/// Reports how many tries the user has left after a failed login. The tools' own hints say that, too, but `check` and
/// `record` show no hints.
pub(super) fn report_countdown(hsms: &[Vec<UserRow>], user_type: UserType, name: &str) {
    if let Some((_, user)) = nearest_to_lockout(hsms, user_type, name)
        && let Some(countdown) = tries_left(user, &format!("{user_type} {}", shown(&user.name)))
    {
        ui::report(&countdown);
    }
}
