//! Sharing of a stored cluster between programs: one runs the HSMs, and the others join it.
//!
//! While the HSMs run, `dev.json` in the cluster's directory lists their addresses. Each program that joins holds a
//! shared lock on the cluster's configuration file, so the program that runs the HSMs can tell whether it has clients.
//! The system releases that lock even if the client is killed.
//!
//! A failure to take a lock is ignored, because some file systems have no locks. On those, the HSMs stop with the
//! program that runs them.

use std::fs::{self, File, TryLockError};
use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use super::pairing::pair;
use files::config::Config;
use hsmd::faults::Injector;
use hsmd::storage::directory::{CONFIG, DirectoryError, STORE, hsm_directories};

const SOCKETS: &str = "dev.json";

/// The address that is published for an HSM whose server is disabled. Nothing can listen on port 0.
pub(super) const NOT_STARTED: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 0);

/// Returns the injectors of faults for the HSMs in a directory. If a development cluster runs there, they are numbered
/// as its programs number the servers: in the order of the configuration, and without the disabled servers.
pub(crate) fn injectors_in(directory: &Path) -> Result<Vec<Injector>, DirectoryError> {
    let hsms = hsm_directories(directory)?;
    let sockets = read_sockets(directory);
    // The addresses may be those of a killed program, and `hsmd run` may have started all HSMs since.
    let is_disabled = |position: usize| {
        sockets.get(position) == Some(&NOT_STARTED) && hsms.get(position).is_some_and(|hsm| is_stopped(hsm))
    };
    let mut positions: Vec<usize> = (0..hsms.len()).filter(|position| !is_disabled(*position)).collect();

    if !sockets.is_empty()
        && let Ok(config) = Config::load(&directory.join(CONFIG))
    {
        // If a server was enabled or disabled after the start, the configuration no longer describes the running HSMs.
        let configured: Vec<usize> = pair(&config, &hsms).iter().map(|server| server.position).collect();
        if configured.len() == positions.len() && configured.iter().all(|it| positions.contains(it)) {
            positions = configured;
        }
    }

    // The injectors of a temporary clone follow those of the directory's own HSMs.
    let all = Injector::all_in(directory)?;
    let own = positions.iter().filter_map(|position| all.get(*position));
    Ok(own.chain(all.iter().skip(hsms.len())).cloned().collect())
}

/// Publishes the addresses of the HSMs, one for each HSM directory.
pub(super) fn write_sockets(directory: &Path, sockets: &[SocketAddr]) -> io::Result<()> {
    // `files::replace` would sync the file to disk. That is needless for addresses that end with this process, and a
    // temporary cluster is meant to sync nothing.
    let written = tempfile::NamedTempFile::new_in(directory)?;
    serde_json::to_writer(&written, sockets)?;
    // The rename is atomic, so no reader sees a partial file. The file keeps the mode 0600 of a temporary file.
    // Loses nothing: an existing file has the addresses of an earlier run.
    written.persist(directory.join(SOCKETS)).map_err(|error| error.error)?;
    Ok(())
}

/// Returns the published addresses. They are stale if the program that wrote them was killed.
pub(super) fn read_sockets(directory: &Path) -> Vec<SocketAddr> {
    let sockets = files::read_regular(directory.join(SOCKETS), files::limit::CONFIG).ok();
    sockets.and_then(|sockets| serde_json::from_slice(&sockets).ok()).unwrap_or_default()
}

pub(super) fn remove_sockets(directory: &Path) {
    // Loses nothing: `write_sockets` has created this file. A leftover file is harmless, because its readers find no
    // HSM at the addresses.
    let _ = fs::remove_file(directory.join(SOCKETS));
}

/// Registers this program as a client of another program's HSMs, until the returned file is dropped.
pub(super) fn register_client(directory: &Path) -> io::Result<File> {
    let config = File::open(directory.join(CONFIG))?;
    let _ = config.lock_shared();
    Ok(config)
}

/// Returns whether other programs use the HSMs that this one runs.
pub(super) fn has_clients(directory: &Path) -> bool {
    let config = File::open(directory.join(CONFIG));
    config.is_ok_and(|config| matches!(config.try_lock(), Err(TryLockError::WouldBlock)))
}

/// Returns whether it is certain that no program runs the HSM in this directory, because nobody has locked its store.
/// On a file system without locks, that is never certain.
pub(crate) fn is_stopped(hsm: &Path) -> bool {
    // The lock is shared, so that two programs that ask at once do not take each other for the HSM.
    File::open(hsm.join(STORE)).is_ok_and(|store| store.try_lock_shared().is_ok())
}

/// Takes the exclusive lock for starting, joining or stopping the HSMs. Dropping the file releases it.
pub(super) fn lock(directory: &Path) -> io::Result<File> {
    let guard = File::open(directory)?;
    let _ = guard.lock();
    Ok(guard)
}

/// Removes the access of the group and of others from an HSM's directory and its files. A cluster may have been checked
/// out from git, which does not keep these permissions.
pub(super) fn make_private(hsm: &Path) -> io::Result<()> {
    let files = fs::read_dir(hsm)?.map(|entry| Ok(entry?.path())).collect::<io::Result<Vec<_>>>()?;
    for path in files.into_iter().chain([hsm.to_owned()]).filter(|path| !path.is_symlink()) {
        let mode = fs::metadata(&path)?.permissions().mode();
        if mode & 0o077 != 0 {
            fs::set_permissions(&path, fs::Permissions::from_mode(mode & 0o700))?;
        }
    }
    Ok(())
}
