//! The `getToken` command, which gets a quorum token: the data that the approvers sign to allow one operation.

use crate::signing::token_file::{self, WriteTokensError};
use crate::tools::cmu::arguments::{KEY_HANDLE, SERVICE, USER_NAME, parse_service};
use crate::tools::cmu::failure::print_failure;
use crate::tools::cmu::fan_out::read::success_formatter;
use crate::tools::cmu::{Action, Command, Intent, Session, Stop, Successor};
use crate::tools::grammar::{Argument, Kind, Permission, UsageError};
use crate::ui::sanitize::shown;
use client::cluster::ServerError;
use client::tokens::{TokenError, get_tokens};
use protocol::key::KeyHandle;
use protocol::quorum::{self, TokenInfo};

pub(super) static COMMAND: Command = Command {
    name: "getToken",
    intent: Intent::Change,
    arguments: &[SERVICE, USER_NAME, FILE, KEY],
    summary: "Get a token that others sign to approve an operation",
    description: "\
Gets a token for one operation of the service from every server, or in server mode from the selected one. The tokens
of up to 32 servers are written to one file, which the approvers then sign. An existing token file or registration
token is overwritten.

A CO can get tokens for services 3 (USER_MGMT) and 4 (MISC_CO). A CU can get tokens for services 5 (USE_KEY) and 6
(MANAGE_KEY), with the handle of a key that needs approvals. The user name must be your own.

A token is valid for one operation in this session. It expires at logoutHSM, or after ten minutes.",
    example: "getToken 3 officer1 officer1.token",
    successor: Successor::Is("quorum token-sign generate --service <service> --token <token-file>"),
    permission: Some(Permission::of::<quorum::GetToken>()),
    build: |args| {
        let service = parse_service(args)?;
        let name = args.text(&USER_NAME)?;
        let file = args.text(&FILE)?;
        let key = if service.is_of_key() {
            args.handle(&KEY)?
        } else if args.has(&KEY) {
            return Err(UsageError::TooMany);
        } else {
            NO_KEY
        };
        Ok(Box::new(GetToken { operation: quorum::GetToken { service, name, key }, file }))
    },
};

const FILE: Argument = Argument::word("token-file", Kind::File);
/// The key's handle, for the services that concern a key.
const KEY: Argument = KEY_HANDLE.optional();

/// The handle to send for a service that concerns no key.
const NO_KEY: KeyHandle = KeyHandle(0);

struct GetToken {
    operation: quorum::GetToken,
    file: String,
}

impl Action for GetToken {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> Result<(), Stop> {
        session.permit()?;
        let Self { operation, file } = *self;
        let cannot_write = |reason: WriteTokensError| Stop::failed(format!("cannot write {file}: {reason}"));
        // Check the file first, so that the servers do not issue tokens that cannot be saved.
        token_file::must_be_free(&file, session.scope().len()).map_err(cannot_write)?;

        let success = success_formatter(session, COMMAND.name);
        let scope = session.scope();
        session.reconnect(&scope);
        let responses = session.watched(async |cluster| get_tokens(cluster, &scope, &operation).await)?;

        let mut tokens = Vec::new();
        let mut result = Ok(());
        for (number, issued) in responses {
            match &issued {
                Ok(token) => session.tally.done::<quorum::GetToken>(number, token),
                Err(TokenError::Failed(failure)) => session.tally.failed(number, failure),
                // The server has issued a token, but not for what was requested. That counts as no answer.
                Err(reason @ TokenError::Foreign) => {
                    session.tally.failed(number, &ServerError::NoAnswer(reason.to_string()));
                }
            }
            match (issued, session.server(number)) {
                (Ok(token), Some(server)) => {
                    let text = format!("{}{}", success(server), format_token_info(&token.about));
                    session.console.print(&text);
                    tokens.push(token);
                }
                (Ok(_), None) => {}
                (Err(reason), _) => {
                    print_failure(session, COMMAND.name, number, &reason);
                    result = Err(Stop::Servers);
                }
            }
        }

        if !tokens.is_empty() {
            token_file::write(&file, &tokens).map_err(cannot_write)?;
            session.tokens.extend(tokens.into_iter().map(|token| (token.about, file.clone())));
        }
        result
    }
}

/// Formats the description of a token as AWS's CMU does.
pub(super) fn format_token_info(about: &TokenInfo) -> String {
    let TokenInfo { id, service, node, key, user } = about;
    let service = service.number();
    let user = shown(user);
    format!("Token:\nId:{id}\nService:{service}\nNode:{node}\nKey Handle:{key}\nUser:{user}\n")
}
