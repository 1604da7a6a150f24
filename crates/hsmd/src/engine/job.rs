//! Requests to an HSM's core.

use std::net::IpAddr;

use tokio::sync::oneshot;

use super::attempt::Attempt;
use super::shared_store::StoreTask;
use super::status::Status;
use hsm::{Event, Hsm, SessionId, Verdict};
use protocol::Refusal;
use protocol::device::Member;

/// A function that decides a change without a client, given the time in microseconds since 1970.
pub(super) type Transaction = Box<dyn FnOnce(&Hsm, u64) -> Result<Vec<Event>, Refusal> + Send>;

pub(super) enum Job {
    Open(IpAddr, oneshot::Sender<SessionId>),
    Close(SessionId),
    Snapshot(oneshot::Sender<Hsm>),
    Status(oneshot::Sender<Status>),
    Decide(Box<Attempt>, oneshot::Sender<Verdict>),
    Transact(Transaction, oneshot::Sender<Result<(), Refusal>>),
    Members(Vec<Member>),
    Store(StoreTask),
    /// The result of reopening a failed store: the stored HSM, if the store accepts writes again.
    StoreReopened(Option<Box<Hsm>>),
}
