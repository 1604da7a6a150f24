//! The service around the HSMs: an AWS account in a folder, with the operations of CloudHSM's control plane.
//!
//! * [`model`]: what the operations take and give, as in the vendor's service model, which says what a member may be.
//! * [`failure`]: how operations fail.
//! * [`account`]: what the operations do: clusters, HSMs that run, and backups, in a folder. One table lists them.
//! * [`front`]: the account over HTTP, as AWS's clients call it. [`run`] serves it, [`check`] asks whether it is well, and
//!   [`describe`] where the HSMs of a cluster are. [`control`]: what only the folder's owner can ask.

pub mod account;
pub mod check;
pub mod control;
pub mod describe;
pub mod failure;
pub mod front;
mod http;
pub mod model;
pub mod profile;
pub mod run;
