//! Advice after the HSMs have refused to delete a user, which names all obstacles at once.

use super::account::close_sessions;
use super::failed_command::FailedCommand;
use super::remedy::ADD_APPROVER;
use crate::tools::advice::ObstacleWording;
use crate::tools::cmu::Session;
use crate::tools::cmu::compare::format_servers;
use crate::ui::sanitize::shown;
use protocol::obstacles::ListObstacles;

/// Returns the obstacles on all servers that a failed `deleteUser` goes to, because the server that has refused first
/// may not have them all. Returns `None` for any other command, or if no server reports an obstacle.
pub(super) fn for_obstacles(session: &mut Session<'_>, failed: &FailedCommand<'_>) -> Option<String> {
    let quorums = failed.user_deletion?;
    let (user_type, name) = failed.type_and_name?;
    let scope = session.scope();
    let replies =
        session.replies_without_fault_count(&scope, ListObstacles { user_type, name: name.to_owned() });

    let with_login =
        Vec::from_iter(replies.iter().filter(|(_, it)| it.is_logged_in).map(|(number, _)| *number));
    let format_location = |servers: &[usize]| {
        if servers == scope { String::new() } else { format!(" on {}", format_servers(servers)) }
    };
    let wording = ObstacleWording {
        name,
        format_handle: |handle| handle.to_string(),
        format_location: &format_location,
        log_out: close_sessions(session, failed, &with_login),
        add_approver: ADD_APPROVER,
        keep_quorum: format!(
            "Each owner first shares the key with another CU. To give up those approvals for good instead: {} -abandonKeys",
            failed.line_for_user(user_type, name)
        ),
        delete_keys: format!(
            "Delete those keys last, as their owner, with deleteKey -k HANDLE in key_mgmt_util. To see their labels: \
             listKeys {}",
            shown(name)
        ),
    };
    let lines = wording.lines(&replies, quorums);
    (!lines.is_empty()).then(|| lines.join("\n"))
}
