//! Repeating a command that set a password on some HSMs only. A login needs all HSMs to accept it, so a second password would
//! lock the user out with both.

use crate::cli::response::CliError;
use crate::cli::session::Session;
use client::Error;
use protocol::session::Login;
use protocol::user::{ChangePassword, LOCKOUT, UserRow};
use protocol::{Refusal, Secret};

const OWN_PASSWORD: &str = "Do not repeat the command, or you may be locked out. When all HSMs \
    can be reached, start cloudhsm_mgmt_util. In server mode on each missed HSM, log in with the earlier \
    credentials, and run changePswd there";

const OWN_MFA: &str = "Do not repeat the command, or you may be locked out. When all HSMs \
    can be reached, start cloudhsm_mgmt_util. In server mode on each missed HSM, log in with the earlier \
    credentials, and run changePswd with -2fa and the same key, or that HSM stays without MFA";

/// Returns the advice after this change has missed an HSM, if it is to the logged-in user's own account. That user cannot
/// repeat it, and each attempt counts as a failed login.
pub(super) fn own_account_advice(session: &Session<'_>, change: &ChangePassword) -> Option<&'static str> {
    let account = session.account()?;
    let is_own = account.user_type == change.user_type && account.name.eq_ignore_ascii_case(&change.name);
    is_own.then_some(if change.second_factor.is_some() { OWN_MFA } else { OWN_PASSWORD })
}

/// Checks that an HSM which already has a user has it with this password. The check is a login, so a wrong password counts
/// there; it is not made if that could lock the user out.
pub(in crate::cli) fn check_password(
    session: &mut Session<'_>,
    number: usize,
    user: &UserRow,
    password: &Secret,
) -> Result<(), CliError> {
    let exists =
        format!("Nothing was changed: {} already has the user {}", session.cluster().name(number), user.name);
    let copy = "copy the user to the other HSMs with syncUser in cloudhsm_mgmt_util";
    if user.second_factor {
        return Err(CliError(format!("{exists}, with MFA. Delete the user, or {copy}")));
    }
    if user.login_failures.saturating_add(1) >= LOCKOUT {
        return Err(CliError(format!(
            "{exists}, with too many failed logins to compare the password. Delete the user, or {copy}"
        )));
    }
    let login = Login {
        user_type: user.user_type,
        name: user.name.clone(),
        password: password.clone(),
        second_factor: None,
    };
    match session.wait(async |cluster| cluster.try_login(number, login).await) {
        Err(Error::Refused(Refusal::LoginFailure)) => {
            Err(CliError(format!("{exists}, with another password. Repeat the command with that password")))
        }
        checked => Ok(checked?),
    }
}
