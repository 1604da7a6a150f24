//! Key replication: which of two unequal copies of a key the HSMs of a cluster keep. Users are never replicated.
//!
//! A key's *state* is a hash of the key with its attributes and shares. A *version* is a state and the number of
//! changes before it. A key's [`history`] has its earlier versions, *records* of the recent operations on the key, and
//! the time of its last deletion or restoration. An *offer* is one HSM's key, or its deletion, with the version and the
//! history.
//!
//! # How an offer is decided
//!
//! [`Hsm::replicate_keys`](crate::Hsm::replicate_keys) takes these steps, in this order:
//!
//! 1. If this HSM has had the offered version, or has the same state with more changes, the offer is ignored
//!    ([`order`]).
//! 2. If one HSM has the key and the other has deleted it, an old copy does not come back ([`tombstones`]), and the
//!    later of a deletion and a restoration wins ([`timestamp`]). If either rule applies, go to step 5.
//! 3. The offer is newer, and wins, if this HSM has no version, if it has the same state with fewer changes, or if the
//!    offer's history has this HSM's version. A history may mislead, though: this HSM may have revoked a share or the
//!    trust, and the other HSM may have merged without applying that operation. Then the offer wins only if step 4
//!    cannot merge the two.
//! 4. Otherwise the versions are concurrent ([`merge`]). Two keys with different values or owners both stay as they
//!    are. A deletion beats a change. One version *covers* the other if its HSM has applied all the operations that
//!    have changed the other ([`causes`]). If exactly one version covers the other, it wins. If not, the merged key
//!    allows only what both versions allow. But labels and templates cannot be combined: the version with more changes
//!    gives the label, and if both versions have wrap or unwrap templates, it gives the templates, too. With equal
//!    numbers of changes, the version whose state is the greater hash gives them.
//! 5. The result waits if this HSM lacks one of the key's users, or cannot store the key. Otherwise the result replaces
//!    this HSM's key, and the two histories are joined.
//!
//! In steps 1 and 3, a version with 0 changes, such as a copy from `syncKey`, is found in a history by its state alone.
//!
//! # Invariants, and where they fail
//!
//! HSMs of different releases replicate with each other. So a new release must decide every offer as the earlier ones
//! do, and must encode a history in the same bytes. `tests/properties/recorded_decisions.rs` checks both. Other tests
//! there try the invariants, and `docs/clients/guarantees.md` states them for users.
//!
//! * **The HSMs converge,** because a merge has the same result on either HSM, and is newer than both versions. Two
//!   different keys with one handle do not converge. Nor does a key that waits, which gets no revocations meanwhile.
//! * **A withdrawn share, trust or permission stays withdrawn** until it is granted again. This can fail if two HSMs
//!   reach the same state by different changes, even with different numbers of changes, because steps 1 and 3 then
//!   take one version for an ancestor of the other. It can also fail if one HSM withdraws and grants again while
//!   another withdraws. A withdrawal that changes nothing on its HSM makes no version, and so withdraws nothing
//!   elsewhere.
//! * **The later of a deletion and a restoration wins.** This can fail if the HSMs' clocks differ, after
//!   [`MAX_TOMBSTONES`] later deletions, or if a restored key changes 255 times while some HSM still has only the
//!   deletion. That HSM may be down, or the key may wait there for a user.
//! * **A grant on one HSM outlasts commands on all HSMs,** unless another HSM has a change of its own. This fails if a
//!   record is missing, as after more than 64 changes, or on an HSM before release 1.14.3. It can also fail with three
//!   HSMs, if two of them have earlier ended one share by separate commands. The grant is then lost, which is safe.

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
