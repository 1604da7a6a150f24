//! Tells a client that the members have changed, so that it need not keep asking.

use bytes::Bytes;

use crate::engine::Engine;
use protocol::Reply;
use protocol::device::Member;
use protocol::message::{Notice, Response};
use protocol::release::TWELFTH;
use wire::frame::{self, MessageError};

/// The members as one connection has last listed them. `None` for a client that has not asked, or cannot read notices.
#[derive(Default)]
pub(super) struct ListedMembers(Option<Vec<Member>>);

impl ListedMembers {
    /// Encodes a response for a client of this version, with a notice if its list of members is out of date.
    pub(super) fn encode(
        &mut self,
        response: &Response,
        version: u16,
        engine: &Engine,
    ) -> Result<Bytes, MessageError> {
        if let (Ok(Some(Reply::ListMembers(members))), TWELFTH..) = (response, version) {
            self.0 = Some(members.clone());
        }
        if self.0.as_ref().is_some_and(|listed| **listed != *engine.members()) {
            frame::encode(&(response, Notice { members_changed: true }))
        } else {
            frame::encode(response)
        }
    }
}
