//! Logging in again after a connection was lost, when the operator chooses to retry.
//!
//! Elsewhere, a new connection can join a login by presenting a ticket that the HSM has issued. But an HSM that
//! has restarted no longer knows its tickets, so this module needs the password. The password is kept only if the
//! caller requests that, with [`Cluster::keep_login`].

use std::time::Instant;

use super::round::Execute;
use super::{Cluster, LoggedInUser, PreparedRequest, Server, ServerError, ServerResult};
use protocol::Operation;
use protocol::quorum::ListTokens;
use protocol::session::{Login, ResumeLogin};
use protocol::user::{ChangePassword, UserType};

/// A login that can be repeated.
pub(super) struct KeptLogin {
    login: Login,
    began: Instant,
}

impl Cluster {
    /// Keeps this login, so that [`Choice::Retry`](super::Choice::Retry) can repeat it on server `number`. A login with
    /// a second factor cannot be repeated, and is not kept.
    pub fn keep_login(&mut self, number: usize, login: &Login) {
        self.forget_login(number);
        if login.second_factor.is_none() {
            self.kept_logins.insert(number, KeptLogin { login: login.clone(), began: Instant::now() });
        }
    }

    /// Wipes the login that is kept for a server.
    pub fn forget_login(&mut self, number: usize) {
        self.kept_logins.remove(&number);
    }

    /// Returns the user whose login is kept for a server.
    #[must_use]
    pub fn kept_login(&self, number: usize) -> Option<LoggedInUser> {
        let Login { user_type, name, .. } = &self.kept_logins.get(&number)?.login;
        Some(LoggedInUser { user_type: *user_type, name: name.clone() })
    }

    /// Call this after a server has changed a password. If the login that is kept for the server is that user's, it
    /// gets the new password.
    pub fn password_changed(&mut self, number: usize, change: &ChangePassword) {
        let Some(KeptLogin { login, .. }) = self.kept_logins.get_mut(&number) else { return };
        if login.user_type == change.user_type && login.name.eq_ignore_ascii_case(&change.name) {
            login.password = change.password.clone();
            // The initial officer (PRECO) becomes a crypto officer when its password is changed.
            if login.user_type == UserType::PreCo {
                login.user_type = UserType::Co;
            }
        }
    }

    /// Repeats the kept login on a server, and returns the user. Returns `None` if no login is kept, or if the server
    /// refuses it. A refused login is forgotten, because the HSM would count each further attempt with a wrong
    /// password.
    ///
    /// # Errors
    ///
    /// If the server does not respond.
    pub async fn resume_login(&mut self, number: usize) -> ServerResult<Option<LoggedInUser>> {
        self.forget_logins_if_ended(number).await;
        let Some(kept) = self.kept_logins.get(&number) else { return Ok(None) };
        match self.repeat_login(number, kept.login.clone(), kept.began).await {
            Ok(()) => Ok(self.kept_login(number)),
            Err(ServerError::Refused(_)) => {
                self.forget_login(number);
                Ok(None)
            }
            // `NoAnswer` would tell the caller that its change may have been made, but only the login is in doubt.
            Err(ServerError::NoAnswer(reason)) => Err(ServerError::NotReached(reason)),
            Err(error) => Err(error),
        }
    }

    /// Repeats a login that began earlier, unless the server has closed the user's sessions since.
    pub(crate) async fn repeat_login(
        &mut self,
        number: usize,
        login: Login,
        began: Instant,
    ) -> ServerResult<()> {
        let age_ms = u64::try_from(began.elapsed().as_millis()).unwrap_or(u64::MAX);
        self.execute_on(number, ResumeLogin { login, age_ms }).await
    }

    async fn execute_on<O: Operation>(&mut self, number: usize, operation: O) -> ServerResult<O::Reply> {
        let request =
            PreparedRequest::new(operation).map_err(|error| ServerError::Refused(error.refusal()))?;
        self.call_one::<_, Execute>(number, &request).await
    }

    /// Forgets all kept logins if an officer has closed the user's sessions while server `number` was down. That server
    /// cannot know of it, so this function sends a request to the other servers on which the user is logged in. If one
    /// of them refuses with `NotLoggedIn`, `Cluster::complete` wipes the kept logins.
    async fn forget_logins_if_ended(&mut self, number: usize) {
        let Some(user) = self.kept_login(number) else { return };
        let others =
            self.servers.iter().filter(|server| server.is_connected() && server.login() == Some(&user));
        let others: Vec<_> = others.map(Server::number).collect();
        // Any request that needs a login will do. The error can be ignored, because `ListTokens` can always be encoded.
        let _ = self.read(&others, ListTokens).await;
    }
}
