//! Says what one command means, in each of the three tools.
//!
//! [`cmu`] has the commands of the management console, `cloudhsm_mgmt_util`, and [`kmu`] those of `key_mgmt_util`.
//! These two *old tools* follow AWS's Client SDK 3. They share their [`grammar`], and the code in [`sdk3`]. [`cli`] has
//! the commands of Client SDK 5's `cloudhsm-cli`.
//!
//! Each tool implements [`Session`] in its file `dispatch.rs`. [`Tool`] tells which tool a line is meant for.

pub(crate) mod advice;
pub(crate) mod cli;
pub(crate) mod cmu;
pub(crate) mod command_log;
pub(crate) mod grammar;
mod intent;
pub(crate) mod kmu;
mod last_try;
mod lines;
mod masked;
mod options;
pub(crate) mod outcome;
mod passwords;
mod restriction;
pub(crate) mod sdk3;
mod session;
mod state;
mod successor;
mod tool;

pub(crate) use intent::Intent;
pub(crate) use masked::redact_for_any_tool;
pub(crate) use options::takes_value;
pub(crate) use restriction::{Bearing, Restriction, Restrictions, Step};
pub(crate) use session::Session;
pub(crate) use successor::Successor;
pub use tool::Tool;
