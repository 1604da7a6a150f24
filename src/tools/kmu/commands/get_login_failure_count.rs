//! The `getLoginFailureCount` command, which shows how many wrong passwords each HSM has counted for a user.

use crate::tools::grammar::{Argument, Kind, Permission, UsageError};
use crate::tools::kmu::frame::line;
use crate::tools::kmu::session::states;
use crate::tools::kmu::stop::CommandOutput;
use crate::tools::kmu::{Action, Code, Command, Intent, Session, Successor};
use protocol::user::{ListUsers, UserRow, UserType};

pub(super) static COMMAND: Command = Command {
    name: "getLoginFailureCount",
    intent: Intent::Read,
    arguments: &[USER_TYPE, USER_NAME],
    summary: "Gets the login failure count of a user",
    description: "\
Shows how many wrong passwords each HSM has counted since the user's last login there. Five wrong passwords lock the
user on that HSM until a CO changes the password.",
    example: "getLoginFailureCount -u CU -s example_user",
    successor: Successor::Is("user list"),
    permission: Some(Permission::of::<ListUsers>()),
    build: |args| match UserType::parse(args.word(&USER_TYPE)?) {
        UserType::Unknown => Err(UsageError::Wrong("Invalid user type specified.")),
        user_type => Ok(Box::new(GetLoginFailureCount { user_type, name: args.text(&USER_NAME)? })),
    },
};

const USER_TYPE: Argument =
    Argument::flag("-u", "user type", Kind::UserType, "User type").help("type of the user: CU, CO, AU");
const USER_NAME: Argument =
    Argument::flag("-s", "username", Kind::UserName, "Username").help("name of the user");

struct GetLoginFailureCount {
    user_type: UserType,
    name: String,
}

impl Action for GetLoginFailureCount {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> CommandOutput {
        // The count is part of each HSM's list of users. An HSM whose list lacks the user is reported as having failed.
        let responses = session.execute(&session.node_numbers(), ListUsers);
        let mut states = states(&responses);
        let mut counts = String::new();
        let is_requested =
            |user: &&UserRow| user.user_type == self.user_type && user.name.eq_ignore_ascii_case(&self.name);
        for ((_, code), (node, users)) in states.iter_mut().zip(&responses) {
            let Ok(users) = users else { continue };
            match users.iter().find(is_requested) {
                Some(user) => counts
                    .push_str(&line(&format!("Node id {node} Login failure count: {}", user.login_failures))),
                None => *code = Code::NO_SUCH_USER,
            }
        }
        session.build.finish_all(counts, "GetLoginFailureCount", &states)
    }
}
