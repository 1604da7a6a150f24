//! Requests to an HSM's core.

use std::net::IpAddr;

use tokio::sync::oneshot;

use super::attempt::Attempt;
use super::shared_store::Task;
use super::status::Status;
use hsm::{Event, Hsm, SessionId, Verdict};
use protocol::Refusal;
use protocol::device::Member;

/// A change by the owner of the HSM's folder, at a time in microseconds since 1970.
pub(super) type OwnersRule = Box<dyn FnOnce(&Hsm, u64) -> Result<Vec<Event>, Refusal> + Send>;

pub(super) enum Job {
    Open(IpAddr, oneshot::Sender<SessionId>),
    Close(SessionId),
    Snapshot(oneshot::Sender<Hsm>),
    Status(oneshot::Sender<Status>),
    Decide(Box<Attempt>, oneshot::Sender<Verdict>),
    Owner(OwnersRule, oneshot::Sender<Result<(), Refusal>>),
    Members(Vec<Member>),
    Store(Task),
    /// An attempt to use a store again that had failed has ended: with the stored HSM, if it takes changes now.
    Tried(Option<Box<Hsm>>),
}
