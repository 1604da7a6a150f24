//! `--rehearse`: runs a throw-away copy of every HSM of some lasting clusters, and reports what has changed on the
//! copies.
//!
//! [`files::rehearsal`] sends the program's connections to the copies, so each command runs the code of the real run.
//! The few other places that know of a rehearsal ask that module, for example to mark the prompt.

mod home;
mod report;

use std::collections::{BTreeMap, BTreeSet};
use std::net::{Ipv4Addr, SocketAddr, ToSocketAddrs, UdpSocket};
use std::path::{Path, PathBuf};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::Duration;
use std::{io, thread};

use tokio::runtime::Runtime;

use client::cluster::Dial;
use files::rehearsal::{self, Route};
use files::{Protection, os_error_text};
use home::Home;
use hsm::{Hsm, settle};
use hsmd::faults::{self, FaultSpec, InjectError, Injector};
use hsmd::provisioning::backup::{Backup, BackupError, key_file};
use hsmd::provisioning::copy::{OriginalState, copy_hsm, unpack};
use hsmd::provisioning::init::InitError;
use hsmd::serving::run::{RunError, RunningHsm};
use hsmd::storage::directory::{DirectoryError, hsm_directories, present_hsm_directories, read_settings};
use protocol::message::{CLIENT_PORT, PORT};

use crate::ui::{self, REHEARSAL, plural::counted};
pub(crate) use report::Report;

/// The running copies. Dropping this value removes them.
pub(crate) struct Rehearsal {
    copies: Vec<Copy>,
    runtime: Runtime,
    home: Home,
}

struct Copy {
    route: Route,
    running: RunningHsm,
    /// The original's state when it was copied.
    before: Hsm,
    original: OriginalState,
    /// Whether the original's settings let it exchange keys with the other members.
    has_replication: bool,
    /// The position of the original's cluster among the rehearsed clusters.
    cluster: usize,
}

/// An error from starting or ending a rehearsal.
#[derive(Debug, thiserror::Error)]
pub(crate) enum RehearsalError {
    #[error(
        "--rehearse needs the directory of a lasting cluster, or a backup; in place of --dev-dir DIR, pass DIR as \
         the configuration"
    )]
    NoCluster,
    #[error("--rehearse: {} is not in the directory of a cluster\n{ON_A_BACKUP}", .0.display())]
    NoDirectory(PathBuf),
    #[error("--rehearse: {0}\nAll members must be on this host. {ON_A_BACKUP}")]
    MissingMember(DirectoryError),
    #[error("--rehearse: {} is for {address}, an address of another host\n{ON_A_BACKUP}", .hsm.display())]
    RemoteMember { hsm: PathBuf, address: SocketAddr },
    #[error(
        "--rehearse: the server at {0}:{1} is in none of the named clusters; name its cluster's directory in place of \
         this file\n{ON_A_BACKUP}"
    )]
    OtherServer(String, u16),
    #[error("--rehearse: {} and {} have the same address", .0.display(), .1.display())]
    SameAddress(PathBuf, PathBuf),
    #[error("--rehearse: {0}")]
    Unreadable(#[from] BackupError),
    #[error("--rehearse: {0}")]
    Unpack(#[from] InitError),
    #[error("--rehearse: the copy of {} does not start: {error}", .hsm.display())]
    Start { hsm: PathBuf, error: RunError },
    #[error("--fault {0}: {1}")]
    Fault(String, InjectError),
    #[error("--rehearse: {}", os_error_text(.0))]
    System(#[from] io::Error),
}

const ON_A_BACKUP: &str = "To rehearse on a backup, run `hsmd backup DIR FILE` on an HSM's host, copy FILE and \
    FILE.key here, and name FILE in place of the configuration.";

/// How long the copying may take before a line says what the program is doing.
const QUIET_TIME: Duration = Duration::from_secs(1);

impl Rehearsal {
    /// Starts the copies. Each of `named` is a cluster's directory, a configuration file in one, or a backup. The path
    /// of a backup is replaced by that of a directory with the configuration files of its cluster.
    pub(crate) fn start(named: &mut [PathBuf]) -> Result<Self, RehearsalError> {
        hsmd::process::allow_all_files();
        let home = Home::create()?;
        let runtime = Runtime::new()?;
        let copies = with_progress("Copying the HSMs for the rehearsal…", || {
            let originals = find_originals(named, home.path())?;
            copy_all(&originals, home.path(), &runtime)
        })?;
        let rehearsal = Self { copies, runtime, home };
        let routes = Vec::from_iter(rehearsal.copies.iter().map(|copy| copy.route.clone()));
        check_distinct(&routes)?;
        for copy in rehearsal.copies.iter().filter(|copy| rehearsal.starts_down(copy)) {
            rehearsal.inject(&FaultSpec::stopped(), [copy])?;
        }
        rehearsal::enter(routes, rehearsal.home.scratch_directory())?;
        Ok(rehearsal)
    }

    /// Fails unless each of these servers has a copy. Then gives the copies the servers' numbers, announces the
    /// rehearsal, and injects the faults. The other copies get the numbers that follow.
    pub(crate) fn begin_with(&mut self, dials: &[Dial], faults: &[FaultSpec]) -> Result<(), RehearsalError> {
        if let Some(dial) =
            dials.iter().find(|dial| !self.copies.iter().any(|copy| leads_to(dial, &copy.route)))
        {
            return Err(RehearsalError::OtherServer(dial.hostname.clone(), dial.port));
        }
        let number =
            |copy: &Copy| dials.iter().position(|dial| leads_to(dial, &copy.route)).unwrap_or(usize::MAX);
        self.copies.sort_by_cached_key(number);
        ui::report(&format!(
            "{REHEARSAL} on throw-away copies of {}. The real HSMs do not change.",
            counted(self.copies.len(), "HSM")
        ));
        for (number, copy) in self.copies.iter().enumerate() {
            if self.starts_down(copy) {
                ui::report(&format!(
                    "Server {number} is stopped, so its copy starts as down. To bring it back, begin the file with \
                     #! server {number} is back. The tools also take --fault 'server {number} is back'."
                ));
            }
        }
        for fault in faults {
            self.inject(fault, &self.copies)?;
            ui::report(&format!("FAULT ON PURPOSE: {fault}"));
        }
        Ok(())
    }

    /// Returns whether a copy's original is stopped while another member runs. Nobody runs a script on a cluster that
    /// is stopped as a whole, so such a cluster is rehearsed as running.
    fn starts_down(&self, copy: &Copy) -> bool {
        let is_stopped = |copy: &Copy| matches!(copy.original, OriginalState::Stopped);
        is_stopped(copy)
            && self.copies.iter().any(|other| other.cluster == copy.cluster && !is_stopped(other))
    }

    fn inject<'a>(
        &self,
        fault: &FaultSpec,
        copies: impl IntoIterator<Item = &'a Copy>,
    ) -> Result<(), RehearsalError> {
        let injectors =
            Vec::from_iter(copies.into_iter().map(|copy| Injector::of(&copy.running, self.runtime.handle())));
        faults::inject(&injectors, fault, None)
            .map(drop)
            .map_err(|error| RehearsalError::Fault(fault.to_string(), error))
    }

    /// Returns what has changed on the copies so far, and which files the real run would have written.
    pub(crate) fn report(&self) -> Report {
        let now = |copy: &Copy| self.runtime.block_on(copy.running.engine()?.snapshot());
        // The copies do not replicate, but the originals will, whether or not the script runs.
        let before = self.settled(|copy| copy.before.clone());
        let after = self.settled(|copy| now(copy).unwrap_or_else(|| copy.before.clone()));
        Report::new(&before, &after, rehearsal::redirected_files())
    }

    /// Returns the `state` of each copy as it will be when replication has nothing left to do.
    fn settled(&self, state: impl Fn(&Copy) -> Hsm) -> Vec<Hsm> {
        let mut by_number = BTreeMap::new();
        for cluster in BTreeSet::from_iter(self.copies.iter().map(|copy| copy.cluster)) {
            let members =
                Vec::from_iter(self.copies.iter().enumerate().filter(|(_, copy)| copy.cluster == cluster));
            let mut states = Vec::from_iter(members.iter().map(|(_, copy)| state(copy)));
            let pair = |one, other| members.get(one).zip(members.get(other));
            settle(&mut states, |one, other| {
                pair(one, other).is_some_and(|((_, one), (_, other))| one.pulls_from(other))
            });
            by_number.extend(members.iter().map(|(number, _)| *number).zip(states));
        }
        by_number.into_values().collect()
    }
}

impl Copy {
    /// Returns whether the original takes keys from another member's original, or will once both run.
    fn pulls_from(&self, other: &Self) -> bool {
        let is_paused = matches!(&self.original, OriginalState::Running(activity) if !activity.replicates);
        self.has_replication && other.has_replication && !is_paused
    }
}

impl Drop for Rehearsal {
    fn drop(&mut self) {
        // Nothing of the copies is worth saving, so they need not finish their work.
        self.copies.iter().for_each(|copy| copy.running.abort());
    }
}

/// Returns an injector of faults for each server, or `None` outside a rehearsal.
pub(super) fn injectors(dials: &[Dial]) -> Option<Vec<Injector>> {
    let routes = rehearsal::routes()?;
    let copies = dials.iter().map_while(|dial| routes.iter().find(|route| leads_to(dial, route)));
    Some(copies.map(|route| Injector::at(&route.copy)).collect())
}

/// Returns the policy for files, or `None` outside a rehearsal.
pub(super) fn protection() -> Option<Protection> {
    rehearsal::scratch_directory().map(Protection::rehearsal)
}

fn leads_to(dial: &Dial, route: &Route) -> bool {
    let address = (dial.hostname.as_str(), dial.port);
    route.is_for(address, &[])
        || route.is_for(address, &address.to_socket_addrs().map(Vec::from_iter).unwrap_or_default())
}

/// Returns the directories of the HSMs of each named cluster. A cluster that is named twice counts once.
fn find_originals(named: &mut [PathBuf], home: &Path) -> Result<Vec<Vec<PathBuf>>, RehearsalError> {
    let mut clusters = Vec::new();
    for (index, path) in named.iter_mut().enumerate() {
        if files::is_backup(path) {
            let unpacked = home.join(format!("backup{index}"));
            unpack(&Backup::read(path, &key_file(path))?, &unpacked)?;
            *path = unpacked;
        }
        let resolved =
            path.canonicalize().map_err(|error| BackupError::from(files::unreadable(path)(error)))?;
        let directory = if resolved.is_dir() { &resolved } else { files::parent_directory(&resolved) };
        if present_hsm_directories(directory).is_empty() {
            return Err(RehearsalError::NoDirectory(path.clone()));
        }
        let hsms = hsm_directories(directory).map_err(RehearsalError::MissingMember)?;
        let hsms = hsms.iter().map(|hsm| hsm.canonicalize()).collect::<Result<Vec<_>, _>>()?;
        if !clusters.contains(&hsms) {
            clusters.push(hsms);
        }
    }
    Ok(clusters)
}

/// Copies and starts all HSMs at the same time.
fn copy_all(clusters: &[Vec<PathBuf>], home: &Path, runtime: &Runtime) -> Result<Vec<Copy>, RehearsalError> {
    thread::scope(|scope| {
        let mut copiers = Vec::new();
        for (index, hsms) in clusters.iter().enumerate() {
            let cluster = home.join(format!("copy{index}"));
            std::fs::create_dir(&cluster)?;
            for (number, original) in hsms.iter().enumerate() {
                let directory = cluster.join(format!("hsm{number}"));
                copiers.push(scope.spawn(move || start_copy(original, directory, index, runtime)));
            }
        }
        let joined = copiers.into_iter().map(thread::ScopedJoinHandle::join);
        joined.map(|result| result.unwrap_or_else(|panic| std::panic::resume_unwind(panic))).collect()
    })
}

fn start_copy(
    original: &Path,
    copy: PathBuf,
    cluster: usize,
    runtime: &Runtime,
) -> Result<Copy, RehearsalError> {
    let settings = read_settings(original).map_err(BackupError::from)?;
    let listen = settings.listen;
    // The directory of a member on another host is only what that member once had. A backup says when that was.
    let is_unpacked = copy.parent().and_then(Path::parent).is_some_and(|home| original.starts_with(home));
    if !is_unpacked && !listen.ip().is_loopback() && UdpSocket::bind((listen.ip(), 0)).is_err() {
        return Err(RehearsalError::RemoteMember { hsm: original.to_owned(), address: listen });
    }

    let before = copy_hsm(original, &copy)?;
    let state = OriginalState::of(original)?;
    let logins = match &state {
        OriginalState::Running(activity) => activity.logins.as_slice(),
        OriginalState::Stopped => &[],
    };
    let any_port = SocketAddr::from((Ipv4Addr::LOCALHOST, 0));
    let running = runtime.block_on(RunningHsm::start_copy(&copy, any_port, logins));
    let running = running.map_err(|error| RehearsalError::Start { hsm: original.to_owned(), error })?;

    let own = settings.members.iter().filter(|member| member.node_id == before.identity().node_id);
    let mut addresses = Vec::from_iter(own.map(|member| (member.hostname.clone(), member.port)));
    // Several members may listen on all interfaces of their own hosts, so that address tells only a single HSM apart.
    if !listen.ip().is_unspecified() {
        addresses.push((listen.ip().to_string(), listen.port()));
    } else if !is_unpacked {
        addresses.push((Ipv4Addr::LOCALHOST.to_string(), listen.port()));
    }
    if settings.members.iter().all(|member| member.port != CLIENT_PORT) {
        let on_default_port = addresses.iter().filter(|(_, port)| *port == PORT);
        addresses.extend(Vec::from_iter(on_default_port.map(|(host, _)| (host.clone(), CLIENT_PORT))));
    }
    let route = Route { original: original.to_owned(), addresses, copy, socket: running.address };
    let has_replication = settings.follow_keys_seconds.is_some();
    Ok(Copy { route, running, before, original: state, has_replication, cluster })
}

fn check_distinct(routes: &[Route]) -> Result<(), RehearsalError> {
    for (index, route) in routes.iter().enumerate() {
        let shares_address = |other: &&Route| other.addresses.iter().any(|it| route.addresses.contains(it));
        if let Some(other) = routes.iter().take(index).find(shares_address) {
            return Err(RehearsalError::SameAddress(other.original.clone(), route.original.clone()));
        }
    }
    Ok(())
}

/// Runs `work`, and prints `line` if that takes long.
fn with_progress<T>(line: &str, work: impl FnOnce() -> T) -> T {
    let (running, ended) = mpsc::channel::<()>();
    thread::scope(|scope| {
        scope.spawn(move || {
            if ended.recv_timeout(QUIET_TIME) == Err(RecvTimeoutError::Timeout) {
                ui::report(line);
            }
        });
        let result = work();
        drop(running);
        result
    })
}
