//! The commands of `cloudhsm_mgmt_util`. Each has its own file, and an entry in [`COMMANDS`].
//!
//! A [`Command`] declares its name, arguments and action. Help, completion, redaction and usage errors are all derived
//! from that declaration.
//!
//! Most commands send one operation to every server in scope: `read` prints each server's response, `report` can also
//! write them to a file, and `change` does a dry run and then commits. A command that ends early returns a [`Stop`],
//! which [`Session::run`] prints.

mod advice;
mod arguments;
mod attribute;
mod caution;
mod change;
mod change_wording;
mod clusters;
mod command;
mod commands;
mod compare;
mod credentials;
mod data;
mod failure;
mod failure_summary;
mod key_source;
mod members;
mod password;
mod prompt;
mod read;
mod record;
mod repair;
mod report;
mod rules;
mod run;
mod second_factor;
mod session;
mod steps;
mod stop;
mod supervision;
mod sync;
mod tally;
mod transfer;
mod user_ref;

pub use crate::outcome::Outcome;
pub use command::{Action, Command};
pub use commands::COMMANDS;
pub use commands::enable_e2e::{limited_lines, trusted_lines};
pub use commands::help::{help, page, permission_lines, successor_line};
pub use prompt::is_answer;
pub use session::{Caution, OnRefusal, Session};
pub use stop::{CommandError, Stop};
pub use tally::{Retention, Row, Tally, Unreachable};

pub use crate::deprecated::cmu::*;
