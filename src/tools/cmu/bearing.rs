//! Says what depends on the success of a command of the console, so that a harmless failure holds back no later line.

use super::{COMMANDS, Command, Outcome, Session};
use crate::tools::Bearing;
use protocol::Refusal;
use protocol::user::UserType;

/// Returns the bearing of a command that has just run.
pub(super) fn bearing(
    session: &Session<'_>,
    command: &Command,
    arguments: &str,
    outcome: Outcome,
) -> Bearing {
    let mut words = arguments.split_ascii_whitespace();
    let was_needless = |refusal| session.tally.has_failed_only_by(refusal, &session.scope());
    match command.name {
        "loginHSM" => Bearing::Login,
        "exit" if COMMANDS.read(command, arguments).is_ok() => Bearing::AllServers,
        "server" | "exit" => Bearing::Selection,
        _ if !outcome.is_failure() => Bearing::default(),
        "deleteUser" | "logoutHSM" => Bearing::Nothing,
        "compareHSM" if outcome == Outcome::Different => Bearing::Nothing,
        // This is a repeated activation. If the cluster has not been activated, the next login fails.
        "changePswd" if words.next().map(UserType::parse) == Some(UserType::PreCo) => Bearing::Nothing,
        "createUser" if was_needless(Refusal::UserExists) => Bearing::Nothing,
        "shareKey" if words.next_back() == Some("0") && was_needless(Refusal::InvalidInput) => {
            Bearing::Nothing
        }
        // The operator has chosen to make the change without some servers.
        _ if outcome == Outcome::Partial && session.tally.was_ignored() => Bearing::Nothing,
        _ => Bearing::Deletions,
    }
}
