//! Reservations: short leases between the dry run of a change and its commit.
//!
//! While one connection holds a resource, no other can reserve it, so conflicting changes have one order on all HSMs.
//! Reservations are not stored, because a restart also ends the connections on which their commits could arrive.
//!
//! Reservations also keep replication away from a change in progress. Versions without an order merge to what both
//! allow, so merging a copy from before a `share` with one from after it would revoke the share. Therefore an HSM
//! offers no key that is [reserved](Reservations::reserved), and discards a received copy if its [`ChangeWatch`] has
//! seen a client change that key since the copy was requested.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::{Duration, Instant};

use tokio::time::sleep;

use hsm::SessionId;
use protocol::message::{LEASE, Resource};
use protocol::user::UserType;
use protocol::{Refusal, Request};

/// All reservations of an HSM.
#[derive(Default)]
pub(crate) struct Reservations {
    leases: Mutex<BTreeMap<Resource, Lease>>,
    watch: Mutex<Weak<ChangeWatch>>,
}

struct Lease {
    holder: SessionId,
    /// `None` while the commit is running, which must not be overtaken however long it takes.
    expires: Option<Instant>,
    /// Whether the holder was told that it has expired. A commit after that shows that the holder is still waiting.
    is_challenged: bool,
    /// The user that the change concerns.
    subject: Option<(UserType, String)>,
}

/// One connection's reservation; released when dropped.
pub(crate) struct ReservationGuard<'a> {
    all: &'a Reservations,
    resource: Resource,
    holder: SessionId,
}

/// The resources that clients have been changing since replication sent a request.
#[derive(Default)]
pub(crate) struct ChangeWatch(Mutex<BTreeSet<Resource>>);

impl Reservations {
    /// Reserves the resource that a request changes, if there is one. An expired lease is taken over.
    pub(crate) fn take(
        &self,
        request: &Request,
        holder: SessionId,
    ) -> Result<Option<ReservationGuard<'_>>, Refusal> {
        let Some(resource) = Resource::of(request) else { return Ok(None) };
        let mut leases = self.leases();
        if leases.get(&resource).is_some_and(Lease::is_valid) {
            return Err(Refusal::Reserved);
        }
        let expires = Some(Instant::now() + LEASE);
        leases.insert(resource, Lease { holder, expires, is_challenged: false, subject: subject(request) });
        Ok(Some(ReservationGuard { all: self, resource, holder }))
    }

    /// Returns the reserved resources among those that are about to be copied. Expired leases on them end for good:
    /// their commits must not follow a copy that leaves this HSM.
    pub(crate) fn reserved(&self, is_copied: impl Fn(&Resource) -> bool) -> BTreeSet<Resource> {
        let mut leases = self.leases();
        leases.retain(|resource, lease| lease.is_valid() || !is_copied(resource));
        leases.keys().copied().filter(is_copied).collect()
    }

    /// Starts to collect the resources that clients change, beginning with those reserved now. There is only one watch,
    /// because an HSM runs one exchange at a time.
    pub(crate) fn watch(&self) -> Arc<ChangeWatch> {
        let watch = Arc::new(ChangeWatch::default());
        *lock(&self.watch) = Arc::downgrade(&watch);
        let leases = self.leases();
        lock(&watch.0)
            .extend(leases.iter().filter(|(_, lease)| lease.is_valid()).map(|(resource, _)| *resource));
        watch
    }

    /// Reports a request to the watch. This must happen before the request is decided.
    pub(crate) fn announce(&self, request: &Request) {
        let resource = if let Request::FenceKey(fence) = request {
            Some(Resource::Key(fence.key.handle))
        } else {
            Resource::of(request)
        };
        if let Some(resource) = resource
            && let Some(watch) = lock(&self.watch).upgrade()
        {
            lock(&watch.0).insert(resource);
        }
    }

    /// Delays a login while its user is being changed. An HSM refuses some changes of a user who is logged in, so a
    /// login between the two rounds would make the change partial.
    pub(crate) async fn wait_if_login(&self, request: &Request) {
        let (Request::Login(_) | Request::ResumeLogin(_)) = request else { return };
        let user = subject(request);
        let start = Instant::now();
        let is_about_user = |lease: &Lease| lease.is_valid() && lease.subject == user;
        while start.elapsed() < LEASE
            && self.leases().get(&Resource::Administration).is_some_and(is_about_user)
        {
            sleep(Duration::from_millis(5)).await;
        }
    }

    fn leases(&self) -> MutexGuard<'_, BTreeMap<Resource, Lease>> {
        lock(&self.leases)
    }
}

impl ChangeWatch {
    pub(crate) fn has_seen(&self, resource: Resource) -> bool {
        lock(&self.0).contains(&resource)
    }
}

impl Lease {
    fn is_valid(&self) -> bool {
        self.expires.is_none_or(|expires| Instant::now() < expires)
    }
}

impl ReservationGuard<'_> {
    pub(crate) fn is_for(&self, request: &Request) -> bool {
        Resource::of(request) == Some(self.resource)
    }

    /// Keeps the reservation for as long as the commit takes. It is refused if another client has had the resource in
    /// between, and once if it has expired: the sender of a late commit may have given up, and reported that.
    pub(crate) fn redeem(&self) -> Result<(), Refusal> {
        let mut leases = self.all.leases();
        let lease = leases
            .get_mut(&self.resource)
            .filter(|lease| lease.holder == self.holder)
            .ok_or(Refusal::Reserved)?;
        if !lease.is_valid() && !std::mem::replace(&mut lease.is_challenged, true) {
            return Err(Refusal::ReservationExpired);
        }
        lease.expires = None;
        Ok(())
    }
}

impl Drop for ReservationGuard<'_> {
    fn drop(&mut self) {
        let mut leases = self.all.leases();
        if leases.get(&self.resource).is_some_and(|lease| lease.holder == self.holder) {
            leases.remove(&self.resource);
        }
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

fn subject(request: &Request) -> Option<(UserType, String)> {
    request.subject().map(|(user_type, name)| (user_type, name.to_ascii_lowercase()))
}

#[cfg(test)]
mod tests {
    use super::{Instant, Refusal, Request, Reservations, Resource, SessionId};
    use protocol::key::{DeleteKey, KeyHandle};

    const KEY: Resource = Resource::Key(KeyHandle(6));
    const REQUEST: Request = Request::DeleteKey(DeleteKey { handle: KeyHandle(6) });

    fn expire(all: &Reservations) {
        all.leases().values_mut().for_each(|lease| lease.expires = Some(Instant::now()));
    }

    #[test]
    fn an_expired_reservation_is_taken_over_and_then_fenced_off() {
        let all = Reservations::default();
        let first = all.take(&REQUEST, SessionId(1)).unwrap().unwrap();
        assert_eq!(all.take(&REQUEST, SessionId(2)).err(), Some(Refusal::Reserved));
        expire(&all);
        let second = all.take(&REQUEST, SessionId(2)).unwrap().unwrap();
        assert_eq!((first.redeem(), second.redeem()), (Err(Refusal::Reserved), Ok(())));
        drop((first, second));
        assert!(all.leases().is_empty());
    }

    #[test]
    fn a_late_commit_counts_only_if_it_is_confirmed_before_the_key_is_copied() {
        for (is_copied, confirmed) in [(false, Ok(())), (true, Err(Refusal::Reserved))] {
            let all = Reservations::default();
            let reserved = all.take(&REQUEST, SessionId(1)).unwrap().unwrap();
            assert!(all.reserved(|_| true).contains(&KEY));
            expire(&all);
            assert_eq!(reserved.redeem(), Err(Refusal::ReservationExpired));
            assert!(all.reserved(|_| is_copied).is_empty());
            assert_eq!(reserved.redeem(), confirmed);
        }
    }

    #[test]
    fn a_watch_sees_changes_that_are_under_way_or_begin_later() {
        let all = Reservations::default();
        let reserved = all.take(&REQUEST, SessionId(1));
        assert!(all.watch().has_seen(KEY));
        drop(reserved);
        let watch = all.watch();
        assert!(!watch.has_seen(KEY));
        all.announce(&REQUEST);
        assert!(watch.has_seen(KEY));
    }
}
