//! The `loginStatus` command, which shows the type of the user who is logged in.

use crate::tools::kmu::frame::line;
use crate::tools::kmu::stop::CommandOutput;
use crate::tools::kmu::{Action, Command, Intent, Session, Successor};
use protocol::user::UserType;

pub(super) static COMMAND: Command = Command {
    name: "loginStatus",
    intent: Intent::Read,
    arguments: &[],
    summary: "Gets the Login Information",
    description: "Shows the type of the user who is logged in on at least one HSM. No HSM is contacted.",
    example: "loginStatus",
    successor: Successor::Gone("with several clusters, the prompt shows the logged-in user"),
    permission: None,
    build: |_| Ok(Box::new(LoginStatus)),
};

struct LoginStatus;

impl Action for LoginStatus {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> CommandOutput {
        Ok(line(&format!("{} has logged-in", logged_in_user_type(session))))
    }
}

fn logged_in_user_type(session: &Session<'_>) -> String {
    // The record of a disconnected server still has the login of its lost connection, so only connected servers count.
    let mut connected = session.cluster.servers().iter().filter(|server| server.is_connected());
    let user_type: Option<UserType> = connected.find_map(|server| server.login().map(|who| who.user_type));
    user_type.map_or_else(|| "No user".to_owned(), |user_type| user_type.to_string())
}
