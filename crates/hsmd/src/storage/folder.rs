//! The files in an HSM's folder and in a cluster's, and opening an HSM's folder.

use std::collections::BTreeSet;
use std::fs;
use std::io;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use rustls_pki_types::{CertificateDer, PrivateKeyDer};
use zeroize::Zeroizing;

use super::removed::{REMOVED, Removed};
use super::settings::Settings;
use super::store::{Store, StoreError};
use super::vault::{Family, Vault};
use files::{self, UnreadableFile, unreadable};
use hsm::{Certificates, Hsm, OwnerCertificates};
use protocol::certificate::Certificate;
use wire::anchor::{Anchor, AnchorError};
use wire::certificate;
use wire::pem_file::{self, PemError};

/// In an HSM's folder: [`Settings`].
pub const SETTINGS: &str = "hsmd.json";
/// In an HSM's folder: the [`Store`].
pub const STORE: &str = "hsm.redb";
/// In an HSM's folder: the cluster's private key.
pub const KEY: &str = "cluster.key";
/// In an HSM's folder: the cluster's certificate, signed by the owner's CA.
pub const CERTIFICATE: &str = "cluster.crt";
/// In an HSM's folder: its own master key, which encrypts the keys in the store.
pub const MASTER: &str = "master.key";
/// In an HSM's folder: the id and the masking key of its clone family.
pub const FAMILY: &str = "family.key";
/// In an HSM's folder, only until the cluster is initialized: the request for [`CERTIFICATE`].
pub const CSR: &str = "cluster.csr";
/// In an HSM's folder: the CA of the cluster's maker.
pub const MANUFACTURER_ROOT: &str = "manufacturerRoot.crt";
/// In an HSM's folder: the certificate of its hardware, signed by [`MANUFACTURER_ROOT`].
pub const HARDWARE: &str = "hardware.crt";
/// In an HSM's folder: the cluster's certificate, signed by [`HARDWARE`].
pub const HARDWARE_SIGNED: &str = "cluster.hardware.crt";
/// In the directory of an HSM that was not created together with its cluster: see [`read_cluster_name`].
pub const CLUSTER_NAME: &str = "cluster.name";
/// In an HSM's directory, from its zeroization until it is initialized again: an empty file.
pub const ZEROIZED: &str = "zeroized";
/// In an HSM's and in a cluster's folder: the owner's CA certificate.
pub const CA: &str = "customerCA.crt";
/// In a cluster's folder: the console's configuration.
pub const CONFIG: &str = "cloudhsm_mgmt_util.cfg";
/// In a cluster's folder: the configuration of the PKCS #11 library.
pub const PKCS11_CONFIG: &str = "cloudhsm-pkcs11.cfg";

/// An HSM's folder, opened: no other process has it open.
#[expect(missing_docs, reason = "the types say it")]
pub struct Folder {
    pub settings: Settings,
    /// Its history.
    pub store: Store,
    /// Its state, as the history gives it.
    pub hsm: Hsm,
    /// The cluster's private key.
    pub key: PrivateKeyDer<'static>,
    pub certificates: Certificates,
    pub vault: Vault,
}

/// Why a folder is not an HSM's or a cluster's. Nothing in it was changed.
#[derive(Debug, thiserror::Error)]
#[expect(missing_docs, reason = "the messages say it")]
pub enum FolderError {
    #[error("{}: no such folder; make one with `hsmd init` or `hsmd cluster init`", .0.display())]
    Missing(PathBuf),
    /// It is not a folder, or it or a file in it is not readable.
    #[error(transparent)]
    Unreadable(#[from] UnreadableFile),
    #[error("{}: neither an HSM's folder (no {SETTINGS}) nor a cluster's (no hsm0)", .0.display())]
    Foreign(PathBuf),
    #[error("{}: a cluster's folder; name an HSM's folder in it, such as hsm0", .0.display())]
    Cluster(PathBuf),
    #[error("{folder}: incomplete: {1} is missing; copy it back, or the whole folder", folder = .0.display())]
    HalfMade(PathBuf, String),
    #[error("{path}: accessible by other users (mode {1:03o}); run `chmod go= {path}`, or `chmod -R go=` on the directory of a cluster that was copied or checked out", path = .0.display())]
    Open(PathBuf, u32),
    /// `hsmd.json` is wrong; the message has the path of the key.
    #[error("{path}: {1}", path = .0.display())]
    Settings(PathBuf, String),
    #[error("{path}: {1}", path = .0.display())]
    Store(PathBuf, StoreError),
    /// A file of secrets has the wrong size.
    #[error("{}: not a key file of this program; copy back the one that the folder had", .0.display())]
    BadKey(PathBuf),
    #[error(transparent)]
    Pem(#[from] PemError),
    #[error(transparent)]
    Anchor(#[from] AnchorError),
}

/// The HSM folders in a folder: itself if it is one, or a cluster's in the order of their numbers.
///
/// # Errors
///
/// If it is neither, or one of a cluster's folders is missing.
pub fn hsm_folders(path: &Path) -> Result<Vec<PathBuf>, FolderError> {
    let present = numbered_directories(path)?;
    if path.join(SETTINGS).exists() {
        return Ok(vec![path.to_owned()]);
    }
    if present.is_empty() && [STORE, KEY, CERTIFICATE].iter().any(|name| path.join(name).exists()) {
        return Err(FolderError::HalfMade(path.to_owned(), SETTINGS.to_owned()));
    }
    let removed = read_removed(path)?;
    let count =
        present.iter().filter(|hsm| !removed.0.iter().any(|seat| hsm.ends_with(&seat.directory))).count();
    if count == 0 {
        return Err(FolderError::Foreign(path.to_owned()));
    }
    let first = removed.directories().next().map(|name| path.join(name)).filter(|first| first.is_dir());
    let listed = first.map(|first| read_settings(&first)).transpose()?;
    let expected = listed.map_or(0, |settings| removed.remaining(settings.members).len());
    let existing = |name: String| {
        let directory = path.join(&name);
        if directory.is_dir() { Ok(directory) } else { Err(FolderError::HalfMade(path.to_owned(), name)) }
    };
    removed.directories().take(count.max(expected)).map(existing).collect()
}

/// Returns the entries of a directory that are named like a cluster's HSMs, in the order of their numbers.
pub(crate) fn numbered_directories(path: &Path) -> Result<Vec<PathBuf>, FolderError> {
    let entries = fs::read_dir(path).map_err(|source| match source.kind() {
        io::ErrorKind::NotFound => FolderError::Missing(path.to_owned()),
        _ => unreadable(path)(source).into(),
    })?;
    let numbered = |entry: fs::DirEntry| {
        let number: u32 = entry.file_name().to_str()?.strip_prefix("hsm")?.parse().ok()?;
        Some((number, entry.path()))
    };
    let sorted: BTreeSet<_> = entries.flatten().filter_map(numbered).collect();
    Ok(sorted.into_iter().map(|(_, path)| path).collect())
}

/// Reads which members were removed from a cluster's directory.
pub(crate) fn read_removed(cluster: &Path) -> Result<Removed, FolderError> {
    let path = cluster.join(REMOVED);
    match files::read(&path, files::limit::CONFIG).map_err(unreadable(&path)) {
        Err(error) if error.is_missing() => Ok(Removed::default()),
        json => {
            serde_json::from_slice(&json?).map_err(|error| FolderError::Settings(path, error.to_string()))
        }
    }
}

/// Reads the bytes that tell an HSM's cluster from every other, clones included. HSMs that were created together have their
/// maker's certificate in common; any other has a file with the name.
///
/// # Errors
///
/// If the file cannot be read.
pub fn read_cluster_name(folder: &Path) -> Result<Vec<u8>, FolderError> {
    let path = folder.join(CLUSTER_NAME);
    match files::read(&path, files::limit::CONFIG).map_err(unreadable(&path)) {
        Err(error) if error.is_missing() => Ok(read_certificate(&folder.join(MANUFACTURER_ROOT))?.0),
        name => Ok(name?),
    }
}

impl Folder {
    /// Opens an HSM's folder.
    ///
    /// # Errors
    ///
    /// If a file in it is missing, unreadable or not private, or another process has the store open.
    pub fn open(path: &Path) -> Result<Self, FolderError> {
        Self::open_with(path, Store::open)
    }

    /// As [`open`](Self::open), but no file is created, changed or removed.
    ///
    /// # Errors
    ///
    /// As there.
    pub fn open_to_read(path: &Path) -> Result<Self, FolderError> {
        Self::open_with(path, Store::open_to_read)
    }

    fn open_with(
        path: &Path,
        open: impl FnOnce(&Path) -> Result<(Store, Hsm), StoreError>,
    ) -> Result<Self, FolderError> {
        if hsm_folders(path)?.as_slice() != [path] {
            return Err(FolderError::Cluster(path.to_owned()));
        }
        must_be_private(path)?;
        must_hold(path, &[SETTINGS, STORE, KEY, MASTER, FAMILY])?;
        must_hold(path, &[MANUFACTURER_ROOT, HARDWARE, HARDWARE_SIGNED])?;
        let settings = read_settings(path)?;
        let key = pem_file::load_key(&path.join(KEY))?;
        let certificates = read_certificates(path)?;
        let vault = open_vault(path)?;
        let file = path.join(STORE);
        let (store, hsm) = open(&file).map_err(|error| FolderError::Store(file, error))?;
        Ok(Self { settings, store, hsm, key, certificates, vault })
    }
}

fn open_vault(folder: &Path) -> Result<Vault, FolderError> {
    let read = |name| {
        let path = folder.join(name);
        files::read(&path, files::limit::CONFIG).map(Zeroizing::new).map_err(unreadable(&path))
    };
    let bad = |name| FolderError::BadKey(folder.join(name));
    let (master, family) = (read(MASTER)?, read(FAMILY)?);
    let master = <[u8; 32]>::try_from(master.as_slice()).map_err(|_| bad(MASTER))?;
    let family = Family::from_bytes(&family).ok_or_else(|| bad(FAMILY))?;
    Vault::new(&Zeroizing::new(master), &family).map_err(|_| bad(MASTER))
}

fn read_certificates(folder: &Path) -> Result<Certificates, FolderError> {
    let owner = if folder.join(CSR).exists() { None } else { Some(read_owner(folder)?) };
    Ok(Certificates {
        manufacturer_root: read_certificate(&folder.join(MANUFACTURER_ROOT))?,
        hardware: read_certificate(&folder.join(HARDWARE))?,
        cluster_by_hardware: read_certificate(&folder.join(HARDWARE_SIGNED))?,
        owner,
    })
}

fn read_owner(folder: &Path) -> Result<OwnerCertificates, FolderError> {
    must_hold(folder, &[CERTIFICATE, CA])?;
    let root = Anchor::load(&folder.join(CA))?;
    let cluster = read_certificate(&folder.join(CERTIFICATE))?;
    Ok(OwnerCertificates { root: Certificate(root.der().to_vec()), cluster })
}

fn read_certificate(path: &Path) -> Result<Certificate, FolderError> {
    let chain = pem_file::load_chain(path)?;
    let der: &[u8] = chain.first().map(CertificateDer::as_ref).unwrap_or_default();
    certificate::parse(der).map_err(|distrust| PemError::Unusable(path.to_owned(), distrust))?;
    Ok(Certificate(der.to_vec()))
}

/// Reads an HSM's `hsmd.json`.
///
/// # Errors
///
/// If it is missing, not a file, or wrong.
pub fn read_settings(folder: &Path) -> Result<Settings, FolderError> {
    let path = folder.join(SETTINGS);
    let text = files::read_text(&path, files::limit::CONFIG).map_err(unreadable(&path)).map_err(|error| {
        if error.is_missing() {
            FolderError::HalfMade(folder.to_owned(), SETTINGS.to_owned())
        } else {
            error.into()
        }
    })?;
    Settings::read(&path, &text).map_err(|message| FolderError::Settings(path, message))
}

/// Checks that files exist and that only their owner may read them.
fn must_hold(folder: &Path, names: &[&str]) -> Result<(), FolderError> {
    for name in names {
        let file = folder.join(name);
        if !file.exists() {
            return Err(FolderError::HalfMade(folder.to_owned(), (*name).to_owned()));
        }
        must_be_private(&file)?;
    }
    Ok(())
}

fn must_be_private(path: &Path) -> Result<(), FolderError> {
    let metadata = fs::metadata(path).map_err(unreadable(path))?;
    let mode = metadata.permissions().mode() & 0o777;
    // A folder restored or copied with the wrong mode would hand out every key without anybody noticing.
    if mode & 0o077 == 0 { Ok(()) } else { Err(FolderError::Open(path.to_owned(), mode)) }
}
