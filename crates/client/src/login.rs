//! Logs in to and out of every HSM of a cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Instant;

use crate::cluster::{Cluster, PrepareError, Server, ServerError, ServerResult};
use crate::dispatch::{ServerResults, send_to_each, send_to_one};
use protocol::session::{GetTicket, JoinLogin, Login, Logout, Ticket};
use protocol::{Refusal, Secret};

/// Logs in to every HSM. [`outcome`] says whether the user is logged in.
///
/// # Errors
///
/// Fails if the login cannot be sent to any HSM.
pub async fn log_in(cluster: &mut Cluster, login: Login) -> Result<ServerResults<()>, PrepareError> {
    let password = login.password.clone();
    let results = send_to_each(cluster, &cluster.server_numbers(), login).await?;
    warn_if_refused(&password, &results);
    Ok(results)
}

/// If an HSM has refused a login, warns of any whitespace or quotation marks around the password.
pub fn warn_if_refused(password: &Secret, results: &[(usize, ServerResult<()>)]) {
    if results.iter().any(|(_, result)| matches!(result, Err(ServerError::Refused(_)))) {
        files::warn_of_line_break(password.expose());
    }
}

/// Ends the login on every HSM, which deletes the session's keys there.
///
/// # Errors
///
/// Fails if the request cannot be sent to any HSM.
pub async fn log_out(cluster: &mut Cluster) -> Result<ServerResults<()>, PrepareError> {
    send_to_each(cluster, &cluster.server_numbers(), Logout).await
}

/// Decides whether a login holds for the cluster. One accepting HSM is enough if the others were not reached, or their
/// requests were interrupted. Any other error fails the login. After a refusal, for example, the user may be locked out
/// on that HSM, or have another password there.
///
/// # Errors
///
/// Returns the first error that fails the login. If no HSM was reached, returns the first HSM's error, or `None` if
/// there is no HSM.
pub fn outcome(results: &ServerResults<()>) -> Result<(), Option<&ServerError>> {
    let is_absence =
        |error: &&ServerError| matches!(error, ServerError::NotReached(_) | ServerError::Interrupted);
    let errors = || results.iter().filter_map(|(_, result)| result.as_ref().err());
    match errors().find(|error| !is_absence(error)) {
        Some(refusal) => Err(Some(refusal)),
        None if results.iter().any(|(_, result)| result.is_ok()) => Ok(()),
        None => Err(errors().next()),
    }
}

/// A login that other connections of the same program can *join*. After a login with the password, each HSM issues a
/// *ticket*, which proves the login. Another connection presents the ticket instead of the password. That spares it the
/// password check, which takes an HSM a tenth of a second.
pub struct SharedLogin {
    login: Login,
    started: Instant,
    responses: Mutex<LoginResponses>,
}

/// The HSMs' responses to the login, by HSM ID.
#[derive(Default)]
struct LoginResponses {
    tickets: BTreeMap<String, Ticket>,
    /// The HSMs that refused the password. Sending it again would count as further failed logins, and lock the user
    /// out.
    refused: BTreeSet<String>,
}

/// A login has failed.
#[derive(Debug, thiserror::Error)]
pub enum LoginError {
    /// The error of the HSM that made the login fail, as [`outcome`] selects it.
    #[error(transparent)]
    Failed(ServerError),
    /// The request could not be prepared, so it was not sent.
    #[doc(alias = "NotSent")]
    #[error(transparent)]
    Unaskable(#[from] PrepareError),
    /// There is no HSM.
    #[error("the cluster has no HSM")]
    NoServer,
}

impl SharedLogin {
    /// Logs in to every HSM. If one of them refuses, nobody is logged in.
    ///
    /// # Errors
    ///
    /// Fails if the login does not hold for the cluster.
    pub async fn log_in(cluster: &mut Cluster, login: Login) -> Result<Self, LoginError> {
        let results = log_in(cluster, login.clone()).await?;
        if let Err(error) = outcome(&results) {
            let reason = error.map_or(LoginError::NoServer, |error| LoginError::Failed(error.clone()));
            log_out(cluster).await?;
            return Err(reason);
        }
        Ok(Self::of(cluster, &cluster.server_numbers(), login).await)
    }

    /// Makes a login that these HSMs have already accepted available to other connections, by requesting tickets.
    pub(crate) async fn of(cluster: &mut Cluster, scope: &[usize], login: Login) -> Self {
        let shared_login = Self { login, started: Instant::now(), responses: Mutex::default() };
        shared_login.get_tickets(cluster, scope).await;
        shared_login
    }

    pub(crate) fn login(&self) -> &Login {
        &self.login
    }

    /// Logs in on each of the cluster's connections that has no login.
    pub async fn join(&self, cluster: &mut Cluster) {
        let logged_out = cluster.servers().iter().filter(|server| server.login().is_none());
        for number in logged_out.map(Server::number).collect::<Vec<_>>() {
            let _ = self.join_one(cluster, number).await;
        }
    }

    /// Logs in on the connection to one HSM, with a ticket if possible, and otherwise with the password.
    ///
    /// If this HSM has issued no ticket, it is shown the ticket of another HSM. That ticket cannot log in, but it can
    /// reveal that this HSM has a different password. The password is then not sent, because it would count as a failed
    /// login.
    ///
    /// [`Refusal::LoginEnded`] means that the login is over, for the whole cluster.
    pub(crate) async fn join_one(&self, cluster: &mut Cluster, number: usize) -> ServerResult<()> {
        let id = hsm_id(cluster, number);
        let own_ticket = self.responses().tickets.get(&id).cloned();
        if let Some(ticket) = own_ticket.clone().or_else(|| self.responses().tickets.values().next().cloned())
        {
            let join = JoinLogin { user_type: self.login.user_type, name: self.login.name.clone(), ticket };
            match send_to_one(cluster, number, join).await {
                // The HSM does not know the ticket, so the password is tried below.
                Err(ServerError::Refused(Refusal::LoginFailure)) => {}
                // This HSM has accepted the password earlier, so the password was changed during the login.
                Err(ServerError::Refused(Refusal::PasswordChanged)) if own_ticket.is_some() => {
                    return Err(ServerError::Refused(Refusal::LoginEnded));
                }
                result => return result,
            }
        }

        if self.login.second_factor.is_some() {
            return Err(ServerError::Refused(Refusal::SecondFactorMissing));
        }
        let wrong_password = Err(ServerError::Refused(Refusal::LoginFailure));
        if self.responses().refused.contains(&id) {
            return wrong_password;
        }

        // The password must not revive a login that an officer has ended with `closeSessions`. An HSM that issued the
        // ticket would have responded with `LoginEnded` above. Any other HSM is told the age of the login, and compares
        // it with the time at which it last closed the user's sessions.
        let result = match own_ticket {
            Some(_) => send_to_one(cluster, number, self.login.clone()).await,
            None => cluster.repeat_login(number, self.login.clone(), self.started).await,
        };
        if result == wrong_password {
            self.responses().refused.insert(id);
        }
        result?;

        self.get_tickets(cluster, &[number]).await;
        Ok(())
    }

    /// Requests a ticket from each of these HSMs, and stores it. Failures are ignored, because without a ticket the
    /// next connection just sends the password again.
    async fn get_tickets(&self, cluster: &mut Cluster, scope: &[usize]) {
        let results = send_to_each(cluster, scope, GetTicket).await.unwrap_or_default();
        let tickets =
            results.into_iter().filter_map(|(number, result)| Some((hsm_id(cluster, number), result.ok()?)));
        self.responses().tickets.extend(tickets);
    }

    fn responses(&self) -> MutexGuard<'_, LoginResponses> {
        self.responses.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn hsm_id(cluster: &Cluster, number: usize) -> String {
    cluster.servers().get(number).and_then(Server::hsm_id).unwrap_or_default().to_owned()
}

#[cfg(test)]
mod tests {
    use super::outcome;
    use crate::cluster::ServerError;
    use protocol::Refusal;

    #[test]
    fn a_login_needs_one_hsm_that_accepts_it_and_none_that_refuses() {
        let refused = ServerError::Refused(Refusal::LoginFailure);
        let absent = ServerError::NotReached("no route".to_owned());
        let ok = || Ok(());
        assert_eq!(outcome(&vec![(0, ok()), (1, Err(absent.clone()))]), Ok(()));
        let other = outcome(&vec![(0, ok()), (1, Err(refused.clone()))]) == Err(Some(&refused));
        assert!(other, "an HSM that refuses decides");
        assert_eq!(outcome(&vec![(0, Err(absent.clone()))]), Err(Some(&absent)));
        assert_eq!(outcome(&Vec::new()), Err(None));
    }
}
