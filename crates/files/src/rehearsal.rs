//! Keeps a program that runs a *rehearsal* away from the real HSMs. A rehearsal runs a script on a throw-away copy of
//! each HSM of some clusters, the *originals*.
//!
//! The copies have their originals' settings, and the script has its usual configuration. Only the last step differs: a
//! connection to an original's address goes to the copy instead, and no other connection is made. So every command
//! behaves as it would in the real run.
//!
//! A rehearsal lasts until its process ends, and no other process takes part in it. It is a global value, so that not
//! even a connection to a member that the program discovers later can miss it.

use std::collections::BTreeSet;
use std::io;
use std::net::SocketAddr;
use std::path::{self, Path, PathBuf};
use std::sync::{Mutex, OnceLock, PoisonError};

static REHEARSAL: OnceLock<Rehearsal> = OnceLock::new();

struct Rehearsal {
    routes: Vec<Route>,
    scratch_directory: PathBuf,
    /// The files that went to the scratch directory.
    redirected: Mutex<BTreeSet<PathBuf>>,
}

/// An original HSM, and its copy.
#[derive(Clone, Debug)]
pub struct Route {
    /// The original's directory, without links.
    pub original: PathBuf,
    /// The hosts and ports at which clients reach the original.
    pub addresses: Vec<(String, u16)>,
    /// The copy's directory.
    pub copy: PathBuf,
    /// The socket on which the copy listens.
    pub socket: SocketAddr,
}

/// Begins the rehearsal of this process. The files that its commands write are meant to go to `scratch_directory`.
///
/// # Errors
///
/// Fails if a rehearsal has begun already.
pub fn enter(routes: Vec<Route>, scratch_directory: PathBuf) -> io::Result<()> {
    let rehearsal = Rehearsal { routes, scratch_directory, redirected: Mutex::default() };
    REHEARSAL.set(rehearsal).map_err(|_| io::Error::other("a rehearsal has begun already"))
}

/// Returns whether this process has begun a rehearsal.
#[must_use]
pub fn is_active() -> bool {
    REHEARSAL.get().is_some()
}

/// Returns the routes, or `None` outside a rehearsal.
#[must_use]
pub fn routes() -> Option<&'static [Route]> {
    Some(&REHEARSAL.get()?.routes)
}

/// Returns the directory for the files that commands write, or `None` outside a rehearsal.
#[must_use]
pub fn scratch_directory() -> Option<&'static Path> {
    Some(&REHEARSAL.get()?.scratch_directory)
}

/// Returns the files that this program's commands would have written in a real run, sorted by their paths.
#[must_use]
pub fn redirected_files() -> Vec<PathBuf> {
    let Some(rehearsal) = REHEARSAL.get() else { return Vec::new() };
    rehearsal.redirected.lock().unwrap_or_else(PoisonError::into_inner).iter().cloned().collect()
}

/// Adds a file to the [`redirected_files`].
pub(crate) fn note_redirected(file: &Path) {
    if let Some(rehearsal) = REHEARSAL.get() {
        rehearsal.redirected.lock().unwrap_or_else(PoisonError::into_inner).extend(path::absolute(file));
    }
}

impl Route {
    /// Returns whether a client that dials this host and port means this HSM. `resolved` has the host's sockets.
    #[must_use]
    pub fn is_for(&self, (host, port): (&str, u16), resolved: &[SocketAddr]) -> bool {
        let is_at =
            |host: &str| self.addresses.iter().any(|it| it.0.eq_ignore_ascii_case(host) && it.1 == port);
        is_at(host) || resolved.iter().any(|socket| is_at(&socket.ip().to_string()) || *socket == self.socket)
    }
}
