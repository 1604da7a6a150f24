//! `hsmd cluster`: creates and initializes clusters.

use std::net::{IpAddr, Ipv4Addr};
use std::path::PathBuf;

use clap::Subcommand;
use cloudhsm::dev::TypeArguments;
use hsmd::provisioning::client_files::write_bundle;
use hsmd::provisioning::clone::clone_cluster_with;
use hsmd::provisioning::init::{self, Names, NewCluster};
use hsmd::provisioning::initialize::{Given, Signed, Source, initialize};
use hsmd::provisioning::pki::Vouching;
use hsmd::storage::settings::HashCost;

use super::next::{self, Users};
use super::{ignore_signals, print, read_backup, text};

#[derive(Subcommand)]
pub(crate) enum Cluster {
    /// Make the folder of a new cluster: its HSMs, its CA or CSR, and the console's configuration
    Init {
        /// The folder to make
        #[arg(long)]
        dir: PathBuf,
        /// How many HSMs
        #[arg(long, default_value_t = 3)]
        nodes: u32,
        /// The HSMs get the addresses after this one
        #[arg(long, default_value_t = Ipv4Addr::new(127, 0, 1, 0))]
        net: Ipv4Addr,
        /// Put all HSMs on this host, on consecutive ports; they listen on all interfaces unless it is the loopback
        #[arg(long, conflicts_with = "net", value_parser = host)]
        host: Option<String>,
        #[command(flatten)]
        kind: TypeArguments,
        /// Their port, or with --host the first one
        #[arg(long, default_value_t = 2225)]
        port: u16,
        /// Make no CA, but a CSR for the cluster's owner to sign; see `hsmd cluster initialize`
        #[arg(long)]
        csr: bool,
        /// Clone the HSM in this backup: the same users, keys and CA
        #[arg(long, value_name = "FILE", conflicts_with = "csr")]
        from_backup: Option<PathBuf>,
        /// The file with the backup's key [default: the backup's name and .key]
        #[arg(long, requires = "from_backup")]
        key_file: Option<PathBuf>,
        /// The node id of the clone's first HSM; each HSM of a clone family needs another [default: after the original's]
        #[arg(long, requires = "from_backup")]
        first_node: Option<u32>,
    },
    /// Write the CA certificate and the client configurations, without secrets, for another host or container
    Bundle {
        /// The cluster's directory
        #[arg(long)]
        dir: PathBuf,
        /// The directory to write to
        #[arg(long)]
        out: PathBuf,
    },
    /// Install the certificate that the owner's CA made from the CSR; the cluster must be stopped
    Initialize {
        /// The cluster's folder
        #[arg(long)]
        dir: PathBuf,
        /// The certificate that the owner's CA made from the CSR (PEM)
        #[arg(long, required_unless_present = "member", requires = "trust_anchor")]
        signed_cert: Option<PathBuf>,
        /// The owner's CA, customerCA.crt: self-signed, RSA-2048 or RSA-4096 (PEM)
        #[arg(long, requires = "signed_cert")]
        trust_anchor: Option<PathBuf>,
        /// The folder of another HSM of the cluster, which has both certificates: for one HSM that was zeroized
        #[arg(long, value_name = "HSM_DIR", conflicts_with_all = ["signed_cert", "trust_anchor"])]
        member: Option<PathBuf>,
    },
}

pub(crate) fn carry_out(command: Cluster) -> Result<(), String> {
    ignore_signals()?;
    match command {
        Cluster::Init { dir, nodes, net, host, kind, port, csr, from_backup, key_file, first_node } => {
            let vouching = if csr { Vouching::SignsCsr } else { Vouching::MadeHere };
            let (names, password_hash) = (Names::Random, HashCost::default());
            let new = NewCluster { nodes, net, port, names, password_hash, vouching };
            let mut options = init::Options::default();
            (options.cluster_type, options.host) = (kind.chosen().map_err(text)?, host);
            if let Some(file) = from_backup {
                let mut backup = read_backup(&file, key_file)?;
                clone_cluster_with(&dir, &new, &mut backup, first_node, &options).map_err(text)?;
                next::warn_of_shared_addresses(&dir, &backup.settings.members);
                return next::run_and_log_in("Made", &dir, Users::OfBackup);
            }
            match init::cluster_with(&dir, &new, &options).map_err(text)? {
                Some(csr) => next::sign(&dir, &csr),
                None => next::run_and_log_in("Made", &dir, Users::New),
            }
        }
        Cluster::Bundle { dir, out } => {
            write_bundle(&dir, &out).map_err(text)?;
            print(&format!("Wrote {}\nMount or copy it to /opt/cloudhsm/etc on the client.\n", out.display()))
        }
        Cluster::Initialize { dir, signed_cert, trust_anchor, member } => {
            let signed = match (signed_cert, trust_anchor, member) {
                (Some(certificate), Some(trust_anchor), _) => Signed {
                    certificate: Given::file(certificate),
                    trust_anchor: Given::file(trust_anchor),
                    from: Source::Owner,
                },
                (_, _, member) => Signed::by_member(&member.unwrap_or_default()),
            };
            initialize(&dir, &signed).map_err(text)?;
            next::run_and_log_in("Initialized", &dir, Users::New)
        }
    }
}

fn host(word: &str) -> Result<String, &'static str> {
    let is_name =
        !word.is_empty() && word.bytes().all(|byte| byte.is_ascii_alphanumeric() || b".-_".contains(&byte));
    let is_usable = word.parse::<IpAddr>().map_or(is_name, |address| !address.is_unspecified());
    is_usable
        .then(|| word.to_owned())
        .ok_or("expected the host name or IP address that clients connect to, without a port")
}
