//! The formats in which an HSM is stored, including those of earlier releases. A store has snapshots of the whole HSM,
//! and the events of each decision.
//!
//! Each stored value starts with a byte that gives its format. Every format that was ever written stays readable, and
//! `tests/earlier/` has an HSM in each format. When you change a stored type, keep the old type here and add a new
//! format number.
//!
//! These files also read or keep an earlier format:
//!
//! | Crate | Files |
//! | --- | --- |
//! | `hsm` | `key_format.rs`, `key_properties.rs`, `event.rs`, `copied.rs`, `trust.rs`, `audit/stored.rs` |
//! | `hsmd` | `store/journal.rs`, `backup/earlier.rs`, `engine/core.rs`, `settings.rs`, `auditing/line.rs` |
//! | `protocol` | `operation.rs` and `refusal.rs`, whose order is stored; `key_properties.rs` |

use postcard::take_from_bytes;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::audit::AuditHead;
use super::idempotency::{CommittedOperation, IdempotencyCache, RequestHash};
use super::keys::Keys;
use super::lost::LostShares;
use super::quorum::MValues;
use super::replication::{Histories, Tombstones};
use super::stored_certificate::StoredCertificates;
use super::{Event, Hsm, Identity, User};
use protocol::key::KeyHandle;
use protocol::key_properties::KeyProperties;
use protocol::key_templates::KeyTemplates;
use protocol::message::OperationId;
use protocol::user::UserId;
use protocol::{ClusterType, Reply};

/// The current format of the events of one decision.
///
/// Formats 2 to 4 differ only in which variants of [`Event`] they can have. The last variant of format 3 is
/// [`Event::HandleAssigned`], and format 2 has only the variants before that. Format 1 was written in two layouts: that
/// of format 2, and an earlier layout in which a [`CommittedOperation`] has no credentials.
pub const EVENTS: u8 = 4;

/// The current format of a snapshot.
///
/// | Format | Contents, in order |
/// | --- | --- |
/// | 1 | an [`Hsm`] or an [`HsmWithoutCredentials`] |
/// | 2 | an `Hsm`, and the histories of its keys |
/// | 3 | format 2, and the stored certificates |
/// | 4 | format 3, and the mutual TLS settings |
/// | 5 | format 4, and the keys' wrap and unwrap templates |
/// | 6 | format 5, and the certificates' change counts |
/// | 7 | format 6, the cluster type, and the handles of the unmodifiable keys |
/// | 8 | format 4, the certificates' change counts, and a list of tagged sections |
/// | 9 | like format 8, but a section may have the records of deleted keys |
/// | 10 | like format 9, but a section may have the key shares of lost users |
pub const SNAPSHOT: u8 = 10;

/// A section of a snapshot. If a section is missing, that part of the HSM keeps its default. So the same code reads the
/// snapshots from before and after a new section was added.
///
/// A new variant must be appended, and must raise [`SNAPSHOT`]: otherwise an earlier release would report the
/// store as damaged instead of newer.
#[derive(Serialize, Deserialize)]
enum Section {
    ClusterType(ClusterType),
    KeyProperties(Vec<(KeyHandle, KeyProperties)>),
    SessionsClosed(imbl::OrdMap<UserId, u64>),
    Tombstones(Tombstones),
    LostShares(LostShares),
}

/// An error from decoding stored events or a snapshot.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StoredFormatError {
    /// A later release wrote the value.
    Newer,
    /// The value is corrupt.
    Damaged,
}

impl Event {
    /// Decodes the events of one decision, starting with the format byte.
    ///
    /// # Errors
    ///
    /// Fails if the value is corrupt, or in a later format.
    pub fn read_stored(stored: &[u8]) -> Result<Vec<Self>, StoredFormatError> {
        match stored.split_first() {
            Some((2..=EVENTS, events)) => decode_exact(events),
            Some((1, events)) => decode_exact(events).or_else(|| events_without_credentials(events)),
            Some((0, _)) | None => None,
            Some(_) => return Err(StoredFormatError::Newer),
        }
        .ok_or(StoredFormatError::Damaged)
    }
}

impl Hsm {
    /// Returns the contents of a snapshot, for serializing.
    #[must_use]
    pub fn snapshot(&self) -> impl Serialize {
        let mut sections =
            vec![Section::ClusterType(self.cluster_type), Section::KeyProperties(self.keys.properties())];
        if !self.sessions_closed.is_empty() {
            sections.push(Section::SessionsClosed(self.sessions_closed.clone()));
        }
        if self.tombstones != Tombstones::default() {
            sections.push(Section::Tombstones(self.tombstones.clone()));
        }
        if self.lost_shares != LostShares::default() {
            sections.push(Section::LostShares(self.lost_shares.clone()));
        }
        (self, &self.histories, &self.certificates, &self.mutual_tls, &self.certificates.changes, sections)
    }

    /// Decodes a serialized [`snapshot`](Self::snapshot) without a format byte.
    #[must_use]
    pub fn from_snapshot(bytes: &[u8]) -> Option<Self> {
        let (mut hsm, rest) = Self::take_format_4(bytes)?;
        let sections: Vec<Section>;
        (hsm.certificates.changes, sections) = decode_exact(rest)?;
        for section in sections {
            match section {
                Section::ClusterType(cluster_type) => hsm.cluster_type = cluster_type,
                Section::Tombstones(tombstones) => hsm.tombstones = tombstones,
                Section::LostShares(shares) => hsm.lost_shares = shares,
                Section::SessionsClosed(times) => hsm.sessions_closed = times,
                Section::KeyProperties(all) => {
                    for (handle, properties) in all {
                        hsm.keys.change(handle, |key| key.properties = properties);
                    }
                }
            }
        }
        Some(hsm)
    }

    fn from_format_6_or_7(bytes: &[u8]) -> Option<Self> {
        let (mut hsm, rest) = Self::take_format_5(bytes)?;
        let unmodifiable: Vec<KeyHandle>;
        // Format 6 ends after the change counts, so the other two values get their defaults.
        (hsm.certificates.changes, (hsm.cluster_type, unmodifiable)) =
            decode_exact(rest).or_else(|| Some((decode_exact(rest)?, Default::default())))?;
        unmodifiable.into_iter().for_each(|handle| hsm.freeze(handle));
        Some(hsm)
    }

    /// Decodes the parts that format 5 has, and returns the bytes that follow them.
    fn take_format_5(bytes: &[u8]) -> Option<(Self, &[u8])> {
        let (mut hsm, rest) = Self::take_format_4(bytes)?;
        let (templates, rest) = take_from_bytes::<Vec<(KeyHandle, KeyTemplates)>>(rest).ok()?;
        templates.iter().for_each(|(handle, templates)| hsm.give_templates(*handle, templates));
        Some((hsm, rest))
    }

    /// Decodes the parts that format 4 has, and returns the bytes that follow them.
    fn take_format_4(bytes: &[u8]) -> Option<(Self, &[u8])> {
        let ((hsm, histories, certificates, mutual_tls), rest) =
            take_from_bytes::<(Self, _, _, _)>(bytes).ok()?;
        Some((Self { histories, certificates, mutual_tls, ..hsm }, rest))
    }

    /// Decodes a snapshot, starting with the format byte.
    ///
    /// # Errors
    ///
    /// Fails if the value is corrupt, or in a later format.
    pub fn read_snapshot(stored: &[u8]) -> Result<Self, StoredFormatError> {
        match stored.split_first() {
            Some((8..=SNAPSHOT, snapshot)) => Self::from_snapshot(snapshot),
            Some((6 | 7, snapshot)) => Self::from_format_6_or_7(snapshot),
            Some((5, snapshot)) => Self::take_format_5(snapshot).and_then(without_rest),
            Some((4, snapshot)) => Self::take_format_4(snapshot).and_then(without_rest),
            Some((3, snapshot)) => decode_exact::<(Self, Histories, StoredCertificates)>(snapshot)
                .map(|(hsm, histories, certificates)| Self { histories, certificates, ..hsm }),
            Some((2, snapshot)) => {
                decode_exact::<(Self, Histories)>(snapshot).map(|(hsm, histories)| Self { histories, ..hsm })
            }
            Some((1, snapshot)) => decode_exact(snapshot)
                .or_else(|| decode_exact::<HsmWithoutCredentials>(snapshot).map(Self::from)),
            Some((0, _)) | None => None,
            Some(_) => return Err(StoredFormatError::Newer),
        }
        .ok_or(StoredFormatError::Damaged)
    }
}

/// Decodes a value, and fails unless it consumes all bytes. This tells apart two layouts that have the same format
/// number, because decoding with the wrong layout ends too early or too late.
fn decode_exact<T: DeserializeOwned>(bytes: &[u8]) -> Option<T> {
    take_from_bytes(bytes).ok().and_then(without_rest)
}

fn without_rest<T>((value, rest): (T, &[u8])) -> Option<T> {
    rest.is_empty().then_some(value)
}

/// The layout of [`CommittedOperation`] before it had credentials.
#[derive(Deserialize)]
struct WithoutCredentials {
    id: OperationId,
    mark: RequestHash,
    reply: Reply,
}

/// The index of [`Event::Performed`] among the variants, which is the first byte of that event's encoding.
const PERFORMED: u8 = 8;

/// Decodes events with the earlier layout of [`CommittedOperation`]. All other variants are unchanged.
fn events_without_credentials(bytes: &[u8]) -> Option<Vec<Event>> {
    let (count, mut rest) = take_from_bytes::<usize>(bytes).ok()?;
    let mut events = Vec::new();
    for _ in 0..count {
        let event;
        (event, rest) = match rest.split_first()? {
            (&PERFORMED, performed) => {
                let (performed, rest) = take_from_bytes::<WithoutCredentials>(performed).ok()?;
                (Event::Performed(performed.into()), rest)
            }
            _ => take_from_bytes(rest).ok()?,
        };
        events.push(event);
    }
    rest.is_empty().then_some(events)
}

/// An [`Hsm`] with the earlier layout of [`CommittedOperation`].
#[derive(Deserialize)]
pub struct HsmWithoutCredentials {
    identity: Identity,
    reboots: u32,
    users: imbl::OrdMap<UserId, User>,
    next_user: u32,
    keys: Keys,
    /// The operations in the idempotency cache, oldest first.
    done: Vec<WithoutCredentials>,
    audit: AuditHead,
    m_values: MValues,
}

impl From<WithoutCredentials> for CommittedOperation {
    fn from(WithoutCredentials { id, mark, reply }: WithoutCredentials) -> Self {
        Self { id, mark, reply, gave: None }
    }
}

impl From<HsmWithoutCredentials> for Hsm {
    fn from(earlier: HsmWithoutCredentials) -> Self {
        let HsmWithoutCredentials { identity, reboots, users, next_user, keys, done, audit, m_values } =
            earlier;
        let mut remembered = IdempotencyCache::default();
        done.into_iter().for_each(|performed| remembered.remember(performed.into()));
        Self {
            identity,
            reboots,
            users,
            next_user,
            keys,
            committed: remembered,
            audit,
            m_values,
            ..Self::default()
        }
    }
}
