//! The stored formats of events and snapshots, including those of earlier releases.
//!
//! Each value starts with a format byte. Every format that was ever written stays readable, and
//! `tests/earlier/` has an HSM in each. When you change a stored type, keep the old one here and add a new
//! format number.

use postcard::take_from_bytes;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::audit::AuditHead;
use super::idempotency::{CommittedOperation, IdempotencyCache, RequestHash};
use super::keys::Keys;
use super::lost::LostShares;
use super::quorum::MValues;
use super::stored_certificate::StoredCertificates;
use super::tombstones::Tombstones;
use super::version::Histories;
use super::{Event, Hsm, Identity, User};
use protocol::key::KeyHandle;
use protocol::key_properties::KeyProperties;
use protocol::key_templates::KeyTemplates;
use protocol::message::OperationId;
use protocol::user::UserId;
use protocol::{ClusterType, Reply};

/// The current format of the events of one decision. Format 3 ends with [`Event::HandleAssigned`], and format
/// 2 before it. Format 1 has two layouts: `WithoutCredentials` and that of format 2.
pub const EVENTS: u8 = 4;

/// The current snapshot format: an [`Hsm`], the histories of its keys, the stored certificates, mutual TLS,
/// the versions of certificates, and a list of tagged sections.
///
/// Format 9 has no section of lost shares, and format 8 none of tombstones. Format 7 has the first four parts,
/// then the key templates, the versions of certificates, and the cluster type with the unmodifiable keys.
/// Format 6 lacks the last of these, format 5 the last two, and so on. Format 1 has two layouts.
pub const SNAPSHOT: u8 = 10;

/// A section of a snapshot. A missing section leaves its default, so a new one needs no new reader.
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
        let frozen: Vec<KeyHandle>;
        (hsm.certificates.changes, (hsm.cluster_type, frozen)) =
            decode_exact(rest).or_else(|| Some((decode_exact(rest)?, Default::default())))?;
        frozen.into_iter().for_each(|handle| hsm.freeze(handle));
        Some(hsm)
    }

    fn take_format_5(bytes: &[u8]) -> Option<(Self, &[u8])> {
        let (mut hsm, rest) = Self::take_format_4(bytes)?;
        let (templates, rest) = take_from_bytes::<Vec<(KeyHandle, KeyTemplates)>>(rest).ok()?;
        templates.iter().for_each(|(handle, templates)| hsm.give_templates(*handle, templates));
        Some((hsm, rest))
    }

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

/// Decodes a value that consumes all bytes. That tells apart two layouts with one format number: the wrong
/// one ends too early or too late.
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

/// The index of [`Event::Performed`] among the variants.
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
