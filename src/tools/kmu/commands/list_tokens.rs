//! The `listTokens` command, which lists each HSM's quorum tokens.
//!
//! A quorum token is what other users sign to approve an operation.

use super::get_token::format_token_info;
use crate::tools::grammar::Permission;
use crate::tools::kmu::frame::line;
use crate::tools::kmu::session::states;
use crate::tools::kmu::stop::{CommandOutput, finish};
use crate::tools::kmu::{Code, Command, Intent, Session, Successor};
use crate::ui::sanitize::shown;
use protocol::quorum::{ListTokens, TokenRow};

pub(super) static COMMAND: Command = Command {
    name: "listTokens",
    intent: Intent::Read,
    arguments: &[],
    summary: "List all Tokens in the current partition",
    description: "Lists the tokens of each HSM, how long they are valid, and who has approved them.",
    example: "listTokens",
    successor: Successor::Is("quorum token-sign list"),
    permission: Some(Permission::of::<ListTokens>()),
    build: |_| Ok(Box::new(run)),
};

fn run(session: &mut Session<'_>) -> CommandOutput {
    // A token's remaining time counts down, so record that the number after this label may differ between runs.
    session.result.record_measurement("Token Validity");
    let responses = session.execute(&session.node_numbers(), ListTokens);
    let states = states(&responses);
    let tokens: Vec<_> = responses.into_iter().filter_map(|(_, response)| response.ok()).flatten().collect();
    let code = Code::of_all(&states);
    let mut text = session.build.returned("ListTokens", code);
    tokens.iter().for_each(|token| text.push_str(&format_token(token)));
    if tokens.is_empty() {
        text.push_str(&line("no tokens found"));
    }
    finish(code, text + &session.build.status(&states))
}

fn format_token(token: &TokenRow) -> String {
    let TokenRow { about, validity, required, approvers } = token;
    let mut text = format_token_info(about);
    text.push_str(&format!(
        "\tToken Validity: {validity} sec\n\tRequired num of approvers : {required}\n\
         \tCurrent num of approvals : {}\n",
        approvers.len()
    ));
    for (index, name) in approvers.iter().enumerate() {
        text.push_str(&format!("\tApprover-{index}: {}\n", shown(name)));
    }
    text
}
