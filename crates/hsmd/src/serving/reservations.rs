//! Short reservations between the two rounds of a change. They are not stored: a client whose connection ends has none.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use tokio::time::sleep;

use hsm::SessionId;
use protocol::message::{LEASE, Resource};
use protocol::user::UserType;
use protocol::{Refusal, Request};

/// All reservations of an HSM.
#[derive(Default)]
pub(crate) struct Reservations(Mutex<BTreeMap<Resource, Lease>>);

struct Lease {
    holder: SessionId,
    /// `None` while the change is performed.
    expires: Option<Instant>,
    /// The user whom the change is about.
    subject: Option<(UserType, String)>,
}

/// One connection's reservation; released when dropped.
pub(super) struct Reserved<'a> {
    all: &'a Reservations,
    resource: Resource,
    holder: SessionId,
}

impl Reservations {
    /// Reserves what a request changes, if anything.
    pub(super) fn take(&self, request: &Request, holder: SessionId) -> Result<Option<Reserved<'_>>, Refusal> {
        let Some(resource) = Resource::of(request) else { return Ok(None) };
        let mut leases = self.leases();
        if leases.get(&resource).is_some_and(Lease::is_valid) {
            return Err(Refusal::Reserved);
        }
        leases.insert(
            resource,
            Lease { holder, expires: Some(Instant::now() + LEASE), subject: subject(request) },
        );
        Ok(Some(Reserved { all: self, resource, holder }))
    }

    /// Holds a login back while its user is being changed. Otherwise this HSM would refuse in the second round what the
    /// others do.
    pub(super) async fn wait_if_login(&self, request: &Request) {
        let (Request::Login(_) | Request::ResumeLogin(_)) = request else { return };
        let (user, start) = (subject(request), Instant::now());
        let is_about_user = |lease: &Lease| lease.is_valid() && lease.subject == user;
        while start.elapsed() < LEASE
            && self.leases().get(&Resource::Administration).is_some_and(is_about_user)
        {
            sleep(Duration::from_millis(5)).await;
        }
    }

    fn leases(&self) -> MutexGuard<'_, BTreeMap<Resource, Lease>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Lease {
    fn is_valid(&self) -> bool {
        self.expires.is_none_or(|expires| Instant::now() < expires)
    }
}

impl Reserved<'_> {
    /// Keeps the reservation for as long as this request takes, if it is for that. It is refused if another client has had
    /// the resource in between.
    pub(super) fn redeem(self, request: &Request) -> Result<Option<Self>, Refusal> {
        if Resource::of(request) != Some(self.resource) {
            return Ok(None);
        }
        let mut leases = self.all.leases();
        leases
            .get_mut(&self.resource)
            .filter(|lease| lease.holder == self.holder)
            .ok_or(Refusal::Reserved)?
            .expires = None;
        Ok(Some(self))
    }
}

impl Drop for Reserved<'_> {
    fn drop(&mut self) {
        let mut leases = self.all.leases();
        if leases.get(&self.resource).is_some_and(|lease| lease.holder == self.holder) {
            leases.remove(&self.resource);
        }
    }
}

fn subject(request: &Request) -> Option<(UserType, String)> {
    request.subject().map(|(user_type, name)| (user_type, name.to_ascii_lowercase()))
}

#[cfg(test)]
mod tests {
    use super::{Instant, Refusal, Request, Reservations, SessionId};
    use protocol::key::{DeleteKey, KeyHandle};

    #[test]
    fn an_expired_reservation_is_taken_over_and_then_fenced_off() {
        let (all, request) =
            (Reservations::default(), Request::DeleteKey(DeleteKey { handle: KeyHandle(6) }));
        let first = all.take(&request, SessionId(1)).unwrap().unwrap();
        assert_eq!(all.take(&request, SessionId(2)).err(), Some(Refusal::Reserved));
        all.leases().values_mut().for_each(|lease| lease.expires = Some(Instant::now()));
        let second = all.take(&request, SessionId(2)).unwrap().unwrap();
        assert_eq!(first.redeem(&request).err(), Some(Refusal::Reserved));
        assert!(second.redeem(&request).unwrap().is_some());
        assert!(all.leases().is_empty());
    }
}
