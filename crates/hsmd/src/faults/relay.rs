//! Stands between clients and an HSM, with the cluster's key, and fails when it is told to.

use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::io::AsyncReadExt;
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::time::sleep;
use tokio_rustls::TlsAcceptor;
use tokio_util::sync::CancellationToken;

use super::connection::serve;
use super::damage::{STALL, acceptor, speak_ssh, untrusted_tls};
use super::fault::{Door, Fault};
use super::plan::Plan;
use crate::serving::run::Running;
use crate::serving::server;
use crate::storage::folder::{CERTIFICATE, KEY};
use files::without_number;
use wire::identity::TlsIdentity;
use wire::pem_file::PemError;

/// A relay, until it is dropped.
pub struct Relay {
    /// Where it listens.
    pub address: SocketAddr,
    plan: Arc<Plan>,
    tls: TlsAcceptor,
    wrong_tls: TlsAcceptor,
    /// Keeps the port while nobody listens on it.
    _port: TcpSocket,
}

/// Why there is no relay.
#[derive(Debug, thiserror::Error)]
pub enum RelayError {
    /// The address is taken, or the system does not allow it.
    #[error("cannot listen on {0}: {error}", error = without_number(.1))]
    Listen(SocketAddr, io::Error),
    /// The HSM has stopped.
    #[error("the HSM has stopped")]
    Stopped,
    /// The cluster's certificate or key cannot be read.
    #[error(transparent)]
    Identity(#[from] PemError),
    /// rustls does not accept it.
    #[error("TLS: {0}")]
    Tls(#[from] rustls::Error),
}

impl Relay {
    /// Listens on an address for an HSM that listens elsewhere.
    ///
    /// # Errors
    ///
    /// If the address is taken, or the HSM has stopped.
    pub fn start(hsm: &Running, listen: SocketAddr) -> Result<Self, RelayError> {
        let tls = hsm.shared.upgrade().ok_or(RelayError::Stopped)?.tls.tls.clone();
        Self::with(tls, hsm.address, listen)
    }

    /// As [`start`](Self::start), for an HSM that another program runs.
    ///
    /// # Errors
    ///
    /// If the address is taken, or the cluster's certificate or key in the HSM's folder cannot be used.
    pub fn start_for(folder: &Path, hsm: SocketAddr, listen: SocketAddr) -> Result<Self, RelayError> {
        let TlsIdentity { chain, key } = TlsIdentity::load(&folder.join(CERTIFICATE), &folder.join(KEY))?;
        Self::with(acceptor(chain, key)?, hsm, listen)
    }

    fn with(tls: TlsAcceptor, hsm: SocketAddr, listen: SocketAddr) -> Result<Self, RelayError> {
        let unusable = |error| RelayError::Listen(listen, error);
        let port = server::bind(listen).map_err(unusable)?;
        let address = port.local_addr().map_err(unusable)?;
        let plan = Arc::new(Plan::new(hsm));
        let relay = Self { address, plan, tls, wrong_tls: untrusted_tls()?, _port: port };
        relay.listen()?;
        Ok(relay)
    }

    /// Answers this many calls, then fails once.
    pub fn fail_after(&self, calls: usize, fault: Fault) {
        self.plan.state().fault = Some((calls, fault));
    }

    /// How later connections begin.
    ///
    /// # Errors
    ///
    /// If it cannot listen again.
    pub async fn set_door(&self, door: Door) -> Result<(), RelayError> {
        if door == Door::Refuses {
            self.plan.close().await;
            return Ok(());
        }
        let _turn = self.plan.turn.lock().await;
        self.plan.state().door = door;
        self.listen()
    }

    /// Ends all connections, and waits until the HSM and its clients can have noticed.
    pub async fn hang_up(&self) {
        let hang_up = std::mem::take(&mut self.plan.state().hang_up);
        hang_up.cancel();
        self.emptied().await;
    }

    /// Waits until all that was relayed has ended, and the clients' runtime has noticed.
    pub async fn emptied(&self) {
        while self.plan.open.load(Ordering::SeqCst) > 0 {
            sleep(Duration::from_millis(5)).await;
        }
        // It notices closed connections in their order, and this one is closed last.
        let last = async {
            let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
            let mut last = TcpStream::connect(listener.local_addr()?).await?;
            drop(listener.accept().await?);
            last.read(&mut [0]).await
        };
        // Without it, a client notices a little later.
        let _ = last.await;
    }

    /// Where the HSM listens from now on.
    pub fn lead_to(&self, hsm: SocketAddr) {
        self.plan.state().hsm = hsm;
    }

    /// Does nothing if it listens.
    fn listen(&self) -> Result<(), RelayError> {
        let mut state = self.plan.state();
        if state.listening.is_some() {
            return Ok(());
        }
        let listener =
            server::listen(self.address).map_err(|error| RelayError::Listen(self.address, error))?;
        let stop = CancellationToken::new();
        let accepting = accept_all(
            listener,
            Arc::clone(&self.plan),
            (self.tls.clone(), self.wrong_tls.clone()),
            stop.clone(),
        );
        state.listening = Some((stop, tokio::spawn(accepting)));
        Ok(())
    }
}

impl Drop for Relay {
    fn drop(&mut self) {
        let state = self.plan.state();
        if let Some((stop, _)) = &state.listening {
            stop.cancel();
        }
        state.hang_up.cancel();
    }
}

async fn accept_all(
    listener: TcpListener,
    plan: Arc<Plan>,
    (tls, wrong_tls): (TlsAcceptor, TlsAcceptor),
    stop: CancellationToken,
) {
    while let Some((tcp, _)) = server::accept(&listener, &stop).await {
        let (door, hang_up) = {
            let state = plan.state();
            (state.door, state.hang_up.clone())
        };
        let connection = connection(tcp, door, Arc::clone(&plan), (tls.clone(), wrong_tls.clone()));
        tokio::spawn(hang_up.run_until_cancelled_owned(connection));
    }
    server::close(listener);
}

async fn connection(
    tcp: TcpStream,
    door: Door,
    plan: Arc<Plan>,
    (tls, wrong_tls): (TlsAcceptor, TlsAcceptor),
) {
    match door {
        Door::Open => drop(serve(tcp, tls, &plan).await),
        Door::WrongCertificate => drop(serve(tcp, wrong_tls, &plan).await),
        Door::StallsInHandshake => sleep(STALL).await,
        Door::SpeaksNoTls => speak_ssh(tcp).await,
        // It came just before nobody listened any more.
        Door::Refuses => {}
    }
}
