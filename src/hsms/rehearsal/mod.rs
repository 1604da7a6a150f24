//! `--rehearse`: runs a throw-away copy of every HSM of some lasting clusters, and reports what has changed on the
//! copies.
//!
//! Nothing else in the programs treats a rehearsal specially. [`files::rehearsal`] sends their connections to the
//! copies, so they run exactly the code of the real run.

mod home;
mod report;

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
use hsm::Hsm;
use hsmd::faults::Injector;
use hsmd::provisioning::backup::{Backup, BackupError, key_file};
use hsmd::provisioning::copy::{copy_hsm, unpack};
use hsmd::provisioning::init::InitError;
use hsmd::serving::run::{RunError, RunningHsm};
use hsmd::storage::directory::{
    CONFIG, DirectoryError, hsm_directories, present_hsm_directories, read_settings,
};
use protocol::message::{CLIENT_PORT, PORT};

use crate::ui::{self, plural::counted};
pub(crate) use report::{Report, describe_leftovers};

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
}

/// An error from starting or ending a rehearsal.
#[derive(Debug, thiserror::Error)]
pub(crate) enum RehearsalError {
    #[error("--rehearse needs the directory of a lasting cluster, or a backup")]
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
    #[error(
        "--rehearse: no file was put back, because the list of written files cannot be read: {}\n\
         The earlier content of a replaced file NAME is beside it, in .before-rehearsal.NAME",
        os_error_text(.0)
    )]
    Journal(io::Error),
    #[error("--rehearse: {}", os_error_text(.0))]
    System(#[from] io::Error),
}

const ON_A_BACKUP: &str = "To rehearse on a backup, run `hsmd backup DIR FILE` on an HSM's host, copy FILE and \
    FILE.key here, and name FILE in place of the configuration.";

/// How long the copying may take before a line says what the program is doing.
const QUIET_TIME: Duration = Duration::from_secs(1);

impl Rehearsal {
    /// Starts the copies. Each of `named` is a cluster's directory, a configuration file in one, or a backup. The path
    /// of a backup is replaced by that of a configuration file for its cluster.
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
        rehearsal::enter(rehearsal.home.path(), &routes)?;
        Ok(rehearsal)
    }

    /// Fails unless each of these servers has a copy. Then gives the copies the servers' numbers, and announces the
    /// rehearsal. The other copies get the numbers that follow.
    pub(crate) fn begin_with(&mut self, dials: &[Dial]) -> Result<(), RehearsalError> {
        if let Some(dial) =
            dials.iter().find(|dial| !self.copies.iter().any(|copy| leads_to(dial, &copy.route)))
        {
            return Err(RehearsalError::OtherServer(dial.hostname.clone(), dial.port));
        }
        let number =
            |copy: &Copy| dials.iter().position(|dial| leads_to(dial, &copy.route)).unwrap_or(usize::MAX);
        self.copies.sort_by_cached_key(number);
        ui::report(&format!(
            "REHEARSAL on throw-away copies of {}. The real HSMs do not change.",
            counted(self.copies.len(), "HSM")
        ));
        Ok(())
    }

    pub(crate) fn directory(&self) -> &Path {
        self.home.path()
    }

    /// Returns the directory of the first cluster's copy.
    pub(crate) fn first_cluster(&self) -> PathBuf {
        self.directory().join("copy0")
    }

    /// Returns what has changed on the copies so far. `files` are those that the real run would write.
    pub(crate) fn report(&self, files: Vec<PathBuf>) -> Report {
        let now = |copy: &Copy| self.runtime.block_on(copy.running.engine()?.snapshot());
        let states =
            self.copies.iter().map(|copy| (&copy.before, now(copy).unwrap_or_else(|| copy.before.clone())));
        Report::new(&Vec::from_iter(states), files)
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

/// Returns the policy for files, if this program has started a rehearsal itself.
pub(super) fn protection() -> Option<Protection> {
    rehearsal::entered().map(|directory| Protection::rehearsal(&directory.join(home::FILES)))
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
            *path = unpacked.join(CONFIG);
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
                copiers.push(scope.spawn(move || start_copy(original, directory, runtime)));
            }
        }
        let joined = copiers.into_iter().map(thread::ScopedJoinHandle::join);
        joined.map(|result| result.unwrap_or_else(|panic| std::panic::resume_unwind(panic))).collect()
    })
}

fn start_copy(original: &Path, copy: PathBuf, runtime: &Runtime) -> Result<Copy, RehearsalError> {
    let settings = read_settings(original).map_err(BackupError::from)?;
    let listen = settings.listen;
    // The directory of a member on another host is only what that member once had. A backup says when that was.
    let is_unpacked = copy.parent().and_then(Path::parent).is_some_and(|home| original.starts_with(home));
    if !is_unpacked && !listen.ip().is_loopback() && UdpSocket::bind((listen.ip(), 0)).is_err() {
        return Err(RehearsalError::RemoteMember { hsm: original.to_owned(), address: listen });
    }

    let before = copy_hsm(original, &copy)?;
    let any_port = SocketAddr::from((Ipv4Addr::LOCALHOST, 0));
    let running = runtime.block_on(RunningHsm::start_temporary(&copy, Some(any_port)));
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
    Ok(Copy { route, running, before })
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
