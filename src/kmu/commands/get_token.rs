//! The `getToken` command.

use crate::command::{Argument, Kind, Permission, UsageError};
use crate::kmu::frame::line;
use crate::kmu::stop::{CommandOutput, Stop, finish};
use crate::kmu::{Action, Code, Command, NodeState, Session};
use crate::sanitize::shown;
use crate::signing::token_file::{self, WriteTokensError};
use client::cluster::ServerError;
use client::tokens::{TokenError, get_tokens};
use protocol::key::KeyHandle;
use protocol::quorum::{self, Service, Token, TokenInfo};

pub(super) static COMMAND: Command = Command {
    name: "getToken",
    arguments: &[SERVICE, KEY, FILE],
    summary: "Initiate an MxN service and get Token",
    description: "\
Gets a token for one use or one change of a key that needs approvals. Each HSM issues its own token; all are written
to one file, which the approvers sign. A token is valid only in this session, for ten minutes.",
    example: "getToken -s 5 -k 7 -f alice.token",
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

const CALL: &str = "GetToken";

impl Action for GetToken {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> CommandOutput {
        let Self { service, key, file } = *self;
        let cannot_write = |reason: WriteTokensError| {
            Stop::failed(line(&format!("Failed to write to the file \"{file}\": {reason}")))
        };
        // Check first, so that the nodes do not issue tokens that cannot be saved.
        token_file::must_be_free(&file, session.node_numbers().len()).map_err(cannot_write)?;

        let who = session.cluster.servers().iter().find_map(|server| server.login());
        let name = who.map(|who| who.name.clone()).unwrap_or_default();
        let scope = session.node_numbers();
        let request = quorum::GetToken { service, name, key };
        let issued = match session.watched(async |cluster| get_tokens(cluster, &scope, &request).await) {
            Ok(issued) => issued,
            Err(error) => scope
                .iter()
                .map(|node| (*node, Err(TokenError::Failed(ServerError::Refused(error.refusal())))))
                .collect(),
        };

        session.record_errors(issued.iter().filter_map(|(node, issued)| match issued {
            Err(TokenError::Failed(failure)) => Some((*node, failure)),
            Err(TokenError::Foreign) | Ok(_) => None,
        }));
        let states: Vec<NodeState> = issued.iter().map(|(node, issued)| (*node, code(issued))).collect();
        let code = Code::of_all(&states);
        let tokens: Vec<Token> = issued.into_iter().filter_map(|(_, issued)| issued.ok()).collect();
        let shown: String = tokens.iter().map(|token| show(&token.about)).collect();
        let text = session.build.returned(CALL, code) + &shown + &session.build.status(&states);

        if tokens.is_empty() {
            return Err(Stop::returned(code, text));
        }
        session.print(&text);
        token_file::write(&file, &tokens).map_err(cannot_write)?;
        session.tokens.extend(tokens.into_iter().map(|token| (token.about, file.clone())));
        finish(code, String::new())
    }
}

/// Returns the result code for one node.
fn code(issued: &Result<Token, TokenError>) -> Code {
    match issued {
        Ok(_) => Code::SUCCESS,
        Err(TokenError::Foreign) => Code::FOREIGN_TOKEN,
        Err(TokenError::Failed(failure)) => failure.into(),
    }
}

/// Formats the description of a token.
pub(super) fn show(about: &TokenInfo) -> String {
    let TokenInfo { id, service, node, key, user } = about;
    let service = service.number();
    let user = shown(user);
    format!("\n\tToken:\n\tId:{id}\n\tService:{service}\n\tNode:{node}\n\tKey Handle:{key}\n\tUser:{user}\n")
}
