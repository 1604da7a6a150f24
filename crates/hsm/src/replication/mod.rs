//! Key replication. Users are never replicated.
//!
//! Each token key has a [`Record`] of everything about it that can change. Commands and replication both *join* a value
//! into that record, and the [`Key`](crate::Key) only shows the result. The join is commutative, associative and
//! idempotent. So the order of changes does not matter, and HSMs that agree write nothing.
//!
//! Two changes are *concurrent* if neither command has heard of the other. Then a withdrawal beats a grant, and a
//! restoration beats a deletion, because the deletion can be repeated. [`protocol::dots`] explains how an HSM tells.
//! Clocks only choose between concurrent labels or IDs. Clones do not replicate, and [`protocol::direction`] decides
//! what a copy between them may change.
//!
//! * `record` defines the record and its join. [`protocol::migrated`] has the rights from before release 2.0.0.
//! * `records` holds all records of an HSM, and the deletions of users, which end their shares in all records.
//! * `commands` turns a client's change into a join, and `stamper` draws the dots for that.
//! * `exchange` offers records to another member, and joins those of another member.
//! * `fence` keeps a late creation from bringing back a key that was changed or deleted.
//! * `outlook` predicts the end of all exchanges, for the report of a rehearsal.
//!
//! # Limits
//!
//! `docs/clients/guarantees.md` states these for users.
//!
//! * An old copy of a directory can bring back a key whose tombstone was dropped, or whose restoration no member knew
//!   of at the deletion.
//! * A restoration can mix with the earlier key's fields while only some members have dropped its tombstone.
//! * A withdrawal can be lost if its HSM has missed withdrawals of that right by 32 actors, and its clock is behind
//!   them all.

mod commands;
mod exchange;
mod fence;
mod outlook;
mod recent;
mod record;
mod records;
mod shared_names;
mod stamper;

pub use exchange::{OfferedKey, ReplicationOutcome};
pub use outlook::settle;
pub use recent::MAX_TOMBSTONES;
pub(crate) use recent::Recent;
pub use record::{Record, RecordHash};
pub(crate) use records::Records;
pub use stamper::Stamper;
