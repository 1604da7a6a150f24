//! The `listUsers` command, which shows the users of one HSM.

use crate::tools::grammar::Permission;
use crate::tools::kmu::stop::CommandOutput;
use crate::tools::kmu::{Code, Command, Intent, Session, Successor};
use crate::ui::sanitize::shown;
use protocol::user::{ListUsers, UserRow};

pub(super) static COMMAND: Command = Command {
    name: "listUsers",
    intent: Intent::Read,
    arguments: &[],
    summary: "Lists all users of a partition",
    description: "Shows the users of the first HSM that responds.",
    example: "listUsers",
    successor: Successor::Is("user list"),
    permission: Some(Permission::of::<ListUsers>()),
    build: |_| Ok(Box::new(run)),
};

/// The call of AWS's library that the command's result line names.
const CALL: &str = "ListUsers";

fn run(session: &mut Session<'_>) -> CommandOutput {
    let reply = session.first_reply(ListUsers);
    let users = reply.map_err(|code| session.build.failed(CALL, code))?;
    Ok(format_user_table(&users) + &session.build.returned(CALL, Code::SUCCESS))
}

const HEADER: &str =
    "\tIndex\t    User ID    \tUser Type\tUser Name\t\t\t   MofnPubKey\t LoginFailureCnt\t 2FA\n";

fn format_user_table(users: &[UserRow]) -> String {
    let mut text = format!("\n\tNumber Of Users found {}\n\n{HEADER}", users.len());
    for (index, user) in (1..).zip(users) {
        text.push_str(&format!(
            "\t{index}\t{:>10}\t{}\t\t{:<32}\t{:>3} {:>15}\t\t {:>3}\n",
            user.id.0,
            user.user_type,
            shown(&user.name),
            yes_or_no(user.quorum_key),
            user.login_failures,
            yes_or_no(user.second_factor),
        ));
    }
    text
}

fn yes_or_no(yes: bool) -> &'static str {
    if yes { "YES" } else { "NO" }
}
