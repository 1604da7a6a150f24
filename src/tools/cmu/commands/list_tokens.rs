//! The `listTokens` command.

use super::get_token::format_token_info;
use crate::tools::cmu::failure::print_failure;
use crate::tools::cmu::fan_out::read::send_to_all;
use crate::tools::cmu::{Action, Command, Intent, Session, Stop, Successor};
use crate::tools::grammar::Permission;
use crate::ui::sanitize::shown;
use client::cluster::Server;
use protocol::quorum::{self, TokenRow};

pub(super) static COMMAND: Command = Command {
    name: "listTokens",
    intent: Intent::Read,
    arguments: &[],
    summary: "List the tokens of each HSM, and who has approved them",
    description: "\
Shows all tokens on each server, with their service, owner, remaining validity, required number of approvals, and
approvers so far. A token disappears once it has been used.",
    example: "listTokens",
    successor: Successor::Is("quorum token-sign list"),
    permission: Some(Permission::of::<quorum::ListTokens>()),
    build: |_| Ok(Box::new(ListTokens)),
};

struct ListTokens;

impl Action for ListTokens {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> Result<(), Stop> {
        // The number after this label differs from run to run. Record that, so that a saved session (a transcript) can
        // have a wildcard in its place.
        session.result.record_measurement("Token Validity");
        let mut result = Ok(());
        for (number, response) in send_to_all(session, quorum::ListTokens)? {
            match (response, session.server(number)) {
                (Ok(tokens), Some(server)) => {
                    let text = format_server(server, &tokens);
                    session.console.print(&text);
                }
                (Ok(_), None) => {}
                (Err(failure), _) => {
                    print_failure(session, COMMAND.name, number, &failure);
                    result = Err(Stop::Servers);
                }
            }
        }
        if result.is_ok() {
            session.console.print("\nlistTokens success\n");
        }
        result
    }
}

fn format_server(server: &Server, tokens: &[TokenRow]) -> String {
    let line = "=".repeat(21);
    let title = format!("Server {}({})", server.number(), server.name());
    let entries: String =
        tokens.iter().enumerate().map(|(index, token)| format_token(index, token)).collect();
    format!("\n{line}\n    {title}\n{line}\n{entries}Num of tokens = {}\n", tokens.len())
}

fn format_token(index: usize, token: &TokenRow) -> String {
    let TokenRow { about, validity, required, approvers } = token;
    let mut text = format!("-------- Token - {index} ----------\n{}", format_token_info(about));
    text.push_str(&format!(
        "Token Validity: {validity} sec\nRequired num of approvers : {required}\nCurrent num of approvals : {}\n",
        approvers.len()
    ));
    for (index, name) in approvers.iter().enumerate() {
        text.push_str(&format!("Approver-{index}: {}\n", shown(name)));
    }
    text
}
