//! The hint that comes before a failure, for a command that would prompt without a login.

use super::steps::current_user;
use crate::cmu::Session;

/// With line editing, says before a command's first prompt that the answers would be in vain. This sends no request.
pub(in crate::cmu) fn hint_at_missing_login(session: &mut Session<'_>) {
    let Some(running) = &mut session.running else { return };
    if !std::mem::take(&mut running.is_login_check_due) || session.console.screen().is_none() {
        return;
    }
    let has_any_login =
        |number| current_user(session, number).is_some() || session.cluster.kept_login(number).is_some();
    if !session.scope().into_iter().any(has_any_login) {
        session.console.hint("This command needs a login, and nobody is logged in. Ctrl-C cancels it.");
    }
}
