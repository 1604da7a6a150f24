//! The jobs that an HSM's core serves. Most stand for a method of [`Engine`](super::Engine).

use std::net::IpAddr;

use tokio::sync::oneshot;

use super::attempt::Attempt;
use super::shared_store::StoreTask;
use super::status::Status;
use hsm::{Event, Hsm, SessionId, Verdict};
use protocol::Refusal;
use protocol::device::Member;

/// A function that decides a change that no client has requested. It gets the HSM and the time in microseconds since
/// 1970, and returns the events of the change.
pub(super) type Transaction = Box<dyn FnOnce(&Hsm, u64) -> Result<Vec<Event>, Refusal> + Send>;

/// A job for the core. If the job has a result, it includes the channel for that result.
pub(super) enum Job {
    /// Opens a session for the client at this address.
    Open(IpAddr, oneshot::Sender<SessionId>),
    Close(SessionId, oneshot::Sender<()>),
    Snapshot(oneshot::Sender<Hsm>),
    Status(oneshot::Sender<Status>),
    Decide(Box<Attempt>, oneshot::Sender<Verdict>),
    Transact(Transaction, oneshot::Sender<Result<(), Refusal>>),
    /// Replaces the list of the cluster's members.
    Members(Vec<Member>),
    /// Runs a function on the store.
    Store(StoreTask),
    /// A function that ran on the store could not write to it, for this reason.
    StoreFailed(String),
    /// The result of reopening a failed store: the stored HSM, if the store accepts writes again.
    StoreReopened(Option<Box<Hsm>>),
}
