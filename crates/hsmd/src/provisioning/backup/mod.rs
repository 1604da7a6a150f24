//! Backups: a whole HSM in one encrypted file, from which a cluster can be cloned.
//!
//! A backup file has the magic bytes `CHSMBAK2`, followed by its contents under AES-256-GCM. The key is in a separate
//! file. Several backups may use the same key file, and the first of them creates it. Anyone with both files can create
//! an HSM with all keys and passwords.

mod earlier;
mod packed;

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use time::OffsetDateTime;
use time::format_description::well_known::Rfc3339;
use zeroize::Zeroizing;

use super::pki::ManufacturerPki;
use crate::serving::control;
use crate::storage::directory::{
    CA, CERTIFICATE, CSR, DirectoryError, FAMILY, KEY, MASTER, STORE, hsm_directories, read_settings,
};
use crate::storage::private_files::{WriteError, write_new};
use crate::storage::settings::Settings;
use crate::storage::store::{self, Store};
use crate::storage::vault::{self, CryptoError, Family, MasterKey, Vault, random_key};
use files::{AccessError, ReadError, limit, os_error_text, unreadable};
use hsm::Hsm;
use wire::anchor::Anchor;
use wire::{certificate, pem_file};

pub use packed::PackedHsm;

/// The contents of a backup. `State` is [`Hsm`] or [`PackedHsm`].
#[expect(missing_docs, reason = "the types are self-explanatory")]
pub struct Backup<State = Hsm> {
    /// The HSM as of its last acknowledged change.
    pub hsm: State,
    pub settings: Settings,
    /// The files that a clone shares with its source, by name: the cluster's key and certificates, and the key of the
    /// clone family, which consists of a cluster and all its clones. If the setting `client_ca` is a relative path,
    /// that file is here too.
    pub files: BTreeMap<String, Zeroizing<Vec<u8>>>,
    /// When the backup was made, to the second. Releases before 2.0.0 did not record that.
    made: Option<OffsetDateTime>,
    /// The master key that encrypts the keys in `hsm`. A clone gets a new master key.
    master: Zeroizing<Vec<u8>>,
}

/// The encrypted part of a backup. The HSM is a store snapshot and the settings are JSON. Both are versioned
/// separately, so this format need not change with them. Since release 2.0.0, the backup's Unix time follows.
#[derive(Serialize, Deserialize)]
struct Content {
    snapshot: Bytes,
    settings: String,
    files: BTreeMap<String, Zeroizing<Vec<u8>>>,
    master: Zeroizing<Vec<u8>>,
}

/// An error from creating or reading a backup.
#[derive(Debug, thiserror::Error)]
#[expect(missing_docs, reason = "the error messages describe the variants")]
pub enum BackupError {
    #[error(transparent)]
    Directory(#[from] DirectoryError),
    #[error("{directory}: the running HSM does not respond: {error}", directory = .0.display(), error = os_error_text(.1))]
    Running(PathBuf, io::Error),
    #[error(transparent)]
    Write(#[from] WriteError),
    #[error(transparent)]
    Unreadable(#[from] ReadError),
    #[error("{}: the cluster is not initialized", .0.display())]
    NotInitialized(PathBuf),
    #[error("{}: not the key of a backup", .0.display())]
    NotAKey(PathBuf),
    #[error("{}: not a backup of this program", .0.display())]
    NotABackup(PathBuf),
    #[error("{}: a newer hsmd made this backup; use that one, or a newer one", .0.display())]
    Newer(PathBuf),
    #[error("{}: made in a rehearsal, so it has a copy's state, not the real HSM's; use another backup", .0.display())]
    Rehearsed(PathBuf),
    #[error("{}: the backup is damaged, or {} is not its key", backup.display(), key.display())]
    Sealed { backup: PathBuf, key: PathBuf },
    #[error("{}: the keys in the backup cannot be decrypted", .0.display())]
    Keys(PathBuf),
    #[error("the HSM's state cannot be converted to or from a snapshot")]
    Snapshot,
    #[error(transparent)]
    Crypto(#[from] CryptoError),
}

/// The reason why a backup cannot be restored, or why the restored HSM would not start.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
#[expect(missing_docs, reason = "the error messages describe the variants")]
pub enum BackupDefect {
    #[error("the HSM's {STORE} has keys that its {MASTER} does not decrypt")]
    UndecryptableKeys,
    #[error("the HSM's {0} is not a valid key file")]
    InvalidKeyFile(&'static str),
    #[error("the backup has the file {0:?}, which belongs in no backup")]
    UnexpectedFile(String),
    #[error(
        "the HSM's {0} is not a valid certificate, so a copy of that HSM starts only after you replace that file; \
         its users and keys are intact"
    )]
    InvalidCertificateFile(&'static str),
}

impl BackupDefect {
    /// Returns what the defect means for the backup, as the end of a sentence that begins with "this backup".
    #[must_use]
    pub fn consequence(&self) -> &'static str {
        match self {
            Self::UndecryptableKeys | Self::InvalidKeyFile(_) | Self::UnexpectedFile(_) => {
                "cannot be restored"
            }
            Self::InvalidCertificateFile(_) => "needs a repair",
        }
    }
}

/// The magic bytes of a backup. The digit is the format version.
const MAGIC: &[u8; 8] = b"CHSMBAK2";

/// Stands in place of [`MAGIC`] in a backup that an earlier release has made of a rehearsal's copy. Such a backup must
/// never be taken for one of the real HSM.
const REHEARSED: &[u8; 8] = b"CHSMBAKR";

/// The files that a clone shares with its source.
pub(super) const SHARED: [&str; 4] = [KEY, CERTIFICATE, CA, FAMILY];

/// Returns the default path of a backup's key.
#[must_use]
pub fn key_file(backup: &Path) -> PathBuf {
    let mut name = backup.as_os_str().to_owned();
    name.push(".key");
    PathBuf::from(name)
}

impl Backup {
    /// Backs up a running or stopped HSM.
    ///
    /// # Errors
    ///
    /// Fails if a running HSM does not respond, or the directory cannot be read.
    pub fn of(directory: &Path) -> Result<Self, BackupError> {
        Self::of_snapshot(directory, Self::snapshot_of(directory)?.as_ref())
    }

    /// Checks that a directory can be backed up, and returns the snapshot of its HSM if that is running.
    pub(super) fn snapshot_of(directory: &Path) -> Result<Option<Bytes>, BackupError> {
        // The directory must be that of one HSM, not that of a cluster.
        if hsm_directories(directory)?.as_slice() != [directory] {
            return Err(DirectoryError::Cluster(directory.to_owned()).into());
        }
        if directory.join(CSR).exists() {
            return Err(BackupError::NotInitialized(directory.to_owned()));
        }
        request_snapshot(directory)
    }

    /// Completes a backup from the result of [`snapshot_of`](Self::snapshot_of).
    pub(super) fn of_snapshot(directory: &Path, snapshot: Option<&Bytes>) -> Result<Self, BackupError> {
        let hsm = snapshot.map_or_else(|| read_hsm(directory), |it| decode_response(directory, it))?;
        Self::with(directory, hsm)
    }

    /// Creates a backup from the files in an HSM's directory and from `hsm`, the state of that HSM.
    ///
    /// # Errors
    ///
    /// Fails if the cluster is not initialized, or the directory cannot be read.
    pub fn with(directory: &Path, hsm: Hsm) -> Result<Self, BackupError> {
        if directory.join(CSR).exists() {
            return Err(BackupError::NotInitialized(directory.to_owned()));
        }
        let settings = read_settings(directory)?;
        let read = |name: &str| read(&directory.join(name));
        let names = file_names(&settings);
        let files = names.into_iter().map(|name| Ok((name.to_owned(), read(name)?)));
        let files = files.collect::<Result<_, BackupError>>()?;
        let made = Some(OffsetDateTime::now_utc().truncate_to_second());
        Ok(Self { hsm, settings, files, made, master: read(MASTER)? })
    }

    /// Encrypts the backup into a new file. The key file is created if it does not exist.
    ///
    /// # Errors
    ///
    /// Fails if the backup already exists, or a file cannot be written.
    pub fn write(&self, backup: &Path, key: &Path) -> Result<(), BackupError> {
        self.write_with(encode_snapshot(&self.hsm)?, backup, key)
    }

    /// Reads a backup, and [verifies](Self::verify) that it can be restored, but accepts invalid certificates. The
    /// backup may be the only copy of its keys, and the certificates can be replaced after the restoration.
    ///
    /// # Errors
    ///
    /// Fails if the file is not a backup, was altered, or cannot be restored.
    pub fn read(backup: &Path, key: &Path) -> Result<Self, BackupError> {
        let file = read_if_backup(backup).map_err(unreadable(backup))?;
        let file = file.ok_or_else(|| BackupError::NotABackup(backup.to_owned()))?;
        let secret = read(key)?;
        let with_path = |error: fn(PathBuf) -> BackupError| error(backup.to_owned());
        let (magic, sealed) = file.split_first_chunk().ok_or_else(|| with_path(BackupError::NotABackup))?;
        let decode = match magic {
            REHEARSED => return Err(with_path(BackupError::Rehearsed)),
            MAGIC => Self::decode,
            earlier::MAGIC => earlier::decode,
            _ => return Err(with_path(BackupError::Newer)),
        };
        let undecryptable = || BackupError::Sealed { backup: backup.to_owned(), key: key.to_owned() };
        let secret = master_key(&secret).ok_or_else(|| BackupError::NotAKey(key.to_owned()))?;
        let plaintext = vault::open_with(&secret, magic, sealed).ok_or_else(undecryptable)?;
        // The contents are authentic, so if they cannot be decoded, a later release wrote them.
        let content = decode(&plaintext).ok_or_else(|| with_path(BackupError::Newer))?;
        match content.verify_without_certificates() {
            Ok(()) => Ok(content),
            Err(BackupDefect::UndecryptableKeys | BackupDefect::InvalidKeyFile(MASTER | FAMILY)) => {
                Err(with_path(BackupError::Keys))
            }
            Err(defect) => Err(unreadable(backup)(io::Error::new(io::ErrorKind::InvalidData, defect)).into()),
        }
    }

    /// Checks that the backup can be restored, which includes decrypting every key in it.
    ///
    /// Creating and writing a backup do not check this, because even a damaged HSM is backed up before it is deleted.
    ///
    /// # Errors
    ///
    /// Returns the first defect that is found.
    pub fn verify(&self) -> Result<(), BackupDefect> {
        self.verify_without_certificates()?;

        // An HSM reads its certificates in the same way when it starts. Their dates are not checked here, because an
        // expired certificate can be renewed.
        let chain = |name: &str| pem_file::chain(Path::new(name), self.files.get(name)?).ok();
        let own_chain = chain(CERTIFICATE).unwrap_or_default();
        if own_chain.first().is_none_or(|own| certificate::parse(own).is_err()) {
            return Err(BackupDefect::InvalidCertificateFile(CERTIFICATE));
        }
        if chain(CA).is_none_or(|chain| Anchor::from_chain(&chain, Path::new(CA)).is_err()) {
            return Err(BackupDefect::InvalidCertificateFile(CA));
        }
        Ok(())
    }

    fn verify_without_certificates(&self) -> Result<(), BackupDefect> {
        let expected = file_names(&self.settings);
        if let Some(name) = self.files.keys().find(|name| !expected.contains(name.as_str())) {
            return Err(BackupDefect::UnexpectedFile(name.clone()));
        }

        self.family().ok_or(BackupDefect::InvalidKeyFile(FAMILY))?;
        let vault = self.vault().ok_or(BackupDefect::InvalidKeyFile(MASTER))?;
        if vault.count_undecryptable(&self.hsm) > 0 {
            return Err(BackupDefect::UndecryptableKeys);
        }

        // A restoration calls `certify` for its new HSMs, which fails if the cluster's key is invalid. An empty list of
        // HSMs is enough to check the key in the same way.
        match self.cluster_key() {
            Some(key) if ManufacturerPki::certify(&[], key).is_ok() => Ok(()),
            Some(_) | None => Err(BackupDefect::InvalidKeyFile(KEY)),
        }
    }

    fn decode(plaintext: &[u8]) -> Option<Self> {
        let (Content { snapshot, settings, files, master }, rest) =
            postcard::take_from_bytes(plaintext).ok()?;
        let seconds: Option<i64> = postcard::from_bytes(rest).unwrap_or_default();
        let made = seconds.and_then(|seconds| OffsetDateTime::from_unix_timestamp(seconds).ok());
        let hsm = Hsm::read_snapshot(&snapshot).ok()?;
        Some(Self { hsm, settings: serde_json::from_str(&settings).ok()?, files, made, master })
    }

    /// Returns when the backup was made, as in `2027-01-05T12:00:00Z`, if that is known.
    #[must_use]
    pub fn time_made(&self) -> Option<String> {
        self.made?.format(&Rfc3339).ok()
    }

    /// Returns the HSM with its keys encrypted under another master key.
    ///
    /// # Errors
    ///
    /// Fails if a key cannot be decrypted.
    pub fn hsm_under(&self, master: &MasterKey) -> Result<Hsm, CryptoError> {
        let family = self.family().ok_or(CryptoError)?;
        let from = self.vault().ok_or(CryptoError)?;
        let to = Vault::new(master, &family)?;
        self.hsm.rewrapped(|material| to.encrypt_value(&from.value(material)?))
    }

    /// Returns the HSM with its keys encrypted under the master key in another HSM's directory.
    pub(super) fn hsm_for(&self, directory: &Path) -> Result<Hsm, BackupError> {
        let path = directory.join(MASTER);
        let master = master_key(&read(&path)?).ok_or(DirectoryError::BadKey(path))?;
        Ok(self.hsm_under(&master)?)
    }

    /// Returns the setting `client_ca` and the contents of that file, if the backup has the file.
    pub(super) fn client_ca(&self) -> Option<(&Path, &[u8])> {
        let name = relative_client_ca(&self.settings)?;
        Some((Path::new(name), self.files.get(name)?.as_slice()))
    }

    /// Returns the cluster's private key in PEM.
    pub(super) fn cluster_key(&self) -> Option<&str> {
        std::str::from_utf8(self.files.get(KEY)?).ok()
    }

    fn family(&self) -> Option<Family> {
        Family::from_bytes(self.files.get(FAMILY)?)
    }

    fn vault(&self) -> Option<Vault> {
        Vault::new(&master_key(&self.master)?, &self.family()?).ok()
    }
}

impl<State> Backup<State> {
    /// Writes the backup, with `snapshot` as its HSM.
    fn write_with(&self, snapshot: Bytes, backup: &Path, key: &Path) -> Result<(), BackupError> {
        if backup.exists() {
            return Err(WriteError::Exists(backup.to_owned()).into());
        }
        let secret = read_or_create_key(key)?;
        let sealed = vault::seal_with(&secret, MAGIC, &self.encode(snapshot).ok_or(CryptoError)?)?;
        // If this write fails, keep even a new key file: another process may just have made a backup with it.
        Ok(write_new(backup, &[MAGIC.as_slice(), &sealed].concat())?)
    }

    fn encode(&self, snapshot: Bytes) -> Option<Zeroizing<Vec<u8>>> {
        let Self { hsm: _, settings, files, made, master } = self;
        let content = Content {
            snapshot,
            settings: serde_json::to_string(settings).ok()?,
            files: files.clone(),
            master: master.clone(),
        };
        postcard::to_vec(&(content, made.map(OffsetDateTime::unix_timestamp))).map(Zeroizing::new).ok()
    }
}

/// Reads the state of a running or stopped HSM, and changes no file.
pub(super) fn read_hsm(directory: &Path) -> Result<Hsm, BackupError> {
    if let Some(snapshot) = request_snapshot(directory)? {
        return decode_response(directory, &snapshot);
    }

    // The HSM is not running, so read its store directly.
    let path = directory.join(STORE);
    let (_, hsm) = Store::open_to_read(&path).map_err(|error| DirectoryError::Store(path, error))?;
    Ok(hsm)
}

/// Returns the snapshot of a running HSM, or `None` if the HSM is stopped.
fn request_snapshot(directory: &Path) -> Result<Option<Bytes>, BackupError> {
    control::request_snapshot(directory).map_err(|error| BackupError::Running(directory.to_owned(), error))
}

/// Decodes the snapshot that a running HSM has sent.
fn decode_response(directory: &Path, snapshot: &[u8]) -> Result<Hsm, BackupError> {
    Hsm::read_snapshot(snapshot)
        .map_err(|_| BackupError::Running(directory.to_owned(), io::ErrorKind::InvalidData.into()))
}

fn encode_snapshot(hsm: &Hsm) -> Result<Bytes, BackupError> {
    store::snapshot(hsm).map(Bytes::from).map_err(|_| BackupError::Snapshot)
}

/// Returns the names of the files in the backup of an HSM with these settings.
fn file_names(settings: &Settings) -> BTreeSet<&str> {
    SHARED.into_iter().chain(relative_client_ca(settings)).collect()
}

/// Returns the path of the CA for client certificates, if that path is relative. A relative path starts at the HSM's
/// directory, so a clone needs a copy of the file.
fn relative_client_ca(settings: &Settings) -> Option<&str> {
    settings.client_ca.as_ref().filter(|file| file.is_relative())?.to_str()
}

/// Reads the backup key, creating it on first use. If several backups race, all use the key that was written
/// first.
fn read_or_create_key(path: &Path) -> Result<MasterKey, BackupError> {
    if !path.exists() {
        match write_new(path, random_key()?.as_slice()) {
            Ok(()) | Err(WriteError::Exists(_)) => {}
            Err(error) => return Err(error.into()),
        }
    }
    master_key(&read(path)?).ok_or_else(|| BackupError::NotAKey(path.to_owned()))
}

/// Reads a backup from a file or a pipe. If the first bytes are not those of a backup, returns `None` without reading
/// the rest, which may be large.
fn read_if_backup(path: &Path) -> Result<Option<Vec<u8>>, AccessError> {
    let mut file = files::open_within(path, limit::STATE)?.take(limit::STATE.saturating_add(1));
    let mut content = Vec::new();
    file.by_ref().take(files::BACKUP_MAGIC.len() as u64).read_to_end(&mut content)?;
    if content != files::BACKUP_MAGIC {
        return Ok(None);
    }

    file.read_to_end(&mut content)?;
    if content.len() as u64 > limit::STATE {
        Err(AccessError::TooLarge(limit::STATE))
    } else {
        Ok(Some(content))
    }
}

/// Reads a file or a pipe: a backup's key may come straight from another program.
fn read(path: &Path) -> Result<Zeroizing<Vec<u8>>, ReadError> {
    files::read_or_pipe(path, limit::CONFIG).map(Zeroizing::new).map_err(unreadable(path))
}

fn master_key(bytes: &[u8]) -> Option<MasterKey> {
    <[u8; 32]>::try_from(bytes).ok().map(Zeroizing::new)
}
