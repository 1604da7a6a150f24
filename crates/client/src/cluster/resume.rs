//! Logging in again after a connection was lost, when the operator chooses to retry.
//!
//! A restarted HSM knows no ticket, so this needs the password, which is kept only if the caller requests that.

use std::time::Instant;

use super::round::Execute;
use super::{Cluster, LoggedInUser, PreparedRequest, Server, ServerError, ServerResult};
use protocol::quorum::ListTokens;
use protocol::session::{Login, ResumeLogin};
use protocol::user::{ChangePassword, UserType};
use protocol::{Operation, Refusal};

/// A login that can be repeated.
pub(super) struct KeptLogin {
    login: Login,
    began: Instant,
}

impl Cluster {
    /// Lets [`Choice::Retry`](super::Choice::Retry) repeat this login on a server. One with a second factor cannot be
    /// repeated.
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

    /// Updates the kept login after a server has changed a password, if it is that user's.
    pub fn password_changed(&mut self, number: usize, change: &ChangePassword) {
        let Some(KeptLogin { login, .. }) = self.kept_logins.get_mut(&number) else { return };
        if login.user_type == change.user_type && login.name.eq_ignore_ascii_case(&change.name) {
            login.password = change.password.clone();
            if login.user_type == UserType::PreCo {
                login.user_type = UserType::Co;
            }
        }
    }

    /// Repeats the kept login on a server. `None` if there is none, or if it has ended. A refused login is never tried
    /// again, because the HSM counts wrong passwords.
    ///
    /// # Errors
    ///
    /// If the server does not respond.
    pub async fn resume_login(&mut self, number: usize) -> ServerResult<Option<LoggedInUser>> {
        self.check_other_logins(number).await;
        let Some(kept) = self.kept_logins.get(&number) else { return Ok(None) };
        match self.repeat_login(number, kept.login.clone(), kept.began).await {
            Ok(()) => Ok(self.kept_login(number)),
            Err(ServerError::Refused(_)) => {
                self.forget_login(number);
                Ok(None)
            }
            // Only the login is in doubt, not the caller's change.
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
        match self.execute_on(number, ResumeLogin { login: login.clone(), age_ms }).await {
            Err(ServerError::Refused(Refusal::OlderRelease)) => self.execute_on(number, login).await,
            result => result,
        }
    }

    async fn execute_on<O: Operation>(&mut self, number: usize, operation: O) -> ServerResult<O::Reply> {
        let request =
            PreparedRequest::new(operation).map_err(|error| ServerError::Refused(error.refusal()))?;
        self.call_one::<_, Execute>(number, &request).await
    }

    /// Finds out whether an officer has closed the user's sessions on the other servers while this one was down. A
    /// response that says so wipes the kept logins.
    async fn check_other_logins(&mut self, number: usize) {
        let Some(user) = self.kept_login(number) else { return };
        let others =
            self.servers.iter().filter(|server| server.is_connected() && server.login() == Some(&user));
        let others: Vec<_> = others.map(Server::number).collect();
        // Any request that needs a login will do, and this one can always be encoded.
        let _ = self.read(&others, ListTokens).await;
    }
}
