//! The `delToken` command.

use crate::signing::token_file;
use crate::tools::cmu::fan_out::read::{read_and_print, success_formatter};
use crate::tools::cmu::{Action, Command, Intent, Session, Stop, Successor};
use crate::tools::grammar::{Argument, Kind, Permission};
use protocol::quorum::DeleteTokens;

pub(super) static COMMAND: Command = Command {
    name: "delToken",
    intent: Intent::Change,
    arguments: &[FILE],
    summary: "Delete one of your tokens, or all of them",
    description: "\
Deletes the tokens in a file written by getToken from every server, or in server mode from the selected one. The
file itself is kept. With -all, deletes all of your tokens, including those of other sessions.",
    example: "delToken officer1.token",
    successor: Successor::Is("quorum token-sign delete --scope user"),
    permission: Some(Permission::of::<DeleteTokens>()),
    build: |args| {
        let action = if args.has(&ALL) { DelToken::All } else { DelToken::InFile(args.text(&FILE)?) };
        Ok(Box::new(action))
    },
};

const FILE: Argument = Argument::word("token-file", Kind::File).or(&[ALL]);
const ALL: Argument = Argument::switch("-all");

enum DelToken {
    InFile(String),
    All,
}

impl Action for DelToken {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> Result<(), Stop> {
        session.permit()?;
        let operation = match *self {
            Self::All => DeleteTokens::All,
            Self::InFile(path) => match token_file::load(&path) {
                Ok(tokens) => DeleteTokens::OfFile(tokens),
                Err(reason) => return Err(Stop::failed(format!("{path}: {reason}"))),
            },
        };
        let success = success_formatter(session, COMMAND.name);
        read_and_print(session, COMMAND.name, operation, |server, ()| success(server))
    }
}
