//! Editing the configuration of one component of Client SDK 5: all have one layout.

use std::path::PathBuf;
use std::process::ExitCode;

use clap::builder::PossibleValuesParser;
use clap::{ArgGroup, Args, Command, CommandFactory, FromArgMatches, Parser, Subcommand};
use cloudhsm::configure::{ConfigTemplate, HostPort, Pkcs11Settings, WhichCluster, hostname, remove_cluster};
use cloudhsm::console;
use cloudhsm::generate::{Artifact, ManualSection, generate};
use protocol::message::PORT;
use service::describe::Asked;
use service::model::names::{ClusterId, Region};

/// A component whose configuration is edited.
pub(crate) struct Tool {
    /// The program that edits it.
    pub(crate) name: &'static str,
    pub(crate) about: &'static str,
    pub(crate) template: ConfigTemplate,
    /// Where the original's package puts the configuration.
    pub(crate) file: &'static str,
}

/// Writes settings into a configuration
///
/// Everything else in the file stays. It is replaced whole or not at all, with a backup beside it (.bak, .bak2, …).
#[derive(Parser)]
#[command(version)]
#[command(args_conflicts_with_subcommands = true, subcommand_negates_reqs = true)]
#[command(group = ArgGroup::new("setting").required(true).multiple(true).args([
    "ip", "cluster_id", "hsm_ca_cert", "client_cert_hsm_tls_file", "disable_key_availability_check",
    "enable_key_availability_check", "disable_certificate_storage", "enable_certificate_storage",
    "disable_ecdh_without_kdf", "enable_ecdh_without_kdf", "disable_validate_key_at_init",
    "enable_validate_key_at_init", "default_retry_mode", "log_level", "log_type", "log_file", "log_rotation", "generate",
]))]
struct Arguments {
    #[command(subcommand)]
    command: Option<Change>,

    /// The addresses of the cluster's HSMs, in place of those in the file
    #[arg(short = 'a', value_name = "IP", num_args = 1.., value_parser = hostname, conflicts_with = "cluster_id")]
    ip: Vec<String>,

    #[command(flatten)]
    cluster: ClusterArguments,

    /// Use token keys that only one HSM has
    #[arg(long, conflicts_with = "enable_key_availability_check")]
    disable_key_availability_check: bool,

    /// Use token keys only if two HSMs have them, as by default
    #[arg(long)]
    enable_key_availability_check: bool,

    /// Keep no certificates in the HSMs, as by default
    #[arg(long, conflicts_with = "enable_certificate_storage")]
    disable_certificate_storage: bool,

    /// Let programs keep certificates in the HSMs
    #[arg(long)]
    enable_certificate_storage: bool,

    /// Derive keys by ECDH only with a key derivation function, as by default
    #[arg(long, conflicts_with = "enable_ecdh_without_kdf")]
    disable_ecdh_without_kdf: bool,

    /// Let programs derive keys by ECDH without a key derivation function
    #[arg(long)]
    enable_ecdh_without_kdf: bool,

    /// Accepted as the original's option: this library asks once for each key
    #[arg(long, conflicts_with = "enable_validate_key_at_init")]
    disable_validate_key_at_init: bool,

    /// Accepted, too
    #[arg(long)]
    enable_validate_key_at_init: bool,

    /// Whether an HSM that does not answer is asked again
    #[arg(long, value_name = "MODE", value_parser = PossibleValuesParser::new(["off", "standard"]))]
    default_retry_mode: Option<String>,

    /// How much is written down
    #[arg(long, value_name = "LEVEL", value_parser = PossibleValuesParser::new(["error", "warn", "info", "debug", "trace"]))]
    log_level: Option<String>,

    /// Where: term is standard error
    #[arg(long, value_name = "TYPE", value_parser = PossibleValuesParser::new(["term", "file"]))]
    log_type: Option<String>,

    /// The file for --log-type file
    #[arg(long, value_name = "FILE")]
    log_file: Option<String>,

    /// How often a new log file begins, with its date at the end of its name
    #[arg(long, value_name = "INTERVAL", value_parser = PossibleValuesParser::new(["never", "hourly", "daily", "weekly"]))]
    log_rotation: Option<String>,

    /// The file to edit
    #[arg(long, value_name = "FILE", global = true)]
    config: Option<PathBuf>,

    /// Print a completion script or the manual page, and exit
    #[arg(long, value_name = "KIND", exclusive = true)]
    generate: Option<Artifact>,
}

/// The settings of one cluster.
#[derive(Args)]
struct ClusterArguments {
    /// Ask `hsmd service` for the addresses of this cluster's HSMs
    #[arg(long, value_name = "ID", value_parser = ClusterId::parse)]
    cluster_id: Option<ClusterId>,

    /// The cluster's region [default: that of the environment, or us-east-1]
    #[arg(long, requires = "cluster_id", value_parser = Region::parse)]
    region: Option<Region>,

    /// Where the service is [default: that of the environment, or http://127.0.0.1:4225]
    #[arg(long, value_name = "URL", requires = "cluster_id")]
    endpoint: Option<String>,

    /// The HSMs' port
    #[arg(long, default_value_t = PORT, value_parser = clap::value_parser!(u16).range(1..))]
    port: u16,

    /// The cluster's CA certificate
    #[arg(long, value_name = "FILE")]
    hsm_ca_cert: Option<PathBuf>,

    /// The client certificate, for HSMs that require one (PEM)
    #[arg(long, value_name = "FILE", requires = "client_key_hsm_tls_file")]
    client_cert_hsm_tls_file: Option<PathBuf>,

    /// Its private key (PEM, without a pass phrase)
    #[arg(long, value_name = "FILE", requires = "client_cert_hsm_tls_file")]
    client_key_hsm_tls_file: Option<PathBuf>,
}

#[derive(Subcommand)]
enum Change {
    /// Add a cluster, and with it a slot; --cluster-id names it
    #[command(mut_arg("cluster_id", |id| id.required(true)))]
    AddCluster(ClusterArguments),
    /// Remove a cluster that was added, and its slot
    RemoveCluster {
        /// The cluster's id
        #[arg(long, value_name = "ID")]
        cluster_id: String,
    },
}

/// Examples for a component, and the exit codes.
fn more(tool: &Tool) -> String {
    let Tool { name, file, template, .. } = tool;
    format!(
        "Examples:
  configure --template {} > {file}
  {name} -a 10.0.2.9 10.0.2.10
  {name} -a 10.0.2.9 --disable-key-availability-check

Exit codes:
  0  done, or there was nothing to do
  1  failed, and the file is as it was
  2  wrong usage",
        template.word()
    )
}

/// The command line for a component.
fn command(tool: &Tool) -> Command {
    let about = format!("{}\n\n{}", tool.about, STAYS);
    let command =
        Arguments::command().name(tool.name).about(tool.about).long_about(about).after_help(more(tool));
    let command = command.override_usage(format!("{0} <OPTIONS>\n       {0} <COMMAND>", tool.name));
    let command = command.mut_arg("config", |file| file.default_value(tool.file));
    if tool.template == ConfigTemplate::Pkcs11 {
        return command;
    }
    // These mean nothing to it.
    let others = [
        "disable_certificate_storage",
        "enable_certificate_storage",
        "disable_ecdh_without_kdf",
        "enable_ecdh_without_kdf",
    ];
    let command =
        others.into_iter().fold(command, |command, other| command.mut_arg(other, |other| other.hide(true)));
    ["log_level", "log_type", "log_file", "log_rotation"].into_iter().fold(command, |command, log| {
        command
            .mut_arg(log, |log| log.help("Accepted as the original's option: RUST_LOG says what is logged"))
    })
}

const STAYS: &str = "Everything else in the file stays. It is replaced whole or not at all, with a backup beside it \
    (.bak, .bak2, …).";

/// The program.
pub(crate) fn configure(tool: &Tool) -> ExitCode {
    let matches = command(tool).get_matches();
    let arguments = Arguments::from_arg_matches(&matches).unwrap_or_else(|error| error.exit());
    console::start_log();
    let done = match arguments.generate {
        Some(artifact) => {
            let made = generate(command(tool), artifact, ManualSection::Commands, &[]);
            made.map_err(|error| error.to_string())
                .and_then(|made| console::put(&made).map_err(|error| error.to_string()))
        }
        None => carry_out(tool, arguments),
    };
    console::exit(tool.name, done.map(|()| 0).map_err(|error| (1, error)))
}

fn carry_out(tool: &Tool, arguments: Arguments) -> Result<(), String> {
    let file = arguments.config.unwrap_or_else(|| tool.file.into());
    let plan = match arguments.command {
        Some(Change::AddCluster(cluster)) => {
            let settings = cluster.settings(Vec::new())?;
            settings.prepare(file, tool.template, WhichCluster::New)
        }
        Some(Change::RemoveCluster { cluster_id }) => remove_cluster(file, tool.template, &cluster_id),
        None => {
            let switched = |on: bool, off: bool| (on || off).then_some(on);
            let logging = [
                ("log_level", arguments.log_level),
                ("log_type", arguments.log_type),
                ("log_file", arguments.log_file),
                ("log_interval", arguments.log_rotation),
            ];
            let settings = Pkcs11Settings {
                needs_two_copies: switched(
                    arguments.enable_key_availability_check,
                    arguments.disable_key_availability_check,
                ),
                stores_certificates: switched(
                    arguments.enable_certificate_storage,
                    arguments.disable_certificate_storage,
                ),
                derives_bare: switched(arguments.enable_ecdh_without_kdf, arguments.disable_ecdh_without_kdf),
                validates_keys: switched(
                    arguments.enable_validate_key_at_init,
                    arguments.disable_validate_key_at_init,
                ),
                retry_mode: arguments.default_retry_mode,
                logging: logging.into_iter().filter_map(|(key, value)| Some((key, value?))).collect(),
                ..arguments.cluster.settings(arguments.ip)?
            };
            settings.prepare(file, tool.template, WhichCluster::First)
        }
    };
    let plan = plan.map_err(|error| error.to_string())?;
    console::warn(tool.name, &plan.warnings);
    for replacement in plan.replacements {
        console::put(replacement.announcement().as_bytes()).map_err(|error| error.to_string())?;
        replacement.make().map_err(|error| error.to_string())?;
    }
    Ok(())
}

impl ClusterArguments {
    /// The settings, with these HSMs or those that the service names.
    fn settings(self, ip: Vec<String>) -> Result<Pkcs11Settings, String> {
        let Self { cluster_id, region, endpoint, port, hsm_ca_cert, .. } = self;
        let addresses = match &cluster_id {
            Some(id) => Asked { endpoint, region }.addresses(id).map_err(|error| error.to_string())?,
            None => ip,
        };
        Ok(Pkcs11Settings {
            cluster_id: cluster_id.map(|id| id.to_string()),
            servers: addresses.into_iter().map(|hostname| HostPort { hostname, port }).collect(),
            ca_file: hsm_ca_cert,
            identity: self.client_cert_hsm_tls_file.zip(self.client_key_hsm_tls_file),
            ..Pkcs11Settings::default()
        })
    }
}
