//! Lets a program find the test cluster of `hsmd exec` although `sudo` or `env -i` has removed its variables.
//!
//! `hsmd exec` listens on a socket in Linux's abstract namespace, whose name follows from its process. A program tries
//! that name for each of its ancestors. The socket serves every user, and ends with `hsmd exec`. No process inherits
//! it, so a build daemon that outlives the run is an ordinary program again.

use std::io::{self, Read, Write};
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{process, thread};

use serde::{Deserialize, Serialize};

use crate::ancestors::{Process, ancestors};
use crate::layout::{CLONE_DIRECTORY, present_hsm_directories};
use crate::{FileId, limit};

/// How long a program waits for `hsmd exec` to describe its cluster.
const TIMEOUT: Duration = Duration::from_secs(5);

/// The test cluster of `hsmd exec`.
#[derive(Default, Serialize, Deserialize)]
pub struct ExecCluster {
    /// The cluster's directory, which only the user of `hsmd exec` can read. `None` if its name is not valid text.
    pub directory: Option<PathBuf>,
    /// The directories from which the HSMs of the cluster and of its clone run.
    pub hsms: Vec<FileId>,
}

impl ExecCluster {
    /// Describes the test cluster in this directory as it is now.
    #[must_use]
    pub fn in_directory(directory: &Path) -> Self {
        let hsms = [directory, &directory.join(CLONE_DIRECTORY)].map(present_hsm_directories).concat();
        Self {
            directory: directory.to_str().map(PathBuf::from),
            hsms: hsms.iter().filter_map(|hsm| FileId::of(hsm)).collect(),
        }
    }

    /// Describes the test cluster in this directory to each program that asks, until this process ends. Does nothing on
    /// a system without Linux's `/proc`.
    ///
    /// # Errors
    ///
    /// Fails if the socket or its thread cannot be created.
    pub fn announce(directory: PathBuf) -> io::Result<()> {
        let Some(this) = Process::read(process::id()) else { return Ok(()) };
        let listener = listen(&this)?;
        let serve = move || {
            for mut stream in listener.incoming().flatten() {
                let description = serde_json::to_vec(&Self::in_directory(&directory)).unwrap_or_default();
                // If the program has gone, nobody needs the description.
                let _ = stream.write_all(&description);
            }
        };
        thread::Builder::new().spawn(serve).map(drop)
    }

    /// Returns the cluster of the nearest living ancestor that is `hsmd exec`. If that ancestor does not respond, the
    /// cluster has no HSMs, so that no HSM passes for one of them.
    #[must_use]
    pub fn of_ancestor() -> Option<Self> {
        let stream = ancestors().find_map(|ancestor| connect(&ancestor))?;
        let read = || {
            stream.set_nonblocking(false)?;
            stream.set_read_timeout(Some(TIMEOUT))?;
            let description = io::BufReader::new((&stream).take(limit::CONFIG));
            io::Result::Ok(serde_json::from_reader(description)?)
        };
        Some(read().unwrap_or_default())
    }
}

/// Containers may share the abstract namespace, and have the same process IDs. So the name also has the start time.
#[cfg(target_os = "linux")]
fn socket_name(process: &Process) -> String {
    format!("cloudhsm-exec-{}-{}", process.id, process.start)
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
    use nix::sys::socket::{getsockopt, sockopt::PeerCredentials};
    use rustix::net::{self, AddressFamily, SocketAddrUnix, SocketFlags, SocketType};

    let flags = SocketFlags::CLOEXEC | SocketFlags::NONBLOCK;
    let socket = net::socket_with(AddressFamily::UNIX, SocketType::STREAM, flags, None).ok()?;
    net::connect(&socket, &SocketAddrUnix::new_abstract_name(socket_name(ancestor).as_bytes()).ok()?).ok()?;
    // This uses nix, not rustix. A listener in another container has the process ID 0, which rustix cannot represent.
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
