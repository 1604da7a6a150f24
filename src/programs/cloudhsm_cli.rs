//! The program `cloudhsm-cli`, the tool of AWS's Client SDK 5. It runs one command, or an interactive session.

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::{env, io};

use clap::{CommandFactory, Parser, Subcommand};
use client::Settings;
use client::cluster::Dial;
use client::interrupt::Interrupt;
use files::config::Pkcs11Config;

use super::arguments::arguments;
use super::config_argument;
use super::error::{ProgramError, exit};
use super::generate::{Artifact, ManualSection, print_artifact};
use super::options::{DevArguments, RehearsalArguments, end_rehearsal, with_bare_dev, with_env};
use crate::hsms::Lifetime;
use crate::runner::sessions::Program;
use crate::runner::{Driver, Environment, Runner, SessionArguments, TerminalArguments, ToolSession, code};
use crate::tools::Tool;
use crate::tools::cli::{Command, PASSWORD_OPTIONS, Session, leading_dash_tip, with_successor};
use crate::tools::grammar::CompletionData;
use crate::tools::outcome::Outcome;
use crate::translate::proof::SCRATCH;
use crate::ui::{self, Console, Output, Verbosity};

/// Manages the users and keys of a CloudHSM cluster
///
/// Each command prints one JSON object on standard output; prompts go to standard error.
#[derive(Parser)]
#[command(name = "cloudhsm-cli", version, after_help = super::with_manual(AFTER_HELP, "clients/cloudhsm-cli.md"), arg_required_else_help = true)]
#[command(group = clap::ArgGroup::new("development").multiple(true).args(["dev", "dev_dir"]).conflicts_with("config"))]
#[command(mut_arg("allow_unreachable", |option| option.global(true).help(ALLOW_UNREACHABLE)))]
#[command(group = clap::ArgGroup::new("kind").arg("hsm_type").requires("development"))]
#[command(mut_args = super::help::for_other_tools(&["yes", "on_refusal", "kmu_build", "minimum_nodes"]))]
#[command(mut_arg("on_error", |option| option.global(true)))]
// Remove the conflict with `--dev`, because a global option may conflict only with options that every subcommand has.
// `run` refuses that combination instead.
#[command(mut_arg("rehearse", |option| option.global(true).conflicts_with(clap::builder::Resettable::Reset)))]
struct Arguments {
    /// The configuration file, or a cluster's directory [default: $CLOUDHSM_CONFIG_FILENAME, or /opt/cloudhsm/etc/cloudhsm-cli.cfg]
    #[arg(long, value_name = "FILE", global = true, value_parser = config_argument::cli_parser())]
    config: Option<PathBuf>,

    #[command(flatten)]
    dev: DevArguments,

    #[command(flatten)]
    rehearsal: RehearsalArguments,

    /// The cluster, if several are configured
    #[arg(long, value_name = "CLUSTER_ID", global = true)]
    cluster_id: Option<String>,

    #[command(flatten)]
    session: SessionArguments,

    #[command(flatten)]
    terminal: TerminalArguments,

    /// Print a completion script or the manual page, and exit
    #[arg(long, value_name = "KIND", exclusive = true, hide_short_help = true)]
    generate: Option<Artifact>,

    #[command(subcommand)]
    mode: Option<Mode>,
}

#[derive(Subcommand)]
enum Mode {
    #[command(flatten)]
    Single(Box<Command>),
    /// Read commands from the terminal, or from standard input
    Interactive,
}

const ALLOW_UNREACHABLE: &str = "Change users, quorum values and mTLS even if an HSM is unreachable";

const AFTER_HELP: &str = "\
Environment, for a single command that needs a login:
  CLOUDHSM_ROLE              admin or crypto-user
  CLOUDHSM_PIN               <user>:<password>
  DESTINATION_CLOUDHSM_ROLE  the same for the destination cluster of replicate
  DESTINATION_CLOUDHSM_PIN

Exit codes:
  0  error_code is 0
  1  error_code is 1, or for standard input, a command failed
  2  wrong usage or configuration";

/// The name in error messages.
const PROGRAM: &str = "cloudhsm-cli";

const DEFAULT_CONFIG: &str = "/opt/cloudhsm/etc/cloudhsm-cli.cfg";

/// Returns the password in a command-line argument, if it has one. `before` has the arguments that precede `word`.
fn password_in(before: &[String], word: &str) -> Option<String> {
    match word.split_once('=') {
        Some((option, value)) if PASSWORD_OPTIONS.contains(&option) => Some(value.to_owned()),
        _ => before
            .last()
            .filter(|option| PASSWORD_OPTIONS.contains(&option.as_str()))
            .map(|_| word.to_owned()),
    }
}

/// A cluster's id and settings.
type Cluster = (Option<String>, Settings);

/// Runs the program.
pub fn main() -> ExitCode {
    files::accept_only_inherited_descriptors();
    let words = with_bare_dev(arguments(password_in));
    let arguments: Arguments = super::usage::parse(Tool::Cli, &words)
        .unwrap_or_else(|error| ui::exit_with_usage(PROGRAM, &with_tips(error, &words)));
    // An error of `--generate` is a failure to write. Any other error counts as wrong usage or configuration.
    let error_code = if arguments.generate.is_some() { code::FAILED } else { code::WRONG };
    let result = match (arguments.generate, arguments.mode.is_some()) {
        (Some(artifact), _) => print_artifact(Arguments::command(), artifact, ManualSection::Commands, &[])
            .map(|()| 0)
            .map_err(ProgramError::System),
        // `translate` sets this variable when it tries out a script, to redirect all written files to one directory.
        (None, true) => match env::var_os(SCRATCH) {
            Some(directory) => files::with_scratch(Path::new(&directory), || run(arguments, &words)),
            None => run(arguments, &words),
        },
        (None, false) => Err(ProgramError::NoCommand),
    };
    exit(PROGRAM, result, error_code)
}

/// Adds our own tips to clap's error about these arguments.
fn with_tips(mut error: clap::Error, words: &[OsString]) -> clap::Error {
    let words: Vec<String> = words.iter().map(|word| word.to_string_lossy().into()).collect();
    if let Some(tip) = leading_dash_tip(&words) {
        super::usage::replace_tip(&mut error, tip);
    }
    with_successor(error)
}

fn run(arguments: Arguments, words: &[OsString]) -> Result<u8, ProgramError> {
    let interrupt = Interrupt::default();
    // Open the console before connecting, which takes time: input typed before this point is echoed twice.
    let console = open(&arguments, &interrupt)?;

    let mut config = config_path(&arguments);
    let mut rehearsal = arguments.rehearsal.start(config.as_mut_slice(), config_argument::for_cli)?;
    let mut runner = runner(&arguments.dev, config.as_deref())?;
    runner.environment.cluster_id = arguments.cluster_id;
    if let Some(rehearsal) = &mut rehearsal {
        rehearsal.begin_with(servers_of_default_cluster(&runner), arguments.dev.faults())?;
    }

    let is_interactive = matches!(arguments.mode, Some(Mode::Interactive));
    let previews = || Vec::from_iter(is_interactive.then(ui::Preview::of_standard_input));

    let program = Program {
        tool: Tool::Cli,
        console,
        interrupt,
        driver: if ui::is_at_terminal() { Driver::Person } else { Driver::Script },
        verbosity: Verbosity::Normal,
        arguments: with_env(PROGRAM, arguments.session),
        config: None,
        script_directory: ui::ScriptDirectory::default(),
        carry_over: ui::CarryOver::default(),
        completion: CompletionData::default(),
        handover: None,
        refusal: runner.look_ahead(Tool::Cli, previews),
    };

    let mut mode = arguments.mode;
    let begin = |session: &mut ToolSession<'_>| match (session, mode.take()) {
        (ToolSession::Cli(session), Some(Mode::Single(command))) => {
            Some(run_single(session, *command, words))
        }
        _ => None,
    };
    let code = program.run(runner, begin);
    end_rehearsal(rehearsal.as_ref(), Output::Text, code);
    Ok(code)
}

/// Returns the path of the configuration, or `None` if the options ask for a test cluster.
fn config_path(arguments: &Arguments) -> Option<PathBuf> {
    if arguments.dev.is_given() {
        return None;
    }
    let from_env = env::var_os("CLOUDHSM_CONFIG_FILENAME").filter(|name| !name.is_empty()).map(PathBuf::from);
    Some(arguments.config.clone().or(from_env).unwrap_or_else(|| DEFAULT_CONFIG.into()))
}

/// Returns the configured servers of the cluster that `--cluster-id` names, or else of the first cluster.
fn servers_of_default_cluster(runner: &Runner) -> &[Dial] {
    let Environment { clusters, cluster_id, .. } = &runner.environment;
    let named = clusters.iter().find(|(id, _)| id == cluster_id);
    named.map_or(&runner.clusters.dials, |(_, settings)| &settings.seeds)
}

/// Opens the console. Only an interactive session at a terminal prints its prompts to standard output. A piped session
/// prints none, and a single command prints them to standard error.
fn open(arguments: &Arguments, interrupt: &Interrupt) -> io::Result<Box<dyn Console>> {
    let language = Tool::Cli.language(&CompletionData::default());
    match (matches!(arguments.mode, Some(Mode::Interactive)), ui::is_at_terminal()) {
        (true, true) => ui::open(
            language,
            interrupt,
            arguments.terminal.history(PROGRAM).as_deref(),
            arguments.terminal.terminal,
        ),
        (true, false) => ui::open_split(language.redact, interrupt, io::sink()),
        (false, _) => ui::open_split(language.redact, interrupt, ui::Stream::Error),
    }
}

/// Returns the clusters to work with: those of the configuration file, or else a test cluster that this function starts.
fn runner(dev: &DevArguments, config: Option<&Path>) -> Result<Runner, ProgramError> {
    let Some(path) = config else {
        ui::start_log();
        return Ok(dev.start()?);
    };
    dev.check_preparation()?;
    let config = Pkcs11Config::load(path)?;
    ui::start_log_as(&config.logging);
    tracing::debug!(?path, "configuration");
    ui::warn(PROGRAM, config.warnings());
    let id_and_settings = |cluster: &files::config::Pkcs11Cluster| {
        Ok((cluster.id().map(str::to_owned), Settings::of(cluster)?))
    };
    let clusters: Vec<Cluster> =
        config.clusters().map(id_and_settings).collect::<Result<_, ProgramError>>()?;
    let dials = clusters.first().map(|(_, settings)| settings.seeds.clone()).unwrap_or_default();
    let mut runner = Runner::configured(path, dials);
    // The first cluster may be that of `hsmd exec`, but commands can name another.
    if clusters.len() > 1 && !runner.clusters.kind.accepts_directives {
        runner.clusters.kind.lifetime = Lifetime::Lasting;
    }
    runner.environment.clusters = clusters;
    // A configured port 2223 is replaced with 2225. If a cluster with that port is unreachable, the advice says so.
    for cluster in config.clusters().filter(|cluster| cluster.has_port_2223()) {
        runner.environment.clusters_with_port_2223.push(cluster.id().map(str::to_owned));
    }
    Ok(runner)
}

/// Runs one command, after the login that it needs, and disconnects.
fn run_single(session: &mut Session<'_>, command: Command, words: &[OsString]) -> u8 {
    // The words are parsed again only if the span is logged.
    let matches = || Arguments::command().try_get_matches_from(words).unwrap_or_default();
    let _span =
        tracing::debug_span!("command", name = %crate::tools::cli::command_name(&matches())).entered();

    session.console.notify(ui::Event::CommandBegins);
    let outcome = match session.log_in_for(&command, None) {
        Ok(()) => session.run_single(command),
        Err(failure) => session.fail(failure),
    };
    session.disconnect();
    u8::from(outcome != Outcome::Done)
}
