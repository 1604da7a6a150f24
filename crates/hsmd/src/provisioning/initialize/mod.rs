//! Initializes a cluster: installs the certificate that its owner's CA made from the CSR.
//!
//! First everything is checked, with every HSM's store open, so that none can run meanwhile. Then each folder gets
//! the users and keys of the cluster's other HSMs if it has any, and both certificates, which do not count as long as its CSR is there, and last the CSRs are removed. If this is
//! interrupted, doing it again completes it: a folder without a CSR is left alone if it has the same certificates.

mod signed;

use std::path::{Path, PathBuf};

use super::rejoin::{RejoinError, rejoin};
use crate::storage::folder::{CA, CERTIFICATE, CSR, Folder, FolderError, ZEROIZED, hsm_folders};
use crate::storage::private_files::{WriteError, remove, replace};
use crate::storage::store::StoreError;
use signed::{MAX_ANCHOR, anchor_pem};
use wire::anchor::{Anchor, AnchorError};
use wire::certificate::Distrust;
use wire::pem_file::PemError;

pub use signed::{Given, Signed, Source};

/// Why a cluster was not initialized. Nothing was changed, except in the case of
/// [`Unwritable`](Self::Unwritable).
#[derive(Debug, thiserror::Error)]
#[expect(missing_docs, reason = "the messages say it")]
pub enum InitializeError {
    #[error(transparent)]
    Folder(#[from] FolderError),
    /// An HSM reads its certificates only at its start.
    #[error("{}: this HSM is running; stop it before you initialize the cluster", .0.display())]
    Running(PathBuf),
    #[error("{}: the cluster is already initialized", .0.display())]
    Already(PathBuf),
    /// Perhaps an earlier initialization was interrupted, and these are not the same files.
    #[error("{}: already initialized with other certificates; the rest of the cluster needs the same", .0.display())]
    AlreadyOtherwise(PathBuf),
    /// Consoles would trust another CA.
    #[error("{}: exists and is not the trust anchor; the console's configuration refers to it", .0.display())]
    OtherConsoleCa(PathBuf),
    /// One of the two files does not hold valid certificates.
    #[error(transparent)]
    File(#[from] PemError),
    /// The guide allows only these.
    #[error("{path}: the trust anchor's key is {1}; it must be RSA-2048, RSA-3072, RSA-4096, P-256, P-384 or P-521", path = .0.display())]
    AnchorKey(PathBuf, String),
    #[error("{}: the trust anchor is larger than {MAX_ANCHOR} bytes", .0.display())]
    AnchorSize(PathBuf),
    /// The trust anchor does not lead to a self-signed root.
    #[error(transparent)]
    Anchor(#[from] AnchorError),
    #[error("{}: not a CA certificate: its extensions do not allow it to sign certificates", .0.display())]
    NotACa(PathBuf),
    #[error("{}: not for the cluster's key; it must be made from this cluster's CSR", .0.display())]
    OtherKey(PathBuf),
    #[error("{}: not vouched for by {}: {source}", certificate.display(), trust_anchor.display())]
    NotEndorsed { certificate: PathBuf, trust_anchor: PathBuf, source: Distrust },
    #[error(transparent)]
    Rejoin(#[from] RejoinError),
    /// Some HSMs may be initialized.
    #[error("{0}; initialize the cluster again to complete it")]
    Unwritable(#[from] WriteError),
}

/// An HSM that is not running, as its store is open here.
struct StoppedHsm {
    path: PathBuf,
    folder: Folder,
}

/// Initializes a stopped cluster, or the one HSM of a folder.
///
/// # Errors
///
/// If an HSM is running, or the files are not what the cluster's CSR asked for.
pub fn initialize(dir: &Path, signed: &Signed) -> Result<(), InitializeError> {
    let hsms: Vec<StoppedHsm> = hsm_folders(dir)?.into_iter().map(hold).collect::<Result<_, _>>()?;
    let is_waiting = |hsm: &StoppedHsm| hsm.folder.certificates.owner.is_none();
    // If the HSMs were initialized one by one, the console still lacks its CA.
    if !hsms.iter().any(is_waiting) && dir.join(CA).exists() {
        return Err(InitializeError::Already(dir.to_owned()));
    }
    let (owner, anchor) = signed.check_all(&hsms)?;
    let consoles = consoles_ca(dir, &hsms, &anchor)?;
    // This closes the stores of the others, which may be copied from.
    let waiting: Vec<StoppedHsm> = hsms.into_iter().filter(is_waiting).collect();
    for hsm in &waiting {
        rejoin(&hsm.path, &hsm.folder, signed.member())?;
        replace(&hsm.path.join(CA), anchor_pem(&anchor).as_bytes())?;
        replace(&hsm.path.join(CERTIFICATE), owner.cluster.pem().as_bytes())?;
    }
    if let Some(folder) = consoles {
        replace(&folder.join(CA), anchor_pem(&anchor).as_bytes())?;
    }
    // Last, as an HSM without its CSR counts as initialized: until then it ignores what was written above.
    let files = waiting.iter().flat_map(|hsm| [CSR, ZEROIZED].map(|name| hsm.path.join(name)));
    Ok(files.filter(|file| file.exists()).try_for_each(|file| remove(&file))?)
}

fn hold(path: PathBuf) -> Result<StoppedHsm, InitializeError> {
    match Folder::open(&path) {
        Ok(folder) => Ok(StoppedHsm { path, folder }),
        Err(FolderError::Store(_, StoreError::InUse)) => Err(InitializeError::Running(path)),
        Err(error) => Err(error.into()),
    }
}

/// The folder where the console's configuration expects the CA, if it has to be written there. If `dir` is an HSM's
/// folder, it gets the CA with the HSM's files.
fn consoles_ca<'a>(
    dir: &'a Path,
    hsms: &[StoppedHsm],
    anchor: &Anchor,
) -> Result<Option<&'a Path>, InitializeError> {
    let path = dir.join(CA);
    match (hsms.iter().any(|hsm| hsm.path == dir), Anchor::load(&path)) {
        (true, _) => Ok(None),
        (false, Err(AnchorError::Missing(_))) => Ok(Some(dir)),
        (false, Ok(there)) if there == *anchor || there.chain() == [anchor.der()] => Ok(None),
        (false, Ok(_) | Err(_)) => Err(InitializeError::OtherConsoleCa(path)),
    }
}
