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

const ONE_PASSWORD: &str = "In server mode of cloudhsm_mgmt_util, log in as a CO to each HSM that has her, and \
    set the same password with changePswd. Then repeat the command with that password";

/// Returns the advice to give if this change misses an HSM, or `None` unless the change is to the logged-in user's own
/// account. The HSMs would then have different credentials for that user. So the user could not log in to repeat the
/// change, and each attempt would count as a failed login.
pub(super) fn own_account_advice(session: &Session<'_>, change: &ChangePassword) -> Option<&'static str> {
    let account = session.account()?;
    let is_own = account.user_type == change.user_type && account.name.eq_ignore_ascii_case(&change.name);
    is_own.then_some(if change.second_factor.is_some() { OWN_MFA } else { OWN_PASSWORD })
}

/// A command that completes its change when it is repeated.
#[derive(Clone, Copy)]
pub(in crate::tools::cli) enum Repeated {
    /// `user create`, which a CO runs.
    Creation,
    /// `cluster activate`. Its user may be the only CO, who cannot be deleted, and whom no other CO can unlock.
    Activation,
}

impl Repeated {
    /// Checks that the user has this password on the HSMs that an earlier attempt has reached. `copies` has the number
    /// of each of those HSMs, and the user's entry there.
    ///
    /// The check is a login, so a wrong password counts as a failed login on that HSM. If one more failure would lock
    /// the user out, or if the user has MFA, this function fails without trying the login.
    pub(in crate::tools::cli) fn check_password(
        self,
        session: &mut Session<'_>,
        copies: &[(usize, &UserRow)],
        password: &Secret,
    ) -> Result<(), CliError> {
        // MFA comes first, because the advice for the other obstacles would remove it.
        if let Some(&(number, user)) = copies.iter().find(|(_, user)| user.second_factor) {
            return Err(refusal(session, number, user, &format!("MFA. {}", self.mfa_advice())));
        }
        let mut matching_server = None;
        for &(number, user) in copies {
            let obstacle = if user.login_failures.saturating_add(1) >= LOCKOUT {
                format!("too many failed logins to compare the password. {}", self.unlock_advice(user))
            } else if has_password(session, number, user, password)? {
                matching_server = Some(number);
                continue;
            } else if let Some(other) = matching_server {
                format!("another password than on {}. {ONE_PASSWORD}", session.cluster().name(other))
            } else {
                "another password. Repeat the command with that password".to_owned()
            };
            return Err(refusal(session, number, user, &obstacle));
        }
        Ok(())
    }

    fn mfa_advice(self) -> &'static str {
        match self {
            Self::Creation => {
                "Delete the user, or copy the user to the other HSMs with syncUser in cloudhsm_mgmt_util"
            }
            Self::Activation => {
                "Give her the same password and key on each other HSM, with changePswd and -2fa in server mode of \
                 cloudhsm_mgmt_util. On an HSM that is not activated, log in as PRECO with the default password"
            }
        }
    }

    fn unlock_advice(self, user: &UserRow) -> String {
        let by_owner = unlock_keeping_password(user.user_type, &user.name, "present password");
        match self {
            Self::Creation => format!("A new password unlocks her. {ONE_PASSWORD}. {by_owner}"),
            Self::Activation => format!("Unlock her, and repeat the command. {by_owner}"),
        }
    }
}

fn refusal(session: &Session<'_>, number: usize, user: &UserRow, obstacle: &str) -> CliError {
    let server = session.cluster().name(number);
    CliError(format!("Nothing was changed: {server} already has the user {}, with {obstacle}", user.name))
}

/// Tries a login on the HSM with this number.
fn has_password(
    session: &mut Session<'_>,
    number: usize,
    user: &UserRow,
    password: &Secret,
) -> Result<bool, CliError> {
    let login = Login {
        user_type: user.user_type,
        name: user.name.clone(),
        password: password.clone(),
        second_factor: None,
    };
    match session.wait(async |cluster| cluster.try_login(number, login).await) {
        Ok(()) => Ok(true),
        Err(Error::Refused(Refusal::LoginFailure)) => Ok(false),
        Err(error) => Err(error.into()),
    }
}
