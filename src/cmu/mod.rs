//! The commands of `cloudhsm_mgmt_util`. Each has its own file, and an entry in [`COMMANDS`].
//!
//! A [`Command`] declares its name, arguments and action. Help, completion, redaction and usage errors are all derived
//! from that declaration.
//!
//! Most commands send one operation to every server in scope. A command that ends early returns a [`Stop`], which
//! [`Session::run`] prints. The files of this directory are what all commands share; the rest is grouped:
//!
//! | Directory | Contents |
//! | --- | --- |
//! | `commands` | one file for each command |
//! | `arguments` | the arguments that several commands take |
//! | `fan_out` | the ways to reach every server: read, report and change |
//! | `advice` | the hints after a failure |
//! | `compare`, `transfer` | finding the differences between servers, and copying users and keys |
//! | `json` | the output of `--output json` |

mod advice;
mod arguments;
mod caution;
mod command;
mod commands;
mod compare;
mod credentials;
mod failure;
mod failure_summary;
mod fan_out;
mod json;
mod prompt;
mod run;
mod second_factor;
mod session;
mod stop;
mod syntax_check;
mod tally;
mod transfer;

pub use crate::outcome::Outcome;
pub use command::{Action, Command};
pub use commands::COMMANDS;
pub use commands::enable_e2e::{limited_lines, trusted_lines};
pub use commands::help::{help, page, permission_lines, successor_line};
pub use prompt::is_answer;
pub use session::{Caution, OnRefusal, Session};
pub use stop::{CommandError, Stop};
pub(crate) use syntax_check::{Mode, SyntaxCheck};
pub use tally::{Retention, Row, Tally, Unreachable};

pub use crate::deprecated::cmu::*;
