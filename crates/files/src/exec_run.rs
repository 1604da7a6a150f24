//! Tells a program whether it runs under `hsmd exec`, and what that run has made.
//!
//! A program recognizes the run by a variable. `sudo` and `env -i` remove the variables, so on Linux, `hsmd exec` also
//! listens on a socket in the abstract namespace, whose name follows from its process. A program tries that name for
//! each of its ancestors. The socket serves every user, and ends with `hsmd exec`. No process inherits it, so a build
//! daemon that outlives the run is an ordinary program again.

use std::io::{self, Read, Write};
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, SystemTime};
use std::{env, process, thread};

use serde::{Deserialize, Serialize};

use crate::ancestors::{Process, find_in_ancestors};
use crate::layout::{CLUSTER_VARIABLE, REPORT_FILE};
use crate::{creation_time, limit};

/// How long a program waits for `hsmd exec` to describe its run.
const TIMEOUT: Duration = Duration::from_secs(5);

/// Whether this process has found no `hsmd exec` among its ancestors. A process gains no ancestors, so it need not look
/// again.
static HAS_NO_ANCESTOR: AtomicBool = AtomicBool::new(false);

/// One run of `hsmd exec`.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct ExecRun {
    /// The directory of the test cluster, which only the user of `hsmd exec` can read. It is `None` if the run was
    /// recognized by an ancestor that did not respond, or whose directory's path is not UTF-8.
    pub directory: Option<PathBuf>,
    /// When the run has begun, if that is known. The file system's clock is coarser than a program's, so this is the
    /// time of a file, like those with which it is compared.
    start: Option<SystemTime>,
}

impl ExecRun {
    /// Returns the run whose test cluster the environment names.
    ///
    /// A user may have set the variable for a lasting cluster. So it counts only if the directory has the file that
    /// `hsmd exec` creates.
    #[must_use]
    pub fn of_variable() -> Option<Self> {
        let directory = Path::new(&env::var_os(CLUSTER_VARIABLE)?).canonicalize().ok()?;
        directory.join(REPORT_FILE).exists().then(|| Self::of_cluster(directory))
    }

    /// Returns the run of the nearest living ancestor that is `hsmd exec`. If that ancestor does not respond, the run
    /// counts as having made nothing.
    #[must_use]
    pub fn of_ancestor() -> Option<Self> {
        if HAS_NO_ANCESTOR.load(Ordering::Relaxed) {
            return None;
        }
        let Some(stream) = find_in_ancestors(connect) else {
            HAS_NO_ANCESTOR.store(true, Ordering::Relaxed);
            return None;
        };

        let read = || {
            stream.set_nonblocking(false)?;
            stream.set_read_timeout(Some(TIMEOUT))?;
            let description = io::BufReader::new((&stream).take(limit::CONFIG));
            io::Result::Ok(serde_json::from_reader(description)?)
        };
        Some(read().unwrap_or_default())
    }

    /// Describes the run whose test cluster has this directory to each program that asks, until this process ends. Does
    /// nothing on a system without Linux's `/proc`.
    ///
    /// # Errors
    ///
    /// Fails if the socket or its thread cannot be created.
    pub fn announce(directory: PathBuf) -> io::Result<()> {
        let Some(this) = Process::read(process::id()) else { return Ok(()) };
        let mut run = Self::of_cluster(directory);
        // JSON has only valid text.
        run.directory.take_if(|directory| directory.to_str().is_none());
        let description = serde_json::to_vec(&run)?;

        let listener = listen(&this)?;
        let serve = move || {
            for mut stream in listener.incoming().flatten() {
                // If the program has gone, nobody needs the description.
                let _ = stream.write_all(&description);
            }
        };
        thread::Builder::new().spawn(serve).map(drop)
    }

    /// Returns whether a file with this [`creation_time`] was made during the run. A time in the future does not count,
    /// because it comes from another clock.
    #[must_use]
    pub fn has_made(&self, created: SystemTime) -> bool {
        self.start.is_some_and(|start| start < created && created <= SystemTime::now())
    }

    fn of_cluster(directory: PathBuf) -> Self {
        // The first step of `hsmd exec` creates the temporary directory that holds its cluster's.
        Self { start: directory.parent().and_then(creation_time), directory: Some(directory) }
    }
}

/// Containers may share the abstract namespace. Their processes can have equal IDs, and start in the same clock tick, so
/// the name also has the namespace of the IDs. A program and the ancestors that it can see are in the same one.
#[cfg(target_os = "linux")]
fn socket_name(process: &Process) -> String {
    let namespace = std::fs::read_link("/proc/self/ns/pid").unwrap_or_default();
    format!("cloudhsm-exec-{}-{}-{}", namespace.display(), process.id, process.start)
}

#[cfg(target_os = "linux")]
fn listen(this: &Process) -> io::Result<UnixListener> {
    use std::os::linux::net::SocketAddrExt;

    UnixListener::bind_addr(&std::os::unix::net::SocketAddr::from_abstract_name(socket_name(this))?)
}

/// Any user can take any name in the abstract namespace. So this never waits for a listener, and accepts only a socket
/// on which the ancestor itself listens.
#[cfg(target_os = "linux")]
fn connect(ancestor: &Process) -> Option<UnixStream> {
    use std::os::fd::AsRawFd;

    use nix::sys::socket::{
        self, AddressFamily, SockFlag, SockType, UnixAddr, getsockopt, sockopt::PeerCredentials,
    };

    let flags = SockFlag::SOCK_CLOEXEC | SockFlag::SOCK_NONBLOCK;
    let socket = socket::socket(AddressFamily::Unix, SockType::Stream, flags, None).ok()?;
    socket::connect(socket.as_raw_fd(), &UnixAddr::new_abstract(socket_name(ancestor).as_bytes()).ok()?)
        .ok()?;
    let listener = getsockopt(&socket, PeerCredentials).ok()?.pid();
    (u32::try_from(listener) == Ok(ancestor.id)).then(|| socket.into())
}

#[cfg(not(target_os = "linux"))]
fn listen(_: &Process) -> io::Result<UnixListener> {
    Err(io::ErrorKind::Unsupported.into())
}

#[cfg(not(target_os = "linux"))]
fn connect(_: &Process) -> Option<UnixStream> {
    None
}
