//! Logs in to and out of every HSM of a cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Instant;

use crate::ask::{Answers, ask, ask_single};
use crate::cluster::{Cluster, PrepareError, Server, ServerError, ServerResult};
use protocol::session::{GetTicket, JoinLogin, Login, Logout, Ticket};
use protocol::{Refusal, Secret};

/// Logs in to every HSM. [`outcome`] says whether the user is logged in.
///
/// # Errors
///
/// Fails if the login cannot be sent to any HSM.
pub async fn log_in(cluster: &mut Cluster, login: Login) -> Result<Answers<()>, PrepareError> {
    ask(cluster, &cluster.server_numbers(), login).await
}

/// Ends the login on every HSM, which deletes the session's keys there.
///
/// # Errors
///
/// Fails if the request cannot be sent to any HSM.
pub async fn log_out(cluster: &mut Cluster) -> Result<Answers<()>, PrepareError> {
    ask(cluster, &cluster.server_numbers(), Logout).await
}

/// Decides whether a login holds for the cluster. One accepting HSM is enough if the others are unreachable. Any
/// refusal fails the login, because the user may be locked out on that HSM, or have another password there.
///
/// # Errors
///
/// Returns the decisive error, or `None` if there is no HSM.
pub fn outcome(answers: &Answers<()>) -> Result<(), Option<&ServerError>> {
    let is_absence =
        |failure: &&ServerError| matches!(failure, ServerError::NotReached(_) | ServerError::Interrupted);
    let failures = || answers.iter().filter_map(|(_, answer)| answer.as_ref().err());
    match failures().find(|failure| !is_absence(failure)) {
        Some(refusal) => Err(Some(refusal)),
        None if answers.iter().any(|(_, answer)| answer.is_ok()) => Ok(()),
        None => Err(failures().next()),
    }
}

/// A login that other connections of the same program join with a ticket. That spares them the password check, which
/// takes an HSM a tenth of a second.
pub struct Joinable {
    login: Login,
    began: Instant,
    known: Mutex<Known>,
}

/// The HSMs' responses to the login, by HSM ID.
#[derive(Default)]
struct Known {
    tickets: BTreeMap<String, Ticket>,
    /// The HSMs that refused the password. Sending it again would count as further failed logins, and lock the user
    /// out.
    refused: BTreeSet<String>,
}

/// A login has failed.
#[derive(Debug, thiserror::Error)]
pub enum NotLoggedIn {
    /// The decisive error.
    #[error(transparent)]
    Failed(ServerError),
    /// The request could not be prepared, so it was not sent.
    #[error(transparent)]
    Unaskable(#[from] PrepareError),
    /// There is no HSM.
    #[error("the cluster has no HSM")]
    NoServer,
}

impl Joinable {
    /// Logs in to every HSM. If one of them refuses, nobody is logged in.
    ///
    /// # Errors
    ///
    /// Fails if the login does not hold for the cluster.
    pub async fn log_in(cluster: &mut Cluster, login: Login) -> Result<Self, NotLoggedIn> {
        let answers = log_in(cluster, login.clone()).await?;
        if let Err(failure) = outcome(&answers) {
            let reason =
                failure.map_or(NotLoggedIn::NoServer, |failure| NotLoggedIn::Failed(failure.clone()));
            log_out(cluster).await?;
            return Err(reason);
        }
        Ok(Self::of(cluster, &cluster.server_numbers(), login).await)
    }

    /// Takes over a login that these HSMs have accepted.
    pub(crate) async fn of(cluster: &mut Cluster, scope: &[usize], login: Login) -> Self {
        let joinable = Self { login, began: Instant::now(), known: Mutex::default() };
        joinable.get_tickets(cluster, scope).await;
        joinable
    }

    pub(crate) fn login(&self) -> &Login {
        &self.login
    }

    /// Sets the password for connections that join from now on.
    pub fn set_password(&mut self, password: Secret) {
        self.login.password = password;
        self.known = Mutex::default();
    }

    /// Logs in on each of the cluster's connections that has no login.
    pub async fn join(&self, cluster: &mut Cluster) {
        let without = cluster.servers().iter().filter(|server| server.login().is_none());
        for number in without.map(Server::number).collect::<Vec<_>>() {
            let _ = self.join_one(cluster, number).await;
        }
    }

    /// Logs one connection in. An HSM that does not know the ticket gets the password, unless the ticket shows that it would
    /// count as a wrong one. [`Refusal::LoginEnded`] means that the login is over, for the whole cluster.
    pub(crate) async fn join_one(&self, cluster: &mut Cluster, number: usize) -> ServerResult<()> {
        let id = hsm_id(cluster, number);
        let own = self.known().tickets.get(&id).cloned();
        if let Some(ticket) = own.clone().or_else(|| self.known().tickets.values().next().cloned()) {
            let join = JoinLogin { user_type: self.login.user_type, name: self.login.name.clone(), ticket };
            match ask_single(cluster, number, join).await {
                Err(ServerError::Refused(Refusal::LoginFailure | Refusal::OlderRelease)) => {}
                Err(ServerError::Refused(Refusal::PasswordChanged)) if own.is_some() => {
                    return Err(ServerError::Refused(Refusal::LoginEnded));
                }
                answer => return answer,
            }
        }
        if self.login.second_factor.is_some() {
            return Err(ServerError::Refused(Refusal::SecondFactorMissing));
        }
        let wrong = Err(ServerError::Refused(Refusal::LoginFailure));
        if self.known().refused.contains(&id) {
            return wrong;
        }
        // An HSM's own ticket has shown already that the sessions were not closed, and needs no clock for that.
        let answer = match own {
            Some(_) => ask_single(cluster, number, self.login.clone()).await,
            None => cluster.repeat_login(number, self.login.clone(), self.began).await,
        };
        if answer == wrong {
            self.known().refused.insert(id);
        }
        answer?;
        self.get_tickets(cluster, &[number]).await;
        Ok(())
    }

    /// Without a ticket, the next connection gives the password again.
    async fn get_tickets(&self, cluster: &mut Cluster, scope: &[usize]) {
        let answers = ask(cluster, scope, GetTicket).await.unwrap_or_default();
        let tickets =
            answers.into_iter().filter_map(|(number, answer)| Some((hsm_id(cluster, number), answer.ok()?)));
        self.known().tickets.extend(tickets);
    }

    fn known(&self) -> MutexGuard<'_, Known> {
        self.known.lock().unwrap_or_else(PoisonError::into_inner)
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
