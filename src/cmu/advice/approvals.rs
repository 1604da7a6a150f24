//! Advice for an operation that lacks quorum approvals.

use super::failed_command::FailedCommand;
use super::steps::Steps;
use crate::cmu::Session;
use crate::common::ApprovalStatus;
use crate::sanitize::shown;
use protocol::key::{DescribeKey, KeyHandle};
use protocol::quorum::{GetMValue, ListTokens, Service};

/// Returns how many approvals the server requires, how many it has, and the next command.
pub(super) fn for_missing_approvals(
    session: &mut Session<'_>,
    failed: &FailedCommand<'_>,
    server: usize,
) -> Option<String> {
    // A command without a service of its own, such as syncHSM, needs approvals when it copies users.
    let service = failed.command.permission.and_then(|permission| permission.service);
    let service = service.unwrap_or(Service::UserManagement);
    let key = failed.key.filter(|_| service.is_of_key());
    let tokens = session.reply(server, ListTokens)?;
    let m = match key {
        Some(handle) => session.reply(server, DescribeKey { handle })?.m_value,
        None => session.reply(server, GetMValue { service })?,
    };
    let approvals =
        ApprovalStatus::of_token(&tokens, &session.tokens, (service, key.unwrap_or(KeyHandle(0))));
    let name = shown(&session.server(server)?.login()?.name).into_owned();
    let key = key.map(|key| format!(" {key}")).unwrap_or_default();
    let get_token = format!("getToken {} {name} <token-file>{key}", service.number());
    let approvals = approvals.unwrap_or(ApprovalStatus::none_of(m));
    // The destination of a copy needs its own token.
    let on_server = |line: &str| Steps::new(session).reaching(&[server], line).text();
    Some(approvals.advice(&on_server(&get_token), &on_server("approveToken <approval-file>")))
}
