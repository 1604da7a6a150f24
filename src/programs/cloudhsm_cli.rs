//! The command line of Client SDK 5.

use std::env;
use std::fmt::Display;
use std::io;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::rc::Rc;

use clap::{CommandFactory, Parser, Subcommand};
use client::interrupt::Interrupt;
use client::{Coverage, Settings};
use files::config::Pkcs11Config;
use tokio::runtime::Builder;

use crate::arguments::arguments;
use crate::cli::{Command, Failure, Session, language};
use crate::console::{self, Console};
use crate::generate::{Artifact, ManualSection, generate};
use crate::outcome::Outcome;
use crate::shell::{self, OnError, Operator, Tool};
use crate::testbed::{ClusterPlan, Piped, Preparation, SessionOptions, Site, Testbed};
use crate::translate::proof::SCRATCH;

/// Manages the users and keys of a CloudHSM cluster
///
/// Each command prints one JSON object on standard output; prompts go to standard error.
#[derive(Parser)]
#[command(name = "cloudhsm-cli", version, after_help = super::with_manual(AFTER_HELP, "cloudhsm-cli.md"), arg_required_else_help = true)]
#[command(group = clap::ArgGroup::new("development").multiple(true).args(["dev", "dev_dir"]))]
#[command(group = clap::ArgGroup::new("kind").arg("hsm_type").requires("development"))]
struct Arguments {
    /// The configuration file [default: $CLOUDHSM_CONFIG_FILENAME, or /opt/cloudhsm/etc/cloudhsm-cli.cfg]
    #[arg(long, value_name = "FILE", global = true, value_hint = clap::ValueHint::FilePath)]
    config: Option<PathBuf>,

    /// Use the development cluster in this directory; it is created and started if necessary
    #[arg(long, value_name = "DIR", conflicts_with = "config", value_hint = clap::ValueHint::DirPath)]
    dev_dir: Option<PathBuf>,

    /// Run a development cluster of N HSMs inside this program
    #[arg(long, value_name = "N", conflicts_with = "config")]
    dev: Option<u32>,

    #[command(flatten)]
    kind: crate::dev::TypeArguments,

    #[command(flatten)]
    preparation: Preparation,

    /// The cluster, if several are configured
    #[arg(long, value_name = "CLUSTER_ID", global = true)]
    cluster_id: Option<String>,

    /// Change users, quorum values and mTLS even if an HSM is unreachable
    #[arg(long, global = true)]
    allow_unreachable: bool,

    /// Print a completion script or the manual page, and exit
    #[arg(long, value_name = "KIND", exclusive = true)]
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

/// Returns the password in a command-line argument, if it has one.
fn password(before: &[String], word: &str) -> Option<String> {
    const OPTIONS: [&str; 2] = ["--password", "--change-password"];
    match word.split_once('=') {
        Some((option, value)) if OPTIONS.contains(&option) => Some(value.to_owned()),
        _ => before.last().filter(|option| OPTIONS.contains(&option.as_str())).map(|_| word.to_owned()),
    }
}

/// An exit code and the error to report.
type ExitError = (u8, String);

/// A cluster's id and settings.
type Cluster = (Option<String>, Settings);

/// Runs the program.
pub fn main() -> ExitCode {
    let arguments = Arguments::try_parse_from(arguments(password))
        .unwrap_or_else(|error| crate::cli::with_successor(error).exit());
    let ran = match (arguments.generate, arguments.mode.is_some()) {
        (Some(artifact), _) => generate(Arguments::command(), artifact, ManualSection::Commands, &[])
            .and_then(|made| console::write_stdout(&made))
            .map_err(|error| (1, error.to_string()))
            .map(|()| 0),
        (None, true) => match env::var_os(SCRATCH) {
            Some(directory) => files::with_scratch(Path::new(&directory), || run(arguments)),
            None => run(arguments),
        },
        (None, false) => Err(usage_error("a command is missing; --help lists them")),
    };
    console::exit(PROGRAM, ran)
}

fn run(arguments: Arguments) -> Result<u8, ExitError> {
    let interrupt = Interrupt::default();
    let is_interactive = matches!(arguments.mode, Some(Mode::Interactive));
    // Open the console before connecting, which takes time: input typed before this point is echoed twice.
    let mut console = open(is_interactive, &interrupt).map_err(usage_error)?;
    let (configured, testbed) = clusters(&arguments)?;
    let operator = if console::is_at_terminal() { Operator::Person } else { Operator::Script };
    let piped = Piped::attach(console.as_mut(), Tool::Cli, testbed, operator.into());
    let runtime = Rc::new(Builder::new_current_thread().enable_all().build().map_err(usage_error)?);
    let mut mode = arguments.mode;
    let code = piped.run(console.as_mut(), SessionOptions::default(), |console, testbed, site| {
        let (clusters, default_id) = match testbed.clone_size() {
            Some(_) => (testbed.clusters(), Some(site.unwrap_or(Site::Original).id().to_owned())),
            None => (configured.clone(), None),
        };
        let default_id = arguments.cluster_id.clone().filter(|_| site != Some(Site::Clone)).or(default_id);
        let mut session =
            Session::with_settings(console, clusters, default_id, interrupt.clone(), Rc::clone(&runtime))
                .map_err(|error| error.to_string())?;
        if arguments.allow_unreachable {
            session.coverage = Coverage::Reachable;
        }
        Ok(match mode.take() {
            Some(Mode::Single(command)) => single(&mut session, *command),
            Some(Mode::Interactive) | None => {
                shell::run(&mut session, OnError::Continue).report(PROGRAM, operator)
            }
        })
    });
    piped.stop(|| interrupt.is_raised());
    if let Some(signal) = console.ended_by() {
        console::exit_by_signal(signal);
    }
    code.map_err(usage_error)
}

fn open(is_interactive: bool, interrupt: &Interrupt) -> io::Result<Box<dyn Console>> {
    let language = language();
    match (is_interactive, console::is_at_terminal()) {
        (true, true) => console::open(language, interrupt, console::history_file(PROGRAM).as_deref()),
        (true, false) => console::open_split(language.redact, interrupt, io::sink()),
        (false, _) => console::open_split(language.redact, interrupt, io::stderr()),
    }
}

/// Returns the configured clusters, or starts a development cluster.
fn clusters(arguments: &Arguments) -> Result<(Vec<Cluster>, Testbed), ExitError> {
    if arguments.dev.is_some() || arguments.dev_dir.is_some() {
        console::start_log();
        let plan = ClusterPlan::development(arguments.dev, arguments.kind, arguments.dev_dir.as_deref());
        let testbed = Testbed::start(plan, &arguments.preparation).map_err(usage_error)?;
        let dials = testbed.dials(Tool::Cli, None).map_err(usage_error)?;
        return Ok((vec![(None, Settings::of_all(dials))], testbed));
    }
    arguments.preparation.must_be_empty().map_err(usage_error)?;
    let named = env::var_os("CLOUDHSM_CONFIG_FILENAME").filter(|name| !name.is_empty()).map(PathBuf::from);
    let path = arguments.config.clone().or(named).unwrap_or_else(|| DEFAULT_CONFIG.into());
    let config = Pkcs11Config::load(&path)
        .map_err(|error| usage_error(crate::configure::describe_config_error(&error)))?;
    console::start_log_as(&config.logging);
    console::warn(PROGRAM, config.warnings());
    let member = |cluster: &files::config::Pkcs11Cluster| {
        Ok((cluster.id().map(str::to_owned), Settings::of(cluster).map_err(usage_error)?))
    };
    let clusters: Vec<Cluster> = config.clusters().map(member).collect::<Result<_, ExitError>>()?;
    let dials = clusters.first().map(|(_, settings)| settings.seeds.clone()).unwrap_or_default();
    Ok((clusters, Testbed::configured(&path, dials)))
}

/// Runs one command, after the login that it needs.
fn single(session: &mut Session<'_>, command: Command) -> u8 {
    session.commence();
    let logged_in = if command.is_public() { Ok(()) } else { log_in(session, &command) };
    let outcome = match logged_in {
        Ok(()) => session.run_command(None, command),
        Err(failure) => session.fail(failure),
    };
    u8::from(outcome != Outcome::Done)
}

/// Logs in with the environment variables. If they are unset, the command itself reports the missing login.
fn log_in(session: &mut Session<'_>, command: &Command) -> Result<(), Failure> {
    for (prefix, cluster) in ["", "DESTINATION_"].into_iter().zip(command.clusters()) {
        session.log_in_by_environment(prefix, cluster.as_deref())?;
    }
    Ok(())
}

fn usage_error(error: impl Display) -> ExitError {
    (2, error.to_string())
}
