//! `hsmd cluster`: creates, clones and initializes clusters, and changes their members.

use std::net::{IpAddr, Ipv4Addr};
use std::path::{Path, PathBuf};

use clap::Subcommand;
use hsmd::provisioning::backup::Backup;
use hsmd::provisioning::client_files::{BundleError, ReplacedFile, Replacement, write_bundle};
use hsmd::provisioning::clone::clone_cluster;
use hsmd::provisioning::direct_clone::{self, CloneError, NewClone};
use hsmd::provisioning::init::{self, Names, NewCluster};
use hsmd::provisioning::initialize::{PemInput, SignedCertificates, Source, initialize};
use hsmd::provisioning::pki::CaChoice;
use hsmd::provisioning::placement;
use hsmd::provisioning::roster::{self, NewMember, RosterError};
use hsmd::storage::settings::HashCost;
use protocol::message::PORT;

use super::error::HsmdError;
use super::output::report;

use super::next::{self, Users};
use super::path_argument::{BundleDirectory, ExistingCluster, NewDirectory, PathArgument};
use super::rescue::may_need_rescue;
use super::taken_address::{has_taken_address, retry_when_free, wait_for_addresses_of};
use super::{backup, ignore_signals, print, warn_of};
use crate::hsms::dev::{TypeArguments, temporary_sockets};
use crate::programs::only_for_this_run;

/// The base address of a new cluster.
const DEFAULT_NET: Ipv4Addr = Ipv4Addr::new(127, 0, 1, 0);

#[derive(Subcommand)]
pub(super) enum Command {
    /// Create a cluster directory: the HSMs, a CA or CSR, and the client configuration files
    #[command(after_help = "\
For a cluster that begins with the users and keys of a setup file, run these commands instead:
  cloudhsm_mgmt_util --dev 3 --dev-dir DIR --setup FILE --yes \\
    -c 'loginHSM CO admin password1' -c 'changePswd CO admin -env NEW_PASSWORD'
  hsmd start DIR")]
    Init {
        #[command(flatten)]
        dir: PathArgument<NewDirectory>,
        /// Number of HSMs
        #[arg(long, default_value_t = 3)]
        nodes: u32,
        /// Base address; the HSMs get the addresses that follow it [default: 127.0.1.0, or for a backup a free net]
        #[arg(long)]
        net: Option<Ipv4Addr>,
        /// Put all HSMs on this host, on consecutive ports; they listen on all interfaces unless it is the loopback
        #[arg(long, conflicts_with = "net", value_parser = parse_host)]
        host: Option<String>,
        #[command(flatten)]
        kind: TypeArguments,
        /// Port of the HSMs; with --host, the first port [default: 2225]
        #[arg(long)]
        port: Option<u16>,
        /// Create a CSR for your own CA to sign, instead of a new CA; see `hsmd cluster initialize`
        #[arg(long, hide_short_help = true)]
        csr: bool,
        /// Create a clone from this backup, with the same users, keys and CA
        #[arg(long, value_name = "FILE", conflicts_with = "csr")]
        from_backup: Option<PathBuf>,
        /// Encryption key file of the backup [default: the backup's path plus .key]
        #[arg(long, requires = "from_backup", hide_short_help = true)]
        key_file: Option<PathBuf>,
        /// First node ID of the clone; IDs must be unique in a clone family [default: the first free ones after the
        /// source cluster's]
        #[arg(long, requires = "from_backup", hide_short_help = true)]
        first_node: Option<u32>,
    },
    /// Create a clone of a running or stopped cluster, with the same users, keys and CA
    Clone(CloneArguments),
    /// Write the CA certificate and the client configurations, without secrets, for another host or container
    Bundle {
        #[command(flatten)]
        dir: PathArgument<ExistingCluster>,
        #[command(flatten)]
        out: PathArgument<BundleDirectory>,
        /// Replace another cluster's bundle without a warning, and keep a .bak only of a file that loses a setting
        #[arg(long)]
        force: bool,
    },
    /// Install the cluster certificate that your CA issued from the CSR; the cluster must be stopped
    Initialize {
        #[command(flatten)]
        dir: PathArgument<ExistingCluster>,
        /// Cluster certificate issued from the CSR (PEM)
        #[arg(long, required_unless_present = "member", requires = "trust_anchor")]
        signed_cert: Option<PathBuf>,
        /// CA certificate, customerCA.crt: self-signed, or a chain from the issuing CA to the root (PEM)
        #[arg(long, requires = "signed_cert")]
        trust_anchor: Option<PathBuf>,
        /// Copy the certificates, users and keys from this HSM of the same cluster, to rejoin a zeroized HSM
        #[arg(long, value_name = "HSM_DIR", conflicts_with_all = ["signed_cert", "trust_anchor"])]
        member: Option<PathBuf>,
    },
    /// Add an HSM with the users and keys of the cluster, which may be running
    AddMember {
        #[command(flatten)]
        dir: PathArgument<ExistingCluster>,
        /// Host name or address of the new HSM [default: the next address, or the host that the HSMs share]
        #[arg(long, value_parser = parse_host)]
        host: Option<String>,
        /// Port of the new HSM [default: that of the others, or the next one on a shared host]
        #[arg(long, value_parser = clap::value_parser!(u16).range(1..))]
        port: Option<u16>,
        /// Node ID; IDs must be unique in a clone family [default: after the cluster's highest, and not that of a clone beside it]
        #[arg(long)]
        node_id: Option<u32>,
        /// Copy the users and keys from this HSM [default: one that lacks nothing]
        #[arg(long, value_name = "HSM_DIR")]
        member: Option<PathBuf>,
    },
    /// Remove a stopped or lost HSM from the cluster, which may be running
    #[command(allow_missing_positional = true)]
    RemoveMember {
        #[command(flatten)]
        dir: PathArgument<ExistingCluster>,
        /// Name of the HSM's directory, such as hsm1
        name: String,
    },
}

#[derive(clap::Args)]
pub(super) struct CloneArguments {
    /// Cluster directory, or the data directory of the HSM to copy
    source: PathBuf,
    #[command(flatten)]
    dir: PathArgument<NewDirectory>,
    /// Number of HSMs [default: as many as the source has]
    #[arg(long)]
    nodes: Option<u32>,
    /// First node ID; IDs must be unique in a clone family [default: the first free ones after the source cluster's]
    #[arg(long)]
    first_node: Option<u32>,
    /// Base address; the HSMs get the addresses that follow it [default: the first free net from 127.0.2.0]
    #[arg(long)]
    net: Option<Ipv4Addr>,
    /// Put all HSMs on this host, on consecutive ports; they listen on all interfaces unless it is the loopback
    #[arg(long, conflicts_with = "net", value_parser = parse_host)]
    host: Option<String>,
    /// Port of the HSMs; with --host, the first port [default: 2225, or 2325, 2425 and so on if that is taken]
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..))]
    port: Option<u16>,
}

pub(super) fn run(command: Command) -> Result<(), HsmdError> {
    ignore_signals()?;
    match command {
        Command::Init { dir, nodes, net, host, kind, port, csr, from_backup, key_file, first_node } => {
            let mut options = init::Options::default();
            options.cluster_type = kind.chosen()?;
            options.host.clone_from(&host);
            if let Some(file) = from_backup {
                let backup = backup::read_to_restore(&file, key_file.as_deref())?;
                let new = NewClone { nodes: Some(nodes), first_node, net, host, port };
                return init_from_backup(&dir.path, backup, &new, &options);
            }

            let new = NewCluster {
                nodes,
                net: net.unwrap_or(DEFAULT_NET),
                port: port.unwrap_or(PORT),
                names: Names::Random,
                password_hash: HashCost::default(),
                vouching: if csr { CaChoice::SignsCsr } else { CaChoice::MadeHere },
            };
            let csr = init::cluster(&dir.path, &new, &options)?;
            wait_for_addresses_of(&dir.path);
            warn_of(placement::address_warning(&dir.path, &new, &options));
            match csr {
                Some(csr) => next::print_csr_steps(&dir.path, &csr),
                None => next::print_start_steps("Created", &dir.path, Users::New),
            }
        }
        Command::Clone(arguments) => clone(arguments),
        Command::Bundle { dir, out, force } => {
            let replacement = if force { Replacement::Forced } else { Replacement::OwnBundle };
            bundle(&dir.path, &out.path, replacement)
        }
        Command::Initialize { dir, signed_cert, trust_anchor, member } => {
            let signed = match (signed_cert, trust_anchor, member) {
                (Some(certificate), Some(trust_anchor), _) => SignedCertificates {
                    certificate: PemInput::file(certificate),
                    trust_anchor: PemInput::file(trust_anchor),
                    from: Source::Owner,
                },
                // clap requires `--member` if the certificates are not given.
                (_, _, member) => SignedCertificates::by_member(&member.unwrap_or_default()),
            };
            initialize(&dir.path, &signed)?;
            next::print_start_steps("Initialized", &dir.path, Users::of(&dir.path))
        }
        Command::AddMember { dir, host, port, node_id, member } => {
            let mut new = NewMember::default();
            new.host = host;
            new.port = port;
            new.node_id = node_id;
            new.source = member;
            next::print_member_steps(&roster::add(&dir.path, &new)?)
        }
        Command::RemoveMember { dir, name } => remove_member(&dir.path, &name),
    }
}

fn init_from_backup(
    dir: &Path,
    mut backup: Backup,
    new: &NewClone,
    options: &init::Options,
) -> Result<(), HsmdError> {
    let (cluster, first_node) = direct_clone::place_backup(&backup, dir, new)?;
    clone_cluster(dir, &cluster, &mut backup, Some(first_node), options)?;
    wait_for_addresses_of(dir);
    warn_of(placement::collision_warning(dir, &cluster, &backup, first_node, options));

    if !new.has_addresses() {
        let place = match &new.host {
            Some(host) => format!("--host {host} --port {}", cluster.port),
            None if cluster.port == PORT => format!("--net {}", cluster.net),
            None => format!("--net {} --port {}", cluster.net, cluster.port),
        };
        report(&format!(
            "hsmd: chose {place}, so that the clone can run beside its source; to give a lost cluster its old \
             addresses, pass them with --net, or use `hsmd restore`"
        ));
    }
    // The next steps would fail until the program at a taken address has stopped.
    if has_taken_address(dir) {
        return print(&format!("Created {}\n", dir.display()));
    }
    next::print_start_steps("Created", dir, Users::OfBackup)
}

fn remove_member(dir: &Path, name: &str) -> Result<(), HsmdError> {
    match roster::remove(dir, name) {
        // The library's error also explains the rescue of a store that is gone.
        Err(RosterError::Running(hsm)) if !may_need_rescue(dir, &[]) => Err(HsmdError::MemberRunning(hsm)),
        result => next::print_removal_steps(&result?),
    }
}

fn clone(
    CloneArguments { source, dir, nodes, first_node, net, host, port }: CloneArguments,
) -> Result<(), HsmdError> {
    let new = NewClone { nodes, first_node, net, host, port };
    let members = retry_when_free(
        || direct_clone::create(&source, &dir.path, &new),
        |error| if let CloneError::AddressInUse(address) = error { Some(*address) } else { None },
    )?;
    next::print_start_steps("Created", &dir.path, Users::OfSource)?;
    next::print_clone_steps(&source, &dir.path, &members)
}

/// Writes the files that clients need to `out`. If another cluster's bundle is there, it is always replaced, but a
/// warning says so unless the replacement is forced.
fn bundle(dir: &Path, out: &Path, replacement: Replacement) -> Result<(), HsmdError> {
    // Only a cluster of `hsmd exec` has these sockets. Its own files have just the HSMs' names, not where they listen.
    let sockets = temporary_sockets(dir);
    let addresses = sockets.as_deref().unwrap_or_default();
    let write = |replacement| write_bundle(dir, out, replacement, addresses, report_replaced);
    match write(replacement) {
        Err(conflict @ BundleError::OtherCluster(_)) => {
            write(Replacement::AnyBundle)?;
            report(&format!(
                "hsmd: warning: {conflict}; it was replaced, so its clients no longer reach that cluster"
            ));
        }
        written => written?,
    }

    if let Some(sockets) = &sockets {
        report(&format!("hsmd: {}", only_for_this_run(sockets)));
    }
    print(&format!("Wrote {}\nMount or copy it to /opt/cloudhsm/etc on the client.\n", out.display()))
}

/// Says which settings a file of a bundle has lost, and where its previous content is.
fn report_replaced(file: &ReplacedFile) {
    let path = file.path.display();
    if !file.dropped_settings.is_empty() {
        report(&format!("hsmd: warning: {path}: dropped settings: {}", file.dropped_settings.join(", ")));
    }
    match &file.copy {
        Some(copy) => report(&format!("hsmd: the previous file is kept as {}", copy.display())),
        None => report(&format!("hsmd: warning: {path} was replaced, and no copy can be made beside it")),
    }
}

/// Accepts a host name or an IP address that clients can connect to, which excludes `0.0.0.0` and `::`.
fn parse_host(word: &str) -> Result<String, &'static str> {
    let is_name =
        !word.is_empty() && word.bytes().all(|byte| byte.is_ascii_alphanumeric() || b".-_".contains(&byte));
    let is_usable = word.parse::<IpAddr>().map_or(is_name, |address| !address.is_unspecified());
    is_usable
        .then(|| word.to_owned())
        .ok_or("expected the host name or IP address that clients connect to, without a port")
}
