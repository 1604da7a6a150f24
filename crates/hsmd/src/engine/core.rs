//! The core has one HSM's state and its store, and is used by one caller or task at a time.
//!
//! The core first *decides* a request: it works out the response and the *events* that make the change, without
//! changing the HSM. It then commits the events to the store, applies them to the HSM, and responds, always in that
//! order.
//!
//! Requests that are served together form a batch. They are decided on a copy of the HSM, and share one commit, so that
//! one fsync serves all of them. If the store fails, the copy is dropped. The HSM in memory is then as it was, and
//! every change of the batch is refused; reads continue. A later change waits for an attempt to reopen the store
//! (`store_recovery`), unless the store's file has been deleted or overwritten, which only a restart can mend.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::mem;
use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::sync::{mpsc, oneshot};

use super::attempt::Attempt;
use super::batch::{Batch, PendingDecision, Responder};
use super::deferred::Deferred;
use super::job::{Job, Transaction};
use super::published::PublishedState;
use super::shared_store::SharedStore;
use super::status::{Counters, Status, WriteState};
use super::store_recovery::StoreRecovery;
use crate::storage::store::{Store, StoreError};
use hsm::{AuditCounts, CommandGroup, Decision, Event, Hsm, SessionId, Verdict};
use protocol::device::Member;
use protocol::message::Round;
use protocol::{Effect, Refusal};

/// The maximum number of decisions in one commit. This bounds how long the first decision waits for the others.
const MAX_BATCH: usize = 256;

/// An HSM and its store.
pub(super) struct Core {
    hsm: Hsm,
    /// The copy of the state that reads use, so that they need not go through the core.
    published: Arc<PublishedState>,
    /// Whether the published state is current.
    is_published: bool,
    store: SharedStore,
    /// The decisions that a temporary HSM has acknowledged, but not written yet. The store of a temporary HSM is
    /// deleted when the process exits, so bookkeeping such as audit records can wait for a later commit.
    deferred: Deferred,
    /// Set from a failure of the store until it accepts writes again.
    recovery: Option<StoreRecovery>,
    /// The queue on which an attempt to reopen the store reports its result.
    jobs: mpsc::WeakSender<Job>,
    members: Arc<[Member]>,
    next_session: u32,
    /// The open sessions, each with the address of its client.
    open_sessions: BTreeMap<SessionId, IpAddr>,
    /// The requests of unauthenticated clients that are not in the audit log yet. They are counted, and many of them
    /// share one audit record.
    unauthenticated: AuditCounts,
    counters: Counters,
}

impl Core {
    /// Starts an HSM, which ends its earlier sessions and increments its reboot counter.
    ///
    /// # Errors
    ///
    /// If the start cannot be stored.
    pub(super) fn start(
        mut store: Store,
        mut hsm: Hsm,
        members: Arc<[Member]>,
        published: Arc<PublishedState>,
        jobs: mpsc::WeakSender<Job>,
    ) -> Result<Self, StoreError> {
        // A mark records that a key is or was trusted. A store of an earlier release lacks the marks, so add them.
        let events = [hsm.missing_marks(), vec![Event::Started]].concat();
        store.commit(&[&events])?;
        hsm.apply_all(&events);
        published.publish(&hsm, &members);

        // A snapshot may spare the next start the replay of many deletions of users, or of an earlier release's data.
        let compacted = store.compact(&hsm);

        let mut core = Self {
            hsm,
            published,
            is_published: true,
            deferred: Deferred::new(store.is_temporary()),
            store: SharedStore::new(store),
            recovery: None,
            jobs,
            members,
            next_session: 1,
            open_sessions: BTreeMap::new(),
            unauthenticated: AuditCounts::default(),
            counters: Counters::default(),
        };
        if let Err(error) = compacted {
            core.start_recovery(&error.to_string());
        }
        Ok(core)
    }

    /// Serves one batch of jobs. Jobs that do not fit stay in the iterator.
    pub(super) fn serve(&mut self, jobs: impl IntoIterator<Item = Job>) {
        let mut batch = Batch::default();
        let mut jobs = jobs.into_iter();
        while batch.decided.len() < MAX_BATCH
            && let Some(job) = jobs.next()
        {
            if matches!(job, Job::StoreFailed(_) | Job::StoreReopened(_)) {
                // These jobs close the store, or replace the HSM on which the batch was decided. So finish the batch
                // first.
                self.finish(mem::take(&mut batch));
            }
            self.serve_one(job, &mut batch);
        }
        self.finish(batch);

        let due = self.unauthenticated.take_due(self.published.clock.now());
        self.write_audit(due);
        if let Some(recovery) = &mut self.recovery {
            recovery.retry_if_due();
        }
    }

    /// Returns the time until [`serve`](Self::serve) has work to do even without a job: reopening a store that has
    /// failed, or else auditing the requests of unauthenticated clients. Returns `None` if no such work is pending.
    pub(super) fn time_until_due(&self) -> Option<Duration> {
        match &self.recovery {
            Some(recovery) => recovery.time_until_retry(),
            None => self.unauthenticated.wait(self.published.clock.now()),
        }
    }

    /// Writes the remaining audit records, and closes the store.
    pub(super) fn close(&mut self) {
        let rest = self.unauthenticated.take_all();
        self.write_audit(rest);
        self.write_deferred();
        self.store.close();
    }

    fn serve_one(&mut self, job: Job, batch: &mut Batch) {
        match job {
            Job::Open(client, sender) => {
                let session = self.new_session(client);
                // If the connection is gone already, its session stays open, without a login.
                let _ = sender.send(session);
            }
            Job::Close(session, sender) => {
                self.open_sessions.remove(&session);
                self.hsm.close(session);
                self.is_published = false;
                if let Some(next) = &mut batch.next {
                    next.close(session);
                }
                // Dry runs read the published state, so the caller must wait until the batch is published.
                batch.add(&self.hsm, Vec::new(), Responder::Close(sender));
            }
            Job::Snapshot(sender) => {
                // The snapshot leaves out the changes of the current batch, because they are not durable yet.
                let _ = sender.send(self.hsm.clone());
            }
            Job::Status(sender) => {
                // The caller may have stopped waiting.
                let _ = sender.send(self.status());
            }
            Job::Decide(attempt, sender) => self.decide(attempt, sender, batch),
            Job::Transact(rule, sender) => self.transact(rule, sender, batch),
            Job::Members(members) => {
                self.members = members.into();
                self.is_published = false;
            }
            Job::Store(work) => {
                self.write_deferred();
                self.store.spawn(work);
            }
            Job::StoreFailed(error) => {
                // The recovery replaces the HSM with the stored one, so deferred decisions must be written before it
                // starts. If that write fails, it starts the recovery itself.
                self.write_deferred();
                if self.recovery.is_none() {
                    self.start_recovery(&error);
                }
            }
            Job::StoreReopened(stored) => self.reopened(stored, batch),
        }
    }

    /// Decides a request on the HSM as the batch has left it so far, and adds the decision to the batch. If the store
    /// has failed, a request that needs the store waits for the recovery instead.
    fn decide(&mut self, attempt: Box<Attempt>, sender: oneshot::Sender<Verdict>, batch: &mut Batch) {
        let hsm = batch.next.as_ref().unwrap_or(&self.hsm);
        let env = self.published.env(&self.members, &attempt);
        let mut decision = hsm.decide(&attempt.request, attempt.round, attempt.caller, &env);

        // On a test cluster, `renumber` gives a new key or user the next handle or ID that the test has chosen. While
        // the store has failed, a change waits and is then decided again, so it must not use up a number yet.
        if self.recovery.is_none() {
            self.published.renumber(hsm, &attempt, &env, &mut decision);
        }
        // A violation is a request that this HSM executes although a cluster at AWS would reject it.
        self.published.count_violations(hsm, &attempt, &decision);

        let Decision { verdict, mut events, unauthenticated: unauthenticated_command } = decision;
        if let (Some(command), Some(address)) =
            (unauthenticated_command, self.open_sessions.get(&attempt.caller))
        {
            self.unauthenticated.count(command, *address);
        }
        // A decision that only issues or uses up a second-factor challenge is applied at once, without a commit.
        batch.apply_challenges(&mut self.hsm, &mut events);

        if self.recovery.is_some() {
            // No use of a key fails for want of this write. The key's next encryption tries it again.
            events.retain(|event| !matches!(event, Event::KeyHasEncrypted(_)));
        }
        // If the store has failed, the dry run of a change must wait for the store too. If this HSM passed the dry run,
        // the client would commit the change on the other HSMs, and this HSM could not follow.
        let passes_dry_run = attempt.round == Round::Rehearse
            && attempt.request.effect() == Effect::Change
            && !matches!(verdict, Verdict::Refused(_));
        match &mut self.recovery {
            // A lasting event is one that outlives a restart, and so must be stored.
            Some(recovery) if passes_dry_run || events.iter().any(Event::is_lasting) => {
                recovery.wait_for_store((attempt, sender));
            }
            Some(_) | None => batch.add(&self.hsm, events, Responder::Client(verdict, sender)),
        }
    }

    /// Decides a change that no client has requested, as for replication, and adds it to the batch. `rule` returns the
    /// events of the change. If the store has failed, the change is refused instead of waiting.
    fn transact(&self, rule: Transaction, sender: oneshot::Sender<Result<(), Refusal>>, batch: &mut Batch) {
        let hsm = batch.next.as_ref().unwrap_or(&self.hsm);
        let decided = match &self.recovery {
            Some(_) => Err(Refusal::StoreFailure),
            None => rule(hsm, self.published.clock.now()),
        };

        match decided {
            Ok(events) => batch.add(&self.hsm, events, Responder::Transact(sender)),
            // The caller may have stopped waiting.
            Err(refusal) => drop(sender.send(Err(refusal))),
        }
    }

    /// Handles the result of reopening the store. `stored` is the HSM that the store holds, or `None` if the store
    /// still accepts no writes. The changes that waited are decided after a success, and refused after a failure.
    fn reopened(&mut self, stored: Option<Box<Hsm>>, batch: &mut Batch) {
        let Some(stored) = stored else {
            if let Some(recovery) = &mut self.recovery {
                recovery.attempt_failed();
            }
            if self.store.is_lost() {
                self.refuse_changes_until_restart();
            }
            return;
        };

        // The failed commit may have reached the disk or not, so the stored state replaces the one in memory.
        self.hsm = self.hsm.resumed(*stored);
        self.is_published = false;

        let Some(recovery) = self.recovery.take() else { return };
        self.published.is_store_failed.store(false, Ordering::SeqCst);
        tracing::info!(hsm_id = %self.hsm.identity().hsm_id, "the store works again");
        for (attempt, sender) in recovery.finish() {
            self.decide(attempt, sender, batch);
        }
    }

    /// Commits a batch, publishes the new state, and sends the responses. `next` is the copy of the HSM that has the
    /// batch's changes, or `None` if the batch changes nothing.
    fn finish(&mut self, Batch { mut decided, next }: Batch) {
        let stored = decided.iter_mut().map(|decision| mem::take(&mut decision.stored));
        let is_durable = match next {
            Some(next) => self.commit(stored.filter(|events| !events.is_empty()).collect(), next),
            None => true,
        };

        // Publish before responding: a client may follow up on another connection, which reads the published state.
        if !self.is_published {
            self.published.publish(&self.hsm, &self.members);
            self.is_published = true;
        }

        // If the commit has failed, the first change of the batch is refused, and so is every decision after it. Even a
        // read is refused then, because it was decided on a state that never existed.
        let mut is_valid = true;
        for PendingDecision { is_change, responder, .. } in decided {
            if is_change && !is_durable {
                is_valid = false;
            }
            responder.send(is_valid);
        }
    }

    /// Writes the audit records for requests of unauthenticated clients. If the store has failed, or fails now, the
    /// requests are kept for a later record.
    fn write_audit(&mut self, due: Vec<CommandGroup>) {
        if due.is_empty() {
            return;
        }
        if self.recovery.is_some() {
            return self.unauthenticated.put_back(due);
        }

        let mut batch = Batch::default();
        batch.add(&self.hsm, self.hsm.tallied(&due, self.published.clock.now()), Responder::Nobody);
        self.finish(batch);
        if self.recovery.is_some() {
            self.unauthenticated.put_back(due);
        }
    }

    /// Makes the changes durable, and only then replaces the HSM with `next`, so that no client sees what a crash could
    /// undo. Returns whether that succeeded. In a temporary HSM, changes that are deferred count as durable.
    fn commit(&mut self, changes: Vec<Vec<Event>>, next: Hsm) -> bool {
        let due = self.deferred.add(changes);
        let is_durable = self.write(&due, &next);
        if is_durable {
            self.hsm = next;
            self.is_published = false;
        }
        is_durable
    }

    fn write_deferred(&mut self) {
        let due = self.deferred.take();
        self.write(&due, &self.hsm.clone());
    }

    /// Writes changes to the store, and returns whether they are durable. `next` is the HSM after the changes, which
    /// the store saves as a snapshot from time to time. Any failure starts the recovery of the store.
    fn write(&mut self, changes: &[Vec<Event>], next: &Hsm) -> bool {
        if changes.is_empty() {
            return true;
        }

        let changes = &changes.iter().map(Vec::as_slice).collect::<Vec<_>>();
        let written = self.store.with(|store| store.commit(changes).map(|()| store.compact(next)));
        let (is_durable, failure) = match written {
            // The changes are committed, and stay durable even if `compact` has failed to write the snapshot.
            Some(Ok(compacted)) => (true, compacted.err().map(|error| error.to_string())),
            Some(Err(error)) => (false, Some(error.to_string())),
            None => (false, Some("it panicked".to_owned())),
        };

        if is_durable {
            self.counters.count(changes);
        }
        if let Some(failure) = failure {
            self.start_recovery(&failure);
        }
        is_durable
    }

    fn start_recovery(&mut self, error: &str) {
        self.published.is_store_failed.store(true, Ordering::SeqCst);
        self.counters.store_failures = self.counters.store_failures.saturating_add(1);
        if self.store.is_lost() {
            return self.refuse_changes_until_restart();
        }

        let hsm_id = &self.hsm.identity().hsm_id;
        tracing::error!(%hsm_id, %error, "no more changes until the store works again");
        self.store.close();
        self.recovery = Some(StoreRecovery::new(self.store.clone(), self.jobs.clone()));
    }

    /// A lost store is never reopened. It stays open, because a deleted file may have the only copy of the audit log.
    fn refuse_changes_until_restart(&mut self) {
        tracing::error!(
            hsm_id = %self.hsm.identity().hsm_id,
            "the store has been deleted or replaced, so there are no more changes until a restart. A restart discards \
             the present users and keys, so first rescue them as the manual's repairs.md describes. Then stop the \
             whole cluster, and start it"
        );
        self.recovery = Some(StoreRecovery::new(self.store.clone(), self.jobs.clone()));
    }

    fn status(&self) -> Status {
        let changes = match (&self.recovery, &self.published.certificates.owner) {
            _ if self.store.is_lost() => WriteState::StoreLost,
            (Some(_), _) => WriteState::StoreFailed,
            (None, None) => WriteState::NotInitialized,
            (None, Some(_)) => WriteState::Writable,
        };
        Status { changes, totals: self.hsm.totals(), counters: self.counters }
    }

    fn new_session(&mut self, client: IpAddr) -> SessionId {
        // The number wraps after four billion sessions, and old ones may still be open.
        loop {
            let session = SessionId(self.next_session);
            self.next_session = self.next_session.wrapping_add(1);
            if let Entry::Vacant(free) = self.open_sessions.entry(session) {
                free.insert(client);
                return session;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use redb::backends::InMemoryBackend;
    use tokio::sync::{mpsc, oneshot};

    use super::{Core, Event, Hsm, Job, PublishedState, Store};
    use hsm::{PasswordHash, User, UserName};
    use protocol::user::{UserId, UserType};

    /// Returns a store with this number of users.
    fn stored(users: u32) -> (Store, Hsm) {
        let user = |id| {
            let name = UserName::parse(&format!("user{id}")).unwrap();
            let user = User::new(UserType::Cu, name, PasswordHash(String::new()));
            Event::UserCreated { id: UserId(id), user }
        };
        Store::on(InMemoryBackend::new(), &(0..users).map(user).collect::<Vec<_>>()).unwrap()
    }

    #[test]
    fn a_store_that_works_again_is_taken_after_the_jobs_before_it() {
        let (store, hsm) = stored(1);
        let published = Arc::new(PublishedState::without_certificates(&hsm));
        let (jobs, _jobs) = mpsc::channel(1);
        let mut core = Core::start(store, hsm, Arc::default(), published, jobs.downgrade()).unwrap();
        let (sender, deleted) = oneshot::channel();
        let delete = Job::Transact(Box::new(|_, _| Ok(vec![Event::UserDeleted(UserId(0))])), sender);
        core.serve([delete, Job::StoreReopened(Some(Box::new(stored(2).1)))]);
        assert_eq!(deleted.blocking_recv(), Ok(Ok(())));
        assert_eq!(core.hsm.totals().users, 2);
    }
}
