//! The three ways in which a command reaches every server in scope, and what the operator sees of them.
//!
//! [`read`] prints each server's response, [`report`] can also write them to a file, and [`change`] does a dry run and
//! then commits. [`members`] warns of HSMs that a command has not reached, and [`left_behind`] of those that a copy of users
//! has not reached. The requests themselves are sent by [`client::cluster`].

pub(super) mod change;
mod change_wording;
mod clusters;
pub(super) mod left_behind;
pub(super) mod members;
pub(super) mod read;
pub(super) mod report;
pub(super) mod share;
mod supervision;
