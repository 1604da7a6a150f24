//! `hsmd restore`: brings a cluster back from its backup, at the same addresses.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use clap::builder::{PathBufValueParser, TypedValueParser};
use files::shell_argument;
use hsmd::provisioning::backup::Backup;
use hsmd::provisioning::placement::free_clone_options;
use hsmd::provisioning::restore::{RestoreError, RestoreOptions, restore};
use hsmd::storage::directory::{CONFIG, present_hsm_directories};

use super::error::HsmdError;
use super::path_argument::check_new_path;
use super::rescue::may_need_rescue;
use super::taken_address::retry_when_free;
use super::{backup, ignore_signals, next, warn_of};
use crate::tools::advice::stop_command;
use hsmd::provisioning::RESCUE_FIRST;

#[derive(clap::Args)]
#[command(
    after_help = "For another number of HSMs or other addresses, use `hsmd cluster init DIR --from-backup FILE`."
)]
pub(super) struct RestoreArguments {
    /// Directory to create
    #[arg(value_parser = PathBufValueParser::new().try_map(check_new_path))]
    dir: PathBuf,
    /// Backup file
    file: PathBuf,
    /// Encryption key file [default: the backup's path plus .key]
    #[arg(long)]
    key_file: Option<PathBuf>,
    /// First node ID; IDs must be unique in a clone family [default: after those of the backup and of clones beside DIR]
    #[arg(long)]
    first_node: Option<u32>,
}

pub(super) fn run(arguments: &RestoreArguments) -> Result<(), HsmdError> {
    // Check the backup and the options first, so that nobody is told to stop a cluster for a restoration that would fail.
    let backup = backup::read_to_restore(&arguments.file, arguments.key_file.as_deref())?;
    let mut options = RestoreOptions::default();
    options.first_node = arguments.first_node;
    options.check(&backup)?;

    let dir = &arguments.dir;
    if dir.join(CONFIG).exists() && !present_hsm_directories(dir).is_empty() {
        return Err(arguments.cluster_in_the_way(&dir.canonicalize()?, &backup));
    }

    ignore_signals()?;
    let restored = match retry_when_free(|| restore(dir, &backup, &options), address_of) {
        Err(RestoreError::AddressInUse(address)) => return Err(arguments.address_in_use(address, &backup)),
        result => result?,
    };
    warn_of(restored.collision_warning.as_ref());
    next::print_restoration_steps(dir, &restored)
}

fn address_of(error: &RestoreError) -> Option<SocketAddr> {
    if let RestoreError::AddressInUse(address) = error { Some(*address) } else { None }
}

/// Returns the addresses at which the HSMs of a backup have listened, as far as the backup tells.
fn addresses_of(backup: &Backup) -> impl Iterator<Item = SocketAddr> {
    let settings = &backup.settings;
    // A member that is listed by a host name is taken to listen like the HSM that has written the backup.
    settings
        .members
        .iter()
        .map(|member| SocketAddr::new(member.hostname.parse().unwrap_or(settings.listen.ip()), member.port))
        .chain([settings.listen])
}

impl RestoreArguments {
    /// Returns the error that says how to create the cluster at other addresses.
    fn address_in_use(&self, address: SocketAddr, backup: &Backup) -> HsmdError {
        let Some(options) = free_clone_options(&self.dir, backup, self.first_node) else {
            return RestoreError::AddressInUse(address).into();
        };
        let [dir, file] = [&self.dir, &self.file].map(shell_argument);
        let mut clone_command = format!("hsmd cluster init {dir} --from-backup {file} {options}");
        if let Some(key_file) = &self.key_file {
            clone_command.push_str(&format!(" --key-file {}", shell_argument(key_file)));
        }
        HsmdError::BackupAddressInUse { address, clone_command }
    }

    /// Returns the error that says how to replace a cluster. `cluster` is a resolved path, so that the advised `mv`
    /// moves the directory, and not a link to it.
    fn cluster_in_the_way(&self, cluster: &Path, backup: &Backup) -> HsmdError {
        let mut names = (1..u32::MAX).map(|number| cluster.with_added_extension(format!("old{number}")));
        let unused = names.find(|name| name.symlink_metadata().is_err()).unwrap_or_default();
        // A backup or a key in the cluster's directory moves with that directory.
        let after_move = |file: &Path| match file.canonicalize().unwrap_or_default().strip_prefix(cluster) {
            Ok(inside) => shell_argument(unused.join(inside)),
            Err(_) => shell_argument(file),
        };

        // The restoration should know of a link, because it looks for related clusters beside that link too.
        let is_link = self.dir.components().as_path().is_symlink();
        let dir = shell_argument(if is_link { &self.dir } else { cluster });
        let cluster = shell_argument(cluster);
        let mut commands = format!(
            "  mv {cluster} {}\n  hsmd restore {dir} {}",
            shell_argument(&unused),
            after_move(&self.file)
        );
        if let Some(key_file) = &self.key_file {
            commands.push_str(&format!(" --key-file {}", after_move(key_file)));
        }
        if let Some(first_node) = self.first_node {
            commands.push_str(&format!(" --first-node {first_node}"));
        }

        // The settings in the directory may have been replaced, too, so the backup's addresses count as well.
        let is_in_doubt = may_need_rescue(&self.dir, &Vec::from_iter(addresses_of(backup)));
        let rescue = if is_in_doubt { format!("{RESCUE_FIRST}.\n") } else { String::new() };
        HsmdError::ClusterInTheWay {
            dir: self.dir.clone(),
            rescue,
            stop_command: stop_command(&self.dir),
            commands,
        }
    }
}
