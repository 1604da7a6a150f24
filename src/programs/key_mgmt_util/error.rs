//! The errors that end `key_mgmt_util`.

use std::io;
use std::path::{Path, PathBuf};

use client::cluster::DiscoveryError;
use files::config::{ConfigError, ServerConfig};
use files::os_error_text;
use wire::pem_file::PemError;

use super::{DEFAULT_CONFIG, PROGRAM, SCRIPTFILE, SINGLECMD};
use crate::configure::{describe_config_error, exec_advice};
use crate::programs::error::ProgramError;
use crate::programs::usage::DROP_CONFIG_OPTION;
use crate::runner::RunnerError;
use crate::runner::startup_failure::of_discovery;
use crate::tools::advice::misplaced::{Prompt, for_command_line};
use crate::tools::kmu::SingleError;
use crate::ui::sanitize::shown;

#[derive(Debug, thiserror::Error)]
pub(super) enum KeyToolError {
    #[error("either a configuration file or a development cluster, not both")]
    TwoClusters,
    /// `masked` is the first unknown argument, with any password masked. `rest` has that argument and all later ones,
    /// and only serves to choose the hint.
    #[error("Error: Unknown commandline arguments: {masked}{}", usage_hint(.rest))]
    UnknownArguments { masked: String, rest: Vec<String> },
    #[error("scriptfile: it takes one file")]
    NotOneScript,
    #[error("{}: {}", shown(.name), os_error_text(.cause))]
    Script { name: String, cause: io::Error },
    #[error("{}{}{}", describe_config_error(.cause), exec_hint(.cause), usage_hint(&[.path.display().to_string()]))]
    Config { path: PathBuf, cause: ConfigError },
    #[error("{}", of_discovery(.cause, .seeds))]
    /// The cluster's members could not be listed. `seeds` are the addresses in the client's configuration.
    Discovery { cause: DiscoveryError, seeds: Vec<ServerConfig> },
    #[error(transparent)]
    SingleCommand(#[from] SingleError),
    #[error(transparent)]
    ClientCertificate(#[from] PemError),
    #[error(transparent)]
    Runner(#[from] RunnerError),
    #[error(transparent)]
    Program(#[from] ProgramError),
    #[error(transparent)]
    System(#[from] io::Error),
}

/// Returns a hint if the default configuration is unusable, for example because it is still the package's template, and
/// the program runs under `hsmd exec`, which provides another file. Otherwise the result is empty.
fn exec_hint(cause: &ConfigError) -> String {
    let (ConfigError::Invalid(path, _) | ConfigError::NoServer(path)) = cause else { return String::new() };
    if path != Path::new(DEFAULT_CONFIG) {
        return String::new();
    }
    exec_advice(PROGRAM).map(|advice| format!("\n{advice}")).unwrap_or_default()
}

/// Returns a hint for one of three mistakes in the arguments, or else an empty string. The mistakes are `--config`
/// before the configuration file, a command without `singlecmd`, and `-f` in place of `scriptfile`.
fn usage_hint(words: &[String]) -> String {
    if words.first().is_some_and(|word| word == "--config" || word.starts_with("--config=")) {
        return format!("\ntip: {DROP_CONFIG_OPTION}");
    }

    // A command after `singlecmd` is in its right place.
    let mut before_single = words.iter().take_while(|word| *word != SINGLECMD);
    // A whole command line may be one quoted argument, so only the first word of each argument is looked up.
    let command = before_single.find_map(|word| for_command_line(word.split(' ').next()?, Prompt::Keys));
    let (what, how) = match (command, words) {
        (Some(command), _) => ("a command", command),
        (None, [option, ..]) if option == "-f" => ("the commands of a file", format!("{SCRIPTFILE} <FILE>")),
        (None, _) => return String::new(),
    };
    format!("\nTo run {what}: {PROGRAM} [CONFIG] {how}")
}
