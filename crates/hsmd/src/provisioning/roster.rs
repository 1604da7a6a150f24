//! Adds members to a cluster directory and removes them, whether or not the other HSMs are running.
//!
//! Both operations update `members` in every HSM's settings, notify the running HSMs, and update the client
//! configurations in the directory. If either operation is interrupted, the remedy is to remove the member: that
//! completes a removal, and undoes an addition.

use std::fs::{self, File, TryLockError};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};

use super::RESCUE_FIRST;
use super::backup::Backup;
use super::clone::{MAX_FIRST_NODE, fill_member};
use super::foreign_hsms::foreign_directories;
use super::init::{InitError, MAX_NODES, Names, Options, identity, listen_address};
use super::local_hsms::LocalHsms;
use super::member::{MembersError, set_cluster_name, set_members};
use super::relatives::{free_node_id, warn_of_taken_node_id};
use super::server_lists::{Change, EditError, edit_configs};
use super::source::{self, NAME_MEMBER, SourceError};
use crate::serving::control::{self, ControlRequest};
use crate::serving::socket::is_served;
use crate::storage::directory::{
    DirectoryError, SETTINGS, STORE, hsm_directories, numbered_directories, read_cluster_name, read_removed,
    read_settings,
};
use crate::storage::ownership::HsmOwner;
use crate::storage::private_files::{WriteError, create_directory};
use crate::storage::removed::{MemberEntry, Removed};
use crate::storage::settings::Settings;
use files::os_error_text;
use protocol::device::Member;

/// Optional parameters of a new member.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct NewMember {
    /// The host. The default is the address after the last member's, or the same host if the members share
    /// one.
    pub host: Option<String>,
    /// The port. If the host already has members, the default is the port after the highest of theirs. Otherwise it is
    /// the last member's port.
    pub port: Option<u16>,
    /// The node ID. The default is one more than the highest that the cluster has had. If a clone beside the cluster has
    /// that ID, the default follows the IDs of all such clones.
    pub node_id: Option<u32>,
    /// The directory of the member to copy. The default is a member that lacks nothing.
    pub source: Option<PathBuf>,
}

/// The result of adding or removing a member.
#[derive(Debug)]
#[non_exhaustive]
pub struct MembershipChange {
    /// The HSM that was added or removed.
    pub member: Member,
    /// The member's directory after the change, or `None` if it was already lost.
    pub directory: Option<PathBuf>,
    /// The number of members after the change.
    pub members: usize,
    /// The directories of members that are not on this machine, and so were not updated.
    pub elsewhere: Vec<PathBuf>,
}

/// An error from adding or removing a member.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
#[expect(missing_docs, reason = "the error messages describe the variants")]
pub enum RosterError {
    #[error(transparent)]
    Directory(#[from] DirectoryError),
    #[error(transparent)]
    Source(#[from] SourceError),
    #[error(transparent)]
    Init(#[from] InitError),
    #[error(transparent)]
    Write(#[from] WriteError),
    #[error(transparent)]
    Settings(#[from] MembersError),
    #[error(transparent)]
    Config(#[from] EditError),
    #[error("{}: this is the directory of one HSM; name a directory of `hsmd cluster init`", .0.display())]
    SingleHsm(PathBuf),
    #[error("{}: the cluster is not initialized; see `hsmd cluster initialize`", .0.display())]
    NotInitialized(PathBuf),
    #[error("{0} is not a member; the members are {1}")]
    NoSuchMember(String, String),
    #[error("{0} is the last member; to remove the cluster, delete its directory")]
    LastMember(String),
    #[error(
        "{}: this HSM is running. {RESCUE_FIRST}. Then stop it before you remove it",
        .0.display()
    )]
    Running(PathBuf),
    #[error("{}:{} is the address of another member", .0.hostname, .0.port)]
    AddressTaken(Member),
    #[error("no address follows {}:{}; choose one with --host and --port", .0.hostname, .0.port)]
    NoAddress(Member),
    #[error("the node ID must be {0} to {MAX_FIRST_NODE}: higher than any that this cluster has had")]
    NodeId(u32),
    #[error("the files are changed, but the running HSM of {} keeps its old list of members until it restarts: {}", .0.display(), .1)]
    NotTold(PathBuf, String),
    #[error(
        "cannot tell which member {1} is: it cannot be read here, and a member seems to have been removed on another \
         host; nothing was changed; copy that host's removed.json into {cluster}, and try again",
        cluster = .0.display()
    )]
    UnidentifiedMember(PathBuf, String),
}

/// Creates a member with the users and keys of an existing one, without starting it.
///
/// # Errors
///
/// Fails if the cluster is incomplete or full, no member has everything, or a file cannot be
/// written.
pub fn add(cluster: &Path, new: &NewMember) -> Result<MembershipChange, RosterError> {
    let roster = Roster::open(cluster)?;
    let mut others = hsm_directories(cluster)?;
    // The count includes the new member, and the members whose directories have a foreign HSM.
    let members = others.len().saturating_add(1);
    others.retain(|directory| !roster.foreign.contains(directory));
    let first = others.first().ok_or_else(|| DirectoryError::Foreign(cluster.to_owned()))?;
    let read_source = || match &new.source {
        Some(source) => Ok(source::named_member(source, first)?),
        None => source::whole(&others, NAME_MEMBER)?
            .map(|(backup, _)| backup)
            .ok_or_else(|| RosterError::NotInitialized(cluster.to_owned())),
    };
    let template = read_source()?;
    let (entry, listen) = roster.next_entry(new, &template)?;
    let directory = cluster.join(&entry.directory);
    // Users are not replicated, so the new member must not miss a change of users. Once the HSMs list the new member,
    // clients refuse or report a change that misses it. Therefore update the lists first, and only then read the source
    // again for the copy.
    let listed = roster.write_lists(&entry.member, Change::Add);
    let reloaded = roster.reload();
    if let Err(error) =
        listed.and_then(|()| create(&directory, &entry.member, listen, &read_source()?, first))
    {
        // Roll back, and report the original error.
        drop(roster.write_lists(&entry.member, Change::Remove).and(roster.reload()));
        return Err(error);
    }
    edit_configs(cluster, &entry.member, Change::Add)?;
    reloaded?;
    warn_of_taken_node_id(cluster, &entry, &template);
    Ok(MembershipChange { member: entry.member, directory: Some(directory), members, elsewhere: Vec::new() })
}

/// Removes the member whose directory has this name, even if the directory is damaged or lost. The directory
/// is renamed, not deleted.
///
/// # Errors
///
/// Fails if the HSM is not a member, cannot be identified, is the last one or is running, or if a file cannot be
/// written.
pub fn remove(cluster: &Path, name: &str) -> Result<MembershipChange, RosterError> {
    let directory = cluster.join(name);
    let mut roster = Roster::open(cluster)?;
    roster.pair_by_node_id(name)?;
    // If the member is already recorded as removed, this call repeats an earlier removal, which may have been
    // interrupted.
    let member = match roster.removed.find(name) {
        Some(entry) => entry.member.clone(),
        None => roster.record_removal(name)?,
    };

    roster.write_lists(&member, Change::Remove)?;
    // If the removal is being repeated, a newer member may have the address by now. Its entry must stay in the client
    // configurations.
    let has_same_address =
        |entry: &MemberEntry| entry.member.hostname == member.hostname && entry.member.port == member.port;
    if !roster.entries.iter().any(has_same_address) {
        edit_configs(cluster, &member, Change::Remove)?;
    }

    let renamed = cluster.join(format!("{name}.removed"));
    if directory.is_dir() {
        if !roster.foreign.contains(&directory) {
            detach(&directory, &member)?;
        }
        // Loses nothing: a directory can replace only an empty directory.
        fs::rename(&directory, &renamed).map_err(|error| WriteError::Unwritable(renamed.clone(), error))?;
    }

    roster.reload()?;
    let elsewhere = roster.directories().filter(|other| !other.is_dir()).collect();
    Ok(MembershipChange {
        member,
        directory: renamed.is_dir().then_some(renamed),
        members: roster.entries.len(),
        elsewhere,
    })
}

/// Makes a removed HSM a separate cluster, because it may be started again, with users and keys that its former cluster
/// has deleted by then.
fn detach(directory: &Path, member: &Member) -> Result<(), RosterError> {
    // A new random HSM ID serves as the name of the separate cluster.
    set_cluster_name(directory, identity(Names::Random, member.node_id)?.hsm_id.as_bytes())?;
    // Ignore a failure: if the settings are damaged, the HSM cannot start anyway.
    drop(set_members(directory, std::slice::from_ref(member)));
    Ok(())
}

/// The members of a cluster directory, locked against changes by other processes.
struct Roster {
    cluster: PathBuf,
    entries: Vec<MemberEntry>,
    removed: Removed,
    /// The members' directories that have an HSM of another cluster. Their files are neither used nor changed.
    foreign: Vec<PathBuf>,
    _lock: File,
}

impl Roster {
    /// Locks and reads the list of members. Settings that cannot be read are skipped, because the member to remove may
    /// have lost its settings. One HSM's settings suffice.
    fn open(cluster: &Path) -> Result<Self, RosterError> {
        if cluster.join(SETTINGS).exists() {
            return Err(RosterError::SingleHsm(cluster.to_owned()));
        }
        let directories = numbered_directories(cluster)?;
        let lock = File::open(cluster).and_then(|file| file.lock().map(|()| file));
        let lock = lock.map_err(|error| WriteError::Unwritable(cluster.to_owned(), error))?;
        let removed = read_removed(cluster)?;
        let foreign = foreign_directories(cluster, &directories, &removed);

        let own = directories.iter().filter(|directory| !foreign.contains(directory));
        let lists = own.filter_map(|directory| read_settings(directory).ok());
        // After an interrupted addition, only some lists have the new member, so take the longest list.
        let members = lists.map(|settings| removed.remaining(settings.members)).max_by_key(Vec::len);
        let members = members.ok_or_else(|| DirectoryError::Foreign(cluster.to_owned()))?;
        let entry = |(directory, member)| MemberEntry { directory, member };
        let entries = removed.directories().zip(members).map(entry).collect();
        Ok(Self { cluster: cluster.to_owned(), entries, removed, foreign, _lock: lock })
    }

    /// Corrects the entries, which `open` has paired by position, if the node IDs of the local HSMs contradict them.
    /// Fails if it is then unknown which member has the directory with the name `target`.
    fn pair_by_node_id(&mut self, target: &str) -> Result<(), RosterError> {
        let local = LocalHsms::read(&self.cluster, &self.removed, &self.foreign)?;
        if !local.contradict(&self.entries) {
            return Ok(());
        }
        if !local.is_identified(target) && self.removed.find(target).is_none() {
            return Err(RosterError::UnidentifiedMember(self.cluster.clone(), target.to_owned()));
        }

        local.pair(&mut self.entries, &self.removed);
        tracing::warn!(
            "{}: removed.json seems to lack a removal on another host, so the HSMs that are not here may have other \
             names than those shown",
            self.cluster.display()
        );
        Ok(())
    }

    fn directories(&self) -> impl Iterator<Item = PathBuf> {
        self.entries.iter().map(|entry| self.cluster.join(&entry.directory))
    }

    /// Returns the entry and listen address of a new member. `template` is a backup of an existing member.
    fn next_entry(
        &self,
        new: &NewMember,
        template: &Backup,
    ) -> Result<(MemberEntry, SocketAddr), RosterError> {
        let count = u32::try_from(self.entries.len()).unwrap_or(u32::MAX);
        // Skip the names of the current members' directories, and take the first unused name.
        let directory = self.removed.directories().nth(self.entries.len()).filter(|_| count < MAX_NODES);
        let directory = directory.ok_or(InitError::Nodes(count.saturating_add(1)))?;
        let current_and_removed = self.entries.iter().chain(&self.removed.0);
        let lowest_id =
            current_and_removed.map(|entry| entry.member.node_id.saturating_add(1)).max().unwrap_or_default();
        let node_id = new.node_id.unwrap_or_else(|| free_node_id(&self.cluster, lowest_id, template));
        if !(lowest_id..=MAX_FIRST_NODE).contains(&node_id) {
            return Err(RosterError::NodeId(lowest_id));
        }
        let members: Vec<_> = self.entries.iter().map(|entry| entry.member.clone()).collect();
        let (member, listen) = assign_address(node_id, new, &members, template.settings.listen.ip())?;
        Ok((MemberEntry { directory, member }, listen))
    }

    /// Records that a member is removed. This is the commit point: all later steps can be repeated.
    fn record_removal(&mut self, name: &str) -> Result<Member, RosterError> {
        let Some(position) = self.entries.iter().position(|entry| entry.directory == name) else {
            let names: Vec<_> = self.entries.iter().map(|entry| entry.directory.as_str()).collect();
            return Err(RosterError::NoSuchMember(name.to_owned(), names.join(", ")));
        };
        let directory = self.cluster.join(name);
        if self.directories().all(|other| other == directory || self.foreign.contains(&other)) {
            return Err(RosterError::LastMember(name.to_owned()));
        }
        // On some file systems, a running HSM has no control socket, but it always locks its store.
        let store = directory.join(STORE);
        let is_locked = store.is_file()
            && File::open(store)
                .is_ok_and(|store| matches!(store.try_lock_shared(), Err(TryLockError::WouldBlock)));
        if is_locked || is_served(&directory).unwrap_or_default() {
            return Err(RosterError::Running(directory));
        }
        let entry = self.entries.remove(position);
        self.removed.0.push(entry.clone());
        let sibling = self.directories().find(|other| other.is_dir()).unwrap_or(directory);
        self.removed.write(&self.cluster, HsmOwner::of(&sibling))?;
        Ok(entry.member)
    }

    /// Updates the list in the settings of every member whose directory is present.
    fn write_lists(&self, member: &Member, change: Change) -> Result<(), RosterError> {
        for directory in
            self.directories().filter(|directory| directory.is_dir() && !self.foreign.contains(directory))
        {
            let mut members = read_settings(&directory)?.members;
            members.retain(|other| other.node_id != member.node_id);
            members.extend((change == Change::Add).then(|| member.clone()));
            set_members(&directory, &members)?;
        }
        Ok(())
    }

    /// Makes every running member reload its list, even if one of them fails.
    fn reload(&self) -> Result<(), RosterError> {
        let reload = |directory: PathBuf| {
            let response = control::request::<Result<(), String>>(&directory, &ControlRequest::ReloadMembers);
            match response {
                // `None` means that the HSM is not running.
                Ok(None | Some(Ok(()))) => Ok(()),
                Ok(Some(Err(reason))) => Err(RosterError::NotTold(directory, reason)),
                Err(error) => Err(RosterError::NotTold(directory, os_error_text(&error))),
            }
        };
        let results: Vec<_> = self.directories().map(reload).collect();
        results.into_iter().collect()
    }
}

/// Creates the directory of a new member, with the users and keys of `source`. `sibling` is the directory of an
/// existing member, which supplies the list of members, the cluster's name and the owner of the new files.
fn create(
    directory: &Path,
    member: &Member,
    listen: SocketAddr,
    source: &Backup,
    sibling: &Path,
) -> Result<(), RosterError> {
    let identity = identity(Names::Random, member.node_id)?;
    let settings = Settings { listen, members: read_settings(sibling)?.members, ..source.settings.clone() };
    let name = read_cluster_name(sibling)?;
    create_directory(directory, |staging, _| {
        fill_member(staging, directory, &identity, &settings, source)?;
        set_cluster_name(staging, &name)?;
        HsmOwner::of(sibling).give(staging);
        Ok(())
    })
}

/// Returns a new member, with the address that clients connect to, and the address that it listens on. `bound` is the
/// address that an existing member listens on.
///
/// By default, the new member continues the pattern of the others. If each has its own IPv4 address, `10.0.2.1:2225` is
/// followed by `10.0.2.2:2225`. If they share a host, `localhost:2225` is followed by `localhost:2226`.
fn assign_address(
    node_id: u32,
    new: &NewMember,
    members: &[Member],
    bound: IpAddr,
) -> Result<(Member, SocketAddr), RosterError> {
    let last = members.last().ok_or(InitError::Nodes(0))?;
    let ports_on = |host: &str| -> Vec<u16> {
        members.iter().filter(|member| member.hostname == host).map(|member| member.port).collect()
    };

    let addresses = members.iter().filter_map(|member| member.hostname.parse::<Ipv4Addr>().ok());
    let has_own_addresses = !bound.is_unspecified() && ports_on(&last.hostname).len() == 1;
    let hostname = match (&new.host, addresses.max().filter(|_| has_own_addresses)) {
        (Some(host), _) => Some(host.clone()),
        (None, Some(highest)) => {
            u32::from(highest).checked_add(1).map(|next| Ipv4Addr::from(next).to_string())
        }
        (None, None) => Some(last.hostname.clone()),
    };
    let hostname = hostname.ok_or_else(|| RosterError::NoAddress(last.clone()))?;

    let taken = ports_on(&hostname);
    let next_port = taken.iter().max().map_or(Some(last.port), |highest| highest.checked_add(1));
    let port = new.port.or(next_port).ok_or_else(|| RosterError::NoAddress(last.clone()))?;
    let member = Member { node_id, hostname, port };
    if taken.contains(&port) {
        return Err(RosterError::AddressTaken(member));
    }

    let listen =
        if has_own_addresses { own_listen_address(&member) } else { shared_listen_address(&member) }?;
    Ok((member, listen))
}

/// Returns where a member listens if each HSM binds its own address. A member with a host name cannot do that.
pub(super) fn own_listen_address(member: &Member) -> Result<SocketAddr, InitError> {
    listen_address(member).or_else(|_| shared_listen_address(member))
}

/// Returns where a member listens in a cluster of `--host`: on the loopback, or on all interfaces.
pub(super) fn shared_listen_address(member: &Member) -> Result<SocketAddr, InitError> {
    Options { host: Some(member.hostname.clone()), ..Options::default() }.listen_address(member)
}

#[cfg(test)]
mod tests {
    use super::{Member, NewMember, assign_address};

    #[test]
    fn a_new_member_continues_the_addresses_or_ports_of_the_others() {
        for (others, bound, host, port, expected) in [
            ("127.0.1.1:2225 127.0.1.3:2225", "127.0.1.1", None, None, "127.0.1.4:2225 127.0.1.4:2225"),
            ("10.0.2.1:7000", "10.0.2.1", None, None, "10.0.2.2:7000 10.0.2.2:7000"),
            ("10.0.2.1:7000", "10.0.2.1", Some("10.0.9.9"), Some(80), "10.0.9.9:80 10.0.9.9:80"),
            ("10.0.2.1:7000", "10.0.2.1", Some("hsm.example"), None, "hsm.example:7000 0.0.0.0:7000"),
            ("10.0.2.1:2225", "0.0.0.0", None, None, "10.0.2.1:2226 0.0.0.0:2226"),
            ("hsm.example:2225 hsm.example:2227", "0.0.0.0", None, None, "hsm.example:2228 0.0.0.0:2228"),
            ("127.0.0.1:2225 127.0.0.1:2226", "127.0.0.1", None, None, "127.0.0.1:2227 127.0.0.1:2227"),
            ("localhost:2225", "127.0.0.1", None, None, "localhost:2226 127.0.0.1:2226"),
            ("a:1 a:2", "0.0.0.0", None, Some(1), "a:1 is the address of another member"),
            (
                "a:65535",
                "0.0.0.0",
                None,
                None,
                "no address follows a:65535; choose one with --host and --port",
            ),
        ] {
            let member = |address: &str| {
                let (hostname, port) = address.split_once(':').unwrap();
                Member { node_id: 0, hostname: hostname.to_owned(), port: port.parse().unwrap() }
            };
            let members: Vec<_> = others.split(' ').map(member).collect();
            let new = NewMember { host: host.map(str::to_owned), port, ..NewMember::default() };

            let assigned = match assign_address(9, &new, &members, bound.parse().unwrap()) {
                Ok((member, listen)) => format!("{}:{} {listen}", member.hostname, member.port),
                Err(error) => error.to_string(),
            };
            assert_eq!(assigned, expected, "{others}");
        }
    }
}
