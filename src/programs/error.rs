//! The errors that end a tool. They become text only in [`exit`].

use std::ffi::OsString;
use std::path::PathBuf;
use std::process::ExitCode;
use std::{env, io};

use crate::hsms::rehearsal::RehearsalError;
use files::ReadError;
use files::config::ConfigError;
use wire::pem_file::PemError;

use crate::configure::{ConfigureError, ReplaceError, describe_config_error};
use crate::runner::RunnerError;
use crate::signing::private_key::PrivateKeyError;
use crate::signing::request::RequestError;
use crate::tools::advice::tilde_hint;
use crate::tools::grammar::LookupError;
use crate::transcript::Finding;
use crate::translate::proof::ProofError;
use crate::ui;
use crate::ui::sanitize::shown;

/// An error that ends a program. It has no exit code of its own: the code depends on the subcommand, so each `main`
/// chooses it.
#[derive(Debug, thiserror::Error)]
pub(super) enum ProgramError {
    #[error("a command is missing; --help lists them")]
    NoCommand,
    #[error(transparent)]
    Rehearsal(#[from] RehearsalError),
    #[error("nothing to do")]
    NothingToDo,
    #[error("--output json reads commands from -c, -f or a pipe, not from a terminal")]
    JsonAtTerminal,
    #[error("-f - is given twice, but standard input can be read only once")]
    StandardInputTwice,
    #[error("--syntax-check needs a script: FILE, -f FILE, -c COMMAND or a pipe")]
    NoScriptToCheck,
    #[error("record needs a script: give its file as SCRIPT, or pipe it in")]
    NoScriptToRecord,
    #[error("{0}: Is a directory, but record needs a script; give a cluster's directory with --config")]
    DirectoryToRecord(String),
    #[error("--var: the form is NAME=VALUE")]
    MalformedVariable,
    #[error(
        "{name}: --junit would replace {what}; give the report a file of its own, as in --junit report.xml"
    )]
    ReportWouldReplace { name: String, what: &'static str },
    #[error("{variable}: {} is not A or B", .value.display())]
    UnknownBuild { variable: &'static str, value: OsString },
    #[error(transparent)]
    Prompt(#[from] PromptError),
    #[error(transparent)]
    UnknownCommand(#[from] LookupError),

    #[error("{}", describe_config_error(.0))]
    Config(#[from] ConfigError),
    #[error(transparent)]
    ClientCertificate(#[from] PemError),
    #[error("{}: no HSM of this configuration is reachable and trusted", .0.display())]
    NoTrustedHsm(PathBuf),
    #[error(transparent)]
    Runner(#[from] RunnerError),

    /// A script cannot be read. Its name is masked if it may be a misplaced password.
    #[error("{}: {cause}", shown(.name))]
    Script { name: String, cause: io::Error },
    #[error(transparent)]
    File(#[from] ReadError),
    #[error("{}", .findings.iter().map(|finding| finding.in_file(.name)).collect::<Vec<_>>().join("\n"))]
    Recording { name: String, findings: Vec<Finding> },
    #[error("interrupted; no transcript was written")]
    RecordingInterrupted,
    #[error(transparent)]
    Translation(#[from] ProofError),

    #[error("{path}: {cause}")]
    PrivateKey { path: String, cause: PrivateKeyError },
    #[error("{path}: no pass phrase")]
    NoPassphrase { path: String },
    #[error(transparent)]
    Signing(#[from] RequestError),

    #[error(transparent)]
    Configure(#[from] ConfigureError),
    #[error(transparent)]
    Replace(#[from] ReplaceError),
    #[cfg(feature = "service")]
    #[error(transparent)]
    ClusterLookup(#[from] service::describe::DescribeError),

    /// An error of a standard stream, a thread or a signal handler. An error of a file belongs in a variant that names
    /// the path.
    #[error(transparent)]
    System(#[from] io::Error),
}

/// A wrong use of `--prompt`, which is found before anything runs.
#[derive(Debug, thiserror::Error)]
pub(super) enum PromptError {
    #[error("--prompt needs -c or -f; without them, the console shows its prompt anyway")]
    NoScript,
    #[error("--prompt cannot be used with -f -, because the prompt reads standard input itself")]
    StandardInput,
    #[error("--prompt cannot be used with --output json")]
    Json,
    #[error(
        "--prompt plays the file a second time, and so needs a test cluster; for a prompt on the cluster of \
         --config, run: cloudhsm_mgmt_util {0}"
    )]
    ConfiguredCluster(String),
    #[error("--prompt takes one regular file; to choose a line, write --prompt=LINE FILE")]
    NotOneFile,
    #[error("--prompt={line}: {name} has no command at or above that line")]
    AboveFirstCommand { name: String, line: usize },
    #[error("--prompt={line}: {name} ends at line {last}")]
    BeyondFile { name: String, line: usize, last: usize },
}

/// Returns a program's exit code. If `result` is an error, this prints the error, and the code is `error_code`.
///
/// After any failure, it also prints a hint if an argument has a `~/` that the shell has not expanded.
pub(super) fn exit(program: &str, result: Result<u8, impl std::error::Error>, error_code: u8) -> ExitCode {
    let has_failed = !matches!(result, Ok(0));
    let exit_code = ui::exit(program, result.map_err(|error| (error_code, error.to_string())));

    let arguments = env::args_os().filter_map(|argument| argument.into_string().ok());
    if has_failed && let Some(hint) = tilde_hint(arguments) {
        ui::report(hint);
    }
    exit_code
}
