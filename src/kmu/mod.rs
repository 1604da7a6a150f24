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

pub use build::Build;
pub use code::{Code, NodeState};
pub use command::{Action, Command};
pub use commands::COMMANDS;
pub use commands::help::{list, page};
pub use run::run_line;
pub use session::{Logins, ServerResults, Session};
pub use single::{SingleCommand, SingleError};
pub use start::{list_commands, start_up};
pub use stop::{CommandOutput, Stop};
