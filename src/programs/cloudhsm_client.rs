//! A stand-in for AWS's client daemon, which startup scripts wait for.
//!
//! AWS's daemon held the connections of key_mgmt_util and the libraries. Here each program has its own connections, so
//! this one only reports when the HSMs are reachable.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::convert::Infallible;
use std::io::{self};
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use clap::error::ContextKind;
use clap::{CommandFactory, Parser};
use client::cluster::{Cluster, Dial, DiscoveryError, PrepareError, Server, members};
use client::interrupt::Interrupt;
use files::config::{ConfigError, KeyConfig};
use futures_util::future::try_join_all;
use protocol::device::ListMembers;
use tokio::runtime::Builder;
use tokio::signal::unix::{SignalKind, signal};
use tokio::time::sleep;
use wire::Limits;
use wire::pem_file::PemError;

use super::error::exit;
use super::generate::{Artifact, ManualSection, print_artifact};
use super::usage::{DROP_CONFIG_OPTION, remove_value_tip, replace_tip};
use crate::runner::code;
use crate::ui;

/// Stands in for the CloudHSM client daemon in startup scripts
///
/// Connects to the HSMs in the configuration file, and prints `libevmulti_init: Ready !` once one of them has responded
/// and authenticated as a member of the cluster. It then reports HSMs that disconnect or reconnect, until SIGTERM or
/// SIGINT. No other program needs it: each connects to the HSMs directly.
#[derive(Parser)]
#[command(name = "cloudhsm_client", version, after_help = super::with_manual(EXIT_CODES, "aws-scripts.md"))]
struct Arguments {
    /// Configuration file: cloudhsm_client.cfg or cloudhsm_mgmt_util.cfg
    #[arg(default_value = "/opt/cloudhsm/etc/cloudhsm_client.cfg")]
    config: PathBuf,

    /// Print a completion script or the manual page, and exit
    #[arg(long, value_name = "KIND", exclusive = true, hide_short_help = true)]
    generate: Option<Artifact>,
}

const EXIT_CODES: &str = "\
Exit codes:
  0  stopped by SIGTERM or SIGINT
  1  standard output cannot be written
  2  usage or configuration error";

/// The program's name in error messages.
const PROGRAM: &str = "cloudhsm_client";

/// The line that AWS's daemon prints, and that startup scripts look for in the log.
const READY: &str = "libevmulti_init: Ready !";

/// The delay between two polls of an HSM, which is the `reconnect_interval` of AWS's daemon.
const POLL_INTERVAL: Duration = Duration::from_secs(3);

/// The time after which a silent HSM counts as down. It can be short, because the request takes no work.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(5);

/// The server numbers for a request to a [`Cluster`] that has only one server.
const ONLY_SERVER: &[usize] = &[0];

/// An error that ends the program.
#[derive(Debug, thiserror::Error)]
enum ClientError {
    #[error(transparent)]
    Config(#[from] ConfigError),
    #[error(transparent)]
    ClientCertificate(#[from] PemError),
    #[error(transparent)]
    Request(#[from] PrepareError),
    #[error(transparent)]
    System(#[from] io::Error),
}

/// Runs the program.
pub fn main() -> ExitCode {
    let arguments =
        Arguments::try_parse().unwrap_or_else(|usage| ui::exit_with_usage(PROGRAM, &with_correct_tip(usage)));
    ui::start_log_without_prompts();
    let result = match arguments.generate {
        Some(artifact) => print_artifact(Arguments::command(), artifact, ManualSection::Daemons, &[])
            .map_err(ClientError::System),
        None => run(&arguments),
    };
    let is_misconfigured = matches!(result, Err(ClientError::Config(_) | ClientError::ClientCertificate(_)));
    exit(PROGRAM, result.map(|()| 0), if is_misconfigured { code::WRONG } else { code::FAILED })
}

/// Replaces or removes clap's tip for an unknown option, which would mislead here.
fn with_correct_tip(mut usage: clap::Error) -> clap::Error {
    match usage.get(ContextKind::InvalidArg).map(ToString::to_string).as_deref() {
        Some("--config") => replace_tip(&mut usage, DROP_CONFIG_OPTION),
        _ => remove_value_tip(&mut usage),
    }
    usage
}

fn run(arguments: &Arguments) -> Result<(), ClientError> {
    let config = KeyConfig::load(&arguments.config)?;
    ui::warn(PROGRAM, config.warnings());
    let runtime = Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(async {
        let mut terminated = signal(SignalKind::terminate())?;
        let mut interrupted = signal(SignalKind::interrupt())?;
        tokio::select! {
            Err(error) = watch_all(&config) => Err(error),
            _ = terminated.recv() => Ok(()),
            _ = interrupted.recv() => Ok(()),
        }
    })
}

/// Watches all HSMs concurrently, so that an unresponsive one does not delay reports about the others.
async fn watch_all(config: &KeyConfig) -> Result<Vec<Infallible>, ClientError> {
    let log = RefCell::default();
    let dials = discover(config, &log).await?;
    let watchers = dials.into_iter().enumerate().map(|(number, dial)| watch(number, dial, &log));
    try_join_all(watchers).await
}

/// Returns the connection details of all HSMs. cloudhsm_client.cfg names only one, which must respond before the others
/// are known.
async fn discover(config: &KeyConfig, log: &RefCell<StatusLog>) -> Result<Vec<Dial>, ClientError> {
    let client = match config {
        KeyConfig::Client(client) => client,
        KeyConfig::Console(config) => {
            return Ok(config.servers().map(Dial::new).collect::<Result<_, _>>()?);
        }
    };
    loop {
        match members(client, limits()).await {
            Ok(dials) => return Ok(dials),
            Err(DiscoveryError::Identity(error)) => return Err(error.into()),
            // The HSM in the file is the only one known so far, so it is reported as number 0.
            Err(error) => log.borrow_mut().report(0, format!("{error}"))?,
        }
        sleep(POLL_INTERVAL).await;
    }
}

/// Polls an HSM forever, and reports changes in its state.
async fn watch(number: usize, dial: Dial, log: &RefCell<StatusLog>) -> Result<Infallible, ClientError> {
    let name = format!("server {number}({})", dial.name);
    // Each HSM has a `Cluster` of its own, so that it is polled independently of the others.
    let mut cluster = Cluster::new(vec![dial], limits(), Interrupt::default());
    loop {
        if cluster.servers().iter().any(|server| server.limitation().is_some()) {
            // The HSM is connected, but has not proved that it belongs to the cluster. Connect anew, because the CA
            // certificate may have been installed since the last attempt.
            cluster.open(ONLY_SERVER, |_| (), |_, _| ()).await;
        } else {
            cluster.reconnect(ONLY_SERVER).await;
        }
        // The connection to a hung HSM still looks open, so send a request.
        cluster.read(ONLY_SERVER, ListMembers).await?;
        let server = cluster.servers().first();
        let state = server.map_or_else(String::new, describe_state);
        log.borrow_mut().report(number, format!("{name} {state}"))?;
        if server.is_some_and(|server| server.is_connected() && server.is_trusted()) {
            log.borrow_mut().announce_ready()?;
        }
        sleep(POLL_INTERVAL).await;
    }
}

fn limits() -> Limits {
    Limits { call: RESPONSE_TIMEOUT, ..Limits::default() }
}

fn describe_state(server: &Server) -> String {
    match server.limitation() {
        _ if !server.is_connected() => format!("is not connected: {}", server.down_reason()),
        Some(limitation) => format!("has not proved that it belongs to the cluster: {limitation}"),
        None => "is connected".to_owned(),
    }
}

/// The last line printed for each HSM, so that an unchanged state is not printed again.
#[derive(Default)]
struct StatusLog {
    is_ready: bool,
    reported: BTreeMap<usize, String>,
}

impl StatusLog {
    fn report(&mut self, number: usize, line: String) -> io::Result<()> {
        if self.reported.get(&number) != Some(&line) {
            print(&format!("{PROGRAM}: {line}"))?;
            self.reported.insert(number, line);
        }
        Ok(())
    }

    /// Prints the line that scripts wait for, the first time it is called.
    fn announce_ready(&mut self) -> io::Result<()> {
        if self.is_ready {
            return Ok(());
        }
        self.is_ready = true;
        print(READY)
    }
}

fn print(line: &str) -> io::Result<()> {
    ui::write_stdout(format!("{line}\n").as_bytes())
}
