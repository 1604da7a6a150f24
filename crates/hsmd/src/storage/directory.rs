//! The layout of HSM and cluster directories, and opening an HSM's directory.
//!
//! An HSM's directory has the files of one HSM. A cluster's directory has one HSM directory for each member, named
//! `hsm0`, `hsm1` and so on, and the files that clients need.
//!
//! The *owner* of a cluster is whoever runs the CA that certifies the cluster's key. The cluster is *initialized* once
//! it has that certificate.

use std::fs;
use std::io;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use rustls_pki_types::PrivateKeyDer;
use zeroize::Zeroizing;

use super::file_system::{KEEPS_NO_MODES, explain_unsuitable, ignores_modes, is_private};
use super::removed::{REMOVED, Removed};
use super::settings::Settings;
use super::store::{Store, StoreError};
use super::vault::{Family, Vault};
use files::{self, ReadError, shell_argument, unreadable};
use hsm::{Certificates, Hsm, OwnerCertificates};
use protocol::certificate::Certificate;
use wire::anchor::{Anchor, AnchorError};
use wire::pem_file::{self, PemError};

pub use files::layout::{MASTER, SETTINGS, STORE, member_number, present_hsm_directories};
pub use wire::cluster_name::{CLUSTER_NAME, MANUFACTURER_ROOT, cluster_id};

/// The file in an HSM's directory that holds the cluster's private key.
pub const KEY: &str = "cluster.key";
/// The file in an HSM's directory that holds the cluster's certificate, issued by the owner's CA.
pub const CERTIFICATE: &str = "cluster.crt";
/// The file in an HSM's directory that holds the ID and masking key of its clone family. See [`Family`].
pub const FAMILY: &str = "family.key";
/// The signing request for [`CERTIFICATE`]. An HSM's directory has it only until the cluster is initialized.
pub const CSR: &str = "cluster.csr";
/// The file in an HSM's directory that holds its hardware certificate, issued by [`MANUFACTURER_ROOT`].
pub const HARDWARE: &str = "hardware.crt";
/// The file in an HSM's directory that holds the cluster's certificate, issued by [`HARDWARE`].
pub const HARDWARE_SIGNED: &str = "cluster.hardware.crt";
/// An empty file that marks an HSM as zeroized (erased) until it is initialized again.
pub const ZEROIZED: &str = "zeroized";
/// The owner's CA certificate, in both HSM and cluster directories.
pub const CA: &str = "customerCA.crt";
/// The configuration of `cloudhsm_mgmt_util`, in a cluster's directory.
pub const CONFIG: &str = "cloudhsm_mgmt_util.cfg";
/// The configuration of the PKCS #11 library, in a cluster's directory.
pub const PKCS11_CONFIG: &str = "cloudhsm-pkcs11.cfg";

/// An HSM's open data directory. The store's lock keeps other processes out.
#[expect(missing_docs, reason = "the types are self-explanatory")]
pub struct HsmDirectory {
    pub settings: Settings,
    /// The HSM's event history.
    pub store: Store,
    /// The state that results from replaying the history.
    pub hsm: Hsm,
    /// The cluster's private key.
    pub key: PrivateKeyDer<'static>,
    pub certificates: Certificates,
    pub vault: Vault,
}

/// An error from reading an HSM's or a cluster's directory. Nothing in it was changed.
#[derive(Debug, thiserror::Error)]
#[expect(missing_docs, reason = "the error messages describe the variants")]
pub enum DirectoryError {
    #[error("{}: no such directory; create one with `hsmd init` or `hsmd cluster init`", .0.display())]
    Missing(PathBuf),
    /// The path is not a directory, or it or a file in it is not readable.
    #[error(transparent)]
    Unreadable(#[from] ReadError),
    #[error("{}: neither an HSM's directory (no {SETTINGS}) nor a cluster's (no hsm0)", .0.display())]
    Foreign(PathBuf),
    #[error("{}: a cluster's directory; name an HSM's directory in it, such as hsm0", .0.display())]
    Cluster(PathBuf),
    #[error("{directory}: incomplete: {1} is missing; copy it back, or the whole directory{removal}", directory = .0.display(), removal = removal_advice(.0, .1))]
    HalfMade(PathBuf, String),
    #[error("{path}: accessible by other users (mode {1:03o}); {advice}", path = .0.display(), advice = privacy_advice(.0, ignores_modes))]
    Open(PathBuf, u32),
    /// `hsmd.json` is invalid. The message names the setting.
    #[error("{path}: {1}", path = .0.display())]
    Settings(PathBuf, String),
    #[error("{path}: {1}", path = .0.display())]
    Store(PathBuf, StoreError),
    /// A key file has the wrong size.
    #[error("{}: not a key file of this program; copy back the one that the directory had", .0.display())]
    BadKey(PathBuf),
    #[error(transparent)]
    Pem(#[from] PemError),
    #[error(transparent)]
    Anchor(#[from] AnchorError),
}

/// Returns the advice for a file or directory that other users can access.
fn privacy_advice(path: &Path, ignores_modes: fn(&Path) -> bool) -> String {
    if ignores_modes(path) {
        return explain_unsuitable(KEEPS_NO_MODES);
    }
    format!(
        "run `chmod go= {}`, or `chmod -R go=` on the directory of a cluster that was copied or checked out",
        shell_argument(path)
    )
}

/// Returns the advice to remove a member, if `missing` is the name of a member's directory, such as `hsm1`. Returns an
/// empty string if `missing` names a file.
fn removal_advice(cluster: &Path, missing: &str) -> String {
    if member_number(missing).is_none() {
        return String::new();
    }

    let cluster = shell_argument(cluster);
    format!("; if it is gone for good, run `hsmd cluster remove-member {cluster} {missing}`")
}

/// Returns the HSM directories at `path`: the path itself for an HSM, or a cluster's members in numerical
/// order.
///
/// # Errors
///
/// Fails if the path is neither, or a member's directory is missing.
pub fn hsm_directories(path: &Path) -> Result<Vec<PathBuf>, DirectoryError> {
    let present = numbered_directories(path)?;
    if path.join(SETTINGS).exists() {
        return Ok(vec![path.to_owned()]);
    }
    if present.is_empty() && [STORE, KEY, CERTIFICATE].iter().any(|name| path.join(name).exists()) {
        return Err(DirectoryError::HalfMade(path.to_owned(), SETTINGS.to_owned()));
    }
    let removed = read_removed(path)?;
    let is_removed = |hsm: &Path| removed.0.iter().any(|entry| hsm.ends_with(&entry.directory));
    let present_count = present.iter().filter(|hsm| !is_removed(hsm)).count();
    if present_count == 0 {
        return Err(DirectoryError::Foreign(path.to_owned()));
    }
    // If the last member's directory is lost, the numbers show no gap. The first member's settings list all members,
    // so they tell how many directories there must be.
    let first = removed.directories().next().map(|name| path.join(name)).filter(|first| first.is_dir());
    let first_settings = first.map(|first| read_settings(&first)).transpose()?;
    let listed_count = first_settings.map_or(0, |settings| removed.remaining(settings.members).len());
    let require_directory = |name: String| {
        let directory = path.join(&name);
        if directory.is_dir() { Ok(directory) } else { Err(DirectoryError::HalfMade(path.to_owned(), name)) }
    };
    removed.directories().take(present_count.max(listed_count)).map(require_directory).collect()
}

/// Returns whether a path is a cluster's directory, even a damaged one, and not that of a single HSM.
#[must_use]
pub fn is_cluster_directory(path: &Path) -> bool {
    present_hsm_directories(path).iter().any(|hsm| hsm != path && hsm.is_dir())
}

/// Returns the entries of a directory that are named `hsmN`, in numerical order.
pub(crate) fn numbered_directories(path: &Path) -> Result<Vec<PathBuf>, DirectoryError> {
    files::layout::numbered_directories(path).map_err(|source| match source.kind() {
        io::ErrorKind::NotFound => DirectoryError::Missing(path.to_owned()),
        _ => unreadable(path)(source).into(),
    })
}

/// Reads which members were removed from a cluster's directory.
pub(crate) fn read_removed(cluster: &Path) -> Result<Removed, DirectoryError> {
    let path = cluster.join(REMOVED);
    match files::read_regular(&path, files::limit::CONFIG).map_err(unreadable(&path)) {
        Err(error) if error.is_missing() => Ok(Removed::default()),
        json => {
            let json = json?;
            let message = |error| files::json_error(&String::from_utf8_lossy(&json), &error, &error);
            serde_json::from_slice(&json).map_err(|error| DirectoryError::Settings(path, message(error)))
        }
    }
}

/// Reads the [name of an HSM's cluster](wire::cluster_name).
///
/// # Errors
///
/// Fails if its file cannot be read.
pub fn read_cluster_name(directory: &Path) -> Result<Vec<u8>, DirectoryError> {
    Ok(wire::cluster_name::read_cluster_name(directory)?)
}

/// Returns whether a file has the CA certificate of an HSM in the file's own directory. Such a file is right for that
/// directory's cluster, even if it does not authenticate the server that has answered.
#[must_use]
pub fn is_ca_of_own_cluster(file: &Path) -> bool {
    let read =
        |path: &Path| pem_file::chain(path, &files::read_regular(path, files::limit::CONFIG).ok()?).ok();
    let Ok(file) = file.canonicalize() else { return false };
    let Some(chain) = read(&file) else { return false };
    let hsms = file.parent().map(present_hsm_directories).unwrap_or_default();
    hsms.iter().any(|hsm| read(&hsm.join(CA)).as_ref() == Some(&chain))
}

impl HsmDirectory {
    /// Opens an HSM's directory.
    ///
    /// # Errors
    ///
    /// Fails if a file in it is missing, unreadable or not private, or another process has the store open.
    pub fn open(path: &Path) -> Result<Self, DirectoryError> {
        Self::open_with(path, Store::open)
    }

    /// Like [`open`](Self::open), but creates, changes and removes no file.
    ///
    /// # Errors
    ///
    /// See [`open`](Self::open).
    pub fn open_to_read(path: &Path) -> Result<Self, DirectoryError> {
        Self::open_with(path, Store::open_to_read)
    }

    /// Like [`open`](Self::open), but opens the store with `open_store`.
    pub(crate) fn open_with(
        path: &Path,
        open_store: impl FnOnce(&Path) -> Result<(Store, Hsm), StoreError>,
    ) -> Result<Self, DirectoryError> {
        if hsm_directories(path)?.as_slice() != [path] {
            return Err(DirectoryError::Cluster(path.to_owned()));
        }
        check_private(path)?;
        check_files(path, &[SETTINGS, STORE, KEY, MASTER, FAMILY])?;
        check_files(path, &[MANUFACTURER_ROOT, HARDWARE, HARDWARE_SIGNED])?;
        let settings = read_settings(path)?;
        let key = pem_file::load_key(&path.join(KEY))?;
        let certificates = read_certificates(path)?;
        let vault = open_vault(path)?;
        let file = path.join(STORE);
        let (store, hsm) = open_store(&file).map_err(|error| DirectoryError::Store(file, error))?;
        Ok(Self { settings, store, hsm, key, certificates, vault })
    }
}

fn open_vault(directory: &Path) -> Result<Vault, DirectoryError> {
    let read = |name| {
        let path = directory.join(name);
        files::read_regular(&path, files::limit::CONFIG).map(Zeroizing::new).map_err(unreadable(&path))
    };
    let bad_key = |name| DirectoryError::BadKey(directory.join(name));
    let master = read(MASTER)?;
    let family = read(FAMILY)?;
    let master = <[u8; 32]>::try_from(master.as_slice()).map_err(|_| bad_key(MASTER))?;
    let family = Family::from_bytes(&family).ok_or_else(|| bad_key(FAMILY))?;
    Vault::new(&Zeroizing::new(master), &family).map_err(|_| bad_key(MASTER))
}

fn read_certificates(directory: &Path) -> Result<Certificates, DirectoryError> {
    let is_initialized = !directory.join(CSR).exists();
    let owner = if is_initialized { Some(read_owner(directory)?) } else { None };
    Ok(Certificates {
        manufacturer_root: read_certificate(&directory.join(MANUFACTURER_ROOT))?,
        hardware: read_certificate(&directory.join(HARDWARE))?,
        cluster_by_hardware: read_certificate(&directory.join(HARDWARE_SIGNED))?,
        owner,
    })
}

fn read_owner(directory: &Path) -> Result<OwnerCertificates, DirectoryError> {
    check_files(directory, &[CERTIFICATE, CA])?;
    let root = Anchor::load(&directory.join(CA))?;
    let cluster = read_certificate(&directory.join(CERTIFICATE))?;
    Ok(OwnerCertificates { root: Certificate(root.der().to_vec()), cluster })
}

fn read_certificate(path: &Path) -> Result<Certificate, DirectoryError> {
    Ok(Certificate(pem_file::load_first(path)?))
}

/// Reads an HSM's `hsmd.json`.
///
/// # Errors
///
/// Fails if the file is missing, not a regular file, or invalid.
pub fn read_settings(directory: &Path) -> Result<Settings, DirectoryError> {
    let path = directory.join(SETTINGS);
    let text = match files::read_regular_text(&path, files::limit::CONFIG).map_err(unreadable(&path)) {
        Err(error) if error.is_missing() => {
            return Err(DirectoryError::HalfMade(directory.to_owned(), SETTINGS.to_owned()));
        }
        text => text?,
    };
    Settings::read(&path, &text).map_err(|message| DirectoryError::Settings(path, message))
}

/// Checks that files exist and that only their owner may read them.
fn check_files(directory: &Path, names: &[&str]) -> Result<(), DirectoryError> {
    for name in names {
        let file = directory.join(name);
        if !file.exists() {
            return Err(DirectoryError::HalfMade(directory.to_owned(), (*name).to_owned()));
        }
        check_private(&file)?;
    }
    Ok(())
}

/// Checks that a file or directory grants no permission to its group or to other users.
fn check_private(path: &Path) -> Result<(), DirectoryError> {
    let metadata = fs::metadata(path).map_err(unreadable(path))?;
    let mode = metadata.permissions().mode() & 0o777;
    // A directory restored or copied with the wrong mode would silently expose every key.
    if is_private(&metadata) { Ok(()) } else { Err(DirectoryError::Open(path.to_owned(), mode)) }
}

#[cfg(test)]
mod tests {
    use super::{ignores_modes, privacy_advice};

    #[test]
    fn chmod_is_advised_only_where_it_has_an_effect() {
        let directory = tempfile::tempdir().unwrap();
        assert!(privacy_advice(directory.path(), ignores_modes).starts_with("run `chmod"));
        assert!(directory.path().read_dir().unwrap().next().is_none(), "the probe is removed");

        let advice = privacy_advice(directory.path(), |_| true);
        assert!(
            advice.contains("file system") && advice.contains("home directory") && !advice.contains("chmod")
        );
    }
}
