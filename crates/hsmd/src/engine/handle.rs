//! [`Engine`] is the handle through which connections, replication and tests use a running HSM.
//!
//! Most calls become a job for the HSM's core. If the core is idle, the job is served on the caller's thread, which
//! saves a context switch. If the core is busy, the job is queued for the HSM's task. The task serves the jobs that
//! have arrived meanwhile together, so that they share a commit.

use std::io;
use std::net::IpAddr;
use std::slice;
use std::sync::Arc;

use aws_lc_rs::rand::{self, SystemRandom};
use tokio::sync::{Mutex, Notify, mpsc, oneshot};
use tokio::task::{self, JoinHandle};

use super::attempt::Attempt;
use super::clock::Clock;
use super::core::Core;
use super::job::Job;
use super::published::PublishedState;
use super::reservations::{Extracted, Reservations};
use super::status::Status;
use super::task::run;
use crate::storage::store::{Store, StoreError};
use hsm::{Certificates, Event, Hsm, SessionId, Stamper, Verdict};
use protocol::device::Member;
use protocol::dots::ChangeContext;
use protocol::mutual_tls::MutualTls;
use protocol::{Refusal, Request};

/// A handle to an HSM; clones refer to the same one. The HSM stops when all are dropped. It needs a multi-threaded
/// runtime.
#[derive(Clone)]
pub struct Engine {
    core: Arc<Mutex<Core>>,
    /// The task's queue.
    jobs: mpsc::Sender<Job>,
    /// Wakes the task, so that it sets its timer again.
    work_due: Arc<Notify>,
    published: Arc<PublishedState>,
    pub(crate) reservations: Arc<Reservations>,
}

/// A live view of the trust anchors for clients, and of whether clients need a certificate.
pub struct TrustedClients(Arc<PublishedState>);

impl TrustedClients {
    /// Returns the settings as of the last commit.
    #[must_use]
    pub fn now(&self) -> MutualTls {
        self.0.mutual_tls()
    }

    /// Waits until clients need a certificate.
    pub(crate) async fn enforced(&self) {
        self.0.mutual_tls_enforced().await;
    }
}

/// The number of jobs that may be queued before connections have to wait.
const QUEUE_CAPACITY: usize = 1024;

impl Engine {
    /// Starts an HSM, which ends its earlier sessions and increments its reboot counter. Returns the handle and the
    /// HSM's task. The task closes the store and ends once all handles are dropped.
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
        let (sender, jobs) = mpsc::channel(QUEUE_CAPACITY);
        let members = members.into();
        let actor = rand::generate(&SystemRandom::new())
            .map_err(|_| io::Error::other("no random numbers are available"))?;
        let stamper = Stamper::new(u64::from_le_bytes(actor.expose()));
        let published =
            Arc::new(PublishedState::new(&hsm, &members, max_connections, certificates, clock, stamper));
        let core = Core::start(store, hsm, members, Arc::clone(&published), sender.downgrade())?;
        let core = Arc::new(Mutex::new(core));
        let work_due = Arc::new(Notify::new());
        let task = task::spawn(run(Arc::clone(&core), jobs, Arc::clone(&work_due)));
        Ok((Self { core, jobs: sender, work_due, published, reservations: Arc::default() }, task))
    }

    /// Returns a view of the trust anchors for clients. Unlike a handle, it does not keep the HSM running.
    #[must_use]
    pub fn trusted_clients(&self) -> TrustedClients {
        TrustedClients(Arc::clone(&self.published))
    }

    /// Returns the cluster type whose restrictions the HSM enforces.
    #[must_use]
    pub fn cluster_type(&self) -> protocol::ClusterType {
        self.published.cluster_type()
    }

    /// From now on, counts in `violations` each request that this HSM executes although a cluster at AWS would reject
    /// it. Only the first call has an effect.
    pub fn count_violations(&self, violations: &Arc<super::Violations>) {
        self.published.violations.get_or_init(|| Arc::clone(violations));
    }

    /// Makes this an HSM of a test cluster, whose new keys and users get the handles and IDs that a test has chosen.
    /// Only the first call has an effect.
    pub fn set_numbering(&self, numbering: &super::Numbering) {
        self.published.numbering.get_or_init(|| numbering.clone());
    }

    pub(crate) fn has_numbering(&self) -> bool {
        self.published.numbering.get().is_some()
    }

    /// Opens a session for a client; `None` if the HSM is stopping.
    pub async fn open(&self, client: IpAddr) -> Option<SessionId> {
        let (sender, receiver) = oneshot::channel();
        self.serve(Job::Open(client, sender)).await?;
        receiver.await.ok()
    }

    /// Closes a session, which logs it out. Once this returns, no request sees the session's login.
    pub async fn close(&self, session: SessionId) {
        let (sender, receiver) = oneshot::channel();
        // A stopped engine has no sessions. It drops the job, and the sender in it.
        let _ = self.serve(Job::Close(session, sender)).await;
        // Queuing the job is not enough, because a later job that finds the core idle overtakes the queue.
        let _ = receiver.await;
    }

    /// Returns the HSM's durable state, as of the last acknowledged change; `None` if the HSM is stopping.
    pub async fn snapshot(&self) -> Option<Hsm> {
        let (sender, receiver) = oneshot::channel();
        self.serve(Job::Snapshot(sender)).await?;
        receiver.await.ok()
    }

    /// Returns the HSM's status; `None` if it is stopping.
    pub async fn status(&self) -> Option<Status> {
        let (sender, receiver) = oneshot::channel();
        self.serve(Job::Status(sender)).await?;
        receiver.await.ok()
    }

    /// Decides a request. Its changes are durable before this returns.
    pub async fn decide(&self, attempt: Attempt) -> Verdict {
        // A login waits while its user is being changed. The guard then delays the dry run of a new change of that user
        // until the login is decided.
        let _login = self.reservations.admit_login(&attempt.request).await;
        if let Some(verdict) = self.published.decide(&attempt) {
            return verdict;
        }
        let (sender, receiver) = oneshot::channel();
        // A stopped engine drops the job, and the sender in it.
        let _ = self.serve(Job::Decide(Box::new(attempt), sender)).await;
        receiver.await.unwrap_or(Verdict::Refused(Refusal::ShuttingDown))
    }

    /// If the request extracts a copy of a user or of keys, waits while a client is changing that user or those keys.
    /// Refuses the extraction if the change takes too long.
    pub(crate) async fn wait_if_extraction(&self, request: &Request) -> Result<(), Refusal> {
        let extracted = match request {
            Request::ExtractUser(extract) => self.published.subject(extract.id).map(Extracted::User),
            Request::ExtractKey(extract) => Some(Extracted::Keys(slice::from_ref(&extract.handle))),
            Request::ExtractKeys(extract) => Some(Extracted::Keys(&extract.handles)),
            _ => None,
        };
        let Some(extracted) = extracted else { return Ok(()) };
        self.reservations.wait_for_changes(&extracted).await
    }

    /// Makes a durable change that no client has requested, as for replication or `hsmd unlock`. `rule` gets the
    /// current HSM and the time in microseconds since 1970, and returns the events of the change. No other change can
    /// come between that call and the commit of its events.
    ///
    /// # Errors
    ///
    /// Fails if `rule` refuses, if the store has failed, or if the HSM is stopping.
    pub async fn transact(
        &self,
        rule: impl FnOnce(&Hsm, u64) -> Result<Vec<Event>, Refusal> + Send + 'static,
    ) -> Result<(), Refusal> {
        let (sender, receiver) = oneshot::channel();
        self.serve(Job::Transact(Box::new(rule), sender)).await.ok_or(Refusal::ShuttingDown)?;
        receiver.await.unwrap_or(Err(Refusal::ShuttingDown))
    }

    /// Returns the cluster's members, as the HSM lists them to clients.
    pub(crate) fn members(&self) -> Arc<[Member]> {
        self.published.members()
    }

    /// Returns what this HSM contributes to the context of a change.
    pub(crate) fn change_context(&self, request: &Request) -> ChangeContext {
        self.published.change_context(request)
    }

    /// Replaces the list of the cluster's members.
    pub async fn set_members(&self, members: Vec<Member>) {
        // A stopped engine needs no members.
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

    /// Starts the recovery of the store after a write in [`with_store`](Self::with_store) has failed. The database
    /// refuses all further writes until it is reopened, even if the disk works again.
    pub(crate) async fn report_store_failure(&self, error: &StoreError) {
        // A stopped engine needs no recovery.
        let _ = self.serve(Job::StoreFailed(error.to_string())).await;
    }

    /// Serves a job on this thread if the HSM is idle, and otherwise queues it. Returns `None` if the HSM is stopping.
    async fn serve(&self, job: Job) -> Option<()> {
        if let Ok(mut core) = self.core.try_lock()
            && !self.jobs.is_closed()
        {
            core.serve([job]);
            if core.time_until_due().is_some() {
                self.work_due.notify_one();
            }
            return Some(());
        }
        self.jobs.send(job).await.ok()
    }
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;
    use std::pin::pin;
    use std::time::Duration;

    use redb::backends::InMemoryBackend;
    use tokio::time::timeout;

    use super::{
        Arc, Attempt, Clock, Engine, Event, PublishedState, Refusal, Request, SessionId, Store, Verdict,
    };
    use hsm::{OwnerCertificates, PasswordHash, User, UserName, WorkOutput};
    use protocol::message::{OperationId, Round};
    use protocol::session::{Login, ResumeLogin};
    use protocol::user::{ChangePassword, DeleteUser, UserId, UserType};
    use protocol::{Operation, Secret};

    const COMMIT: Round = Round::Perform(OperationId(1));

    #[tokio::test(flavor = "multi_thread")]
    async fn a_dry_run_sees_a_login_that_is_not_published_yet() {
        let bob = || login(UserType::Cu, "Bob");
        let logins = || [bob().into_request(), ResumeLogin { login: bob(), age_ms: 0 }.into_request()];
        let Login { user_type, name, password, .. } = login(UserType::Cu, "bob");
        let changes = [
            DeleteUser { user_type, name: name.clone() }.into_request(),
            ChangePassword { user_type, name, password, second_factor: None }.into_request(),
        ];

        for change in changes.map(Arc::new) {
            for login in logins() {
                let (engine, officer) = start_with_officer().await;
                let job = engine.open(Ipv4Addr::LOCALHOST.into()).await.unwrap();

                // A busy core publishes nothing, as while it waits for the disk.
                let busy = engine.core.lock().await;
                let logging_in = engine.decide(attempt(login.into(), COMMIT, job));
                let dry_run = async {
                    let _reserved = engine.reservations.reserve(&change, officer).await.unwrap();
                    engine.decide(attempt(Arc::clone(&change), Round::Rehearse, officer)).await
                };
                let mut both = pin!(async { tokio::join!(biased; logging_in, dry_run) });
                assert!(timeout(Duration::from_millis(50), &mut both).await.is_err());
                drop(busy);

                assert!(matches!(both.await, (Verdict::Reply(_), Verdict::Refused(Refusal::UserIsLoggedIn))));
            }
        }
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn closing_a_session_of_a_busy_hsm_waits_until_its_login_has_ended() {
        let (engine, officer) = start_with_officer().await;
        let bob = engine.open(Ipv4Addr::LOCALHOST.into()).await.unwrap();
        engine.decide(attempt(login(UserType::Cu, "bob").into_request().into(), COMMIT, bob)).await;
        let delete = Arc::new(DeleteUser { user_type: UserType::Cu, name: "bob".to_owned() }.into_request());
        let dry_run = || engine.decide(attempt(Arc::clone(&delete), Round::Rehearse, officer));
        assert!(matches!(dry_run().await, Verdict::Refused(Refusal::UserIsLoggedIn)));

        let busy = engine.core.lock().await;
        let mut closing = pin!(engine.close(bob));
        assert!(timeout(Duration::ZERO, &mut closing).await.is_err(), "the job is only queued");
        drop(busy);

        closing.await;
        assert!(!matches!(dry_run().await, Verdict::Refused(_)));
    }

    /// Starts an HSM that has the CU bob, and returns it with the session of a CO.
    async fn start_with_officer() -> (Engine, SessionId) {
        let users = [(1, UserType::Co, "admin"), (3, UserType::Cu, "bob")].map(|(id, user_type, name)| {
            let user = User::new(user_type, UserName::parse(name).unwrap(), PasswordHash(String::new()));
            Event::UserCreated { id: UserId(id), user }
        });
        let (store, hsm) = Store::on(InMemoryBackend::new(), &users).unwrap();
        let mut certificates = PublishedState::without_certificates(&hsm).certificates;
        let any = certificates.hardware.clone();
        certificates.owner = Some(OwnerCertificates { root: any.clone(), cluster: any });
        let (engine, _) = Engine::start(store, hsm, Vec::new(), 2, certificates, Clock::default()).unwrap();

        let officer = engine.open(Ipv4Addr::LOCALHOST.into()).await.unwrap();
        let request = login(UserType::Co, "admin").into_request();
        assert!(matches!(engine.decide(attempt(request.into(), COMMIT, officer)).await, Verdict::Reply(_)));
        (engine, officer)
    }

    fn login(user_type: UserType, name: &str) -> Login {
        let password = Secret::new("password1".to_owned());
        Login { user_type, name: name.to_owned(), password, second_factor: None }
    }

    /// Returns an attempt whose password has been found right.
    fn attempt(request: Arc<Request>, round: Round, caller: SessionId) -> Attempt {
        let worked = Some(WorkOutput::Checked { hash: PasswordHash(String::new()), right: true });
        Attempt { request, round, terms: Default::default(), caller, worked }
    }
}
