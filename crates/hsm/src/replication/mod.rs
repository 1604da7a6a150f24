//! Key replication: which of two unequal copies of a key the HSMs of a cluster keep. Users are never replicated.
//!
//! A key's *state* is a hash of the key with its attributes and shares. A [`version`] is a state and the number of
//! changes before it. Each HSM is [`tracking`] its keys in a [`history`], which has the earlier versions, a *record* of
//! each operation that was applied, and the time of the last deletion or restoration. An [`offer`] is one HSM's key, or
//! its deletion, with that version and history.
//!
//! # How an offer is decided
//!
//! [`Hsm::replicate_keys`](crate::Hsm::replicate_keys) takes these steps, in this order:
//!
//! 1. The two versions are put in [`order`]. If this HSM has had the offered version, the offer is ignored.
//! 2. If one HSM has the key and the other has deleted it, the [`tombstones`] keep an old copy from coming back, and a
//!    [`timestamp`] lets the later of a deletion and a restoration win. If those decide, go to step 5.
//! 3. If the offer is newer, it wins, unless its history may hide that it has missed a revocation of this HSM.
//! 4. Otherwise the two versions are concurrent, and the result is their [`merge`]. Two different keys with one handle
//!    both stay as they are. A deletion beats a change. If one HSM has applied every operation that is among the
//!    [`causes`] of the other's changes, its version *covers* the other's, and wins. In any other case, the merged key
//!    allows only what both versions allow.
//! 5. The result waits if this HSM lacks one of the key's users, or cannot store the key. Otherwise the result replaces
//!    this HSM's key, and the two histories are joined.
//!
//! # Invariants, and where they fail
//!
//! HSMs of different releases replicate with each other, so no step may change its result, and no entry of a history
//! may change its bytes. `tests/properties` tries the invariants, and `docs/clients/guarantees.md` promises them.
//!
//! * **The HSMs converge.** A merge has the same result on either HSM, and that result is newer than both versions. The
//!   exceptions are a key that waits, and two different keys with one handle.
//! * **A revocation holds** until the share, the trust or the permission is granted again. This can fail if two HSMs
//!   reach the same version by different changes, or if one HSM revokes and grants again while another revokes. A
//!   withdrawal that changes nothing on its HSM makes no version, and so withdraws nothing elsewhere.
//! * **A deleted key stays deleted** until it is restored, and a restored key stays. This can fail if the HSMs' clocks
//!   differ, or after [`MAX_TOMBSTONES`] later deletions.
//! * **A grant on one HSM outlasts commands on all HSMs.** This fails if the history lacks a record, as after more than
//!   64 changes, or on an HSM before release 1.14.3. With three HSMs, it can also fail after an earlier revocation that
//!   was made separately on two of them. In these cases the grant is lost, which is the safe side.

mod causes;
mod history;
mod merge;
mod offer;
mod order;
mod timestamp;
mod tombstones;
mod tracking;
mod version;

pub use history::History;
pub use offer::{OfferedKey, ReplicationOutcome};
pub use order::VersionOrder;
pub use tombstones::MAX_TOMBSTONES;
pub(crate) use tombstones::Tombstones;
pub(crate) use tracking::Histories;
pub use version::{KeyState, Version};
