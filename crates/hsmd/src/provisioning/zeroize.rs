//! Zeroizes an HSM: erases its users, its keys and the owner's certificates, and leaves it uninitialized.
//!
//! The HSM keeps its identity, its audit log, and what it had before it was first initialized: the hardware
//! certificates, the cluster's key and the key that the cluster shares with its clones. Repeating an interrupted
//! zeroization completes it.

use std::fs::{self, OpenOptions};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use super::init::{InitError, first_history};
use super::pki;
use crate::engine::clock::Clock;
use crate::storage::directory::{
    CA, CERTIFICATE, CSR, DirectoryError, HARDWARE_SIGNED, HsmDirectory, KEY, MASTER, STORE, ZEROIZED,
};
use crate::storage::next_store::{NextStoreError, create_next_store};
use crate::storage::ownership::HsmOwner;
use crate::storage::private_files::{WriteError, remove, replace};
use crate::storage::store::StoreError;
use crate::storage::vault::{CryptoError, random_key};
use files::{ReadError, unreadable};
use wire::certificate::{SUBJECT, parse};
use wire::pem_file::{PemError, load_only};

/// An error from zeroizing an HSM.
#[derive(Debug, thiserror::Error)]
#[expect(missing_docs, reason = "the error messages describe the variants")]
pub enum ZeroizeError {
    #[error(transparent)]
    Directory(#[from] DirectoryError),
    #[error("{}: this HSM is running; stop it before you zeroize it", .0.display())]
    Running(PathBuf),
    #[error(transparent)]
    Init(#[from] InitError),
    #[error(transparent)]
    Pem(#[from] PemError),
    #[error(transparent)]
    Unreadable(#[from] ReadError),
    #[error("cannot create the CSR: {0}")]
    Csr(String),
    #[error(transparent)]
    Crypto(#[from] CryptoError),
    #[error("{0}; zeroize the HSM again to complete it")]
    Unwritable(#[from] WriteError),
    #[error("{0}; zeroize the HSM again to complete it")]
    Store(#[from] NextStoreError),
}

/// A stopped HSM that is about to be zeroized. It cannot be started while this value exists.
pub struct ZeroizeTarget {
    path: PathBuf,
    directory: HsmDirectory,
}

impl ZeroizeTarget {
    /// Opens and locks an HSM's directory.
    ///
    /// # Errors
    ///
    /// Fails if the directory is not an HSM's, or the HSM is running.
    pub fn open(path: &Path) -> Result<Self, ZeroizeError> {
        match HsmDirectory::open(path) {
            Ok(directory) => Ok(Self { path: path.to_owned(), directory }),
            Err(DirectoryError::Store(_, StoreError::InUse)) => Err(ZeroizeError::Running(path.to_owned())),
            Err(error) => Err(error.into()),
        }
    }

    /// Returns the HSM's ID, which the owner types to confirm.
    #[must_use]
    pub fn hsm_id(&self) -> &str {
        &self.directory.hsm.identity().hsm_id
    }

    /// Zeroizes the HSM.
    ///
    /// # Errors
    ///
    /// Fails if a file cannot be read or written.
    pub fn zeroize(self) -> Result<(), ZeroizeError> {
        let Self { path, directory: HsmDirectory { store, hsm, vault, .. } } = self;
        let file = |name| path.join(name);
        let csr = recreate_csr(&file(KEY), &file(HARDWARE_SIGNED))?;
        let first_events = first_history(hsm.identity().clone(), &vault)?;
        let (hsm, audit_record) = hsm.zeroized(&first_events, Clock::default().now());
        let next_store = create_next_store(&path, &store, &hsm, &audit_record)?;
        let owner = HsmOwner::of(&path);
        owner.give(&next_store);

        owner.replace(&file(ZEROIZED), &[])?;
        // Once it has a CSR, the HSM counts as uninitialized and serves no client, whatever files remain.
        owner.replace(&file(CSR), csr.as_bytes())?;
        // The file system may retain parts of the old store. Without the old master key, the keys in those parts cannot
        // be decrypted.
        overwrite_with_zeros(&file(MASTER)).map_err(unreadable(&file(MASTER)))?;
        replace(&file(MASTER), random_key()?.as_slice())?;
        // Loses nothing: the user has asked to erase this store.
        fs::rename(&next_store, file(STORE)).map_err(unreadable(&file(STORE)))?;
        drop(store);
        for name in [CERTIFICATE, CA] {
            if file(name).exists() {
                remove(&file(name))?;
            }
        }
        Ok(())
    }
}

/// Recreates the CSR that the cluster had when it was new.
fn recreate_csr(key: &Path, certificate: &Path) -> Result<String, ZeroizeError> {
    let der = load_only(certificate)?;
    let parsed = parse(&der).map_err(|error| PemError::Unusable(certificate.to_owned(), error))?;
    let name = parsed.subject().iter_common_name().next().and_then(|name| name.as_str().ok());
    // The common name is `HSM:<digits>:PARTN:4, for FIPS mode`, and only the digits differ between clusters.
    let digits = name.and_then(|name| name.strip_prefix(SUBJECT)?.split(':').next()).unwrap_or_default();
    let key = files::read_regular_text(key, files::limit::CONFIG).map_err(unreadable(key))?;
    pki::request(&key, digits).map_err(|error| ZeroizeError::Csr(error.to_string()))
}

fn overwrite_with_zeros(path: &Path) -> io::Result<()> {
    let mut file = OpenOptions::new().write(true).open(path)?;
    let length = usize::try_from(file.metadata()?.len()).unwrap_or_default();
    file.write_all(&vec![0; length])?;
    file.sync_all()
}
