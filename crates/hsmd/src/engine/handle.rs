//! The handle to an HSM. A job that finds the HSM free is served on the thread that asks; one that finds it taken goes to
//! the HSM's task, where all that have come meanwhile share a commit.

use std::net::IpAddr;
use std::sync::Arc;

use tokio::sync::{Mutex, Notify, mpsc, oneshot};
use tokio::task::{self, JoinHandle};

use super::attempt::Attempt;
use super::clock::Clock;
use super::core::Core;
use super::job::Job;
use super::published::Published;
use super::reservations::Reservations;
use super::status::Status;
use super::task::run;
use crate::storage::store::{Store, StoreError};
use hsm::{Certificates, Event, Hsm, SessionId, Verdict};
use protocol::Refusal;
use protocol::device::Member;
use protocol::mutual_tls::MutualTls;

/// A handle to an HSM; clones lead to the same one. The HSM stops when all are dropped. It needs a runtime of several
/// threads.
#[derive(Clone)]
pub struct Engine {
    core: Arc<Mutex<Core>>,
    /// For the task.
    jobs: mpsc::Sender<Job>,
    /// Tells the task that something has to be recorded later.
    to_record: Arc<Notify>,
    published: Arc<Published>,
    pub(crate) reservations: Arc<Reservations>,
}

/// The trust anchors for clients, and whether clients need a certificate, at any moment.
pub struct TrustedClients(Arc<Published>);

impl TrustedClients {
    /// As of the last change.
    #[must_use]
    pub fn now(&self) -> MutualTls {
        self.0.mutual_tls()
    }
}

/// Attempts that may be queued before connections have to wait to queue theirs.
const QUEUE: usize = 1024;

impl Engine {
    /// Starts an HSM: its sessions are gone, and its reboot counter is one higher.
    ///
    /// # Errors
    ///
    /// If the start cannot be stored.
    pub fn start(
        store: Store,
        hsm: Hsm,
        members: Vec<Member>,
        max_connections: u32,
        certificates: Certificates,
        clock: Clock,
    ) -> Result<(Self, JoinHandle<()>), StoreError> {
        let (sender, jobs) = mpsc::channel(QUEUE);
        let members = members.into();
        let published = Arc::new(Published::new(&hsm, &members, max_connections, certificates, clock));
        let core = Core::start(store, hsm, members, Arc::clone(&published), sender.downgrade())?;
        let (core, to_record) = (Arc::new(Mutex::new(core)), Arc::new(Notify::new()));
        let task = task::spawn(run(Arc::clone(&core), jobs, Arc::clone(&to_record)));
        Ok((Self { core, jobs: sender, to_record, published, reservations: Arc::default() }, task))
    }

    /// A view of the trust anchors for clients. Unlike a handle, it does not keep the HSM running.
    #[must_use]
    pub fn trusted_clients(&self) -> TrustedClients {
        TrustedClients(Arc::clone(&self.published))
    }

    /// The type whose restrictions the HSM enforces.
    #[must_use]
    pub fn cluster_type(&self) -> protocol::ClusterType {
        self.published.cluster_type()
    }

    /// Counts violations from now on. Only the first call has an effect.
    pub fn count_violations(&self, violations: &Arc<super::Violations>) {
        self.published.violations.get_or_init(|| Arc::clone(violations));
    }

    /// Opens a session for a client; `None` if the HSM is stopping.
    pub async fn open(&self, client: IpAddr) -> Option<SessionId> {
        let (sender, receiver) = oneshot::channel();
        self.serve(Job::Open(client, sender)).await?;
        receiver.await.ok()
    }

    /// Closes a session, which logs it out.
    pub async fn close(&self, session: SessionId) {
        // A stopped engine has no sessions.
        let _ = self.serve(Job::Close(session)).await;
    }

    /// The HSM's durable state, as of the last acknowledged change; `None` if the HSM is stopping.
    pub async fn snapshot(&self) -> Option<Hsm> {
        let (sender, receiver) = oneshot::channel();
        self.serve(Job::Snapshot(sender)).await?;
        receiver.await.ok()
    }

    /// The HSM's status; `None` if it is stopping.
    pub async fn status(&self) -> Option<Status> {
        let (sender, receiver) = oneshot::channel();
        self.serve(Job::Status(sender)).await?;
        receiver.await.ok()
    }

    /// Decides. Changes are durable before this returns.
    pub async fn decide(&self, attempt: Attempt) -> Verdict {
        if let Some(verdict) = self.published.decide(&attempt) {
            return verdict;
        }
        let (sender, receiver) = oneshot::channel();
        // A stopped engine drops the job, and the sender in it.
        let _ = self.serve(Job::Decide(Box::new(attempt), sender)).await;
        receiver.await.unwrap_or(Verdict::Refused(Refusal::ShuttingDown))
    }

    /// Makes a change for the owner of the HSM's folder, durably. The rule gets the time, too.
    ///
    /// # Errors
    ///
    /// The rule's refusal; or if the HSM takes no changes.
    pub async fn by_owner(
        &self,
        rule: impl FnOnce(&Hsm, u64) -> Result<Vec<Event>, Refusal> + Send + 'static,
    ) -> Result<(), Refusal> {
        let (sender, receiver) = oneshot::channel();
        self.serve(Job::Owner(Box::new(rule), sender)).await.ok_or(Refusal::ShuttingDown)?;
        receiver.await.unwrap_or(Err(Refusal::ShuttingDown))
    }

    /// Says who the HSMs of the cluster are from now on.
    pub async fn set_members(&self, members: Vec<Member>) {
        // A stopped engine is asked by nobody.
        let _ = self.serve(Job::Members(members)).await;
    }

    /// Runs a function on the store, between two commits; `None` if the store is not open.
    pub async fn with_store<T: Send + 'static>(
        &self,
        work: impl FnOnce(&mut Store) -> T + Send + 'static,
    ) -> Option<T> {
        let (sender, done) = oneshot::channel();
        // The caller may have stopped waiting.
        let work = move |store: &mut Store| drop(sender.send(work(store)));
        self.serve(Job::Store(Box::new(work))).await?;
        done.await.ok()
    }

    /// Has a job served: on this thread if the HSM is free, else by the task. `None` if the HSM is stopping.
    async fn serve(&self, job: Job) -> Option<()> {
        if let Ok(mut core) = self.core.try_lock()
            && !self.jobs.is_closed()
        {
            core.serve([job]);
            if core.wait().is_some() {
                self.to_record.notify_one();
            }
            return Some(());
        }
        self.jobs.send(job).await.ok()
    }
}
