//! Logs a client in and out, and gets and submits the quorum tokens that belong to its login.
//!
//! All connections of a client share one login. The connection that logs in stores the login in the client's state, and
//! the other connections then *join* it on their own links.

use std::borrow::Borrow;
use std::sync::Arc;
use std::time::Duration;

use super::{Connection, Coverage};
use crate::cluster::{Cluster, LoggedInUser, PreparedRequest, ServerError, WaitPolicy, successful};
use crate::dispatch::send_to_one;
use crate::login::{SharedLogin, warn_if_refused};
use crate::tokens::{self, TokenError};
use crate::{Error, Missed};
use protocol::Refusal;
use protocol::quorum::{ApproveToken, GetToken, Token};
use protocol::session::{Login, Logout};
use protocol::user::ChangePassword;

/// How long a logout waits for a response before it closes the link instead.
pub(crate) const LOGOUT_WAIT: Duration = Duration::from_millis(100);

impl Connection {
    /// Logs all connections of the client in, replacing any earlier login.
    ///
    /// # Errors
    ///
    /// If a member refuses, or none responds. Then nobody is logged in.
    pub async fn log_in(&mut self, login: Login) -> Result<(), Error> {
        // The links stay open: a second factor is valid only on the links that received its challenges.
        self.end_shared_login();
        let results = self.send_login(&login).await?;
        let accepted: Vec<_> =
            results.iter().filter(|(_, result)| result.is_ok()).map(|(number, _)| *number).collect();
        // A refusal that only concerns one HSM, for example because it is shutting down, does not fail the login.
        let is_refused = results.iter().any(|(_, result)| {
            matches!(result, Err(ServerError::Refused(refusal)) if !super::is_specific_to_hsm(*refusal))
        });
        if accepted.is_empty() || is_refused {
            self.log_out().await?;
            let mut refused = self.missed(&results);
            refused.0.retain(|(_, error)| is_about_account(error));
            if !accepted.is_empty() && !refused.0.is_empty() {
                return Err(Error::PartialLogin(refused));
            }
            warn_if_refused(&login.password, &results);
            return Err(self.missed(&results).into_error());
        }
        for number in self.cluster.server_numbers().into_iter().filter(|number| !accepted.contains(number)) {
            // The member may still have the earlier login, so its link is dropped.
            self.cluster.detach(number);
        }
        self.share_login(login, &accepted).await;
        Ok(())
    }

    /// Ends the login of all connections of the client.
    ///
    /// # Errors
    ///
    /// If the request cannot be prepared. An HSM that does not respond causes no error.
    pub async fn log_out(&mut self) -> Result<(), Error> {
        self.end_shared_login();
        self.send_round(&self.members(), &PreparedRequest::new(Logout)?).await;
        self.disconnect_absent();
        Ok(())
    }

    /// Works like [`log_out`](Self::log_out), but waits only briefly. The links of the members that have not confirmed
    /// the logout by then are closed, which ends their login too.
    pub(crate) async fn log_out_or_disconnect(&mut self) {
        self.end_shared_login();
        self.probes.clear();
        let Ok(logout) = PreparedRequest::new(Logout) else { return self.close().await };
        let ready = self.ready_members();
        self.cluster.wait_policy = WaitPolicy::AtMost(LOGOUT_WAIT);
        let results = self.cluster.execute(&ready, &logout).await;
        let logged_out = successful(&ready, &results);
        for number in self.cluster.server_numbers().into_iter().filter(|number| !logged_out.contains(number))
        {
            self.cluster.disconnect(number).await;
        }
        // If an HSM had ended this login already, its refusal of the logout has set this flag. The flag must not end
        // the next login.
        self.cluster.was_logged_out = false;
    }

    /// Returns the user who is logged in.
    #[must_use]
    pub fn user(&self) -> Option<LoggedInUser> {
        let shared_login = self.shared.state().login.clone()?;
        Some(LoggedInUser {
            user_type: shared_login.login().user_type,
            name: shared_login.login().name.to_lowercase(),
        })
    }

    /// Changes a password, by [`ChangePassword`] or [`ResetCredentials`](protocol::user::ResetCredentials).
    /// If it is the user's own, new connections log in with the new one.
    ///
    /// # Errors
    ///
    /// Unless all members have the new password.
    pub async fn change_password<O>(&mut self, change: O, coverage: Coverage) -> Result<(), Error>
    where
        O: protocol::Operation + Borrow<ChangePassword>,
    {
        let ChangePassword { user_type, name, password, .. } = change.borrow().clone();
        let changed = self.change(&[], change, coverage).await;
        let is_own = self.user() == Some(LoggedInUser { user_type, name: name.to_lowercase() });
        if is_own && matches!(changed, Ok(()) | Err(Error::Partial { .. })) {
            let ready = self.ready_members();
            self.share_login(Login { user_type, name, password, second_factor: None }, &ready).await;
        }
        changed
    }

    /// Checks a password by logging in to one member on a separate link, and logging out again. A wrong password counts
    /// as a failed login on that member.
    ///
    /// Unlike [`log_in`](Self::log_in), this method gives no [notes](files::password_notes) about a refused password.
    /// It serves to find out whether a user already has a password that is about to be set, and the caller has already
    /// warned of whitespace in that password.
    ///
    /// # Errors
    ///
    /// If the member refuses the login, or does not respond.
    pub async fn try_login(&mut self, number: usize, login: Login) -> Result<(), Error> {
        let server = self.cluster.servers().get(number).ok_or(Error::Unreachable(Missed::default()))?;
        let mut separate = Cluster::new(
            vec![(*server.dial()).clone()],
            self.settings().limits,
            self.cluster.interrupt().clone(),
        );
        // The password must not go to another cluster, even if the address now leads to one.
        separate.required_cluster = server.identity().cloned();
        separate.open(&[0], |_| (), |_, _| ()).await;
        let result = send_to_one(&mut separate, 0, login).await;
        if result.is_ok() {
            // Closing the link would end the login too, but on a slow HSM perhaps only after the caller's next
            // change has arrived. An HSM refuses some changes of a user who is logged in.
            let _ = send_to_one(&mut separate, 0, Logout).await;
        }
        separate.close().await;
        result.map_err(|error| Missed(vec![(self.name(number), error)]).into_error())
    }

    /// Gets a quorum token from each member that responds. If the operation to approve concerns `keys`, only the
    /// members that have those keys are asked.
    ///
    /// # Errors
    ///
    /// If no member issues a token.
    pub async fn tokens(&mut self, keys: &[&super::Key], get: &GetToken) -> Result<Vec<Token>, Error> {
        let (mut ready, mut results) = self.split_by_readiness(&self.members());
        ready.retain(|number| super::is_holder_of_all(keys, *number));
        let issued = tokens::get_tokens(self.for_fan_out(), &ready, get).await?;
        self.update_health();
        let to_server_error = |error| match error {
            TokenError::Failed(error) => error,
            TokenError::Foreign => ServerError::NotReached(error.to_string()),
        };
        results.extend(issued.into_iter().map(|(number, token)| (number, token.map_err(to_server_error))));
        Ok(self.replies(keys, results)?.into_iter().map(|(_, token)| token).collect())
    }

    /// Submits one user's signature of the quorum tokens that this connection has got. A repeated approval counts once.
    ///
    /// # Errors
    ///
    /// If a member refuses it.
    pub async fn approve(&mut self, approval: ApproveToken) -> Result<(), Error> {
        let ready = self.ready_members();
        let submission = tokens::approve(self.for_fan_out(), &ready, vec![approval]).await?;
        self.update_health();
        let results_of_both_rounds = [submission.rehearsed, submission.performed].concat().concat();
        match self.missed(&results_of_both_rounds).into_error() {
            Error::Refused(refusal) if refusal != Refusal::AlreadyApproved => Err(Error::Refused(refusal)),
            // The approved operation itself reports the HSMs that do not respond.
            _ => Ok(()),
        }
    }

    /// Logs the client out, because an HSM has ended this connection's login. Does nothing if the epochs differ,
    /// because that login has then ended already, and the client may have a newer one.
    pub(super) fn end_login(&mut self) {
        let mut state = self.shared.state();
        if state.epoch == self.epoch && state.login.is_some() {
            tracing::warn!(
                "logged out: an officer has closed the user's sessions, or the password has changed"
            );
            state.end_login();
        }
    }

    /// Ends the login in the client's state. That advances the client's *epoch*, which makes the other connections drop
    /// their links. This connection advances its own epoch too, and so keeps its links, unless they were outdated
    /// already.
    fn end_shared_login(&mut self) {
        let mut state = self.shared.state();
        if state.epoch == self.epoch && state.login.is_some() {
            self.epoch = self.epoch.wrapping_add(1);
            self.probes.clear();
        }
        state.end_login();
    }

    /// Lets the client's other connections join a login that the members in `accepted` have accepted.
    async fn share_login(&mut self, login: Login, accepted: &[usize]) {
        let shared_login = SharedLogin::of(self.for_fan_out(), accepted, login).await;
        self.shared.state().login = Some(Arc::new(shared_login));
        self.update_health();
    }
}

/// Returns whether an HSM has refused a login because of the state in which it has the account.
fn is_about_account(error: &ServerError) -> bool {
    matches!(
        error,
        ServerError::Refused(Refusal::LoginFailure | Refusal::UserLockedOut | Refusal::NoSuchUser)
    )
}
