//! Serves one client's connection, from its first frame to its last.
//!
//! After the TLS handshake, the client sends a hello with its protocol version, and the HSM replies with a welcome.
//! The client then sends *calls*, each of which has one request and gets one response. A change takes two calls: a dry
//! run (`Round::Rehearse`), and then the commit (`Round::Perform`). If the hello comes from another member of the
//! cluster, the connection serves key replication instead.
//!
//! The HSM's *gate*, `shared.gate`, has the faults that a test has injected. It may delay, drop or damage a call.

use std::io;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_rustls::server::TlsStream;
use tokio_util::sync::CancellationToken;

use super::notices::{ListedMembers, Subject};
use super::shared::Shared;
use super::unauthenticated::{Stage, TrackedConnection};
use crate::engine::Attempt;
use crate::engine::hash_queue::RecentHashes;
use crate::engine::reservations::ReservationGuard;
use crate::faults::damage;
use crate::faults::fault::Fault;
use crate::replication;
use hsm::{SessionId, Verdict, Work};
use protocol::masked::{InsertKey, InsertUser, OnConflict};
use protocol::message::{Call, Hello, MEMBER, Reservation, Response, Round, Terms, VERSION, Welcome};
use protocol::{Effect, Refusal, Reply, Request};
use wire::frame::{self, Frames, MAX_BATCH_CALL, MAX_CALL, MAX_HELLO, frames};
use wire::link::Origin;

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
    #[error("the client speaks protocol version {0}, this HSM {VERSION}; upgrade the older one")]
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
    Client,
    /// Another HSM that claims to be a member of the cluster.
    Member,
}

/// A client that has completed the hello exchange.
#[derive(Clone, Copy)]
struct Client {
    session: SessionId,
    /// Whether the client presented a trusted certificate in the handshake.
    has_certificate: bool,
}

/// The maximum number of times that [`execute`] lets the engine decide one request. The engine asks for slow work again
/// if the input of that work, such as a password hash, has changed while the work was running.
const MAX_ATTEMPTS: usize = 8;

/// Serves a connection until either side closes it or the HSM stops. A request in progress gets its response.
///
/// `hang_up` is cancelled when an injected fault closes the connection. `tracked` records the connection's progress
/// toward a login. If too many connections have no login, the HSM *evicts* one of them, that is, closes it.
pub(super) async fn serve(
    stream: TlsStream<TcpStream>,
    client_address: IpAddr,
    tracked: &mut TrackedConnection,
    hang_up: &CancellationToken,
    shared: &Shared,
    stop: &CancellationToken,
) -> Result<(), SessionError> {
    tracked.set_stage(Stage::Waiting);
    let (_, tls_connection) = stream.get_ref();
    let chain = tls_connection.peer_certificates().unwrap_or_default();
    let has_certificate = shared.tls.clients.trusts(chain);
    let is_anonymous = !has_certificate && !shared.tls.is_member(chain);

    let mut frames = frames(stream, MAX_HELLO);
    let evicted = tracked.eviction_token();
    let caller = tokio::select! {
        caller = exchange_hello(&mut frames, shared) => caller?,
        () = hang_up.cancelled() => return Ok(()),
        () = evicted.cancelled() => return Err(SessionError::Evicted),
    };

    if caller == Caller::Member {
        let served = hang_up.run_until_cancelled(serve_member(&mut frames, tracked, shared, stop));
        return served.await.unwrap_or(Ok(()));
    }

    let Some(session) = shared.engine.open(client_address).await else { return Ok(()) };
    let mutual_tls = shared.engine.trusted_clients();
    let served = tokio::select! {
        biased;
        () = hang_up.cancelled() => Ok(()),
        () = mutual_tls.enforced(), if is_anonymous => Err(SessionError::NoCertificate),
        () = evicted.cancelled() => Err(SessionError::Evicted),
        served = serve_calls(&mut frames, tracked, shared, Client { session, has_certificate }, stop) => served,
    };
    // A client takes the end of the stream as proof that its login has ended, so the session is closed first.
    shared.engine.close(session).await;

    // An injected fault imitates a failing server, which would send no TLS `close_notify`.
    if hang_up.is_cancelled() || matches!(served, Err(SessionError::Fault)) {
        return Ok(());
    }
    // The client may already be gone, or may not be reading, so the shutdown has a timeout and its result is ignored.
    let shutdown = timeout(shared.limits.hello, frames.close());
    tokio::select! { _ = shutdown => {}, () = evicted.cancelled() => {} }
    served
}

/// Serves key replication to another HSM, once that HSM has proved that it is a member of the cluster.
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

    // The proof of membership counts as a login, so the connection can no longer be evicted.
    tracked.logged_in();
    tokio::select! {
        served = replication::serve_peer(frames, &replica, member) => Ok(served?),
        () = shared.gate.offline() => Ok(()),
        () = stop.cancelled() => Ok(()),
    }
}

/// Reads the hello, and sends the welcome. A caller with another protocol version also gets a welcome before this
/// function fails, so that it learns the HSM's version.
async fn exchange_hello(
    frames: &mut Frames<TlsStream<TcpStream>>,
    shared: &Shared,
) -> Result<Caller, SessionError> {
    shared.gate.online().await;
    let hello = timeout(shared.limits.hello, frames.next()).await.map_err(|_| SessionError::NoHello)?;
    let hello: Hello = frame::decode(&hello.ok_or(SessionError::HungUp)??)?;

    let welcome = Welcome { version: VERSION, hsm_id: shared.hsm_id.clone() };
    let version = hello.version & !MEMBER;
    if version != VERSION {
        frames.send(frame::encode(&welcome)?).await?;
        return Err(SessionError::Version(version));
    }

    let origin = Origin {
        cluster_type: shared.engine.cluster_type(),
        cluster_id: shared.replication.cluster_id(),
        directory: shared.directory.metadata()?.into(),
        host: shared.host,
    };
    frames.send(frame::encode(&(welcome, Some(origin)))?).await?;
    frames.set_limit(MAX_CALL);
    Ok(if hello.version == VERSION { Caller::Client } else { Caller::Member })
}

/// Responds to a client's calls, one at a time, until the connection ends or the HSM stops.
async fn serve_calls(
    frames: &mut Frames<TlsStream<TcpStream>>,
    tracked: &mut TrackedConnection,
    shared: &Shared,
    Client { session, has_certificate }: Client,
    stop: &CancellationToken,
) -> Result<(), SessionError> {
    // The more passwords the HSM has recently hashed for this connection, the longer the connection waits in the queue
    // for hashing.
    let mut hashes = RecentHashes::default();
    let mut reservation = None;
    // The list of members that this client last got. Once that list is out of date, each response has a notice.
    let mut listed_members = ListedMembers::default();

    loop {
        let frame = tokio::select! {
            frame = next_call(frames, shared, tracked) => frame?,
            () = stop.cancelled() => return Ok(()),
        };
        let Some(frame) = frame else { return Ok(()) };
        // The terms are the call's preconditions: which keys its handles must refer to, and what to reserve or release.
        let (Call { round, request }, terms) = frame::decode_call(&frame)?;
        let call = Call { round, request: Arc::new(request) };
        let fault = trigger_fault(frames, &terms, shared).await?;
        let fault_may_close = damage::may_close_after(&call.request, &terms);

        // A login raises the size limit of frames, but only a batch may use the extra room.
        if frame.len() > MAX_CALL && !call.request.is_batch() {
            return Err(frame::MessageError.into());
        }
        let name = call.request.name();
        let subject = Subject::of(round, &call.request, &terms);

        tracked.set_stage(Stage::Calling);
        let mut response = if matches!(*call.request, Request::SetMutualTls(_)) && !has_certificate {
            Err(Refusal::ClientCertificateNeeded)
        } else {
            execute_with_reservation((&call, terms), shared, session, tracked, &mut hashes, &mut reservation)
                .await
        };
        // `PrintKeys` lists fingerprints of keys. Only replication knows which of those keys it cannot merge with
        // another member's copy, so that information is added here.
        if let (Ok(Some(Reply::PrintKeys(page))), Some(replication)) =
            (&mut response, shared.replication.peer_group())
        {
            replication.mark_unordered(page);
        }

        tracked.set_stage(Stage::Waiting);
        shared.requests.count(name, &response);
        track_login(&response, frames, tracked);
        let refusal = response.as_ref().err().map(|refusal| refusal.text());
        tracing::debug!(hsm_id = %shared.hsm_id, %session, call = name, refusal);

        let response = listed_members.encode(&response, subject, shared)?;
        // The fault `ClosesBefore` closes the connection before the next request, that is, right after this response.
        // Ask the gate before responding, because the client may react to the response by injecting the next fault.
        let closes_after = fault.is_none() && fault_may_close && shared.gate.closes_after_response();
        let fault = if closes_after { Some(Fault::ClosesBefore) } else { fault };
        let sent = timeout(shared.limits.call, respond(frames, response, fault)).await;
        sent.map_err(|_| io::Error::from(io::ErrorKind::TimedOut))??;
    }
}

/// After a successful login or logout, records the connection's new state, and sets the matching size limit of frames.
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

/// Counts a request toward an injected fault that is due after a number of requests. Returns `None` if no fault is due.
/// A fault that drops the request makes this function fail. Any other fault is returned, for [`respond`] to apply.
async fn trigger_fault(
    frames: &mut Frames<TlsStream<TcpStream>>,
    terms: &Terms,
    shared: &Shared,
) -> Result<Option<Fault>, SessionError> {
    if !damage::is_counted(terms) {
        return Ok(None);
    }
    let Some(fault) = shared.gate.count_request() else { return Ok(None) };
    if fault == Fault::Dies {
        shared.gate.die().await;
    }
    if damage::loses_request(fault, frames).await { Err(SessionError::Fault) } else { Ok(Some(fault)) }
}

/// Sends a response, as an injected fault alters it. Fails with [`SessionError::Fault`] if the fault ends the
/// connection.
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

/// Waits for the next request. Returns `None` if the client has closed the connection.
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
        let login_time_left = tracked.time_left(shared.without_login);
        if login_time_left.is_some_and(|left| left.is_zero()) {
            tracked.timed_out();
            return Err(SessionError::NoLogin(shared.without_login));
        }

        let max_idle = if tracked.is_logged_in() { shared.max_idle } else { None };
        let idle_time_left = max_idle.map(|limit| limit.saturating_sub(idle_since.elapsed()));
        if let (Some(limit), Some(Duration::ZERO)) = (max_idle, idle_time_left) {
            return Err(SessionError::Idle(limit));
        }

        // Wait until the nearest deadline, but at most for the timeout of a call. If a part of a frame had arrived
        // before this wait, a timeout ends the connection. Otherwise, the loop checks the deadlines again.
        let limit =
            [login_time_left, idle_time_left].into_iter().flatten().fold(shared.limits.call, Duration::min);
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

/// Executes a request, and updates the connection's `reservation`.
///
/// A reservation is a short lease on what a change affects, such as one key. The dry run of the change takes it, and
/// the commit *redeems* it, which keeps it from expiring while the commit runs. The reservation normally ends with the
/// connection's next call, whether or not that call is the commit.
async fn execute_with_reservation<'a>(
    (call, mut terms): (&Call<Arc<Request>>, Terms),
    shared: &'a Shared,
    session: SessionId,
    tracked: &TrackedConnection,
    hashes: &mut RecentHashes,
    reservation: &mut Option<ReservationGuard<'a>>,
) -> Response {
    // Unauthenticated clients must not be able to block others with reservations, or to end theirs.
    let is_logged_in = tracked.is_logged_in();
    if is_logged_in {
        // Tell key replication what is about to change, so that it discards an older copy that is on its way.
        shared.engine.reservations.announce(&call.request);
    } else {
        terms.reservation = None;
    }
    // A test may have made the HSM busy, so that it refuses cryptographic requests.
    shared.gate.throttle(&call.request)?;

    // Only a commit of the reserved resource can use the previous reservation. Any other call drops and so releases it.
    let is_commit = call.round != Round::Rehearse;
    let previous = reservation.take().filter(|previous| is_commit && previous.is_for(&call.request));
    let held = match (previous, terms.reservation) {
        (Some(previous), _) => match previous.redeem() {
            Ok(()) => Some(previous),
            Err(refusal) => {
                // Keep the reservation: if it has merely expired, the client can confirm the commit by repeating it.
                *reservation = Some(previous);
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
        // A request that copies a user or a key out of the HSM waits for any change of it that is in progress.
        shared.engine.wait_if_extraction(&call.request).await?;
    }
    let response = execute(call, &terms, shared, session, hashes).await;
    let passed_dry_run = response == Ok(None);
    if passed_dry_run {
        *reservation = held;
    }
    response
}

/// Lets the engine decide a request. If the decision needs slow work, such as hashing a password, the worker does that
/// outside the engine, and the engine decides again with the result. A dry run that passes returns `Ok(None)`.
async fn execute(
    call: &Call<Arc<Request>>,
    terms: &Terms,
    shared: &Shared,
    session: SessionId,
    hashes: &mut RecentHashes,
) -> Response {
    let Call { round, ref request } = *call;
    // A key's first encryption is written to the store. If that write has just failed, the HSM now goes without it.
    let mut may_repeat = matches!(**request, Request::Encrypt(_) | Request::EncryptMore(_));
    let mut work_result = None;

    for _ in 0..MAX_ATTEMPTS {
        let attempt = Attempt {
            request: Arc::clone(request),
            round,
            terms: terms.clone(),
            caller: session,
            worked: work_result.take(),
        };
        match (shared.engine.decide(attempt).await, round) {
            (Verdict::Refused(Refusal::StoreFailure), _) if may_repeat => may_repeat = false,
            (Verdict::Refused(refusal), _) => return Err(refusal),
            (Verdict::Reply(_), Round::Rehearse) => return Ok(None),
            (Verdict::Needs(work), Round::Rehearse) if !is_needed_in_dry_run(&work, request) => {
                return Ok(None);
            }
            (Verdict::Reply(reply), Round::Perform(_)) => return Ok(Some(reply)),
            (Verdict::Needs(work), Round::Rehearse | Round::Perform(_)) => {
                let done = shared.worker.run(work, request, hashes).await;
                work_result = Some(done.ok_or(Refusal::OutOfResources)?);
            }
        }
    }

    // In every attempt, the user's password changed while the worker was comparing it.
    Err(Refusal::LoginFailure)
}

/// Returns whether a dry run must do this work, and not leave it to the commit.
///
/// The check of a password can make the HSM refuse a change, so the dry run of a change does that check. The dry run of
/// a login does not, because a wrong password in a dry run would not count as a failed login.
///
/// A copy that must not replace another version is decrypted and compared, so that no HSM gets it if one refuses.
fn is_needed_in_dry_run(work: &Work, request: &Request) -> bool {
    match request {
        Request::InsertKey(InsertKey { existing, .. }) | Request::InsertUser(InsertUser { existing, .. }) => {
            *existing == OnConflict::Refuse
        }
        _ => matches!(work, Work::CheckPassword(_)) && request.effect() == Effect::Change,
    }
}
