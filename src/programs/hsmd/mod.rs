//! `hsmd`: the software HSM and its administration commands.

mod address;
mod audit;
mod backup;
mod child;
mod cluster;
mod daemon;
mod detach;
mod drift;
mod error;
mod exec;
mod fault;
mod log;
mod members;
mod next;
mod output;
mod path_argument;
mod rejections;
mod rescue;
mod restore;
mod running;
mod script;
mod service;
mod start;
mod status;
mod stop;
mod store_watch;
mod taken_address;

use std::collections::BTreeSet;
use std::fmt::Display;
use std::io::stdin;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::{Arc, Once};
use std::time::Duration;
use std::{env, fs};

use clap::error::{ContextKind, ErrorKind};
use clap::{CommandFactory, FromArgMatches, Parser, Subcommand};
use daemon::{DaemonError, RunArguments};
use hsm::Unlock;
use hsmd::provisioning::init::{self};
use hsmd::provisioning::zeroize::ZeroizeTarget;
use hsmd::provisioning::{placement, unlock};
use hsmd::storage::directory::{FAMILY, KEY, MASTER, STORE, is_cluster_directory};
use hsmd::storage::settings::HashCost;
use monitoring::ready;
use next::Users;
use protocol::user::UserType;
use signal_hook::consts::{SIGINT, SIGTERM};
use tokio::runtime::Runtime;
use tracing_subscriber::filter::LevelFilter;

use self::error::HsmdError;
use self::log::{LogFormat, report};
use super::generate::{Artifact, ManualSection, print_artifact};
use super::usage::{remove_value_tip, replace_tip};
use crate::ui::{self, Stream};

/// The target of this module's log lines. Users filter the log by target, so it is fixed, and not derived from the
/// module's path.
const LOG_TARGET: &str = "hsmd";

/// A software HSM for the CloudHSM tools and PKCS #11 applications
#[derive(Parser)]
#[command(name = "hsmd", version, after_help = super::with_manual(EXIT_CODES, "hsms/hsmd.md"), arg_required_else_help = true)]
#[command(override_usage = "hsmd [OPTIONS] <COMMAND>\n       hsmd --generate <KIND>")]
struct Arguments {
    #[command(subcommand)]
    command: Option<Command>,
    /// Format of the log on standard error
    #[arg(long, global = true, value_enum, default_value_t = LogFormat::Text, hide_short_help = true)]
    log_format: LogFormat,
    /// Print a completion script or the manual page, and exit
    #[arg(long, value_name = "KIND", exclusive = true, hide_short_help = true)]
    generate: Option<Artifact>,
}

const EXIT_CODES: &str = "\
Exit codes:
  0  success; for `run` and `service`, stopped by SIGTERM or SIGINT; for `run`, also by `stop`
  1  failure
  2  usage error
  3  for `status`, all HSMs run, but one is not healthy
`exec` exits with the exit code of its program.";

#[derive(Subcommand)]
enum Command {
    /// Create the data directory of a single-HSM cluster
    Init {
        /// Directory to create
        dir: PathBuf,
        /// Address and port for the HSM to listen on
        #[arg(long, default_value = "127.0.1.1:2225")]
        listen: SocketAddr,
        /// Node ID, which forms the high bits of the HSM's key handles
        #[arg(long, default_value_t = 0)]
        node_id: u32,
    },
    /// Create, clone and initialize clusters
    #[command(subcommand)]
    Cluster(cluster::Command),
    /// Start the stopped HSMs of a cluster, or a single HSM, in the background
    #[command(after_help = start::DETAILS)]
    Start {
        /// Cluster directory, or the data directory of one HSM
        dir: PathBuf,
    },
    /// Stop the HSMs of a cluster, or a single HSM, whether `start` or `run` has started them
    #[command(after_help = stop::DETAILS)]
    Stop {
        /// Cluster directory, or the data directory of one HSM
        dir: PathBuf,
    },
    /// Run all HSMs of a cluster, or a single HSM, in the foreground, until SIGTERM, SIGINT or `stop`
    Run(RunArguments),
    /// Wait until `hsmd run` or `hsmd service` accepts connections
    Wait {
        /// Directory that was passed to `hsmd run` or `hsmd service`
        dir: PathBuf,
        /// Maximum time to wait
        #[arg(long, value_name = "SECONDS", default_value_t = 60)]
        timeout: u64,
    },
    /// Show which HSMs are running, and whether they are healthy
    #[command(after_help = status::DETAILS)]
    Status {
        /// Cluster directory, or the data directory of one HSM
        dir: PathBuf,
        /// Print one JSON object per line
        #[arg(long)]
        json: bool,
    },
    /// Emulate the CloudHSM API for `aws cloudhsmv2` and the AWS SDKs, until SIGTERM or SIGINT
    Service(service::ServiceArguments),
    /// Run a program, such as a test suite, against a test cluster
    #[command(after_help = exec::VARIABLES)]
    Exec(exec::Exec),
    /// Inject a fault into a running HSM, clear it, or check that it has fired
    #[command(after_help = fault::FAULTS)]
    Fault(fault::FaultArguments),
    /// Write an encrypted backup of a cluster or of one HSM, running or stopped
    Backup(backup::BackupArguments),
    /// Bring a cluster back from its backup, with as many HSMs at the same addresses
    Restore(restore::RestoreArguments),
    /// Verify a backup without restoring it
    CheckBackup {
        /// Backup file
        file: PathBuf,
        /// Encryption key file [default: the backup's path plus .key]
        #[arg(long)]
        key_file: Option<PathBuf>,
    },
    /// Print the audit log of each HSM, running or stopped, and verify that no record is missing or altered
    #[command(args_conflicts_with_subcommands = true, subcommand_negates_reqs = true)]
    Audit {
        #[command(subcommand)]
        command: Option<audit::Command>,
        #[command(flatten)]
        print: audit::PrintArguments,
    },
    /// Unlock a user who is locked out, on each HSM, running or stopped; resets no password; the audit log records it
    Unlock {
        /// Cluster directory, or the data directory of one HSM
        dir: PathBuf,
        /// User type: CO, CU or PRECO
        user_type: String,
        /// User name
        name: String,
    },
    /// Erase the users, keys and owner certificates of a stopped HSM; prompts for the HSM's ID
    Zeroize {
        /// Data directory of the HSM
        dir: PathBuf,
    },
}

/// Runs the program.
///
/// The executable holds several programs, and runs as `hsmd` if its file name matches none of them. `explanation` then
/// says so, and is printed before any usage error.
pub(super) fn main(explanation: Option<&str>) -> ExitCode {
    files::accept_only_inherited_descriptors();
    let usage_error =
        |kind, reason: &str| exit_with_usage(&Arguments::command().error(kind, reason), explanation);
    let arguments = parse().unwrap_or_else(|usage| exit_with_usage(&with_correct_tip(usage), explanation));
    let format = arguments.log_format;
    // `exec` logs only warnings and errors, so that the output is mostly that of its child process.
    let is_quiet = matches!(arguments.command, Some(Command::Exec(_)));
    // A child of `hsmd start` repeats its warnings and its error on standard output, which `hsmd start` shows.
    let is_detached = matches!(&arguments.command, Some(Command::Run(run)) if run.is_detached);
    let copy = is_detached.then_some(Stream::Output);
    log::start(format, if is_quiet { LevelFilter::WARN } else { LevelFilter::INFO }, copy);

    let result = match (arguments.generate, arguments.command) {
        (None, Some(command)) => dispatch(command, format),
        (Some(kind), None) => {
            print_artifact(Arguments::command(), kind, ManualSection::Daemons, &[]).map_err(HsmdError::System)
        }
        (Some(_), Some(_)) => {
            usage_error(ErrorKind::ArgumentConflict, "--generate cannot be combined with a command")
        }
        (None, None) => usage_error(ErrorKind::MissingSubcommand, "a command is missing"),
    };
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            report(&error, format, Stream::Error);
            if let Some(stream) = copy {
                report(&error, format, stream);
            }
            ExitCode::from(error.exit_code())
        }
    }
}

fn parse() -> Result<Arguments, clap::Error> {
    let matches = detach::with_option(Arguments::command()).try_get_matches()?;
    let mut arguments =
        Arguments::from_arg_matches(&matches).map_err(|error| error.format(&mut Arguments::command()))?;
    if let Some(Command::Run(run)) = &mut arguments.command {
        run.is_detached = detach::is_child(&matches);
    }
    Ok(arguments)
}

fn dispatch(command: Command, format: LogFormat) -> Result<(), HsmdError> {
    match command {
        Command::Init { dir, listen, node_id } => init_single_hsm(&dir, listen, node_id),
        Command::Cluster(command) => cluster::run(command),
        Command::Backup(arguments) => backup::run(&arguments),
        Command::Restore(arguments) => restore::run(&arguments),
        Command::CheckBackup { file, key_file } => backup::check(&file, key_file.as_deref()),
        Command::Start { dir } => start::run(&dir, format),
        Command::Stop { dir } => stop::run(&dir),
        Command::Run(arguments) => run(&arguments),
        Command::Wait { dir, timeout } => Ok(ready::wait(&dir, Duration::from_secs(timeout))?),
        Command::Status { dir, json } => status::run(&dir, json, format),
        Command::Service(service) => service::run(service),
        Command::Exec(exec) => exec::exec(exec),
        Command::Fault(fault) => fault::run(&fault),
        Command::Audit { command: Some(command), .. } => audit::run(command),
        Command::Audit { command: None, print } => audit::print_log(print),
        Command::Unlock { dir, user_type, name } => unlock(&dir, &user_type, name),
        Command::Zeroize { dir } => zeroize(&dir),
    }
}

/// Corrects the tip in clap's usage error. If a command lacks the word `cluster`, or has that word but should not, the
/// tip shows the right form.
fn with_correct_tip(mut usage: clap::Error) -> clap::Error {
    const CLONE: &str = "to clone a cluster, run `hsmd cluster clone SOURCE DIR`";
    const WITHOUT_CLUSTER: &str =
        "omit the word cluster: `hsmd backup DIR FILE`, `hsmd restore DIR FILE`, `hsmd status DIR`";
    const START_WITHOUT_CLUSTER: &str = "omit the word cluster: `hsmd start DIR`, `hsmd stop DIR`";

    let follows_cluster = env::args_os().any(|word| word == "cluster");
    match usage.get(ContextKind::InvalidSubcommand).map(ToString::to_string).as_deref() {
        Some("clone") => replace_tip(&mut usage, CLONE),
        Some("backup" | "restore" | "status") if follows_cluster => replace_tip(&mut usage, WITHOUT_CLUSTER),
        Some("start" | "stop") if follows_cluster => replace_tip(&mut usage, START_WITHOUT_CLUSTER),
        _ => remove_value_tip(&mut usage),
    }
    usage
}

fn exit_with_usage(usage: &clap::Error, explanation: Option<&str>) -> ! {
    // clap also returns `--help` and `--version` as errors, but prints them on standard output.
    if let Some(explanation) = explanation
        && usage.use_stderr()
    {
        ui::report(explanation);
    }
    ui::exit_with_usage("hsmd", usage)
}

/// Ignores Ctrl-C and SIGTERM from here on. An interrupted command would leave a temporary directory with
/// keys behind.
fn ignore_signals() -> Result<(), HsmdError> {
    for number in [SIGINT, SIGTERM] {
        signal_hook::flag::register(number, Arc::default())?;
    }
    Ok(())
}

fn init_single_hsm(dir: &Path, listen: SocketAddr, node_id: u32) -> Result<(), HsmdError> {
    ignore_signals()?;
    init::hsm(dir, listen, node_id, HashCost::default())?;
    taken_address::wait_for_addresses_of(dir);
    warn_of(placement::listen_warning(dir, listen));
    next::print_start_steps("Created", dir, Users::New)
}

fn run(arguments: &RunArguments) -> Result<(), HsmdError> {
    if arguments.is_detached {
        detach::detach(&arguments.dir)?;
    }
    match runtime()?.block_on(daemon::run(arguments)) {
        // For its detached processes, `hsmd start` gives the advice once.
        Err(error @ DaemonError::AddressInUse(..)) if !arguments.is_detached => {
            Err(HsmdError::Several(vec![error.into(), HsmdError::TakenAddressAdvice]))
        }
        result => Ok(result?),
    }
}

/// Creates the runtime. It keeps tokio's default of 512 blocking threads, so that each HSM can wait for its
/// disk while the others respond.
fn runtime() -> Result<Runtime, HsmdError> {
    Ok(Runtime::new()?)
}

fn unlock(dir: &Path, user_type: &str, name: String) -> Result<(), HsmdError> {
    ignore_signals()?;
    let user = Unlock { user_type: UserType::parse(user_type), name };
    let note = Once::new();
    let unlock_on = |hsm: &Path, place: &str| {
        unlock::unlock(hsm, &user)?;
        note.call_once(|| {
            ui::report("The password is unchanged: unlocking only resets the count of failed logins.");
        });
        print(&format!("Unlocked {} {}{place}\n", user.user_type, user.name))
    };

    if is_cluster_directory(dir) {
        members::for_each_member(dir, |member| {
            unlock_on(&member.directory, &format!(" on {}", member.name()))
        })
    } else {
        unlock_on(dir, "")
    }
}

fn zeroize(dir: &Path) -> Result<(), HsmdError> {
    let target = ZeroizeTarget::open(dir)?;
    let hsm_id = target.hsm_id().to_owned();
    print(&format!(
        "All users and keys of {hsm_id} and the owner's certificates will be erased permanently.\n\
         Type its ID to confirm: "
    ))?;
    let mut confirmation = String::new();
    stdin().read_line(&mut confirmation)?;
    if confirmation.trim() != hsm_id {
        return Err(HsmdError::NotConfirmed { hsm_id });
    }
    ignore_signals()?;
    target.zeroize()?;

    for copy in copies_in(dir) {
        output::report(&format!(
            "hsmd: warning: {} was not erased, and may still have the HSM's users or keys; delete it unless you \
             need it",
            copy.display()
        ));
    }
    print(&format!("Zeroized {hsm_id}\n"))
}

/// Returns the copies of a store that lie in an HSM's directory, such as `hsm.redb.bak`, and any backups there.
fn copies_in(dir: &Path) -> BTreeSet<PathBuf> {
    let is_own = |path: &Path| [STORE, MASTER, FAMILY, KEY].iter().any(|name| path.ends_with(name));
    // A damaged copy may have lost the signature by which `is_store` recognizes it.
    let is_named_after_store = |path: &Path| path.file_stem().is_some_and(|stem| stem == STORE);
    let paths = fs::read_dir(dir).into_iter().flatten().flatten().map(|entry| entry.path());
    paths.filter(|path| !is_own(path) && (files::is_store(path) || is_named_after_store(path))).collect()
}

/// Prints a warning, if there is one.
fn warn_of(warning: Option<impl Display>) {
    if let Some(warning) = warning {
        output::report(&format!("hsmd: warning: {warning}"));
    }
}

fn print(text: &str) -> Result<(), HsmdError> {
    Ok(ui::write_stdout(output::sanitized(text).as_bytes())?)
}
