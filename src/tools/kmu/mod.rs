//! The commands of `key_mgmt_util` (KMU). Each has its own file, and an entry in [`COMMANDS`].
//!
//! A [`Command`] declares its name, arguments and action. Help, completion, the masking of passwords and usage errors
//! are all derived from that declaration.
//!
//! The output imitates AWS's KMU, which calls an HSM a *node*. Most commands print a *result line* with the overall
//! code, and a *status block* with the code of each node. [`Build`] formats both. [`client::keys`] explains how a new
//! key reaches every HSM.

mod advice;
mod attest;
mod build;
mod code;
mod command;
mod commands;
mod create;
mod curves;
mod dispatch;
mod failure_summary;
mod frame;
mod run;
mod session;
mod signing;
mod single;
mod start;
mod stop;
mod template;
mod transport;
mod wrapping;

use super::{Intent, Successor};
pub(crate) use build::Build;
pub(crate) use code::{Code, NodeState};
pub(crate) use command::{Action, Command};
pub use commands::COMMANDS;
pub(crate) use commands::help::list;
pub use commands::help::page;
pub(crate) use run::run_line;
pub(crate) use session::{Logins, ServerResults, Session};
pub(crate) use single::{SingleCommand, SingleError};
pub(crate) use start::{list_commands, start_up};
pub(crate) use stop::{CommandOutput, Stop};
pub(crate) use template::makes_token_keys;
