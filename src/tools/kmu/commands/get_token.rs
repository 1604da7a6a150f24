//! The `getToken` command, which gets a quorum token from each HSM and writes them to one file.
//!
//! A key can require several users to approve each use or change. They approve by signing the token file, and
//! `approveToken` submits their signatures. The service says what a token is for: using the key, or changing it.

use crate::signing::token_file::{self, WriteTokensError};
use crate::tools::grammar::{Argument, Kind, Permission, UsageError};
use crate::tools::kmu::stop::{CommandOutput, Stop, finish};
use crate::tools::kmu::transport::write_error;
use crate::tools::kmu::{Action, Code, Command, Intent, NodeState, Session, Successor};
use crate::ui::sanitize::shown;
use client::cluster::ServerError;
use client::tokens::{TokenError, get_tokens};
use protocol::key::KeyHandle;
use protocol::quorum::{self, Service, Token, TokenInfo};

pub(super) static COMMAND: Command = Command {
    name: "getToken",
    intent: Intent::Change,
    arguments: &[SERVICE, KEY, FILE],
    summary: "Initiate an MxN service and get Token",
    description: "\
Gets a token for one use or one change of a key that needs approvals. Each HSM issues its own token; all are written
to one file, which the approvers sign. A token is valid only in this session, for ten minutes.",
    example: "getToken -s 5 -k 7 -f alice.token",
    successor: Successor::Is("quorum token-sign generate --service <service> --token <token-file>"),
    permission: Some(Permission::of::<quorum::GetToken>()),
    build: |args| {
        let number = u8::try_from(args.number::<u32>(&SERVICE)?).ok();
        let service = number.and_then(Service::numbered).ok_or(UsageError::Wrong("Invalid service."))?;
        Ok(Box::new(GetToken { service, key: args.handle(&KEY)?, file: args.text(&FILE)? }))
    },
};

const SERVICE: Argument = Argument::flag("-s", "service", Kind::Service, "Service")
    .help("5 to use the key, 6 to share or change it");
const KEY: Argument =
    Argument::flag("-k", "key handle", Kind::Handle, "Key handle").help("handle of the key");
const FILE: Argument =
    Argument::flag("-f", "token file", Kind::File, "Token file").help("file to write the tokens to");

struct GetToken {
    service: Service,
    key: KeyHandle,
    file: String,
}

/// The call of AWS's library that the command's result line names.
const CALL: &str = "GetToken";

impl Action for GetToken {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> CommandOutput {
        let Self { service, key, file } = *self;
        let cannot_write = |reason: WriteTokensError| write_error(&file, &reason);
        // Check the file first, so that the HSMs do not issue tokens that cannot be saved.
        token_file::must_be_free(&file, session.node_numbers().len()).map_err(cannot_write)?;

        let login = session.cluster.servers().iter().find_map(|server| server.login());
        let name = login.map(|user| user.name.clone()).unwrap_or_default();
        let nodes = session.node_numbers();
        let request = quorum::GetToken { service, name, key };
        let results = match session.watched(async |cluster| get_tokens(cluster, &nodes, &request).await) {
            Ok(results) => results,
            // The request could not be sent at all. Report that error as the result of every HSM.
            Err(error) => nodes
                .iter()
                .map(|node| (*node, Err(TokenError::Failed(ServerError::Refused(error.refusal())))))
                .collect(),
        };

        session.record_errors(results.iter().filter_map(|(node, result)| match result {
            Err(TokenError::Failed(failure)) => Some((*node, failure)),
            Err(TokenError::Foreign) | Ok(_) => None,
        }));
        let states: Vec<NodeState> =
            results.iter().map(|(node, result)| (*node, node_code(result))).collect();
        let code = Code::of_all(&states);
        let tokens: Vec<Token> = results.into_iter().filter_map(|(_, result)| result.ok()).collect();
        let descriptions: String = tokens.iter().map(|token| format_token_info(&token.about)).collect();
        let text = session.build.returned(CALL, code) + &descriptions + &session.build.status(&states);

        if tokens.is_empty() {
            return Err(Stop::returned(code, text));
        }
        // The tokens are saved even if some HSMs have issued none, although the command then fails.
        session.print(&text);
        token_file::write(&file, &tokens).map_err(cannot_write)?;
        // Remember each token and its file, for the advice after a command that lacks approvals.
        session.tokens.extend(tokens.into_iter().map(|token| (token.about, file.clone())));
        finish(code, String::new())
    }
}

/// Returns the result code for one node.
fn node_code(result: &Result<Token, TokenError>) -> Code {
    match result {
        Ok(_) => Code::SUCCESS,
        // The HSM issued a token for something other than what was requested.
        Err(TokenError::Foreign) => Code::FOREIGN_TOKEN,
        Err(TokenError::Failed(failure)) => failure.into(),
    }
}

/// Formats the description of a token.
pub(super) fn format_token_info(about: &TokenInfo) -> String {
    let TokenInfo { id, service, node, key, user } = about;
    let service = service.number();
    let user = shown(user);
    format!("\n\tToken:\n\tId:{id}\n\tService:{service}\n\tNode:{node}\n\tKey Handle:{key}\n\tUser:{user}\n")
}
