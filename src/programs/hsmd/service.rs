//! `hsmd service`: runs the emulated CloudHSM API.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Subcommand};
use service::account::{self, Ports};
use service::check::check;
use service::control::back_up;
use service::model::names::{AvailabilityZone, ClusterId, Region, SubnetId};
use service::run::{LocalUsers, Options};

use super::error::HsmdError;
use super::{print, runtime};

#[derive(Args)]
#[command(args_conflicts_with_subcommands = true, subcommand_negates_reqs = true)]
pub(super) struct ServiceArguments {
    #[command(subcommand)]
    command: Option<Command>,
    /// Account directory, created if it does not exist
    #[arg(long, required_unless_present = "check")]
    dir: Option<PathBuf>,
    /// Address and port of the API
    #[arg(long, value_name = "ADDR", default_value = "127.0.0.1:4225")]
    listen: SocketAddr,
    /// Accept only requests signed with a key in this file (format of ~/.aws/credentials); required unless
    /// --listen is a loopback address
    #[arg(long, value_name = "FILE")]
    credentials: Option<PathBuf>,
    /// Without --credentials, accept every user of this machine, not only this user and root
    #[arg(long)]
    allow_other_users: bool,
    /// Region for unsigned requests
    #[arg(long, default_value = "us-east-1", value_parser = Region::parse)]
    region: Region,
    /// Duration of each in-progress state
    #[arg(long, value_name = "SECONDS", default_value_t = 0, hide_short_help = true)]
    pace: u64,
    /// Port of the HSMs, each of which has its own address
    #[arg(long, default_value_t = 2225, hide_short_help = true)]
    port: u16,
    /// Also expose the HSMs on these ports of all interfaces, such as in a container. The HSM at 127.10.1.4 gets the
    /// first port
    #[arg(long, value_name = "FIRST-LAST", value_parser = Ports::parse, hide_short_help = true)]
    hsm_ports: Option<Ports>,
    /// Assign a subnet to an Availability Zone, such as subnet-0e358c43=us-east-1b; can be repeated
    #[arg(long = "subnet", value_name = "SUBNET=ZONE", value_parser = subnet_in_zone, hide_short_help = true)]
    subnets: Vec<(SubnetId, AvailabilityZone)>,
    /// Check the health of the service at --listen, and exit
    #[arg(long, conflicts_with_all = ["dir", "credentials"])]
    check: bool,
}

#[derive(Subcommand)]
enum Command {
    /// Back up a cluster of the running service, and print the backup ID
    Backup {
        /// Account directory
        #[arg(long)]
        dir: PathBuf,
        /// Cluster ID
        #[arg(value_parser = ClusterId::parse)]
        cluster: ClusterId,
    },
}

fn subnet_in_zone(text: &str) -> Result<(SubnetId, AvailabilityZone), String> {
    let (subnet, zone) = text.split_once('=').ok_or("expected a subnet, `=` and its zone")?;
    Ok((SubnetId::parse(subnet)?, AvailabilityZone::parse(zone)?))
}

pub(super) fn run(service: ServiceArguments) -> Result<(), HsmdError> {
    let ServiceArguments { listen, credentials, port, .. } = service;
    if let Some(Command::Backup { dir, cluster }) = service.command {
        return print(&format!("{}\n", back_up(&dir, cluster)?));
    }
    if service.check {
        check(listen)?;
        return print("ok\n");
    }

    let pace = Duration::from_secs(service.pace);
    let ports = service.hsm_ports;
    let subnets = service.subnets.into_iter().collect();
    let account = account::Options { pace, port, ports, subnets, ..account::Options::default() };
    let local_users = if service.allow_other_users { LocalUsers::All } else { LocalUsers::ServiceUser };
    let options = Options { listen, credentials, local_users, default_region: service.region, account };
    Ok(runtime()?.block_on(service::run::run(&service.dir.unwrap_or_default(), options))?)
}
