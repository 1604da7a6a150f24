//! Runs the service in this process, on an ephemeral port.

use std::net::SocketAddr;
use std::path::Path;
use std::sync::mpsc;
use std::time::Duration;

use hsmd::storage::settings::HashCost;
use service::account::{Account, Options};
use service::api::ApiServer;
use service::api::auth::credentials::Credentials;
use service::api::auth::{AccessPolicy, Authenticator};
use service::api::limits::Limits;
use service::api::listener::Listener;
use service::model::names::Region;
use tempfile::TempDir;
use tokio::runtime::{Builder, Runtime};
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;

/// A running service. Dropping it stops it.
pub(crate) struct Service {
    pub(crate) address: SocketAddr,
    stop: CancellationToken,
    serving: Option<JoinHandle<()>>,
    account: Option<Account>,
    runtime: Runtime,
    _dir: TempDir,
}

/// The default region.
pub(crate) const REGION: &str = "us-east-1";

/// Limits with timeouts that a test can wait for.
pub(crate) const SHORT_LIMITS: Limits =
    Limits { connections: 4, head: Duration::from_secs(1), body: Duration::from_secs(1) };

impl Service {
    pub(crate) fn open() -> Self {
        Self::start(AccessPolicy::Everybody, Limits::default())
    }

    pub(crate) fn with_credentials(file: &Path) -> Self {
        Self::start(AccessPolicy::Owners(Credentials::read(file).unwrap()), Limits::default())
    }

    pub(crate) fn start(entry: AccessPolicy, limits: Limits) -> Self {
        let dir = tempfile::tempdir().unwrap();
        let runtime = Builder::new_multi_thread().worker_threads(1).enable_all().build().unwrap();
        let stop = CancellationToken::new();
        let _context = runtime.enter();
        let listening = Listener::on("127.0.0.1:0".parse().unwrap()).unwrap();
        let address = listening.address;
        let options = Options { password_hash: HashCost::LEAST, ..Options::default() };
        let account = runtime.block_on(Account::open(&dir.path().join("account"), options)).unwrap();
        let gate = Authenticator::new(entry, Region::parse(REGION).unwrap());
        let front = ApiServer::new(account.clone(), gate, limits);
        let serving = Some(runtime.spawn(listening.serve(front, stop.clone())));
        drop(_context);
        Self { address, stop, serving, account: Some(account), runtime, _dir: dir }
    }

    /// Runs `work` while the service's only worker thread is blocked. The service accepts no connection meanwhile, so
    /// a test can connect and send before any timeout begins.
    pub(crate) fn while_paused<T>(&self, work: impl FnOnce() -> T) -> T {
        // Without a buffer, a send returns only when the worker has received it. The worker then waits until the
        // sender is dropped.
        let (sender, receiver) = mpsc::sync_channel(0);
        self.runtime.spawn(async move { while receiver.recv().is_ok() {} });
        sender.send(()).unwrap();
        work()
    }

    /// Stops the service, and waits for the requests in flight.
    pub(crate) fn stop(&mut self) {
        self.stop.cancel();
        if let Some(serving) = self.serving.take() {
            self.runtime.block_on(serving).unwrap();
        }
        if let Some(account) = self.account.take() {
            self.runtime.block_on(account.close());
        }
    }
}

impl Drop for Service {
    fn drop(&mut self) {
        self.stop();
    }
}
