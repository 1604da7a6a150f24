//! One configured server: how to reach it, and the state of its connection, which is called a *link*.
//!
//! A connected server is *trusted* if it has proved that it belongs to the cluster, with a certificate that the owner's
//! CA has signed. Otherwise it is in *limited commands mode*, and gets only public requests, such as `ListUsers`.

use std::fmt;
use std::path::PathBuf;
use std::sync::Arc;

use tokio::task::JoinHandle;

use super::ClusterIdentity;
use super::history::History;
use super::login::{LoggedInUser, LoginEffect};
use files::ExecRun;
use files::config::{Home, ServerConfig};
use protocol::ClusterType;
use protocol::dots::ChangeContext;
use protocol::message::Notice;
use wire::Limits;
use wire::anchor::{Anchor, AnchorError};
use wire::certificate::TrustError;
use wire::identity::TlsIdentity;
use wire::link::{Address, Link, OpenError};
use wire::pem_file::PemError;
use wire::verifier::{Trust, client_config};

/// Everything needed to connect to a server, as often as necessary.
#[derive(Clone, Debug)]
pub struct Dial {
    /// The name that the console shows.
    pub name: String,
    /// The host that the configuration names, which the console shows.
    pub hostname: String,
    /// The port that the configuration names, which the console shows.
    pub port: u16,
    /// The address to connect to. It differs from `hostname` and `port` for the HSMs of a test cluster, as started by
    /// `--dev`.
    pub address: Address,
    /// The CA certificate that must have signed the cluster's certificate.
    pub owner: Owner,
    /// The client certificate; an HSM may require one.
    pub identity: Option<Arc<TlsIdentity>>,
    /// The cluster that the configuration file is meant for. An HSM that takes the place of a member is refused.
    pub home: Option<Home>,
    /// The run of `hsmd exec` that the environment has named. It is kept, because a program such as nginx clears its
    /// environment after it has loaded a library.
    pub named_run: Option<ExecRun>,
}

/// Where the cluster's CA certificate comes from.
#[derive(Clone, Debug)]
pub enum Owner {
    /// A file that is read at each connection, because the operator may copy it there while the console runs.
    File(PathBuf),
    /// A certificate that is already loaded.
    Known(Anchor),
}

/// The outcome of connecting to a server.
pub enum OpenOutcome {
    /// The server proved that it belongs to the cluster. The console calls such a connection "E2E" (end-to-end).
    Trusted(Link),
    /// There is a connection, but the server has proved nothing: limited commands mode.
    Limited(Link, Limitation),
    /// There is no connection, for this reason.
    Failed(String),
}

/// Why a server is in limited commands mode.
#[derive(Debug, thiserror::Error)]
pub enum Limitation {
    /// The CA certificate cannot be read.
    #[error("{0}")]
    NoAnchor(AnchorError),
    /// The CA has not signed the server's certificate, or the certificate is not valid for an HSM.
    #[error("Certificate ERROR: [{0}]")]
    Distrust(TrustError),
}

/// A server and its connection.
pub struct Server {
    number: usize,
    dial: Arc<Dial>,
    /// `None` if there is no connection, or while a call has taken the link.
    link: Option<Link>,
    state: ConnectionState,
    hsm_id: Option<String>,
    cluster_type: ClusterType,
    login: Option<LoggedInUser>,
    pub(super) has_certificate_error: bool,
    pub(super) history: History,
    /// What this server has seen in the latest dry run that has given a context.
    pub(super) context: ChangeContext,
    /// The task of a call that its caller has stopped waiting for. The task still holds the link. When it ends, it
    /// returns the link, and the call's effect on the login.
    pub(super) overdue: Option<JoinHandle<(Option<Link>, LoginEffect)>>,
}

/// The result of the last attempt to connect.
enum ConnectionState {
    Untried,
    Trusted(ClusterIdentity),
    Limited(Limitation),
    /// The attempt has failed, for this reason.
    Down(String),
    /// The address has led to the wrong HSM, so the connection was closed.
    Misdirected(String),
}

/// A finished attempt to connect.
pub(super) struct Attempt {
    pub(super) outcome: OpenOutcome,
    /// See [`Server::has_certificate_error`].
    pub(super) has_certificate_error: bool,
}

impl Attempt {
    /// Returns an attempt that has ended before it had a result, for this reason.
    pub(super) fn abandoned(reason: String) -> Self {
        Self { outcome: OpenOutcome::Failed(reason), has_certificate_error: false }
    }
}

impl Limitation {
    /// Returns advice if the CA certificate is missing.
    #[must_use]
    pub fn remedy(&self) -> Option<String> {
        let Self::NoAnchor(error) = self else { return None };
        error.remedy()
    }
}

impl Dial {
    /// Returns the address and credentials of a configured server.
    ///
    /// # Errors
    ///
    /// If its client certificate and key exist and cannot be used.
    pub fn new(server: &ServerConfig) -> Result<Self, PemError> {
        let has_identity = server.certificate.exists() && server.pkey.exists();
        let identity =
            if has_identity { Some(TlsIdentity::load(&server.certificate, &server.pkey)?) } else { None };
        Ok(Self {
            name: server.name().to_owned(),
            hostname: server.hostname.clone(),
            port: server.port,
            address: Address::Named(server.hostname.clone(), server.port),
            owner: Owner::File(server.owner_cert_path().to_owned()),
            identity: identity.map(Arc::new),
            home: server.home.clone(),
            named_run: ExecRun::of_variable(),
        })
    }

    /// Connects and authenticates the server. If that fails, connects in limited commands mode.
    pub async fn open(&self, limits: &Limits) -> OpenOutcome {
        let mut outcome = self.attempt(limits).await.outcome;
        self.refusal_of(&mut outcome).map_or(outcome, OpenOutcome::Failed)
    }

    /// Like [`open`](Self::open), but also tells whether a certificate is at fault. The caller must then ask
    /// [`refusal_of`](Self::refusal_of).
    pub(super) async fn attempt(&self, limits: &Limits) -> Attempt {
        let limitation = match self.anchor() {
            Err(error) => Limitation::NoAnchor(error),
            Ok(anchor) => match self.open_trusted(anchor, limits).await {
                Ok(link) => {
                    return Attempt { outcome: OpenOutcome::Trusted(link), has_certificate_error: false };
                }
                Err(OpenError::Distrust(reason)) => Limitation::Distrust(reason),
                Err(error) => {
                    let has_certificate_error =
                        matches!(error, OpenError::ClientCertificate(_) | OpenError::OwnCertificate(_));
                    return Attempt {
                        outcome: OpenOutcome::Failed(error.to_string()),
                        has_certificate_error,
                    };
                }
            },
        };
        // A handshake that failed on the certificate cannot continue, so limited commands mode needs a second
        // connection.
        let outcome = match self.open_limited(limits).await {
            Ok(link) => OpenOutcome::Limited(link, limitation),
            Err(error) => match limitation {
                Limitation::NoAnchor(_) => OpenOutcome::Failed(error.to_string()),
                Limitation::Distrust(reason) => {
                    OpenOutcome::Failed(format!("Certificate ERROR: [{reason}], and {error}"))
                }
            },
        };
        Attempt { outcome, has_certificate_error: true }
    }

    /// Returns the CA certificate by which this server is trusted.
    ///
    /// # Errors
    ///
    /// If it cannot be read.
    pub fn anchor(&self) -> Result<Anchor, AnchorError> {
        match &self.owner {
            Owner::File(path) => {
                let anchor = Anchor::load(path);
                let outcome = match &anchor {
                    Ok(_) => "ok",
                    Err(AnchorError::Missing(_)) => "Missing",
                    Err(_) => "Unusable",
                };
                tracing::debug!(?path, %outcome, "CA certificate");
                anchor
            }
            Owner::Known(anchor) => Ok(anchor.clone()),
        }
    }

    async fn open_trusted(&self, anchor: Anchor, limits: &Limits) -> Result<Link, OpenError> {
        let tls = client_config(Trust::Owner(anchor), self.identity.as_deref())?;
        Link::open(&self.address, Arc::new(tls), limits).await
    }

    async fn open_limited(&self, limits: &Limits) -> Result<Link, OpenError> {
        let tls = client_config(Trust::Nobody, self.identity.as_deref())?;
        Link::open_limited(&self.address, Arc::new(tls), limits).await
    }
}

impl Server {
    pub(crate) fn new(number: usize, dial: Arc<Dial>) -> Self {
        Self {
            number,
            dial,
            overdue: None,
            link: None,
            state: ConnectionState::Untried,
            hsm_id: None,
            cluster_type: ClusterType::default(),
            login: None,
            has_certificate_error: false,
            history: History::default(),
            context: ChangeContext::default(),
        }
    }

    /// Returns the server's position in the configuration, counted from 0.
    #[must_use]
    pub fn number(&self) -> usize {
        self.number
    }

    /// Returns the server's address and credentials.
    #[must_use]
    pub fn dial(&self) -> Arc<Dial> {
        Arc::clone(&self.dial)
    }

    /// Returns the name that the console shows.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.dial.name
    }

    /// Returns the HSM's id, such as `hsm-udw0tkfg1ab`, once it has been connected.
    #[must_use]
    pub fn hsm_id(&self) -> Option<&str> {
        self.hsm_id.as_deref()
    }

    /// Returns the type that the HSM announced when it was last connected.
    #[must_use]
    pub fn cluster_type(&self) -> ClusterType {
        self.cluster_type
    }

    /// Returns the user who is logged in on this server, or was when the connection was lost.
    #[must_use]
    pub fn login(&self) -> Option<&LoggedInUser> {
        self.login.as_ref()
    }

    /// Returns whether there is a connection, which the other end may have closed meanwhile.
    #[must_use]
    pub fn is_connected(&self) -> bool {
        self.link.is_some()
    }

    /// Returns whether the server proved that it belongs to the cluster, in the latest attempt to connect. A lost
    /// connection does not change the result, but a failed reconnection makes it `false`.
    #[must_use]
    pub fn is_trusted(&self) -> bool {
        matches!(self.state, ConnectionState::Trusted(_))
    }

    /// Returns why the server is in limited commands mode, if it is.
    #[must_use]
    pub fn limitation(&self) -> Option<&Limitation> {
        if let ConnectionState::Limited(limitation) = &self.state { Some(limitation) } else { None }
    }

    /// Returns the notice that came with the HSM's last response. Returns `None` if there is no link.
    pub(crate) fn notice(&self) -> Option<&Notice> {
        self.link.as_ref().map(Link::notice)
    }

    /// Returns whether the connection is still open, as far as this end knows without sending anything. If it is not,
    /// the link is dropped.
    pub(super) fn is_alive(&mut self) -> bool {
        let alive = self.link.as_mut().is_some_and(Link::is_idle);
        if !alive {
            // The HSM has closed the connection, or has sent data without a request. An HSM never does the latter, and
            // the data must not be taken for the next response.
            self.link = None;
        }
        alive
    }

    /// Returns the reason why there is no connection.
    #[must_use]
    pub fn down_reason(&self) -> &str {
        match &self.state {
            ConnectionState::Untried => "not connected yet",
            ConnectionState::Down(reason) | ConnectionState::Misdirected(reason) => reason,
            ConnectionState::Trusted(_) | ConnectionState::Limited(_) => "the connection was lost",
        }
    }

    /// Returns whether a certificate was missing or rejected in the last attempt to connect or reconnect: the server's
    /// certificate, the CA's or the client's. The server is then in limited commands mode, or counts as down.
    #[must_use]
    pub fn has_certificate_error(&self) -> bool {
        self.has_certificate_error
    }

    /// Returns whether the server counts as down because its address has led to the wrong HSM.
    #[must_use]
    pub fn is_misdirected(&self) -> bool {
        matches!(self.state, ConnectionState::Misdirected(_))
    }

    /// Records that a new connection is not used because it has led to the wrong HSM.
    pub(super) fn refuse_connection(&mut self, reason: String) {
        self.link = None;
        self.state = ConnectionState::Misdirected(reason);
    }

    /// Records the result of connecting.
    pub(super) fn set_connection(&mut self, opened: OpenOutcome) {
        (self.link, self.state) = match opened {
            OpenOutcome::Trusted(mut link) => {
                let identity = ClusterIdentity::of(&mut link);
                self.history.record(link.hsm_id(), &identity);
                (Some(link), ConnectionState::Trusted(identity))
            }
            OpenOutcome::Limited(link, limitation) => (Some(link), ConnectionState::Limited(limitation)),
            OpenOutcome::Failed(reason) => (None, ConnectionState::Down(reason)),
        };
        // The login of a lost connection is kept until there is a new one, so that the operator can be told who has
        // to log in again.
        if let Some(link) = &self.link {
            self.login = None;
            self.cluster_type = link.cluster_type();
            self.hsm_id = Some(link.hsm_id().to_owned());
        }
    }

    /// Returns whether there has been an attempt to connect, successful or not.
    pub(super) fn was_tried(&self) -> bool {
        !matches!(self.state, ConnectionState::Untried)
    }

    pub(crate) fn is_overdue(&self) -> bool {
        self.overdue.is_some()
    }

    /// Returns the cluster that the server proved to belong to, or `None` unless it [is trusted](Self::is_trusted).
    pub(crate) fn identity(&self) -> Option<&ClusterIdentity> {
        if let ConnectionState::Trusted(identity) = &self.state { Some(identity) } else { None }
    }

    pub(super) fn take_link(&mut self) -> Option<Link> {
        self.link.take()
    }

    /// Takes the link back after a call, if the call left one. If the call has succeeded, `login` says how it has
    /// changed the login.
    pub(super) fn restore_link(&mut self, link: Option<Link>, login: Option<&LoginEffect>) {
        // A call that was not allowed on this connection has not taken the link, so the server keeps the link that it
        // has.
        self.link = link.or(self.link.take());
        if let Some(context) = self.notice().and_then(|notice| notice.context.clone()) {
            self.context = context;
        }
        if let Some(effect) = login {
            effect.apply(&mut self.login);
        }
    }
}

/// Formats the server as the console names it in a command's results, such as `server 0(10.0.0.1)`.
impl fmt::Display for Server {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "server {}({})", self.number, self.dial.name)
    }
}
