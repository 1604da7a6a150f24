//! Advice after the HSMs have refused to delete a user, which names all obstacles at once.

use super::account::close_sessions;
use super::failed_command::FailedCommand;
use super::remedy::ADD_APPROVER;
use super::steps::{as_officer, suitable_user};
use crate::tools::advice::{ObstacleWording, reset_credentials};
use crate::tools::cmu::Session;
use crate::tools::cmu::arguments::user_ref::UserRef;
use crate::tools::cmu::compare::format_servers;
use crate::ui::sanitize::shown;
use files::config::Home;
use protocol::obstacles::ListObstacles;
use protocol::user::{ListUsers, UserType};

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
        take_over: take_over(session, name),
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

/// Returns the steps with which the logged-in CO takes over the account of a CU on all servers.
///
/// `changePswd` removes a key for approvals only together with a second factor. If the key would stay, the user could
/// still approve, so the steps use `cloudhsm-cli`, which works on one cluster at a time.
fn take_over(session: &mut Session<'_>, name: &str) -> String {
    let servers = session.cluster.server_numbers();
    let lists = session.replies_without_fault_count(&servers, ListUsers);
    let user = UserRef::exactly(UserType::Cu, name);
    let entries = || lists.iter().filter_map(|(_, users)| user.find(users));
    if !entries().any(|entry| entry.quorum_key && !entry.second_factor) {
        let change = format!("changePswd CU {} -hpswd", shown(name));
        return as_officer(session, &servers).in_global_mode(change).text();
    }

    // The directories of a rehearsal are gone when it ends.
    let homes = Vec::from_iter(session.cluster.servers().iter().map(|server| server.dial().home.clone()));
    let cluster = match homes.first() {
        Some(first @ Some(Home(directory)))
            if homes.iter().all(|home| home == first) && !files::rehearsal::is_active() =>
        {
            files::shell_argument(directory)
        }
        _ => "<cluster>".to_owned(),
    };
    let officer = suitable_user(session, Some(UserType::Co)).map_or("<admin>".to_owned(), |user| user.name);
    format!(
        "cloudhsm-cli --config {cluster} interactive, then login --username {officer} --role admin, then {}",
        reset_credentials(name, entries())
    )
}
