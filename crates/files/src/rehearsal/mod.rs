//! Keeps the programs of a *rehearsal* away from the real HSMs. A rehearsal runs a script on a throw-away copy of each
//! HSM of some clusters, the *originals*.
//!
//! The copies have their originals' settings, and the script has its usual configuration. Only the last step differs: a
//! connection to an original's address or control socket goes to the copy instead, and no other connection is made. So
//! every tool and library behaves as it would in the real run.

pub mod inputs;
pub mod installed;
pub mod journal;
mod mark;
pub mod undo;

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::path::{self, Path, PathBuf};
use std::sync::{Mutex, OnceLock, PoisonError};
use std::time::SystemTime;
use std::{env, fs, io};

use serde::{Deserialize, Serialize};

use crate::access_log::canonical;
use crate::{layout, limit};
pub use mark::mark_descendants;

/// The environment variable that gives child processes the rehearsal's directory.
pub const VARIABLE: &str = "CLOUDHSM_REHEARSAL";

/// The file in that directory that lists the [`Route`]s.
const ROUTES: &str = "routes.json";

const REFUSAL: &str = "a rehearsal changes no lasting cluster; do this outside `--rehearse`";

const ENDED: &str = "refused, because this program was started within `hsmd exec --rehearse`, and that rehearsal has \
    ended or belongs to another user; use a shell that the rehearsal has not started";

const ESCAPED: &str = "refused, because this program runs within `hsmd exec --rehearse`, but lacks its variable \
    CLOUDHSM_REHEARSAL; pass that variable on, as in `env -i CLOUDHSM_REHEARSAL=\"$CLOUDHSM_REHEARSAL\" PROGRAM`, \
    or after the rehearsal, use a shell that it has not started";

/// The directory of the rehearsal that this program has started itself.
static ENTERED: OnceLock<PathBuf> = OnceLock::new();

/// The files that went to the scratch directory of that rehearsal.
static REDIRECTED: Mutex<BTreeSet<PathBuf>> = Mutex::new(BTreeSet::new());

/// An original HSM, and its copy.
#[derive(Clone, Debug, Serialize, Deserialize)]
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

/// Begins a rehearsal for this program, and for the child processes that get `directory` in [`VARIABLE`].
///
/// # Errors
///
/// Fails if the routes cannot be written.
pub fn enter(directory: &Path, routes: &[Route]) -> io::Result<()> {
    fs::write(directory.join(ROUTES), serde_json::to_vec(routes)?)?;
    ENTERED.set(directory.to_owned()).map_err(|_| io::Error::other("a rehearsal has begun already"))
}

/// Returns the directory of the rehearsal that this program has begun itself.
#[must_use]
pub fn entered() -> Option<&'static Path> {
    ENTERED.get().map(PathBuf::as_path)
}

/// Returns whether this program takes part in a rehearsal.
#[must_use]
pub fn is_active() -> bool {
    directory().is_some()
}

/// Fails if this program descends from a rehearsal, but cannot take part in it: the program has lost [`VARIABLE`], or
/// has outlived the rehearsal.
///
/// # Errors
///
/// The error names the cause.
pub fn refuse_escaped() -> io::Result<()> {
    match directory() {
        Some(rehearsal) => start_of(rehearsal).map(drop),
        None if mark::is_marked() => Err(io::Error::other(ESCAPED)),
        None => Ok(()),
    }
}

/// Returns when the rehearsal in this directory has begun, by the clock of the file system.
fn start_of(rehearsal: &Path) -> io::Result<SystemTime> {
    fs::metadata(rehearsal.join(ROUTES)).map_err(|_| io::Error::other(ENDED))?.modified()
}

/// Returns the routes, or `None` outside a rehearsal. If the rehearsal has ended, there are none, so that a process
/// that has outlived it reaches no HSM.
#[must_use]
pub fn routes() -> Option<Vec<Route>> {
    let json = crate::read_regular(directory()?.join(ROUTES), limit::CONFIG).unwrap_or_default();
    Some(serde_json::from_slice(&json).unwrap_or_default())
}

/// Returns the directory whose HSM answers for the directory `hsm`: in a rehearsal the copy, and otherwise `hsm`
/// itself.
///
/// # Errors
///
/// In a rehearsal, fails for a lasting HSM that has no copy.
pub fn stand_in_for(hsm: &Path) -> io::Result<PathBuf> {
    refuse_escaped()?;
    let Some(routes) = routes() else { return Ok(hsm.to_owned()) };
    let resolved = hsm.canonicalize().ok();
    match routes.into_iter().find(|route| Some(&route.original) == resolved.as_ref()) {
        Some(route) => Ok(route.copy),
        None => refuse_lasting(hsm).map(|()| hsm.to_owned()),
    }
}

/// In a rehearsal, fails for every directory but its own. Call this before you create, start or change a lasting HSM.
///
/// # Errors
///
/// The error says why.
pub fn refuse_lasting(path: &Path) -> io::Result<()> {
    refuse_escaped()?;
    let is_outside = |own: &Path| !canonical(path).starts_with(own);
    if directory().is_some_and(is_outside) { Err(io::Error::other(REFUSAL)) } else { Ok(()) }
}

/// In a rehearsal, fails for a file that lies directly in the directory of a lasting HSM or cluster.
///
/// # Errors
///
/// The error says why.
pub fn refuse_file_of_lasting(file: &Path) -> io::Result<()> {
    let directory = crate::parent_directory(file);
    let has_hsm =
        || layout::present_hsm_directories(directory).iter().any(|hsm| hsm.join(layout::SETTINGS).exists());
    if (is_active() || mark::is_marked()) && has_hsm() { refuse_lasting(directory) } else { Ok(()) }
}

/// Returns the files that this program's commands would have written, if it had not begun a rehearsal.
#[must_use]
pub fn redirected_files() -> Vec<PathBuf> {
    REDIRECTED.lock().unwrap_or_else(PoisonError::into_inner).iter().cloned().collect()
}

/// Adds a file to the [`redirected_files`].
pub(crate) fn note_redirected(file: &Path) {
    if entered().is_some() {
        REDIRECTED.lock().unwrap_or_else(PoisonError::into_inner).extend(path::absolute(file));
    }
}

/// Returns the directory of the rehearsal in which this program takes part.
#[must_use]
pub fn directory() -> Option<&'static Path> {
    entered().or_else(inherited)
}

/// Returns the directory that [`VARIABLE`] names. The variable is read only once, because a program such as nginx
/// clears its environment after it has loaded a library.
fn inherited() -> Option<&'static Path> {
    static INHERITED: OnceLock<Option<PathBuf>> = OnceLock::new();
    INHERITED.get_or_init(|| env::var_os(VARIABLE).filter(|it| !it.is_empty()).map(PathBuf::from)).as_deref()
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
