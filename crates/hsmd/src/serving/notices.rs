//! Tells a client that the cluster's members have changed, so that it need not keep asking. The notice is appended to
//! the responses to the client's other requests.

use bytes::Bytes;

use crate::engine::Engine;
use protocol::Reply;
use protocol::device::Member;
use protocol::message::{Notice, Response};
use wire::frame::{self, MessageError};

/// The list of members that was last sent on one connection. `None` if the client has not asked for the list.
#[derive(Default)]
pub(super) struct ListedMembers(Option<Vec<Member>>);

impl ListedMembers {
    /// Encodes a response, and adds a notice if the client's list of members is out of date.
    pub(super) fn encode(&mut self, response: &Response, engine: &Engine) -> Result<Bytes, MessageError> {
        if let Ok(Some(Reply::ListMembers(members))) = response {
            self.0 = Some(members.clone());
        }
        if self.0.as_ref().is_some_and(|listed| **listed != *engine.members()) {
            frame::encode(&(response, Notice { members_changed: true }))
        } else {
            frame::encode(response)
        }
    }
}
