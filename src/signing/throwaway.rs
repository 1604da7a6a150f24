//! The throw-away keys of officers on test clusters. `#! sign --officer NAME` generates such a key, so that a test can
//! approve operations without anybody's real key.
//!
//! On a real cluster, a registered throw-away key could lock a quorum for good, because only the test cluster has its
//! private half. That is an easy mistake: a test run leaves the public key and its signed registration token behind,
//! under the very file names that the real procedure uses.
//!
//! So the public key has a PEM label of its own. Other programs reject that label, and this program accepts it only if
//! the same process has signed with the key. A process signs with throw-away keys only on a test cluster, and no
//! process mixes test clusters with others.

use std::collections::BTreeMap;
use std::fs;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

use aws_lc_rs::encoding::{AsDer, Pkcs8V1Der};
use aws_lc_rs::rsa::{KeyPair, KeySize};
use pem::Pem;
use tempfile::NamedTempFile;

use super::private_key::{PrivateKey, PrivateKeyError, PrivateKeyPem};
use files::os_error_text;

/// The PEM label of a throw-away key's public half.
pub(super) const LABEL: &str = "THROWAWAY PUBLIC KEY";

/// The directory of the keys, inside that of a cluster.
const DIRECTORY: &str = "officers";

/// The keys that this process has used, by the path of their file. If the cluster has no directory, the path is just a
/// name such as `alice.key`, and no file exists. All such clusters share their keys, because generating a key is slow.
static KEYS: Mutex<BTreeMap<PathBuf, Arc<PrivateKey>>> = Mutex::new(BTreeMap::new());

#[derive(Debug, thiserror::Error)]
pub(crate) enum ThrowawayError {
    #[error(transparent)]
    Key(#[from] PrivateKeyError),
    #[error("{path}: {error}", path = .0.display(), error = os_error_text(.1))]
    File(PathBuf, io::Error),
}

/// Returns an officer's key, which is generated on first use. A cluster with a directory keeps it there, so that it
/// lasts as long as the quorum that depends on it. `name` must be a valid user name.
pub(crate) fn key(name: &str, cluster: Option<&Path>) -> Result<Arc<PrivateKey>, ThrowawayError> {
    let directory = cluster.map(|cluster| cluster.join(DIRECTORY));
    let path = directory.clone().unwrap_or_default().join(format!("{}.key", name.to_ascii_lowercase()));
    let mut keys = KEYS.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(key) = keys.get(&path) {
        return Ok(Arc::clone(key));
    }
    let pem = match &directory {
        Some(directory) => load_or_create(directory, &path)?,
        None => PrivateKeyPem::parse(generate()?.as_bytes())?,
    };
    let key = Arc::new(pem.open(None)?.labelled(LABEL));
    keys.insert(path, Arc::clone(&key));
    Ok(key)
}

/// Returns whether this process has the throw-away key with this public half.
pub(super) fn is_in_use(public_der: &[u8]) -> bool {
    let keys = KEYS.lock().unwrap_or_else(PoisonError::into_inner);
    keys.values().any(|key| key.public_der().is_ok_and(|der| der == public_der))
}

fn load_or_create(directory: &Path, path: &Path) -> Result<PrivateKeyPem, ThrowawayError> {
    let failed = |error| ThrowawayError::File(path.to_owned(), error);
    if !path.exists() {
        fs::create_dir_all(directory).map_err(failed)?;
        let mut file = NamedTempFile::new_in(directory).map_err(failed)?;
        file.write_all(generate()?.as_bytes()).and_then(|()| file.as_file().sync_all()).map_err(failed)?;
        // Another program on this cluster may have written the file meanwhile. Then both programs use that key.
        if let Err(failure) = file.persist_noclobber(path)
            && failure.error.kind() != io::ErrorKind::AlreadyExists
        {
            return Err(failed(failure.error));
        }
    }
    Ok(PrivateKeyPem::load(&path.to_string_lossy())?)
}

fn generate() -> Result<String, PrivateKeyError> {
    let pair = KeyPair::generate(KeySize::Rsa2048).map_err(|_| PrivateKeyError::Unusable)?;
    let pkcs8 = AsDer::<Pkcs8V1Der<'_>>::as_der(&pair).map_err(|_| PrivateKeyError::Unusable)?;
    Ok(pem::encode(&Pem::new("PRIVATE KEY", pkcs8.as_ref())))
}
