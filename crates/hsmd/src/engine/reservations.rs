//! Reservations: short leases between the dry run of a change and its commit.
//!
//! A client makes a change in two rounds: a dry run on every HSM, and then the commit. The dry run reserves the
//! [`Resource`] that the change affects, such as one key. While one connection holds a resource, no other can reserve
//! it, so conflicting changes have the same order on all HSMs. Reservations are not stored, because a restart also ends
//! the connections on which their commits could arrive.
//!
//! Reservations also keep replication away from a change in progress. Otherwise an HSM that lacks a key could get a
//! copy from before an unshare, and serve it for a while after that unshare has succeeded. So an HSM offers no key that
//! is [reserved](Reservations::reserved). It also discards a received copy if its [`ChangeWatch`] has seen a client
//! change that key since the copy was requested.
//!
//! Two kinds of request reserve nothing, but wait for a change in progress:
//!
//! * An extraction, which takes an encrypted copy of a user or of keys for another HSM. A copy from before the change
//!   would undo the change on an HSM that has already committed it.
//! * A login. An HSM refuses some changes of a user who is logged in. After a login between the dry run and the commit,
//!   this HSM would refuse a change that the other HSMs commit.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::{Duration, Instant};

use tokio::time::sleep;

use hsm::SessionId;
use protocol::key::KeyHandle;
use protocol::message::{LEASE, Resource};
use protocol::user::UserType;
use protocol::{Refusal, Request};

/// How often a waiting request looks at the reservations again.
const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// All reservations of an HSM.
#[derive(Default)]
pub(crate) struct Reservations {
    leases: Mutex<BTreeMap<Resource, Lease>>,
    /// The user of each login that is being decided. Entries are added only while `leases` is locked.
    logins: Mutex<Vec<Subject>>,
    /// The current watch, for as long as replication holds it.
    watch: Mutex<Weak<ChangeWatch>>,
}

/// The user that a request concerns: their type, and their name in lower case.
pub(super) type Subject = (UserType, String);

struct Lease {
    holder: SessionId,
    /// `None` while the commit is running, which must not be overtaken however long it takes.
    expires: Option<Instant>,
    /// Whether a commit was refused because the lease had expired. See [`ReservationGuard::redeem`].
    is_expiry_reported: bool,
    /// The user that the change concerns.
    subject: Option<Subject>,
}

/// One connection's reservation; released when dropped.
pub(crate) struct ReservationGuard<'a> {
    all: &'a Reservations,
    resource: Resource,
    holder: SessionId,
}

/// A login that is being decided; unregistered when dropped.
pub(super) struct LoginGuard<'a> {
    all: &'a Reservations,
    user: Subject,
}

/// What an extraction copies.
pub(super) enum Extracted<'a> {
    User(Subject),
    Keys(&'a [KeyHandle]),
}

/// The resources that clients have been changing since replication asked another HSM for copies.
#[derive(Default)]
pub(crate) struct ChangeWatch(Mutex<BTreeSet<Resource>>);

impl Reservations {
    /// Reserves the resource that a request changes, if there is one. An expired lease is taken over.
    ///
    /// If the request concerns a user, this then waits for any login of that user that is being decided. The dry run
    /// sees a login only once the login is durable. If the dry run missed a login, it would pass, and the commit would
    /// then be refused.
    pub(crate) async fn reserve(
        &self,
        request: &Request,
        holder: SessionId,
    ) -> Result<Option<ReservationGuard<'_>>, Refusal> {
        let Some(reserved) = self.take(request, holder)? else { return Ok(None) };
        if let Some(user) = subject(request) {
            wait_until(|| !lock(&self.logins).contains(&user)).await;
        }
        Ok(Some(reserved))
    }

    fn take(&self, request: &Request, holder: SessionId) -> Result<Option<ReservationGuard<'_>>, Refusal> {
        let Some(resource) = Resource::of(request) else { return Ok(None) };
        let mut leases = self.leases();
        if leases.get(&resource).is_some_and(Lease::is_valid) {
            return Err(Refusal::Reserved);
        }
        let expires = Some(Instant::now() + LEASE);
        leases.insert(
            resource,
            Lease { holder, expires, is_expiry_reported: false, subject: subject(request) },
        );
        Ok(Some(ReservationGuard { all: self, resource, holder }))
    }

    /// Returns the reserved resources among those that are about to be copied.
    ///
    /// Expired leases on the copied resources are removed, so that their commits are refused if they still arrive.
    /// Otherwise a change could be committed just after a copy without that change has left this HSM.
    pub(crate) fn reserved(&self, is_copied: impl Fn(&Resource) -> bool) -> BTreeSet<Resource> {
        self.end_expired(|resource, _| is_copied(resource))
    }

    /// Starts to collect the resources that clients change, beginning with those reserved now. There is only one watch,
    /// because an HSM pulls copies from only one other HSM at a time.
    pub(crate) fn watch(&self) -> Arc<ChangeWatch> {
        let watch = Arc::new(ChangeWatch::default());
        *lock(&self.watch) = Arc::downgrade(&watch);
        let leases = self.leases();
        lock(&watch.0)
            .extend(leases.iter().filter(|(_, lease)| lease.is_valid()).map(|(resource, _)| *resource));
        watch
    }

    /// Tells the watch which resource a request changes. Call this before the request is decided.
    pub(crate) fn announce(&self, request: &Request) {
        // `FenceKey` reserves nothing. It says that a key which this HSM lacked has been changed or deleted on the
        // other HSMs, so a copy that is on its way here may be outdated.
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

    /// Waits until nobody has reserved what is about to be extracted, and refuses if that takes longer than a lease
    /// lasts. Expired leases on the extracted user or keys are removed, as in [`reserved`](Self::reserved).
    pub(super) async fn wait_for_changes(&self, extracted: &Extracted<'_>) -> Result<(), Refusal> {
        let is_copied = |resource: &Resource, lease: &Lease| match extracted {
            Extracted::User(user) => lease.subject.as_ref() == Some(user),
            Extracted::Keys(handles) => matches!(resource, Resource::Key(handle) if handles.contains(handle)),
        };
        let is_free = wait_until(|| self.end_expired(is_copied).is_empty()).await;
        if is_free { Ok(()) } else { Err(Refusal::Reserved) }
    }

    /// Delays a login while its user is being changed, and registers it. Returns `None` for any other request, and for
    /// a login that has waited as long as a lease lasts, which goes ahead regardless.
    pub(super) async fn admit_login(&self, request: &Request) -> Option<LoginGuard<'_>> {
        let (Request::Login(_) | Request::ResumeLogin(_)) = request else { return None };
        let user = subject(request)?;
        let is_registered = wait_until(|| self.register_login(&user)).await;
        is_registered.then(|| LoginGuard { all: self, user })
    }

    /// Registers a login unless its user is reserved. The leases stay locked, so that no dry run comes in between.
    fn register_login(&self, user: &Subject) -> bool {
        let leases = self.leases();
        let is_about_user = |lease: &Lease| lease.is_valid() && lease.subject.as_ref() == Some(user);
        if leases.get(&Resource::Administration).is_some_and(is_about_user) {
            return false;
        }

        lock(&self.logins).push(user.clone());
        true
    }

    /// Removes the selected leases that have expired, and returns the resources of the selected leases that remain.
    fn end_expired(&self, is_selected: impl Fn(&Resource, &Lease) -> bool) -> BTreeSet<Resource> {
        let mut leases = self.leases();
        leases.retain(|resource, lease| lease.is_valid() || !is_selected(resource, lease));
        let selected = leases.iter().filter(|(resource, lease)| is_selected(resource, lease));
        selected.map(|(resource, _)| *resource).collect()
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

    /// Starts the commit of the reserved change. From now on the lease does not expire, however long the commit takes.
    ///
    /// The commit is refused if the lease is gone, because another client took it over or the resource was copied.
    ///
    /// If the lease has only expired, the first commit is refused too, because its sender may have given up and
    /// reported a failure. A client that is still waiting sends the commit again, and that second commit is accepted.
    pub(crate) fn redeem(&self) -> Result<(), Refusal> {
        let mut leases = self.all.leases();
        let lease = leases
            .get_mut(&self.resource)
            .filter(|lease| lease.holder == self.holder)
            .ok_or(Refusal::Reserved)?;
        if !lease.is_valid() && !lease.is_expiry_reported {
            lease.is_expiry_reported = true;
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

impl Drop for LoginGuard<'_> {
    fn drop(&mut self) {
        let mut logins = lock(&self.all.logins);
        if let Some(index) = logins.iter().position(|user| *user == self.user) {
            logins.swap_remove(index);
        }
    }
}

/// Waits for a condition, but no longer than a lease lasts. Returns whether it holds.
async fn wait_until(mut condition: impl FnMut() -> bool) -> bool {
    let start = Instant::now();
    loop {
        // Read the clock before checking the condition. The last check then comes at least `LEASE` after the start,
        // when every lease from before the wait has expired, unless its commit is running.
        let is_last = start.elapsed() >= LEASE;
        if condition() {
            return true;
        }
        if is_last {
            return false;
        }
        sleep(POLL_INTERVAL).await;
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

fn subject(request: &Request) -> Option<Subject> {
    request.subject().map(|(user_type, name)| (user_type, name.to_ascii_lowercase()))
}

#[cfg(test)]
mod tests {
    use super::{Extracted, Instant, Refusal, Request, Reservations, Resource, SessionId};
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

    #[tokio::test]
    async fn an_extraction_never_overtakes_a_commit_and_ignores_other_keys() {
        let all = Reservations::default();
        let reserved = all.take(&REQUEST, SessionId(1)).unwrap().unwrap();
        expire(&all);
        assert_eq!(all.wait_for_changes(&Extracted::Keys(&[KeyHandle(7)])).await, Ok(()));
        assert_eq!((reserved.redeem(), reserved.redeem()), (Err(Refusal::ReservationExpired), Ok(())));

        let both = Extracted::Keys(&[KeyHandle(7), KeyHandle(6)]);
        assert_eq!(all.wait_for_changes(&both).await, Err(Refusal::Reserved));
        drop(reserved);
        assert_eq!(all.wait_for_changes(&both).await, Ok(()));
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
