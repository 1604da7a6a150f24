//! Keeps an application's retries from locking its user out of an HSM that has missed a change of the password.
//!
//! A password is *disputed* if one HSM has accepted it and another has refused it. Each further refusal would count
//! toward a lockout. So the HSM that has refused gets the password again only once a ticket of another HSM shows that
//! both have the same password. A ticket costs no attempt.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};

use super::{Connection, ProbeEffort};
use crate::Error;
use crate::cluster::{PreparedRequest, Server, ServerError, ServerResult};
use crate::dispatch::{ServerResults, send_to_one};
use protocol::Refusal;
use protocol::session::{GetTicket, JoinLogin, Login, Ticket};

/// The latest refusals of disputed passwords. Each entry has a hash of the credentials in its upper half, and a hash of
/// the HSM's ID in its lower half. If two hashes collide, a login only takes longer.
///
/// The entries belong to the process, because an application may create a new client for each retry. They need no lock,
/// which a `fork` could leave locked.
static REFUSALS: [AtomicU64; 64] = [const { AtomicU64::new(0) }; 64];

/// The number of entries that were ever added to [`REFUSALS`].
static ADDED: AtomicUsize = AtomicUsize::new(0);

const WRONG_PASSWORD: ServerError = ServerError::Refused(Refusal::LoginFailure);

impl Connection {
    /// Sends a login to the members, and returns one result for each.
    pub(super) async fn send_login(&mut self, login: &Login) -> Result<ServerResults<()>, Error> {
        let request = PreparedRequest::new(login.clone())?;
        let credentials =
            short_hash((login.user_type.to_string(), login.name.to_lowercase(), login.password.expose()))
                << 32;
        let is_disputed =
            REFUSALS.iter().any(|entry| entry.load(Ordering::Relaxed) >> 32 == credentials >> 32);
        let results = if is_disputed {
            self.send_disputed_login(login, &request, credentials).await
        } else {
            self.fan_out(&request, ProbeEffort::Fresh).await
        };

        if results.iter().any(|(_, result)| result.is_ok()) {
            for (number, result) in &results {
                let entry = self.entry(credentials, *number);
                match (result, slot_of(entry)) {
                    (Ok(()), Some(slot)) => slot.store(0, Ordering::Relaxed),
                    (Err(error), None) if *error == WRONG_PASSWORD => add(entry),
                    _ => {}
                }
            }
        }
        Ok(results)
    }

    async fn send_disputed_login(
        &mut self,
        login: &Login,
        request: &PreparedRequest<Login>,
        credentials: u64,
    ) -> ServerResults<()> {
        self.prepare(ProbeEffort::Fresh).await;
        let has_refused =
            |number: &usize| self.is_ready(*number) && slot_of(self.entry(credentials, *number)).is_some();
        let (doubtful, others): (Vec<_>, Vec<_>) = self.members().into_iter().partition(has_refused);

        let mut results = self.send_round(&others, request).await;
        let ticket = match results.iter().find(|(_, result)| result.is_ok()) {
            Some((number, _)) => send_to_one(&mut self.cluster, *number, GetTicket).await.ok(),
            None => None,
        };
        for number in doubtful {
            let result = match &ticket {
                Some(ticket) => self.log_in_if_same_password(number, login, ticket).await,
                None => Err(ServerError::NotReached(
                    "not asked, because it has refused this password before".to_owned(),
                )),
            };
            results.push((number, result));
        }
        results.sort_by_key(|(number, _)| *number);
        results
    }

    /// Shows a member the ticket of another member, and sends the password unless the ticket reveals that it is wrong.
    async fn log_in_if_same_password(
        &mut self,
        number: usize,
        login: &Login,
        ticket: &Ticket,
    ) -> ServerResult<()> {
        let join = JoinLogin { user_type: login.user_type, name: login.name.clone(), ticket: ticket.clone() };
        match send_to_one(&mut self.cluster, number, join).await {
            Err(ServerError::Refused(Refusal::PasswordChanged)) => Err(WRONG_PASSWORD),
            // The ticket has the right password, but an HSM accepts only its own tickets.
            Err(ServerError::Refused(Refusal::LoginFailure)) => {
                send_to_one(&mut self.cluster, number, login.clone()).await
            }
            other => other,
        }
    }

    /// Returns the entry of [`REFUSALS`] that stands for a refusal by this member.
    fn entry(&self, credentials: u64, number: usize) -> u64 {
        credentials | short_hash(self.cluster.servers().get(number).and_then(Server::hsm_id))
    }
}

fn slot_of(entry: u64) -> Option<&'static AtomicU64> {
    REFUSALS.iter().find(|slot| slot.load(Ordering::Relaxed) == entry)
}

/// Adds an entry in place of the oldest.
fn add(entry: u64) {
    if let Some(slot) = REFUSALS.get(ADDED.fetch_add(1, Ordering::Relaxed) % REFUSALS.len()) {
        slot.store(entry, Ordering::Relaxed);
    }
}

/// Returns a hash of 32 bits.
fn short_hash(value: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish() >> 32
}
