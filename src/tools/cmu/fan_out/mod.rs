//! Sends a command's operation to every server *in scope*, and shows the operator the results. All servers are in
//! scope, except in server mode, where only the selected server is.
//!
//! There are two ways to do this: [`read`] asks once, and [`change`] does a dry run and then commits. [`report`] prints
//! the responses to a read, or writes them to a file. The requests themselves are sent by [`client::cluster`].
//!
//! Afterwards, [`members`] warns of HSMs that the configuration lacks, and [`left_behind`] warns of HSMs that a copy of
//! users has not reached. [`replication`] names the HSMs that get a key only later.

pub(super) mod change;
mod change_wording;
mod clusters;
pub(super) mod left_behind;
pub(super) mod members;
pub(super) mod read;
pub(super) mod replication;
pub(super) mod report;
pub(super) mod share;
mod supervision;
