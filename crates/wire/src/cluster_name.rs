//! The name of a cluster: bytes that distinguish the cluster from every other, even from a clone that was created from
//! its backup. An HSM tells its clients the ID that is derived from the name.

use std::path::Path;

use aws_lc_rs::digest::{SHA256, digest};

use super::pem_file::{self, PemError};
use files::{limit, unreadable};
use protocol::message::ClusterId;

/// The file in an HSM's directory that holds the manufacturer's CA certificate.
pub const MANUFACTURER_ROOT: &str = "manufacturerRoot.crt";

/// The file that names the cluster of an HSM that was added later. See [`read_cluster_name`].
pub const CLUSTER_NAME: &str = "cluster.name";

/// Reads the name of the cluster from an HSM's directory.
///
/// HSMs that were created together share their manufacturer's certificate, which serves as the name by default. The
/// file [`CLUSTER_NAME`] overrides that default, for example in an HSM that joined the cluster later.
///
/// # Errors
///
/// Fails if the file cannot be read.
pub fn read_cluster_name(directory: &Path) -> Result<Vec<u8>, PemError> {
    let path = directory.join(CLUSTER_NAME);
    match files::read_regular(&path, limit::CONFIG).map_err(unreadable(&path)) {
        Err(error) if error.is_missing() => pem_file::load_first(&directory.join(MANUFACTURER_ROOT)),
        name => Ok(name?),
    }
}

/// Returns the ID that HSMs with this cluster name send to their clients.
#[must_use]
pub fn cluster_id(name: &[u8]) -> ClusterId {
    ClusterId(digest(&SHA256, name).as_ref().first_chunk().copied().unwrap_or_default())
}
