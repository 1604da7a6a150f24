//! Backups that keep their HSM in the form of its snapshot, for comparing all members of a cluster.
//!
//! The snapshot of a full HSM has about 3 MB, but the decoded HSM takes more than 20 MB. So the members are decoded one
//! at a time, and only their snapshots and their users are kept.

use std::collections::BTreeSet;
use std::path::Path;

use bytes::Bytes;

use super::{Backup, BackupError, encode_snapshot};
use hsm::Hsm;
use protocol::key::KeyHandle;

/// An HSM's snapshot, with the parts of the HSM by which members are compared.
#[derive(Clone)]
pub struct PackedHsm {
    /// The users, the settings and the certificates.
    pub(in crate::provisioning) without_keys: Hsm,
    keys_hash: Option<[u8; 32]>,
    snapshot: Bytes,
}

impl PackedHsm {
    /// Packs an HSM. Pass the `snapshot` from which it was decoded, if there is one, which saves encoding it.
    pub(in crate::provisioning) fn new(hsm: &Hsm, snapshot: Option<Bytes>) -> Result<Self, BackupError> {
        let snapshot = snapshot.map_or_else(|| encode_snapshot(hsm), Ok)?;
        Ok(Self { without_keys: hsm.without_keys(), keys_hash: hsm.keys_hash(), snapshot })
    }

    /// Works like [`Hsm::keys_behind`]. Members usually agree, and then neither is decoded.
    pub(in crate::provisioning) fn keys_behind(
        &self,
        other: &Self,
    ) -> Result<BTreeSet<KeyHandle>, BackupError> {
        if self.keys_hash.is_some() && self.keys_hash == other.keys_hash {
            return Ok(BTreeSet::new());
        }
        Ok(self.unpack()?.keys_behind(&other.unpack()?))
    }

    fn unpack(&self) -> Result<Hsm, BackupError> {
        Hsm::read_snapshot(&self.snapshot).map_err(|_| BackupError::Snapshot)
    }
}

impl Backup {
    /// Packs the HSM of this backup. For `snapshot`, see [`PackedHsm::new`].
    pub(in crate::provisioning) fn pack(
        self,
        snapshot: Option<Bytes>,
    ) -> Result<Backup<PackedHsm>, BackupError> {
        let Self { hsm, settings, files, made, master } = self;
        Ok(Backup { hsm: PackedHsm::new(&hsm, snapshot)?, settings, files, made, master })
    }
}

impl Backup<PackedHsm> {
    /// Encrypts the backup into a new file, without decoding the HSM. The key file is created if it does not exist.
    ///
    /// # Errors
    ///
    /// Fails if the backup already exists, or a file cannot be written.
    pub fn write(&self, backup: &Path, key: &Path) -> Result<(), BackupError> {
        self.write_with(self.hsm.snapshot.clone(), backup, key)
    }

    pub(in crate::provisioning) fn unpack(self) -> Result<Backup, BackupError> {
        let Self { hsm, settings, files, made, master } = self;
        Ok(Backup { hsm: hsm.unpack()?, settings, files, made, master })
    }
}
