//! Initializes a cluster: installs the certificate that the owner's CA issued from the CSR.
//!
//! Everything is validated first, with every HSM's store open so that none can start meanwhile. Then each HSM gets the
//! users and keys of the cluster's other members, if any. It also gets the cluster's certificate and the CA's
//! certificate, which is called the *trust anchor*. The CSRs are removed last; until then the certificates have no
//! effect.
//!
//! Repeating an interrupted initialization completes it: an HSM without a CSR is skipped if it has the same
//! certificates.

mod signed;

use std::path::{Path, PathBuf};

use super::rejoin::{RejoinError, rejoin};
use crate::storage::directory::{
    CA, CERTIFICATE, CSR, DirectoryError, HsmDirectory, ZEROIZED, hsm_directories,
};
use crate::storage::ownership::HsmOwner;
use crate::storage::private_files::{WriteError, remove, replace_shared};
use crate::storage::store::StoreError;
use signed::{MAX_ANCHOR, anchor_pem};
use wire::anchor::{Anchor, AnchorError};
use wire::certificate::TrustError;
use wire::pem_file::PemError;

pub use signed::{PemInput, SignedCertificates, Source};

/// An error from initializing a cluster. Nothing was changed, except perhaps after [`Unwritable`](Self::Unwritable) or
/// [`Rejoin`](Self::Rejoin).
#[derive(Debug, thiserror::Error)]
#[expect(missing_docs, reason = "the error messages describe the variants")]
pub enum InitializeError {
    #[error(transparent)]
    Directory(#[from] DirectoryError),
    /// The HSM is running, and reads its certificates only at startup.
    #[error("{}: this HSM is running; stop it before you initialize the cluster", .0.display())]
    Running(PathBuf),
    #[error("{}: the cluster is already initialized", .0.display())]
    Already(PathBuf),
    /// An earlier initialization, perhaps interrupted, used different certificates.
    #[error("{}: already initialized with other certificates; the rest of the cluster needs the same", .0.display())]
    AlreadyOtherwise(PathBuf),
    /// The cluster's directory has another CA, which clients would trust.
    #[error("{}: exists and is not the trust anchor; the console's configuration refers to it", .0.display())]
    OtherConsoleCa(PathBuf),
    /// One of the two files does not hold valid certificates.
    #[error(transparent)]
    File(#[from] PemError),
    /// The anchor's key is not of a type that AWS's guide allows.
    #[error("{path}: the trust anchor's key is {1}; it must be RSA-2048, RSA-3072, RSA-4096, P-256, P-384 or P-521", path = .0.display())]
    AnchorKey(PathBuf, String),
    #[error("{}: the trust anchor is larger than {MAX_ANCHOR} bytes", .0.display())]
    AnchorSize(PathBuf),
    /// The trust anchor does not chain to a self-signed root.
    #[error(transparent)]
    Anchor(#[from] AnchorError),
    #[error("{}: not a CA certificate: its extensions do not allow it to sign certificates", .0.display())]
    NotACa(PathBuf),
    #[error("{}: not for the cluster's key; it must be made from this cluster's CSR", .0.display())]
    OtherKey(PathBuf),
    #[error("{}: not issued by {}: {source}", certificate.display(), trust_anchor.display())]
    NotEndorsed { certificate: PathBuf, trust_anchor: PathBuf, source: TrustError },
    #[error(transparent)]
    Rejoin(#[from] RejoinError),
    /// A write failed. Some HSMs may already be initialized.
    #[error("{0}; initialize the cluster again to complete it")]
    Unwritable(#[from] WriteError),
}

/// A stopped HSM, which cannot start while its store is open here.
struct StoppedHsm {
    path: PathBuf,
    directory: HsmDirectory,
}

/// Initializes a stopped cluster, or a single HSM.
///
/// # Errors
///
/// Fails if an HSM is running, or the certificates do not match the cluster's CSR.
pub fn initialize(dir: &Path, signed: &SignedCertificates) -> Result<(), InitializeError> {
    let hsms: Vec<StoppedHsm> =
        hsm_directories(dir)?.into_iter().map(open_stopped).collect::<Result<_, _>>()?;
    let is_uninitialized = |hsm: &StoppedHsm| hsm.directory.certificates.owner.is_none();
    // If the HSMs were initialized one by one, the cluster's directory still lacks the CA certificate. There is then
    // something left to do, although every HSM is initialized.
    if !hsms.iter().any(is_uninitialized) && dir.join(CA).exists() {
        return Err(InitializeError::Already(dir.to_owned()));
    }
    let (owner, anchor) = signed.check_all(&hsms)?;
    let ca_directory = client_ca_directory(dir, &hsms, &anchor)?;
    // Dropping the initialized HSMs closes their stores, so that `rejoin` can copy users and keys from them.
    let uninitialized: Vec<StoppedHsm> = hsms.into_iter().filter(is_uninitialized).collect();
    for hsm in &uninitialized {
        rejoin(&hsm.path, &hsm.directory, signed.member())?;
        HsmOwner::of(&hsm.path).replace(&hsm.path.join(CA), anchor_pem(&anchor).as_bytes())?;
        HsmOwner::of(&hsm.path).replace(&hsm.path.join(CERTIFICATE), owner.cluster.pem().as_bytes())?;
    }
    if let Some(directory) = ca_directory {
        replace_shared(&directory.join(CA), anchor_pem(&anchor).as_bytes())?;
    }
    // Remove the CSRs last: an HSM counts as initialized once its CSR is gone, and ignores the files above
    // until then.
    let files = uninitialized.iter().flat_map(|hsm| [CSR, ZEROIZED].map(|name| hsm.path.join(name)));
    Ok(files.filter(|file| file.exists()).try_for_each(|file| remove(&file))?)
}

fn open_stopped(path: PathBuf) -> Result<StoppedHsm, InitializeError> {
    match HsmDirectory::open(&path) {
        Ok(directory) => Ok(StoppedHsm { path, directory }),
        Err(DirectoryError::Store(_, StoreError::InUse)) => Err(InitializeError::Running(path)),
        Err(error) => Err(error.into()),
    }
}

/// Returns the directory in which the clients' CA still has to be written, if any. If `dir` is an HSM's
/// directory, the CA is written with that HSM's files.
fn client_ca_directory<'a>(
    dir: &'a Path,
    hsms: &[StoppedHsm],
    anchor: &Anchor,
) -> Result<Option<&'a Path>, InitializeError> {
    let path = dir.join(CA);
    let is_hsm_directory = hsms.iter().any(|hsm| hsm.path == dir);
    match (is_hsm_directory, Anchor::load(&path)) {
        (true, _) => Ok(None),
        (false, Err(AnchorError::Missing(_))) => Ok(Some(dir)),
        // An existing file may have the anchor's whole chain, or only its root.
        (false, Ok(existing)) if existing == *anchor || existing.chain() == [anchor.der()] => Ok(None),
        (false, Ok(_) | Err(_)) => Err(InitializeError::OtherConsoleCa(path)),
    }
}
