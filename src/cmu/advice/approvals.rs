//! How an operation gets the approvals that it lacks.

use super::asked::Asked;
use crate::cmu::Session;
use crate::cmu::steps::Steps;
use crate::common::Approvals;
use crate::foreign::shown;
use protocol::key::{DescribeKey, KeyHandle};
use protocol::quorum::{GetMValue, ListTokens, Service};

/// How many approvals a server wants, how many there are, and the next command.
pub(super) fn needed(session: &mut Session<'_>, asked: &Asked<'_>, server: usize) -> Option<String> {
    // A command without a service of its own copies users among other things, which others approve.
    let service = asked.command.permission.and_then(|permission| permission.service);
    let service = service.unwrap_or(Service::UserManagement);
    let key = asked.key.filter(|_| service.is_of_key());
    let tokens = session.reply(server, ListTokens)?;
    let m = match key {
        Some(handle) => session.reply(server, DescribeKey { handle })?.m_value,
        None => session.reply(server, GetMValue { service })?,
    };
    let approvals = Approvals::of_token(&tokens, &session.tokens, (service, key.unwrap_or(KeyHandle(0))));
    let name = shown(&session.server(server)?.login()?.name).into_owned();
    let key = key.map(|key| format!(" {key}")).unwrap_or_default();
    let get_token = format!("getToken {} {name} <token-file>{key}", service.number());
    let approvals = approvals.unwrap_or(Approvals::none_of(m));
    // The destination of a copy needs a token of its own.
    let there = |line: &str| Steps::new(session).reaching(&[server], line).text();
    Some(approvals.advice(&there(&get_token), &there("approveToken <approval-file>")))
}
