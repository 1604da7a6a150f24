//! `login` and `logout`, and the login from environment variables that precedes a single command.

use std::env;

use clap::{Args, Subcommand, ValueEnum};
use serde::Serialize;

use super::response::{CliError, CliResult, success};
use super::session::Session;
use super::user_name::NameParser;
use super::{Command, password, token_file};
use crate::signing::cli_file::DigestFile;
use crate::tools::advice::{nearest_to_lockout, tries_left, unlock_keeping_password};
use crate::tools::last_try;
use crate::tools::outcome::{Effect, ErrorKind};
use crate::ui;
use crate::ui::sanitize::shown;
use client::{Connection, Error};
use protocol::second_factor::{Purpose, SignedDigests};
use protocol::user::{ListUsers, UserRow, UserType};
use protocol::{Refusal, Secret, session};

/// The role of a user on the command line.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(super) enum Role {
    /// Owns and uses keys
    CryptoUser,
    /// Manages users
    Admin,
}

impl Role {
    pub(super) fn user_type(self) -> UserType {
        match self {
            Self::CryptoUser => UserType::Cu,
            Self::Admin => UserType::Co,
        }
    }
}

/// Returns the name of a role in the output.
pub(super) fn role(user_type: UserType) -> &'static str {
    match user_type {
        UserType::Co => "admin",
        UserType::Cu => "crypto-user",
        UserType::PreCo => "unactivated-admin",
        UserType::Au => "internal(APPLIANCE_USER)",
        UserType::Unknown => "unknown",
    }
}

/// A user's name and role in the output.
#[derive(Serialize)]
pub(super) struct User {
    username: String,
    role: &'static str,
}

impl User {
    pub(super) fn new(name: &str, user_type: UserType) -> Self {
        Self { username: name.to_lowercase(), role: role(user_type) }
    }
}

/// `login`
#[derive(Args)]
pub struct Login {
    /// User name
    #[arg(long, value_parser = NameParser)]
    username: String,
    /// Role of the user
    #[arg(long)]
    role: Role,
    /// Password; prompted for if omitted
    #[arg(long, value_parser = password::parse)]
    password: Option<Secret>,
    #[command(subcommand)]
    second_factor: Option<SecondFactor>,
}

#[derive(Subcommand)]
enum SecondFactor {
    /// Log in with multi-factor authentication (MFA), by signing a token file
    MfaTokenSign {
        /// Token file to write
        #[arg(long, value_hint = clap::ValueHint::FilePath)]
        token: String,
    },
}

impl Login {
    /// Returns the password in `CLOUDHSM_PIN`, whose form is `user:password`. Returns `None` if the command has a
    /// `--password`, or if the variable names another user.
    pub(super) fn pin(&self) -> Option<Secret> {
        let pin = Secret::new(env::var("CLOUDHSM_PIN").ok()?);
        let (name, password) = pin.expose().split_once(':')?;
        (self.password.is_none() && name.eq_ignore_ascii_case(&self.username))
            .then(|| Secret::new(password.to_owned()))
    }

    pub(super) fn run(self, session: &mut Session<'_>) -> CliResult {
        // A person may have taken over at a Markdown page's single command. The page's variables would otherwise
        // replace this login at the next line.
        session.variables.clear();
        session.connect()?;
        let pin = self.pin().filter(|_| session.takes_pin);
        let variables = pin.is_some().then_some("CLOUDHSM_PIN");
        let password = password::current(session, self.password.or(pin))?;
        let signed = match self.second_factor {
            None => None,
            Some(SecondFactor::MfaTokenSign { token }) => {
                let about = (Purpose::Login, self.role.user_type(), self.username.as_str());
                let file = token_file::prompt_for_signatures(session, &token, about)?;
                Some(DigestFile::signed(&file)?)
            }
        };
        session.result.record_user_effect(Effect::LoggedIn, self.role.user_type(), &self.username, &password);
        log_in(session, self.role.user_type(), &self.username, password, signed, variables)?;
        success(User::new(&self.username, self.role.user_type()))
    }
}

impl Session<'_> {
    /// Returns the name and role of the user who is logged in to the [shown cluster](Self::shown_cluster).
    pub(crate) fn login_name(&self) -> Option<String> {
        self.shown_cluster().user().map(|account| format!("{}({})", account.name, role(account.user_type)))
    }

    /// Logs in from environment variables, on each cluster on which `command` needs a login. `selected` is the cluster
    /// for a command that names none. If the variables are unset, the command itself reports the missing login.
    pub(crate) fn log_in_for(&mut self, command: &Command, selected: Option<&str>) -> Result<(), CliError> {
        if command.is_public() {
            return Ok(());
        }
        // Only a `replicate` command has a second cluster, whose variables begin with `DESTINATION_`.
        for (prefix, cluster) in ["", "DESTINATION_"].into_iter().zip(command.clusters()) {
            self.log_in_by_environment(prefix, cluster.as_deref().or(selected))?;
        }
        Ok(())
    }

    /// Logs in to a cluster if `CLOUDHSM_ROLE` and `CLOUDHSM_PIN` are set, each with this prefix.
    ///
    /// # Errors
    ///
    /// Fails if the values are malformed, or if the login fails.
    pub fn log_in_by_environment(&mut self, prefix: &str, cluster: Option<&str>) -> Result<(), CliError> {
        let variable = |name: &str| {
            let name = format!("{prefix}{name}");
            let overriding = self
                .variables
                .iter()
                .find(|(variable, _)| *variable == name)
                .map(|(_, value)| value.expose().to_owned());
            overriding.or_else(|| env::var(name).ok()).filter(|value| !value.is_empty())
        };
        let Some((role, pin)) = variable("CLOUDHSM_ROLE").zip(variable("CLOUDHSM_PIN")) else {
            return Ok(());
        };
        self.choose(cluster)?;
        // A Markdown page shows the variables that it sets, whereas those of the environment are easily forgotten.
        let pin_name = format!("{prefix}CLOUDHSM_PIN");
        let is_from_page = self.variables.iter().any(|(name, _)| *name == pin_name);
        let names = (!is_from_page).then(|| format!("{prefix}CLOUDHSM_ROLE and {pin_name}"));
        let pin = Secret::new(pin);

        let role = Role::from_str(&role, false)
            .map_err(|_| CliError(format!("CLOUDHSM_ROLE is {role:?}, and must be admin or crypto-user")))?;
        let Some((name, password)) = pin.expose().split_once(':') else {
            return Err(CliError::new("CLOUDHSM_PIN must be <user>:<password>"));
        };
        self.connect()?;
        log_in(self, role.user_type(), name, Secret::new(password.to_owned()), None, names.as_deref())
    }
}

/// Logs in on all HSMs of the selected cluster, replacing an earlier login. If the credentials come from environment
/// variables, `variables` has their names, which are reported after a refusal.
pub(super) fn log_in(
    session: &mut Session<'_>,
    user_type: UserType,
    name: &str,
    password: Secret,
    second_factor: Option<SignedDigests>,
    variables: Option<&str>,
) -> Result<(), CliError> {
    // No user has an empty password. Sending one would only add a failed login toward the user's lockout.
    if password.expose().is_empty() {
        return Err(CliError::new("No password was given"));
    }
    if session.cluster().only_reads() {
        last_try::spare(&user_lists(session)?, user_type, name).map_err(|reason| {
            session.result.fail(ErrorKind::Withheld, &format!("login failed: {reason}"));
            CliError(reason)
        })?;
    }
    let login = session::Login { user_type, name: name.to_owned(), password, second_factor };
    let logged_in = session.wait(async |cluster| cluster.log_in(login).await);
    if let (Err(Error::Refused(_)), Some(variables)) = (&logged_in, variables) {
        ui::report(&format!("The credentials of the refused login come from {variables}"));
    }
    if let Err(Error::Refused(Refusal::LoginFailure | Refusal::UserLockedOut)) = logged_in {
        advise_of_lockout(session, user_type, name);
    }
    Ok(logged_in?)
}

/// Shows a hint with the number of login attempts that the user has left. If none is left, the hint names
/// `hsmd unlock`, because the error itself names only the remedy of an admin.
fn advise_of_lockout(session: &mut Session<'_>, user_type: UserType, name: &str) {
    let users_by_hsm = user_lists(session).unwrap_or_default();
    if session.cluster().only_reads() {
        last_try::report_countdown(&users_by_hsm, user_type, name);
    }
    let Some((_, user)) = nearest_to_lockout(&users_by_hsm, user_type, name) else { return };
    let who = format!("{} {}", role(user_type), shown(name));
    let advice =
        tries_left(user, &who).unwrap_or_else(|| unlock_keeping_password(user_type, name, "password"));
    session.console.hint(&advice);
}

/// Returns the users of each HSM that responds.
fn user_lists(session: &mut Session<'_>) -> Result<Vec<Vec<UserRow>>, CliError> {
    Ok(session.send_to_all(ListUsers)?.into_iter().map(|(_, users)| users).collect())
}

pub(super) fn log_out(session: &mut Session<'_>) -> CliResult {
    session.variables.clear();
    if session.account().is_none() {
        return Err(CliError::new("Nobody is logged in"));
    }
    session.run(Connection::log_out)?;
    success("Logout successful")
}
