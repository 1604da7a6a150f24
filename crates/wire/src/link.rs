//! A client's connection to one HSM, called a *link*.
//!
//! Opening a link has three phases: the TCP connection, the TLS handshake, and the hello, in which the two sides
//! compare their protocol versions. The link then carries one call at a time.

use std::net::{SocketAddr, ToSocketAddrs};
use std::sync::Arc;
use std::time::{Instant, SystemTime};
use std::{io, thread};

use bytes::Bytes;
use futures_util::FutureExt;
use rustls::pki_types::{IpAddr, Ipv4Addr, ServerName};
use rustls::{AlertDescription, ClientConfig, ClientConnection};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio::net::TcpStream;
use tokio::sync::oneshot;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;
use tracing::debug;

use super::certificate::TrustError;
use super::frame::{self, Frames, MAX_HELLO, MAX_RESPONSE, MessageError, frames};
use super::no_sigpipe::NoSigpipeStream;
use super::verifier::{self, IdentityError};
use super::{Limits, TimeoutError, Timer, keepalive, within};
use files::{FileId, os_error_text};
use protocol::ClusterType;
use protocol::message::{ClusterId, Hello, MEMBER, Notice, Response, VERSION, Welcome};

/// The address of an HSM.
#[derive(Clone, Debug)]
pub enum Address {
    /// A host name or IP address, and a port. A name is resolved for each connection.
    Named(String, u16),
    /// A resolved socket address.
    Socket(SocketAddr),
}

/// An idle TLS connection to one HSM.
///
/// A call consumes the link and returns it only after a complete response, so a late response can never be
/// mistaken for the response to the next call.
pub struct Link {
    /// Boxed, because it is kilobytes large and every call moves the link.
    frames: Box<Frames<TlsStream<NoSigpipeStream>>>,
    timer: Timer,
    hsm_id: String,
    origin: Origin,
    /// The notice that came with the last response.
    notice: Notice,
}

/// What an HSM says about itself after its [`Welcome`], in the same frame.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Origin {
    /// The type of the HSM's cluster.
    pub cluster_type: ClusterType,
    /// The ID of the HSM's cluster.
    pub cluster_id: ClusterId,
    /// The directory from which the HSM runs. Only this tells an HSM from a copy of its directory.
    pub directory: FileId,
    /// What runs the HSM.
    pub host: Host,
}

/// What runs an HSM. A client under `hsmd exec` tells by this whether the HSM serves a test.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub enum Host {
    /// A tool or `hsmd exec`, which runs the HSM for a test or a rehearsal.
    Tool,
    /// A daemon, which may run any directory.
    Daemon {
        /// When the HSM's directory was made. For a member that was added to a cluster, this is the time of the cluster.
        created: SystemTime,
    },
}

/// A link that this side has closed, and whose other end the HSM may not have closed yet.
pub struct ClosingLink(Link);

/// An error from opening a link. Nothing has changed on the HSM.
#[derive(Debug, thiserror::Error)]
#[expect(missing_docs, reason = "the error messages describe the variants")]
pub enum OpenError {
    /// The TCP connection failed: refused, no route, unknown host, and so on.
    #[error("{}", os_error_text(.0))]
    Connect(io::Error),
    /// A phase timed out.
    #[error("Connection timed out ({0})")]
    TimedOut(#[from] TimeoutError),
    /// The peer does not speak TLS 1.3.
    #[error("the TLS handshake failed ({0})")]
    Tls(String),
    /// The peer is not an HSM of the owner's cluster. The message is AWS's.
    #[error("Certificate ERROR: [{0}]")]
    Distrust(TrustError),
    /// The HSM requires a client certificate, or a different one.
    #[error("the server refused the client certificate ({0})")]
    ClientCertificate(String),
    /// The client's own certificate is unusable, so no connection was attempted.
    #[error("the configured client certificate cannot be used: {0}")]
    OwnCertificate(#[from] IdentityError),
    #[error("the server closed the connection before it answered")]
    Closed,
    #[error("the server is not an HSM ({0})")]
    NotAnHsm(#[from] MessageError),
    #[error("the server speaks protocol version {0}, this program {VERSION}; upgrade {older}", older = older_side(*.0))]
    Version(u16),
}

/// Names what has to be upgraded if an HSM speaks this other protocol version.
fn older_side(version: u16) -> &'static str {
    if version < VERSION { "hsmd, and restart it" } else { "this program" }
}

/// An error from a call that got no response. The HSM may or may not have executed it.
#[derive(Debug, thiserror::Error)]
#[expect(missing_docs, reason = "the error messages describe the variants")]
pub enum CallError {
    #[error(transparent)]
    TimedOut(#[from] TimeoutError),
    #[error("the connection was lost before the answer")]
    Closed,
    #[error("the answer was {0}")]
    Garbage(#[from] MessageError),
}

impl Link {
    /// Connects, authenticates the HSM, and exchanges the first frames.
    ///
    /// # Errors
    ///
    /// Returns the phase that failed, and the cause.
    pub async fn open(address: &Address, tls: Arc<ClientConfig>, limits: &Limits) -> Result<Self, OpenError> {
        Self::open_and_log(address, tls, limits, "ok").await
    }

    /// Like [`open`](Self::open), for a `tls` that does not authenticate the HSM. The only difference is that the debug
    /// log gives the outcome as `limited` instead of `ok`.
    ///
    /// # Errors
    ///
    /// See [`open`](Self::open).
    pub async fn open_limited(
        address: &Address,
        tls: Arc<ClientConfig>,
        limits: &Limits,
    ) -> Result<Self, OpenError> {
        Self::open_and_log(address, tls, limits, "limited").await
    }

    /// Opens a link, and logs the outcome. `success` is the word to log if the link opens.
    async fn open_and_log(
        address: &Address,
        tls: Arc<ClientConfig>,
        limits: &Limits,
        success: &str,
    ) -> Result<Self, OpenError> {
        let started = Instant::now();
        let opened = Self::open_as(VERSION, address, tls, limits).await;
        debug!(
            address = address.host_and_port(),
            outcome = %opened.as_ref().map_or_else(OpenError::kind, |_| success.to_owned()),
            elapsed = ?started.elapsed(),
            "connection"
        );
        opened
    }

    /// Like [`open`](Self::open), for an HSM that connects to another member of its cluster.
    ///
    /// # Errors
    ///
    /// See [`open`](Self::open).
    pub async fn open_as_member(
        address: &Address,
        tls: Arc<ClientConfig>,
        limits: &Limits,
    ) -> Result<Self, OpenError> {
        Self::open_as(VERSION | MEMBER, address, tls, limits).await
    }

    async fn open_as(
        version: u16,
        address: &Address,
        tls: Arc<ClientConfig>,
        limits: &Limits,
    ) -> Result<Self, OpenError> {
        let tcp = within("connect", limits.connect, connect(address)).await?.map_err(OpenError::Connect)?;
        // A call is one small frame that waits for a response: Nagle's algorithm would only delay it.
        tcp.set_nodelay(true).map_err(OpenError::Connect)?;
        // rustls requires a name; the verifier ignores it, as a certificate names a cluster and not a host.
        let name = ServerName::IpAddress(IpAddr::V4(Ipv4Addr::from([127, 0, 0, 1])));
        let handshake = TlsConnector::from(tls).connect(name, NoSigpipeStream(tcp));
        let tls =
            within("TLS handshake", limits.handshake, handshake).await?.map_err(|error| tls_error(&error))?;
        let (_, session) = tls.get_ref();
        debug!(
            version = session.protocol_version().and_then(|version| version.as_str()),
            subject = certificate_subject(session),
            "TLS handshake"
        );
        let mut frames = Box::new(frames(tls, MAX_HELLO));
        let (hsm_id, origin) = within("hello", limits.hello, exchange_hello(&mut frames, version)).await??;
        frames.set_limit(MAX_RESPONSE);
        let timer = Timer::new(limits);
        Ok(Self { frames, timer, hsm_id, origin, notice: Notice::default() })
    }

    /// Returns the ID that the HSM announced, such as `hsm-udw0tkfg1ab`.
    #[must_use]
    pub fn hsm_id(&self) -> &str {
        &self.hsm_id
    }

    /// Returns the cluster type that the HSM announced.
    #[must_use]
    pub fn cluster_type(&self) -> ClusterType {
        self.origin.cluster_type
    }

    /// Returns the ID of the HSM's cluster.
    #[must_use]
    pub fn cluster_id(&self) -> ClusterId {
        self.origin.cluster_id
    }

    /// Returns the directory from which the HSM runs, on the HSM's host.
    #[must_use]
    pub fn directory(&self) -> FileId {
        self.origin.directory
    }

    /// Returns what runs the HSM.
    #[must_use]
    pub fn host(&self) -> Host {
        self.origin.host
    }

    /// Returns the address to which this link is connected, or `None` if the connection is lost.
    pub fn peer(&mut self) -> Option<SocketAddr> {
        let (NoSigpipeStream(tcp), _) = self.frames.get_mut().get_ref();
        tcp.peer_addr().ok()
    }

    /// Returns the notice of the HSM's last response.
    #[must_use]
    pub fn notice(&self) -> &Notice {
        &self.notice
    }

    /// Returns whether the HSM has neither closed the connection nor sent unsolicited data.
    pub fn is_idle(&mut self) -> bool {
        self.frames.next().now_or_never().is_none()
    }

    /// Sends an encoded [`Call`](protocol::message::Call) and waits for its response.
    ///
    /// # Errors
    ///
    /// Fails on a timeout, a lost connection or an invalid response.
    pub async fn call(self, call: Bytes, limits: &Limits) -> Result<(Self, Response), CallError> {
        self.request(call, limits).await
    }

    /// Like [`call`](Self::call), for other request and response types, such as those that HSMs exchange to replicate.
    ///
    /// # Errors
    ///
    /// See [`call`](Self::call).
    pub async fn request<T: DeserializeOwned>(
        mut self,
        payload: Bytes,
        limits: &Limits,
    ) -> Result<(Self, T), CallError> {
        let (response, notice) =
            self.timer.within("call", limits.call, exchange(&mut self.frames, payload)).await??;
        Ok((Self { notice, ..self }, response))
    }

    /// Returns the certificate that the HSM presented, in DER.
    pub fn certificate(&mut self) -> Option<Vec<u8>> {
        let (_, tls) = self.frames.get_mut().get_ref();
        tls.peer_certificates()?.first().map(|certificate| certificate.to_vec())
    }

    /// Exports TLS keying material, which only the two ends of this connection can compute. Returns `None` if
    /// the export fails.
    pub fn exported(&mut self, label: &[u8]) -> Option<[u8; 32]> {
        let (_, tls) = self.frames.get_mut().get_ref();
        tls.export_keying_material([0; 32], label, None).ok()
    }

    /// Closes the connection, with a short timeout in case the HSM is not reading. This does not wait until the HSM has
    /// ended the link's login.
    pub async fn close(self, limits: &Limits) {
        self.begin_close(limits).await;
    }

    /// Like [`close`](Self::close), but lets the caller wait for the HSM afterwards.
    pub async fn begin_close(mut self, limits: &Limits) -> ClosingLink {
        let shutdown = self.frames.close();
        let _ = within("close", limits.hello, shutdown).await;
        ClosingLink(self)
    }
}

impl ClosingLink {
    /// Waits, without a timeout, until the HSM has closed its end or the connection has failed. An HSM ends the link's
    /// login before it closes its end.
    pub async fn wait(mut self) {
        // No call is unanswered, so an HSM sends nothing before the end of the stream.
        let _ = self.0.frames.next().await;
    }
}

impl Address {
    fn host_and_port(&self) -> String {
        match self {
            Self::Named(host, port) => format!("{host}:{port}"),
            Self::Socket(socket) => socket.to_string(),
        }
    }
}

impl OpenError {
    /// Returns one word for the log.
    fn kind(&self) -> String {
        let word = match self {
            Self::Connect(error) => return format!("{:?}", error.kind()),
            Self::TimedOut(_) => "TimedOut",
            Self::Tls(_) => "Tls",
            Self::Distrust(_) => "ServerCertificate",
            Self::ClientCertificate(_) | Self::OwnCertificate(_) => "ClientCertificate",
            Self::Closed => "Closed",
            Self::NotAnHsm(_) => "NotAnHsm",
            Self::Version(_) => "Version",
        };
        word.to_owned()
    }
}

/// Returns the subject of the server's certificate, for the log.
///
/// The server chooses this text, so it may contain line breaks. Log it as a string field, in which the log escapes
/// them, and not with tracing's `%`.
fn certificate_subject(session: &ClientConnection) -> Option<String> {
    Some(super::x509::parse(session.peer_certificates()?.first()?).ok()?.subject().to_string())
}

async fn connect(address: &Address) -> io::Result<TcpStream> {
    let tcp = match address {
        Address::Named(host, port) => match files::rehearsal::routes() {
            None => TcpStream::connect(resolve(host, *port).await?.as_slice()).await?,
            Some(routes) => TcpStream::connect(copy_at(host, *port, routes).await?).await?,
        },
        // Only the HSMs of a test cluster are dialed like this.
        Address::Socket(socket) => TcpStream::connect(socket).await?,
    };
    // A sandbox may forbid the options, and the connection works without them.
    if let Err(error) = keepalive::enable(&tcp) {
        debug!(%error, "no TCP keepalive");
    }
    Ok(tcp)
}

/// Returns the socket of the copy that stands for an HSM in a rehearsal.
async fn copy_at(host: &str, port: u16, routes: &[files::rehearsal::Route]) -> io::Result<SocketAddr> {
    let find = |resolved: &[SocketAddr]| routes.iter().find(|route| route.is_for((host, port), resolved));
    let route = match find(&[]) {
        None => find(&resolve(host, port).await?),
        found => found,
    };
    route
        .map(|route| route.socket)
        .ok_or_else(|| io::Error::other("this server is not part of the rehearsal"))
}

/// Resolves a host name. The lookup blocks, so it runs on a new thread. If the process cannot start a thread, the
/// lookup runs on the current thread instead; Tokio's resolver would panic in that case.
async fn resolve(host: &str, port: u16) -> io::Result<Vec<SocketAddr>> {
    if let Ok(address) = host.parse() {
        return Ok(vec![SocketAddr::new(address, port)]);
    }
    let name = (host.to_owned(), port);
    let look_up = move || name.to_socket_addrs().map(Vec::from_iter);
    let (sender, receiver) = oneshot::channel();
    let look_up_on_thread = look_up.clone();
    match thread::Builder::new().spawn(move || drop(sender.send(look_up_on_thread()))) {
        Ok(_) => receiver.await.map_err(io::Error::other)?,
        Err(_) => look_up(),
    }
}

/// Announces `version` and reads the HSM's welcome. Returns the HSM's ID and its origin.
///
/// If the caller is itself an HSM, `version` has the [`MEMBER`] bit set.
async fn exchange_hello(
    frames: &mut Frames<TlsStream<NoSigpipeStream>>,
    version: u16,
) -> Result<(String, Origin), OpenError> {
    let sent = frames.send(frame::encode(&Hello { version })?).await;
    // Read even if the write has failed. The write's error shows only that the connection is broken, but the server
    // may have sent a TLS alert with the reason.
    let (welcome, origin): (Welcome, Option<_>) = match (frames.next().await, sent) {
        (Some(Ok(frame)), _) => frame::decode_with_trailer(&frame)?,
        (Some(Err(error)), _) => return Err(tls_error(&error)),
        (None, Err(error)) => return Err(tls_error(&error)),
        (None, Ok(())) => return Err(OpenError::Closed),
    };
    if welcome.version != VERSION {
        return Err(OpenError::Version(welcome.version));
    }
    if welcome.hsm_id.is_empty() || !welcome.hsm_id.bytes().all(|byte| byte.is_ascii_graphic()) {
        return Err(OpenError::NotAnHsm(MessageError));
    }
    Ok((welcome.hsm_id, origin.ok_or(MessageError)?))
}

/// Sends one encoded call, and reads its response and the notice in the response's trailer.
async fn exchange<T: DeserializeOwned>(
    frames: &mut Frames<TlsStream<NoSigpipeStream>>,
    call: Bytes,
) -> Result<(T, Notice), CallError> {
    frames.send(call).await.map_err(|_| CallError::Closed)?;
    let frame: Result<Bytes, io::Error> = frames.next().await.ok_or(CallError::Closed)?;
    match frame {
        Ok(frame) => Ok(frame::decode_with_trailer(&frame)?),
        Err(error) if error.kind() == io::ErrorKind::InvalidData => Err(CallError::Garbage(MessageError)),
        Err(_) => Err(CallError::Closed),
    }
}

/// Classifies a TLS error. Trust errors come from our verifier, alerts from the server.
fn tls_error(error: &io::Error) -> OpenError {
    let Some(tls) = error.get_ref().and_then(|inner| inner.downcast_ref::<rustls::Error>()) else {
        return match error.kind() {
            io::ErrorKind::UnexpectedEof | io::ErrorKind::ConnectionReset | io::ErrorKind::BrokenPipe => {
                OpenError::Closed
            }
            // This comes from `Frames`, not from TLS: the peer has announced a frame that is too long.
            io::ErrorKind::InvalidData => OpenError::NotAnHsm(MessageError),
            _ => OpenError::Tls(os_error_text(error)),
        };
    };

    if let Some(reason) = verifier::trust_error(tls) {
        return OpenError::Distrust(reason);
    }
    match tls {
        rustls::Error::AlertReceived(
            alert @ (AlertDescription::CertificateRequired
            | AlertDescription::UnknownCA
            | AlertDescription::BadCertificate
            | AlertDescription::CertificateUnknown
            | AlertDescription::CertificateExpired
            | AlertDescription::DecryptError),
        ) => OpenError::ClientCertificate(format!("{alert:?}")),
        rustls::Error::InvalidMessage(_) => OpenError::Tls("the answer was not TLS".to_owned()),
        other => OpenError::Tls(other.to_string()),
    }
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use std::net::TcpListener;

    use rustix::net::sockopt;

    use super::{Address, connect};

    #[tokio::test]
    async fn a_connection_has_keepalive_and_no_user_timeout() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let tcp = connect(&Address::Socket(listener.local_addr().unwrap())).await.unwrap();

        assert!(sockopt::socket_keepalive(&tcp).unwrap());
        assert_eq!(sockopt::tcp_keepidle(&tcp).unwrap().as_secs(), 60);
        assert_eq!(sockopt::tcp_keepintvl(&tcp).unwrap().as_secs(), 10);
        assert_eq!(sockopt::tcp_keepcnt(&tcp).unwrap(), 3);
        assert_eq!(sockopt::tcp_user_timeout(&tcp).unwrap(), 0);
    }
}
