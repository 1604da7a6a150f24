//! The `-2fa <authdata>` option for two-factor authentication.
//!
//! The command gets a digest from each server, and writes the digests to the authentication data file. It then waits at
//! a prompt while the user signs them, for example in another terminal, and finally reads the signatures from the file.

use std::fmt::Display;

use super::failure::print_failure;
use super::fan_out::change::Change;
use super::{COMMANDS, Session, Stop, SyntaxCheck, is_answer};
use crate::signing::authdata::{AuthData, AuthDataError, must_be_free};
use crate::tools::grammar::{Argument, Kind, ParsedArgs, UsageError, split};
use crate::ui::sanitize::shell_argument;
use crate::ui::{ConsoleInput, Input, InputKind};
use client::cluster::PreparedRequest;
use protocol::Operation;
use protocol::second_factor::{Digest, GetDigest, NewSecondFactor};

/// The option that enables a second factor.
pub(super) const AUTH_FILE: Argument =
    Argument::option(OPTION, "/path/to/authdata", Kind::File, "path of the authentication data");

const OPTION: &str = "-2fa";

/// The path of the authentication data file, which passes the digests to the user and the signatures back.
#[derive(Clone)]
pub(super) struct AuthFile {
    path: String,
}

/// The instructions that AWS's CMU prints.
const HOW_TO_SIGN: &str = "\
Generate Base64-encoded signatures for SHA256 digests in the authentication data
file. \n\
To generate the signatures, use the RSA private key, which is the second factor of
authentication for this user. Paste the signatures and the corresponding public key
into the authentication data file and provide \n\
the file path below.
Leave this field blank to use the path initially provided.
";

const FILE_PROMPT: &str = "Enter filename:";
const NOT_SIGNED: &str = "nothing was signed";
const NO_FILE_NAME: &str = "nothing was signed, the next line is a command";

impl AuthFile {
    /// Parses the [`AUTH_FILE`] option.
    pub(super) fn parse(args: &ParsedArgs<'_>, argument: &Argument) -> Result<Self, UsageError> {
        args.text(argument).map(|path| Self { path })
    }

    /// Returns the option with a leading space, ready to append to a command line, as in `" -2fa auth.json"`.
    pub(super) fn words(&self) -> String {
        format!(" {OPTION} {}", self.path)
    }

    /// Makes a change that registers a second factor.
    ///
    /// The servers first get a dry run of `operation`, which has no second factor yet. The user then signs the digests
    /// of the servers that have accepted the dry run, and `add_second_factor` puts the result into the operation.
    pub(super) fn run<O: Operation + Clone>(
        &self,
        session: &mut Session<'_>,
        change: Change,
        mut operation: O,
        digest_request: GetDigest,
        add_second_factor: impl FnOnce(&mut O, NewSecondFactor),
    ) -> Result<(), Stop> {
        let command = change.name;
        // The dry run comes first, so that nobody signs a change that would be rejected.
        change.run_after_probe(session, operation.clone(), |session, accepting_servers| {
            let second_factor =
                self.sign(session, command, accepting_servers, digest_request, AuthData::new_second_factor)?;
            add_second_factor(&mut operation, second_factor);
            Ok(PreparedRequest::new(operation)?)
        })
    }

    /// Writes these servers' digests to the file, waits for the operator to sign them, and extracts the result with
    /// `read`.
    pub(super) fn sign<R>(
        &self,
        session: &mut Session<'_>,
        command: &str,
        scope: &[usize],
        digest_request: GetDigest,
        read: impl FnOnce(&AuthData) -> Result<R, AuthDataError>,
    ) -> Result<R, Stop> {
        let Self { path } = self;
        self.must_be_free()?;
        let digests = fetch_digests(session, command, scope, digest_request)?;
        AuthData::new(digests).write(path).map_err(|reason| cannot_write(path, &reason))?;
        session.console.print(&format!("Authentication data written to: \"{path}\"\n{HOW_TO_SIGN}"));
        let file = shell_argument(files::path_for_others(path.as_ref()));
        session
            .console
            .advise(&format!("In another terminal: cloudhsm_mgmt_util sign --key <private key> {file}"));
        let answer = match session
            .console
            .choose(FILE_PROMPT, InputKind::Choice { is_answer: &is_path, is_leftover: &is_leftover })
        {
            Some(Input::Given(answer)) => answer,
            Some(Input::Interrupted | Input::Ended) => return Err(Stop::failed(NOT_SIGNED)),
            None => {
                session.print_unless_quiet("\n");
                return Err(Stop::failed(NO_FILE_NAME));
            }
        };
        let path = if answer.trim().is_empty() { path } else { answer.trim() };
        // The error quotes the path redacted, because the answer may be a misspelled command that contains a password.
        let failed = |error| Stop::failed(format!("{}: {error}", COMMANDS.redact(path)));
        AuthData::load(path).and_then(|data| read(&data)).map_err(failed)
    }

    /// For `--syntax-check`, consumes the script's line that names the signed file.
    ///
    /// A real run opens the file if a line could be either a path or something else. This check opens no file, so it
    /// takes such a line for a path only if the line repeats the path of the `-2fa` option.
    pub(super) fn check(&self, check: &mut SyntaxCheck) -> Result<(), Stop> {
        let is_option_path = |line: &str| line.trim() == self.path;
        let is_path = |line: &str| !is_command(line) || is_option_path(line);
        let is_leftover = |line: &str| is_answer(line) && !is_option_path(line);

        check.unanswered_path = None;
        match check
            .script
            .choose(FILE_PROMPT, InputKind::Choice { is_answer: &is_path, is_leftover: &is_leftover })
        {
            Some(Input::Given(_)) => Ok(()),
            Some(Input::Interrupted | Input::Ended) => Err(Stop::failed(NOT_SIGNED)),
            None => Err(Stop::failed(NO_FILE_NAME)),
        }
    }

    /// Rejects a path that cannot be written, or that holds another kind of file.
    pub(super) fn must_be_free(&self) -> Result<(), Stop> {
        must_be_free(&self.path).map_err(|reason| cannot_write(&self.path, &reason))
    }
}

/// Returns the word after `-2fa` in a command line, which need not be valid.
pub(super) fn path_in(line: &str) -> Option<&str> {
    line.split_ascii_whitespace().skip_while(|word| *word != OPTION).nth(1)
}

/// Returns whether a script's line answers a prompt that has not appeared, as `y` does with `--yes`. The prompt for the
/// file name skips such a line, unless the line also names an authentication data file.
fn is_leftover(line: &str) -> bool {
    is_answer(line) && AuthData::load(line.trim()).is_err()
}

/// Returns whether a line answers the prompt for the file name. Every line does, even an empty one, unless it begins
/// with the name of a command and does not name an authentication data file.
fn is_path(line: &str) -> bool {
    !is_command(line) || AuthData::load(line.trim()).is_ok()
}

fn is_command(line: &str) -> bool {
    split(line).is_some_and(|(word, _)| COMMANDS.find(word).is_ok())
}

fn cannot_write(path: &str, reason: &impl Display) -> Stop {
    Stop::failed(format!("cannot write {path}: {reason}"))
}

/// Returns the HSM ID and the digest of each server that supplies a digest. Failures are printed here only if all
/// servers fail. Otherwise the command goes on, and reports a failure when it sends its own request to that server.
fn fetch_digests(
    session: &mut Session<'_>,
    command: &str,
    scope: &[usize],
    digest_request: GetDigest,
) -> Result<Vec<(String, Digest)>, Stop> {
    let responses = session.query(scope, &PreparedRequest::new(digest_request)?);
    let mut digests = Vec::new();
    let mut failures = Vec::new();
    for (number, response) in scope.iter().copied().zip(responses) {
        let hsm_id = session.server(number).and_then(|server| server.hsm_id()).unwrap_or_default();
        match response {
            Ok(digest) => digests.push((hsm_id.to_owned(), digest)),
            Err(failure) => failures.push((number, failure)),
        }
    }
    if !digests.is_empty() {
        return Ok(digests);
    }
    for (number, failure) in failures {
        print_failure(session, command, number, &failure);
    }
    Err(Stop::Servers)
}
