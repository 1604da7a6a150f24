//! Appends a [`Notice`] to a response, with facts for which the client would otherwise need a request of its own.

use bytes::Bytes;

use super::shared::Shared;
use protocol::device::Member;
use protocol::message::{Notice, Response, Round, Terms};
use protocol::{Reply, Request};
use wire::frame::{self, MessageError};

/// The list of members that was last sent on one connection. `None` if the client has not asked for the list.
#[derive(Default)]
pub(super) struct ListedMembers(Option<Vec<Member>>);

/// What the notice reports if a call succeeds.
#[derive(Clone, Copy)]
pub(super) enum Subject<'a> {
    Nothing,
    Context(&'a Request),
    Members,
}

impl<'a> Subject<'a> {
    pub(super) fn of(round: Round, request: &'a Request, terms: &Terms) -> Self {
        // Only a token key has an open dot.
        let deletes_token_key = matches!(request, Request::DeleteKey(_))
            && terms.context.as_ref().is_some_and(|context| context.seen.is_open());
        match round {
            Round::Rehearse if request.has_context() => Self::Context(request),
            Round::Perform(_) if request.needs_every_member() || deletes_token_key => Self::Members,
            Round::Rehearse | Round::Perform(_) => Self::Nothing,
        }
    }
}

impl ListedMembers {
    /// Encodes a response, and its notice if there is anything to report.
    pub(super) fn encode(
        &mut self,
        response: &Response,
        subject: Subject<'_>,
        Shared { engine, gate, .. }: &Shared,
    ) -> Result<Bytes, MessageError> {
        if let Ok(Some(Reply::ListMembers(members))) = response {
            self.0 = Some(members.clone());
        }

        let members_changed = self.0.as_ref().is_some_and(|listed| **listed != *engine.members());
        let mut notice =
            Notice { members_changed, counts_requests: gate.counts_requests(), ..Notice::default() };
        match (response, subject) {
            (Ok(_), Subject::Context(request)) => notice.context = Some(engine.change_context(request)),
            (Ok(_), Subject::Members) => notice.members = Some(engine.members().to_vec()),
            (Err(_), _) | (_, Subject::Nothing) => {}
        }
        if notice == Notice::default() { frame::encode(response) } else { frame::encode(&(response, notice)) }
    }
}
