//! Appends a [`Notice`] to a response, with facts for which the client would otherwise need a request of its own.

use bytes::Bytes;

use crate::engine::Engine;
use protocol::Reply;
use protocol::device::Member;
use protocol::key::KeyHandle;
use protocol::message::{Call, Notice, Resource, Response, Round};
use wire::frame::{self, MessageError};

/// The list of members that was last sent on one connection. `None` if the client has not asked for the list.
#[derive(Default)]
pub(super) struct ListedMembers(Option<Vec<Member>>);

/// What the notice reports if a call succeeds.
#[derive(Clone, Copy)]
pub(super) enum Subject {
    Nothing,
    Key(KeyHandle),
    Members,
}

impl Subject {
    pub(super) fn of(call: &Call) -> Self {
        match (call.round, Resource::of(&call.request)) {
            (Round::Rehearse, Some(Resource::Key(handle))) => Self::Key(handle),
            (Round::Perform(_), _) if call.request.needs_every_member() => Self::Members,
            (Round::Rehearse | Round::Perform(_), _) => Self::Nothing,
        }
    }
}

impl ListedMembers {
    /// Encodes a response, and its notice if there is anything to report.
    pub(super) fn encode(
        &mut self,
        response: &Response,
        subject: Subject,
        engine: &Engine,
    ) -> Result<Bytes, MessageError> {
        if let Ok(Some(Reply::ListMembers(members))) = response {
            self.0 = Some(members.clone());
        }

        let members_changed = self.0.as_ref().is_some_and(|listed| **listed != *engine.members());
        let mut notice = Notice { members_changed, ..Notice::default() };
        match (response, subject) {
            (Ok(_), Subject::Key(handle)) => notice.key = engine.key_ref(handle),
            (Ok(_), Subject::Members) => notice.members = Some(engine.members().to_vec()),
            (Err(_), _) | (_, Subject::Nothing) => {}
        }
        if notice == Notice::default() { frame::encode(response) } else { frame::encode(&(response, notice)) }
    }
}
