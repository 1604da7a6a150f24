//! The formats of the snapshots and events of releases before 2.0.0.
//!
//! | Snapshot | Contents, in order |
//! | --- | --- |
//! | 1 | an [`Hsm`] or an [`HsmWithoutCredentials`] |
//! | 2 | an `Hsm`, and the histories of its keys |
//! | 3 | format 2, and the stored certificates |
//! | 4 | format 3, and the mutual TLS settings |
//! | 5 | format 4, and the keys' wrap and unwrap templates |
//! | 6 | format 5, and the certificates' change counts |
//! | 7 | format 6, the cluster type, and the handles of the unmodifiable keys |
//! | 8 | format 4, the certificates' change counts, and a list of tagged sections |
//! | 9 | like format 8, but a section may have the tombstones |
//! | 10 | like format 9, but a section may have the key shares of lost users |
//!
//! Events of the formats 2 to 4 differ only in which variants of [`Event`] they can have. Format 1 was written in two
//! layouts: that of format 2, and an earlier layout in which a [`CommittedOperation`] has no credentials.

use std::collections::BTreeMap;

use imbl::OrdMap;
use postcard::take_from_bytes;
use serde::Deserialize;
use serde::de::DeserializeOwned;

use super::tracking::{Tracking, freeze, give_templates};
use crate::audit::AuditHead;
use crate::keys::Keys;
use crate::quorum::MValues;
use crate::replication::Recent;
use crate::stored::decode_exact;
use crate::{CommittedOperation, Event, Hsm, IdempotencyCache, Identity, RequestHash, User, UserName};
use protocol::key::KeyHandle;
use protocol::key_properties::KeyProperties;
use protocol::key_templates::KeyTemplates;
use protocol::message::OperationId;
use protocol::user::UserId;
use protocol::{ClusterType, Reply};

/// A section of a snapshot of the formats 8 to 10.
#[derive(Deserialize)]
enum Section {
    ClusterType(ClusterType),
    KeyProperties(Vec<(KeyHandle, KeyProperties)>),
    SessionsClosed(OrdMap<UserId, u64>),
    Tombstones(Recent<u32>),
    LostShares(BTreeMap<KeyHandle, Vec<UserName>>),
}

/// Decodes a snapshot without its format byte.
pub(super) fn snapshot(format: u8, mut bytes: &[u8]) -> Option<(Hsm, Tracking)> {
    let mut tracking = Tracking::default();
    let mut hsm: Hsm = match format {
        0 => return None,
        1 => {
            let hsm =
                decode_exact(bytes).or_else(|| decode_exact::<HsmWithoutCredentials>(bytes).map(Hsm::from));
            return Some((hsm?, tracking));
        }
        _ => take(&mut bytes)?,
    };
    tracking.histories = take(&mut bytes)?;
    if format >= 3 {
        hsm.certificates = take(&mut bytes)?;
    }
    if format >= 4 {
        hsm.mutual_tls = take(&mut bytes)?;
    }
    if (5..=7).contains(&format) {
        let templates: Vec<(KeyHandle, KeyTemplates)> = take(&mut bytes)?;
        templates.iter().for_each(|(handle, templates)| give_templates(&mut hsm, *handle, templates));
    }
    if format >= 6 {
        hsm.certificates.changes = take(&mut bytes)?;
    }
    if format >= 8 {
        take::<Vec<Section>>(&mut bytes)?
            .into_iter()
            .for_each(|section| section.add_to(&mut hsm, &mut tracking));
    } else if format >= 6 && !bytes.is_empty() {
        hsm.cluster_type = take(&mut bytes)?;
        take::<Vec<KeyHandle>>(&mut bytes)?.into_iter().for_each(|handle| freeze(&mut hsm, handle));
    }
    bytes.is_empty().then_some((hsm, tracking))
}

impl Section {
    fn add_to(self, hsm: &mut Hsm, tracking: &mut Tracking) {
        match self {
            Self::ClusterType(cluster_type) => hsm.cluster_type = cluster_type,
            Self::KeyProperties(all) => hsm.keys.set_properties(all),
            Self::SessionsClosed(times) => hsm.sessions_closed = times,
            Self::Tombstones(tombstones) => tracking.tombstones = tombstones,
            Self::LostShares(shares) => tracking.lost_shares = shares,
        }
    }
}

/// Decodes a value, and advances `bytes` past it.
fn take<T: DeserializeOwned>(bytes: &mut &[u8]) -> Option<T> {
    let value;
    (value, *bytes) = take_from_bytes(bytes).ok()?;
    Some(value)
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
pub(super) fn events_without_credentials(bytes: &[u8]) -> Option<Vec<Event>> {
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
    users: OrdMap<UserId, User>,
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
            users: users.into(),
            next_user,
            keys,
            committed: remembered,
            audit,
            m_values,
            ..Self::default()
        }
    }
}
