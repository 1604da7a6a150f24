//! The format in which an HSM is stored. A store has snapshots of the whole HSM, and the events of each decision.
//!
//! Each stored value starts with a byte that gives its format. Every format that was ever written stays readable, and
//! `tests/earlier/` has an HSM in each format. When you change a stored type, move the old type to the module
//! `earlier`, and add a new format number.
//!
//! These files also read or keep an earlier format:
//!
//! | Crate | Files |
//! | --- | --- |
//! | `hsm` | `key_format.rs`, `event.rs`, `copied.rs`, `trust.rs`, `audit/stored.rs` |
//! | `hsmd` | `store/journal.rs`, `backup/earlier.rs`, `engine/core.rs`, `settings.rs`, `auditing/line.rs` |
//! | `protocol` | `operation.rs` and `refusal.rs`, whose order is stored; `key_properties.rs`, `migrated.rs` |

use imbl::OrdMap;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::Hsm;
use super::lives::Lives;
use super::replication::Records;
use super::stored_certificate::StoredCertificates;
use protocol::ClusterType;
use protocol::compare::Stamps;
use protocol::key::KeyHandle;
use protocol::key_properties::KeyProperties;
use protocol::mutual_tls::MutualTls;
use protocol::stored_certificate::CertificateId;
use protocol::user::UserId;

/// The current format of the events of one decision. Appending a variant to [`Event`](crate::Event) raises it, and
/// so does one of any enum within an event, such as the reply of a new operation.
pub const EVENTS: u8 = 7;

/// The current format of a snapshot, which is an [`Hsm`] and a list of tagged sections.
pub const SNAPSHOT: u8 = 13;

/// A section of a snapshot. If a section is missing, that part of the HSM keeps its default. So the same code reads the
/// snapshots from before and after a new section was added.
///
/// A new variant must be appended, and must raise [`SNAPSHOT`]: otherwise an earlier release would report the
/// store as damaged instead of newer.
#[derive(Serialize, Deserialize)]
enum Section {
    ClusterType(ClusterType),
    KeyProperties(Vec<(KeyHandle, KeyProperties)>),
    SessionsClosed(OrdMap<UserId, u64>),
    Certificates(StoredCertificates, OrdMap<CertificateId, u32>),
    MutualTls(MutualTls),
    Records(Records),
    CredentialsStamps(OrdMap<UserId, Stamps>),
    AccountsChanged(u64),
    Lives(Lives),
}

/// An error from decoding stored events or a snapshot.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StoredFormatError {
    /// A later release wrote the value.
    Newer,
    /// The value is corrupt.
    Damaged,
}

impl Hsm {
    /// Returns the contents of a snapshot, for serializing.
    #[must_use]
    pub fn snapshot(&self) -> impl Serialize {
        let sections = vec![
            Section::ClusterType(self.cluster_type),
            Section::KeyProperties(self.keys.properties()),
            Section::SessionsClosed(self.sessions_closed.clone()),
            Section::Certificates(self.certificates.clone(), self.certificates.changes.clone()),
            Section::MutualTls(self.mutual_tls.clone()),
            Section::Records(self.records.clone()),
            Section::CredentialsStamps(self.credentials_stamps.clone()),
            Section::AccountsChanged(self.accounts_changed),
            Section::Lives(self.lives.clone()),
        ];
        (self, sections)
    }

    /// Decodes a serialized [`snapshot`](Self::snapshot) without a format byte.
    #[must_use]
    pub fn from_snapshot(bytes: &[u8]) -> Option<Self> {
        let (mut hsm, sections): (Self, Vec<Section>) = decode_exact(bytes)?;
        for section in sections {
            match section {
                Section::ClusterType(cluster_type) => hsm.cluster_type = cluster_type,
                Section::KeyProperties(all) => hsm.keys.set_properties(all),
                Section::SessionsClosed(times) => hsm.sessions_closed = times,
                Section::Certificates(certificates, changes) => {
                    hsm.certificates = certificates;
                    hsm.certificates.changes = changes;
                }
                Section::MutualTls(mutual_tls) => hsm.mutual_tls = mutual_tls,
                Section::Records(records) => hsm.records = records.indexed(),
                Section::CredentialsStamps(stamps) => hsm.credentials_stamps = stamps,
                Section::AccountsChanged(time) => hsm.accounts_changed = time,
                Section::Lives(lives) => hsm.lives = lives,
            }
        }
        hsm.show_marks_of_encryption();
        Some(hsm)
    }

    /// Sets [`Key::has_encrypted`](crate::Key::has_encrypted), which only the records store.
    pub(crate) fn show_marks_of_encryption(&mut self) {
        for (key, _) in self.records.existing().filter(|(_, record)| record.has_encrypted()) {
            self.keys.mark_encrypted(key.handle);
        }
    }
}

/// Decodes a value, and fails unless it consumes all bytes. This tells apart two layouts that have the same format
/// number, because decoding with the wrong layout ends too early or too late.
pub(crate) fn decode_exact<T: DeserializeOwned>(bytes: &[u8]) -> Option<T> {
    postcard::from_bytes_exact(bytes).ok()
}

#[cfg(test)]
mod variants;
