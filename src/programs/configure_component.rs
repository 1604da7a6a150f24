//! The configure tool that all components of Client SDK 5 share, because their files have the same format.
//!
//! A component is `cloudhsm-cli` or one of the libraries. Each has the tool under a name of its own, such as
//! `configure-pkcs11`.

use std::path::PathBuf;
use std::process::ExitCode;

use clap::builder::PossibleValuesParser;
use clap::parser::ValueSource;
use clap::{ArgGroup, ArgMatches, Args, Command, CommandFactory, FromArgMatches, Parser, Subcommand};
use protocol::message::PORT;
use serde_json::Value;
use service::describe::ClusterLookup;
use service::model::names::{ClusterId, Region};

use super::error::{ProgramError, exit};
use super::generate::{Artifact, ManualSection, print_artifact};
use crate::configure::{
    AvailabilityCheck, ClusterSelector, Component, HostPort, Pkcs11Settings, hostname, remove_cluster,
};
use crate::ui;

/// The configure tool of one component.
struct Tool {
    /// The program's name.
    name: &'static str,
    /// The component's name in the help text.
    subject: &'static str,
    component: Component,
}

impl Tool {
    fn of(component: Component) -> Self {
        let (name, subject) = match component {
            Component::Cli => ("configure-cli", "cloudhsm-cli"),
            Component::Jce => ("configure-jce", "the JCE provider"),
            Component::OpensslEngine => ("configure-dyn", "the OpenSSL engine"),
            Component::OpensslProvider => ("configure-openssl-provider", "the OpenSSL provider"),
            Component::Pkcs11 => ("configure-pkcs11", "the PKCS #11 library"),
        };
        Self { name, subject, component }
    }
}

/// Writes settings into a configuration
#[derive(Parser)]
#[command(version)]
#[command(args_conflicts_with_subcommands = true, subcommand_negates_reqs = true)]
#[command(group = ArgGroup::new("setting").required(true).multiple(true).args([
    "ip", "cluster_id", "hsm_ca_cert", "client_cert_hsm_tls_file", "disable_key_availability_check",
    "enable_key_availability_check", "disable_certificate_storage", "enable_certificate_storage",
    "disable_ecdh_without_kdf", "enable_ecdh_without_kdf", "disable_validate_key_at_init",
    "enable_validate_key_at_init", "default_retry_mode", "log_level", "log_type", "log_file", "log_rotation", "generate",
    "disable_ecdsa_with_weak_hash_function", "enable_ecdsa_with_weak_hash_function", "disable_sdk3_token",
    "enable_sdk3_token", "aes_key_wrap_mapping", "disable_clear_key_extraction_in_software",
    "enable_clear_key_extraction_in_software",
]))]
struct Arguments {
    #[command(subcommand)]
    command: Option<Change>,

    /// Addresses of the cluster's HSMs, without ports; they replace the addresses and the cluster ID in the file
    #[arg(short = 'a', value_name = "IP", num_args = 1.., value_parser = hostname, conflicts_with = "cluster_id")]
    ip: Vec<String>,

    #[command(flatten)]
    cluster: ClusterArguments,

    /// Allow token keys that exist on only one HSM
    #[arg(long, conflicts_with = "enable_key_availability_check")]
    disable_key_availability_check: bool,

    /// Require a token key to exist on two HSMs before it is used (default)
    #[arg(long, hide_short_help = true)]
    enable_key_availability_check: bool,

    /// Do not store certificates in the HSMs (default)
    #[arg(long, conflicts_with = "enable_certificate_storage", hide_short_help = true)]
    disable_certificate_storage: bool,

    /// Allow applications to store certificates in the HSMs
    #[arg(long, hide_short_help = true)]
    enable_certificate_storage: bool,

    /// Require a key derivation function for ECDH (default)
    #[arg(long, conflicts_with = "enable_ecdh_without_kdf", hide_short_help = true)]
    disable_ecdh_without_kdf: bool,

    /// Allow ECDH without a key derivation function (CKD_NULL)
    #[arg(long, hide_short_help = true)]
    enable_ecdh_without_kdf: bool,

    /// Reject ECDSA signing with a hash weaker than the curve in FIPS mode (default)
    #[arg(long, conflicts_with = "enable_ecdsa_with_weak_hash_function", hide_short_help = true)]
    disable_ecdsa_with_weak_hash_function: bool,

    /// Allow ECDSA signing with a hash weaker than the curve in FIPS mode
    #[arg(long, hide_short_help = true)]
    enable_ecdsa_with_weak_hash_function: bool,

    /// Present the token of Client SDK 5: label hsm1, slot 0x2000000000000001 (default)
    #[arg(long, conflicts_with = "enable_sdk3_token", hide_short_help = true)]
    disable_sdk3_token: bool,

    /// Present the token of Client SDK 3: label cavium, slot 1. Unlike there, an object handle lasts for one login, so
    /// search for keys by label or ID
    #[arg(long, hide_short_help = true)]
    enable_sdk3_token: bool,

    /// Padding of CKM_AES_KEY_WRAP; none rejects it and CKM_AES_KEY_WRAP_PAD
    #[arg(long, value_name = "PADDING", value_parser = PossibleValuesParser::new(["none", "no-pad", "pkcs5-pad"]), hide_short_help = true)]
    aes_key_wrap_mapping: Option<String>,

    /// Never reveal key material to the application (default)
    #[arg(long, conflicts_with = "enable_clear_key_extraction_in_software", hide_short_help = true)]
    disable_clear_key_extraction_in_software: bool,

    /// Let getEncoded and similar methods return the material of extractable keys
    #[arg(long)]
    enable_clear_key_extraction_in_software: bool,

    /// Accepted for compatibility; the library reads a key's attributes once
    #[arg(long, conflicts_with = "enable_validate_key_at_init", hide_short_help = true)]
    disable_validate_key_at_init: bool,

    /// Accepted for compatibility
    #[arg(long, hide_short_help = true)]
    enable_validate_key_at_init: bool,

    /// Whether throttled and unanswered requests are retried
    #[arg(long, value_name = "MODE", value_parser = PossibleValuesParser::new(["off", "standard"]), hide_short_help = true)]
    default_retry_mode: Option<String>,

    /// Log verbosity
    #[arg(long, value_name = "LEVEL", value_parser = PossibleValuesParser::new(["error", "warn", "info", "debug", "trace"]))]
    log_level: Option<String>,

    /// Log destination; term is standard error
    #[arg(long, value_name = "TYPE", value_parser = PossibleValuesParser::new(["term", "file"]), hide_short_help = true)]
    log_type: Option<String>,

    /// Log file; implies --log-type file
    #[arg(long, value_name = "FILE", value_hint = clap::ValueHint::FilePath)]
    log_file: Option<String>,

    /// Log rotation interval; the date is appended to the file name
    #[arg(long, value_name = "INTERVAL", value_parser = PossibleValuesParser::new(["never", "hourly", "daily", "weekly"]), hide_short_help = true)]
    log_rotation: Option<String>,

    /// Configuration file to edit
    #[arg(long, value_name = "FILE", global = true)]
    config: Option<PathBuf>,

    /// Print a completion script or the manual page, and exit
    #[arg(long, value_name = "KIND", exclusive = true, hide_short_help = true)]
    generate: Option<Artifact>,
}

/// The settings of one cluster.
#[derive(Args)]
struct ClusterArguments {
    /// Look up the addresses of this cluster's HSMs in `hsmd service`
    #[arg(long, value_name = "ID", value_parser = ClusterId::parse)]
    cluster_id: Option<ClusterId>,

    /// Region of the cluster [default: from the environment or ~/.aws/config, or us-east-1]
    #[arg(long, requires = "cluster_id", value_parser = Region::parse)]
    region: Option<Region>,

    /// Endpoint of the service [default: from the environment, or http://127.0.0.1:4225]
    #[arg(long, value_name = "URL", requires = "cluster_id", hide_short_help = true)]
    endpoint: Option<String>,

    /// Port of the HSMs
    #[arg(long, default_value_t = PORT, value_parser = clap::value_parser!(u16).range(1..))]
    port: u16,

    /// The cluster's CA certificate
    #[arg(long, value_name = "FILE")]
    hsm_ca_cert: Option<PathBuf>,

    /// The client certificate, for HSMs that require one (PEM)
    #[arg(
        long,
        visible_alias = "server-client-cert-file",
        value_name = "FILE",
        requires = "client_key_hsm_tls_file"
    )]
    client_cert_hsm_tls_file: Option<PathBuf>,

    /// Private key of the client certificate (PEM, without a passphrase)
    #[arg(
        long,
        visible_alias = "server-client-key-file",
        value_name = "FILE",
        requires = "client_cert_hsm_tls_file"
    )]
    client_key_hsm_tls_file: Option<PathBuf>,
}

#[derive(Subcommand)]
enum Change {
    /// Add a cluster as a new slot, or update the one with this ID
    #[command(mut_arg("cluster_id", |id| id.required(true)))]
    AddCluster(ClusterArguments),
    /// Remove a cluster and its slot
    RemoveCluster {
        /// ID of the cluster
        #[arg(long, value_name = "ID")]
        cluster_id: String,
    },
}

/// Returns the examples and exit codes for the tool's help.
fn epilog(tool: &Tool) -> String {
    let Tool { name, component, .. } = tool;
    let file = component.config_path();
    format!(
        "Examples:
  configure --template {} > {file}
  {name} -a 10.0.2.9 10.0.2.10
  {name} -a 10.0.2.9 --disable-key-availability-check

Exit codes:
  0  done, or there was nothing to do
  1  failed; the file is unchanged
  2  usage error",
        component.template().word()
    )
}

/// Builds the tool's command-line definition.
fn command(tool: &Tool) -> Command {
    let about = format!(
        "Writes the addresses of HSMs, and other settings, into the configuration of {}",
        tool.subject
    );
    let long_about = format!("{about}\n\n{PRESERVATION_NOTE}");
    let command = Arguments::command().name(tool.name).about(about).long_about(long_about);
    let command = command.after_help(super::with_manual(&epilog(tool), "reference/configuration.md"));
    let command = command.override_usage(format!("{0} <OPTIONS>\n       {0} <COMMAND>", tool.name));
    let command = command.mut_arg("config", |file| file.default_value(tool.component.config_path()));
    let irrelevant =
        SPECIFIC_OPTIONS.into_iter().filter(|(_, components)| !components.contains(&tool.component));
    irrelevant.fold(command, |command, (option, _)| command.mut_arg(option, |option| option.hide(true)))
}

/// The options that affect only some components. The other tools accept them, but leave them out of their help.
const SPECIFIC_OPTIONS: [(&str, &[Component]); 9] = [
    ("disable_certificate_storage", &[Component::Pkcs11]),
    ("enable_certificate_storage", &[Component::Pkcs11]),
    ("disable_ecdh_without_kdf", &[Component::Pkcs11, Component::Jce]),
    ("enable_ecdh_without_kdf", &[Component::Pkcs11, Component::Jce]),
    ("disable_sdk3_token", &[Component::Pkcs11]),
    ("enable_sdk3_token", &[Component::Pkcs11]),
    ("aes_key_wrap_mapping", &[Component::Pkcs11]),
    ("disable_clear_key_extraction_in_software", &[Component::Jce]),
    ("enable_clear_key_extraction_in_software", &[Component::Jce]),
];

const PRESERVATION_NOTE: &str = "Other settings are preserved. The file is replaced atomically, and a backup is kept beside it \
    (.bak, .bak2, …).";

/// Runs the tool.
pub fn main(component: Component) -> ExitCode {
    let tool = &Tool::of(component);
    let matches =
        command(tool).try_get_matches().unwrap_or_else(|usage| ui::exit_with_usage(tool.name, &usage));
    let arguments = Arguments::from_arg_matches(&matches).unwrap_or_else(|error| error.exit());
    ui::start_log_without_prompts();
    ui::warn(tool.name, &ignored_option_warnings(&matches));
    let result = match arguments.generate {
        Some(artifact) => print_artifact(command(tool), artifact, ManualSection::Commands, &[])
            .map_err(ProgramError::System),
        None => apply(tool, arguments),
    };
    exit(tool.name, result.map(|()| 0), 1)
}

/// Returns a warning for each option that has no effect, because the option that it modifies is missing.
fn ignored_option_warnings(matches: &ArgMatches) -> Vec<String> {
    let is_given = |id: &str| matches.value_source(id) == Some(ValueSource::CommandLine);
    let mut warnings = Vec::new();
    if is_given("port") && !is_given("ip") && !is_given("cluster_id") {
        warnings.push("warning: --port is ignored without -a or --cluster-id".to_owned());
    }
    // These options require `--cluster-id`, but clap waives that beside `-a`, with which `--cluster-id` conflicts.
    for option in ["region", "endpoint"] {
        if is_given(option) && !is_given("cluster_id") {
            warnings.push(format!("warning: --{option} is ignored without --cluster-id"));
        }
    }
    warnings
}

fn apply(tool: &Tool, arguments: Arguments) -> Result<(), ProgramError> {
    let file = arguments.config.clone().unwrap_or_else(|| tool.component.config_path().into());
    let template = tool.component.template();
    let plan = match arguments.command {
        Some(Change::AddCluster(cluster)) => {
            let settings = cluster.settings(Vec::new())?;
            settings.prepare(file, template, ClusterSelector::New)
        }
        Some(Change::RemoveCluster { cluster_id }) => remove_cluster(file, template, &cluster_id),
        None => first_cluster_settings(arguments)?.prepare(file, template, ClusterSelector::First),
    }?;
    ui::warn(tool.name, &plan.warnings);
    for replacement in plan.replacements {
        // A script may run configure-cli and then cloudhsm-cli, and parse their combined standard output. So
        // configure-cli announces nothing.
        if tool.component != Component::Cli {
            ui::write_stdout(replacement.announcement().as_bytes())?;
        }
        ui::warn(tool.name, replacement.commit()?.as_slice());
    }
    Ok(())
}

/// Returns the setting that a pair of `--enable-…` and `--disable-…` options selects, or `None` if neither is given.
fn toggle(enable: bool, disable: bool) -> Option<bool> {
    (enable || disable).then_some(enable)
}

/// Collects the settings from a command line without a subcommand, which applies to the file's first cluster.
fn first_cluster_settings(arguments: Arguments) -> Result<Pkcs11Settings, ProgramError> {
    let weak_hash = toggle(
        arguments.enable_ecdsa_with_weak_hash_function,
        arguments.disable_ecdsa_with_weak_hash_function,
    );
    let sdk3 = toggle(arguments.enable_sdk3_token, arguments.disable_sdk3_token);
    let extraction = toggle(
        arguments.enable_clear_key_extraction_in_software,
        arguments.disable_clear_key_extraction_in_software,
    );
    let options = [
        ("enable_clear_key_extraction_in_software", extraction.map(Value::from)),
        ("enable_ecdsa_with_weak_hash_function", weak_hash.map(Value::from)),
        ("enable_sdk3_token", sdk3.map(Value::from)),
        ("aes_key_wrap_mapping", arguments.aes_key_wrap_mapping.map(Value::from)),
    ];

    let implied_type = arguments.log_file.as_ref().map(|_| "file".to_owned());
    let logging = [
        ("log_level", arguments.log_level),
        ("log_type", arguments.log_type.or(implied_type)),
        ("log_file", arguments.log_file),
        ("log_interval", arguments.log_rotation),
    ];

    Ok(Pkcs11Settings {
        availability_check: toggle(
            arguments.enable_key_availability_check,
            arguments.disable_key_availability_check,
        )
        .map(|is_on| if is_on { AvailabilityCheck::On } else { AvailabilityCheck::Off }),
        stores_certificates: toggle(
            arguments.enable_certificate_storage,
            arguments.disable_certificate_storage,
        ),
        derives_bare: toggle(arguments.enable_ecdh_without_kdf, arguments.disable_ecdh_without_kdf),
        validates_keys: toggle(arguments.enable_validate_key_at_init, arguments.disable_validate_key_at_init),
        retry_mode: arguments.default_retry_mode,
        options: options.into_iter().filter_map(|(key, value)| Some((key, value?))).collect(),
        logging: logging.into_iter().filter_map(|(key, value)| Some((key, value?))).collect(),
        ..arguments.cluster.settings(arguments.ip)?
    })
}

impl ClusterArguments {
    /// Collects the settings. If there is a cluster ID, the HSMs' addresses are looked up in `hsmd service`. Otherwise
    /// they are those in `ip`.
    fn settings(self, ip: Vec<String>) -> Result<Pkcs11Settings, ProgramError> {
        let Self { cluster_id, region, endpoint, port, hsm_ca_cert, .. } = self;
        let addresses = match &cluster_id {
            Some(id) => ClusterLookup { endpoint, region }.addresses(id)?,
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
