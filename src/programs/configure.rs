//! The `configure` tool, which edits the configuration files of AWS's Client SDK 3: cloudhsm_client.cfg and
//! cloudhsm_mgmt_util.cfg.

use std::path::PathBuf;
use std::process::ExitCode;

use clap::{ArgGroup, CommandFactory, Parser};
use protocol::message::PORT;
use tokio::runtime::Builder;
use wire::Limits;

use super::error::{ProgramError, exit};
use super::generate::{Artifact, ManualSection, print_artifact};
use crate::configure::{
    ConfigTemplate, Files, HostPort, Plan, Update, describe_missing_installation, hostname,
};
use crate::hsms::dev::temporary_sockets;
use crate::ui;

/// Writes the addresses of HSMs, or the client certificate, into the configuration files
///
/// All other settings are preserved, with their order and formatting, except that --cluster replaces all of
/// cloudhsm_mgmt_util.cfg. Each file is replaced atomically, and a backup is kept beside it (.bak, .bak2, …); a file
/// that would not change is not touched. If a file or the HSM's response is invalid, no file is changed.
///
/// If only one of --client-config and --cmu-config is given, the other file is neither read nor changed, unless -m or
/// --cmu needs it. Before an HSM lists the members of its cluster, it is authenticated with the CA certificate named in
/// cloudhsm_mgmt_util.cfg. Existing entries for members are preserved; new entries are copies of the first enabled one,
/// with their own hostname, name and port.
#[derive(Parser)]
#[command(name = "configure", version, after_help = super::with_manual(EXAMPLES, "reference/configuration.md"))]
#[command(group = ArgGroup::new("action").required(true).args(["ip", "members", "cmu", "cluster", "ssl", "template", "generate"]))]
struct Arguments {
    /// Write the address of one HSM into both files, replacing all servers in cloudhsm_mgmt_util.cfg
    #[arg(short = 'a', value_name = "IP", value_parser = hostname)]
    ip: Option<String>,

    /// Get the cluster's members from the HSM in cloudhsm_client.cfg, and write them into cloudhsm_mgmt_util.cfg
    #[arg(short = 'm')]
    members: bool,

    /// Accepted for compatibility, and ignored: the HSM is contacted directly
    #[arg(short = 'i', value_name = "DAEMON_ID", requires = "members", hide_short_help = true)]
    daemon_id: Option<u32>,

    /// Write one HSM's address into cloudhsm_client.cfg, and its cluster's members into cloudhsm_mgmt_util.cfg
    #[arg(long, value_name = "IP", value_parser = hostname)]
    cmu: Option<String>,

    /// Install the configuration files and customerCA.crt of an hsmd cluster where scripts expect them, creating any
    /// missing files; this replaces all of cloudhsm_mgmt_util.cfg, so run --ssl afterwards
    #[arg(long, value_name = "DIR")]
    cluster: Option<PathBuf>,

    /// Write a client certificate and its key into both files, for every server
    #[arg(long, requires_all = ["pkey", "cert"])]
    ssl: bool,

    /// Private key of the client certificate (PEM, without a passphrase); the file is not copied
    #[arg(long, value_name = "FILE", requires = "ssl")]
    pkey: Option<PathBuf>,

    /// Client certificate (PEM); the file is not copied
    #[arg(long, value_name = "FILE", requires = "ssl")]
    cert: Option<PathBuf>,

    /// Print a complete sample configuration for cloudhsm_mgmt_util (cmu), the client daemon (client), the PKCS #11
    /// library (pkcs11) or cloudhsm-cli (cli)
    #[arg(long, value_name = "cmu|client|pkcs11|cli", num_args = 0..=1, default_missing_value = "cmu", value_parser = parse_template)]
    template: Option<ConfigTemplate>,

    /// Port of the HSM [default: 2225; with -m, the port in cloudhsm_client.cfg]
    #[arg(long, conflicts_with_all = ["cluster", "ssl", "template"], value_parser = clap::value_parser!(u16).range(1..))]
    port: Option<u16>,

    /// Client configuration file [default: /opt/cloudhsm/etc/cloudhsm_client.cfg]
    #[arg(long, value_name = "FILE", conflicts_with = "template")]
    client_config: Option<PathBuf>,

    /// Console configuration file [default: /opt/cloudhsm/etc/cloudhsm_mgmt_util.cfg]
    #[arg(long, value_name = "FILE", conflicts_with = "template")]
    cmu_config: Option<PathBuf>,

    /// Print a completion script or the manual page, and exit
    #[arg(long, value_name = "KIND", exclusive = true, hide_short_help = true)]
    generate: Option<Artifact>,
}

const EXAMPLES: &str = "\
Examples:
  configure --template > /opt/cloudhsm/etc/cloudhsm_mgmt_util.cfg
  configure --template client > /opt/cloudhsm/etc/cloudhsm_client.cfg
  configure -a 10.0.2.9
  configure -m
  configure --cmu 10.0.2.9
  configure --cluster /tmp/cluster
  configure --cmu 127.0.1.1 --cmu-config /tmp/cluster/cloudhsm_mgmt_util.cfg
  configure --ssl --pkey /opt/cloudhsm/etc/ssl-client.key --cert /opt/cloudhsm/etc/ssl-client.crt

Exit codes:
  0  done, or there was nothing to do
  1  failed; only files reported as updated may have changed
  2  usage error";

/// The program's name in error messages.
const PROGRAM: &str = "configure";

/// Runs the program.
pub fn main() -> ExitCode {
    let arguments = Arguments::try_parse().unwrap_or_else(|usage| ui::exit_with_usage(PROGRAM, &usage));
    ui::start_log_without_prompts();
    ui::warn(PROGRAM, arguments.ignored_option_warning().as_slice());
    let result = match (arguments.generate, arguments.template, arguments.update()) {
        (Some(artifact), _, _) => {
            print_artifact(Arguments::command(), artifact, ManualSection::Commands, &[])
                .map_err(ProgramError::System)
        }
        (None, Some(template), _) => print(template.text().as_bytes()),
        (None, None, Some(update)) => apply(&update, &arguments.files()),
        (None, None, None) => Err(ProgramError::NothingToDo),
    };

    // After a failure, the remedy may be `configure --cluster`. That replaces the installed files, so it is advised
    // only if they are missing or still the templates.
    let may_advise_cluster = result.is_err() && arguments.files().are_unconfigured();
    if may_advise_cluster
        && let Err(ProgramError::Configure(error)) = &result
        && let Some(description) = describe_missing_installation(error)
    {
        return ui::exit(PROGRAM, Err((1, description)));
    }

    let exit_code = exit(PROGRAM, result.map(|()| 0), 1);
    if may_advise_cluster && arguments.cmu.is_some() {
        ui::report("Or, for a cluster of hsmd: `configure --cluster DIR`");
    }
    exit_code
}

impl Arguments {
    /// Returns the change to the files that the options ask for, if any.
    fn update(&self) -> Option<Update> {
        let address = |ip: &String| HostPort { hostname: ip.clone(), port: self.port.unwrap_or(PORT) };
        if let Some(ip) = &self.ip {
            return Some(Update::Server(address(ip)));
        }
        if let Some(ip) = &self.cmu {
            return Some(Update::Cluster(address(ip)));
        }
        if let Some(cluster) = &self.cluster {
            return Some(Update::Directory(cluster.clone()));
        }
        if let (Some(certificate), Some(pkey)) = (&self.cert, &self.pkey) {
            return Some(Update::Ssl { certificate: certificate.clone(), pkey: pkey.clone() });
        }
        self.members.then_some(Update::Members(self.port))
    }

    /// Returns a warning if `--pkey` and `--cert` come with another action than `--ssl`, because only one action is
    /// carried out. clap accepts that, since it does not require an option that would conflict with a given one.
    fn ignored_option_warning(&self) -> Option<&'static str> {
        if self.ssl || (self.pkey.is_none() && self.cert.is_none()) {
            return None;
        }
        Some(if matches!(self.update(), Some(Update::Ssl { .. })) && self.members {
            "warning: -m is ignored beside --pkey and --cert; run `configure -m` separately"
        } else {
            "warning: --pkey and --cert are ignored; run `configure --ssl --pkey FILE --cert FILE` separately"
        })
    }

    fn files(&self) -> Files {
        Files { client: self.client_config.clone(), console: self.cmu_config.clone() }
    }
}

fn apply(update: &Update, files: &Files) -> Result<(), ProgramError> {
    // The files of a temporary cluster of `hsmd exec` have only the HSMs' names, which its sockets have to replace.
    if let Update::Directory(cluster) = update
        && let Some(sockets) = temporary_sockets(cluster)
    {
        commit(files.copy_cluster(cluster, &sockets)?)?;
        ui::warn(PROGRAM, &[super::only_for_this_run(&sockets)]);
        return Ok(());
    }
    let runtime = Builder::new_current_thread().enable_all().build()?;
    commit(runtime.block_on(files.prepare(update, Limits::default()))?)
}

/// Prints the plan's warnings, and then announces and replaces each of its files.
fn commit(plan: Plan) -> Result<(), ProgramError> {
    ui::warn(PROGRAM, &plan.warnings);
    for replacement in plan.replacements {
        print(replacement.announcement().as_bytes())?;
        ui::warn(PROGRAM, replacement.commit()?.as_slice());
    }
    Ok(())
}

fn parse_template(word: &str) -> Result<ConfigTemplate, String> {
    ConfigTemplate::parse(word).ok_or_else(|| "expected cmu, client, pkcs11 or cli".to_owned())
}

fn print(bytes: &[u8]) -> Result<(), ProgramError> {
    Ok(ui::write_stdout(bytes)?)
}
