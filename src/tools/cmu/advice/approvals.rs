//! Advice for an operation that lacks quorum approvals.
//!
//! Operations that can need approvals are grouped into *services*, such as user management. The operator gets a token
//! for the service with `getToken`, has the required number of users (the *M value*) sign it, and submits their
//! signatures with `approveToken`.

use super::failed_command::FailedCommand;
use super::steps::Steps;
use crate::tools::cmu::Session;
use crate::tools::sdk3::ApprovalStatus;
use crate::ui::sanitize::shown;
use protocol::key::{DescribeKey, KeyHandle};
use protocol::quorum::{GetMValue, ListTokens, Service};

/// The key handle in a token that is not for a key.
const NO_KEY: KeyHandle = KeyHandle(0);

/// Returns how many approvals the server requires, how many it has, and the next command.
pub(super) fn for_missing_approvals(
    session: &mut Session<'_>,
    failed: &FailedCommand<'_>,
    server: usize,
) -> Option<String> {
    // A command without a service of its own, such as syncHSM, needs approvals when it copies users.
    let service = failed.command.permission.and_then(|permission| permission.service);
    let service = service.unwrap_or(Service::UserManagement);
    // For the services that use or manage a key, the token and the number of approvals belong to that key.
    let key = failed.key.filter(|_| service.is_of_key());
    let tokens = session.reply(server, ListTokens)?;
    let required = match key {
        Some(handle) => session.reply(server, DescribeKey { handle })?.m_value,
        None => session.reply(server, GetMValue { service })?,
    };
    let approvals = ApprovalStatus::of_token(&tokens, &session.tokens, (service, key.unwrap_or(NO_KEY)));
    let name = shown(&session.server(server)?.login()?.name).into_owned();
    let key_argument = key.map(|key| format!(" {key}")).unwrap_or_default();
    let get_token = format!("getToken {} {name} <token-file>{key_argument}", service.number());
    let approvals = approvals.unwrap_or(ApprovalStatus::none_of(required));
    // After a failed copy, the server that needs the token may be the destination, and not the selected server.
    let steps_for = |line: &str| Steps::new(session).reaching(&[server], line).text();
    Some(approvals.advice(&steps_for(&get_token), &steps_for("approveToken <approval-file>")))
}
