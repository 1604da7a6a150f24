//! A proxy for tests that injects faults between clients and an HSM. The proxy has the cluster's certificate and key,
//! so clients take it for the HSM, and it can read and alter their frames.

use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use tokio::io::AsyncReadExt;
use tokio::net::{TcpListener, TcpStream};
use tokio::time::sleep;
use tokio_rustls::TlsAcceptor;
use tokio_util::sync::CancellationToken;

use super::connection::serve;
use super::damage::{STALL, acceptor, send_ssh_banner, untrusted_tls};
use super::fault::{ConnectionFault, Fault};
use super::plan::{Plan, State};
use crate::serving::run::RunningHsm;
use crate::serving::server::{self, ClosedPort};
use crate::storage::directory::{CERTIFICATE, KEY};
use files::os_error_text;
use wire::identity::TlsIdentity;
use wire::pem_file::PemError;

/// A fault-injecting proxy for one HSM. Dropping it stops it.
pub struct Relay {
    /// The address that the relay listens on.
    pub address: SocketAddr,
    plan: Arc<Plan>,
}

/// An error from starting a relay.
#[derive(Debug, thiserror::Error)]
pub enum RelayError {
    /// The address is in use, or not permitted.
    #[error("cannot listen on {0}: {error}", error = os_error_text(.1))]
    Listen(SocketAddr, io::Error),
    /// The HSM has stopped.
    #[error("the HSM has stopped")]
    Stopped,
    /// The cluster's certificate or key cannot be read.
    #[error(transparent)]
    Identity(#[from] PemError),
    /// rustls rejects the certificate or key.
    #[error("TLS: {0}")]
    Tls(#[from] rustls::Error),
}

impl Relay {
    /// Starts a relay on `listen` for an HSM in this process.
    ///
    /// # Errors
    ///
    /// Fails if the address is taken, or the HSM has stopped.
    pub fn start(hsm: &RunningHsm, listen: SocketAddr) -> Result<Self, RelayError> {
        let tls = hsm.shared.upgrade().ok_or(RelayError::Stopped)?.tls.tls.clone();
        Self::start_with_tls(tls, hsm.address, listen)
    }

    /// Like [`start`](Self::start), for an HSM in another process.
    ///
    /// # Errors
    ///
    /// Fails if the address is in use, or if the cluster's certificate or key in the HSM's directory cannot
    /// be used.
    pub fn start_for(directory: &Path, hsm: SocketAddr, listen: SocketAddr) -> Result<Self, RelayError> {
        let TlsIdentity { chain, key } =
            TlsIdentity::load(&directory.join(CERTIFICATE), &directory.join(KEY))?;
        Self::start_with_tls(acceptor(chain, key)?, hsm, listen)
    }

    fn start_with_tls(tls: TlsAcceptor, hsm: SocketAddr, listen: SocketAddr) -> Result<Self, RelayError> {
        let unusable = |error| RelayError::Listen(listen, error);
        let listener = server::listen(listen).map_err(unusable)?;
        let address = listener.local_addr().map_err(unusable)?;
        let relay = Self { address, plan: Arc::new(Plan::new(hsm, tls, untrusted_tls()?)) };
        relay.start_accepting(listener, &mut relay.plan.state());
        Ok(relay)
    }

    /// Serves this many requests, then injects the fault once.
    pub fn fail_after(&self, calls: usize, fault: Fault) {
        self.plan.state().fault = Some((calls, fault));
    }

    /// Sets how new connections are handled.
    ///
    /// # Errors
    ///
    /// Fails if the relay cannot resume listening.
    pub async fn set_connection_fault(&self, connection_fault: ConnectionFault) -> Result<(), RelayError> {
        if connection_fault == ConnectionFault::Refuses {
            self.plan.stop_listening().await;
            return Ok(());
        }
        let _guard = self.plan.listener_lock.lock().await;
        self.plan.state().connection_fault = connection_fault;
        self.listen_again()
    }

    /// Closes all connections, and waits until the HSM and its clients can have noticed.
    pub async fn hang_up(&self) {
        // This leaves a new token for later connections.
        let hang_up = std::mem::take(&mut self.plan.state().hang_up);
        hang_up.cancel();
        self.emptied().await;
    }

    /// Waits until all relayed connections are closed, and the clients' runtime has noticed.
    pub async fn emptied(&self) {
        while !self.plan.open_connections.is_empty() {
            sleep(Duration::from_millis(5)).await;
        }
        // The runtime notices closed connections in the order in which they were closed. So open one more connection,
        // and close it. Once the runtime has noticed that, it has noticed all earlier ones.
        let one_more = async {
            let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
            let mut stream = TcpStream::connect(listener.local_addr()?).await?;
            drop(listener.accept().await?);
            stream.read(&mut [0]).await
        };
        // If this fails, a client only notices a little later.
        let _ = one_more.await;
    }

    /// Listens, unless the relay is listening already.
    fn listen_again(&self) -> Result<(), RelayError> {
        let mut state = self.plan.state();
        if state.listening.is_some() {
            return Ok(());
        }
        let mut port = state.closed_port.take().unwrap_or_else(|| ClosedPort::new(self.address));
        let listener = port.listen().map_err(|error| RelayError::Listen(self.address, error))?;
        self.start_accepting(listener, &mut state);
        Ok(())
    }

    fn start_accepting(&self, listener: TcpListener, state: &mut State) {
        let stop = CancellationToken::new();
        let accepting = accept_all(listener, Arc::clone(&self.plan), stop.clone());
        let address = self.address;
        let task = tokio::spawn(async move {
            accepting.await;
            ClosedPort::new(address)
        });
        state.listening = Some((stop, task));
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

async fn accept_all(listener: TcpListener, plan: Arc<Plan>, stop: CancellationToken) {
    while let Some((tcp, _)) = server::accept(&listener, &stop).await {
        let (connection_fault, hang_up) = {
            let state = plan.state();
            (state.connection_fault, state.hang_up.clone())
        };
        let connection = connection(tcp, connection_fault, Arc::clone(&plan));
        tokio::spawn(hang_up.run_until_cancelled_owned(connection));
    }
    server::close(listener);
}

async fn connection(tcp: TcpStream, connection_fault: ConnectionFault, plan: Arc<Plan>) {
    match connection_fault {
        ConnectionFault::Open => drop(serve(tcp, &plan.tls, &plan).await),
        ConnectionFault::WrongCertificate => drop(serve(tcp, &plan.wrong_tls, &plan).await),
        ConnectionFault::StallsInHandshake => sleep(STALL).await,
        ConnectionFault::SpeaksNoTls => send_ssh_banner(tcp).await,
        // The connection was accepted just before the listener closed.
        ConnectionFault::Refuses => {}
    }
}
