//! The `delToken` command, which deletes quorum tokens.
//!
//! A quorum token is what other users sign to approve the use or change of a key.

use crate::signing::token_file;
use crate::tools::grammar::{Argument, Kind, ParsedArgs, Permission, UsageError};
use crate::tools::kmu::frame::line;
use crate::tools::kmu::session::states;
use crate::tools::kmu::stop::{CommandOutput, Stop};
use crate::tools::kmu::{Action, Code, Command, Intent, Session, Successor};
use protocol::quorum::DeleteTokens;

pub(super) static COMMAND: Command = Command {
    name: "delToken",
    intent: Intent::Change,
    arguments: &[FILE],
    summary: "delete Token(s)",
    description: "Deletes one of your tokens, or all of them.",
    example: "delToken -tf alice.token",
    successor: Successor::Is("quorum token-sign delete --scope user"),
    permission: Some(Permission::of::<DeleteTokens>()),
    build: |args| {
        let flags = args.optional_value(&FLAGS, ParsedArgs::number)?;
        // Exactly one of `-tf FILE` and `-f 4` must be given.
        match (args.optional_value(&FILE, ParsedArgs::text)?, flags) {
            (Some(file), None) => Ok(Box::new(DelToken { file: Some(file) })),
            (None, Some(ALL_TOKENS)) => Ok(Box::new(DelToken { file: None })),
            (Some(_) | None, Some(_)) | (None, None) => Err(UsageError::Wrong("Improper token passed")),
        }
    },
};

const FILE: Argument = Argument::flag("-tf", "token file", Kind::File, "Token file")
    .help("file that getToken wrote")
    .or(&[FLAGS]);
const FLAGS: Argument =
    Argument::flag("-f", "delete flags", Kind::Number, "Delete flags").help("4 = all of your tokens");
/// The value of `-f` that selects all of the user's tokens.
const ALL_TOKENS: u32 = 4;

struct DelToken {
    /// The token file, or `None` for all tokens.
    file: Option<String>,
}

impl Action for DelToken {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> CommandOutput {
        let operation =
            match &self.file {
                None => DeleteTokens::All,
                Some(file) => DeleteTokens::OfFile(token_file::load(file).map_err(|reason| {
                    Stop::failed(line(&format!("Improper token passed: {file}: {reason}")))
                })?),
            };
        let states = states(&session.execute(&session.node_numbers(), operation));
        session.build.finish("DelToken", Code::of_all(&states), &states)
    }
}
