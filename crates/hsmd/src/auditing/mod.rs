//! Offline access to the audit log, for the owner of an HSM's data directory.
//!
//! [`log`] reads the log of an HSM that is running, stopped, or on a read-only disk. A [`segment`] is an
//! exported segment that can be verified on its own, with one JSON [`line`](mod@line) for each record.
//! Exported records can be pruned.

pub mod line;
pub mod log;
pub mod segment;

pub use crate::deprecated::piece;
