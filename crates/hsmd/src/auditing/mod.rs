//! Access to the audit log through an HSM's data directory, for the owner of that directory. No login is needed.
//!
//! [`log`] reads the log of an HSM that is running, stopped, or on a read-only disk. [`segment`] exports records to a
//! file that can be verified on its own, with one JSON [`line`](mod@line) for each record. Exported records can then be
//! *pruned*, that is, deleted from the HSM. For people, [`timeline`] merges the logs of a cluster into events, and
//! [`brief`] describes each event in one line.

pub mod brief;
pub mod line;
pub mod log;
pub mod segment;
pub mod selection;
pub mod timeline;
