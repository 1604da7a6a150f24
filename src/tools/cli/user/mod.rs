//! The `user` commands of `cloudhsm-cli`, which manage the accounts of a cluster. Each HSM has its own copy of every
//! account, so a command may find a user on only some of the HSMs.

mod delete;
mod list;
mod mfa;
mod repeat;
mod replicate;

use std::borrow::Borrow;
use std::collections::BTreeMap;

use clap::{Args, Subcommand};

use super::approval::ApprovalOption;
use super::login::{Role, User, role};
use super::password;
use super::replication::recall;
use super::response::{CliError, CliResult, success, success_with};
use super::session::Session;
use super::user_name::NameParser;
use crate::tools::advice::similar_user;
use crate::tools::outcome::Effect;
use crate::tools::{Bearing, Intent};
use crate::ui::sanitize::shown;
use client::Error;
use delete::Delete;
use protocol::direction::{Account, RecallPast};
use protocol::user::{ChangePassword, CreateUser, ListUsers, ResetCredentials, UserRow, is_name};
use protocol::{Operation, Refusal, Secret};
use repeat::own_account_advice;
use replicate::Replicate;

pub(super) use repeat::Repeated;

/// `user`
#[derive(Subcommand)]
pub enum Command {
    /// Create a user
    Create(Create),
    /// Delete a user who owns no keys
    Delete(Delete),
    /// List all users
    List,
    /// Change a user's password, which also unlocks the user
    ///
    /// The user's quorum public key still approves afterwards. To take over the account of someone who has left, pass
    /// `--deregister-quorum true`.
    ChangePassword(ChangePasswordCommand),
    /// Set up or remove multi-factor authentication (MFA)
    #[command(subcommand)]
    ChangeMfa(mfa::Command),
    /// Register a public key for quorum authentication
    #[command(subcommand)]
    ChangeQuorum(mfa::Quorum),
    /// Replicate a user to a cloned cluster
    Replicate(Replicate),
}

/// The options that name a user and the user's role.
#[derive(Args)]
pub(super) struct UserOptions {
    /// User name
    #[arg(long, value_parser = NameParser)]
    pub(super) username: String,
    /// Role of the user
    #[arg(long)]
    pub(super) role: Role,
}

impl UserOptions {
    /// Returns the user as a command's JSON output shows it.
    pub(super) fn shown(&self) -> User {
        User::new(&self.username, self.role.user_type())
    }

    fn is(&self, user: &UserRow) -> bool {
        user.user_type == self.role.user_type() && user.name.eq_ignore_ascii_case(&self.username)
    }

    /// Returns the user's entry on each HSM that responds, by the HSM's number. The entry is `None` if that HSM lacks
    /// the user.
    pub(super) fn look_up(
        &self,
        session: &mut Session<'_>,
    ) -> Result<BTreeMap<usize, Option<UserRow>>, CliError> {
        Ok(self.entries(session.send_to_all(ListUsers)?))
    }

    /// Works like [`look_up`](Self::look_up) for a user who should exist, and suggests a similar name if no HSM has the
    /// user.
    fn look_up_existing(
        &self,
        session: &mut Session<'_>,
    ) -> Result<BTreeMap<usize, Option<UserRow>>, CliError> {
        let lists = session.send_to_all(ListUsers)?;
        let users = || lists.iter().flat_map(|(_, users)| users);
        if let Some(other) =
            similar_user(users(), &self.username).filter(|_| !users().any(|user| self.is(user)))
        {
            session.console.hint(&format!("Did you mean {} {}?", role(other.user_type), shown(&other.name)));
        }
        Ok(self.entries(lists))
    }

    /// Call this if `user create` cannot reach all HSMs. One that is left out may have missed the deletion of a user of
    /// this name, who would then get the new user's keys. `reachable` has the numbers of the HSMs that respond.
    fn refuse_reused_name(
        &self,
        session: &mut Session<'_>,
        mut reachable: impl Iterator<Item = usize>,
    ) -> Result<(), CliError> {
        if !session.outlives_run {
            return Ok(());
        }
        let account = Account::new(self.role.user_type(), &self.username);
        let evidence = recall(session, RecallPast { users: vec![account.clone()], keys: Vec::new() });
        if reachable.any(|number| evidence.is_first_reuse(&account, number)) {
            return Err(CliError::new(
                "A user of this name was deleted, so the name is reused on all HSMs or on none. When all HSMs are \
                 running, complete the deletion with user delete if user list still shows the user. To bring the same \
                 user back instead, use createUser in the server mode of cloudhsm_mgmt_util",
            ));
        }
        Ok(())
    }

    fn entries(&self, lists: Vec<(usize, Vec<UserRow>)>) -> BTreeMap<usize, Option<UserRow>> {
        let find_user = |users: Vec<UserRow>| users.into_iter().find(|user| self.is(user));
        lists.into_iter().map(|(number, users)| (number, find_user(users))).collect()
    }
}

#[derive(Args)]
pub(super) struct Create {
    #[command(flatten)]
    user: UserOptions,
    /// Password; prompted for if omitted
    #[arg(long, value_parser = password::parse)]
    password: Option<Secret>,
    #[command(flatten)]
    approval_option: ApprovalOption,
}

#[derive(Args)]
pub(super) struct ChangePasswordCommand {
    #[command(flatten)]
    user: UserOptions,
    /// New password; prompted for if omitted
    #[arg(long, value_parser = password::parse)]
    password: Option<Secret>,
    #[command(flatten)]
    approval_option: ApprovalOption,
    /// Also remove MFA, and with it the quorum public key
    #[arg(long, value_name = "true", num_args = 0..=1, default_missing_value = "true")]
    deregister_mfa: Option<bool>,
    /// Also remove the quorum public key
    #[arg(long, value_name = "true", num_args = 0..=1, default_missing_value = "true")]
    deregister_quorum: Option<bool>,
}

impl Command {
    pub(super) fn intent(&self) -> Intent {
        match self {
            Self::Delete(_) => Intent::Delete,
            Self::List => Intent::Read,
            Self::Create(_) | Self::Replicate(_) => Intent::Change,
            Self::ChangePassword(_) | Self::ChangeMfa(_) | Self::ChangeQuorum(_) => Intent::Change,
        }
    }

    pub(super) fn run(self, session: &mut Session<'_>) -> CliResult {
        // `replicate` connects by itself, to the two clusters that its options name.
        if !matches!(self, Self::Replicate(_)) {
            session.connect()?;
        }
        match self {
            Self::Create(create) => create.run(session),
            Self::Delete(delete) => delete.run(session),
            Self::List => success_with("users", list::users(session)?),
            Self::ChangePassword(change) => change.run(session),
            Self::ChangeMfa(command) => command.run(session),
            Self::ChangeQuorum(command) => command.run(session),
            Self::Replicate(replicate) => replicate.run(session),
        }
    }
}

impl Create {
    fn run(self, session: &mut Session<'_>) -> CliResult {
        if !is_name(&self.user.username) {
            return Err(CliError::new("A username has 1 to 31 letters, digits and _"));
        }
        let password = password::new(session, self.password)?;
        self.approval_option.submit(session)?;
        // An earlier attempt may have created the user on only some HSMs. If the user has the same password there, this
        // command creates the user on the other HSMs.
        let found = self.user.look_up(session)?;
        let hsms_with_user = hsms_where(&found, Option::is_some);
        if hsms_with_user == session.cluster().members() {
            session.result.bearing = Bearing::Nothing;
            return Err(Refusal::UserExists.into());
        }
        if !hsms_with_user.is_empty() || found.len() < session.cluster().members().len() {
            self.user.refuse_reused_name(session, found.keys().copied())?;
        }
        let copies = found.iter().filter_map(|(number, user)| Some((*number, user.as_ref()?)));
        Repeated::Creation.check_password(session, &Vec::from_iter(copies), &password)?;
        let user_type = self.user.role.user_type();
        let name = self.user.username.to_lowercase();
        session.result.record_user_effect(Effect::UserCreated, user_type, &name, &password);
        session.change(&hsms_with_user, CreateUser { user_type, name, password, second_factor: None })?;
        success(self.user.shown())
    }
}

impl ChangePasswordCommand {
    fn run(self, session: &mut Session<'_>) -> CliResult {
        let found = self.user.look_up_existing(session)?;
        if found.values().flatten().any(|user| user.second_factor) && self.deregister_mfa != Some(true) {
            return Err(CliError::new(
                "The user has a second factor: change both with user change-mfa token-sign, or remove it with --deregister-mfa",
            ));
        }
        let password = password::new(session, self.password)?;
        self.approval_option.submit(session)?;
        let user_type = self.user.role.user_type();
        let name = self.user.username.clone();
        session.result.record_user_effect(Effect::PasswordChanged, user_type, &name, &password);
        let change = ChangePassword { user_type, name, password, second_factor: None };
        if self.deregister_quorum == Some(true) {
            change_password_of(session, ResetCredentials(change))?;
        } else {
            change_password_of(session, change)?;
        }
        success(self.user.shown())
    }
}

/// Changes a password on all HSMs. If users change their own password and the change misses an HSM, the error tells
/// them not to repeat the command.
fn change_password_of<O>(session: &mut Session<'_>, change: O) -> Result<(), CliError>
where
    O: Operation + Borrow<ChangePassword>,
{
    let coverage = session.coverage;
    let own_advice = own_account_advice(session, change.borrow());

    match (session.wait(async |cluster| cluster.change_password(change, coverage).await), own_advice) {
        (Err(Error::Partial { done, missed }), Some(advice)) => Err(CliError::partial(done, &missed, advice)),
        (changed, _) => changed.map_err(|error| session.describe(error, &[])),
    }
}

/// Returns the numbers of the HSMs whose entry for the user satisfies a predicate.
fn hsms_where(
    found: &BTreeMap<usize, Option<UserRow>>,
    is_selected: fn(&Option<UserRow>) -> bool,
) -> Vec<usize> {
    found.iter().filter(|(_, user)| is_selected(user)).map(|(number, _)| *number).collect()
}
