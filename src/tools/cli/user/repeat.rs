//! Safeguards for repeating a command that has set a password on only some HSMs.
//!
//! A login succeeds only if all HSMs accept it. So if the repeated command gave the remaining HSMs another password,
//! the user could log in with neither password.

use crate::tools::advice::unlock_keeping_password;
use crate::tools::cli::response::CliError;
use crate::tools::cli::session::Session;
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

/// Returns the advice to give if this change misses an HSM, or `None` unless the change is to the logged-in user's own
/// account. The HSMs would then have different credentials for that user. So the user could not log in to repeat the
/// change, and each attempt would count as a failed login.
pub(super) fn own_account_advice(session: &Session<'_>, change: &ChangePassword) -> Option<&'static str> {
    let account = session.account()?;
    let is_own = account.user_type == change.user_type && account.name.eq_ignore_ascii_case(&change.name);
    is_own.then_some(if change.second_factor.is_some() { OWN_MFA } else { OWN_PASSWORD })
}

/// Checks that `user`, who already exists on the HSM with this number, has this password there.
///
/// The check is a login, so a wrong password counts as a failed login on that HSM. If one more failure would lock the
/// user out, or if the user has MFA, this function fails without trying the login.
pub(in crate::tools::cli) fn check_password(
    session: &mut Session<'_>,
    number: usize,
    user: &UserRow,
    password: &Secret,
) -> Result<(), CliError> {
    let already_exists =
        format!("Nothing was changed: {} already has the user {}", session.cluster().name(number), user.name);
    if user.second_factor {
        return Err(CliError(format!(
            "{already_exists}, with MFA. Delete the user, or copy the user to the other HSMs with syncUser in \
             cloudhsm_mgmt_util"
        )));
    }
    if user.login_failures.saturating_add(1) >= LOCKOUT {
        return Err(CliError(format!(
            "{already_exists}, with too many failed logins to compare the password. Unlock the user, and repeat the \
             command. A CO can give her one new password, with changePswd in server mode of \
             cloudhsm_mgmt_util, on each HSM that has her. {}",
            unlock_keeping_password(user.user_type, &user.name, "password")
        )));
    }
    let login = Login {
        user_type: user.user_type,
        name: user.name.clone(),
        password: password.clone(),
        second_factor: None,
    };
    match session.wait(async |cluster| cluster.try_login(number, login).await) {
        Err(Error::Refused(Refusal::LoginFailure)) => Err(CliError(format!(
            "{already_exists}, with another password. Repeat the command with that password"
        ))),
        checked => Ok(checked?),
    }
}
