//! Serves one client's connection, from its first frame to its last.

use std::io;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_rustls::server::TlsStream;
use tokio_util::sync::CancellationToken;

use super::notices::ListedMembers;
use super::shared::Shared;
use super::unauthenticated::{Stage, TrackedConnection};
use crate::engine::Attempt;
use crate::engine::hash_queue::RecentHashes;
use crate::engine::reservations::ReservationGuard;
use crate::faults::damage;
use crate::faults::fault::Fault;
use crate::replication;
use hsm::{SessionId, Verdict, Work};
use protocol::message::{Call, Hello, Reservation, Response, Round, Terms, VERSION, Welcome};
use protocol::release::{FIRST, NINTH, TENTH, as_known_to};
use protocol::search::KeyRef;
use protocol::{ClusterType, Effect, Refusal, Reply, Request};
use wire::frame::{self, Frames, MAX_BATCH_CALL, MAX_CALL, MAX_HELLO, frames};

/// The reason why the HSM closed a connection.
#[derive(Debug, thiserror::Error)]
pub(super) enum SessionError {
    #[error("no hello in time")]
    NoHello,
    #[error("the client closed the connection before its hello")]
    HungUp,
    #[error("a call was not complete in time")]
    IncompleteRequest,
    #[error("no login within {0:?}")]
    NoLogin(Duration),
    #[error("no call within {0:?}")]
    Idle(Duration),
    #[error("there are too many connections without a login")]
    Evicted,
    #[error("the client speaks protocol version {0}")]
    Version(u16),
    #[error("it claims to be a member of this cluster and is not")]
    NotAMember,
    #[error("mutual TLS is now enforced, and the client presented no trusted certificate")]
    NoCertificate,
    #[error("a fault was injected")]
    Fault,
    #[error("{0}")]
    Garbage(#[from] frame::MessageError),
    #[error("{0}")]
    Io(#[from] io::Error),
}

/// The sender of a hello.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Caller {
    /// A client, with its protocol version.
    Client(u16),
    /// Another HSM that claims to be a member of the cluster.
    Member,
}

/// A client that has completed the hello exchange.
#[derive(Clone, Copy)]
struct Client {
    session: SessionId,
    /// The client's protocol version.
    version: u16,
    /// Whether the client presented a trusted certificate in the handshake.
    has_certificate: bool,
}

/// The maximum number of attempts at one request. Slow work is repeated if its input, such as a password
/// hash, changed meanwhile.
const MAX_ATTEMPTS: usize = 8;

/// Serves a connection until either side closes it or the HSM stops. A request in progress gets its response.
pub(super) async fn serve(
    stream: TlsStream<TcpStream>,
    client: IpAddr,
    tracked: &mut TrackedConnection,
    hang_up: &CancellationToken,
    shared: &Shared,
    stop: &CancellationToken,
) -> Result<(), SessionError> {
    tracked.set_stage(Stage::Waiting);
    let chain = stream.get_ref().1.peer_certificates().unwrap_or_default();
    let has_certificate = shared.tls.clients.trusts(chain);
    let is_anonymous = !has_certificate && !shared.tls.is_member(chain);

    let mut frames = frames(stream, MAX_HELLO);
    let evicted = tracked.eviction_token();
    let caller = tokio::select! {
        caller = exchange_hello(&mut frames, shared) => caller?,
        () = hang_up.cancelled() => return Ok(()),
        () = evicted.cancelled() => return Err(SessionError::Evicted),
    };

    let Caller::Client(version) = caller else {
        let served = hang_up.run_until_cancelled(serve_member(&mut frames, tracked, shared, stop));
        return served.await.unwrap_or(Ok(()));
    };

    let Some(session) = shared.engine.open(client).await else { return Ok(()) };
    let clients = shared.engine.trusted_clients();
    let served = tokio::select! {
        biased;
        () = hang_up.cancelled() => Ok(()),
        () = clients.enforced(), if is_anonymous => Err(SessionError::NoCertificate),
        () = evicted.cancelled() => Err(SessionError::Evicted),
        served = serve_calls(&mut frames, tracked, shared, Client { session, version, has_certificate }, stop) => served,
    };
    shared.engine.close(session).await;

    // A failing server sends no `close_notify`.
    if hang_up.is_cancelled() || matches!(served, Err(SessionError::Fault)) {
        return Ok(());
    }
    // The client may already be gone, or may not be reading.
    let shutdown = timeout(shared.limits.hello, frames.close());
    tokio::select! { _ = shutdown => {}, () = evicted.cancelled() => {} }
    served
}

/// Serves another HSM of the cluster.
async fn serve_member(
    frames: &mut Frames<TlsStream<TcpStream>>,
    tracked: &mut TrackedConnection,
    shared: &Shared,
    stop: &CancellationToken,
) -> Result<(), SessionError> {
    let evicted = tracked.eviction_token();
    let replica = shared.replica();
    let member = tokio::select! {
        admitted = timeout(shared.limits.hello, replication::admit_peer(frames, &replica)) => {
            admitted.map_err(|_| SessionError::NoHello)??.ok_or(SessionError::NotAMember)?
        }
        () = evicted.cancelled() => return Err(SessionError::Evicted),
    };

    tracked.logged_in();
    tokio::select! {
        served = replication::serve_peer(frames, &replica, member) => Ok(served?),
        () = shared.gate.offline() => Ok(()),
        () = stop.cancelled() => Ok(()),
    }
}

async fn exchange_hello(
    frames: &mut Frames<TlsStream<TcpStream>>,
    shared: &Shared,
) -> Result<Caller, SessionError> {
    shared.gate.online().await;
    let hello = timeout(shared.limits.hello, frames.next()).await.map_err(|_| SessionError::NoHello)?;
    let hello: Hello = frame::decode(&hello.ok_or(SessionError::HungUp)??)?;

    let version = match hello.version {
        replication::PEER => FIRST,
        version @ FIRST..VERSION => version,
        _ => VERSION,
    };
    let welcome = Welcome { version, hsm_id: shared.hsm_id.clone() };
    let cluster_type = shared.engine.cluster_type();
    let welcome = match hello.version {
        TENTH..=VERSION => frame::encode(&(welcome, cluster_type, Some(shared.part.cluster_id())))?,
        NINTH if cluster_type != ClusterType::Unrestricted => frame::encode(&(welcome, cluster_type))?,
        _ => frame::encode(&welcome)?,
    };
    frames.send(welcome).await?;

    frames.set_limit(MAX_CALL);
    match hello.version {
        FIRST..=VERSION => Ok(Caller::Client(version)),
        replication::PEER => Ok(Caller::Member),
        other => Err(SessionError::Version(other)),
    }
}

async fn serve_calls(
    frames: &mut Frames<TlsStream<TcpStream>>,
    tracked: &mut TrackedConnection,
    shared: &Shared,
    Client { session, version, has_certificate }: Client,
    stop: &CancellationToken,
) -> Result<(), SessionError> {
    let mut hashes = RecentHashes::default();
    let mut reserved = None;
    let mut listed = ListedMembers::default();

    loop {
        let frame = tokio::select! {
            frame = next_call(frames, shared, tracked) => frame?,
            () = stop.cancelled() => return Ok(()),
        };
        let Some(frame) = frame else { return Ok(()) };
        let (call, terms) = frame::decode_call(&frame)?;
        let fault = trigger_fault(frames, &terms, shared).await?;
        let may_close = damage::may_close_after(&call.request, &terms);

        if frame.len() > MAX_CALL && !matches!(call.request, Request::InsertKeys(_)) {
            return Err(frame::MessageError.into());
        }
        let name = call.request.name();
        // Clients of the second version announce version 1. Their requests show what they support.
        let version = version.max(call.request.since());

        tracked.set_stage(Stage::Calling);
        let mut response = if matches!(call.request, Request::SetMutualTls(_)) && !has_certificate {
            Err(Refusal::ClientCertificateNeeded)
        } else {
            execute_with_reservation((call, terms), shared, session, tracked, &mut hashes, &mut reserved)
                .await
        };
        if let (Ok(Some(Reply::PrintKeys(page))), Some(replication)) =
            (&mut response, shared.part.peer_group())
        {
            replication.mark_unordered(page);
        }

        tracked.set_stage(Stage::Waiting);
        shared.requests.count(name, &response);
        track_login(&response, frames, tracked);
        let refusal = response.as_ref().err().map(|refusal| refusal.text());
        tracing::debug!(hsm_id = %shared.hsm_id, %session, call = name, refusal);

        let response = listed.encode(&as_known_to(version, response), version, &shared.engine)?;
        // Decide this before the client can act on the response, for example by injecting the next fault.
        let closes = fault.is_none() && may_close && shared.gate.closes_after_response();
        let fault = if closes { Some(Fault::ClosesBefore) } else { fault };
        let sent = timeout(shared.limits.call, respond(frames, response, fault)).await;
        sent.map_err(|_| io::Error::from(io::ErrorKind::TimedOut))??;
    }
}

/// Applies the limits for connections with or without a login, if the response has changed that.
fn track_login(
    response: &Response,
    frames: &mut Frames<TlsStream<TcpStream>>,
    tracked: &mut TrackedConnection,
) {
    match response {
        Ok(Some(Reply::Login(()) | Reply::JoinLogin(()) | Reply::ResumeLogin(()))) => {
            tracked.logged_in();
            frames.set_limit(MAX_BATCH_CALL);
        }
        Ok(Some(Reply::Logout(()))) => {
            tracked.logged_out();
            frames.set_limit(MAX_CALL);
        }
        _ => {}
    }
}

/// Counts a request toward an injected fault. Returns the fault that will corrupt its response, or fails if
/// the fault drops the request.
async fn trigger_fault(
    frames: &mut Frames<TlsStream<TcpStream>>,
    terms: &Terms,
    shared: &Shared,
) -> Result<Option<Fault>, SessionError> {
    let triggered = damage::is_counted(terms).then(|| shared.gate.count_request());
    let Some(fault) = triggered.flatten() else { return Ok(None) };
    if fault == Fault::Dies {
        shared.gate.die().await;
    }
    if damage::loses_request(fault, frames).await { Err(SessionError::Fault) } else { Ok(Some(fault)) }
}

async fn respond(
    frames: &mut Frames<TlsStream<TcpStream>>,
    frame: Bytes,
    fault: Option<Fault>,
) -> Result<(), SessionError> {
    match fault {
        None => Ok(frames.send(frame).await?),
        Some(Fault::ClosesBefore) => {
            // Cork the socket so that the response and the close arrive together, which keeps tests
            // deterministic.
            #[cfg(target_os = "linux")]
            rustix::net::sockopt::set_tcp_cork(frames.get_mut().get_ref().0, true)
                .map_err(io::Error::from)?;
            frames.send(frame).await?;
            Err(SessionError::Fault)
        }
        Some(fault) => damage::respond(fault, frames, &frame).await.ok_or(SessionError::Fault),
    }
}

/// Waits for the next request.
///
/// A logged-in session may stay idle unless `max_idle_seconds` is set, as operators leave their consoles
/// open. An unauthenticated session, or a partly received request, times out.
async fn next_call(
    frames: &mut Frames<TlsStream<TcpStream>>,
    shared: &Shared,
    tracked: &TrackedConnection,
) -> Result<Option<Bytes>, SessionError> {
    let idle_since = Instant::now();
    loop {
        let left = tracked.time_left(shared.without_login);
        if left.is_some_and(|left| left.is_zero()) {
            tracked.timed_out();
            return Err(SessionError::NoLogin(shared.without_login));
        }

        let max_idle = shared.max_idle.filter(|_| left.is_none());
        let idle_left = max_idle.map(|limit| limit.saturating_sub(idle_since.elapsed()));
        if let (Some(limit), Some(Duration::ZERO)) = (max_idle, idle_left) {
            return Err(SessionError::Idle(limit));
        }

        let limit = [left, idle_left].into_iter().flatten().fold(shared.limits.call, Duration::min);
        let has_begun = frames.has_begun();
        match timeout(limit, frames.next()).await {
            Ok(Some(frame)) => {
                shared.gate.delay().await;
                return ignore_unclean_close(frame);
            }
            Ok(None) => return Ok(None),
            Err(_) if has_begun => return Err(SessionError::IncompleteRequest),
            Err(_) => {}
        }
    }
}

/// Treats a TCP close without a TLS `close_notify` as a normal end of the stream.
fn ignore_unclean_close(frame: io::Result<Bytes>) -> Result<Option<Bytes>, SessionError> {
    match frame {
        Ok(frame) => Ok(Some(frame)),
        Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => Ok(None),
        Err(error) => Err(error.into()),
    }
}

/// Executes a request, taking, redeeming or releasing the connection's reservation. Any request ends the
/// previous reservation.
async fn execute_with_reservation<'a>(
    (call, mut terms): (Call, Terms),
    shared: &'a Shared,
    session: SessionId,
    tracked: &TrackedConnection,
    hashes: &mut RecentHashes,
    reserved: &mut Option<ReservationGuard<'a>>,
) -> Response {
    // Unauthenticated clients must not be able to block others with reservations, or to end theirs.
    let is_logged_in = tracked.time_left(shared.without_login).is_none();
    if is_logged_in {
        shared.engine.reservations.announce(&call.request);
    } else {
        terms.reservation = None;
    }
    shared.gate.throttle(&call.request)?;

    let before = reserved.take().filter(|_| call.round != Round::Rehearse);
    let now = match (before.filter(|before| before.is_for(&call.request)), terms.reservation) {
        (Some(before), _) => match before.redeem() {
            Ok(()) => Some(before),
            Err(refusal) => {
                *reserved = Some(before);
                return Err(refusal);
            }
        },
        (None, Some(Reservation::Take | Reservation::Retake)) => {
            shared.engine.reservations.reserve(&call.request, session).await?
        }
        (None, Some(Reservation::Release)) => return Ok(None),
        (None, None) => None,
    };

    if is_logged_in {
        shared.engine.wait_if_extraction(&call.request).await?;
    }
    let response = execute(call, &terms.keys, shared, session, hashes).await;
    *reserved = now.filter(|_| response == Ok(None));
    response
}

/// Executes a request. If the decision needs slow work, does that outside the engine, and decides again with
/// its result.
async fn execute(
    call: Call,
    keys: &[KeyRef],
    shared: &Shared,
    session: SessionId,
    hashes: &mut RecentHashes,
) -> Response {
    let Call { round, request } = call;
    let request = Arc::new(request);
    let mut worked = None;

    for _ in 0..MAX_ATTEMPTS {
        let attempt =
            Attempt { request: Arc::clone(&request), round, keys: keys.to_vec(), caller: session, worked };
        match (shared.engine.decide(attempt).await, round) {
            (Verdict::Refused(refusal), _) => return Err(refusal),
            (Verdict::Reply(_), Round::Rehearse) => return Ok(None),
            (Verdict::Needs(work), Round::Rehearse) if !is_needed_in_dry_run(&work, &request) => {
                return Ok(None);
            }
            (Verdict::Reply(reply), Round::Perform(_)) => return Ok(Some(reply)),
            (Verdict::Needs(work), Round::Rehearse | Round::Perform(_)) => {
                let done = shared.worker.run(work, &request, hashes).await;
                worked = Some(done.ok_or(Refusal::OutOfResources)?);
            }
        }
    }

    // The password changed during every comparison.
    Err(Refusal::LoginFailure)
}

/// Returns whether a dry run needs this work too, because the work determines whether a change is rejected. A
/// dry run of a login compares no passwords, because wrong ones would not be counted.
fn is_needed_in_dry_run(work: &Work, request: &Request) -> bool {
    matches!(work, Work::CheckPassword(_)) && request.effect() == Effect::Change
}
